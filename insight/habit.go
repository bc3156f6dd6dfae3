package insight

import (
	"math"
	"time"

	"github.com/shortline/shortline"
)

// Habit summarizes what is usual at a store. It is so small that every node keeps one for every store. It holds the
// line's length by hour for working days and weekends, how the days differ, how often reports arrive, and how long a
// deviation lasts. The zero value means unknown. The bytes are stored and sent as they are:
//
//	0      the day on which it was made (see Day); 0 means unknown
//	1      the gap between reports if every event is reported (see quiet); 255 means periodic reports
//	2-3    the peak length, as the upper half of a float32
//	4-27   half a byte for each of the 24 hours of working days, then of weekends: the square root of the length's
//	       share of the peak; 15 means never seen
//	28-31  half a byte for each day from Monday: how busy it is relative to others of its kind (see busyOf); the
//	       last half byte is the value of kept
type Habit [32]byte

const (
	// habitHours is how many observed hours a habit needs. Fewer would only show one day's noise.
	habitHours = 12
	// unseen stands for an hour without reports, topShape for the greatest length.
	unseen, topShape = 15, 14
	// halfDays is the index of the first day's half byte. halfKept is the index of the half byte for kept.
	halfDays, halfKept = 48, 55
	leastGap           = 5 * time.Second
	// unevenHours detects stores that report every event. The variance of their hourly report counts is more than this
	// many times that of random arrivals.
	unevenHours = 2
)

// These tables decode half bytes.
var (
	shapeOf = halfBytes(func(n float64) float64 { return n * n / (topShape * topShape) })
	busyOf  = halfBytes(func(n float64) float64 { return math.Exp2((n - 8) / 4) })
)

func halfBytes(value func(n float64) float64) (table [16]float32) {
	for n := range table {
		table[n] = float32(value(float64(n)))
	}
	return table
}

// nearestHalf is the half byte, up to most, whose value is nearest to v.
func nearestHalf(table *[16]float32, most int, v float64) byte {
	best := 0
	for n := 1; n <= most; n++ {
		if math.Abs(float64(table[n])-v) < math.Abs(float64(table[best])-v) {
			best = n
		}
	}
	return byte(best)
}

func (h *Habit) half(i uint8) byte { return h[4+i/2] >> (i % 2 * 4) & 15 }

func (h *Habit) setHalf(i uint8, n byte) { h[4+i/2] |= n << (i % 2 * 4) }

// Known tells whether h knows anything.
func (h *Habit) Known() bool { return h != nil && h[0] != 0 }

// Day numbers the days (UTC) from 1 to 255, and then wraps around.
func Day(t time.Time) byte { return byte(t.Unix()/(24*3600)%255 + 1) }

// Day returns the day on which the habit was made.
func (h *Habit) Day() byte { return h[0] }

// quiet returns how long silence means that nothing has changed. It is a few times the usual gap if the store reports
// every event, and otherwise 0.
func (h *Habit) quiet() time.Duration {
	if h[1] > 15 {
		return 0
	}
	return quietGaps * leastGap << h[1]
}

// kept is how much of a report's difference from the usual is left an hour later.
func (h *Habit) kept() float64 { return float64(h.half(halfKept)) / 15 }

// seen is the mean length in an hour of the week; ok is false where that hour was never seen on such days.
func (h *Habit) seen(s Slot) (length float64, ok bool) {
	at := &halvesOf[s]
	shape := h.half(at.hour)
	return h.peak() * float64(shapeOf[shape]*busyOf[h.half(at.day)]), shape != unseen
}

func (h *Habit) peak() float64 {
	return float64(math.Float32frombits(uint32(h[2])<<24 | uint32(h[3])<<16))
}

// halvesOf has the indexes of the half bytes for each hour of the week.
var halvesOf = func() (at [HoursPerWeek]struct{ hour, day uint8 }) {
	for s := range Slot(HoursPerWeek) {
		at[s].hour, at[s].day = uint8(weekend(s)*24+s.Hour()), uint8(halfDays+s.Day())
	}
	return at
}()

// Usual returns the mean length in an hour of the week. If that hour was never seen on such days, it returns the mean
// of all hours that were seen.
func (h *Habit) Usual(s Slot) (length float64, seen bool) {
	if !h.Known() {
		return 0, false
	}
	if length, seen = h.seen(s); seen {
		return length, true
	}
	var hours, sum float32
	for i := range uint8(halfDays) {
		if shape := h.half(i); shape != unseen {
			sum += shapeOf[shape]
			hours++
		}
	}
	return h.peak() * float64(sum/max(hours, 1)), false
}

// NewHabit builds the habit of a store in zone loc from its rollups before now. ok is false if there are too few.
func NewHabit(rollups []shortline.Rollup, loc *time.Location, now time.Time) (h Habit, ok bool) {
	m := newModel(loc, now, now)
	for _, r := range inOrder(rollups, now) {
		m.observe(&r)
	}
	return m.habit(now)
}

func (m *Model) habit(now time.Time) (h Habit, ok bool) {
	if m.all.hours < habitHours {
		return h, false
	}
	// The number of events varies by hour, as the number of people does. Periodic reports are spread evenly.
	hours := float64(m.all.hours)
	mean := m.samples.sum / hours
	if h[1] = 255; m.samples.square/hours-mean*mean > unevenHours*mean {
		h[1] = byte(min(max(math.Ceil(math.Log2(3600/mean/leastGap.Seconds())), 0), 15))
	}
	h[0] = Day(now)
	h.setWeek(m)
	h.setHalf(halfKept, byte(math.Round(15*m.kept())))
	return h, true
}

// setWeek encodes a model's week: one curve for working days, one for weekends, and how busy each day is.
func (h *Habit) setWeek(m *Model) {
	var busy [7]float64
	var curve [2][24]float64
	peak, g := 0.0, m.growth(m.last)
	for kind, days := range [2][]int{{0, 1, 2, 3, 4}, {5, 6}} {
		total := 1e-9
		for hour := range 24 {
			if m.dayHours[kind][hour].hours == 0 {
				continue
			}
			for _, day := range days {
				length := m.usual(&span{
					slots: [quarters]Slot{Slot(day*24 + hour)}, shares: [quarters]float64{1}, n: 1,
				}, g)
				busy[day] += length
				total += length
				curve[kind][hour] += length / float64(len(days))
			}
			peak = max(peak, curve[kind][hour])
		}
		for _, day := range days {
			h.setHalf(uint8(halfDays+day), nearestHalf(&busyOf, 15, busy[day]*float64(len(days))/total))
		}
	}
	bits := math.Float32bits(float32(peak)) + 1<<15 // rounds to the upper half
	h[2], h[3] = byte(bits>>24), byte(bits>>16)
	for kind := range curve {
		for hour, length := range curve[kind] {
			shape := byte(unseen)
			if m.dayHours[kind][hour].hours > 0 {
				shape = nearestHalf(&shapeOf, topShape, length/max(peak, 1e-9))
			}
			h.setHalf(uint8(kind*24+hour), shape)
		}
	}
}
