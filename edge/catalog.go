package edge

import (
	"fmt"
	"hash/maphash"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
	"github.com/shortline/shortline/replication"
)

// Catalog is the memory that a node serves from. It holds the API keys, and each store's location, filter attributes
// and live queue. The feed writes it from one goroutine. Any number of readers read it without waiting for the writer.
// It is empty and not ready until the feed installs the first snapshot.
type Catalog struct {
	// Now is the clock for dating changes (default time.Now).
	Now func() time.Time
	// PreloadBytes is how much of the first snapshot's names and addresses goes into the details cache (none). It must
	// not exceed Config.DetailsBytes. Later snapshots preload nothing, because two states are in memory then.
	PreloadBytes int

	current atomic.Pointer[state]
	live    atomic.Pointer[liveHub] // notified of each change to the state in service; may be nil
}

// Begin creates an empty state beside the one in service. It implements replication.Target.
func (c *Catalog) Begin() replication.View {
	s := newState()
	s.catalog = c
	if c.current.Load() == nil {
		s.preload = int64(c.PreloadBytes)
	}
	return s
}

// Install puts a state from Begin into service. It implements replication.Target.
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

// state is one generation of the catalog. A full resync creates a new one.
//
// A store keeps its slot as long as the state lives. Its geo.Ref identifies the slot. The slot of a deleted store stays
// as a tombstone with the revs, so that a late, older change does not bring the store back.
type state struct {
	index  *geo.Index
	pages  atomic.Pointer[[]*page] // grows by copying the directory; pages never move
	shards [64]shard
	keys   sync.Map // shortline.KeyID -> *shortline.Key; see catalog_keys.go

	// watched is when the records began to carry change times, in Unix milliseconds. It is set before the state goes
	// into service.
	watched int64
	details detailBlocks
	stores  atomic.Int64               // stores that exist
	queues  atomic.Int64               // existing stores that have reported
	words   atomic.Pointer[storeWords] // nil until the first text search
	extras  extrasCache

	// The rest belongs to the writer.
	catalog   *Catalog
	changed   liveChanges // changes made by the current Apply call
	used      int         // slots allocated
	arranged  bool
	preload   int64 // the bound for details that Load keeps; 0 once it is reached
	attrs     map[string]*attrs
	schedules map[string]*schedule
	hours     map[string]*shortline.Hours // parsed hours of schedules; nil if unreadable
}

const pageSize = 1024

type page [pageSize]slot

// slot is one store. record is never nil once the slot can be found.
type slot struct {
	record   atomic.Pointer[record]
	details  atomic.Uint64         // location of the encoded details, or 0; see details_blocks.go
	queue    atomic.Uint64         // a packedQueue
	queueRev uint64                // used by the writer only
	habit    [4]atomic.Uint64      // an insight.Habit
	notes    atomic.Pointer[notes] // nil for most stores
	learned  atomic.Uint32         // service time per person from reports, in 1/100 s; 0 if unknown
	asked    atomic.Uint32         // 1 if the details were requested since the cache last checked
}

// record is immutable; a change of the store replaces it.
type record struct {
	id       shortline.StoreID
	lat, lng float64
	rev      uint64
	attrs    *attrs   // nil if the store is deleted or has not arrived yet
	cell     geo.Cell // the store's cell at arrangeRes; 0 until the state is arranged
	changed  int64    // commit time in Unix milliseconds; 0 if before state.watched
}

// attrs holds the store attributes that filters and waits need. Stores with equal attributes share one.
type attrs struct {
	brand    string // in lower case
	tags     []string
	serviceS float64
	schedule *schedule      // nil: not known
	loc      *time.Location // the store's time zone, or else that of its location; nil if unknown
}

// notes holds facts about a line that only few stores have.
type notes struct {
	closedAt, closedUntil time.Time // as in shortline.LineNotes
	waitS                 uint32    // the wait reported instead of a length, for the slot's current queue
}

