package forward

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"
	"golang.org/x/sync/errgroup"

	"github.com/shortline/shortline/internal/peer"
	"github.com/shortline/shortline/internal/pki"
	"github.com/shortline/shortline/internal/span"
	"github.com/shortline/shortline/replication"
)

// ErrNoPrimary says that no node of the primary region took the write in time. Nothing was written.
var ErrNoPrimary = errors.New("no node of the primary region could be reached")

// ErrTooLarge says that a write exceeds the limits of one request between nodes. Nothing was written.
var ErrTooLarge = errors.New("the write is too large")

// ownKeyLife is how long a write's result is kept if this node generated its idempotency key. It outlasts any retry.
// No client request has the scope of such keys.
const (
	ownKeyLife  = 15 * time.Minute
	ownKeyScope = "forward"
)

// PeerNode is a node that writes can be forwarded to.
type PeerNode struct {
	Name string
	Addr string // host:port of its internal listener
}

// ForwarderConfig configures a Forwarder. Peers and ClusterKeys are required. Other fields may be zero. Defaults are in
// parentheses.
type ForwarderConfig struct {
	// Peers returns the nodes of the primary region, or none while it is unknown. The result may change at any time,
	// even to nodes of this region. Peers is called often and must not block. Its result is not modified.
	Peers func() []PeerNode
	// Changed returns a channel that is closed when another region becomes primary or the old one can be retried. Nodes
	// that failed earlier are then tried at once. If nil, changes of Peers are seen within Poll.
	Changed func() <-chan struct{}
	// ClusterKeys are the secrets that all nodes share, of 16 bytes or more.
	ClusterKeys peer.Keys
	// Identity is this node's identity for mutual TLS. If nil, TLS is off.
	Identity *pki.Identity
	// Timeout bounds a Submit whose caller sets no earlier deadline (10 s).
	Timeout time.Duration
	// MaxWaiting and MaxWaitingBytes bound the items that are held or in flight, and their size as JSON
	// (20,000; 64 MiB). Beyond them, Submit returns replication.ErrOverloaded.
	MaxWaiting      int
	MaxWaitingBytes int
	// BatchItems and BatchBytes bound one request (500; 1 MiB). A single larger write goes alone.
	BatchItems int
	BatchBytes int
	// InFlight is the most requests to one node at a time (8).
	InFlight int
	// RetryRatio is the largest share of requests that may be retries (0.1). RetryMin allows that many more retries per
	// second, also as a burst (5).
	RetryRatio float64
	RetryMin   float64
	// AvoidMin and AvoidMax are the first and the longest backoff from a failed node (50 ms; 1 s). Half of a backoff is
	// jitter.
	AvoidMin, AvoidMax time.Duration
	// Poll is how often Peers is called while writes are held (100 ms).
	Poll time.Duration
	// Transport replaces the default, HTTP/2 over TCP, in tests.
	Transport  http.RoundTripper
	Log        *slog.Logger
	Registerer prometheus.Registerer
}

func (c *ForwarderConfig) defaults() {
	c.Timeout = cmp.Or(c.Timeout, 10*time.Second)
	c.MaxWaiting = cmp.Or(c.MaxWaiting, 20_000)
	c.MaxWaitingBytes = cmp.Or(c.MaxWaitingBytes, 64<<20)
	c.BatchItems = cmp.Or(c.BatchItems, 500)
	c.BatchBytes = cmp.Or(c.BatchBytes, 1<<20)
	c.InFlight = cmp.Or(c.InFlight, 8)
	c.RetryRatio = cmp.Or(c.RetryRatio, 0.1)
	c.RetryMin = cmp.Or(c.RetryMin, 5)
	c.AvoidMin = cmp.Or(c.AvoidMin, 50*time.Millisecond)
	c.AvoidMax = cmp.Or(c.AvoidMax, time.Second)
	c.Poll = cmp.Or(c.Poll, 100*time.Millisecond)
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
}

