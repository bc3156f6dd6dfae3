package control

import (
	"context"
	"sync"
	"time"

	"github.com/shortline/shortline/regions"
)

// ahead lets the nodes of the next primary region request the lease early. The leader holds their requests until the
// region is proposed as primary, and proposes them right after that. So the lease arrives together with the new state.
// That saves two round trips, for which every write would wait. As always, the lease counts from the request.
type ahead struct {
	mu    sync.Mutex
	epoch uint64        // the greatest epoch whose primary was proposed here
	moved chan struct{} // closed and replaced when epoch changes; nil: nobody waits
}

// proposed records that an epoch's primary was sent to the raft log. It may still be refused.
func (a *ahead) proposed(epoch uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.epoch = max(a.epoch, epoch)
	if a.moved != nil {
		close(a.moved)
		a.moved = nil
	}
}

// next returns a channel that is closed at the next proposal. It returns nil if this epoch's primary was already
// proposed.
func (a *ahead) next(epoch uint64) <-chan struct{} {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.epoch >= epoch {
		return nil
	}
	if a.moved == nil {
		a.moved = make(chan struct{})
	}
	return a.moved
}

// lookAgain is how often a leader that holds a request checks that it still leads.
const lookAgain = 200 * time.Millisecond

// holdBack returns when a renewal can be proposed. Only an early request has to wait.
func (n *Node) holdBack(ctx context.Context, r *regions.Renew) {
	for ctx.Err() == nil {
		changed := n.Changed()
		moved := n.ahead.next(r.Epoch)
		if _, leads := n.Leading(); !leads || moved == nil || n.State().Coming(r.Region) != r.Epoch {
			return
		}
		look := time.NewTimer(lookAgain)
		select {
		case <-changed:
		case <-moved:
		case <-look.C:
		case <-ctx.Done():
		}
		look.Stop()
	}
}
