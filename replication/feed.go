package replication

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/internal/span"
)

// ErrTokenLost means that a token's write is not in this history and never will be. Either the write was lost in a
// failover, or the token belongs to another deployment.
var ErrTokenLost = errors.New("the token's write is not in this history")

// View is memory that the feed updates. It first gets a snapshot's rows and keys in any number of calls, then Built,
// then changes. Calls are never concurrent. Rows and changes may overlap and repeat, and the View keeps the greatest
// rev.
type View interface {
	Load(rows []Row)
	LoadKeys(keys []shortline.Key)
	Built()
	Apply(changes []shortline.Change)
}

// Target is what a feed keeps up to date. Begin creates an empty View beside the one in service. When the new View has
// caught up, Install puts it in service atomically. Readers never see a partial View.
type Target interface {
	Begin() View
	Install(View)
}

// FeedConfig sets up a Feed. Its zero value works.
type FeedConfig struct {
	// Chunk is how many rows or changes are read at a time (default 1,000).
	Chunk int
	// Readers is how many parts of a snapshot are read at once, if the source is a Splitter (default 4).
	Readers int
	// MinPoll and MaxPoll bound the wait between polls (default 5 ms and 50 ms). The wait grows with the time since the
	// last change, but stays within twice MinPoll for a minute. A slow poll extends it to ten times the poll's
	// duration, up to 10 ms. Poke polls at once, and Hint almost at once. If the source is an idle Awaiter, the feed
	// polls when the WAL moves and every 250 ms.
	MinPoll, MaxPoll time.Duration
	// ReadTimeout bounds one read (default 10 s).
	ReadTimeout time.Duration
	// Lineage returns the history that counts, as far as this node knows. It is called at every poll and must not
	// block. Call Poke when it changes. Nil means that there is one region and history never forks.
	Lineage func() Lineage
	// ForkOf returns the WAL position up to which an older epoch's writes survive (NoFork if all do), and whether that
	// is known. Forks.ForkOf implements it. It must not block. Nil means that history never forks.
	ForkOf func(epoch uint64) (lsn uint64, known bool)
	// PrimaryHead reads the primary's position, for unsatisfied tokens and strong reads. It must also fail if the
	// responder may no longer speak for the primary. If it is nil, the feed uses the source's Head, or its PrimaryHead
	// if the source is a Leader.
	PrimaryHead func(ctx context.Context) (Head, error)
	// Gate says whether this region may acknowledge writes. While it may not, even a database that is no standby may be
	// stale, so memory ages. Nil means that the region always may.
	Gate Gate
	// Patience is how long to wait for an unsatisfied token before asking the primary about it (default 100 ms).
	Patience time.Duration
	// LineageWait is how long the feed waits to learn the fork of the database's epoch (default 5 s). It then resyncs.
	LineageWait time.Duration
	// Fallback, if set, fills memory when the database cannot be read within FallbackAfter of the start (default 5 s).
	Fallback      Fallback
	FallbackAfter time.Duration
	Log           *slog.Logger
	Registerer    prometheus.Registerer
}

// Feed keeps a Target in sync with a Source. It loads a snapshot at a known position and then applies every later
// change. Changes reach memory in no other way, so memory never runs ahead of the database.
type Feed struct {
	cfg    FeedConfig
	source Source
	target Target
	poke   chan struct{} // somebody waits
	hint   chan struct{} // something was committed
	proven chan struct{} // there is a new proof
	heads  headReads
	traced tracedWaits

	applied atomic.Pointer[Applied]
	covers  atomic.Pointer[Applied] // see Covers; set before the changes reach memory
	mu      sync.Mutex
	advance chan struct{} // guarded by mu: closed and replaced whenever applied advances
	failure atomic.Pointer[string]
	// local is set while the view in service comes from the fallback.
	local atomic.Pointer[SnapshotInfo]
	// headLSN is the database's WAL position at the last poll. unreplayed is its replay backlog in bytes, or -1 if
	// unknown.
	headLSN    atomic.Uint64
	unreplayed atomic.Int64
	follows    atomic.Bool // the database is a standby
	proof      atomic.Pointer[proof]

	// The rest belongs to Run.
	began         time.Time
	triedFallback bool
	dated         bool // a warning was logged that changes are dated in this node's future

	changes, snapshots, polls prometheus.Counter
	resyncs                   *prometheus.CounterVec
}

