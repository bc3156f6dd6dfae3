package shortline

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

// calendar is an Almanac for tests. It maps a date to true for a public holiday, and to false for an unknown day.
type calendar map[string]bool

func (c calendar) Holiday(year int, month time.Month, day int) (holiday, known bool) {
	holiday, listed := c[fmt.Sprintf("%04d-%02d-%02d", year, month, day)]
	return holiday, holiday || !listed
}

// equator is a calendar of a place where the sun rises at 6 and sets at 18 o'clock.
type equator struct{ calendar }

func (equator) SunTimes(int, time.Month, int) (minutes [4]int, known bool) {
	return [4]int{5*60 + 40, 6 * 60, 18 * 60, 18*60 + 20}, true
}

// noHoliday is an Almanac of a place without holidays.
type noHoliday struct{}

func (noHoliday) Holiday(int, time.Month, int) (holiday, known bool) { return false, true }

func TestStateAt(t *testing.T) {
	known := equator{calendar{"2026-12-25": true, "2026-12-26": true, "2026-12-28": false}}
	for _, c := range []struct {
		hours, at string
		almanac   Almanac
		want      OpenState
	}{
		// regression cases
		{"1000-2200", "2026-12-24 03:00", nil, Closed},
		{"1000-2200", "2026-12-24 21:59", nil, Open},
		{"0900-1700", "2026-12-24 09:00", nil, Open},
		{"Mo-Fr 09:00-12:00; 14:00-18:00", "2026-12-23 11:00", nil, Open},
		{"Mo-Fr 09:00-12:00; 14:00-18:00", "2026-12-23 13:00", nil, Closed},
		{"Mo-Fr 09:00-12:00; 14:00-18:00", "2026-12-23 14:00", nil, Open},
		{"Mo-Fr 09:00-18:00; PH off", "2026-12-25 12:00", known, Closed},
		{`Mo-Fr 08:00-12:00 || "by appointment"; Dec 24 off`, "2026-12-24 09:00", nil, Closed},
		{`Mo-Fr 08:00-12:00 || "by appointment"; Dec 24 off`, "2026-12-23 13:00", nil, OpenUnknown},
		{"Fr-Sa 23:00+", "2026-12-25 23:30", nil, Open},
		{"Fr-Sa 23:00+", "2026-12-26 01:30", nil, OpenUnknown},
		{"Fr-Sa 23:00+", "2026-12-26 07:00", nil, Closed},
		// known and unknown holidays
		{"Mo-Fr 09:00-18:00; PH off", "2026-12-24 12:00", known, Open},
		{"Mo-Fr 09:00-18:00; PH off", "2026-12-28 12:00", known, OpenUnknown},
		{"Mo-Fr 09:00-18:00; PH off", "2026-12-28 18:00", known, Closed},
		{"Mo-Fr 09:00-18:00; PH off", "2026-12-24 12:00", nil, OpenUnknown},
		{"Mo-Fr 09:00-18:00; PH 10:00-12:00", "2026-12-24 09:30", nil, OpenUnknown},
		{"Mo-Fr 09:00-18:00; PH 10:00-12:00", "2026-12-24 10:30", nil, Open},
		{"Mo-Su,PH 09:00-18:00", "2026-12-24 12:00", nil, Open},
		{"Mo-Fr,PH 09:00-18:00", "2026-12-26 12:00", known, Open},
		{"Mo-Fr,PH 09:00-18:00", "2026-12-27 12:00", known, Closed},
		{"Su PH 09:00-18:00", "2026-12-26 12:00", known, Open},
		{"Su PH 09:00-18:00", "2026-12-27 12:00", known, Open},
		{"PH Mo-Fr 09:00-18:00", "2026-12-25 12:00", known, Open},
		{"PH Mo-Fr 09:00-18:00", "2026-12-26 12:00", known, Closed},
		{"PH: Mo-Fr 09:00-18:00", "2026-12-26 12:00", known, Closed},
		{"PH -1 day 09:00-18:00", "2026-12-24 12:00", known, Open},
		{"PH -1 day 09:00-18:00", "2026-12-23 12:00", known, Closed},
		{"PH +1 day 09:00-18:00", "2026-12-27 12:00", known, Open},
		{"Fr 18:00-02:00; PH off", "2026-12-26 01:00", known, Closed},
		{"Th 18:00-02:00; PH off", "2026-12-25 01:00", known, Open},
		{"PH 18:00-02:00", "2026-12-27 01:00", known, Open},
		{"PH 18:00-02:00", "2026-12-29 01:00", known, OpenUnknown},
		{"Mo-Sa 09:00-18:00; SH off", "2026-12-24 12:00", known, OpenUnknown},
		{"Mo-Sa 09:00-18:00; SH off", "2026-12-24 18:00", known, Closed},
		{"Mo-Sa 09:00-18:00; SH Mo-Fr 09:00-18:00", "2026-12-24 12:00", nil, Open},
		{"PH,SH off", "2026-12-24 12:00", nil, Closed},
		{"PH -3 days,PH -2 days,PH -1 day,PH,PH +1 day,PH +2 days,PH +3 days off", "2026-12-30 12:00",
			nil, OpenUnknown},
		// open ends, beginnings without an end
		{"17:00+", "2026-12-24 23:59", nil, Open},
		{"17:00+", "2026-12-24 02:59", nil, OpenUnknown},
		{"17:00+", "2026-12-24 03:00", nil, Closed},
		{"10:00+", "2026-12-24 00:00", nil, Closed},
		{"10:00-14:00+", "2026-12-24 13:59", nil, Open},
		{"10:00-14:00+", "2026-12-24 14:00", nil, OpenUnknown},
		{"10:00-14:00+", "2026-12-24 00:00", nil, Closed},
		{"17:00-24:00+", "2026-12-24 07:59", nil, OpenUnknown},
		{"09:00-12:00+,14:00-18:00", "2026-12-24 13:00", nil, OpenUnknown},
		{"09:00-12:00+,14:00-18:00", "2026-12-24 18:00", nil, Closed},
		{"09:00-12:00 + 14:00-18:00", "2026-12-24 13:00", nil, Closed},
		{"07:00+,12:00-16:00", "2026-12-24 16:00", nil, Closed},
		{"24/7; 20:00+ off", "2026-12-24 21:00", nil, Closed},
		{"24/7; 20:00+ off", "2026-12-24 01:00", nil, Open},
		{"Su 10:00", "2026-12-27 09:59", nil, Closed},
		{"Su 10:00", "2026-12-27 10:00", nil, OpenUnknown},
		{"10:00-16:00/90", "2026-12-27 12:00", nil, OpenUnknown},
		{"10:00-16:00/01:30", "2026-12-27 16:00", nil, Closed},
		// the sun
		{"sunrise-sunset", "2026-12-24 05:59", known, Closed},
		{"sunrise-sunset", "2026-12-24 06:00", known, Open},
		{"sunrise-sunset", "2026-12-24 18:00", known, Closed},
		{"sunrise-sunset", "2026-12-24 12:00", nil, OpenUnknown},
		{"08:00-dusk", "2026-12-24 18:19", known, Open},
		{"08:00-dusk", "2026-12-24 07:59", nil, Closed},
		{"(sunrise+01:00)-(sunset-00:30)", "2026-12-24 06:59", known, Closed},
		{"(sunrise+01:00)-(sunset-00:30)", "2026-12-24 17:29", known, Open},
		{"(sunrise+01:00)-(sunset-00:30)", "2026-12-24 17:30", known, Closed},
		{"sunset-sunrise", "2026-12-24 03:00", known, Open},
		{"sunset-sunrise", "2026-12-24 12:00", known, Closed},
		{"sunrise-05:00", "2026-12-24 04:00", known, Open},
		{"24/7; sunset-24:00 off", "2026-12-24 20:00", known, Closed},
		{"24/7; sunset-24:00 off", "2026-12-24 20:00", nil, OpenUnknown},
		{"24/7; sunset-24:00 off", "2026-12-24 10:00", nil, Open},
		// dates that move: in 2026 Easter is on April 5
		{"easter 10:00-12:00", "2026-04-05 10:00", nil, Open},
		{"easter -2 days off; 10:00-12:00", "2026-04-03 10:00", nil, Open},
		{"10:00-12:00; easter -2 days off", "2026-04-03 10:00", nil, Closed},
		{"10:00-12:00; easter -2 days off", "2026-04-04 10:00", nil, Open},
		{"easter-Oct 10:00-12:00", "2026-10-31 10:00", nil, Open},
		{"easter-Oct 10:00-12:00", "2026-04-04 10:00", nil, Closed},
		{"Nov-easter 10:00-12:00", "2026-02-01 10:00", nil, Open},
		{"2027 easter 10:00-12:00", "2026-04-05 10:00", nil, Closed},
		{"Mar Su[-1]-Oct Su[-1] 10:00-12:00", "2026-03-28 10:00", nil, Closed},
		{"Mar Su[-1]-Oct Su[-1] 10:00-12:00", "2026-03-29 10:00", nil, Open},
		{"Mar Su[-1]-Oct Su[-1] 10:00-12:00", "2026-10-25 10:00", nil, Open},
		{"Oct Su[-1]-Mar Su[-1] -1 day: 10:00-12:00", "2026-03-28 10:00", nil, Open},
		{"Oct Su[-1]-Mar Su[-1] -1 day: 10:00-12:00", "2026-03-29 10:00", nil, Closed},
		{"Nov 30-Dec Su[1] 10:00-12:00", "2026-12-06 10:00", nil, Open},
		{"Apr-Oct Su[2] 10:00-12:00", "2026-04-12 10:00", nil, Open},
		{"Apr-Oct Su[2] 10:00-12:00", "2026-04-13 10:00", nil, Closed},
		{"Mo[1] -2 days 10:00-12:00", "2026-10-31 10:00", nil, Open}, // the first Monday of November is the 2nd
		{"Sa[1],Sa[1] +1 day 10:00-12:00", "2026-12-06 10:00", nil, Open},
		{"Jan 1-31/7 10:00-12:00", "2026-01-15 10:00", nil, Open},
		{"Jan 1-31/7 10:00-12:00", "2026-01-16 10:00", nil, Closed},
		// informal spellings
		{"Mo-Fr 8-18", "2026-12-24 17:59", nil, Open},
		{"Mo-Fr 8.30-18.30", "2026-12-24 08:29", nil, Closed},
		{"Mo.-Fr. 8:30-18:30", "2026-12-24 08:30", nil, Open},
		{"Mo-Fr, 08:00-18:00", "2026-12-24 08:00", nil, Open},
		{"Mo-Fr 08:00-18:00 Sa 09:00-12:00", "2026-12-26 11:00", nil, Open},
		{"Mo-Fr 08:00-18:00 Sa 09:00-12:00", "2026-12-26 08:00", nil, Closed},
		{"Mo-Sa 08:00-12:00 14:00-18:00", "2026-12-24 15:00", nil, Open},
		{"Mo-Sa 8-12 14-18", "2026-12-24 13:00", nil, Closed},
		{"Mo-Sa 08:00-12:00/14:00-18:00", "2026-12-24 15:00", nil, Open},
		{"Mo-Sa 08:00-12:00 We off", "2026-12-23 10:00", nil, Closed},
		{"Mo-Sa 08:00-12:00;; We off;", "2026-12-23 10:00", nil, Closed},
		{"08:00-18:00 Apr-Oct", "2026-12-24 10:00", nil, Closed},
		{"08:00-18:00 Mo-Fr", "2026-12-24 10:00", nil, Open},
		{"Mo-Sa 08:00-18:00; closed Th", "2026-12-24 10:00", nil, Closed},
		{"Mo-Sa open 08:00-18:00", "2026-12-24 10:00", nil, Open},
		{"22:00-03:00, Th 17:00+", "2026-12-25 01:00", nil, Open},
		{"Mo-Fr 08:00-10:00; 11:00-12:00; 14:00-18:00", "2026-12-24 09:00", nil, Open},
		{"Apr-Sep; 10:00-12:00", "2026-05-01 09:00", nil, Closed},
		{`17:00-03:00; "ring"`, "2026-12-24 01:00", nil, OpenUnknown},
		{`10:00-18:00; 12:00-13:00 "ring"`, "2026-12-24 11:00", nil, Open},
		{"Mo-Fr 08:00-18:00, 2026-2028 Dec 24 off", "2026-12-24 10:00", nil, Closed},
		{"Mo-Fr 0800-1200, 1900-2200", "2026-12-24 20:00", nil, Open},
		{"Mo-Tu 08:00-12:00: We-Fr 10:00-12:00", "2026-12-23 09:00", nil, Closed},
		{"Mo-Fr 08:00-18:00; We closed Apr-Oct", "2026-12-23 10:00", nil, Open},
		{"Mo-Fr 08:00-18:00; We closed Nov-Jan", "2026-12-23 10:00", nil, Closed},
		{"Mo+We 10:00--12:00", "2026-12-23 10:00", nil, Open},
		{"week 50-week 2 10:00-12:00", "2026-12-23 10:00", nil, Open},
		{"week 50-2 10:00-12:00", "2026-12-06 10:00", nil, Closed},
		{"10:00-12:00\u200b; We off", "2026-12-23 10:00", nil, Closed},
		{`24/7: "ring"`, "2026-12-23 10:00", nil, OpenUnknown},
		{"Su.We 10:00-12:00", "2026-12-23 10:00", nil, Open},
		{"Dec 24 2026 off", "2026-12-24 10:00", nil, Closed},
		{"24/7; Dec 24 2027 off", "2026-12-24 10:00", nil, Open},
		{"Mo-Fr 08：00～18：00", "2026-12-24 10:00", nil, Open},
		{`"ring" Mo-Fr 08:00-18:00`, "2026-12-24 10:00", nil, OpenUnknown},
		{`24/7 || "ring"`, "2026-12-24 10:00", nil, Open},
		{`Th off || "ring"`, "2026-12-24 10:00", nil, OpenUnknown},
	} {
		h, err := ParseHours(c.hours)
		if err != nil {
			t.Errorf("ParseHours(%q): %v", c.hours, err)
			continue
		}
		now := at(t, c.at)
		if got := h.StateAt(now, c.almanac); got != c.want {
			t.Errorf("%q at %s: state %d, want %d", c.hours, c.at, got, c.want)
		}
		if state := h.StateAt(now, nil); state != OpenUnknown && h.OpenAt(now) != (state == Open) {
			t.Errorf("%q at %s: OpenAt and StateAt differ", c.hours, c.at)
		}
	}
}

