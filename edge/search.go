package edge

import (
	"cmp"
	"container/heap"
	"context"
	"slices"
	"sync"
	"time"
	"unsafe"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
	"github.com/shortline/shortline/internal/memory"
)

// found is one store of a nearby answer.
type found struct {
	ref      geo.Ref
	slot     *slot
	record   *record
	details  string // encoded; empty: not in memory
	queue    liveQueue
	distance geo.Metres
	mark     geo.Mark
	key      float64 // of the ranking
}

// scratch is what one nearby request needs while it is answered; it is used again by the next.
type scratch struct {
	found   []found
	extras  []*extras // of found, if fields= names any
	body    []byte
	missing []shortline.StoreID
}

var scratches = sync.Pool{New: func() any { return new(scratch) }}

// search fills sc.found with up to q.limit stores in order, and tells whether there are more.
func (s *Server) search(
	ctx context.Context, st *state, q *nearbyQuery, now time.Time, sc *scratch,
) (more bool, err error) {
	if q.rank != byDistance {
		return s.searchRanked(ctx, st, q, now, sc)
	}
	bounds := geo.Search{Within: q.radius}
	if q.after {
		bounds = q.afterMark(st)
	}
	if q.openNow || q.notClosed || q.maxWait >= 0 || len(q.tags) > 0 || q.brand != "" {
		return s.searchFiltered(ctx, st, q, bounds, now, sc)
	}
	sc.found = sc.found[:0]
	st.index.Nearby(q.at, bounds, func(hit geo.Hit) bool {
		if len(sc.found) == q.limit {
			more = true
			return false
		}
		sl := st.slot(hit.Ref)
		memory.PrefetchBlock(unsafe.Pointer(sl))
		sc.found = append(sc.found, found{ref: hit.Ref, slot: sl, distance: hit.Distance, mark: hit.Mark})
		return true
	})
	// The stores lie anywhere in memory. They are not looked at in the midst of the search but one right after the
	// other when it is over, and what comes next of each is asked for, so that the processor fetches all of it at the
	// same time.
	for i := range sc.found {
		f := &sc.found[i]
		f.record, f.queue = f.slot.record.Load(), f.slot.live()
		memory.PrefetchBlock(unsafe.Pointer(f.record))
		st.details.prefetch(f.slot)
	}
	for i := range sc.found {
		a := sc.found[i].record.attrs
		if a == nil { // deleted since the search began: find another one in its place
			return s.searchFiltered(ctx, st, q, bounds, now, sc)
		}
		memory.Prefetch(unsafe.Pointer(a))
	}
	return more, nil
}

// afterMark bounds a search to what comes after the page before.
func (q *nearbyQuery) afterMark(st *state) geo.Search {
	passed := func(ref geo.Ref) bool { return st.record(ref).id <= q.cursor.id }
	return geo.Search{Within: q.radius, From: q.cursor.mark, Passed: passed}
}

// searchFiltered is search for stores that pass the filters, which it may have to look for all over the Earth.
func (s *Server) searchFiltered(
	ctx context.Context, st *state, q *nearbyQuery, bounds geo.Search, now time.Time, sc *scratch,
) (more bool, err error) {
	sc.found = sc.found[:0]
	err = s.walk(ctx, st, q, bounds, now, func(f found) bool {
		if len(sc.found) == q.limit {
			more = true
			return false
		}
		sc.found = append(sc.found, f)
		return true
	})
	return more, err
}

// walk calls yield with the stores that pass the filters, in order of distance, until it returns false or the time for
// a search is over.
func (s *Server) walk(
	ctx context.Context, st *state, q *nearbyQuery, bounds geo.Search, now time.Time, yield func(found) bool,
) (err error) {
	deadline := now.Add(s.cfg.ReadLimit)
	seen := 0
	var release func()
	defer func() {
		if release != nil {
			release()
		}
	}()
	st.index.Nearby(q.at, bounds, func(hit geo.Hit) bool {
		if seen++; seen%longSearch == 0 {
			if err = ctx.Err(); err == nil && s.now().After(deadline) {
				err = context.DeadlineExceeded
			}
			if err == nil && release == nil {
				release, err = s.takeLongSearch(ctx)
			}
			if err != nil {
				return false
			}
		}
		sl := st.slot(hit.Ref)
		rec, queue := sl.record.Load(), sl.live()
		if rec.attrs == nil || !q.matches(sl, rec, queue, now) { // nil: deleted since the search began
			return true
		}
		return yield(found{ref: hit.Ref, slot: sl, record: rec, queue: queue, distance: hit.Distance, mark: hit.Mark})
	})
	return err
}

