package replication

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/shortline/shortline"
)

// Fallback fills a new view with rows and keys that an earlier run of the node saved, and describes them. It does not
// call Built. After an error the view is discarded.
type Fallback func(ctx context.Context, to View) (SnapshotInfo, error)

// snapshot reads all rows and keys into a new view. It takes the cursor before the first chunk, and the mark after the
// last. The changes after the cursor complete the view once the horizon reaches the mark.
func (f *Feed) snapshot(ctx context.Context) (*tail, error) {
	start := time.Now()
	f.snapshots.Inc()
	db, err := standing(ctx, f.source, f.readTimeout())
	if err != nil {
		return nil, err
	}
	s, err := beginScan(ctx, scanConfig{
		source: f.source, chunk: f.cfg.Chunk, timeout: f.readTimeout(), lineage: f.cfg.Lineage, readers: f.cfg.Readers,
	})
	if err != nil {
		return nil, err
	}
	view := f.target.Begin()
	err = s.read(ctx,
		func(rows []Row) error { view.Load(rows); return nil },
		func(keys []shortline.Key) error { view.LoadKeys(keys); return nil },
		view.Built)
	if err != nil {
		return nil, err
	}
	if db.Follows {
		s.whole.at = earlier(db.Replayed, s.whole.at)
		if f.applied.Load() == nil { // otherwise the first answers would look as old as the last commit
			f.ask(ctx)
		}
	}
	f.cfg.Log.Info("snapshot loaded", "stores", s.rows, "keys", s.keys, "seconds", time.Since(start).Seconds())
	return &tail{
		feed: f, view: view, history: s.history, begun: s.history, next: s.whole, active: time.Now(),
		// The changes of the transaction at the horizon are still to come. Their ids are greater than 0.
		cursor: Cursor{XID: s.start.Horizon}, replayed: db.Replayed,
	}, nil
}

// readTimeout is shorter while the fallback is pending, so that a hung database does not delay the fallback.
func (f *Feed) readTimeout() time.Duration {
	if f.fallbackPending() {
		return min(f.cfg.ReadTimeout, f.cfg.FallbackAfter)
	}
	return f.cfg.ReadTimeout
}

func (f *Feed) fallbackPending() bool {
	return f.cfg.Fallback != nil && !f.triedFallback && f.applied.Load() == nil
}

// fallBack puts the fallback's data in service, if no view is in service after FallbackAfter. It tries only once,
// because an unusable file stays unusable.
func (f *Feed) fallBack(ctx context.Context) {
	if !f.fallbackPending() || time.Since(f.began) < f.cfg.FallbackAfter {
		return
	}
	f.triedFallback = true
	view := f.target.Begin()
	info, err := f.cfg.Fallback(ctx, view)
	if err == nil && f.cfg.Lineage != nil {
		h := history{known: info.Known, lsn: info.LSN}
		if reason := h.adopt(f.cfg.Lineage()); reason != "" {
			err = fmt.Errorf("the local snapshot may hold writes that were lost: %s", reason)
		}
	}
	if err != nil {
		if ctx.Err() == nil {
			f.cfg.Log.Error("there is no local snapshot to start from; the node waits for the database", "err", err)
		}
		return
	}
	view.Built()
	f.cover(info.Token, info.Token)
	f.target.Install(view)
	f.local.Store(&info)
	f.advanceTo(info.Token, info.Token, info.At)
	f.cfg.Log.Warn("the database cannot be read; the node answers from its local snapshot",
		"stores", info.Rows, "as_of", info.At, "age_seconds", time.Since(info.At).Seconds())
}

// scanConfig says how to read a snapshot. timeout bounds one read. readers is how many parts are read at once (default
// 1). If gentle is set, a reader sleeps after each chunk for as long as the read took.
type scanConfig struct {
	source  Source
	chunk   int
	timeout time.Duration
	lineage func() Lineage
	readers int
	gentle  bool
}

func (c scanConfig) lineageNow() *Lineage { return lineageNow(c.lineage) }

func lineageNow(fn func() Lineage) *Lineage {
	if fn == nil {
		return nil
	}
	l := fn()
	return &l
}

// scan reads all rows and keys once, in chunks, while others write. The result has at least every commit up to the time
// at, just before the scan began.
type scan struct {
	scanConfig
	at         time.Time
	start      Head
	rows, keys int
	looking    chan struct{} // a lock that look holds; it guards history and whole
	history    history
	whole      mark // set by read
}

// mark pairs the database's XMax with a time before it was read. Once the horizon reaches xmax, memory has every commit
// up to that time.
type mark struct {
	xmax uint64
	at   time.Time
}

// errHistoryMoved means that the history changed during a scan. The scan must start over.
var errHistoryMoved = errors.New("the history changed while the snapshot was read")

