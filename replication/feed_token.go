package replication

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/shortline/shortline/internal/span"
)

// newest reads the primary's position.
func (f *Feed) newest(ctx context.Context) (Head, error) {
	head := f.cfg.PrimaryHead
	if head == nil {
		head = f.source.Head
		if l, ok := f.source.(Leader); ok {
			head = l.PrimaryHead
		}
	}
	h, err := head(ctx)
	if err != nil {
		return Head{}, fmt.Errorf("read how far the primary is: %w", err)
	}
	return h, nil
}

// latestPause is the time between two attempts to read the primary's position.
const latestPause = 50 * time.Millisecond

// ErrBehind means that memory did not reach the requested position in time, although the primary was reachable.
var ErrBehind = errors.New("memory has not caught up")

// Latest blocks until memory has everything that was committed before the call. Strong reads use it. Once the primary's
// position is known, Latest waits up to within and then returns ErrBehind. While nobody may speak for the primary, it
// retries until ctx ends. It then returns the last error, which wraps ErrNotPrimary.
func (f *Feed) Latest(ctx context.Context, within time.Duration) error {
	for {
		head, err := f.heads.get(ctx)
		if err == nil {
			err = f.Settle(ctx, Token{Epoch: head.Epoch, XID: head.XMax - 1, LSN: head.LSN}, within)
			if !errors.Is(err, ErrTokenLost) {
				return err
			}
			continue // a new epoch has begun, so ask for its position
		}
		if !errors.Is(err, ErrNotPrimary) {
			return err
		}
		if sleep(ctx, latestPause); ctx.Err() != nil {
			return err
		}
	}
}

// Settle blocks until memory satisfies the token. It returns ErrTokenLost once it knows that this will never happen. A
// node is usually just behind, so Settle asks the primary only if the token stays unsatisfied.
//
// within is a timeout, after which Settle returns ErrBehind. It restarts whenever the primary cannot be asked, because
// a move of the primary also changes the region that this node follows. If ctx ends first, Settle returns its error.
func (f *Feed) Settle(ctx context.Context, t Token, within time.Duration) error {
	if span.Of(ctx) == nil {
		return f.settle(ctx, t, within)
	}
	end := f.traced.begin(ctx, t)
	err := f.settle(ctx, t, within)
	end(err)
	return err
}

func (f *Feed) settle(ctx context.Context, t Token, within time.Duration) error {
	patience := f.cfg.Patience
	ask, limit := time.NewTimer(patience), time.NewTimer(within)
	defer ask.Stop()
	defer limit.Stop()
	var answer chan error // the result of the running Judge; nil if none is running
	for {
		f.mu.Lock()
		advance := f.advance
		f.mu.Unlock()
		switch a := f.applied.Load(); {
		case a == nil:
		case a.Satisfies(t):
			return nil
		case a.Token.Epoch > t.Epoch && !a.kept(t):
			if done, err := f.settleFormer(ctx, &t, a.Token.Epoch); done || err != nil {
				return err
			}
			continue // t now belongs to the current epoch
		}
		f.Poke()
		select {
		case <-advance:
		case <-ask.C:
			answer = make(chan error, 1)
			// This goroutine may outlive settle. The read timeout bounds it.
			go func(answer chan error, t Token) { answer <- f.Judge(ctx, t) }(answer, t)
		case err := <-answer:
			answer, patience = nil, max(2*patience, time.Second)
			switch {
			case errors.Is(err, ErrTokenLost):
				return err
			case err != nil:
				limit.Reset(within)
				ask.Reset(within / 4)
			default:
				ask.Reset(patience)
			}
		case <-limit.C:
			if answer == nil {
				return ErrBehind
			}
			limit.Reset(within) // the primary has not answered yet
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// formerPause is the time between two attempts to find the change row of a token.
const formerPause = 50 * time.Millisecond

// settleFormer handles a token of an older epoch when the fork does not prove that it survived. Only its change row can
// prove that. If the row exists, the token moves to the current epoch. done is true if the token is lost or ctx ended.
func (f *Feed) settleFormer(ctx context.Context, t *Token, epoch uint64) (done bool, err error) {
	w, ok := f.source.(Witness)
	if !ok {
		return true, ErrTokenLost
	}
	for {
		wrote, err := w.Wrote(ctx, t.Epoch, t.XID)
		switch {
		case err == nil && !wrote:
			return true, ErrTokenLost
		case err == nil:
			*t = Token{Epoch: epoch, XID: t.XID}
			return false, nil
		}
		// The database is being moved or does not answer. That does not mean that the token is lost.
		if sleep(ctx, formerPause); ctx.Err() != nil {
			return true, fmt.Errorf("look for the transaction of a token: %w", err)
		}
	}
}

// Judge asks the primary about an unsatisfied token. It returns nil if the caller only has to wait. It returns
// ErrTokenLost if even the primary has not reached the token, so that nobody ever acknowledged it.
//
// The xid alone cannot decide this. A standby may show a transaction that the primary still hides while it waits for
// the quorum. But no standby is ahead of the primary's WAL.
func (f *Feed) Judge(ctx context.Context, t Token) error {
	head, err := f.heads.get(ctx)
	if err != nil {
		return err
	}
	heldBack := t.LSN > 0 && t.LSN <= head.LSN
	if t.Epoch > head.Epoch || t.XID >= head.XMax && !heldBack {
		return ErrTokenLost
	}
	return nil
}

// headReads lets concurrent callers share a read of the primary's head. Each caller gets a read that began after its
// call.
type headReads struct {
	read    func(context.Context) (Head, error)
	timeout time.Duration
	turn    chan struct{}  // full while a read runs
	next    chan *headRead // holds the read that has not begun yet, or nil
}

type headRead struct {
	done chan struct{} // closed once head and err are set
	head Head
	err  error
}

func (h *headReads) init(read func(context.Context) (Head, error), timeout time.Duration) {
	h.read, h.timeout = read, timeout
	h.turn, h.next = make(chan struct{}, 1), make(chan *headRead, 1)
	h.next <- nil
}

// get returns the head as of some moment after the call. One caller reads for all. It continues up to the timeout, even
// if its own context ends.
func (h *headReads) get(ctx context.Context) (Head, error) {
	r := <-h.next
	leads := r == nil
	if leads {
		r = &headRead{done: make(chan struct{})}
	}
	h.next <- r
	if !leads {
		select {
		case <-r.done:
			return r.head, r.err
		case <-ctx.Done():
			return Head{}, ctx.Err()
		}
	}
	h.turn <- struct{}{}
	<-h.next
	h.next <- nil // later callers get the next read
	own, cancel := context.WithTimeout(context.WithoutCancel(ctx), h.timeout)
	r.head, r.err = h.read(own)
	cancel()
	close(r.done)
	<-h.turn
	return r.head, r.err
}
