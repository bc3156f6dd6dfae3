package almanac

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/shortline/shortline"
)

type address = shortline.Address

// Holidays from 2024 to 2028 match local law.
func TestHoliday(t *testing.T) {
	for _, c := range []struct {
		address address
		key     string
		yes     string // holidays
		no      string // ordinary days
		unknown string
	}{
		{address{Country: "DE"}, "DE", "2026-12-25 2025-10-03", "2026-12-24", "2026-01-06 2026-10-31"},
		{address{Country: "Deutschland", State: "Bayern"}, "DE-BY", "2026-01-06", "2026-10-31", "2026-08-15"},
		{address{Country: "DE", State: "Bavaria", City: "München"}, "DE-BY-M", "2026-08-15", "2026-08-08", ""},
		{address{Country: "DE", Postcode: "90402"}, "DE-BY-N", "2026-01-06", "2026-08-15", ""},
		{address{Country: "DE", Postcode: "D-10115"}, "DE-BE", "2026-03-08 2025-05-08", "2026-01-06 2026-05-08", ""},
		{address{Country: "DE", State: "Sachsen"}, "DE-SN", "2026-11-18", "2026-11-17", "2026-06-04"},
		{address{Country: "UK", State: "Scotland"}, "GB-SCT", "2026-01-02 2026-08-03 2026-11-30", "2026-04-06", ""},
		{address{Country: "GB", Postcode: "SW1A 1AA"}, "GB-ENG", "2026-04-06 2026-12-28", "2026-01-02", ""},
		{address{Country: "GB", Postcode: "G1 1AA"}, "GB-SCT", "2026-01-02", "", ""},
		{address{Country: "GB", Postcode: "BT1 1AA"}, "GB-NIR", "2026-03-17 2026-07-13", "", ""},
		{address{Country: "GB"}, "GB", "2026-12-25 2026-05-04", "2026-12-24", "2026-08-03 2026-08-31 2026-04-06"},
		{address{Country: "Schweiz", City: "Zürich"}, "CH-ZH", "2026-05-01 2026-12-26", "2026-01-02 2026-06-04", ""},
		{address{Country: "ES", Postcode: "08001"}, "ES-CT", "2026-09-11 2026-12-26", "2026-04-02", ""},
		{address{Country: "FR", Postcode: "67000"}, "FR-6AE", "2026-04-03 2026-12-26", "", ""},
		{address{Country: "FR", Postcode: "75001"}, "FR-0", "2026-07-14", "2026-04-03 2026-12-26", ""},
		{address{Country: "Guadeloupe"}, "GP", "2026-05-27", "2026-05-22", ""},
		{address{Country: "US", State: "MA"}, "US-MA", "2026-04-20 2026-07-03 2026-11-26", "2026-03-02", ""},
		{address{Country: "US", Postcode: "94103"}, "US-CA", "2026-03-31", "2026-04-20", "2026-10-12"},
		{address{Country: "CA", State: "Québec"}, "CA-QC", "2026-06-24", "2026-08-03", ""},
		{address{Country: "CA", Postcode: "M5V 2T6"}, "CA-ON", "2026-02-16 2026-12-26", "2026-06-24", ""},
		{address{Country: "AU", State: "VIC"}, "AU-VIC", "2026-11-03", "2026-10-05", "2027-09-24"},
		{address{Country: "NZ"}, "NZ", "2026-07-10 2026-04-27", "2026-07-09", ""},
		{address{Country: "NL"}, "NL", "2025-04-26 2026-04-27", "2025-04-27", ""},
		{address{Country: "SE"}, "SE", "2026-06-20 2026-10-31", "2026-06-19", ""},
		{address{Country: "GR"}, "GR", "2026-04-13 2026-06-01 2024-05-07", "2026-04-06 2024-05-01", ""},
		{address{Country: "IE"}, "IE", "2026-02-02", "2026-02-01", ""},
		{address{Country: "JP"}, "JP", "2026-09-22 2026-05-06", "2026-09-24", ""},
		{address{Country: "SK"}, "SK", "2025-05-08 2027-05-08", "2026-05-08 2025-11-17", ""},
		{address{Country: "PL"}, "PL", "2025-12-24", "2024-12-24", ""},
		{address{Country: "IN"}, "IN", "2026-01-26", "", "2026-11-08"},
		{address{Country: "DE", State: "BE"}, "DE-BE", "", "", "2023-12-25 2041-12-25"},
	} {
		a, key := Of(&shortline.Store{Address: &c.address})
		if a == nil || key != c.key {
			t.Errorf("%+v: key %q, not %q", c.address, key, c.key)
			continue
		}
		for want, days := range map[string]string{"true true": c.yes, "false true": c.no, "false false": c.unknown} {
			for day := range strings.FieldsSeq(days) {
				date, err := time.Parse(time.DateOnly, day)
				if err != nil {
					t.Fatal(err)
				}
				if holiday, known := a.Holiday(date.Date()); fmt.Sprint(holiday, known) != want {
					t.Errorf("%s, %s: holiday %v, known %v", key, day, holiday, known)
				}
			}
		}
	}
}

