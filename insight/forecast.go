package insight

import (
	"math"
	"slices"
	"time"

	"github.com/shortline/shortline"
)

// MaxHorizon is how many hours ahead a forecast reaches.
const MaxHorizon = 48

// scored is the longest horizon whose errors are tracked. Longer horizons reuse its errors.
const scored = 12

// These are the weights of the priors, in hours of evidence. The prior of an hour of the week is the same hour on all
// working days (or weekends). The prior of that is the same hour on all days, whose prior is the store's mean.
const (
	priorSlot, priorDayHour, priorHour = 0.5, 1, 2
	// priorPersistence is the prior share of a deviation that is left an hour later. Its weight is in hours.
	priorPersistence, priorPersistenceWeight = 0.7, 48
	// priorKept is the same for the deviation of a single report. priorKeptHours is its weight.
	priorKept, priorKeptHours = 0.3, 48
	// newest is the weight of the newest hour in the deviation. The rest is carried over from earlier hours.
	newest = 0.65
	// priorSpread is the band's half width before any errors are known, in units of sqrt(expected length + 1).
	// slowest is the band's smallest step size, as a share of its width. The first steps are larger.
	priorSpread = 1.6
	slowest     = 0.05
	leastBand   = 0.1
	// bandPast is how much history determines the band's width.
	bandPast = 4 * 7 * 24 * time.Hour
)

// Forecast is what is expected of one hour.
type Forecast struct {
	// At is the beginning of the hour.
	At time.Time
	// Length is the expected mean length. Low and High enclose it, and should contain four hours out of five.
	Length, Low, High float64
	// Hours is how often this hour of the week was seen. If it is 0, the forecast is based on other hours.
	Hours int

	band band
}

// Around returns the forecast with another length, and moves the band with it. A caller that has the store's Habit
// passes its estimate for the middle of the hour, so that all responses agree.
func (f Forecast) Around(length float64) Forecast {
	scale := math.Sqrt(length + 1)
	f.Length, f.Low, f.High = length, max(0, length+f.band.low*scale), length+f.band.high*scale
	return f
}

// Model describes one store's queue, based on the hours that it has observed. The zero value is unusable: call
// NewModel.
//
// The expected length of an hour has two parts. The first is the profile by hour of the week, which is shrunk towards
// the hour of the day while there is little data. The second is the recent deviation from that profile, which decays
// hourly at the rate seen so far (a first-order autoregression of the residuals with a shrunk coefficient). This sum is
// served until there is enough data for a Habit. After that, the Habit's estimate is served.
//
// The band around the served value comes from past errors at the same horizon. Each error belongs to a forecast that
// was made before its hour was seen. Errors are measured in units of sqrt(expected length + 1), because counts vary by
// about the square root of their mean.
type Model struct {
	loc  *time.Location
	base time.Time // weights are relative to this time; see growth

	slots    [HoursPerWeek]level
	dayHours [2][24]level // working days, weekends
	hours    [24]level
	all      level

	last      time.Time // the newest hour observed; zero: none
	deviation float64   // how the queue differs from the usual at last
	lag       struct{ product, square float64 }
	samples   struct{ sum, square float64 } // by hour

	// before is the newest hour's deviation from the usual: the mean and the mean square over its reports. after sums
	// how such deviations carried into the next hour.
	before struct{ mean, square float64 }
	after  struct{ hours, product, square float64 }

	told    Habit                      // the habit on the day of last
	from    time.Time                  // forecast errors are tracked from this time on
	ahead   [scored]span               // of the hours after last
	pending [scored][scored]prediction // pending[k-1][i]: made k hours ahead, for the hour i+1 hours after last
	bands   [scored]band
}

// level is a mean. Instead of letting old weights shrink, new ones grow with time.
type level struct {
	weight, sum float64
	hours       int
}

func (l *level) add(y, w float64) {
	l.weight += w
	l.sum += w * y
	l.hours++
}

// towards returns the level shrunk towards prior. strength is the prior's weight.
func (l *level) towards(prior, strength float64) float64 {
	return (l.sum + strength*prior) / (l.weight + strength)
}

// growth is the weight of an hour that is observed at t.
func (m *Model) growth(t time.Time) float64 {
	return math.Exp2(float64(t.Sub(m.base)) / float64(HalfLife))
}

