package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/edge/client"
	"github.com/shortline/shortline/internal/mutants"
	"github.com/shortline/shortline/internal/planet"
	"github.com/shortline/shortline/regions"
)

const huntWriters = 8

// hunt looks for stale reads while caches and replicas fail and return. Each writer and reader is a session that moves
// between all nodes. A length is number × huntWriters + writer, so it identifies the writer and that writer's sequence
// number. A name is "WRITER.NUMBER".
type hunt struct {
	w       *world
	readers int
	ctx     context.Context // ends with the hunt
	number  [huntWriters]atomic.Int64

	writes, reads tally
	// unknown holds the lengths of writes with an unknown outcome. They may take effect at any later time.
	unknown sync.Map

	mu     sync.Mutex
	faults []string // guarded by mu: the first few
}

// tally counts all calls and the refused ones.
type tally struct{ all, refused atomic.Int64 }

func (t *tally) done() int64 { return t.all.Load() - t.refused.Load() }

func (t *tally) String() string {
	return fmt.Sprintf("%d (%d refused)", t.all.Load(), t.refused.Load())
}

func (h *hunt) fault(format string, args ...any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.faults) < 10 {
		h.faults = append(h.faults, fmt.Sprintf(format, args...))
	}
}

func (h *hunt) found() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.faults
}

// sight is what a session has seen of a store.
type sight struct {
	at      time.Time          // of its queue
	numbers [huntWriters]int64 // each writer's last number in its queue
	rev     uint64             // of the store
}

// actor is one session.
type actor struct {
	h     *hunt
	name  string
	rng   *rand.Rand
	nodes []*client.Client
	seen  map[shortline.StoreID]*sight
}

func (h *hunt) actor(name string, seed uint64) *actor {
	a := &actor{h: h, name: name, rng: rand.New(rand.NewPCG(seed, 7)), seen: map[shortline.StoreID]*sight{}}
	session := new(client.Session)
	for _, n := range h.w.Nodes() {
		a.nodes = append(a.nodes, h.w.client(n, session))
	}
	for _, id := range h.w.stores {
		a.seen[id] = new(sight)
	}
	return a
}

// node picks any node, and returns its client and index.
func (a *actor) node() (*client.Client, int) {
	i := a.rng.IntN(len(a.nodes))
	return a.nodes[i], i
}

// queue checks a queue that was read or written, and remembers it.
func (a *actor) queue(how string, id shortline.StoreID, length int, at time.Time) {
	s := a.seen[id]
	writer, number := length%huntWriters, int64(length/huntWriters)
	if at.Before(s.at) {
		a.h.fault("%s %s: the queue of %s is of %v, and it was of %v before", a.name, how, id, at, s.at)
	} else if _, unknown := a.h.unknown.Load(length); number < s.numbers[writer] && !unknown {
		a.h.fault("%s %s: the queue of %s is writer %d's number %d, and it was number %d before",
			a.name, how, id, writer, number, s.numbers[writer])
	}
	s.at, s.numbers[writer] = at, max(number, s.numbers[writer])
}

// store checks a store that was read or written.
func (a *actor) store(how string, id shortline.StoreID, etag string) {
	number, _, _ := strings.Cut(strings.Trim(etag, `"`), "-") // the rest is the learned pace, which has no order
	rev, err := strconv.ParseUint(number, 10, 64)
	if err != nil {
		a.h.fault("%s %s: the entity tag of %s is %s", a.name, how, id, etag)
		return
	}
	s := a.seen[id]
	if rev < s.rev {
		a.h.fault("%s %s: %s is of rev %d, and it was of rev %d before", a.name, how, id, rev, s.rev)
	}
	s.rev = max(rev, s.rev)
}

// refused reports whether a call was refused. That is not a stale read: 503 and 504 are expected while replicas are
// down.
func (a *actor) refused(of *tally, err error) bool {
	of.all.Add(1)
	var problem *client.Problem
	switch {
	case err == nil:
		return false
	case errors.As(err, &problem) && problem.Status != 503 && problem.Status != 504:
		a.h.fault("%s: %v", a.name, err)
	}
	of.refused.Add(1)
	return true
}

// undone is like refused, for a write. After 503 the write was not applied. After 504 or no response, its outcome is
// unknown.
func (a *actor) undone(length int, err error) bool {
	var problem *client.Problem
	if err != nil && (!errors.As(err, &problem) || problem.Status != 503) {
		a.h.unknown.Store(length, true)
	}
	return a.refused(&a.h.writes, err)
}

func (a *actor) read() {
	id := a.h.w.stores[a.rng.IntN(len(a.h.w.stores))]
	if a.rng.IntN(2) == 0 {
		a.readQueue(id)
		return
	}
	c, i := a.node()
	how := "at node " + strconv.Itoa(i)
	switch a.rng.IntN(2) {
	case 0:
		st, err := c.Store(a.h.ctx, id, client.ReadOptions{})
		if !a.refused(&a.h.reads, err) {
			a.store(how, id, st.ETag)
		}
	default:
		near, err := c.Nearby(a.h.ctx, client.NearbyQuery{Lat: 51.5, Lng: -0.12, Limit: 30})
		if a.refused(&a.h.reads, err) {
			return
		}
		for _, st := range near.Stores {
			if st.Queue != nil {
				a.queue(how+", nearby", st.ID, st.Queue.Length, st.Queue.UpdatedAt)
			}
		}
	}
}

