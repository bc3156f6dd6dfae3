package replication

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"

	"github.com/shortline/shortline/internal/span"
)

// BatcherConfig sets up a Batcher. Its zero value works.
type BatcherConfig struct {
	// InFlight limits concurrent transactions. The default, 1, suits a store with a single writer. More needs a store
	// that runs commits concurrently and locks rows in one order.
	InFlight int
	// Linger is the longest that a write waits for others to join it, per running transaction (default 2 ms). If none
	// is running, the write starts at once. Linger is ten times as long if no transaction has succeeded for a second.
	Linger time.Duration
	// MaxItems limits the items in one transaction (default 500). A larger Write gets its own transaction.
	MaxItems int
	// MaxWaiting limits the items that wait to be committed (default 20,000). Above it, Submit returns ErrOverloaded.
	// Items in running transactions do not count.
	MaxWaiting int
	// CommitTimeout bounds one transaction (default 30 s). It guards against a hung disk and is not a client's
	// deadline.
	CommitTimeout time.Duration
	// Committed, if set, is called with each transaction's token before its writers are answered. With several
	// transactions in flight, the calls are concurrent and in no particular order. A call that blocks delays its own
	// transaction.
	Committed  func(Token)
	Log        *slog.Logger
	Registerer prometheus.Registerer
}

// Batcher groups the writes of a node's clients into few transactions (group commit). Writes that arrive during one
// commit all go into the next. So a lone writer never waits for others, and a thousand writers share one flush to disk.
//
// Several transactions may run at once, so that waiting for a distant standby does not block everything. Running
// transactions never share a store. A write to a busy store waits here, without a database connection. It is folded
// with the other writes to that store that arrive meanwhile. The order is:
//
//   - A Submit that begins after another was acknowledged comes after it, whatever their stores.
//   - Concurrent writes that share a store are committed in the order of submission.
//   - No other order is guaranteed.
//
// So a retried request queues behind its original. If both ran at once, it would block on the idempotency row.
type Batcher struct {
	cfg   BatcherConfig
	store Committer
	queue *waiting

	commitSeconds prometheus.Histogram
	batchItems    prometheus.Histogram
	inFlight      prometheus.Gauge
	overloaded    prometheus.Counter
}

type outcome struct {
	result Result
	token  Token
	err    error
}

// NewBatcher makes a Batcher that commits to the store. It starts nothing; see Run.
func NewBatcher(store Committer, cfg BatcherConfig) *Batcher {
	cfg.InFlight = cmp.Or(cfg.InFlight, 1)
	cfg.Linger = cmp.Or(cfg.Linger, 2*time.Millisecond)
	cfg.MaxItems = cmp.Or(cfg.MaxItems, 500)
	cfg.MaxWaiting = cmp.Or(cfg.MaxWaiting, 20_000)
	cfg.CommitTimeout = cmp.Or(cfg.CommitTimeout, 30*time.Second)
	cfg.Log = cmp.Or(cfg.Log, slog.New(slog.DiscardHandler))
	b := &Batcher{
		cfg: cfg, store: store, queue: newWaiting(cfg.MaxItems, cfg.MaxWaiting, cfg.InFlight, cfg.Linger),
		commitSeconds: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "shortline_store_commit_seconds", Help: "Time of one write transaction until it is durable.",
			Buckets: prometheus.ExponentialBuckets(0.0005, 2, 14)}),
		batchItems: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "shortline_store_commit_items", Help: "Items written in one transaction.",
			Buckets: prometheus.ExponentialBuckets(1, 2, 11)}),
		inFlight: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "shortline_store_commits_in_flight", Help: "Write transactions under way."}),
		overloaded: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "shortline_writes_overloaded_total", Help: "Writes refused because too many were waiting."}),
	}
	if r := cfg.Registerer; r != nil {
		waiting := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "shortline_writes_waiting", Help: "Items waiting to be committed."},
			func() float64 { return float64(b.queue.count()) })
		r.MustRegister(b.commitSeconds, b.batchItems, b.inFlight, b.overloaded, waiting)
	}
	return b
}

// Submit queues one write and waits until it is durable. The error is one of these:
//
//   - ErrOverloaded or ErrClosed. Nothing was written.
//   - The error of ctx. The write was withdrawn in time, and nothing was written.
//   - ErrOutcomeUnknown. The context ended while the write was being committed.
//   - The store's error. Nothing was written, unless it wraps ErrOutcomeUnknown. Retry after ErrNotPrimary.
func (b *Batcher) Submit(ctx context.Context, w Write) (Result, Token, error) {
	if len(w.Items) == 0 {
		return Result{}, Token{}, nil
	}
	if err := ctx.Err(); err != nil {
		return Result{}, Token{}, err
	}
	if span.Of(ctx) == nil {
		return b.submit(ctx, w, nil)
	}
	ctx, s := span.Begin(ctx, "write in a batch", trace.SpanKindProducer)
	result, token, err := b.submit(ctx, w, s)
	span.End(s, err)
	return result, token, err
}

