package forward

import (
	"container/list"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/shortline/shortline/replication"
)

// maxOverloads bounds the attempts of a write while the primary region is overloaded.
const maxOverloads = 3

// scanEvery is the minimum interval between scans of parked writes. There may be many thousands.
const scanEvery = 5 * time.Millisecond

// forwardQueue decides which write goes to which node and when. It does no I/O and reads no clock. Its owner does the
// locking.
type forwardQueue struct {
	cfg    *ForwarderConfig
	peers  []PeerNode
	lanes  []*peerLane
	parked *list.List // writes that have no node or wait for a retry
	budget retryBudget
	down   bool
	items  int // held or in flight
	bytes  int

	rescan   bool // something changed for the parked writes
	lastScan time.Time
}

// peerLane holds the backlog and health of one node.
type peerLane struct {
	peer       PeerNode
	queue      *list.List
	inFlight   int
	fails      int // consecutive failed requests
	avoidUntil time.Time
}

// spot is a write's position in a list. It is zero while the write is in flight.
type spot struct {
	in *list.List
	at *list.Element
}

// forwardBatch is one request.
type forwardBatch struct {
	lane   *peerLane
	writes []*heldWrite
	bytes  int
	retry  bool // has a write that was sent before
}

func newForwardQueue(cfg *ForwarderConfig) forwardQueue {
	return forwardQueue{cfg: cfg, parked: list.New(),
		budget: retryBudget{ratio: cfg.RetryRatio, perSecond: cfg.RetryMin, tokens: max(cfg.RetryMin, 1)}}
}

func place(p *heldWrite, in *list.List) { p.spot = spot{in, in.PushBack(p)} }

func unplace(p *heldWrite) {
	p.spot.in.Remove(p.spot.at)
	p.spot = spot{}
}

// add enqueues a write or returns why it cannot. An empty queue accepts one oversized write.
func (q *forwardQueue) add(p *heldWrite, now time.Time) error {
	if q.down {
		return replication.ErrClosed
	}
	if q.items > 0 && (q.items+p.items > q.cfg.MaxWaiting || q.bytes+len(p.line) > q.cfg.MaxWaitingBytes) {
		return replication.ErrOverloaded
	}
	q.items, q.bytes = q.items+p.items, q.bytes+len(p.line)
	if lane := q.pick(p.store, now); lane != nil {
		place(p, lane.queue)
	} else {
		place(p, q.parked)
	}
	return nil
}

func (q *forwardQueue) release(p *heldWrite) {
	q.items, q.bytes = q.items-p.items, q.bytes-len(p.line)
}

// leave withdraws a write and reports whether it is in flight. If so, it stays counted until its request ends.
func (q *forwardQueue) leave(p *heldWrite) (flying bool) {
	p.gone = true
	if p.spot.in == nil {
		return true
	}
	unplace(p)
	q.release(p)
	return false
}

// finish delivers the outcome of a write in flight.
func (q *forwardQueue) finish(p *heldWrite, o forwardOutcome) {
	q.release(p)
	p.done <- o
}

// again parks a write in flight for a retry, or gives up if a retry is pointless.
func (q *forwardQueue) again(p *heldWrite, v verdict, now time.Time) {
	p.maybe = p.maybe || v.maybe
	p.last = v.err
	switch {
	case p.gone:
		q.release(p)
	case q.down:
		q.finish(p, forwardOutcome{err: p.sure(replication.ErrClosed)})
	case v.overloaded && p.attempts >= maxOverloads:
		q.finish(p, forwardOutcome{err: p.sure(replication.ErrOverloaded)})
	default:
		p.notBefore = now.Add(backoff(10*time.Millisecond, 500*time.Millisecond, p.attempts))
		place(p, q.parked)
	}
}

// pick returns the lane for a store's writes, by rendezvous hash among the nodes that are not avoided. So all
// forwarders send a store to the same node, and few stores move when nodes come or go.
func (q *forwardQueue) pick(store string, now time.Time) *peerLane {
	var best *peerLane
	var top uint64
	for _, lane := range q.lanes {
		if lane.avoidUntil.After(now) {
			continue
		}
		if score := rendezvous(store, lane.peer.Name); best == nil || score > top {
			best, top = lane, score
		}
	}
	return best
}

func rendezvous(store, node string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(node))
	_, _ = h.Write([]byte{0})
	_, _ = h.Write([]byte(store))
	x := h.Sum64() // its high bits hardly depend on the last bytes: mix them (splitmix64)
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// plan returns the requests to send now, and the delay until the next plan if nothing else happens.
func (q *forwardQueue) plan(peers []PeerNode, now time.Time) ([]*forwardBatch, time.Duration) {
	q.meet(peers)
	next := q.unpark(now)
	var batches []*forwardBatch
	for _, lane := range q.lanes {
		limit := q.cfg.InFlight
		if lane.fails > 0 {
			limit = 1 // probe whether the node has recovered
		}
		for lane.inFlight < limit && lane.queue.Len() > 0 && !lane.avoidUntil.After(now) {
			b := q.gather(lane, now)
			if len(b.writes) == 0 { // the budget has no retry left
				next = min(next, max(q.budget.wait(), scanEvery))
				break
			}
			lane.inFlight++
			batches = append(batches, b)
		}
	}
	return batches, next
}

