package shortline

import "time"

// OpenState says whether a store is open at a moment, or that this is unknown.
type OpenState uint8

// The states of a store.
const (
	OpenUnknown OpenState = iota
	Closed
	Open
)

// Almanac provides the facts about a store's location that opening hours need, apart from the time zone. With a nil
// Almanac they are all unknown.
type Almanac interface {
	// Holiday reports whether a day is a public holiday there. known is false if there is no data.
	Holiday(year int, month time.Month, day int) (holiday, known bool)
}

// Sun is an optional interface of an Almanac. Hours such as "sunrise-sunset" need it.
type Sun interface {
	// SunTimes returns dawn, sunrise, sunset and dusk of a day, in minutes after midnight on the store's clock. known
	// is false if there is no data, or if the sun does not rise or set.
	SunTimes(year int, month time.Month, day int) (minutes [4]int, known bool)
}

// StateAt returns the store's state at t. t must be in the store's time zone, because only its wall clock counts. An
// hour that a clock change repeats has the same states both times, and a skipped hour never occurs. A span includes its
// start and excludes its end. StateAt does not allocate.
func (h *Hours) StateAt(t time.Time, a Almanac) OpenState {
	_, offset := t.Zone()
	wall := t.Unix() + int64(offset)
	if h.rules == nil {
		return h.week[h.weekIndex(minuteOfWeek(wall))].state()
	}
	return h.rules.at(wall, a)
}

// NextChange returns the first moment after t, up to t+within, at which the state changes. ok is false if there is
// none. t must be in the store's time zone, and the result is in that zone too. NextChange does not allocate.
func (h *Hours) NextChange(t time.Time, a Almanac, within time.Duration) (at time.Time, to OpenState, ok bool) {
	last := t.Add(within).Unix()
	for from, before, later := t, Closed, false; ; later = true {
		// The wall clock runs evenly until the zone's offset changes.
		_, offset := from.Zone()
		_, changed := from.ZoneBounds()
		end := last + 1
		if !changed.IsZero() {
			end = min(end, changed.Unix())
		}
		now, second, to := h.nextOnClock(from.Unix()+int64(offset), end+int64(offset), a)
		switch {
		case later && now != before:
			return from, now, true
		case to != now:
			return time.Unix(second-int64(offset), 0).In(t.Location()), to, true
		case end > last:
			return time.Time{}, now, false
		}
		from, before = changed, now
	}
}

// nextOnClock returns the current state, the first second before end at which it changes, and the new state. If it does
// not change, to equals now. Seconds count on the wall clock since 1970-01-01.
func (h *Hours) nextOnClock(from, end int64, a Almanac) (now OpenState, second int64, to OpenState) {
	if h.rules != nil {
		return h.rules.next(from, end, a)
	}
	minute := minuteOfWeek(from)
	i := h.weekIndex(minute)
	now = h.week[i].state()
	if i++; i == len(h.week) {
		i = 0
	}
	wait := h.week[i].minute() - minute
	if wait <= 0 {
		wait += minutesPerWeek
	}
	if second = from - floorMod(from, 60) + int64(wait)*60; second >= end {
		return now, 0, now
	}
	return now, second, h.week[i].state()
}

// AsksAlmanac tells whether the answer for any moment depends on an Almanac.
func (h *Hours) AsksAlmanac() bool { return h.rules != nil && (h.rules.holidays || h.rules.sun) }

// AsksSun reports whether the answer for any moment depends on an Almanac that is also a Sun.
func (h *Hours) AsksSun() bool { return h.rules != nil && h.rules.sun }

// minuteOfWeek converts seconds since 1970-01-01 to minutes since Monday 00:00.
func minuteOfWeek(wall int64) int {
	const monday = 3 * secondsPerDay // 1970-01-01 was a Thursday
	return int(floorMod(wall+monday, 7*secondsPerDay) / 60)
}

// weekdayOf returns the weekday of a day that is counted from 1970-01-01, a Thursday; Monday is 0.
func weekdayOf(day int) int { return int(floorMod(int64(day)+3, 7)) }

// floorMod returns the non-negative remainder of a/n.
func floorMod(a, n int64) int64 {
	if a %= n; a < 0 {
		a += n
	}
	return a
}
