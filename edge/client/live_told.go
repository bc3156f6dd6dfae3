package client

import (
	"maps"
	"slices"
	"time"

	"github.com/shortline/shortline"
)

// holdBack is how long after a move an older value than the one told is kept back. A node that is behind catches up in less. Where
// it does not, the newer value was lost in a failover, or was dated by a clock that was fast: then what the node says counts.
const holdBack = 10 * time.Second

// liveLine is what is told of a store.
type liveLine struct {
	Queue
	Opening
}

// told is what a Live has told of each store, so that it does not go back when it moves to a node that is behind. On one
// connection nothing goes back, so nothing is held against it there.
type told struct {
	queues map[shortline.StoreID]liveLine // what was told last
	held   map[shortline.StoreID]liveLine // older, came since the move
	behind map[shortline.StoreID]bool     // the new node has not caught up on these yet
	until  time.Time                      // the end of holding back
}

// moved begins to hold back.
func (t *told) moved(now time.Time) {
	t.held, t.until = map[shortline.StoreID]liveLine{}, now.Add(holdBack)
	t.behind = make(map[shortline.StoreID]bool, len(t.queues))
	for id := range t.queues {
		t.behind[id] = true
	}
}

// newest returns the newer one of what came and what was told, and whether that is what came.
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

// pass returns the event as it is to be told; false: not at all.
func (t *told) pass(e LiveEvent, named []shortline.StoreID, now time.Time) (LiveEvent, bool) {
	if t.queues == nil {
		t.queues = map[shortline.StoreID]liveLine{}
	}
	fresh := true
	switch e.Kind {
	case LiveSnapshot:
		if e.Area { // what is not in it any more is not followed any more
			maps.DeleteFunc(t.queues, func(id shortline.StoreID, _ liveLine) bool {
				return !slices.Contains(named, id) && !slices.ContainsFunc(e.Stores, func(s LiveStore) bool {
					return s.ID == id
				})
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

// release returns what was held back and is to be told now.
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
