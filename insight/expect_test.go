package insight

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/shortline/shortline"
)

// ahead sums the forecast errors for each horizon.
type ahead [scored]struct{ hours, told, forgetful, model float64 }

// add scores a series from its fifth week on. It also scores a habit that forgets how busy the day is.
func (a *ahead) add(series []shortline.Rollup, loc *time.Location) {
	lengths := map[time.Time]float64{}
	for _, r := range series {
		lengths[r.Hour] = float64(r.Sum) / float64(r.Samples)
	}
	from := series[0].Hour.Add(4 * 7 * 24 * time.Hour)
	m := newModel(loc, series[len(series)-1].Hour, from)
	for _, r := range series {
		if m.observe(&r); r.Hour.Before(from) {
			continue
		}
		told, _ := m.habit(r.Hour)
		forgetful := told
		forgetful[31] &= 15
		report := &Report{Length: lengths[r.Hour], At: r.Hour.Add(time.Hour / 2)}
		model, _ := m.Forecast(r.Hour, nil, scored)
		for k, f := range model {
			came, ok := lengths[f.At]
			if !ok {
				continue
			}
			middle, e := f.At.Add(time.Hour/2), &a[k]
			e.hours++
			e.told += math.Abs(told.Expect(report, middle, loc).Length - came)
			e.forgetful += math.Abs(forgetful.Expect(report, middle, loc).Length - came)
			e.model += math.Abs(f.Length - came)
		}
	}
}

// A 32-byte habit predicts the next hours nearly as well as the full history does.
func TestExpectHoursAhead(t *testing.T) {
	loc, r, start := load(t, "America/New_York"), rand.New(rand.NewPCG(1, 2)),
		time.Date(2026, 1, 5, 0, 0, 0, 0, time.UTC)
	all := map[string]*ahead{"simulated": {}}
	for range 10 {
		all["simulated"].add(simulated(r, loc, start, 16), loc)
	}
	for airport, series := range departures(t) {
		all[airport] = &ahead{}
		all[airport].add(series, time.UTC)
	}
	for name, a := range all {
		for _, k := range []int{1, 2, 3, 6, 12} {
			e := a[k-1]
			t.Logf("%s, %2d h: error %.2f, without what is kept %.2f, the model alone %.2f",
				name, k, e.told/e.hours, e.forgetful/e.hours, e.model/e.hours)
			if e.told > 1.16*e.model {
				t.Errorf("%s, %d h: what is told is clearly worse than the model", name, k)
			}
			if name == "simulated" && k <= 6 && e.forgetful < 1.16*e.model {
				t.Errorf("%s, %d h: nobody notices that it is forgotten how busy the day is", name, k)
			}
		}
	}
}

// A report above the usual length makes the rest of the day busier. The effect fades by the hour and is gone the next
// day. If hours are uncorrelated, it fades quickly.
func TestBusyDaysStayBusy(t *testing.T) {
	start := time.Date(2026, 1, 5, 0, 0, 0, 0, time.UTC)
	random := rand.New(rand.NewPCG(3, 4))
	var steady, restless []shortline.Rollup
	for h := range 8 * HoursPerWeek {
		at, level := start.Add(time.Duration(h)*time.Hour), int64(5+10*(h/24*7%3)) // the same all day
		steady = append(steady, shortline.Rollup{Hour: at, Samples: 4, Sum: 4 * level, SumSq: 4 * level * level})
		level = int64(random.IntN(30))
		restless = append(restless, shortline.Rollup{Hour: at, Samples: 4, Sum: 4 * level, SumSq: 4 * level * level})
	}
	nine := start.Add(8*7*24*time.Hour + 9*time.Hour)
	for _, c := range []struct {
		name        string
		past        []shortline.Rollup
		least, most float64 // share of the difference that is left after three hours
	}{{"steady", steady, 0.5, 1}, {"restless", restless, 0, 0.1}} {
		h, _ := NewHabit(c.past, time.UTC, nine)
		more := func(later time.Duration) float64 {
			e := h.Expect(&Report{Length: 40, At: nine}, nine.Add(later), time.UTC)
			return (e.Length - e.Usual) / (40 - e.Usual)
		}
		if left := more(3 * time.Hour); left < c.least || left > c.most {
			t.Errorf("%s: after three hours %.2f of a difference are left", c.name, left)
		}
		for later := time.Hour; later < 13*time.Hour; later += time.Hour {
			if more(later+time.Hour) > more(later)+0.01 {
				t.Errorf("%s: %v later the day is busier than before", c.name, later+time.Hour)
			}
		}
		if left := more(24 * time.Hour); math.Abs(left) > 1e-3 {
			t.Errorf("%s: %.3f are left a day later", c.name, left)
		}
	}
}