// longSearch is how many stores a search may look at before it counts as long.
const longSearch = 4096

// takeLongSearch waits for one of the few places for long searches: filters that hardly any store passes make a search
// look at the whole Earth, and those who ask so shall not take the processors from those who ask what is near.
func (s *Server) takeLongSearch(ctx context.Context) (release func(), err error) {
	bounded, cancel := context.WithTimeout(ctx, s.cfg.ReadLimit)
	defer cancel()
	select {
	case s.longSearches <- struct{}{}:
		return func() { <-s.longSearches }, nil
	case <-bounded.Done():
		return nil, bounded.Err()
	}
}

// matches tells whether a store passes the filters. A wait or hours that are not known do not pass: absent is not
// quiet.
func (q *nearbyQuery) matches(sl *slot, rec *record, queue liveQueue, now time.Time) bool {
	a := rec.attrs
	if q.brand != "" && a.brand != q.brand {
		return false
	}
	for _, t := range q.tags {
		if !slices.Contains(a.tags, t) {
			return false
		}
	}
	if !q.openNow && !q.notClosed && q.maxWait < 0 {
		return true
	}
	o := q.opening(sl, a, now)
	if q.openNow && o.state != shortline.Open || q.notClosed && o.state == shortline.Closed {
		return false
	}
	if q.maxWait < 0 {
		return true
	}
	l := sl.line(a, queue, o, q.when(now))
	return l.known() && !l.late && l.waitS <= q.maxWait
}

// when is the time that is asked about.
func (q *nearbyQuery) when(now time.Time) time.Time {
	if q.future.IsZero() {
		return now
	}
	return q.future
}

// opening is that of a store at the time that is asked about.
func (q *nearbyQuery) opening(sl *slot, a *attrs, now time.Time) *opening {
	if q.future.IsZero() {
		return sl.opening(a, now)
	}
	return sl.openingAt(a, q.future)
}

// compareFound orders stores by key, distance and id.
func compareFound(a, b *found) int {
	if a.key != b.key || a.mark != b.mark { // ids lie elsewhere
		return cmp.Or(cmp.Compare(a.key, b.key), cmp.Compare(a.mark, b.mark))
	}
	return cmp.Compare(a.record.id, b.record.id)
}

// afterCursor tells whether a store comes after the page before.
func (q *nearbyQuery) afterCursor(f *found) bool {
	last := &q.cursor
	return !q.after ||
		cmp.Or(cmp.Compare(f.key, last.key), cmp.Compare(f.mark, last.mark), cmp.Compare(f.record.id, last.id)) > 0
}

// worstFirst is a heap of the best stores found so far, the last of them on top.
type worstFirst []found

func (h worstFirst) Len() int           { return len(h) }
func (h worstFirst) Less(i, j int) bool { return compareFound(&h[i], &h[j]) > 0 }
func (h worstFirst) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *worstFirst) Push(x any)        { *h = append(*h, x.(found)) }
func (h *worstFirst) Pop() any          { panic("unused") }

// searchRanked is search in another order than distance: of all stores within the radius that pass the filters the best
// are kept. It ends early where no store farther away can be better.
func (s *Server) searchRanked(
	ctx context.Context, st *state, q *nearbyQuery, now time.Time, sc *scratch,
) (more bool, err error) {
	best := worstFirst(sc.found[:0])
	err = s.walk(ctx, st, q, geo.Search{Within: q.radius}, now, func(f found) bool {
		full := len(best) > q.limit
		if full && best[0].key <= q.way(f.distance) {
			return false // neither this one nor any that is farther away gets in: none waits less than not at all
		}
		f.key = q.rankKey(&f, now)
		switch {
		case !q.afterCursor(&f):
		case !full:
			heap.Push(&best, f)
		case compareFound(&f, &best[0]) < 0:
			best[0] = f
			heap.Fix(&best, 0)
		}
		return true
	})
	return s.cutRanked(q, sc, best), err
}

// cutRanked puts what was found in order and leaves a page of it.
func (s *Server) cutRanked(q *nearbyQuery, sc *scratch, all []found) (more bool) {
	slices.SortFunc(all, func(a, b found) int { return compareFound(&a, &b) })
	more = len(all) > q.limit
	sc.found = all[:min(len(all), q.limit)]
	return more
}