// packedQueue is a live queue in one word, so that readers see length and time together without a lock. The upper 20
// bits hold the length and the lower 44 hold Unix milliseconds. 0 means that the store has never reported.
type packedQueue uint64

const queueTimeBits = 44

func packQueue(q *shortline.Queue) packedQueue {
	ms := min(max(q.UpdatedAt.UnixMilli(), 1), 1<<queueTimeBits-1)
	return packedQueue(uint64(q.Length)<<queueTimeBits | uint64(ms))
}

// liveQueue is a live queue with its learned service time.
type liveQueue struct {
	packedQueue
	learned uint32 // as in the slot
	waitS   uint32 // as in the slot's notes
}

// live reads the queue. It reads the learned service time afterwards, so that may already belong to the next report.
// Each report changes it only slightly.
func (sl *slot) live() liveQueue {
	q := liveQueue{packedQueue: packedQueue(sl.queue.Load()), learned: sl.learned.Load()}
	if n := sl.notes.Load(); n != nil {
		q.waitS = n.waitS
	}
	return q
}

// serviceS returns the mean seconds to serve one person: the store's own setting, else the learned value, else the
// default.
func (q liveQueue) serviceS(a *attrs) float64 {
	switch {
	case a.serviceS > 0:
		return a.serviceS
	case q.learned > 0:
		return q.learnedS()
	}
	return shortline.DefaultServiceS
}

// learns reports whether serviceS returns the learned value.
func (q liveQueue) learns(a *attrs) bool { return a.serviceS == 0 && q.learned > 0 }

func (q liveQueue) learnedS() float64 { return float64(q.learned) / 100 }

// known reports whether there is a report that was not withdrawn.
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

// shardOf returns the shard of an id and the id's hash within it.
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

