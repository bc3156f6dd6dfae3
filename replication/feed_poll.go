package replication

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// Lagger is a Source that can tell how much WAL its database has received but not yet replayed. Only a standby needs to
// implement it.
type Lagger interface {
	Lag(ctx context.Context) (bytes uint64, err error)
}

// Run loads a snapshot and follows the changes until ctx ends. It then returns nil. While the database cannot be read,
// Run retries without limit, and the current view stays in service and ages.
func (f *Feed) Run(ctx context.Context) error {
	f.began = time.Now()
	var measuring sync.WaitGroup
	if source, ok := f.source.(Lagger); ok {
		measuring.Go(func() { f.measure(ctx, source) })
	}
	measuring.Go(func() { f.date(ctx) })
	defer measuring.Wait()

	backoff := time.Duration(0)
	for ctx.Err() == nil {
		began := time.Now()
		err := f.follow(ctx)
		if ctx.Err() != nil {
			break
		}
		if time.Since(began) > settled {
			backoff = 0
		}
		f.fallBack(ctx)
		var resync *resyncError
		if errors.As(err, &resync) {
			f.resyncs.WithLabelValues(resync.kind).Inc()
			f.note(err.Error())
			f.cfg.Log.Warn("all is read anew from the database; what is in service stays until then", "err", err)
		} else {
			f.fail(err, backoff == 0, "the feed stopped; memory stays as it is until the database can be read")
		}
		backoff = min(max(2*backoff, 100*time.Millisecond), 5*time.Second)
		nap := backoff
		if f.fallbackPending() { // wake up when the fallback is due
			nap = min(nap, max(f.cfg.FallbackAfter-time.Since(f.began), 0))
		}
		sleep(ctx, nap)
	}
	return nil
}

// settled is how long a view must last to reset the backoff. If it is abandoned sooner, the next one waits for a
// growing pause. So an inconsistent database does not cause constant full reads.
const settled = 30 * time.Second

// resyncError means that memory cannot catch up from its position. kind is a metric label.
type resyncError struct {
	kind string
	err  error
}

const (
	resyncPruned  = "pruned"  // changes that memory lacks are gone
	resyncHistory = "history" // memory may hold lost writes
)

func (e *resyncError) Error() string { return e.err.Error() }
func (e *resyncError) Unwrap() error { return e.err }

// tail is the state of a view that follows the database.
type tail struct {
	feed    *Feed
	view    View
	cursor  Cursor
	history history
	// begun is the history at the time of the snapshot. If an epoch begins before the view is in service, the view is
	// dropped. Checking whether it survived is not worth the effort.
	begun     history
	installed bool
	shows     Token // what memory shows, once installed
	next      mark
	last      Head      // memory is complete up to here
	asOf      time.Time // Applied.At, once installed
	replayed  time.Time // see had
	active    time.Time // the time of the last activity
	held      time.Time // when hold began; zero while changes are applied
	log       *logWatch // nil if the source is not an Awaiter
	quiet     bool      // the last poll found no change and no open transaction
}

// follow builds a new view from a snapshot, installs it when it has caught up, and tails until something fails.
func (f *Feed) follow(ctx context.Context) error {
	t, err := f.snapshot(ctx)
	if err != nil {
		return fmt.Errorf("read the snapshot: %w", err)
	}
	if source, ok := f.source.(Awaiter); ok {
		t.log = &logWatch{source: source}
		defer t.log.calls.Wait()
	}
	for retry := time.Duration(0); ; {
		at := time.Now() // before the read, because the page may lack later commits
		f.polls.Inc()
		page, err := f.page(ctx, t.cursor)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.Is(err, ErrPruned):
			return &resyncError{kind: resyncPruned, err: fmt.Errorf("follow the changes: %w", err)}
		case err != nil:
			// The cursor is still valid, so continue from it without a new snapshot.
			f.fallBack(ctx)
			f.fail(err, false, "the feed cannot read changes; memory stays as it is until it can")
			// Wait about a fifth of the outage so far. Reads with a token need the missed changes, and they time out.
			retry = min(max(retry*5/4, 50*time.Millisecond), 2*time.Second)
			sleep(ctx, retry)
			continue
		}
		retry = 0
		wait, err := t.take(ctx, page, at)
		if err != nil {
			return err
		}
		if wait == 0 {
			continue
		}
		t.await(ctx, wait, time.Since(at))
	}
}