// Applied is the position of a node's memory.
type Applied struct {
	// Token is the position: memory satisfies all tokens up to it. It advances with the WAL, even without writes.
	Token Token
	// Shows covers only what memory shows. It names the last applied change and the WAL position at that time. So it
	// survives a failover whenever the shown data does. Right after a snapshot it equals Token.
	Shows Token
	// Text caches Shows.String().
	Text string
	// At is a time up to which memory has every commit. That includes commits that an older open transaction kept out
	// of the feed for a while. Memory is never older than At, whatever has stalled between here and the primary.
	At time.Time

	cfg *FeedConfig // for ForkOf
}

// NewFeed makes a Feed. It starts nothing; see Run.
func NewFeed(source Source, target Target, cfg FeedConfig) *Feed {
	cfg.Chunk = cmp.Or(cfg.Chunk, 1000)
	cfg.Readers = cmp.Or(cfg.Readers, 4)
	cfg.MinPoll = cmp.Or(cfg.MinPoll, 5*time.Millisecond)
	cfg.MaxPoll = cmp.Or(cfg.MaxPoll, 50*time.Millisecond)
	cfg.ReadTimeout = cmp.Or(cfg.ReadTimeout, 10*time.Second)
	cfg.LineageWait = cmp.Or(cfg.LineageWait, 5*time.Second)
	cfg.Patience = cmp.Or(cfg.Patience, 100*time.Millisecond)
	cfg.FallbackAfter = cmp.Or(cfg.FallbackAfter, 5*time.Second)
	cfg.Log = cmp.Or(cfg.Log, slog.New(slog.DiscardHandler))
	f := &Feed{
		cfg: cfg, source: source, target: target,
		poke: make(chan struct{}, 1), hint: make(chan struct{}, 1), proven: make(chan struct{}, 1),
		advance: make(chan struct{}),
		changes: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "shortline_feed_changes_total", Help: "Changes read from the feed.",
		}),
		snapshots: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "shortline_feed_snapshots_total", Help: "Full snapshots begun, the first one at start included.",
		}),
		polls: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "shortline_feed_polls_total", Help: "Times that the database was asked for changes.",
		}),
		resyncs: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "shortline_feed_resyncs_total",
			Help: "Times that memory could not be brought up to date from where it was and had to be read anew."},
			[]string{"reason"}),
	}
	f.unreplayed.Store(-1)
	f.heads.init(f.newest, cfg.ReadTimeout)
	for _, reason := range []string{resyncPruned, resyncHistory} {
		f.resyncs.WithLabelValues(reason)
	}
	if cfg.Registerer != nil {
		f.register(cfg.Registerer)
	}
	return f
}

func (f *Feed) register(r prometheus.Registerer) {
	r.MustRegister(f.changes, f.snapshots, f.polls, f.resyncs,
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "shortline_feed_lag_seconds",
			Help: "Upper bound of how far memory is behind the primary; -1 before the first snapshot."},
			func() float64 {
				if a := f.applied.Load(); a != nil {
					return time.Since(a.At).Seconds()
				}
				return -1
			}),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "shortline_feed_local_snapshot",
			Help: "1 while the node answers from its local snapshot, because the database cannot be read."},
			func() float64 {
				if f.local.Load() != nil {
					return 1
				}
				return 0
			}))
	if _, ok := f.source.(Lagger); ok {
		r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "shortline_feed_lag_bytes",
			Help: "Log that the local database has received and memory does not show; -1 while it is not known."},
			f.lagBytes))
	}
}

// Poke triggers a poll at once. Call it when somebody is waiting for new changes.
func (f *Feed) Poke() { raise(f.poke) }