// Bands and scores use the served forecast, which is Expect for the middle of the hour.
func TestModelReplaysWhatIsTold(t *testing.T) {
	for _, zone := range []string{"America/New_York", "Asia/Kolkata"} {
		loc, start := load(t, zone), time.Date(2026, 4, 6, 0, 0, 0, 0, time.UTC)
		past := simulated(rand.New(rand.NewPCG(5, 6)), loc, start, 5)
		last := past[len(past)-1]
		m := NewModel(past, loc, last.Hour.Add(time.Hour))
		report := &Report{Length: float64(last.Sum) / float64(last.Samples), At: last.Hour.Add(time.Hour / 2)}
		for k := range scored {
			at := report.At.Add(time.Duration(k+1) * time.Hour)
			if got, want := m.pending[k][k].length, m.told.Expect(report, at, loc).Length; !m.told.Known() ||
				got != want {
				t.Errorf("%s, %d h ahead: %v people, Expect says %v", zone, k+1, got, want)
			}
		}
	}
}

// In an hour that never had a report, an old report is the best evidence, but the result is uncertain.
func TestHoursNeverReported(t *testing.T) {
	monday := time.Date(2026, 1, 5, 0, 0, 0, 0, time.UTC)
	var mornings []shortline.Rollup
	for h := range 3 * HoursPerWeek {
		if h%24 >= 7 && h%24 <= 12 {
			mornings = append(mornings,
				shortline.Rollup{Hour: monday.Add(time.Duration(h) * time.Hour), Samples: 4, Sum: 16, SumSq: 64})
		}
	}
	now := monday.Add(3*7*24*time.Hour + 11*time.Hour)
	h, _ := NewHabit(mornings, time.UTC, now)
	for _, c := range []struct {
		name        string
		reported    time.Time
		seen        bool
		least, most float64
	}{{"afternoon", now.Add(3 * time.Hour), false, 6, 10}, {"morning", now, true, 4, 6}} {
		e := h.Expect(&Report{Length: 12, At: c.reported.Add(-time.Hour)}, c.reported, time.UTC)
		if e.Seen != c.seen || e.Length < c.least || e.Length > c.most ||
			e.Var < 0.8*scatter*(e.Length+e.Length*e.Length) {
			t.Errorf("%s, an hour after 12 people were reported, where 4 are usual: %+v", c.name, e)
		}
	}
}

func TestSteps(t *testing.T) {
	for age := time.Duration(0); age < 30*time.Hour; age += 7 * time.Second {
		middle, next := step(age)
		i := 0
		for i < len(steps) && steps[i] <= age {
			i++
		}
		switch {
		case i == 0 && middle == 0 && next == steps[0]:
		case i == len(steps) && middle == steps[i-1] && next == 0:
		case i > 0 && i < len(steps) && middle == (steps[i-1]+steps[i])/2 && next == steps[i]:
		default:
			t.Fatalf("%v is in the step around %v until %v", age, middle, next)
		}
	}
}

func BenchmarkExpect(b *testing.B) {
	start := time.Date(2026, 1, 5, 0, 0, 0, 0, time.UTC)
	loc := load(b, "America/New_York")
	now := start.Add(8*7*24*time.Hour + 15*time.Hour)
	h, _ := NewHabit(simulated(rand.New(rand.NewPCG(3, 4)), loc, start, 8), loc, now)
	reports := make([]Report, 256)
	for i := range reports {
		reports[i] = Report{Length: float64(i % 12), At: now.Add(-time.Duration(i) * time.Minute)}
	}
	for i := 0; b.Loop(); i++ {
		h.Expect(&reports[i%len(reports)], now, loc)
	}
}