func (a *actor) readQueue(id shortline.StoreID) {
	c, i := a.node()
	q, err := c.Queue(a.h.ctx, id, client.ReadOptions{})
	if !a.refused(&a.h.reads, err) && q.Reported() {
		a.queue("at node "+strconv.Itoa(i), id, q.Length, q.UpdatedAt)
	}
}

// write writes one store, several in one request, or the store itself, and reads it back elsewhere. The last stores
// have one writer each.
func (a *actor) write(writer int) {
	c, _ := a.node()
	number := a.h.number[writer].Add(1)
	length := int(number)*huntWriters + writer
	shared := len(a.h.w.stores) - huntWriters
	id := a.h.w.stores[shared+writer]
	switch a.rng.IntN(5) {
	case 0: // write its own store and read it back; no other writer can explain a different value
		answer, err := c.SetQueue(a.h.ctx, shortline.QueueUpdate{ID: id, Length: &length}, client.WriteOptions{})
		if a.undone(length, err) {
			return
		}
		a.queue("wrote", id, answer.Length, answer.UpdatedAt)
		other, i := a.node()
		q, err := other.Queue(a.h.ctx, id, client.ReadOptions{})
		if !a.refused(&a.h.reads, err) && q.Length != length {
			a.h.fault("%s wrote %d to %s and read %d at node %d", a.name, length, id, q.Length, i)
		}
	case 1:
		k := shared + writer
		st := a.h.w.store(k, fmt.Sprintf("%d.%d", writer, number))
		answer, err := c.PutStore(a.h.ctx, st)
		if a.refused(&a.h.writes, err) {
			return
		}
		a.store("wrote", id, answer.ETag)
		other, i := a.node()
		back, err := other.Store(a.h.ctx, id, client.ReadOptions{})
		if a.refused(&a.h.reads, err) {
			return
		}
		a.store("read back", id, back.ETag)
		if back.Name != st.Name {
			a.h.fault("%s called %s %q and read %q at node %d", a.name, id, st.Name, back.Name, i)
		}
	default:
		among := a.h.w.stores[:4]
		if writer%2 == 1 { // avoid the stores that reorder blocks
			among = among[2:]
		}
		var updates []shortline.QueueUpdate
		for _, k := range a.rng.Perm(len(among))[:1+a.rng.IntN(len(among))] {
			updates = append(updates, shortline.QueueUpdate{ID: among[k], Length: &length})
		}
		answer, err := c.SetQueues(a.h.ctx, updates, client.WriteOptions{})
		if a.undone(length, err) {
			return
		}
		for _, r := range answer.Results {
			if r.Error != nil {
				a.undone(length, r.Error)
			} else {
				a.queue("wrote", r.ID, r.Length, r.UpdatedAt)
			}
		}
		a.readQueue(updates[a.rng.IntN(len(updates))].ID)
	}
}

// run hunts until ctx ends.
func (h *hunt) run(ctx context.Context, faults func(ctx context.Context)) {
	var cancel context.CancelFunc
	h.ctx, cancel = context.WithCancel(h.w.Context())
	defer cancel()
	var actors, chaos sync.WaitGroup
	for i := range huntWriters {
		h.number[i].Store(1000) // above any value written before the hunt
		a := h.actor(fmt.Sprintf("writer %d", i), uint64(i))
		actors.Go(func() {
			for ctx.Err() == nil {
				a.write(i)
			}
		})
	}
	for i := range h.readers {
		a := h.actor(fmt.Sprintf("reader %d", i), uint64(100+i))
		actors.Go(func() {
			for ctx.Err() == nil {
				a.read()
				time.Sleep(time.Millisecond)
			}
		})
	}
	chaos.Go(func() { faults(ctx) })
	chaos.Go(func() { h.reorder(ctx) })
	actors.Wait()
	chaos.Wait()
}

// reorder makes writes commit out of xid order. It periodically locks the second shared store. A write that has locked
// the first store then waits, while others write the remaining stores.
func (h *hunt) reorder(ctx context.Context) {
	for ctx.Err() == nil {
		release, err := h.w.Region(h.w.Primary()).Postgres.Hold(h.w.Context(), "shortline",
			fmt.Sprintf("SELECT FROM shortline.queues WHERE store = '%s' FOR UPDATE", h.w.stores[1]))
		if err != nil {
			h.fault("hold a store: %v", err)
			return
		}
		time.Sleep(20 * time.Millisecond)
		release()
		time.Sleep(20 * time.Millisecond)
	}
}

