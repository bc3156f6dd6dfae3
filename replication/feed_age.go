package replication

import (
	"context"
	"time"
)

// A standby cannot tell how old memory is. An idle primary, a dead primary, a broken WAL stream and a stalled replay
// all look the same. So memory is as old as the last proof that it was complete. A proof is the time of a replayed
// commit, or a position that the primary reported.

const (
	// dateEvery is how old memory may get before the feed asks the primary. While commits arrive, it never has to ask.
	dateEvery = time.Second
	// dateWithin bounds that request, which may go to a second node of the primary region.
	dateWithin = 1500 * time.Millisecond
)

// proof states that memory has every commit up to the time at, once it has all of the epoch's transactions below xmax.
type proof struct {
	epoch uint64
	mark
}

// date asks the primary for its position whenever memory is older than dateEvery. If that does not help, it retries
// soon and backs off to once a second. It runs until ctx ends.
func (f *Feed) date(ctx context.Context) {
	const soon = dateEvery / 8
	for again := soon; ctx.Err() == nil; {
		a := f.applied.Load()
		if a == nil || !f.follows.Load() || f.failure.Load() != nil {
			sleep(ctx, dateEvery)
			continue
		}
		if age := time.Since(a.At); age < dateEvery {
			again = soon
			sleep(ctx, dateEvery-age)
			continue
		}
		f.ask(ctx)
		sleep(ctx, again)
		again = min(2*again, dateEvery)
	}
}

// ask records the primary's position as a proof. If nobody answers, memory keeps ageing.
func (f *Feed) ask(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, dateWithin)
	defer cancel()
	at := time.Now() // before the request, because the answer may lack later commits
	head, err := f.newest(ctx)
	if err != nil {
		return
	}
	f.proof.Store(&proof{head.Epoch, mark{xmax: head.XMax, at: at}})
	raise(f.proven)
}

// standing returns the source's Standing, if the source is a Follower.
func standing(ctx context.Context, source Source, timeout time.Duration) (s Standing, err error) {
	if source, ok := source.(Follower); ok {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		s, err = source.Standing(ctx)
	}
	return s, err
}

// had returns the time up to which the database had every commit, or zero if that is unknown. at is when the page was
// requested.
func (t *tail) had(page *Page, at time.Time) time.Time {
	f := t.feed
	f.follows.Store(page.Follows)
	seen := t.replayed // from the previous read, because replay continues while a statement runs
	t.replayed = page.Replayed
	if page.Follows {
		return earlier(seen, at)
	}
	if f.cfg.Gate != nil { // without the lease another region may have become the primary meanwhile
		if epoch, err := f.cfg.Gate.Check(); err != nil || epoch != 0 && epoch != page.Head.Epoch {
			return time.Time{}
		}
	}
	return at
}

// prove advances asOf to the latest proof, if memory has reached it. It reports whether asOf moved.
func (t *tail) prove() bool {
	p := t.feed.proof.Load()
	if p == nil || !t.installed || p.epoch != t.last.Epoch || t.last.Horizon < p.xmax || !p.at.After(t.asOf) {
		return false
	}
	t.asOf = p.at
	return true
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
