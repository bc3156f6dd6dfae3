package insight

import (
	"math"
	"time"
)

// Outlook summarizes a Model in less than a kilobyte: the usual length in each hour of the week, and the recent
// deviation. It is immutable.
//
// Deprecated: nodes use Habit, which is smaller and the same on every node.
type Outlook struct {
	loc   *time.Location
	week  [HoursPerWeek]float32 // expected mean length
	known [HoursPerWeek]bool    // whether the hour itself was seen

	last           time.Time
	deviation, rho float64
}

// Outlook is nil where the model has observed nothing.
func (m *Model) Outlook() *Outlook {
	if m.all.hours == 0 {
		return nil
	}
	o := &Outlook{loc: m.loc, last: m.last, deviation: m.deviation, rho: m.persistence()}
	g := m.growth(m.last)
	for s := range o.week {
		o.week[s] = float32(m.usual(&span{slots: [quarters]Slot{Slot(s)}, shares: [quarters]float64{1}, n: 1}, g))
		o.known[s] = m.slots[s].hours > 0
	}
	return o
}

// Usual returns the usual mean length in t's hour of the week. ok is false if that hour was never seen.
func (o *Outlook) Usual(t time.Time) (length float64, ok bool) {
	if o == nil {
		return 0, false
	}
	s := SlotAt(t, o.loc)
	return float64(o.week[s]), o.known[s]
}

// At returns the length that a Model would forecast for t: the usual length plus what is left of today's deviation.
// live and now are as in Model.Forecast. ok is false if o is nil.
func (o *Outlook) At(t, now time.Time, live *Live) (length float64, ok bool) {
	if o == nil {
		return 0, false
	}
	base, deviation := o.last.Add(time.Hour/2), o.deviation // an hour's mean is dated at its middle
	if live != nil && live.fresh(now) {
		gap := max(0, now.Sub(base).Hours())
		deviation = newest*(live.Length-float64(o.week[SlotAt(now, o.loc)])) + (1-newest)*deviation*math.Pow(o.rho, gap)
		base = now
	}
	ahead := max(0, t.Sub(base).Hours())
	return max(0, float64(o.week[SlotAt(t, o.loc)])+deviation*math.Pow(o.rho, ahead)), true
}