func TestNextChange(t *testing.T) {
	const week = 14 * 24 * time.Hour
	known := equator{calendar{"2026-12-25": true, "2026-12-28": false}}
	for _, c := range []struct {
		hours, at string
		almanac   Almanac
		within    time.Duration
		want      string // "" for no change
		to        OpenState
	}{
		{"Mo-Fr 09:00-18:00", "2026-12-24 12:34", nil, week, "2026-12-24 18:00", Closed},
		{"Mo-Fr 09:00-18:00", "2026-12-25 18:00", nil, week, "2026-12-28 09:00", Open},
		{"Mo-Fr 09:00-18:00", "2026-12-25 18:00", nil, time.Hour, "", Closed},
		{"Mo-Fr 09:00-18:00", "2026-12-25 17:00", nil, time.Hour, "2026-12-25 18:00", Closed},
		{"Mo-Fr 09:00-18:00", "2026-12-25 17:00", nil, time.Hour - 1, "", Open},
		{"24/7", "2026-12-24 12:00", nil, week, "", Open},
		{"Jan 6 off", "2026-12-24 12:00", nil, week, "", Closed},
		{"24/7; Jan 6 off", "2026-12-24 12:00", nil, week, "2027-01-06 00:00", Closed},
		{"24/7; Jan 8 off", "2026-12-24 12:00", nil, week, "", Open},
		{"Mo-Su 09:00-24:00; Dec 25 00:00-24:00", "2026-12-24 12:00", nil, week, "2026-12-26 00:00", Closed},
		{"Mo-Fr 09:00-18:00; PH off", "2026-12-24 18:00", known, week, "2026-12-28 09:00", OpenUnknown},
		{"Mo-Fr 09:00-18:00; PH off", "2026-12-28 09:00", known, week, "2026-12-28 18:00", Closed},
		{"Th 20:00+", "2026-12-24 20:00", nil, week, "2026-12-25 00:00", OpenUnknown},
		{"Th 20:00+", "2026-12-25 00:00", nil, week, "2026-12-25 06:00", Closed},
		{"sunrise-sunset", "2026-12-24 12:00", known, week, "2026-12-24 18:00", Closed},
		// In New York the clock goes from 02:00 to 03:00 on March 8 and back from 02:00 to 01:00 on November 1.
		{"Su 01:00-02:30", "2026-03-08 01:30", nil, week, "2026-03-08 03:00", Closed},
		{"Su 02:30-04:00", "2026-03-08 01:30", nil, week, "2026-03-08 03:00", Open},
		{"Su 02:15-02:45", "2026-03-08 00:00", nil, week, "2026-03-15 02:15", Open},
		{"Su 01:30-04:00; Jan 1 off", "2026-11-01 00:30", nil, week, "2026-11-01 01:30", Open},
	} {
		h, err := ParseHours(c.hours)
		if err != nil {
			t.Errorf("ParseHours(%q): %v", c.hours, err)
			continue
		}
		next, to, ok := h.NextChange(at(t, c.at), c.almanac, c.within)
		if ok != (c.want != "") || to != c.to || ok && !next.Equal(at(t, c.want)) {
			t.Errorf("%q after %s: %s, %d, %v; want %s, %d", c.hours, c.at, next, to, ok, c.want, c.to)
		}
	}
}

