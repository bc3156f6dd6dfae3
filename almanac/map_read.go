package almanac

import (
	"cmp"
	"iter"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

// newZoneMap reads the zones that tzf publishes, as protocol buffers. Those at sea are left out.
func newZoneMap(data []byte) *zoneMap {
	type outline struct {
		name  string
		rings [][]byte
	}
	var outlines []outline
	for zone := range fields(data, 2) {
		var o outline
		for name := range fields(zone, 2) {
			o.name = string(name)
		}
		if _, onLand := zoneCountries()[o.name]; !onLand {
			continue
		}
		for polygon := range fields(zone, 1) {
			o.rings = appendRings(o.rings, polygon)
		}
		outlines = append(outlines, o)
	}
	slices.SortFunc(outlines, func(a, b outline) int { return cmp.Compare(a.name, b.name) })
	d := drawing{corners: make([]bool, columns*rows)}
	d.points = make([]point, 0, len(data)/5)
	for i, o := range outlines {
		d.zones = append(d.zones, o.name)
		d.add(uint16(i), o.rings)
	}
	return d.finish()
}

// appendRings adds the outline of a polygon and those of its holes.
func appendRings(rings [][]byte, polygon []byte) [][]byte {
	for ring := range fields(polygon, 1) {
		rings = append(rings, ring)
	}
	for hole := range fields(polygon, 2) {
		rings = appendRings(rings, hole)
	}
	return rings
}

// fields yields the values of one field of a message, if their wire type is bytes.
func fields(message []byte, number protowire.Number) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for len(message) > 0 {
			n, kind, size := protowire.ConsumeTag(message)
			if size < 0 {
				return
			}
			message = message[size:]
			if size = protowire.ConsumeFieldValue(n, kind, message); size < 0 {
				return
			}
			if n == number && kind == protowire.BytesType {
				if value, _ := protowire.ConsumeBytes(message); !yield(value) {
					return
				}
			}
			message = message[size:]
		}
	}
}

// drawing is a map under construction.
type drawing struct {
	zoneMap
	shares  []share
	corners []bool // the corners inside the zone being added; all false between zones
}

// share is a part and its cell.
type share struct {
	cell uint32
	part part
}

// crossed is a border in a cell.
type crossed struct{ cell, edge uint32 }

// add draws a zone. A place belongs to it if an odd number of its rings enclose the place. This handles holes too.
func (d *drawing) add(zone uint16, rings [][]byte) {
	var borders []crossed
	var turns []uint32
	for _, ring := range rings {
		first := len(d.points)
		d.points = appendPoints(d.points, ring)
		for e := first; e < len(d.points)-1; e++ {
			a, b := d.points[e], d.points[e+1]
			for cell := range cellsAlong(a, b) {
				borders = append(borders, crossed{cell, uint32(e)})
			}
			turns = appendTurns(turns, a, b)
		}
	}
	slices.SortFunc(borders, func(a, b crossed) int {
		return cmp.Or(cmp.Compare(a.cell, b.cell), cmp.Compare(a.edge, b.edge))
	})
	slices.Sort(turns)
	// Along each row, the corners from an odd turn to the next even one are in the zone.
	for i := 0; i+1 < len(turns); i += 2 {
		for cell := turns[i]; cell < turns[i+1]; cell++ {
			d.corners[cell] = true
		}
	}
	for from := 0; from < len(borders); {
		cell := borders[from].cell
		p := part{from: uint32(len(d.edges)), zone: zone, corner: d.corners[cell]}
		for ; from < len(borders) && borders[from].cell == cell; from++ {
			d.edges = append(d.edges, borders[from].edge)
		}
		p.to = uint32(len(d.edges))
		d.shares = append(d.shares, share{cell, p})
		d.corners[cell] = false
	}
	for i := 0; i+1 < len(turns); i += 2 {
		for cell := turns[i]; cell < turns[i+1]; cell++ {
			if d.corners[cell] {
				d.shares = append(d.shares, share{cell, part{zone: zone, corner: true}})
				d.corners[cell] = false
			}
		}
	}
}

// appendTurns adds, for each row of corners that a border passes, the first cell whose corner lies east of the border.
func appendTurns(turns []uint32, a, b point) []uint32 {
	if a.y > b.y {
		a, b = b, a
	}
	for row := (a.y-southmost)/cellUnits + 1; row <= (b.y-southmost)/cellUnits; row++ {
		x := crossing(a.x, a.y, b.x, b.y, southmost+row*cellUnits)
		turns = append(turns, uint32(row*columns+(x-westmost)/cellUnits+1))
	}
	return turns
}

// finish stores the parts of each cell contiguously. Where zones overlap, the first by name wins.
func (d *drawing) finish() *zoneMap {
	slices.SortFunc(d.shares, func(a, b share) int {
		return cmp.Or(cmp.Compare(a.cell, b.cell), cmp.Compare(a.part.zone, b.part.zone))
	})
	cells := slices.Repeat([]uint32{sea}, columns*rows)
	var parts []part
	for i, s := range d.shares {
		switch first := cells[s.cell]; {
		case first != sea && first&whole != 0:
			continue
		case first == sea && s.part.from == s.part.to:
			cells[s.cell] = whole | uint32(s.part.zone)
			continue
		case first == sea:
			cells[s.cell] = uint32(len(parts))
		}
		s.part.last = i+1 == len(d.shares) || d.shares[i+1].cell != s.cell
		parts = append(parts, s.part)
	}
	return &zoneMap{
		zones:  d.zones,
		points: slices.Clone(d.points),
		cells:  cells,
		parts:  slices.Clone(parts),
		edges:  slices.Clone(d.edges),
	}
}

// cellsAlong yields the cells that a border runs through, and perhaps a neighbour that it only touches.
func cellsAlong(a, b point) iter.Seq[uint32] {
	if a.y > b.y {
		a, b = b, a
	}
	return func(yield func(uint32) bool) {
		last := (b.y - southmost) / cellUnits
		for row := (a.y - southmost) / cellUnits; row <= last; row++ {
			from, to := a.x, b.x
			if south := southmost + row*cellUnits; south > a.y {
				from = crossing(a.x, a.y, b.x, b.y, south)
			}
			if north := southmost + (row+1)*cellUnits; north < b.y {
				to = crossing(a.x, a.y, b.x, b.y, north)
			}
			if from > to {
				from, to = to, from
			}
			for column := (from - westmost) / cellUnits; column <= (to+1-westmost)/cellUnits; column++ {
				if !yield(uint32(row*columns + column)) {
					return
				}
			}
		}
	}
}

// appendPoints reads a line in Google's polyline encoding, longitude first: each point is the difference from the one
// before it, in 0.00001°, in groups of five bits.
func appendPoints(points []point, line []byte) []point {
	var at [2]int32
	axis := 0
	value, shift := uint32(0), 0
	for _, c := range line {
		c -= 63
		value |= uint32(c&0x1f) << shift
		shift += 5
		if c&0x20 != 0 {
			continue
		}
		at[axis] += int32(value>>1) ^ -int32(value&1)
		value, shift = 0, 0
		if axis == 1 {
			points = append(points, point{at[0] * 2, at[1] * 2})
		}
		axis = 1 - axis
	}
	return points
}