func (b *Batcher) submit(ctx context.Context, w Write, s trace.Span) (Result, Token, error) {
	p, err := b.queue.add(w, s)
	if err != nil {
		if errors.Is(err, ErrOverloaded) {
			b.overloaded.Inc()
		}
		return Result{}, Token{}, err
	}
	select {
	case o := <-p.done:
		return o.result, o.token, o.err
	case <-ctx.Done():
	}
	if b.queue.withdraw(p) {
		return Result{}, Token{}, ctx.Err()
	}
	select { // it may have been answered at the same moment
	case o := <-p.done:
		return o.result, o.token, o.err
	default:
		return Result{}, Token{}, fmt.Errorf("%w: %w", ErrOutcomeUnknown, ctx.Err())
	}
}

// Run commits until ctx ends. It then refuses new writes, commits the accepted ones, and returns nil.
func (b *Batcher) Run(ctx context.Context) error {
	defer context.AfterFunc(ctx, b.queue.close)()
	committing := context.WithoutCancel(ctx)
	var flights sync.WaitGroup
	defer flights.Wait()
	alarm := time.NewTimer(time.Hour)
	defer alarm.Stop()
	for {
		next, look, open := b.queue.next(time.Now())
		switch {
		case len(next.writes) > 0:
			flights.Go(func() { b.queue.end(next, b.commit(committing, next.writes)) })
			continue
		case !open:
			return nil
		case look.IsZero():
			<-b.queue.wake
			continue
		}
		alarm.Reset(time.Until(look))
		select {
		case <-alarm.C:
		case <-b.queue.wake:
		}
	}
}

// commit answers all writes of a batch. It reports whether the first attempt committed them.
func (b *Batcher) commit(ctx context.Context, batch []*pending) bool {
	err := b.try(ctx, batch)
	switch {
	case err == nil:
	case len(batch) > 1 && retryAlone(err):
		b.commitEach(ctx, batch, err)
	default:
		for _, p := range batch {
			p.done <- outcome{err: err}
		}
	}
	return err == nil
}

// try commits a batch in one transaction. If that succeeds, it answers the writers.
func (b *Batcher) try(ctx context.Context, batch []*pending) error {
	writes, items := make([]Write, len(batch)), 0
	for i, p := range batch {
		writes[i], items = p.write, items+len(p.write.Items)
	}
	ctx, cancel := context.WithTimeout(ctx, b.cfg.CommitTimeout)
	defer cancel()
	ctx, commit := beginCommit(ctx, batch, items)
	start := time.Now()
	b.inFlight.Inc()
	results, token, err := b.store.Commit(ctx, writes)
	b.inFlight.Dec()
	b.commitSeconds.Observe(time.Since(start).Seconds())
	b.batchItems.Observe(float64(items))
	endCommit(commit, token, err)
	if err != nil {
		level := slog.LevelError
		if errors.Is(err, ErrNotPrimary) { // the caller that holds and retries the writes logs this once
			level = slog.LevelDebug
		}
		b.cfg.Log.Log(ctx, level, "commit", "writes", len(writes), "items", items, "err", err)
		return err
	}
	if b.cfg.Committed != nil {
		b.cfg.Committed(token)
	}
	for i, p := range batch {
		p.done <- outcome{result: results[i], token: token}
	}
	return nil
}

// maxFailedAlone is how many writes in a row may fail individually. After that, the writes are clearly not at fault.
const maxFailedAlone = 8

// commitEach retries each write of a failed batch in its own transaction, so that one bad write does not fail its
// neighbours. The batch wrote nothing. Writes that are not retried get cause, the batch's error.
func (b *Batcher) commitEach(ctx context.Context, batch []*pending, cause error) {
	failed := 0
	for _, p := range batch {
		if failed >= maxFailedAlone {
			p.done <- outcome{err: cause}
			continue
		}
		err := b.try(ctx, []*pending{p})
		switch {
		case err == nil:
			failed = 0
			continue
		case retryAlone(err):
			failed++
		default:
			failed = maxFailedAlone
			if !errors.Is(err, ErrOutcomeUnknown) { // only p's outcome is unknown: the rest were not written
				cause = err
			}
		}
		p.done <- outcome{err: err}
	}
}

// retryAlone reports whether a single write may have caused err. An unknown outcome must not be retried. A store that
// hangs, closes or takes no writes would fail the same way for every write.
func retryAlone(err error) bool {
	return !errors.Is(err, ErrOutcomeUnknown) && !errors.Is(err, ErrNotPrimary) && !errors.Is(err, ErrClosed) &&
		!errors.Is(err, context.DeadlineExceeded)
}