// maxSlowed is the longest pause after a slow poll. The pause makes the feed poll a busy server less often.
const maxSlowed = 10 * time.Millisecond

// await blocks until the next poll is due: after wait, or sooner if there is something new. A quiet feed waits instead
// until the WAL moves, up to idlePoll. took is the duration of the last poll.
func (t *tail) await(ctx context.Context, wait, took time.Duration) {
	since := time.Now()
	pause := min(10*took, maxSlowed)
	wait = max(wait, min(pause, t.feed.cfg.MaxPoll))
	longest := wait
	var moved <-chan logMove
	if t.log != nil && t.quiet {
		longest, moved = idlePoll, t.log.next(ctx)
	}
	timer := time.NewTimer(longest)
	defer timer.Stop()
	hint := t.feed.hint
	soon := func() {
		hint, moved, t.active = nil, nil, time.Now()
		timer.Reset(min(wait, pause) - t.active.Sub(since))
	}
	for {
		select {
		case <-timer.C:
			return
		case <-t.feed.poke:
			t.active = time.Now()
			return
		case <-hint:
			soon()
		case <-t.feed.proven:
			if t.prove() {
				t.feed.advanceTo(t.last.end(), t.shows, t.asOf)
			}
		case m := <-moved:
			switch {
			case t.log.done(m):
				soon()
			case m.err == nil:
				moved = t.log.next(ctx)
			default: // fall back to the timer
				moved = nil
				timer.Reset(wait - time.Since(since))
			}
		case <-ctx.Done():
			return
		}
	}
}

// holdPoll is the wait between polls while it is unknown whether changes may be applied.
const holdPoll = 20 * time.Millisecond

// take applies a page and returns how long to wait for the next one. at is when the page was requested.
func (t *tail) take(ctx context.Context, page Page, at time.Time) (wait time.Duration, err error) {
	f := t.feed
	f.headLSN.Store(page.Head.LSN)
	t.quiet = false
	v, reason := t.history.judge(page.Head, lineageNow(f.cfg.Lineage))
	switch {
	case v == verdictResync || v == verdictFollow && !t.installed && !t.history.same(t.begun):
		if reason == "" {
			reason = errHistoryMoved.Error()
		}
		return 0, &resyncError{kind: resyncHistory, err: errors.New(reason)}
	case v != verdictFollow:
		return holdPoll, t.hold(ctx, v, reason)
	}
	t.held = time.Time{}
	had := t.had(&page, at)
	if n := len(page.Changes); n > 0 {
		last := page.Changes[n-1]
		f.compareClocks(last.At, at)
		if t.shows = (Token{Epoch: last.Epoch, XID: last.XID, LSN: page.Head.LSN}); t.installed {
			f.cover(page.Head.end(), t.shows)
		}
		applied := f.traced.applying(ctx, page.Changes)
		t.view.Apply(page.Changes)
		applied()
		f.changes.Add(float64(n))
		t.cursor = Cursor{XID: last.XID, ID: last.ID}
		t.active = time.Now()
	}
	if page.More {
		return 0, nil
	}
	if t.cursor.XID < page.Head.Horizon {
		t.cursor = Cursor{XID: page.Head.Horizon}
	}
	t.advance(page.Head, had)
	t.quiet = len(page.Changes) == 0 && page.Head.Horizon >= page.Head.XMax
	return f.cfg.pace(time.Since(t.active)), nil
}

// maxAhead is how far a change may be dated in this node's future without a warning.
const maxAhead = time.Second

// compareClocks warns when changes start to be dated in this node's future. Their dates come from the writing node's
// clock, the only other node's clock that the feed sees. It detects skew in one direction only. The other node detects
// the opposite one.
func (f *Feed) compareClocks(dated, now time.Time) {
	ahead := dated.Sub(now)
	if off := ahead > maxAhead; off != f.dated && (off || ahead < maxAhead/2) {
		f.dated = off
		if off {
			f.cfg.Log.Warn("the clock of the node that writes is ahead of this node's: ages are off by that; "+
				"let all nodes follow the same time servers (chrony, systemd-timesyncd)",
				"ahead_seconds", ahead.Seconds())
		} else {
			f.cfg.Log.Info("the clocks of the node that writes and of this node agree again")
		}
	}
}

