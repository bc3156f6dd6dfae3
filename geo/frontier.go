package geo

// step is what a search visits next: the nearest remaining subtree or point of a run. It has no pointers, so it is
// cheap to move.
type step struct {
	mark Mark   // a point's mark, or a lower bound for the marks in a subtree
	run  uint32 // the run that it was taken from, with isPoint
	ref  uint32 // a point's ref, or a subtree's index among its siblings
}

// isPoint is set in step.run if the step is a point and not a subtree.
const isPoint = 1 << 31

// run holds the entries of a visited node that are within the bounds and not yet taken. They are the points of a leaf,
// or the kids of an inner node.
type run struct {
	inner *inner // nil for a leaf
	left  int
	marks [leafMax]Mark
	refs  [leafMax]uint32 // as in a step
}

// frontier is the heap of a search's next steps, ordered by mark. On a tie, points are ordered by id. Subtrees come
// before them, because a subtree may hold a point with the same mark and a smaller id. Only the first step of each run
// is in the heap, because most searches end long before they need the others.
type frontier struct {
	less  func(a, b Ref) bool
	steps []step
	runs  []run
	free  []uint32 // runs to reuse
}

// newRun returns an empty run for a node, and its index.
func (f *frontier) newRun(n *inner) (uint32, *run) {
	var at uint32
	if last := len(f.free) - 1; last >= 0 {
		at, f.free = f.free[last], f.free[:last]
	} else {
		at = uint32(len(f.runs))
		if len(f.runs) < cap(f.runs) {
			f.runs = f.runs[:at+1]
		} else {
			f.runs = append(f.runs, run{})
		}
	}
	r := &f.runs[at]
	r.inner, r.left = n, 0
	return at, r
}

// take takes the first step from a run, if it has any.
func (f *frontier) take(at uint32) (step, bool) {
	r := &f.runs[at]
	if r.left == 0 {
		r.inner = nil
		f.free = append(f.free, at)
		return step{}, false
	}
	marks := r.marks[:r.left]
	least := marks[0]
	for _, m := range marks {
		least = min(least, m)
	}
	first := -1
	for i, m := range marks {
		if m == least && (first < 0 || r.inner == nil && f.less(Ref(r.refs[i]), Ref(r.refs[first]))) {
			first = i
		}
	}
	s := step{least, at, r.refs[first]}
	if r.inner == nil {
		s.run |= isPoint
	}
	r.left--
	marks[first], r.refs[first] = marks[r.left], r.refs[r.left]
	return s, true
}

// next returns the first step overall. at is the run that currently has no step in the heap.
func (f *frontier) next(at uint32) (step, bool) {
	if s, more := f.take(at); more {
		return f.exchange(s), true
	}
	return f.pop()
}

func (f *frontier) before(a, b *step) bool {
	return a.mark < b.mark || a.mark == b.mark && f.tied(a, b)
}

// tied breaks ties between equal marks. It is a separate function so that before can be inlined.
//
//go:noinline
func (f *frontier) tied(a, b *step) bool {
	if a.run&b.run&isPoint == 0 {
		return b.run&isPoint != 0
	}
	return f.less(Ref(a.ref), Ref(b.ref))
}

func (f *frontier) push(s step) {
	f.steps = append(f.steps, s)
	i := len(f.steps) - 1
	for i > 0 {
		up := (i - 1) / 2
		if !f.before(&s, &f.steps[up]) {
			break
		}
		f.steps[i] = f.steps[up]
		i = up
	}
	f.steps[i] = s
}

// pop takes the first step, if there is any.
func (f *frontier) pop() (step, bool) {
	if len(f.steps) == 0 {
		return step{}, false
	}
	top, last := f.steps[0], len(f.steps)-1
	s := f.steps[last]
	f.steps = f.steps[:last]
	if last > 0 {
		f.sink(s)
	}
	return top, true
}

// exchange is push and then pop, in one go.
func (f *frontier) exchange(s step) step {
	if len(f.steps) == 0 || !f.before(&f.steps[0], &s) {
		return s
	}
	top := f.steps[0]
	f.sink(s)
	return top
}

// sink replaces the first step with s and restores the heap order.
func (f *frontier) sink(s step) {
	steps := f.steps
	i := 0
	for {
		kid := 2*i + 1
		if kid >= len(steps) {
			break
		}
		if kid+1 < len(steps) && f.before(&steps[kid+1], &steps[kid]) {
			kid++
		}
		if !f.before(&steps[kid], &s) {
			break
		}
		steps[i] = steps[kid]
		i = kid
	}
	steps[i] = s
}

// maxRuns is the most runs for which a frontier keeps room between searches.
const maxRuns = 1 << 11

// drop clears the frontier, so that it keeps no old tree alive.
func (f *frontier) drop() {
	if cap(f.runs) > maxRuns {
		*f = frontier{less: f.less}
		return
	}
	for i := range f.runs {
		f.runs[i].inner = nil
	}
	f.steps, f.runs, f.free = f.steps[:0], f.runs[:0], f.free[:0]
}