// prediction is a forecast of an hour's length. scale is the unit of its error.
type prediction struct {
	length, scale float64
	ok            bool
}

// band tracks the 10 % and 90 % quantiles of a prediction's errors, in units of its scale. After each error, both
// bounds take a subgradient step on the pinball loss. In the long run, one error in ten then falls beyond each bound.
// This holds for any distribution, even a changing one (Gibbs and Candès, Adaptive Conformal Inference, 2021).
type band struct {
	low, high float64
	n         int
}

func newBand(k int) band {
	half := priorSpread * math.Sqrt(1+0.1*float64(k))
	return band{low: -half, high: half}
}

func (b *band) add(e float64) {
	b.n++
	step := (b.high - b.low) * max(slowest, 1/float64(b.n+10))
	if e > b.high {
		b.high += step * 0.9
	} else {
		b.high -= step * 0.1
	}
	if e < b.low {
		b.low -= step * 0.9
	} else {
		b.low += step * 0.1
	}
	b.low, b.high = min(b.low, -leastBand), max(b.high, leastBand) // a constant queue may still change
}

// NewModel builds a model from the rollups before the hour of now, in time order. It ignores invalid rollups.
func NewModel(rollups []shortline.Rollup, loc *time.Location, now time.Time) *Model {
	m := newModel(loc, now, now.Add(-bandPast))
	for _, r := range inOrder(rollups, now) {
		m.observe(&r)
	}
	return m
}

func newModel(loc *time.Location, now, from time.Time) *Model {
	m := &Model{loc: loc, base: now, from: from}
	for k := range m.bands {
		m.bands[k] = newBand(k)
	}
	return m
}

// inOrder returns the valid rollups before the hour of now, sorted, with one for each hour.
func inOrder(rollups []shortline.Rollup, now time.Time) []shortline.Rollup {
	current := now.Truncate(time.Hour)
	out := make([]shortline.Rollup, 0, len(rollups))
	for _, r := range rollups {
		if sound(r) && r.Hour.Before(current) {
			out = append(out, r)
		}
	}
	slices.SortFunc(out, func(a, b shortline.Rollup) int { return a.Hour.Compare(b.Hour) })
	return slices.CompactFunc(out, func(a, b shortline.Rollup) bool { return a.Hour.Equal(b.Hour) })
}

// usual returns the profile's mean length for a span. g is the current weight of one hour (see growth).
func (m *Model) usual(c *span, g float64) (length float64) {
	overall := m.all.towards(0, 1e-9*g)
	for i := range c.n {
		s := c.slots[i]
		hour := m.hours[s.Hour()].towards(overall, priorHour*g)
		dayHour := m.dayHours[weekend(s)][s.Hour()].towards(hour, priorDayHour*g)
		length += c.shares[i] * m.slots[s].towards(dayHour, priorSlot*g)
	}
	return length
}

func weekend(s Slot) int {
	if s.Day() >= 5 {
		return 1
	}
	return 0
}

// persistence is the share of a deviation that is left an hour later.
func (m *Model) persistence() float64 {
	unit := 1 + m.all.towards(0, 1e-9) // the size of a squared deviation that counts as an hour of evidence
	rho := (m.lag.product + priorPersistence*priorPersistenceWeight*unit) / (m.lag.square + priorPersistenceWeight*unit)
	return min(max(rho, 0), 0.97)
}

// kept is how much of a single report's difference from the usual is left in the mean of the next hour.
func (m *Model) kept() float64 {
	a := &m.after
	share := a.product / max(a.square, 1e-9)
	return min(max((a.hours*share+priorKeptHours*priorKept)/(a.hours+priorKeptHours), 0), 1)
}

