// Package insight derives a store's usual and future queue from its history. It provides a profile of the week's 168
// hours, forecasts with a band, and scores for those forecasts.
//
// Nothing is computed over all stores at once. Everything is a function of one store's hourly rollups, and takes well
// under a millisecond. Hours of the week are in the store's local time, also across daylight saving changes and in
// zones with half-hour offsets. The package knows no database and no HTTP.
package insight

import "time"

// HoursPerWeek is the number of slots of a profile: 0 is Monday from 00:00 to 01:00 on the store's clock.
const HoursPerWeek = 7 * 24

// Slot is an hour of the week, 0 to HoursPerWeek-1.
type Slot uint8

// SlotAt returns the hour of the week at t, in the local time of loc.
func SlotAt(t time.Time, loc *time.Location) Slot { return wallAt(t, loc).slot() }

// wall is a local time in seconds since a Monday long ago, so that it is never negative.
type wall uint64

func wallAt(t time.Time, loc *time.Location) wall {
	_, offset := t.In(loc).Zone()
	const monday = 3*24*3600 + 200_000*HoursPerWeek*3600 // seconds before the Unix epoch, a Thursday
	return wall(t.Unix() + int64(offset) + monday)
}

func (w wall) slot() Slot { return Slot(w / 3600 % HoursPerWeek) }

// Day is 0 for Monday to 6 for Sunday.
func (s Slot) Day() int { return int(s) / 24 }

// Hour is 0 to 23.
func (s Slot) Hour() int { return int(s) % 24 }

// quarters is the number of parts into which a UTC hour is cut to find its slots. In all zones in use, offsets and
// clock changes are multiples of 15 minutes.
const quarters = 4

// span is the part of the week that a UTC hour covers: n slots, in order, with shares that add up to 1. Most hours
// cover one slot. They cover two in zones with half-hour offsets, and when the clock changes.
type span struct {
	slots  [quarters]Slot
	shares [quarters]float64
	n      int
	middle Slot // at half past
}

// spanOf is the span of the hour from t.
func spanOf(t time.Time, loc *time.Location) (c span) {
	for i := range quarters {
		s := SlotAt(t.Add(time.Duration(i)*time.Hour/quarters), loc)
		if c.n == 0 || c.slots[c.n-1] != s {
			c.slots[c.n] = s
			c.n++
		}
		c.shares[c.n-1] += 1.0 / quarters
		if i == quarters/2 {
			c.middle = s
		}
	}
	return c
}
