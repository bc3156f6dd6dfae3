package edge

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"math"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
	"github.com/shortline/shortline/internal/memory"
	"github.com/shortline/shortline/replication"
)

// Catalog is what a node serves from: every store's place, what filters need to know of it, its live queue, and the API
// keys, all in memory. The feed writes it, one goroutine; any number of readers read it without waiting for the writer.
// It is empty and not ready until the feed installs the first snapshot.
type Catalog struct {
	// Now is the clock that changes are dated by (time.Now).
	Now func() time.Time

	current atomic.Pointer[state]
	live    atomic.Pointer[liveHub] // is told of every change that was applied to the state in service; nil: nobody is
}

// Begin makes an empty state beside the one in service; part of replication.Target.
func (c *Catalog) Begin() replication.View {
	s := newState()
	s.catalog = c
	return s
}

// Install puts a state that Begin made in service; part of replication.Target.
func (c *Catalog) Install(v replication.View) {
	st, now := v.(*state), c.Now
	if now == nil {
		now = time.Now
	}
	st.watched = now().UnixMilli()
	c.current.Store(st)
	if hub := c.live.Load(); hub != nil {
		hub.replaced()
	}
}

// state is one generation of the catalog; a full resync makes another.
//
// A store has a slot for as long as the state lives, found by its geo.Ref. The slot of a deleted store stays behind as a
// tombstone that remembers the revs, so that an older change arriving later does not bring the store back.
type state struct {
	index  *geo.Index
	pages  atomic.Pointer[[]*page] // grows by copying the directory; pages never move
	shards [64]shard
	keys   sync.Map // shortline.KeyID -> *shortline.Key; see catalog_keys.go

	// watched is since when changes are noted in the records, in milliseconds since 1970; set before the state is in service.
	watched int64
	details detailBlocks
	stores  atomic.Int64               // that exist
	queues  atomic.Int64               // of those, that have reported
	words   atomic.Pointer[storeWords] // nil until the first text search
	extras  extrasCache

	// The rest belongs to the writer.
	catalog   *Catalog
	changed   liveChanges // by the call of Apply under way
	used      int         // slots given out
	arranged  bool
	attrs     map[string]*attrs
	schedules map[string]*schedule
	hours     map[string]*shortline.Hours // of schedules, nil: cannot be read
}

const pageSize = 1024

type page [pageSize]slot

// slot is one store. record is never nil once the slot can be found.
type slot struct {
	record   atomic.Pointer[record]
	details  atomic.Uint64         // the place of encoded details, or 0; see details_blocks.go
	queue    atomic.Uint64         // a packedQueue
	queueRev uint64                // the writer's
	habit    [4]atomic.Uint64      // an insight.Habit
	notes    atomic.Pointer[notes] // nil for most
	learned  atomic.Uint32         // hundredths of a second that serving one person takes, as its reports tell; 0: not known
	asked    atomic.Uint32         // 1 if the details were asked for since the details cache last looked
}

// record is immutable; a change of the store replaces it.
type record struct {
	id       shortline.StoreID
	lat, lng float64
	rev      uint64
	attrs    *attrs   // nil: no such store (a tombstone, or not heard of yet)
	cell     geo.Cell // of arrangeRes, that the store is in; 0 until the state is arranged
	changed  int64    // when it was committed, in milliseconds since 1970; 0: before the state was watched
}

// attrs is what filters and waits need to know of a store; stores that are alike share one.
type attrs struct {
	brand    string // in lower case
	tags     []string
	serviceS float64
	schedule *schedule      // nil: not known
	loc      *time.Location // the store's clock, that of its place where it gave none; nil: not known
}

// notes are what is known of few stores' lines.
type notes struct {
	closedAt, closedUntil time.Time // as in shortline.LineNotes
	waitS                 uint32    // the wait that was reported instead of a length, of the queue that the slot has
}

// packedQueue is a live queue in one word, so that readers see length and time together without a lock: the length in the
// upper 20 bits, milliseconds since 1970 in the lower 44; 0 stands for a store that has never reported.
type packedQueue uint64

const queueTimeBits = 44

