package replication

import (
	"context"
	"sync"
	"time"
)

// Awaiter is a Source that can wait inside the database for the WAL to move. That is much cheaper than polling for
// changes.
type Awaiter interface {
	// Await returns the WAL position as soon as it differs from before, or after about d. The WAL has always moved by
	// the time a change is visible. The source chooses the unit, and 0 means no position.
	Await(ctx context.Context, before uint64, d time.Duration) (uint64, error)
}

// logWatch runs one Await call at a time. It never cancels a call, because that would close a connection. If a waiter
// leaves early, the next waiter takes over the call.
type logWatch struct {
	source Awaiter
	at     uint64       // the WAL position from the last call
	call   chan logMove // capacity 1; nil if no call is running
	calls  sync.WaitGroup
}

type logMove struct {
	at  uint64
	err error
}

// idlePoll is the wait between polls while the WAL does not move. It also bounds an Await call, because vacuum cannot
// remove rows that the call could still see.
const idlePoll = 250 * time.Millisecond

// next starts a call if none is running, and returns the channel for its result. Pass the result to done.
func (w *logWatch) next(ctx context.Context) <-chan logMove {
	if w.call == nil {
		call, before := make(chan logMove, 1), w.at
		w.call = call
		w.calls.Go(func() {
			at, err := w.source.Await(ctx, before, idlePoll)
			call <- logMove{at, err}
		})
	}
	return w.call
}

// done ends a call and reports whether the WAL has moved.
func (w *logWatch) done(m logMove) bool {
	w.call = nil
	if m.err != nil || m.at == w.at {
		return false
	}
	w.at = m.at
	return true
}
