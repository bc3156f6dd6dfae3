package geo

import (
	"math"

	"github.com/shortline/shortline/internal/memory"
)

// Mark orders the hits of one search point by distance, exact to the last bit: the farther hit has the greater Mark. It
// depends only on the two points, so a cursor may store it. Its last bits may differ between CPU architectures.
type Mark uint64

// Search bounds a call of Nearby. The zero Search covers the whole Earth, starting with the nearest point.
type Search struct {
	// Within is the greatest distance, inclusive. Zero stands for the whole Earth.
	Within Metres
	// From skips points nearer than this mark. To continue after a page, set it to the last hit's mark, and set Passed.
	From Mark
	// Passed, if set, is called for points exactly at From. If it returns true, the point is skipped. To continue after
	// a page, return whether the ref's id is at most the id of the page's last hit. Then each unchanged point appears
	// exactly once, even if other points (including that last hit) are inserted, moved or deleted.
	Passed func(Ref) bool
}

// Hit is a point found.
type Hit struct {
	Ref      Ref
	Distance Metres
	Mark     Mark
}

// searchSlack is added to the distance bound during traversal. Each hit's distance is then tested exactly.
const searchSlack Metres = 0.001

// Nearby calls yield with the points around q until yield returns false. They come in order of great-circle distance,
// then in the owner's order of ids. Nearby sees what was published before the call, and nothing published later. It
// finds nothing if q is not Valid, or if Within is negative or NaN. It takes no lock and, once warm, allocates nothing.
// yield may be slow and may call any method.
//
//	five := make([]geo.Hit, 0, 5)
//	index.Nearby(q, geo.Search{Within: 5000}, func(h geo.Hit) bool {
//		five = append(five, h)
//		return len(five) < 5
//	})
func (x *Index) Nearby(q Point, s Search, yield func(Hit) bool) {
	if !q.Valid() || !(s.Within >= 0) {
		return
	}
	t := x.tree.Load()
	if t.root.empty() {
		return
	}
	l := look{q: q.vec(), limit: markOf(sepKey(math.Inf(1))), from: s.From, passed: s.Passed}
	bounded := s.Within > 0 && s.Within < MaxDistance
	if bounded {
		l.limit = markOf(keyAt(s.Within + searchSlack))
	}
	l.distant = l.limit.key() > quarter
	f := x.queue.Get().(*frontier)
	for e, more := l.into(f, t.root.branch); more; {
		if e.run&isPoint == 0 {
			n := f.runs[e.run].inner
			if sibling, more := f.take(e.run); more {
				f.push(sibling)
				memory.PrefetchBlock(n.kids[sibling.ref]) // it is often the next one, or the one after that
			}
			e, more = l.into(f, n.branch(int(e.ref)))
			continue
		}
		h := Hit{Ref(e.ref), e.mark.key().distance(), e.mark}
		if (!bounded || h.Distance <= s.Within) && !yield(h) {
			break
		}
		e, more = f.next(e.run &^ isPoint)
	}
	f.drop()
	x.queue.Put(f)
}

func markOf(k sepKey) Mark { return Mark(math.Float64bits(float64(k))) }

func (m Mark) key() sepKey { return sepKey(math.Float64frombits(uint64(m))) }

// look holds the parameters of one search.
type look struct {
	q           vec
	limit, from Mark
	passed      func(Ref) bool
	distant     bool // whether the limit is beyond a quarter of the circumference
}

// into visits a node and returns the search's next step.
func (l *look) into(f *frontier, b branch) (step, bool) {
	n := b.inner()
	at, r := f.newRun(n)
	switch {
	case n == nil:
		l.points(r, b.spots())
	case l.distant || l.from > 0:
		l.distantKids(r, n)
	default:
		l.kids(r, n)
	}
	return f.next(at)
}

// The loops below do not branch on the limit. The CPU predicts that test badly, and a misprediction costs more than all
// the rest. So each kid or point is written after those kept so far, and the count advances only if it is kept.

// kept is 1 if the mark is at most the limit, else 0.
func kept(mark, limit Mark) int { return int(^uint64(limit-mark) >> 63) }

// kids adds the kids within the bounds to r. It is for searches that have no From and end within a quarter of the
// circumference.
func (l *look) kids(r *run, n *inner) {
	from, left := n.relative(l.q), 0
	for i := range n.len() {
		m := near(n.distance(from, i))
		r.marks[left], r.refs[left] = m, uint32(i)
		left += kept(m, l.limit)
	}
	r.left = left
}

// distantKids is like kids, but works for any search.
func (l *look) distantKids(r *run, n *inner) {
	from, left := n.relative(l.q), 0
	for i := range n.len() {
		if l.from > 0 && l.farthest(n.ball(i)) < l.from {
			continue
		}
		d := n.distance(from, i)
		m := near(d)
		if d*d > quarter && d > 0 {
			m = l.beyond(n.ball(i))
		}
		r.marks[left], r.refs[left] = m, uint32(i)
		left += kept(m, l.limit)
	}
	r.left = left
}

// near returns the mark of a straight distance, and treats a negative one as zero. Beyond a quarter of the
// circumference the result is less than the true mark.
func near(d float64) Mark {
	inside := Mark(int64(math.Float64bits(d)) >> 63) // all ones where d is negative
	return markOf(sepKey(d*d)) &^ inside
}

// points adds the points within the bounds to r.
func (l *look) points(r *run, spots []spot) {
	left := 0
	for i := range spots {
		s := &spots[i]
		k := sepKey(l.q.chord2(s.at))
		if k > quarter {
			k = keyBetween(l.q, s.at)
		}
		m := markOf(k)
		if m <= l.from && (m < l.from || l.passed != nil && l.passed(s.ref)) {
			continue
		}
		at := uint(left) % leafMax
		r.marks[at], r.refs[at] = m, uint32(s.ref)
		left += kept(m, l.limit)
	}
	r.left = left
}

// beyond returns a lower bound for the marks in a ball that is more than a quarter of the circumference away.
func (l *look) beyond(b ball) Mark {
	anti := math.Sqrt(l.q.antiChord2(b.c)) + b.r
	return markOf(sepKey(4 / (anti * anti)))
}

// farthest returns an upper bound for the marks in the ball.
func (l *look) farthest(b ball) Mark {
	r := b.r
	d := math.Sqrt(l.q.chord2(b.c)) + r
	if d*d <= 2 {
		return markOf(sepKey(d * d))
	}
	anti := max(0, math.Sqrt(l.q.antiChord2(b.c))-r)
	return markOf(sepKey(4 / (anti * anti)))
}