func packQueue(q *shortline.Queue) packedQueue {
	ms := min(max(q.UpdatedAt.UnixMilli(), 1), 1<<queueTimeBits-1)
	return packedQueue(uint64(q.Length)<<queueTimeBits | uint64(ms))
}

// liveQueue is a live queue with what is learned of its pace.
type liveQueue struct {
	packedQueue
	learned uint32 // as in the slot
	waitS   uint32 // as in its notes
}

// live reads the queue. What is learned changes by a hair with each report, and is read after the rest: it may be that of the
// next report, which is about to be seen.
func (sl *slot) live() liveQueue {
	q := liveQueue{packedQueue: packedQueue(sl.queue.Load()), learned: sl.learned.Load()}
	if n := sl.notes.Load(); n != nil {
		q.waitS = n.waitS
	}
	return q
}

// serviceS is the mean seconds to serve one person at a store: its own, else what is learned, else the default.
func (q liveQueue) serviceS(a *attrs) float64 {
	switch {
	case a.serviceS > 0:
		return a.serviceS
	case q.learned > 0:
		return q.learnedS()
	}
	return shortline.DefaultServiceS
}

// learns tells whether serviceS is what is learned.
func (q liveQueue) learns(a *attrs) bool { return a.serviceS == 0 && q.learned > 0 }

func (q liveQueue) learnedS() float64 { return float64(q.learned) / 100 }

// known tells whether there is a report that was not taken back.
func (q packedQueue) known() bool          { return q != 0 && q.length() != shortline.Withdrawn }
func (q packedQueue) length() int          { return int(q >> queueTimeBits) }
func (q packedQueue) unixMilli() int64     { return int64(q & (1<<queueTimeBits - 1)) }
func (q packedQueue) updatedAt() time.Time { return time.UnixMilli(q.unixMilli()).UTC() }

// shard is one part of the map from ids to slots.
type shard struct {
	mu   sync.RWMutex
	refs idTable // guarded by mu
}

var idSeed = maphash.MakeSeed()

func newState() *state {
	s := &state{attrs: map[string]*attrs{}, schedules: map[string]*schedule{}, hours: map[string]*shortline.Hours{}}
	s.pages.Store(&[]*page{})
	s.index = geo.New(func(a, b geo.Ref) bool { return s.record(a).id < s.record(b).id })
	return s
}

func (s *state) slot(ref geo.Ref) *slot {
	return &(*s.pages.Load())[ref/pageSize][ref%pageSize]
}

func (s *state) record(ref geo.Ref) *record { return s.slot(ref).record.Load() }

// find returns the slot of a store that exists.
func (s *state) find(id shortline.StoreID) (*slot, *record, bool) {
	ref, ok := s.lookup(id)
	if !ok {
		return nil, nil, false
	}
	sl := s.slot(ref)
	rec := sl.record.Load()
	return sl, rec, rec.attrs != nil
}

// shardOf returns the part that an id belongs to, and its hash there.
func (s *state) shardOf(id shortline.StoreID) (*shard, uint32) {
	hash := maphash.String(idSeed, string(id))
	return &s.shards[hash%uint64(len(s.shards))], uint32(hash >> 32)
}

func (s *state) lookup(id shortline.StoreID) (geo.Ref, bool) {
	sh, hash := s.shardOf(id)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	return sh.refs.find(hash, func(ref geo.Ref) bool { return s.record(ref).id == id })
}

// Load takes rows of a snapshot; part of replication.View.
func (s *state) Load(rows []replication.Row) {
	for i := range rows {
		row := &rows[i]
		_, sl := s.own(row.Store.ID)
		if row.Deleted {
			s.bury(sl, row.Rev, 0)
		} else {
			s.putRecord(sl, &row.Store, row.Rev, 0)
		}
		if row.Queue != nil {
			s.setQueue(sl, row.Queue)
		} else {
			s.buryQueue(sl, row.QueueRev)
		}
		if row.Notes != nil {
			sl.setNotes(row.Notes)
		}
	}
}