// observe adds an hour, which must be later than all previous ones.
func (m *Model) observe(r *shortline.Rollup) {
	at, n := r.Hour, float64(r.Samples)
	y, g := float64(r.Sum)/n, m.growth(at)
	gap, c := 1, spanOf(at, m.loc)
	if m.all.hours > 0 {
		gap = int(at.Sub(m.last) / time.Hour)
		usual := m.usual(&c, g)
		residual := y - usual
		if gap == 1 {
			const forget = 1 - 1.0/(8*7*24) // remembers about eight weeks
			m.after.hours = m.after.hours*forget + 1
			m.after.product = m.after.product*forget + residual*m.before.mean
			m.after.square = m.after.square*forget + m.before.square
			m.lag.product = m.lag.product*forget + residual*m.deviation
			m.lag.square = m.lag.square*forget + m.deviation*m.deviation
		}
		m.deviation = newest*residual + (1-newest)*m.deviation*math.Pow(m.persistence(), float64(gap))
		m.before.mean, m.before.square = residual, residual*residual+max(0, float64(r.SumSq)/n-y*y)
	}
	for i := range c.n {
		s, w := c.slots[i], g*c.shares[i]
		m.slots[s].add(y, w)
		m.dayHours[weekend(s)][s.Hour()].add(y, w)
		m.hours[s.Hour()].add(y, w)
	}
	m.all.add(y, g)
	m.samples.sum += n
	m.samples.square += n * n
	m.last = at
	if at.Before(m.from) {
		return
	}
	m.note(gap, y)
	if m.told.Day() != Day(at) {
		m.told, _ = m.habit(at)
	}
	m.expect(gap, g, y, c.middle)
}

// note compares an hour's mean length y with its forecasts. The hour is gap hours after the previous one.
func (m *Model) note(gap int, y float64) {
	for k := range scored {
		row := &m.pending[k]
		if i := gap - 1; i < scored && row[i].ok {
			m.bands[k].add((y - row[i].length) / row[i].scale)
		}
		n := copy(row[:], row[min(gap, scored):])
		clear(row[n:])
	}
}

// expect records the forecasts for the hours after m.last, for note to check later. It treats that hour's mean length y
// as a report from the middle of the hour.
func (m *Model) expect(gap int, g, y float64, then Slot) {
	n := 0
	if m.ahead[0].n > 0 {
		n = copy(m.ahead[:], m.ahead[min(gap, scored):])
	}
	for ; n < scored; n++ {
		m.ahead[n] = spanOf(m.last.Add(time.Duration(n+1)*time.Hour), m.loc)
	}
	rho, keep := m.persistence(), 1.0
	for k := range scored {
		keep *= rho
		var length float64
		if m.told.Known() {
			length = m.told.expect(y, time.Duration(k+1)*time.Hour, m.ahead[k].middle, then).Length
		} else {
			length = max(0, m.usual(&m.ahead[k], g)+m.deviation*keep)
		}
		m.pending[k][k] = prediction{length, math.Sqrt(length + 1), true}
	}
}

// Live is the latest known state of a queue, within the current hour.
type Live struct {
	Length float64
	At     time.Time
}

// fresh reports whether l is within an hour of now.
func (l *Live) fresh(now time.Time) bool { return now.Sub(l.At).Abs() <= time.Hour }

// Forecast predicts the n hours after the hour of now, up to MaxHorizon. If live is not nil and at most an hour old, it
// shows today's current deviation from the usual. ok is false if the model has observed nothing.
func (m *Model) Forecast(now time.Time, live *Live, n int) (out []Forecast, ok bool) {
	if m.all.hours == 0 {
		return nil, false
	}
	current := now.UTC().Truncate(time.Hour)
	g, rho := m.growth(current), m.persistence()
	base, deviation := m.last, m.deviation
	if live != nil && live.fresh(now) {
		c := spanOf(current, m.loc)
		gap := max(0, current.Sub(base).Hours())
		deviation = newest*(live.Length-m.usual(&c, g)) + (1-newest)*deviation*math.Pow(rho, gap)
		base = current
	}
	for i := 1; i <= min(n, MaxHorizon); i++ {
		at := current.Add(time.Duration(i) * time.Hour)
		k, c := max(1, int(at.Sub(base)/time.Hour)), spanOf(at, m.loc)
		f := Forecast{At: at, Hours: m.slots[c.slots[0]].hours, band: m.bands[min(k, scored)-1]}
		out = append(out, f.Around(max(0, m.usual(&c, g)+deviation*math.Pow(rho, float64(k)))))
	}
	return out, true
}

// Observed is how many hours the model has seen.
func (m *Model) Observed() int { return m.all.hours }