// Forwarder is the replication.Writer of a node outside the primary region. It sends writes to the primary's nodes in
// batches, and holds them while there is no primary. Every write carries an idempotency key, the client's or a
// generated one. So a retry after a broken connection does not apply it twice.
type Forwarder struct {
	cfg       ForwarderConfig
	signer    *peer.Signer
	transport http.RoundTripper
	metrics   *forwardMetrics
	kick      chan struct{} // capacity 1; signals that there is work to plan

	mu    sync.Mutex
	queue forwardQueue // guarded by mu
}

// NewForwarder makes a Forwarder. It starts nothing; see Run. The error is peer.ErrNoKey, or names what is missing.
func NewForwarder(cfg ForwarderConfig) (*Forwarder, error) {
	s, err := peer.NewSigner(cfg.ClusterKeys)
	if err != nil {
		return nil, err
	}
	if cfg.Peers == nil {
		return nil, errors.New("a Forwarder needs Peers")
	}
	cfg.defaults()
	f := &Forwarder{cfg: cfg, signer: s, transport: cfg.Transport, kick: make(chan struct{}, 1)}
	if f.transport == nil {
		f.transport = peer.NewTransport(cfg.Identity)
	}
	f.queue = newForwardQueue(&f.cfg)
	f.metrics = newForwardMetrics(cfg.Registerer, f)
	return f, nil
}

type forwardOutcome struct {
	result replication.Result
	token  replication.Token
	err    error
}

// Submit forwards one write and waits for its result. Only an error that wraps replication.ErrOutcomeUnknown leaves the
// outcome open. These errors mean that nothing was written: replication.ErrOverloaded, ErrNoPrimary,
// replication.ErrClosed, replication.ErrNotPrimary (the write was already forwarded to this node), and an error of ctx
// or the store.
func (f *Forwarder) Submit(ctx context.Context, w replication.Write) (replication.Result, replication.Token, error) {
	if span.Of(ctx) == nil {
		return f.submit(ctx, w, nil)
	}
	ctx, s := span.Begin(ctx, "forward", trace.SpanKindProducer)
	result, token, err := f.submit(ctx, w, s)
	span.End(s, err)
	return result, token, err
}

func (f *Forwarder) submit(
	ctx context.Context, w replication.Write, s trace.Span,
) (replication.Result, replication.Token, error) {
	var none replication.Result
	if len(w.Items) == 0 {
		return none, replication.Token{}, nil
	}
	if ctx.Value(forwardedWrite{}) != nil {
		return none, replication.Token{}, fmt.Errorf("a write that was forwarded is not forwarded again: %w",
			replication.ErrNotPrimary)
	}
	ctx, cancel := context.WithTimeout(ctx, f.cfg.Timeout)
	defer cancel()
	if err := ctx.Err(); err != nil {
		return none, replication.Token{}, err
	}
	deadline, _ := ctx.Deadline()
	p, err := newHeldWrite(w, deadline)
	if err != nil {
		return none, replication.Token{}, err
	}
	p.span = s
	start := time.Now()
	f.mu.Lock()
	err = f.queue.add(p, start)
	f.mu.Unlock()
	if err != nil {
		f.metrics.fail(err)
		return none, replication.Token{}, err
	}
	f.wake()
	var o forwardOutcome
	select {
	case o = <-p.done:
	case <-ctx.Done():
		o = f.leave(p, ctx.Err())
	}
	f.metrics.seconds.Observe(time.Since(start).Seconds())
	if o.err != nil {
		f.metrics.fail(o.err)
	} else {
		f.metrics.forwarded.Inc()
	}
	return o.result, o.token, o.err
}