func TestOfPlace(t *testing.T) {
	if _, key := Of(&shortline.Store{Lat: 48.21, Lng: 16.37}); key != "AT" {
		t.Errorf("a store in Vienna without an address has the holidays of %q", key)
	}
	if a, key := Of(&shortline.Store{}); a != nil || key != "" {
		t.Errorf("a store at sea has the holidays of %q", key)
	}
}

// Every rule parses, and every country code is known.
func TestHolidayRules(t *testing.T) {
	for code, c := range holidays() {
		if CountryNamed(code) != code {
			t.Errorf("%s is no country", code)
		}
		for _, rule := range c.rules {
			if !new(calendar).add(rule) {
				t.Errorf("%s: %q is no rule", code, rule)
			}
		}
		for _, r := range c.regions {
			for _, rule := range r.rules {
				if !new(calendar).add(rule) {
					t.Errorf("%s: %q is no rule", r.code, rule)
				}
			}
		}
	}
	for _, rule := range []string{"", "x", "13-01", "02-30", "easter+x", "01-01@x", "01-01@2025-x"} {
		if new(calendar).add(rule) {
			t.Errorf("%q is a rule", rule)
		}
	}
}

// What is known without the region holds in each region.
func TestHolidayWithoutRegion(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	for code, c := range holidays() {
		for range 200 {
			day := time.Date(firstYear, 1, 1+r.IntN(365*(lastYear-firstYear+1)), 0, 0, 0, 0, time.UTC)
			all, known := c.calendar.Holiday(day.Date())
			for _, region := range c.regions {
				if one, _ := region.calendar.Holiday(day.Date()); known && one != all {
					t.Errorf("%s says %v of %s, %s says %v", code, all, day.Format(time.DateOnly), region.code, one)
				}
			}
		}
	}
}

func TestEaster(t *testing.T) {
	for year, days := range map[int][2]string{
		2024: {"03-31", "05-05"}, 2025: {"04-20", "04-20"}, 2026: {"04-05", "04-12"}, 2027: {"03-28", "05-02"},
		2038: {"04-25", "04-25"}, 2040: {"04-01", "05-06"},
	} {
		if got := [2]string{easter(year).Format("01-02"), orthodoxEaster(year).Format("01-02")}; got != days {
			t.Errorf("%d: %v, not %v", year, got, days)
		}
	}
}

func BenchmarkHoliday(b *testing.B) {
	a, _ := Of(&shortline.Store{Address: &shortline.Address{Country: "DE", State: "Bayern"}})
	for i := range b.N {
		a.Holiday(2026, time.Month(i%12+1), i%28+1)
	}
}

func BenchmarkOf(b *testing.B) {
	b.ReportAllocs()
	s := &shortline.Store{Address: &shortline.Address{Country: "DE", Postcode: "80331", City: "München"}}
	for b.Loop() {
		Of(s)
	}
}