// hold is called for a page that must not be applied. An epoch's fork is normally known soon after the epoch begins. If
// it is still unknown after LineageWait, hold resyncs. If the database is still on the wrong side of a fork, hold
// reports a failure.
func (t *tail) hold(ctx context.Context, v verdict, reason string) error {
	f := t.feed
	switch {
	case t.held.IsZero():
		t.held = time.Now()
	case time.Since(t.held) < f.cfg.LineageWait:
	case v == verdictWait: // a snapshot belongs to the database's epoch, wherever that forked
		return &resyncError{kind: resyncHistory, err: errors.New(reason)}
	default:
		f.fallBack(ctx)
		f.fail(errors.New(reason), false, "the feed takes nothing from the database; memory stays as it is")
	}
	return nil
}

// advance moves the applied position to the head's horizon. The database had every commit up to the time at.
func (t *tail) advance(head Head, at time.Time) {
	f := t.feed
	if head.Horizon >= t.next.xmax {
		if !t.installed {
			t.shows = head.end() // it is unknown which changes produced the snapshot's rows
			f.cover(t.shows, t.shows)
			f.target.Install(t.view)
			t.installed = true
			f.local.Store(nil)
		}
		t.asOf, t.next = later(t.asOf, t.next.at), mark{xmax: head.XMax, at: at}
		if head.Horizon >= t.next.xmax { // no transaction is open
			t.asOf = later(t.asOf, at)
		}
	}
	t.last = head
	t.prove()
	if !t.installed {
		if f.failure.Load() != nil {
			f.note("all has been read, and a transaction that was open meanwhile still is")
		}
		return
	}
	f.advanceTo(head.end(), t.shows, t.asOf)
	if f.failure.Swap(nil) != nil {
		f.cfg.Log.Info("the feed follows again")
	}
}

// pace returns the wait before the next poll. It is MinPoll during the first second of silence, twice that up to a
// minute, and silence/6000 after that. MaxPoll caps it.
func (c *FeedConfig) pace(silence time.Duration) time.Duration {
	if silence < time.Second {
		return min(c.MinPoll, c.MaxPoll)
	}
	return min(max(silence/6000, 2*c.MinPoll), c.MaxPoll)
}

func (f *Feed) page(ctx context.Context, after Cursor) (Page, error) {
	ctx, cancel := context.WithTimeout(ctx, f.readTimeout())
	defer cancel()
	return f.source.Changes(ctx, after, f.cfg.Chunk)
}

// measure tracks the lag in bytes. It runs beside the polls, so it never delays them.
func (f *Feed) measure(ctx context.Context, source Lagger) {
	for ctx.Err() == nil {
		reading, cancel := context.WithTimeout(ctx, f.cfg.ReadTimeout)
		bytes, err := source.Lag(reading)
		cancel()
		if err != nil { // the feed itself reports a database that cannot be read
			f.unreplayed.Store(-1)
		} else {
			f.unreplayed.Store(int64(min(bytes, 1<<62)))
		}
		sleep(ctx, 2*time.Second)
	}
}

// lagBytes returns the distance from memory to the newest WAL that the local database has received, or -1.
func (f *Feed) lagBytes() float64 {
	a, head, unreplayed := f.applied.Load(), f.headLSN.Load(), f.unreplayed.Load()
	if a == nil || unreplayed < 0 {
		return -1
	}
	return float64(head-min(a.Token.LSN, head)) + float64(unreplayed)
}

// fail sets the text that Failure returns. It logs only the first error of a series, unless again is set.
func (f *Feed) fail(err error, again bool, consequence string) {
	if first := f.note(err.Error()); first || again {
		f.cfg.Log.Error(consequence, "err", err)
	}
}

func (f *Feed) note(text string) (first bool) {
	if local := f.local.Load(); local != nil {
		text = fmt.Sprintf("running from the local snapshot of %s: %s", local.At.UTC().Format(time.RFC3339), text)
	}
	return f.failure.Swap(&text) == nil
}

// sleep waits for d or the end of ctx.
func sleep(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}