// leave withdraws a write whose caller has stopped waiting, and returns what is known of its outcome.
func (f *Forwarder) leave(p *heldWrite, cause error) forwardOutcome {
	f.mu.Lock()
	defer f.mu.Unlock()
	select { // it may have been answered at the same moment
	case o := <-p.done:
		return o
	default:
	}
	flying := f.queue.leave(p)
	switch {
	case flying || p.maybe:
		return forwardOutcome{err: fmt.Errorf("%w: %w", replication.ErrOutcomeUnknown, cause)}
	case errors.Is(cause, context.DeadlineExceeded) && (p.last != nil || len(f.queue.lanes) == 0):
		return forwardOutcome{err: p.noPrimary()}
	}
	return forwardOutcome{err: cause}
}

func (f *Forwarder) wake() {
	select {
	case f.kick <- struct{}{}:
	default:
	}
}

// Run sends submitted writes until ctx ends. Then it fails the held writes, waits for requests in flight and returns
// nil. So callers of Submit should finish before ctx ends.
func (f *Forwarder) Run(ctx context.Context) error {
	var group errgroup.Group
	var changed <-chan struct{}
	if f.cfg.Changed != nil {
		changed = f.cfg.Changed()
	}
	timer := time.NewTimer(f.cfg.Poll)
	defer timer.Stop()
	if t, ok := f.transport.(*http.Transport); ok {
		defer t.CloseIdleConnections()
	}
	for {
		peers := f.cfg.Peers()
		f.mu.Lock()
		batches, next := f.queue.plan(peers, time.Now())
		f.mu.Unlock()
		for _, b := range batches {
			group.Go(func() error {
				f.send(context.WithoutCancel(ctx), b)
				f.wake()
				return nil
			})
		}
		timer.Reset(next)
		select {
		case <-f.kick:
		case <-timer.C:
		case <-changed:
			changed = f.cfg.Changed()
			f.mu.Lock()
			f.queue.forgive()
			f.mu.Unlock()
		case <-ctx.Done():
			f.mu.Lock()
			f.queue.close()
			f.mu.Unlock()
			return group.Wait()
		}
	}
}

// heldWrite is one write being forwarded. Forwarder.mu guards all but the first six fields.
type heldWrite struct {
	line     []byte // from encodeWrite
	items    int
	needs    int // versionOf the write
	deadline time.Time
	span     trace.Span          // nil if the write is not traced
	done     chan forwardOutcome // capacity 1

	spot      spot
	store     string // its first store, which decides where it goes
	ownKey    bool   // the idempotency key was made here
	attempts  int
	notBefore time.Time
	maybe     bool  // an attempt had an unknown outcome
	last      error // error of the last attempt
	gone      bool  // the caller has left
}

func newHeldWrite(w replication.Write, deadline time.Time) (*heldWrite, error) {
	p := &heldWrite{items: len(w.Items), needs: versionOf(&w), deadline: deadline, done: make(chan forwardOutcome, 1),
		store: w.Items[0].Subject()}
	if w.Idempotency == nil {
		p.ownKey = true
		w.Idempotency = ownKey()
	}
	var err error
	if p.line, err = encodeWrite(&w); err != nil {
		return nil, err
	}
	if len(p.line) > maxPeerBytes-100 || p.items > maxPeerWriteItems {
		return nil, fmt.Errorf(
			"%w: %d items and %d bytes cannot be passed on to the primary region; send less at a time",
			ErrTooLarge, p.items, len(p.line))
	}
	return p, nil
}

// ownKey generates an idempotency key for a write without one. Nobody else can have the key, so the body hash does not
// matter.
func ownKey() *replication.Idempotency {
	return &replication.Idempotency{Scope: ownKeyScope, Key: rand.Text(), BodyHash: sha256.Sum256(nil), TTL: ownKeyLife}
}

// noPrimary is the error of a write that was certainly not written.
func (p *heldWrite) noPrimary() error {
	if p.last == nil {
		return fmt.Errorf("%w: none is known; nothing was written", ErrNoPrimary)
	}
	// Use %v, because the attempt's error is not the caller's error.
	return fmt.Errorf("%w: %v; nothing was written", ErrNoPrimary, p.last)
}