func beginScan(ctx context.Context, cfg scanConfig) (*scan, error) {
	s := &scan{scanConfig: cfg, at: time.Now(), looking: make(chan struct{}, 1)}
	var err error
	if s.start, err = s.head(ctx); err != nil {
		return nil, err
	}
	h, v, reason := beginHistory(s.start, cfg.lineageNow())
	if v != verdictFollow {
		return nil, errors.New(reason)
	}
	s.history = h
	return s, nil
}

// read delivers the rows and keys, calls built, and sets the mark. With one reader, rows come in id order. The calls
// never overlap.
func (s *scan) read(
	ctx context.Context, load func([]Row) error, loadKeys func([]shortline.Key) error, built func(),
) error {
	splits, err := s.splits(ctx)
	if err != nil {
		return err
	}
	if err := s.parts(ctx, splits, load); err != nil {
		return err
	}
	keys, err := s.allKeys(ctx)
	if err != nil {
		return err
	}
	s.keys = len(keys)
	if err := loadKeys(keys); err != nil {
		return err
	}
	built()
	s.whole.at = time.Now()
	return s.look(ctx)
}

// splits are the ids after which the parts begin; the first one is "".
func (s *scan) splits(ctx context.Context) ([]shortline.StoreID, error) {
	splits := []shortline.StoreID{""}
	source, ok := s.source.(Splitter)
	if !ok || s.readers < 2 {
		return splits, nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	more, err := source.Splits(ctx, s.readers)
	return append(splits, more...), err
}

// chunk is the result of one read. last marks the end of a part.
type chunk struct {
	rows []Row
	last bool
}

// parts reads all parts concurrently and loads their chunks as they arrive.
func (s *scan) parts(ctx context.Context, splits []shortline.StoreID, load func([]Row) error) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	readers, alive := errgroup.WithContext(ctx)
	chunks := make(chan chunk)
	for i, from := range splits {
		until := shortline.StoreID("")
		if i+1 < len(splits) {
			until = splits[i+1]
		}
		readers.Go(func() error { return s.part(alive, from, until, chunks) })
	}
	for left := len(splits); left > 0; {
		select {
		case c := <-chunks:
			s.rows += len(c.rows)
			if err := load(c.rows); err != nil {
				stop()
				_ = readers.Wait() // they end because of err
				return err
			}
			if c.last {
				left--
			}
		case <-alive.Done():
			return cmp.Or(readers.Wait(), ctx.Err())
		}
	}
	return readers.Wait()
}

// part reads the rows with ids after from and up to until ("": all).
func (s *scan) part(ctx context.Context, from, until shortline.StoreID, to chan<- chunk) error {
	for c, after := (chunk{}), from; !c.last; {
		began := time.Now()
		rows, err := s.rowsAfter(ctx, after)
		if err != nil {
			return err
		}
		took := time.Since(began)
		// Check after each chunk, not just at the end. If the database is rewound halfway, nothing else records its
		// position at the time of this chunk.
		if err := s.look(ctx); err != nil {
			return err
		}
		if c = (chunk{rows: rows, last: len(rows) < s.chunk}); !c.last {
			after = rows[len(rows)-1].Store.ID
		}
		if past := slices.IndexFunc(rows, func(r Row) bool { return until != "" && r.Store.ID > until }); past >= 0 {
			c = chunk{rows: rows[:past], last: true}
		}
		select {
		case to <- c:
		case <-ctx.Done():
			return ctx.Err()
		}
		if s.gentle && !c.last {
			sleep(ctx, took)
		}
	}
	return nil
}

// look reads the database's head and checks that the history has not changed since the scan began. Readers take turns,
// so that heads are judged in the order in which they were read.
func (s *scan) look(ctx context.Context) error {
	select {
	case s.looking <- struct{}{}:
		defer func() { <-s.looking }()
	case <-ctx.Done():
		return ctx.Err()
	}
	head, err := s.head(ctx)
	if err != nil {
		return err
	}
	before := s.history
	v, reason := s.history.judge(head, s.lineageNow())
	if v != verdictFollow {
		return fmt.Errorf("%w: %s", errHistoryMoved, reason)
	}
	if !s.history.same(before) {
		return fmt.Errorf("%w: from epoch %d to %d", errHistoryMoved, before.known, s.history.known)
	}
	s.whole.xmax = head.XMax
	return nil
}

func (s *scan) head(ctx context.Context) (Head, error) {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	return s.source.Head(ctx)
}

func (s *scan) rowsAfter(ctx context.Context, after shortline.StoreID) ([]Row, error) {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	return s.source.Snapshot(ctx, after, s.chunk)
}

func (s *scan) allKeys(ctx context.Context) ([]shortline.Key, error) {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	return s.source.Keys(ctx)
}