// Built indexes all that was loaded; part of replication.View.
func (s *state) Built() {
	s.arrange()
	err := s.index.Build(func(yield func(geo.Ref, geo.Point) bool) {
		for ref := range geo.Ref(s.used) {
			if rec := s.record(ref); rec.attrs != nil && !yield(ref, geo.Point{Lat: rec.lat, Lng: rec.lng}) {
				return
			}
		}
	})
	if err != nil { // putRecord lets no other points in
		panic(fmt.Sprintf("edge: index a snapshot: %v", err))
	}
}

// arrange gives the slots new places, in the order of the cells that the stores are in, and puts their records and ids side
// by side in the same order: stores that are found together are then fetched together. Snapshots come in the order of ids,
// which has stores of one town all over the memory. It is called before the state is in service.
func (s *state) arrange() {
	type placed struct {
		cell geo.Cell
		ref  geo.Ref
	}
	order := make([]placed, s.used)
	var workers sync.WaitGroup
	size := len(order)/runtime.GOMAXPROCS(0) + 1
	for from := 0; from < len(order); from += size {
		workers.Go(func() {
			for i := from; i < min(from+size, len(order)); i++ {
				order[i].ref = geo.Ref(i)
				if rec := s.record(geo.Ref(i)); rec.attrs != nil {
					order[i].cell = geo.CellAt(geo.Point{Lat: rec.lat, Lng: rec.lng}, arrangeRes)
				}
			}
		})
	}
	workers.Wait()
	slices.SortFunc(order, func(a, b placed) int {
		return cmp.Or(cmp.Compare(a.cell, b.cell), cmp.Compare(a.ref, b.ref))
	})

	// One piece of memory for all things of a kind: what lies alone between what the snapshot left behind would keep a whole
	// page of memory from being given back, and full huge pages stay huge.
	slots, records := make([]page, (len(order)+pageSize-1)/pageSize), make([]record, len(order))
	pages, ids, attrs := make([]*page, len(slots)), s.idsOf(len(order), func(i int) geo.Ref { return order[i].ref }),
		s.gatherAttrs()
	for i := range pages {
		pages[i] = &slots[i]
	}
	for i := range s.shards {
		used := s.shards[i].refs.used
		s.shards[i].refs = idTable{}
		s.shards[i].refs.resize(used)
	}
	for i, o := range order {
		from, rec, to := s.slot(o.ref), &records[i], &slots[i/pageSize][i%pageSize]
		*rec = *from.record.Load()
		rec.id, ids = ids[:len(rec.id)], ids[len(rec.id):]
		rec.cell, rec.attrs = o.cell, attrs[rec.attrs]
		to.record.Store(rec)
		to.queue.Store(from.queue.Load())
		to.learned.Store(from.learned.Load())
		to.notes.Store(from.notes.Load())
		for word := range to.habit {
			to.habit[word].Store(from.habit[word].Load())
		}
		to.queueRev = from.queueRev
		sh, hash := s.shardOf(rec.id)
		sh.refs.put(hash, geo.Ref(i))
	}
	if len(order) > 0 {
		var huge memory.Huge
		huge.Add(unsafe.Pointer(&slots[0]), len(slots)*int(unsafe.Sizeof(slots[0])))
		huge.Add(unsafe.Pointer(&records[0]), len(records)*int(unsafe.Sizeof(records[0])))
		huge.Advise()
	}
	s.pages.Store(&pages)
	s.arranged = true
}

// idsOf is the ids of n slots, one after the other.
func (s *state) idsOf(n int, ref func(int) geo.Ref) shortline.StoreID {
	size := 0
	for i := range n {
		size += len(s.record(ref(i)).id)
	}
	var all strings.Builder
	all.Grow(size)
	for i := range n {
		all.WriteString(string(s.record(ref(i)).id))
	}
	return shortline.StoreID(all.String())
}