// meet updates the set of nodes. Writes queued for a removed node are parked for another.
func (q *forwardQueue) meet(peers []PeerNode) {
	if slices.Equal(peers, q.peers) {
		return
	}
	old := q.lanes
	q.peers, q.lanes, q.rescan = slices.Clone(peers), nil, true
	for _, peer := range q.peers {
		if slices.ContainsFunc(q.lanes, func(l *peerLane) bool { return l.peer == peer }) {
			continue
		}
		if i := slices.IndexFunc(old, func(l *peerLane) bool { return l.peer == peer }); i >= 0 {
			q.lanes = append(q.lanes, old[i])
		} else {
			q.lanes = append(q.lanes, &peerLane{peer: peer, queue: list.New()})
		}
	}
	for _, lane := range old {
		if !slices.Contains(q.lanes, lane) {
			q.park(lane)
		}
	}
}

// park parks all writes queued in a lane.
func (q *forwardQueue) park(lane *peerLane) {
	for e := lane.queue.Front(); e != nil; e = lane.queue.Front() {
		p := e.Value.(*heldWrite)
		unplace(p)
		place(p, q.parked)
	}
	q.rescan = true
}

// unpark assigns due writes to nodes. It returns the delay until there is more to do.
func (q *forwardQueue) unpark(now time.Time) time.Duration {
	next := q.cfg.Poll
	if q.parked.Len() == 0 {
		return next
	}
	well := false
	for _, lane := range q.lanes {
		if wait := lane.avoidUntil.Sub(now); wait > 0 {
			next = min(next, wait)
		} else {
			well = true
		}
	}
	if !well {
		return next
	}
	if since := now.Sub(q.lastScan); !q.rescan && since < scanEvery {
		return scanEvery - since
	}
	q.rescan, q.lastScan = false, now
	for e := q.parked.Front(); e != nil; {
		p := e.Value.(*heldWrite)
		e = e.Next()
		if wait := p.notBefore.Sub(now); wait > 0 {
			next = min(next, max(wait, scanEvery))
			continue
		}
		if lane := q.pick(p.store, now); lane != nil {
			unplace(p)
			place(p, lane.queue)
		}
	}
	return next
}

// gather takes one request's worth of writes from a lane. If the retry budget is spent, it parks retries and takes only
// new writes.
func (q *forwardQueue) gather(lane *peerLane, now time.Time) *forwardBatch {
	b := &forwardBatch{lane: lane}
	items := 0
	for e := lane.queue.Front(); e != nil; {
		p := e.Value.(*heldWrite)
		if len(b.writes) > 0 && (items+p.items > q.cfg.BatchItems || b.bytes+len(p.line) > q.cfg.BatchBytes) {
			break
		}
		e = e.Next()
		unplace(p)
		if p.attempts > 0 && !b.retry {
			if !q.budget.take(now) {
				p.notBefore = now.Add(q.budget.wait())
				place(p, q.parked)
				continue
			}
			b.retry = true
		}
		p.attempts++
		b.writes, b.bytes, items = append(b.writes, p), b.bytes+len(p.line), items+p.items
	}
	if !b.retry && len(b.writes) > 0 {
		q.budget.deposit()
	}
	return b
}

// settle records the result of a request. A failed node is avoided for a while, and its backlog goes elsewhere.
func (q *forwardQueue) settle(lane *peerLane, failed bool, now time.Time) {
	lane.inFlight--
	if !failed {
		lane.fails = 0
		return
	}
	lane.fails++
	lane.avoidUntil = now.Add(backoff(q.cfg.AvoidMin, q.cfg.AvoidMax, lane.fails))
	q.park(lane)
}

// forgive clears all backoffs, so that every node can be tried at once.
func (q *forwardQueue) forgive() {
	for _, lane := range q.lanes {
		lane.avoidUntil = time.Time{}
	}
	for e := q.parked.Front(); e != nil; e = e.Next() {
		e.Value.(*heldWrite).notBefore = time.Time{}
	}
	q.rescan = true
}

// close fails held writes and refuses new ones.
func (q *forwardQueue) close() {
	q.down = true
	for _, lane := range q.lanes {
		q.park(lane)
	}
	for e := q.parked.Front(); e != nil; e = q.parked.Front() {
		p := e.Value.(*heldWrite)
		unplace(p)
		q.finish(p, forwardOutcome{err: p.sure(replication.ErrClosed)})
	}
}

// backoff returns the pause after the nth consecutive failure. It doubles from least to most, and half of it is jitter.
func backoff(least, most time.Duration, n int) time.Duration {
	d := most
	if n = max(n, 1); n < 20 {
		d = min(least<<(n-1), most)
	}
	return d/2 + rand.N(d/2+1)
}

// retryBudget limits retries to a share of the requests plus a few per second, so that they do not swamp a failing
// primary region.
type retryBudget struct {
	ratio, perSecond float64
	tokens           float64
	last             time.Time
}

// deposit counts a request that is not a retry.
func (b *retryBudget) deposit() { b.tokens = min(b.tokens+b.ratio, b.most()) }

func (b *retryBudget) most() float64 { return max(b.perSecond, 1) + 20 }

// take spends one retry, and returns false if none is left.
func (b *retryBudget) take(now time.Time) bool {
	if !b.last.IsZero() && b.tokens < max(b.perSecond, 1) {
		b.tokens = min(b.tokens+now.Sub(b.last).Seconds()*b.perSecond, max(b.perSecond, 1))
	}
	b.last = now
	if b.tokens < 1 {
		return false
	}
	b.tokens--
	return true
}

// wait returns the longest time until a retry is allowed again.
func (b *retryBudget) wait() time.Duration {
	return time.Duration((1-b.tokens)/b.perSecond*float64(time.Second)) + time.Millisecond
}
