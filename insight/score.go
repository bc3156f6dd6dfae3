package insight

import (
	"math"
	"sync"
	"time"

	"github.com/shortline/shortline"
)

// ScoredHorizons is the longest horizon that is scored, in hours.
const ScoredHorizons = scored

// Score is the forecast error at one horizon, in people, along with the errors of two naive forecasts.
type Score struct {
	// Horizon is in hours; 1 is the hour after the last one that was known.
	Horizon int
	// Count is the number of hours scored, with decay.
	Count float64
	// MAE is the mean absolute error of the served forecast. LastWeek is the error of "same hour last week", and Stays
	// is the error of "no change". They cover only the hours for which all three had a forecast.
	MAE, LastWeek, Stays float64
	// Covered is the share of hours that fell into the band.
	Covered float64
}

// Scores sums forecast errors over many stores. It is safe for concurrent use.
type Scores struct {
	mu   sync.Mutex
	at   time.Time // weights are relative to this time
	sums [scored]struct{ n, model, week, stays, covered float64 }
}

// scoreHalfLife is the age at which an hour counts half in the scores.
const scoreHalfLife = 7 * 24 * time.Hour

// Judge replays one store's history. For each hour in [from, now) and each horizon, it compares what happened with the
// forecast made from earlier hours only. It returns the number of comparisons.
func (s *Scores) Judge(rollups []shortline.Rollup, loc *time.Location, from, now time.Time) int {
	m := newModel(loc, now, from.Add(-bandPast))
	lengths := map[time.Time]float64{}
	compared := 0
	for _, r := range inOrder(rollups, now) {
		at, y := r.Hour.UTC(), float64(r.Sum)/float64(r.Samples)
		if !at.Before(from) && m.all.hours > 0 {
			compared += s.compare(m, at, y, lengths)
		}
		m.observe(&r)
		lengths[at] = y
	}
	return compared
}

func (s *Scores) compare(m *Model, at time.Time, y float64, lengths map[time.Time]float64) (compared int) {
	week, known := lengths[at.Add(-7*24*time.Hour)]
	if !known {
		return 0
	}
	gap := int(at.Sub(m.last) / time.Hour)
	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.weightLocked(at)
	for k := range scored {
		stays, known := lengths[at.Add(-time.Duration(k+1)*time.Hour)]
		if gap > scored || !known {
			continue
		}
		p := m.pending[k][gap-1]
		if !p.ok {
			continue
		}
		band := &m.bands[k]
		sum := &s.sums[k]
		sum.n += w
		sum.model += w * math.Abs(y-p.length)
		sum.week += w * math.Abs(y-week)
		sum.stays += w * math.Abs(y-stays)
		if y >= p.length+band.low*p.scale && y <= p.length+band.high*p.scale {
			sum.covered += w
		}
		compared++
	}
	return compared
}

// weightLocked is the weight of an hour at t; s.mu is held.
func (s *Scores) weightLocked(t time.Time) float64 {
	if s.at.IsZero() {
		s.at = t
	}
	if age := t.Sub(s.at); age > 10*scoreHalfLife { // rebase before the weights grow too large
		f := math.Exp2(-float64(age) / float64(scoreHalfLife))
		for k := range s.sums {
			sum := &s.sums[k]
			sum.n, sum.model, sum.week, sum.stays, sum.covered =
				sum.n*f, sum.model*f, sum.week*f, sum.stays*f, sum.covered*f
		}
		s.at = t
	}
	return math.Exp2(float64(t.Sub(s.at)) / float64(scoreHalfLife))
}

// All returns the score of every horizon for which there is one, as of now.
func (s *Scores) All(now time.Time) []Score {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []Score
	for k, sum := range s.sums {
		if sum.n == 0 {
			continue
		}
		out = append(out, Score{Horizon: k + 1, Count: sum.n / s.weightLocked(now), MAE: sum.model / sum.n,
			LastWeek: sum.week / sum.n, Stays: sum.stays / sum.n, Covered: sum.covered / sum.n})
	}
	return out
}