// gatherAttrs moves all attrs together, with their texts, and tells where each one went; nil went nowhere.
func (s *state) gatherAttrs() map[*attrs]*attrs {
	size, tags := 0, 0
	for key, a := range s.attrs {
		size, tags = size+len(key)+len(a.brand), tags+len(a.tags)
		for _, tag := range a.tags {
			size += len(tag)
		}
	}
	var all strings.Builder
	all.Grow(size)
	move := func(text string) string {
		all.WriteString(text)
		return all.String()[all.Len()-len(text):]
	}
	together, allTags := make([]attrs, 0, len(s.attrs)), make([]string, 0, tags)
	moved, keyed := make(map[*attrs]*attrs, len(s.attrs)), make(map[string]*attrs, len(s.attrs))
	for key, a := range s.attrs {
		to := *a
		to.brand = move(a.brand)
		first := len(allTags)
		for _, tag := range a.tags {
			allTags = append(allTags, move(tag))
		}
		to.tags = allTags[first:len(allTags):len(allTags)]
		together = append(together, to)
		moved[a] = &together[len(together)-1]
		keyed[move(key)] = moved[a]
	}
	s.attrs = keyed
	return moved
}

// arrangeRes is a resolution whose cells are some blocks of a town.
const arrangeRes = 9

// Apply takes changes of the feed, the newest rev of each row wins; part of replication.View. Searches see the stores of
// one call appear and move all at once; records and queues are new a moment before, so a search may meet a store that is
// gone by now.
func (s *state) Apply(changes []shortline.Change) {
	hub := s.watcher()
	if hub != nil {
		defer func() { // when all of it can be seen
			hub.changed(&s.changed)
			s.changed.reset()
		}()
	}
	var places []*shortline.Change
	for i := range changes {
		switch c := &changes[i]; c.Kind {
		case shortline.StorePut, shortline.StoreDeleted:
			places = append(places, c)
		case shortline.QueueSet:
			_, sl := s.own(shortline.StoreID(c.Subject))
			news := s.setQueue(sl, c.Queue)
			if c.Notes != nil {
				news = sl.setNotes(c.Notes) || news
			}
			if news && hub != nil {
				s.changed.stores = append(s.changed.stores, sl.record.Load().id)
			}
		case shortline.KeyPut:
			s.putKey(*c.Key)
		}
	}
	if len(places) == 0 { // the usual case: queues move all the time, stores hardly ever
		return
	}
	err := s.index.Update(func(tx *geo.Tx) error {
		for _, c := range places {
			sl, before := s.before(c)
			if err := s.place(tx, c); err != nil {
				return err
			}
			if hub != nil {
				s.changed.add(before, sl.record.Load())
			}
		}
		return nil
	})
	if err != nil { // putRecord lets no other points in
		panic(fmt.Sprintf("edge: index changes: %v", err))
	}
}

// watcher is who is to be told of the changes that s applies; nil while s is not in service. Whether anybody follows a
// store is looked at after the changes, not before: somebody may begin to meanwhile.
func (s *state) watcher() *liveHub {
	if s.catalog == nil || s.catalog.current.Load() != s {
		return nil
	}
	return s.catalog.live.Load()
}

// before returns the slot that a change of a store is about, and the record that the change finds there.
func (s *state) before(c *shortline.Change) (*slot, *record) {
	id := shortline.StoreID(c.Subject)
	if c.Kind == shortline.StorePut {
		id = c.Store.ID
	}
	_, sl := s.own(id)
	return sl, sl.record.Load()
}

// place applies a change of a store itself.
func (s *state) place(tx *geo.Tx, c *shortline.Change) error {
	switch c.Kind {
	case shortline.StorePut:
		ref, sl := s.own(c.Store.ID)
		if s.putRecord(sl, c.Store, c.Rev, c.At.UnixMilli()) {
			if words := s.words.Load(); words != nil {
				words.Put(ref, c.Rev, c.Store)
			}
			return tx.Put(ref, geo.Point{Lat: c.Store.Lat, Lng: c.Store.Lng})
		}
	case shortline.StoreDeleted:
		ref, sl := s.own(shortline.StoreID(c.Subject))
		// The queue has a rev of its own: memory may know a newer store already and still hold the queue of the old one,
		// or hold the queue of the store that came after.
		if c.Queue != nil {
			s.buryQueue(sl, c.Queue.Rev)
		}
		if s.bury(sl, c.Rev, c.At.UnixMilli()) {
			tx.Delete(ref)
		}
	}
	return nil
}

