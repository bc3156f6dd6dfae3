package almanac

import (
	"math/rand/v2"
	"testing"

	tzdata "github.com/ringsaturn/tzf-rel-lite"
)

// The map agrees with a brute-force count of each zone's borders.
func TestMapAgainstAllBorders(t *testing.T) {
	m := theMap()
	rings := map[string][][]point{}
	for zone := range fields(tzdata.LiteCompressData, 2) {
		for name := range fields(zone, 2) {
			for polygon := range fields(zone, 1) {
				for _, ring := range appendRings(nil, polygon) {
					rings[string(name)] = append(rings[string(name)], appendPoints(nil, ring))
				}
			}
		}
	}
	r := rand.New(rand.NewPCG(1, 2))
	gaps := 0
	for i := range 400 {
		lat, lng := r.Float64()*180-90, r.Float64()*360-180
		if i%2 == 0 { // beside a border
			p := m.points[r.IntN(len(m.points))]
			lat = float64(p.y)/unitsPerDegree + r.NormFloat64()*0.05
			lng = float64(p.x)/unitsPerDegree + r.NormFloat64()*0.05
		}
		want := map[string]bool{}
		for _, name := range m.zones {
			if around(rings[name], point{toUnits(lng), toUnits(lat)}) {
				want[name] = true
			}
		}
		got := Zone(lat, lng)
		if len(want) == 0 && got != "" {
			gaps++ // the nearest one
			continue
		}
		if got != "" && !want[got] || got == "" && len(want) > 0 {
			t.Errorf("%v, %v: %q, not %v", lat, lng, got, want)
		}
	}
	if gaps > 10 {
		t.Errorf("%d places lie between the zones", gaps)
	}
}

// around tells whether an odd number of rings go around p.
func around(rings [][]point, p point) bool {
	in := false
	for _, ring := range rings {
		for i := range ring {
			a, b := ring[i], ring[(i+1)%len(ring)]
			if (a.y < p.y) != (b.y < p.y) && crossing(a.x, a.y, b.x, b.y, p.y) < p.x {
				in = !in
			}
		}
	}
	return in
}

func TestZone(t *testing.T) {
	for _, c := range []struct {
		place    string
		lat, lng float64
		zone     string
		country  string
	}{
		{"Stockholm", 59.33, 18.06, "Europe/Stockholm", "SE"},
		{"Berlin", 52.52, 13.40, "Europe/Berlin", "DE"},
		{"New York", 40.71, -74.01, "America/New_York", "US"},
		{"Kathmandu", 27.72, 85.32, "Asia/Kathmandu", "NP"},
		{"Suva", -18.14, 178.44, "Pacific/Fiji", "FJ"},
		{"Taveuni, beyond the antimeridian", -16.85, -179.95, "Pacific/Fiji", "FJ"},
		{"Lesotho, within South Africa", -29.31, 27.48, "Africa/Maseru", "LS"},
		{"Büsingen, a German village in Switzerland", 47.697, 8.69, "Europe/Busingen", "DE"},
		{"Vatican", 41.9022, 12.4533, "Europe/Vatican", "VA"},
		{"Phoenix", 33.45, -112.07, "America/Phoenix", "US"},
		{"the Navajo Nation", 36.15, -109.55, "America/Denver", "US"},
		{"Hanoi", 21.03, 105.85, "Asia/Bangkok", "VN"},
		{"Nakhon Phanom", 17.41, 104.78, "Asia/Bangkok", "TH"},
		{"the South Pole", -90, 0, "Antarctica/McMurdo", "AQ"},
		{"the Gulf of Guinea", 0, 0, "", ""},
		{"nowhere", 91, 0, "", ""},
	} {
		if zone := Zone(c.lat, c.lng); zone != c.zone {
			t.Errorf("%s: %q, not %q", c.place, zone, c.zone)
		}
		if country := Country(c.lat, c.lng); country != c.country {
			t.Errorf("%s: %q, not %q", c.place, country, c.country)
		}
	}
}

func BenchmarkZone(b *testing.B) {
	m := theMap()
	r := rand.New(rand.NewPCG(3, 4))
	places := make([]point, 1<<12)
	for i := range places { // where both borders and people are dense
		places[i] = m.points[r.IntN(len(m.points))]
		places[i].x += int32(r.IntN(unitsPerDegree))
	}
	b.ResetTimer()
	for i := range b.N {
		p := places[i%len(places)]
		Zone(float64(p.y)/unitsPerDegree, float64(p.x)/unitsPerDegree)
	}
}

func BenchmarkReadMap(b *testing.B) {
	b.ReportAllocs()
	for b.Loop() {
		newZoneMap(tzdata.LiteCompressData)
	}
}
