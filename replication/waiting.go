package replication

import (
	"container/list"
	"hash/maphash"
	"sync"
	"time"

	"go.opentelemetry.io/otel/trace"
)

// waiting is the queue of uncommitted writes, in order of arrival. It also tracks the running transactions. A write
// goes into the next transaction if all its stores are free. A write to a busy store waits for that store's
// transaction. Later writes that share a store with it wait too, so they never overtake it.
type waiting struct {
	maxItems, maxWaiting, maxFlying int
	linger                          time.Duration
	seed                            maphash.Seed
	wake                            chan struct{} // signals that Run may have a transaction to start, or may stop

	mu     sync.Mutex
	down   bool                // guarded by mu
	items  int                 // guarded by mu: the number of items in queue
	queue  list.List           // of *pending; guarded by mu
	flying int                 // guarded by mu: running transactions
	busy   map[uint64]struct{} // guarded by mu: their subjects
	served time.Time           // guarded by mu: when a transaction last succeeded
	armed  bool                // guarded by mu: Run will call next again without another signal
}

// pending is one submitted write.
type pending struct {
	write    Write
	subjects []uint64 // hashes of the ids that it writes; a collision only costs time
	since    time.Time
	place    *list.Element // guarded by waiting.mu: in the queue; nil once it is taken or withdrawn
	done     chan outcome  // capacity 1
	span     trace.Span    // nil if the write is not traced
}

// batch holds the writes of one transaction.
type batch struct {
	writes []*pending
	items  int
	oldest time.Time
	holds  map[uint64]struct{} // subjects that are busy while it runs
}

func newWaiting(maxItems, maxWaiting, maxFlying int, linger time.Duration) *waiting {
	return &waiting{
		maxItems: maxItems, maxWaiting: maxWaiting, maxFlying: maxFlying, linger: linger,
		seed: maphash.MakeSeed(), wake: make(chan struct{}, 1), busy: map[uint64]struct{}{},
	}
}

// Subject is the id of what the item writes: a store or a key.
func (it *Item) Subject() string {
	switch {
	case it.Queue != nil:
		return string(it.Queue.ID)
	case it.Put != nil:
		return string(it.Put.ID)
	case it.Key != nil:
		return string(it.Key.ID)
	case it.Use != nil:
		return string(it.Use.ID)
	case it.Usual != nil:
		return string(it.Usual.ID)
	default:
		return string(it.Delete)
	}
}

// add appends the write to the queue. The error is ErrClosed or ErrOverloaded.
func (q *waiting) add(w Write, s trace.Span) (*pending, error) {
	n := len(w.Items)
	p := &pending{write: w, subjects: make([]uint64, n), since: time.Now(), done: make(chan outcome, 1), span: s}
	for i := range w.Items {
		p.subjects[i] = maphash.String(q.seed, w.Items[i].Subject())
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.down {
		return nil, ErrClosed
	}
	if q.items > 0 && q.items+n > q.maxWaiting { // an empty queue accepts one oversized write
		return nil, ErrOverloaded
	}
	full := q.items < q.maxItems && q.items+n >= q.maxItems
	q.items += n
	p.place = q.queue.PushBack(p)
	if (full || !q.armed) && q.flying < q.maxFlying {
		q.armed = true
		q.notify()
	}
	return p, nil
}

// withdraw removes a write that is still queued, and reports whether it did.
func (q *waiting) withdraw(p *pending) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if p.place == nil {
		return false
	}
	q.removeLocked(p)
	return true
}

func (q *waiting) removeLocked(p *pending) {
	q.queue.Remove(p.place)
	p.place = nil
	q.items -= len(p.write.Items)
}

// next takes the writes of the next transaction, if one is due. end releases their stores later. If none is due, look
// is when to call again, or zero to wait for wake. open is false once the queue is closed and empty.
//
// If no transaction is running, the next is due at once. With n running, it is due when it is full, or when its oldest
// write has waited n times linger. So fast commits give a few large transactions, and a distant standby gives many
// concurrent ones.
//
// After an idle spell, next starts few transactions. More would only queue behind each other, if only for a connection.
// This matters most on a new primary, which gets all the held writes at once.
func (q *waiting) next(now time.Time) (b batch, look time.Time, open bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.armed = false
	if q.flying >= q.maxFlying || q.queue.Len() == 0 {
		return batch{}, time.Time{}, !q.down || q.queue.Len() > 0
	}
	b = q.readyLocked()
	if len(b.writes) == 0 {
		return batch{}, time.Time{}, true
	}
	linger := q.linger
	if now.Sub(q.served) > awake {
		linger *= coldLinger
	}
	due := b.oldest.Add(time.Duration(q.flying) * linger)
	if q.flying > 0 && b.items < q.maxItems && !q.down && now.Before(due) {
		q.armed = true
		return batch{}, due, true
	}
	for _, p := range b.writes {
		q.removeLocked(p)
	}
	for id := range b.holds {
		q.busy[id] = struct{}{}
	}
	q.flying++
	q.armed = true // the caller will call next again
	return b, time.Time{}, true
}

// If nothing was committed for longer than awake, linger is multiplied by coldLinger.
const (
	awake      = time.Second
	coldLinger = 10
)

// maxPassed bounds how many blocked items readyLocked skips, in multiples of maxItems. Free writes further back wait
// until a transaction ends.
const maxPassed = 4

// readyLocked collects the writes that may start now, in order, up to maxItems items. The first write may exceed that
// limit.
func (q *waiting) readyLocked() batch {
	b := batch{holds: make(map[uint64]struct{}, min(q.items, q.maxItems))}
	var behind map[uint64]struct{} // subjects of skipped writes
	passed := 0
	for e := q.queue.Front(); e != nil && passed < maxPassed*q.maxItems; e = e.Next() {
		p := e.Value.(*pending)
		if q.free(p, behind) {
			if len(b.writes) == 0 {
				b.oldest = p.since
			}
			if b.items += len(p.write.Items); b.items > q.maxItems && len(b.writes) > 0 {
				return b
			}
			b.writes = append(b.writes, p)
			for _, id := range p.subjects {
				b.holds[id] = struct{}{}
			}
			continue
		}
		if behind == nil {
			behind = make(map[uint64]struct{}, min(q.items, maxPassed*q.maxItems))
		}
		for _, id := range p.subjects {
			behind[id] = struct{}{}
		}
		passed += len(p.subjects)
	}
	return b
}

// free reports whether the write shares no subject with a running transaction or a skipped write.
func (q *waiting) free(p *pending, behind map[uint64]struct{}) bool {
	for _, id := range p.subjects {
		if _, is := q.busy[id]; is {
			return false
		}
		if _, is := behind[id]; is {
			return false
		}
	}
	return true
}

// end releases the stores of a finished transaction, and records the time if it committed.
func (q *waiting) end(b batch, committed bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if committed {
		q.served = time.Now()
	}
	for id := range b.holds {
		delete(q.busy, id)
	}
	q.flying--
	q.armed = true
	q.notify()
}

// close refuses new writes. Queued writes start as soon as possible.
func (q *waiting) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.down = true
	q.notify()
}

func (q *waiting) count() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.items
}

func (q *waiting) notify() {
	select {
	case q.wake <- struct{}{}:
	default:
	}
}
