package storefile

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/shortline/shortline"
)

// surveyed returns the kind, count and lines of each finding in a CSV.
func surveyed(t *testing.T, in string) []string {
	t.Helper()
	var s Survey
	for _, row := range read(t, strings.NewReader(in), Options{Format: CSV}).rows {
		s.Add(row)
	}
	var out []string
	for _, f := range s.Report() {
		text := fmt.Sprintf("%s %d:", f.Kind, f.Count)
		for _, r := range f.Rows {
			text += fmt.Sprintf(" %d", r.Line)
			if r.First > 0 {
				text += fmt.Sprintf("<%d", r.First)
			}
		}
		if !strings.HasPrefix(f.Text, fmt.Sprint(f.Count)) || !strings.HasSuffix(f.Remedy, ".") ||
			strings.Contains(f.Remedy, "--") {
			t.Errorf("%+v", f)
		}
		out = append(out, text)
	}
	return out
}

func TestSurvey(t *testing.T) {
	const full = ",Europe/Zurich,Mo-Fr 08:00-18:00\n"
	const swiss = "a,A,47.37,8.54,CH" + full + "b,B,46.94,7.44,Schweiz" + full + "c,C,46.2,6.14,Suisse" + full + "d," +
		"D,47.55,7.58,Switzerland" + full + "e,E,47.05,8.3," + full
	for name, c := range map[string]struct{ rows, want string }{
		"nothing": {swiss, ""},
		"one id twice": {swiss + "a,A,47.37,8.54,CH" + full + "a,A,47.37,8.54,CH" + full,
			"duplicate-id 2: 7<2 8<2"},
		"0, 0":                    {swiss + "x,X,0,0,CH" + full, "null-island 1: 7"},
		"one row swapped":         {swiss + "x,X,8.54,47.37,CH" + full, "swapped-rows 1: 7"},
		"all swapped, no country": {"a,A,4.89,52.37," + full + "b,B,-71.08,42.35," + full, "swapped 2: 2 3"},
		"another country":         {swiss + "x,X,40.71,-74.0,CH" + full, "other-country 1: 7"},
		"at sea, no country":      {swiss + "x,X,30,-40," + full, "far-away 1: 7"},
		"far away, no country":    {swiss + "x,X,-33.87,151.2," + full, "far-away 1: 7"},
		"far away, and said so":   {swiss + "x,X,-33.87,151.2,Australia" + full, ""},
		"all far away from each other": {"a,A,47.37,8.54," + full + "b,B,40.71,-74.0," + full +
			"c,C,-33.87,151.2," + full + "d," +
			"D,-23.5,-46.6," + full + "e,E,35.68,139.7," + full, ""},
		"no hours, no zone": {swiss + "x,X,47.37,8.54,CH,,\ny,Y,47.37,8.54,CH,,by the moon\n",
			"dropped-hours 1: 8; no-hours 1: 7; no-timezone 2: 7 8"},
		"other characters in ids": {"Shop 7,A,47.37,8.54,CH" + full, "changed-id 1: 2"},
		"ids from a spreadsheet": {"1001.0,A,47.37,8.54,CH" + full + "1.0.0,B,47.37,8.54,CH" + full,
			"decimal-ids 1: 2"},
	} {
		if got := strings.Join(surveyed(t, "id,name,lat,lng,country,timezone,hours\n"+c.rows), "; "); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestIDTable(t *testing.T) {
	const n = 1_000_000
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	var table idTable
	for i := range n {
		if first := table.add(fmt.Sprintf("store-%d", i), i+1); first != 0 {
			t.Fatalf("%d is taken for that of line %d", i, first)
		}
	}
	runtime.GC()
	runtime.ReadMemStats(&after)
	if grown := int64(after.HeapAlloc) - int64(before.HeapAlloc); grown > 24<<20 {
		t.Errorf("a million ids take %d MiB", grown>>20)
	}
	for _, i := range []int{0, 1, 4711, n - 1} {
		if first := table.add(fmt.Sprintf("store-%d", i), n+1); first != i+1 {
			t.Errorf("%d came first in line %d", i, first)
		}
	}
}

func BenchmarkSurvey(b *testing.B) {
	var s Survey
	row := Row{Store: shortline.Store{Name: "A", Address: &shortline.Address{Country: "US"}}}
	for i := 0; b.Loop(); i++ {
		row.Line = i + 1
		row.Store.ID = shortline.StoreID(fmt.Sprint(i))
		row.Store.Lat, row.Store.Lng = 35+float64(i%1000)/100, -110+float64(i%3000)/100
		s.Add(row)
	}
}
