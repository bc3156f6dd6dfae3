package almanac

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
)

// drawCoarse derives the coarse map from the zone map.
func drawCoarse() []byte {
	m := theMap()
	special := strings.Fields(strings.Join([]string{territories["RU"], territories["TR"]}, " "))
	lines, numbers := []string{""}, map[string]uint16{"": 0}
	var cells []byte
	for i, first := range m.cells {
		lat, lng := -90+(float64(i/columns)+0.5)/4, -180+(float64(i%columns)+0.5)/4
		var there []string
		add := func(zone uint16) {
			name := m.zones[zone]
			there = append(there, countryIn(name, lat, lng))
			if slices.Contains(special, name) {
				there = append(there, name)
			}
		}
		switch {
		case first == sea:
		case first&whole != 0:
			add(uint16(first &^ whole))
		default:
			for p := first; ; p++ {
				add(m.parts[p].zone)
				if m.parts[p].last {
					break
				}
			}
		}
		slices.Sort(there)
		line := strings.Join(slices.Compact(there), " ")
		n, known := numbers[line]
		if !known {
			n = uint16(len(lines))
			lines, numbers[line] = append(lines, line), n
		}
		cells = binary.LittleEndian.AppendUint16(cells, n)
	}
	// An empty line ends the list, so the empty first set is written as a space.
	lines[0] = " "
	return slices.Concat([]byte(strings.Join(lines, "\n")+"\n\n"), cells)
}

// TestCoarseMap compares the coarse map with the zone map. SHORTLINE_TEST_UPDATE=1 rewrites the coarse map.
func TestCoarseMap(t *testing.T) {
	want := drawCoarse()
	if os.Getenv("SHORTLINE_TEST_UPDATE") == "1" {
		var out bytes.Buffer
		w, _ := flate.NewWriter(&out, flate.BestCompression)
		if _, err := w.Write(want); err != nil {
			t.Fatal(err)
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile("coarse.bin", out.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
		coarseData = out.Bytes()
	}
	got, err := io.ReadAll(flate.NewReader(bytes.NewReader(coarseData)))
	if err != nil || !bytes.Equal(got, want) {
		t.Errorf("coarse.bin is not of this map (%v); run with SHORTLINE_TEST_UPDATE=1", err)
	}
}

func TestMayLieIn(t *testing.T) {
	for _, tc := range []struct {
		lat, lng float64
		country  string
		want     bool
	}{
		{52.52, 13.40, "DE", true}, {52.52, 13.40, "", true}, {52.52, 13.40, "FR", false}, {13.40, 52.52, "DE", false},
		{13.40, 52.52, "", false},
		{42.35, -71.08, "US", true}, {-71.08, 42.35, "US", false}, {18.22, -66.43, "US", true},
		{44.95, 34.10, "RU", true}, {44.95, 34.10, "UA", true},
		{0, 0, "", false}, {91, 0, "", false}, {21.03, 105.85, "VN", true}, {-18.14, 178.44, "FJ", true},
		{-41.29, 174.78, "NZ", true}, {90, 180, "", false},
	} {
		if got := MayLieIn(tc.lat, tc.lng, tc.country); got != tc.want {
			t.Errorf("%v, %v in %q: %v", tc.lat, tc.lng, tc.country, got)
		}
	}
}
