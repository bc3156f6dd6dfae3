package edge

import (
	"cmp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"unsafe"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
	"github.com/shortline/shortline/internal/memory"
)

// arrange sorts the slots by their stores' cells and lays out records and ids in the same order. Stores that are found
// together are then close in memory. A snapshot comes in id order, which scatters the stores of a town. arrange runs
// before the state goes into service.
func (s *state) arrange() {
	order, attrs := s.byCell(), s.gatherAttrs()
	// Use one allocation for each kind of object. A lone object among the snapshot's garbage would keep a whole memory
	// page from being released. Also, full huge pages stay huge.
	slots, records := make([]page, (len(order)+pageSize-1)/pageSize), make([]record, len(order))
	if len(order) > 0 { // before they are written, so the kernel need not copy them
		var huge memory.Huge
		huge.Add(unsafe.Pointer(&slots[0]), len(slots)*int(unsafe.Sizeof(slots[0])))
		huge.Add(unsafe.Pointer(&records[0]), len(records)*int(unsafe.Sizeof(records[0])))
		huge.Advise()
	}
	moved := make([]geo.Ref, len(order)) // the new ref of each old one
	onAllCores(len(order), func(first, end int) {
		for i := first; i < end; i++ {
			o := order[i]
			from, rec, to := s.slot(o.ref), &records[i], &slots[i/pageSize][i%pageSize]
			*rec = *from.record.Load()
			rec.cell, rec.attrs = o.cell, attrs[rec.attrs]
			to.record.Store(rec)
			to.copyLine(from)
			s.details.handOver(from, to, geo.Ref(i))
			moved[o.ref] = geo.Ref(i)
		}
		gatherIDs(records[first:end])
	})
	for i := range s.shards {
		s.shards[i].refs.renumber(moved)
	}
	pages := make([]*page, len(slots))
	for i := range pages {
		pages[i] = &slots[i]
	}
	s.pages.Store(&pages)
	s.arranged = true
}

type refInCell struct {
	cell geo.Cell
	ref  geo.Ref
}

// byCell returns all slots in the order of their cells.
func (s *state) byCell() []refInCell {
	order := make([]refInCell, s.used)
	onAllCores(len(order), func(first, end int) {
		for i := first; i < end; i++ {
			order[i].ref = geo.Ref(i)
			if rec := s.record(geo.Ref(i)); rec.attrs != nil {
				order[i].cell = geo.CellAt(geo.Point{Lat: rec.lat, Lng: rec.lng}, arrangeRes)
			}
		}
	})
	slices.SortFunc(order, func(a, b refInCell) int {
		return cmp.Or(cmp.Compare(a.cell, b.cell), cmp.Compare(a.ref, b.ref))
	})
	return order
}

// onAllCores gives each core a part of the range 0 to n, and waits for them.
func onAllCores(n int, do func(first, end int)) {
	var workers sync.WaitGroup
	size := n/runtime.GOMAXPROCS(0) + 1
	for first := 0; first < n; first += size {
		workers.Go(func() { do(first, min(first+size, n)) })
	}
	workers.Wait()
}

// copyLine copies all that another slot knows of the queue.
func (sl *slot) copyLine(from *slot) {
	sl.queue.Store(from.queue.Load())
	sl.learned.Store(from.learned.Load())
	sl.notes.Store(from.notes.Load())
	for word := range sl.habit {
		sl.habit[word].Store(from.habit[word].Load())
	}
	sl.queueRev = from.queueRev
}

// gatherIDs moves the ids of the records into one allocation.
func gatherIDs(records []record) {
	size := 0
	for i := range records {
		size += len(records[i].id)
	}
	var all strings.Builder
	all.Grow(size)
	for i := range records {
		start := all.Len()
		all.WriteString(string(records[i].id))
		records[i].id = shortline.StoreID(all.String()[start:])
	}
}

// gatherAttrs moves all attrs and their strings into contiguous memory. It returns a map from old to new pointers, in
// which nil yields nil.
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

// arrangeRes is the resolution at which a cell covers a few city blocks.
const arrangeRes = 9
