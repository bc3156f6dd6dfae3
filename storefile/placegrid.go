package storefile

import (
	"math"
	"slices"
)

// placeGrid counts stores in cells of one degree, and remembers the stores that may be isolated.
type placeGrid struct {
	count []uint32 // 180 by 360
	first map[int]FoundRow
}

// A store is isolated if no other store is within lonelyDegrees (1,000 km).
const lonelyDegrees = 9

// add counts a store. doubtful means that nothing else confirms its place.
func (g *placeGrid) add(row Row, doubtful bool) {
	if g.count == nil {
		g.count, g.first = make([]uint32, 180*360), map[int]FoundRow{}
	}
	cell := min(int(row.Store.Lat+90), 179)*360 + int(row.Store.Lng+180)%360
	g.count[cell]++
	if g.count[cell] == 1 && doubtful {
		g.first[cell] = FoundRow{Line: row.Line, ID: string(row.Store.ID)}
	} else {
		delete(g.first, cell)
	}
}

// lonely lists the isolated stores in file order. If there are many, it returns nil, because the chain is simply spread
// out.
func (g *placeGrid) lonely(rows int) []FoundRow {
	if rows < 5 {
		return nil
	}
	var out []FoundRow
	for cell, row := range g.first {
		if !g.hasNeighbour(cell) {
			out = append(out, row)
		}
	}
	if len(out) > max(1, rows/50) {
		return nil
	}
	slices.SortFunc(out, func(a, b FoundRow) int { return a.Line - b.Line })
	return out
}

func (g *placeGrid) hasNeighbour(cell int) bool {
	y, x := cell/360, cell%360
	for dy := -lonelyDegrees; dy <= lonelyDegrees; dy++ {
		if y+dy < 0 || y+dy >= 180 {
			continue
		}
		cos := math.Cos((float64(y+dy) - 89.5) * math.Pi / 180)
		width := min(180, int(math.Sqrt(float64(lonelyDegrees*lonelyDegrees-dy*dy))/cos))
		for dx := -width; dx <= width; dx++ {
			if (dx != 0 || dy != 0) && g.count[(y+dy)*360+(x+dx+360)%360] > 0 {
				return true
			}
		}
	}
	return false
}
