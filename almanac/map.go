package almanac

import (
	"math"
	"sync"

	tzdata "github.com/ringsaturn/tzf-rel-lite"
)

// zoneMap finds the zone of a place. The Earth is cut into cells of a quarter of a degree. Most cells lie in one zone.
// The others store two things for each of their zones: its borders within the cell, and whether it contains the cell's
// south-west corner. A lookup walks from that corner to the place and counts the borders that it crosses.
//
// A unit is half of 0.00001°. Borders have even coordinates, and corners and places have odd ones. So a walk never hits
// the endpoint of a border.
type zoneMap struct {
	zones  []string // sorted by name
	points []point
	cells  []uint32 // a zone with the flag whole, or the index of the first part
	parts  []part
	edges  []uint32 // a border runs from points[edge] to the next point
}

type point struct{ x, y int32 }

// part is a zone's share of a cell.
type part struct {
	from, to uint32 // a range of edges
	zone     uint16
	corner   bool // the corner is in the zone
	last     bool // the last part of its cell
}

const (
	unitsPerDegree = 200_000
	cellUnits      = unitsPerDegree / 4
	westmost       = -180*unitsPerDegree - 1
	southmost      = -90*unitsPerDegree - 1
	columns        = 4*360 + 1
	rows           = 4*180 + 1

	whole = 1 << 31
	sea   = 1<<32 - 1
)

// theMap is built on first use. It takes a tenth of a second, and memory that many nodes never need.
var theMap = sync.OnceValue(func() *zoneMap { return newZoneMap(tzdata.LiteCompressData) })

func toUnits(degrees float64) int32 { return int32(math.Floor(degrees*unitsPerDegree/2))*2 + 1 }

// at returns the index of the zone at a place, or -1 at sea. The drawn zones may leave a gap at a border. There it
// returns the nearest zone.
func (m *zoneMap) at(lat, lng float64) int {
	if !(math.Abs(lat) <= 90 && math.Abs(lng) <= 180) {
		return -1
	}
	p := point{toUnits(lng), toUnits(lat)}
	column, row := (p.x-westmost)/cellUnits, (p.y-southmost)/cellUnits
	corner := point{westmost + column*cellUnits, southmost + row*cellUnits}
	first := m.cells[row*columns+column]
	switch {
	case first == sea:
		return -1
	case first&whole != 0:
		return int(first &^ whole)
	}
	for i := first; ; i++ {
		if m.inside(&m.parts[i], corner, p) {
			return int(m.parts[i].zone)
		}
		if m.parts[i].last {
			return m.nearest(m.parts[first:i+1], p)
		}
	}
}

// inside walks north from the corner, then east to p.
func (m *zoneMap) inside(part *part, corner, p point) bool {
	in := part.corner
	for _, e := range m.edges[part.from:part.to] {
		a, b := m.points[e], m.points[e+1]
		if (a.x < corner.x) != (b.x < corner.x) {
			if y := crossing(a.y, a.x, b.y, b.x, corner.x); y >= corner.y && y < p.y {
				in = !in
			}
		}
		if (a.y < p.y) != (b.y < p.y) {
			if x := crossing(a.x, a.y, b.x, b.y, p.y); x >= corner.x && x < p.x {
				in = !in
			}
		}
	}
	return in
}

// crossing is the x, rounded down, at which the line from (ax, ay) to (bx, by) passes y.
func crossing(ax, ay, bx, by, y int32) int32 {
	over, under := int64(y-ay)*int64(bx-ax), int64(by-ay)
	q := over / under
	if over%under != 0 && (over < 0) != (under < 0) {
		q--
	}
	return ax + int32(q)
}

// widestGap is how far apart the borders of two neighbours may be drawn, in units: about half a kilometre.
const widestGap = 0.005 * unitsPerDegree

func (m *zoneMap) nearest(parts []part, p point) int {
	zone, least := -1, widestGap*widestGap
	shrink := math.Cos(float64(p.y) / unitsPerDegree * math.Pi / 180)
	for i := range parts {
		for _, e := range m.edges[parts[i].from:parts[i].to] {
			if d := distance2(m.points[e], m.points[e+1], p, shrink); d < least {
				zone, least = int(parts[i].zone), d
			}
		}
	}
	return zone
}

// distance2 returns the squared distance from p to the segment from a to b. x is scaled by shrink.
func distance2(a, b, p point, shrink float64) float64 {
	dx, dy := float64(b.x-a.x)*shrink, float64(b.y-a.y)
	px, py := float64(p.x-a.x)*shrink, float64(p.y-a.y)
	along := 0.0
	if length := dx*dx + dy*dy; length > 0 {
		along = min(1, max(0, (px*dx+py*dy)/length))
	}
	px, py = px-along*dx, py-along*dy
	return px*px + py*py
}