// bury leaves a tombstone in place of the record, and tells whether that is news.
func (s *state) bury(sl *slot, rev uint64, changed int64) bool {
	old := sl.record.Load()
	if old.rev >= rev {
		return false
	}
	s.setRecord(sl, &record{id: old.id, rev: rev, changed: changed})
	if old.attrs != nil {
		s.stores.Add(-1)
		if sl.queue.Load() != 0 { // that of the store that comes after
			s.queues.Add(-1)
		}
	}
	return true
}

// buryQueue leaves a tombstone in place of the queue.
func (s *state) buryQueue(sl *slot, rev uint64) {
	if rev <= sl.queueRev {
		return
	}
	sl.queueRev = rev
	sl.learned.Store(0)
	if sl.queue.Swap(0) != 0 && sl.record.Load().attrs != nil {
		s.queues.Add(-1)
	}
}

// own returns the slot of an id, a new one where it has none.
func (s *state) own(id shortline.StoreID) (geo.Ref, *slot) {
	if ref, ok := s.lookup(id); ok {
		return ref, s.slot(ref)
	}
	pages := *s.pages.Load()
	if s.used == len(pages)*pageSize {
		pages = append(pages[:len(pages):len(pages)], new(page))
		s.pages.Store(&pages)
	}
	ref := geo.Ref(s.used)
	s.used++
	sl := s.slot(ref)
	id = shortline.StoreID(strings.Clone(string(id))) // not a part of the buffer it was read from
	sl.record.Store(&record{id: id})
	sh, hash := s.shardOf(id)
	sh.mu.Lock()
	sh.refs.put(hash, ref)
	sh.mu.Unlock()
	return ref, sl
}

// putRecord tells whether the store is newer than what the slot holds, and a place on Earth.
func (s *state) putRecord(sl *slot, store *shortline.Store, rev uint64, changed int64) bool {
	old := sl.record.Load()
	if old.rev >= rev || !(geo.Point{Lat: store.Lat, Lng: store.Lng}).Valid() {
		return false
	}
	if old.attrs == nil {
		s.stores.Add(1)
		if sl.queue.Load() != 0 { // it came before its store
			s.queues.Add(1)
		}
	}
	rec := &record{id: old.id, lat: store.Lat, lng: store.Lng, rev: rev, attrs: s.internAttrs(store), changed: changed}
	if s.arranged { // else arrange finds all cells at once
		rec.cell = geo.CellAt(geo.Point{Lat: store.Lat, Lng: store.Lng}, arrangeRes)
	}
	s.setRecord(sl, rec)
	return true
}

// setRecord replaces a record. The details of the former one are of no more use.
func (s *state) setRecord(sl *slot, rec *record) {
	sl.record.Store(rec)
	sl.details.Store(0)
}

// setQueue tells whether the queue is newer than what the slot holds.
func (s *state) setQueue(sl *slot, q *shortline.Queue) bool {
	if q.Rev <= sl.queueRev {
		return false
	}
	sl.queueRev = q.Rev
	sl.learned.Store(uint32(math.Round(q.LearnedS * 100)))
	if n := sl.notes.Load(); n != nil && n.waitS != 0 { // that was the report before
		sl.putNotes(notes{closedAt: n.closedAt, closedUntil: n.closedUntil})
	}
	if sl.queue.Swap(uint64(packQueue(q))) == 0 && sl.record.Load().attrs != nil {
		s.queues.Add(1)
	}
	return true
}

// cacheRes is the resolution of the cells by which details are kept together in a cache: a town, more or less.
const cacheRes = 6

// CellOf tells the cell of a store, for caches that keep neighbours together; false where there is no such store.
func (c *Catalog) CellOf(id shortline.StoreID) (geo.Cell, bool) {
	if st := c.current.Load(); st != nil {
		if _, rec, ok := st.find(id); ok {
			return geo.CellAt(geo.Point{Lat: rec.lat, Lng: rec.lng}, cacheRes), true
		}
	}
	return 0, false
}

// Rev tells the rev of a store; false where there is none.
func (c *Catalog) Rev(id shortline.StoreID) (uint64, bool) {
	if st := c.current.Load(); st != nil {
		if _, rec, ok := st.find(id); ok {
			return rec.rev, true
		}
	}
	return 0, false
}
