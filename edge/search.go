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
	key      float64 // sort key of the ranking
}

// scratch holds the buffers of one nearby request. Later requests reuse it.
type scratch struct {
	found   []found
	extras  []*extras // one for each of found, if fields= names any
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
	// The stores are scattered in memory. So read them in one loop after the search, and prefetch what each needs next.
	// The CPU then fetches all of it in parallel.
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

// afterMark limits a search to the stores after the previous page.
func (q *nearbyQuery) afterMark(st *state) geo.Search {
	passed := func(ref geo.Ref) bool { return st.record(ref).id <= q.cursor.id }
	return geo.Search{Within: q.radius, From: q.cursor.mark, Passed: passed}
}

// searchFiltered is search with filters. It may have to scan the whole Earth.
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

// walk calls yield with the stores that pass the filters, by distance, until yield returns false or the search times
// out.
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

// takeLongSearch waits for one of the few slots for long searches. A filter that few stores pass makes a search scan
// the whole Earth. Such searches must not starve ordinary ones of CPU.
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

// matches reports whether a store passes the filters. An unknown wait fails max_wait, because no data does not mean no
// line. Unknown hours fail open_now.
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

// when returns the requested time.
func (q *nearbyQuery) when(now time.Time) time.Time {
	if q.future.IsZero() {
		return now
	}
	return q.future
}

// opening returns a store's opening at the requested time.
func (q *nearbyQuery) opening(sl *slot, a *attrs, now time.Time) *opening {
	if q.future.IsZero() {
		return sl.opening(a, now)
	}
	return sl.openingAt(a, q.future)
}

// compareFound orders stores by key, distance and id.
func compareFound(a, b *found) int {
	if a.key != b.key || a.mark != b.mark { // avoid loading the ids, which are elsewhere in memory
		return cmp.Or(cmp.Compare(a.key, b.key), cmp.Compare(a.mark, b.mark))
	}
	return cmp.Compare(a.record.id, b.record.id)
}

// afterCursor reports whether a store comes after the previous page.
func (q *nearbyQuery) afterCursor(f *found) bool {
	last := &q.cursor
	return !q.after ||
		cmp.Or(cmp.Compare(f.key, last.key), cmp.Compare(f.mark, last.mark), cmp.Compare(f.record.id, last.id)) > 0
}

// worstFirst is a heap of the best stores so far, with the worst of them on top.
type worstFirst []found

func (h worstFirst) Len() int           { return len(h) }
func (h worstFirst) Less(i, j int) bool { return compareFound(&h[i], &h[j]) > 0 }
func (h worstFirst) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *worstFirst) Push(x any)        { *h = append(*h, x.(found)) }
func (h *worstFirst) Pop() any          { panic("unused") }

// searchRanked is search for orders other than distance. It keeps the best stores within the radius that pass the
// filters. It stops early once no farther store can be better.
func (s *Server) searchRanked(
	ctx context.Context, st *state, q *nearbyQuery, now time.Time, sc *scratch,
) (more bool, err error) {
	best := worstFirst(sc.found[:0])
	err = s.walk(ctx, st, q, geo.Search{Within: q.radius}, now, func(f found) bool {
		full := len(best) > q.limit
		if full && best[0].key <= q.way(f.distance) {
			return false // no store from here on can qualify, even with a wait of zero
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

// cutRanked sorts the stores found and keeps one page.
func (s *Server) cutRanked(q *nearbyQuery, sc *scratch, all []found) (more bool) {
	slices.SortFunc(all, func(a, b found) int { return compareFound(&a, &b) })
	more = len(all) > q.limit
	sc.found = all[:min(len(all), q.limit)]
	return more
}