// chaos repeatedly takes all caches down and brings them back.
func (h *hunt) chaos(ctx context.Context) {
	w := h.w
	steps := []func() error{
		func() error {
			return w.Region("ap-southeast").Redis.Configure(w.Context(), "maxmemory-policy", "allkeys-random")
		},
		func() error { return w.Region("ap-southeast").Redis.Configure(w.Context(), "maxmemory", "1mb") },
		func() error { // restarted, one after the other
			for i := range 3 {
				if err := w.Region("eu-west").Redis.Restart(w.deadline(), i); err != nil {
					return err
				}
			}
			return nil
		},
		func() error { w.Region("us-east").Redis.Kill(1); return nil },
		func() error { return w.Region("ap-southeast").Postgres.Restart(w.deadline()) },
		func() error { return w.Region("us-east").Redis.Restart(w.deadline(), 1) },
		func() error { return w.Region("eu-west").Redis.FlushAll(w.Context()) },
		func() error { return w.Region("eu-west").Postgres.Restart(w.deadline()) },
	}
	pause := 500 * time.Millisecond
	if longTests {
		pause = 2 * time.Second
	}
	for i := 0; ctx.Err() == nil; i++ {
		if err := steps[i%len(steps)](); err != nil {
			h.fault("chaos, step %d: %v", i%len(steps), err)
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
	// Leave everything healthy, wherever the loop stopped.
	for _, r := range w.Regions() {
		for i, n := range r.Redis.Nodes() {
			if !n.Running() {
				w.check(r.Redis.Restart(w.deadline(), i))
			}
		}
	}
}

// testStaleReads checks that a read with a token never goes backwards or misses its session's write, whatever happens
// to the caches. At the end, every cache must equal the database.
func (w *world) testStaleReads() {
	h := &hunt{w: w, readers: 32}
	length := 8 * time.Second
	if longTests {
		length = time.Minute
	}
	ctx, cancel := context.WithTimeout(w.Context(), length+3*time.Minute)
	defer cancel()
	const enough = 100 // writes; without changes nothing can be stale
	var watching sync.WaitGroup
	watching.Go(func() {
		// A busy machine may need longer for enough writes.
		for pause(ctx, length); ctx.Err() == nil && h.writes.done() < enough; pause(ctx, 100*time.Millisecond) {
		}
		cancel()
	})
	h.run(ctx, h.chaos)
	watching.Wait()
	w.Logf("writes: %s; reads: %s", &h.writes, &h.reads)
	// A refused read cannot be stale, so refusals must be bounded. At most one of three regions lacks its database at
	// any time. So at most a third of the reads may be refused, however long a busy machine takes to restart it.
	if h.writes.done() < enough || 3*h.reads.refused.Load() > h.reads.all.Load() {
		w.Error("too much was refused to tell anything")
	}
	for _, f := range h.found() {
		w.Error(f)
	}
	for _, r := range w.Regions() {
		w.check(r.Redis.Wait(w.deadline()))
	}
	session := new(client.Session)
	w.eventually("a write is taken", func() bool {
		n := 0
		_, err := w.client(w.Nodes()[0], session).SetQueue(w.deadline(),
			shortline.QueueUpdate{ID: w.stores[0], Length: &n}, client.WriteOptions{})
		return err == nil
	})
	w.caughtUp(session)
	for _, f := range w.everyCacheIs(w.truth()) {
		w.Error(f)
	}
	for _, n := range w.Nodes() { // a cache that holds all stores would not have been tested
		c := w.client(n, session)
		misses := func() float64 {
			near, err := c.Nearby(w.deadline(), client.NearbyQuery{Lat: 51.5, Lng: -0.12, Limit: 30})
			w.check(err)
			if len(near.Stores) != len(w.stores) {
				w.Errorf("%s knows %d stores near by", n.Name(), len(near.Stores))
			}
			return w.metric(n, "shortline_details_cache_misses_total")
		}
		if first := misses(); misses() == first {
			w.Errorf("%s had the details of all stores after one round: its cache forgets too little", n.Name())
		}
	}
}

// The same tests must catch nodes that do not compare revs. On such nodes the last commit does not always win, and
// reads go backwards.
func TestStaleReadsMutant(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a planet")
	}
	planet.Need(t)
	revless := mutants.Mutant{Name: "the last of the feed wins", Edits: []mutants.Edit{
		{File: "edge/catalog.go", Text: "if q.Rev <= sl.queueRev {", Broken: "if q.Rev <= sl.queueRev && !mutated {"},
	}}
	program := mutants.Build(t, []mutants.Mutant{revless})
	w := startWorld(t, 24,
		planet.Options{Regions: []regions.ID{"us-east"}, Program: program, Env: []string{revless.Env()}})
	if faults := w.commitAgainstXIDs(); len(faults) == 0 {
		t.Error("without revs the order of commits still decides: the test cannot fail")
	}
	h := &hunt{w: w, readers: 2} // few readers: writers read too, and more writes expose the fault sooner
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	h.run(ctx, func(ctx context.Context) {
		for ctx.Err() == nil && len(h.found()) == 0 {
			time.Sleep(10 * time.Millisecond)
		}
		cancel()
	})
	if len(h.found()) == 0 {
		t.Error("without revs no read went backwards: the test cannot fail")
	} else {
		t.Logf("after %d writes: %s", h.writes.all.Load(), h.found()[0])
	}
}
