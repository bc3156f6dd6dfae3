package geo

import "math"

// ball is a solid ball that contains the unit vectors of all points of a subtree. Each is at most r from c, in a
// straight line. The centre need not be on the sphere. Bounding the points instead of their cells needs no
// trigonometry, and it works at the poles, the antimeridian and the pentagons.
type ball struct {
	c vec
	r float64
}

// roundOff exceeds the rounding error of any length computed here. It is 25 nm on the Earth. It is added to each
// radius, so that bounds stay valid in floating point.
const roundOff = 4e-15

func middle(lo, hi vec) vec { return vec{(lo.x + hi.x) / 2, (lo.y + hi.y) / 2, (lo.z + hi.z) / 2} }

// ballOf returns a ball around the points, centred in their bounding box.
func ballOf(spots []spot) ball {
	lo, hi := spots[0].at, spots[0].at
	for i := range spots {
		p := &spots[i].at
		lo = vec{min(lo.x, p.x), min(lo.y, p.y), min(lo.z, p.z)}
		hi = vec{max(hi.x, p.x), max(hi.y, p.y), max(hi.z, p.z)}
	}
	c, r2 := middle(lo, hi), 0.0
	for i := range spots {
		r2 = max(r2, c.chord2(spots[i].at))
	}
	return ball{c, math.Sqrt(r2) + roundOff}
}

// with returns the ball, grown if necessary to contain p.
func (b ball) with(p vec) ball {
	b.r = max(b.r, math.Sqrt(b.c.chord2(p))+roundOff)
	return b
}