// Load adds rows of a snapshot. It implements replication.View.
func (s *state) Load(rows []replication.Row) {
	for i := range rows {
		row := &rows[i]
		ref, sl := s.own(row.Store.ID)
		if row.Deleted {
			s.bury(sl, row.Rev, 0)
		} else if s.putRecord(sl, &row.Store, row.Rev, 0) && s.preload > 0 {
			s.preloadDetails(ref, row)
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

// Built indexes the loaded rows. It implements replication.View.
func (s *state) Built() {
	s.arrange()
	err := s.index.BuildIn(func(yield func(geo.Ref, geo.Point) bool) {
		for ref := range geo.Ref(s.used) {
			if rec := s.record(ref); rec.attrs != nil && !yield(ref, geo.Point{Lat: rec.lat, Lng: rec.lng}) {
				return
			}
		}
	}, func(ref geo.Ref) geo.Cell { return s.record(ref).cell })
	if err != nil { // putRecord accepts only valid points
		panic(fmt.Sprintf("edge: index a snapshot: %v", err))
	}
}

// Apply applies changes from the feed. The newest rev of each row wins. It implements replication.View.
//
// Searches see all stores of one call appear and move atomically. Records and queues change a moment earlier, so a
// search may find a store that is already deleted.
func (s *state) Apply(changes []shortline.Change) {
	hub := s.watcher()
	if hub != nil {
		defer func() { // notify once all changes are visible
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
	if len(places) == 0 { // the usual case: queues change all the time, stores rarely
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
	if err != nil { // putRecord accepts only valid points
		panic(fmt.Sprintf("edge: index changes: %v", err))
	}
}

// watcher returns the hub to notify of the changes that s applies, or nil while s is not in service. The hub looks for
// subscribers after the changes, not before, because a client may subscribe in between.
func (s *state) watcher() *liveHub {
	if s.catalog == nil || s.catalog.current.Load() != s {
		return nil
	}
	return s.catalog.live.Load()
}

// before returns the slot that a store change affects, and its record before the change.
func (s *state) before(c *shortline.Change) (*slot, *record) {
	id := shortline.StoreID(c.Subject)
	if c.Kind == shortline.StorePut {
		id = c.Store.ID
	}
	_, sl := s.own(id)
	return sl, sl.record.Load()
}

// place applies a put or delete of a store.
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
		// The queue has its own rev. Memory may already have a newer store and still hold the old store's queue. Or it
		// may already hold the queue of the recreated store.
		if c.Queue != nil {
			s.buryQueue(sl, c.Queue.Rev)
		}
		if s.bury(sl, c.Rev, c.At.UnixMilli()) {
			tx.Delete(ref)
		}
	}
	return nil
}

// bury replaces the record with a tombstone if rev is newer, and reports whether it did.
func (s *state) bury(sl *slot, rev uint64, changed int64) bool {
	old := sl.record.Load()
	if old.rev >= rev {
		return false
	}
	s.setRecord(sl, &record{id: old.id, rev: rev, changed: changed})
	if old.attrs != nil {
		s.stores.Add(-1)
		if sl.queue.Load() != 0 { // the queue of the recreated store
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

// own returns the slot of an id and creates it if needed.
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
	id = shortline.StoreID(strings.Clone(string(id))) // do not retain the read buffer
	sl.record.Store(&record{id: id})
	sh, hash := s.shardOf(id)
	sh.mu.Lock()
	sh.refs.put(hash, ref)
	sh.mu.Unlock()
	return ref, sl
}

// putRecord records the store if it is newer than the slot's and has valid coordinates. It reports whether it did.
func (s *state) putRecord(sl *slot, store *shortline.Store, rev uint64, changed int64) bool {
	old := sl.record.Load()
	if old.rev >= rev || !(geo.Point{Lat: store.Lat, Lng: store.Lng}).Valid() {
		return false
	}
	if old.attrs == nil {
		s.stores.Add(1)
		if sl.queue.Load() != 0 { // the queue arrived before its store
			s.queues.Add(1)
		}
	}
	rec := &record{id: old.id, lat: store.Lat, lng: store.Lng, rev: rev, attrs: s.internAttrs(store), changed: changed}
	if s.arranged { // otherwise arrange computes all cells at once
		rec.cell = geo.CellAt(geo.Point{Lat: store.Lat, Lng: store.Lng}, arrangeRes)
	}
	s.setRecord(sl, rec)
	return true
}

// setRecord replaces a record and drops the stale details.
func (s *state) setRecord(sl *slot, rec *record) {
	sl.record.Store(rec)
	sl.details.Store(0)
}

// setQueue stores the queue if it is newer than the slot's, and reports whether it did.
func (s *state) setQueue(sl *slot, q *shortline.Queue) bool {
	if q.Rev <= sl.queueRev {
		return false
	}
	sl.queueRev = q.Rev
	sl.learned.Store(uint32(math.Round(q.LearnedS * 100)))
	if n := sl.notes.Load(); n != nil && n.waitS != 0 { // that wait belongs to the previous report
		sl.putNotes(notes{closedAt: n.closedAt, closedUntil: n.closedUntil})
	}
	if sl.queue.Swap(uint64(packQueue(q))) == 0 && sl.record.Load().attrs != nil {
		s.queues.Add(1)
	}
	return true
}

// cacheRes is the resolution of the cells by which a cache groups details. A cell is roughly a town.
const cacheRes = 6

// CellOf returns the cell of a store, for caches that group neighbours. It returns false for an unknown store.
func (c *Catalog) CellOf(id shortline.StoreID) (geo.Cell, bool) {
	if st := c.current.Load(); st != nil {
		if _, rec, ok := st.find(id); ok {
			return geo.CellAt(geo.Point{Lat: rec.lat, Lng: rec.lng}, cacheRes), true
		}
	}
	return 0, false
}

// Rev returns the rev of a store, or false if there is no such store.
func (c *Catalog) Rev(id shortline.StoreID) (uint64, bool) {
	if st := c.current.Load(); st != nil {
		if _, rec, ok := st.find(id); ok {
			return rec.rev, true
		}
	}
	return 0, false
}
