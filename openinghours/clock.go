package openinghours

import (
	"cmp"
	"fmt"
	"strings"
)

const (
	day     = 24 * 60
	halfDay = day / 2
	night   = 5 * 60 // the end of the night
)

// clock is a time as it was written.
type clock struct {
	minute  int  // since midnight; may be 12 hours off if there is no am or pm
	minutes bool // 9:00, not 9
	padded  bool // 09:00
	unit    bool // 9 Uhr, 9h
	half    half
}

type half uint8

const (
	unmarked half = iota
	am
	pm
	fixed // noon or midnight
)

// span is an opening period as it was written.
type span struct {
	from, to clock
	late     bool // has no closing time: "17:00+", "5pm until late"
	text     string
}

// openEnd stands for the closing time of a span that has none.
const openEnd = 10 * day

// evidence holds the hints in a whole text about whether it uses a 12-hour or a 24-hour clock.
type evidence struct {
	late bool // a 24-hour time: after 12:59, before 1:00, or "9 Uhr"
	half bool // am or pm
	both bool // some span has both am and pm, so a single mark covers both ends: "11 AM – 2 PM, 7 – 10 PM"
}

func (e *evidence) addSpan(s span) {
	e.add(s.from)
	e.add(s.to)
	e.both = e.both || s.from.half == am && s.to.half == pm
}

func (e *evidence) add(c clock) {
	switch {
	case c.half == am || c.half == pm:
		e.half = true
	case c.isLate() || c.unit:
		e.late = true
	}
}

func (c clock) isLate() bool { return c.half == unmarked && (c.minute >= halfDay+60 || c.minute < 60) }

// resolve returns s in minutes since midnight. previous is the end of the day's previous span, or 0. last is true for
// the day's last span. An ambiguous span gives an error that shows both readings.
func (s *span) resolve(e evidence, previous int, last bool) (from, to int, err error) {
	from, to = s.from.minute, s.to.minute
	switch {
	case s.late:
		if from < night && s.from.half == unmarked && !s.from.padded { // "4 until late"
			from += halfDay
		}
		return from, openEnd, nil
	case s.from.half != unmarked && s.to.half != unmarked:
		err = s.confused()
	case s.from.isLate(), s.to.isLate():
	case s.to.half != unmarked:
		from, err = s.opening(e, previous)
	case s.from.half != unmarked:
		if from < halfDay && to > from && to < halfDay { // 7am-11
			err = s.unclear(from, to, from, to+halfDay)
		}
		to = next(to, from)
	default:
		from, to, err = s.unmarked(e, previous, last)
	}
	if to <= from {
		to += day
	}
	return from, to, err
}

// unmarked resolves a span that has no am or pm, and no time after 12:59.
//
//   - A leading zero in the closing time shows a 24-hour clock: 10:00-02:00.
//   - A 24-hour time elsewhere in the text decides for spans that are no longer than a bar's hours.
//   - Bare hours that close "before" they open are daytime hours: 9-5.
//   - A second span of bare hours that begins before the first ends is in the afternoon: 9-12, 2-5.
func (s *span) unmarked(e evidence, previous int, last bool) (from, to int, err error) {
	const longest = 16 * 60
	from, to = s.from.minute, s.to.minute
	late := e.late && !e.half
	exact := s.from.minutes && s.to.minutes && !e.half // programs write this form too
	overnight := to <= from
	switch {
	case overnight && s.to.padded && !looksDaily(from, to), late && (s.from.padded || s.to.padded):
	case from < previous, from < night && !s.from.padded && !(late && from >= 4*60):
		if previous == 0 && !e.half || exact {
			err = s.unclear(from+halfDay, next(to, from+halfDay), from, to)
		}
		from += halfDay
		to = next(to, from)
	case overnight && !(late && to+day-from <= longest):
		if exact || s.from.unit || s.to.unit {
			err = s.unclear(from, next(to, from), from, to)
		}
		to = next(to, from)
	case !overnight && to < halfDay && last && !late && !s.from.minutes && !s.to.minutes && !s.from.padded: // 7-11
		err = s.unclear(from, to+halfDay, from, to)
	}
	return from, to, err
}

// looksDaily reports whether an overnight span looks like daytime hours, as 09:00-05:00 does. Bars open later.
func looksDaily(from, to int) bool { return from < 10*60 && to >= night }

// opening finds the half of the day in which s opens if only the closing time has am or pm.
func (s *span) opening(e evidence, previous int) (int, error) {
	morning, evening, end := s.from.minute%halfDay, s.from.minute%halfDay+halfDay, s.to.minute
	end = cmp.Or(end, day)
	switch {
	case end > morning && end <= halfDay, end > halfDay && end <= evening: // 9-11am, 9-5pm
		return morning, nil
	case morning < 6*60, morning < previous: // 5-10pm, 5-2am
		return evening, nil
	case e.late:
		return s.from.minute, nil
	case s.to.half == pm && (e.both || s.from.minutes && !s.from.padded && end-evening >= 60):
		return evening, nil // "7:00 – 10:00 PM", as Google writes
	}
	if end <= morning {
		end += day
	}
	return 0, s.unclear(morning, end, evening, end)
}

// confused returns an error with both readings if s probably mixes up 12 am and 12 pm.
func (s *span) confused() error {
	a, b := s.from.minute, s.to.minute
	switch {
	case s.to.half == pm && b == halfDay && a >= halfDay: // 1pm-12pm
		return s.unclear(a, day, a, b)
	case s.from.half == am && a < 60 && s.to.half == pm && b < day-30: // 12am-8pm
		return s.unclear(a+halfDay, next(b, a+halfDay), a, b)
	case s.from.half == pm && s.to.half == pm && b < a: // 10pm-8pm
		return s.unclear(a-halfDay, b, a, b)
	}
	return nil
}

// next returns the first time later than after at which a 12-hour clock shows m.
func next(m, after int) int {
	for m <= after {
		m += halfDay
	}
	return m
}

func (s *span) unclear(from, to, orFrom, orTo int) error {
	condition := ""
	if orTo <= orFrom {
		orTo += day
		condition = " if it closes the next day"
	}
	return doubtf("%s can mean two things: write %s, or %s%s",
		quote(s.text), spanText(from, to), spanText(orFrom, orTo), condition)
}

func spanText(from, to int) string {
	var b strings.Builder
	writeSpan(&b, from, to)
	return b.String()
}

// writeSpan writes a span that can only be read as 24-hour time. A closing time on the next day has a leading zero or
// is past 24:00.
func writeSpan(b *strings.Builder, from, to int) {
	if to == openEnd {
		fmt.Fprintf(b, "%02d:%02d+", from/60, from%60)
		return
	}
	if to > day && to-day <= from && (from >= halfDay+60 || to < day+10*60 && !looksDaily(from, to-day)) {
		to -= day
	}
	fmt.Fprintf(b, "%02d:%02d-%02d:%02d", from/60, from%60, to/60, to%60)
}
