package storefile

import (
	"math"
	"slices"
)

// position is a longitude and a latitude, in GeoJSON's order.
type position [2]float64

// inside returns a point within a polygon. That is its centroid or, for a shape like a U or a ring, a point in its
// widest part. The first ring is the outline, and the others are holes. ok is false if the polygon has no area.
func inside(rings [][]position) (p position, ok bool) {
	if len(rings) == 0 {
		return p, false
	}
	p, area := centroid(rings[0])
	if area == 0 {
		return p, false
	}
	if contains(rings, p) {
		return p, true
	}
	return widest(rings)
}

// centroid returns the centre of gravity of a ring and its area.
func centroid(ring []position) (p position, area float64) {
	if len(ring) == 0 {
		return p, 0
	}
	origin := ring[0] // keeps the products small, for precision
	for i, a := range ring {
		b := ring[(i+1)%len(ring)]
		ax, ay, bx, by := a[0]-origin[0], a[1]-origin[1], b[0]-origin[0], b[1]-origin[1]
		cross := ax*by - bx*ay
		area += cross / 2
		p[0] += (ax + bx) * cross / 6
		p[1] += (ay + by) * cross / 6
	}
	if math.Abs(area) < 1e-14 {
		return origin, 0
	}
	return position{origin[0] + p[0]/area, origin[1] + p[1]/area}, math.Abs(area)
}

// contains reports whether a point is within the outline and outside all holes.
func contains(rings [][]position, p position) bool {
	left := 0
	for _, x := range crossings(rings, p[1]) {
		if x < p[0] {
			left++
		}
	}
	return left%2 == 1
}

// crossings returns where the rings cross a latitude, from west to east.
func crossings(rings [][]position, lat float64) []float64 {
	var out []float64
	for _, ring := range rings {
		for i, a := range ring {
			b := ring[(i+1)%len(ring)]
			if (a[1] > lat) != (b[1] > lat) {
				out = append(out, a[0]+(lat-a[1])/(b[1]-a[1])*(b[0]-a[0]))
			}
		}
	}
	slices.Sort(out)
	return out
}

// widest returns the middle of the widest stretch within the polygon. It tries some latitudes that pass through no
// corner.
func widest(rings [][]position) (p position, ok bool) {
	var lats []float64
	for _, r := range rings {
		for _, c := range r {
			lats = append(lats, c[1])
		}
	}
	slices.Sort(lats)
	lats = slices.Compact(lats)
	const most = 50 // latitudes to try
	width := 0.0
	for i := 1; i < len(lats); i += 1 + len(lats)/most {
		lat := (lats[i-1] + lats[i]) / 2
		x := crossings(rings, lat)
		for j := 1; j < len(x); j += 2 {
			if w := x[j] - x[j-1]; w > width {
				width, p = w, position{(x[j-1] + x[j]) / 2, lat}
			}
		}
	}
	return p, width > 0
}

// middle returns the point halfway along a line, and the line's length.
func middle(line []position) (p position, length float64) {
	if len(line) == 0 {
		return p, 0
	}
	step := func(i int) float64 {
		a, b := line[i-1], line[i]
		return math.Hypot((b[0]-a[0])*math.Cos(a[1]*math.Pi/180), b[1]-a[1])
	}
	for i := 1; i < len(line); i++ {
		length += step(i)
	}
	rest := length / 2
	for i := 1; i < len(line); i++ {
		d := step(i)
		if d >= rest && d > 0 {
			a, b, t := line[i-1], line[i], rest/d
			return position{a[0] + t*(b[0]-a[0]), a[1] + t*(b[1]-a[1])}, length
		}
		rest -= d
	}
	return line[0], length
}
