package geo

import (
	"fmt"
	"iter"
	"math"
	"runtime"
	"slices"
	"sync"
	"unsafe"

	"github.com/shortline/shortline/internal/memory"
)

// Build atomically replaces all points. It is much faster than an Update of the same size. An invalid point (ErrPoint)
// or a duplicate ref is an error and changes nothing. A concurrent Update does not wait, and is lost if it ends before
// Build does.
//
// The points share one allocation, at 32 bytes each. It is freed only when all of them have been deleted or moved, or
// by the next Build.
func (x *Index) Build(points iter.Seq2[Ref, Point]) error { return x.BuildIn(points, nil) }

// BuildIn is Build for a caller that knows a valid cell of each point, of any resolution. H3 takes most of a build's
// time, and is then asked only where a cell has too many points for a leaf. A wrong cell can make searches slower but
// not wrong, because their bounds come from the points.
func (x *Index) BuildIn(points iter.Seq2[Ref, Point], cellOf func(Ref) Cell) error {
	var raw []rawPoint
	slots := 0
	for ref, p := range points {
		if !p.Valid() {
			return fmt.Errorf("build with ref %d at %v: %w", ref, p, ErrPoint)
		}
		if len(raw) == math.MaxInt32 {
			return fmt.Errorf("build with more than %d points", math.MaxInt32)
		}
		raw = append(raw, rawPoint{p, ref})
		slots = max(slots, int(ref)+1)
	}
	keys, spots := x.arrange(raw, cellOf)
	paths := make([]path, slots)
	for _, k := range keys {
		if paths[k.ref] != 0 {
			return fmt.Errorf("build with ref %d twice", k.ref)
		}
		paths[k.ref] = k.path
	}

	t := &tree{points: len(keys), slots: slots}
	if len(keys) > 0 {
		t.root = x.grow(keys, spots, 0)
		t.inners = t.root.inners()
		var huge memory.Huge
		huge.Add(unsafe.Pointer(&spots[0]), len(spots)*int(unsafe.Sizeof(spot{})))
		t.root.addInners(&huge)
		huge.Advise()
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.paths = paths
	x.tree.Store(t)
	return nil
}

type rawPoint struct {
	Point
	ref Ref
}

// sortable is a key with its point's position in the input.
type sortable struct {
	path path
	ref  Ref
	nth  uint32
}

// arrange gives the points' keys in order, and the points in the same order.
func (x *Index) arrange(raw []rawPoint, cellOf func(Ref) Cell) ([]key, []spot) {
	order := make([]sortable, len(raw))
	for i, p := range raw {
		order[i] = sortable{ref: p.ref, nth: uint32(i)}
	}
	byKey := func(a, b sortable) int { return key{a.path, a.ref}.compare(key{b.path, b.ref}) }
	if cellOf != nil {
		for i, p := range raw {
			order[i].path = x.grid.pathTo(cellOf(p.ref))
		}
		slices.SortFunc(order, byKey)
		clearCrowded(order)
	}
	inParallel(len(raw), func(from, to int) {
		for i := from; i < to; i++ {
			if o := &order[i]; o.path == 0 {
				o.path = x.grid.pathOf(raw[o.nth].Point)
			}
		}
	})
	slices.SortFunc(order, byKey)
	keys, spots := make([]key, len(raw)), make([]spot, len(raw))
	inParallel(len(raw), func(from, to int) {
		for i := from; i < to; i++ {
			o := order[i]
			keys[i], spots[i] = key{o.path, o.ref}, spot{raw[o.nth].vec(), o.ref}
		}
	})
	return keys, spots
}

// clearCrowded zeroes each path that has too many points for a leaf. Equal paths must be adjacent.
func clearCrowded(order []sortable) {
	for len(order) > 0 {
		n := 1
		for n < len(order) && order[n].path == order[0].path {
			n++
		}
		for i := 0; n > leafMax && i < n; i++ {
			order[i].path = 0
		}
		order = order[n:]
	}
}

// inParallel shares the range 0 to n among the processors and returns when all of it is done.
func inParallel(n int, do func(from, to int)) {
	const enough = 4096
	workers := max(1, min(runtime.GOMAXPROCS(0), n/enough))
	var wg sync.WaitGroup
	for w := range workers {
		wg.Go(func() { do(n*w/workers, n*(w+1)/workers) })
	}
	wg.Wait()
}

// growApart is how many points a subtree needs to be built in parallel with its siblings.
const growApart = 1 << 15

// grow builds the subtree of one or more points, which must be unique and sorted by key. It takes ownership of spots.
func (x *Index) grow(keys []key, spots []spot, gen uint64) subtree {
	if len(keys) <= leafMax {
		return x.leafOf(spots)
	}
	whole := ballOf(spots)
	first, last := keys[0], keys[len(keys)-1]
	n := &inner{origin: whole.c, sample: first, points: int32(len(keys)), gen: gen, level: uint8(first.fork(last))}
	var wg sync.WaitGroup
	for from := 0; from < len(keys); {
		digit := keys[from].digit(int(n.level))
		i, end := n.len(), endOf(keys, from, digit, int(n.level))
		n.mask |= 1 << digit
		part, in := keys[from:end], spots[from:end]
		if len(keys) >= growApart {
			wg.Go(func() { n.set(i, x.grow(part, in, gen)) })
		} else {
			n.set(i, x.grow(part, in, gen))
		}
		from = end
	}
	wg.Wait()
	return subtree{whole, innerBranch(n)}
}

// leafOf returns a leaf with the given points. It takes ownership of spots.
func (x *Index) leafOf(spots []spot) subtree {
	return subtree{ballOf(spots), leaf(spots)}
}

// endOf returns the end of the run of keys that starts at from and has the given digit at the level.
func endOf(keys []key, from, digit, level int) int {
	n, _ := slices.BinarySearchFunc(keys[from:], digit, func(k key, digit int) int {
		if k.digit(level) <= digit {
			return -1
		}
		return 1
	})
	return from + n
}