// Hint announces a new change that nobody is waiting for yet. It triggers a poll, but keeps a pause after the previous
// one: ten times that poll's duration, up to 10 ms. At hundreds of commits a second, one or two polls for each would
// add a quarter to their cost.
func (f *Feed) Hint() { raise(f.hint) }

// raise sets a signal that stays set until it is taken.
func raise(signal chan struct{}) {
	select {
	case signal <- struct{}{}:
	default:
	}
}

// Applied returns memory's position, or nil before the first snapshot is in service.
func (f *Feed) Applied() *Applied { return f.applied.Load() }

// Covers returns a position that covers everything a read can have found in memory so far. It equals Applied, or is
// ahead of it while changes are being applied. With a smaller token, the client's next read at another node could go
// backwards. Covers returns nil before the first snapshot is in service.
func (f *Feed) Covers() *Applied { return f.covers.Load() }

// cover is called before the changes up to shows reach the view in service. shows is not past t.
func (f *Feed) cover(t, shows Token) {
	if old := f.covers.Load(); old == nil || old.Shows != shows {
		f.covers.Store(&Applied{Token: t, Shows: shows, Text: shows.String(), cfg: &f.cfg})
	}
}

// Ahead returns a token that covers everything the source had at the time of the call. Memory may not have all of it
// yet. It is for callers that have read the source directly.
func (f *Feed) Ahead(ctx context.Context) (Token, error) {
	if n, ok := f.source.(Newest); ok {
		t, err := n.Newest(ctx)
		if err != nil {
			return t, fmt.Errorf("read the newest change: %w", err)
		}
		return t, nil
	}
	head, err := f.source.Head(ctx)
	if err != nil {
		return Token{}, fmt.Errorf("read how far the database is: %w", err)
	}
	return Token{Epoch: head.Epoch, XID: head.XMax - 1, LSN: head.LSN}, nil
}

// Failure says in one line why memory is not following the database now. It returns "" if all is well.
func (f *Feed) Failure() string {
	if s := f.failure.Load(); s != nil {
		return *s
	}
	return ""
}

// Satisfies reports whether memory is known to have everything that the token covers. A later epoch alone is no proof.
// It may have begun while an open transaction still held back changes of the older epoch. Also, the older epoch's
// writes past the fork are lost.
func (a *Applied) Satisfies(t Token) bool {
	return a.Token.XID >= t.XID && (a.Token.Epoch == t.Epoch || a.Token.Epoch > t.Epoch && a.kept(t))
}

// kept reports whether the writes that a token of an older epoch covers are known to have survived.
func (a *Applied) kept(t Token) bool {
	if a.cfg == nil || a.cfg.ForkOf == nil {
		return true
	}
	fork, known := a.cfg.ForkOf(t.Epoch)
	return known && t.LSN <= fork
}

// Wait blocks until memory satisfies the token. It fails only with the error of ctx.
func (f *Feed) Wait(ctx context.Context, t Token) error {
	if a := f.applied.Load(); a != nil && a.Satisfies(t) {
		return nil
	}
	if span.Of(ctx) == nil {
		return f.wait(ctx, t)
	}
	end := f.traced.begin(ctx, t)
	err := f.wait(ctx, t)
	end(err)
	return err
}

func (f *Feed) wait(ctx context.Context, t Token) error {
	for {
		f.mu.Lock()
		advance := f.advance
		f.mu.Unlock()
		if a := f.applied.Load(); a != nil && a.Satisfies(t) {
			return nil
		}
		f.Poke()
		select {
		case <-advance:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (f *Feed) advanceTo(t, shows Token, at time.Time) {
	old := f.applied.Load()
	a := &Applied{Token: t, Shows: shows, At: at, cfg: &f.cfg}
	if old != nil && old.Shows == shows {
		a.Text = old.Text
	} else {
		a.Text = shows.String()
	}
	f.covers.Store(a)
	f.applied.Store(a)
	if old != nil && old.Token == t {
		return
	}
	f.mu.Lock()
	close(f.advance)
	f.advance = make(chan struct{})
	f.mu.Unlock()
}