// An hour that the clock repeats is open twice, and closed between.
func TestNextChangeRepeatedHour(t *testing.T) {
	for _, text := range []string{"Su 01:00-01:30", "Nov 1 01:00-01:30"} {
		h, err := ParseHours(text)
		if err != nil {
			t.Fatal(err)
		}
		now := at(t, "2026-11-01 00:00")
		for i, want := range []string{"01:00 EDT", "01:30 EDT", "01:00 EST", "01:30 EST"} {
			next, to, ok := h.NextChange(now, nil, time.Hour)
			if got := next.Format("15:04 MST"); !ok || got != want || (to == Open) != (i%2 == 0) {
				t.Errorf("%q: change %d is at %s, %v, to %d; want %s", text, i, got, ok, to, want)
			}
			now = next
		}
	}
}

// randomHours writes rules of all kinds.
func randomHours(rnd *rand.Rand) string {
	pick := func(from ...string) string { return from[rnd.IntN(len(from))] }
	span := func() string {
		from, to := rnd.IntN(24*4)*15, rnd.IntN(30*4)*15
		return fmt.Sprintf("%02d:%02d-%02d:%02d", from/60, from%60, to/60, to%60) + pick("", "", "", "+")
	}
	text := ""
	for i := range 1 + rnd.IntN(4) {
		if i > 0 {
			text += pick("; ", "; ", ", ", " || ")
		}
		text += pick("", "", "", "Mar-Oct ", "Nov 1-Mar 8 ", "easter ", "Mar Su[2]-Mar Su[2] +1 day ", "week 1-53/2 ")
		text += pick("Mo-Fr ", "Sa,Su ", "Su ", "Mo-Su ", "PH ", "Su,PH ", "SH Mo-Fr ", "Su[1,2] ", "PH -1 day ")
		text += pick(span(), span(), span()+","+span(), "17:00+", "sunrise-sunset", "22:00-sunrise")
		text += pick("", "", "", " off", " unknown", ` open "x"`)
	}
	return text
}

