package client

import (
	"maps"
	"slices"
	"time"

	"github.com/shortline/shortline"
)

// holdBack is how long after a move a value is held back if it is older than the delivered one. A lagging node catches
// up sooner. If it does not, the newer value was lost in a failover or dated by a fast clock, and the node's value
// wins.
const holdBack = 10 * time.Second

// liveLine is the state that is delivered for a store.
type liveLine struct {
	Queue
	Opening
}

// told records what a Live has delivered for each store, so that it does not go back in time after a move to a lagging
// node. A single connection never goes back, so values are compared only after a move.
type told struct {
	queues map[shortline.StoreID]liveLine // the last values delivered
	held   map[shortline.StoreID]liveLine // older values received since the move
	behind map[shortline.StoreID]bool     // the new node has not caught up on these yet
	until  time.Time                      // the end of holding back
}

// moved starts the hold-back period.
func (t *told) moved(now time.Time) {
	t.held, t.until = map[shortline.StoreID]liveLine{}, now.Add(holdBack)
	t.behind = make(map[shortline.StoreID]bool, len(t.queues))
	for id := range t.queues {
		t.behind[id] = true
	}
}

// newest returns the newer of q and the last delivered value, and whether that is q.
func (t *told) newest(q liveLine, now time.Time) (liveLine, bool) {
	if before, ok := t.queues[q.ID]; ok && t.behind[q.ID] && now.Before(t.until) &&
		q.UpdatedAt.Before(before.UpdatedAt) {
		t.held[q.ID] = q
		before.AgeS = max(0, now.Sub(before.UpdatedAt).Seconds())
		return before, false
	}
	delete(t.held, q.ID)
	delete(t.behind, q.ID)
	t.queues[q.ID] = q
	return q, true
}

// pass returns the event to deliver, or false to drop it.
func (t *told) pass(e LiveEvent, named []shortline.StoreID, now time.Time) (LiveEvent, bool) {
	if t.queues == nil {
		t.queues = map[shortline.StoreID]liveLine{}
	}
	fresh := true
	switch e.Kind {
	case LiveSnapshot:
		if e.Area { // stores that left the area are no longer followed
			maps.DeleteFunc(t.queues, func(id shortline.StoreID, _ liveLine) bool {
				return !slices.Contains(named, id) &&
					!slices.ContainsFunc(e.Stores, func(s LiveStore) bool { return s.ID == id })
			})
		}
		for i := range e.Stores {
			s := &e.Stores[i]
			l, _ := t.newest(liveLine{s.Queue, s.Opening}, now)
			s.Queue, s.Opening = l.Queue, l.Opening
		}
	case LiveChanged:
		var l liveLine
		l, fresh = t.newest(liveLine{e.Queue, e.Opening}, now)
		e.Queue, e.Opening = l.Queue, l.Opening
	case LiveRemoved:
		delete(t.queues, e.ID)
		delete(t.held, e.ID)
	}
	return e, fresh
}

// release returns the held-back values, which must be delivered now.
func (t *told) release() []liveLine {
	var all []liveLine
	for id, q := range t.held {
		if _, followed := t.queues[id]; followed {
			t.queues[id] = q
			all = append(all, q)
		}
	}
	t.held, t.until = nil, time.Time{}
	return all
}
