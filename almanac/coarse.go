package almanac

import (
	"bytes"
	"compress/flate"
	_ "embed"
	"encoding/binary"
	"io"
	"math"
	"slices"
	"strings"
	"sync"
)

// coarseData lists the countries that reach into each cell of the zone map. TestCoarseMap writes it. Decompressed, it
// has one line for each set of countries, then an empty line, then each cell's line number.
//
//go:embed coarse.bin
var coarseData []byte

// coarseMap takes 2 MB and loads in 10 ms. The full zone map needs much more of both.
type coarseMap struct {
	sets  [][]string // of countries, and of zones that territories name
	cells []uint16
}

var theCoarseMap = sync.OnceValue(func() *coarseMap {
	data, err := io.ReadAll(flate.NewReader(bytes.NewReader(coarseData)))
	text, cells, ok := bytes.Cut(data, []byte("\n\n"))
	if err != nil || !ok || len(cells) != 2*columns*rows {
		panic("almanac: coarse.bin is damaged") // the file is embedded and tested
	}
	m := &coarseMap{cells: make([]uint16, columns*rows)}
	for line := range strings.Lines(string(text)) {
		m.sets = append(m.sets, strings.Fields(line))
	}
	for i := range m.cells {
		m.cells[i] = binary.LittleEndian.Uint16(cells[2*i:])
	}
	return m
})

// besideCell is how far outside a cell a place may lie, in degrees. Many coordinates only locate the town.
const besideCell = 0.05

// MayLieIn reports whether a place can lie in a country ("" means any country). It can if the country or one of its
// territories reaches into or near the place's quarter-degree cell. Unlike InCountry, it does not load the zone map. A
// false result is worth a warning.
func MayLieIn(lat, lng float64, country string) bool {
	if !(math.Abs(lat) <= 90 && math.Abs(lng) <= 180) {
		return false
	}
	m := theCoarseMap()
	for _, north := range []float64{0, -besideCell, besideCell} {
		for _, east := range []float64{0, -besideCell, besideCell} {
			if m.reaches(country, min(90, max(-90, lat+north)), math.Remainder(lng+east, 360)) {
				return true
			}
		}
	}
	return false
}

// reaches reports whether a country covers part of a place's cell. "" means any country.
func (m *coarseMap) reaches(country string, lat, lng float64) bool {
	column, row := (toUnits(lng)-westmost)/cellUnits, (toUnits(lat)-southmost)/cellUnits
	there := m.sets[m.cells[row*columns+column]]
	if country == "" || slices.Contains(there, country) {
		return len(there) > 0
	}
	isThere := func(t string) bool { return slices.Contains(there, t) }
	return slices.ContainsFunc(strings.Fields(territories[country]), isThere)
}