// NextChange agrees with a minute-by-minute walk, around clock changes of an hour and of half an hour.
func TestNextChangeAgainstWalk(t *testing.T) {
	rounds := 1500
	if testing.Short() {
		rounds = 150
	}
	var clocks []time.Time
	for name, days := range map[string][]string{
		"America/New_York":    {"2026-03-06", "2026-10-30", "2026-06-01"},
		"Australia/Lord_Howe": {"2026-04-03", "2026-10-02"},
		"Asia/Kathmandu":      {"2026-12-30"},
	} {
		loc, err := time.LoadLocation(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, day := range days {
			start, err := time.ParseInLocation(time.DateOnly, day, loc)
			if err != nil {
				t.Fatal(err)
			}
			clocks = append(clocks, start)
		}
	}
	for seed := range uint64(rounds) {
		rnd := rand.New(rand.NewPCG(seed, 2))
		text := randomHours(rnd)
		h, err := ParseHours(text)
		if err != nil {
			t.Fatalf("ParseHours(%q): %v", text, err)
		}
		start := clocks[rnd.IntN(len(clocks))]
		holidays := calendar{}
		for day := range 6 {
			if n := rnd.IntN(4); n < 2 {
				holidays[start.AddDate(0, 0, day).Format(time.DateOnly)] = n == 0
			}
		}
		almanac := []Almanac{nil, holidays, equator{holidays}}[rnd.IntN(3)]
		now := start.Add(time.Duration(rnd.IntN(48*3600)) * time.Second)
		within := time.Duration(rnd.IntN(72*3600)) * time.Second
		state := h.StateAt(now, almanac)
		walk := now.Truncate(time.Minute).Add(time.Minute)
		for !walk.After(now.Add(within)) && h.StateAt(walk, almanac) == state {
			walk = walk.Add(time.Minute)
		}
		want := !walk.After(now.Add(within))
		at, to, ok := h.NextChange(now, almanac, within)
		if ok != want || ok && (!at.Equal(walk) || to != h.StateAt(walk, almanac)) {
			t.Fatalf("seed %d: %q after %s within %s: %s, %d, %v; the walk finds %s, %v",
				seed, text, now, within, at, to, ok, walk, want)
		}
	}
}

func TestExact(t *testing.T) {
	for text, want := range map[string]bool{
		"Mo-Fr 09:00-18:00; PH off": true, "mon–fri: 9:00 - 18:00;": true, `Mo 10:00+ "x"; off`: true,
		"SH Mo-Fr 10:00-12:00":           true,
		"Apr-Oct sunrise-sunset || open": true, `"x": Mo 10:00-12:00, Tu 10:00-11:00`: true,
		"Mo-Fr 9-18": false, "Mo-Fr 9.00-18.00": false, "0900-1700": false, "Su 10:00": false,
		"Su PH 10:00-12:00":             false,
		"Mo 10:00-12:00 Tu 10:00-11:00": false, "Mo 10:00-12:00 14:00-16:00": false, "Mo 10:00-12:00;; Tu off": false,
		"Mo. 10:00-12:00": false, "Mo 10:00~12:00": false, "closed Mo": false, "Mo & Tu 10:00-12:00": false,
	} {
		h, err := ParseHours(text)
		if err != nil {
			t.Error(err)
		} else if h.Exact() != want {
			t.Errorf("%q is exact: %v", text, !want)
		}
	}
}

func TestAsksAlmanac(t *testing.T) {
	for text, want := range map[string]bool{
		"Mo-Fr 09:00-18:00": false, "Mo-Fr 09:00-18:00; Dec 25 off": false, "SH off": false,
		"Mo-Fr 09:00-18:00; PH off": true, "Mo-Fr,PH 09:00-18:00": true, "08:00-sunset": true,
	} {
		h, err := ParseHours(text)
		if err != nil {
			t.Fatal(err)
		}
		if got := h.AsksAlmanac(); got != want {
			t.Errorf("%q asks: %v", text, got)
		}
		if got, want := h.AsksSun(), strings.Contains(text, "sun"); got != want {
			t.Errorf("%q asks for the sun: %v", text, got)
		}
	}
}

func TestStateAndChangeDoNotAllocate(t *testing.T) {
	now, almanac := at(t, "2026-12-24 12:00"), Almanac(equator{})
	for _, text := range []string{
		"Mo-Fr 06:00-21:00; Sa-Su 07:00-20:00",
		"Mo-Fr 06:00-21:00; SH off; Dec 25 off; easter off; Sa[1] 08:00-dusk",
	} {
		h, err := ParseHours(text)
		if err != nil {
			t.Fatal(err)
		}
		if n := testing.AllocsPerRun(100, func() {
			h.StateAt(now, almanac)
			h.NextChange(now, almanac, 14*24*time.Hour)
		}); n != 0 {
			t.Errorf("%q: %v allocations", text, n)
		}
	}
}

func BenchmarkNextChange(b *testing.B) {
	now, almanac := at(b, "2024-06-12 15:04"), Almanac(noHoliday{})
	for name, text := range map[string]string{
		"week":     "Mo-Fr 06:00-21:00; Sa-Su 07:00-20:00",
		"holidays": "Mo-Fr 06:00-21:00; Sa 07:00-20:00; PH off",
		"dated":    "Mo-Fr 06:00-21:00; Sa-Su 07:00-20:00; Dec 24 08:00-12:00; Dec 25-26 off; Jan 1 off",
		"never":    "24/7; Dec 25 off",
		"worst":    strings.Repeat("PH 1:11-2:22 off;", MaxHoursBytes/17),
	} {
		b.Run(name, func(b *testing.B) {
			h, err := ParseHours(text)
			if err != nil {
				b.Fatal(err)
			}
			b.ReportAllocs()
			for b.Loop() {
				h.NextChange(now, almanac, 14*24*time.Hour)
			}
		})
	}
}
