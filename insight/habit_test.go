package insight

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/shortline/shortline"
)

// Silence means no change if a store reports every event. It means nothing if the store reports periodically.
func TestSilenceOfThoseWhoReportEvents(t *testing.T) {
	r, now := rand.New(rand.NewPCG(3, 4)), time.Date(2026, 3, 2, 17, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		name    string
		reports func(hour int) int
		quiet   bool
	}{
		{"every 5 minutes", func(int) int { return 12 }, false},
		{"every 15 minutes, sometimes forgotten", func(int) int { return 1 + r.IntN(4) }, false},
		{"each event, most at noon",
			func(hour int) int { return 1 + poisson(r, 30*math.Exp(-float64((hour-12)*(hour-12))/8)) }, true},
	} {
		var past []shortline.Rollup
		for at := now.Add(-28 * 24 * time.Hour); at.Before(now); at = at.Add(time.Hour) {
			if h := at.Hour(); h >= 8 && h < 20 {
				n := c.reports(h)
				past = append(past, shortline.Rollup{Hour: at, Samples: n, Sum: int64(5 * n), SumSq: int64(25 * n)})
			}
		}
		habit, ok := NewHabit(past, time.UTC, now)
		if !ok || (habit.quiet() > 0) != c.quiet {
			t.Errorf("%s: %v, %v of silence say that nothing happened", c.name, ok, habit.quiet())
		}
		e := habit.Expect(&Report{Length: 0, At: now.Add(-10 * time.Minute)}, now, time.UTC)
		if (e.Basis == ReportAlone) != c.quiet || (e.Length == 0) != c.quiet {
			t.Errorf("%s: ten minutes after nobody was there %+v is expected", c.name, e)
		}
	}
}
