package shortline

import "time"

// This file evaluates rules that depend on more than the weekday, and compiles the others.

// hoursState is what the rules say about a moment. If spans of two days cover the same moment, the greater state wins.
type hoursState uint8

const (
	hoursSilent hoursState = iota
	hoursClosed
	hoursUnknown
	hoursOpen
)

// hoursRules are the rules of a value in their order.
type hoursRules struct {
	list     []hoursRule
	weeks    bool // some rule depends on the week's number
	late     bool // some rule has spans that reach into the next day
	holidays bool // some rule depends on public holidays
	sun      bool // some rule depends on the sun
}

// hoursRule is one rule. Its selectors all have to match; an empty one matches every day.
type hoursRule struct {
	fallback bool // it follows "||"
	adds     bool
	late     bool
	state    hoursState
	weekdays uint8 // a bit for each weekday, Monday is bit 0
	years    []hoursRange
	dates    []hoursDates
	weeks    []hoursRange
	days     []hoursDays // a day must match these or weekdays
	spans    []hoursSpan // empty: the whole day
}

// hoursRange is from, from+step and so on, up to and including to.
type hoursRange struct{ from, to, step int }

// hoursDates is a range of dates. With years, from and to are year<<9 + month<<5 + day; without, month<<5 + day, and
// the range runs over the turn of the year if from is greater than to.
type hoursDates struct {
	dated    bool
	from, to int
	moving   *[2]hoursDate // replaces from and to if one of them differs from year to year
}

// hoursDays selects numbered weekdays or holidays.
type hoursDays struct {
	weekdays uint8
	numbers  uint16 // in the month, as hoursDay.numbers; 0 for all
	holidays uint8  // publicHoliday and schoolHoliday: the day has to be one of these; 0 for any day
	offset   int16  // days after the holiday, or else after the weekday
}

const (
	publicHoliday = 1 << iota
	schoolHoliday
)

// hoursSpan is the half-open range [from, to) in minutes of the day. It may end on the next day.
type hoursSpan struct {
	from, to       int16
	fromSun, toSun sunEvent // if set, from and to are minutes after these events
	doubtful       bool     // unknown, not open
}

// sunEvent is an index into the result of Sun.SunTimes, plus 1. The value 0 stands for midnight.
type sunEvent uint8

// weekly reports whether the rules depend only on the weekday.
func (rs *hoursRules) weekly() bool {
	for i := range rs.list {
		r := &rs.list[i]
		if len(r.years)+len(r.dates)+len(r.weeks) > 0 {
			return false
		}
		for _, d := range r.days {
			if d.numbers != 0 || d.offset != 0 || d.holidays != 0 {
				return false
			}
		}
	}
	return !rs.sun
}

// at returns the state at a second of the wall clock, counted from 1970-01-01.
func (rs *hoursRules) at(wall int64, a Almanac) OpenState {
	second := floorMod(wall, secondsPerDay)
	v := newHoursView(int((wall-second)/secondsPerDay), a, rs)
	state, _ := rs.judge(&v, int(second/60))
	return state
}

// next implements Hours.nextOnClock.
func (rs *hoursRules) next(from, end int64, a Almanac) (now OpenState, second int64, to OpenState) {
	second = floorMod(from, secondsPerDay)
	v, minute := newHoursView(int((from-second)/secondsPerDay), a, rs), int(second/60)
	now, minute = rs.judge(&v, minute)
	for {
		if minute == minutesPerDay {
			minute = 0
			v.nextDay()
		}
		if second = int64(v.today.number)*secondsPerDay + int64(minute)*60; second >= end {
			return now, 0, now
		}
		if to, minute = rs.judge(&v, minute); to != now {
			return now, second, to
		}
	}
}

// judge returns the state at a minute of today, and the next minute at which it may change (at most minutesPerDay).
func (rs *hoursRules) judge(v *hoursView, minute int) (state OpenState, until int) {
	first, until := rs.say(v, minute)
	for v.assumeNext() {
		said, next := rs.say(v, minute)
		if until = min(until, next); max(said, hoursClosed) != max(first, hoursClosed) {
			first = hoursUnknown
		}
	}
	switch {
	case first == hoursUnknown || v.lost:
		return OpenUnknown, until
	case first == hoursOpen:
		return Open, until
	}
	return Closed, until
}

// say is like judge, under one assumption about the unknown holidays.
func (rs *hoursRules) say(v *hoursView, minute int) (state hoursState, until int) {
	var a, b hoursState // the states from spans that started today (a) and yesterday (b)
	until = minutesPerDay
	for i := range rs.list {
		r := &rs.list[i]
		before := max(a, b)
		if r.fallback && before > hoursClosed {
			continue
		}
		var saysA, saysB hoursState
		onA := r.matches(v, &v.today)
		if onA {
			saysA = r.says(v, &v.today, minute, &until)
		}
		onB := rs.late && (r.late || b != hoursSilent) && r.matches(v, &v.yesterday)
		if onB {
			next := until + minutesPerDay
			saysB = r.says(v, &v.yesterday, minute+minutesPerDay, &next)
			until = min(until, next-minutesPerDay)
		}
		if r.fallback && before == hoursClosed { // "off || open" is a contradiction
			a, b = max(a, min(saysA, hoursUnknown)), max(b, min(saysB, hoursUnknown))
			continue
		}
		if r.state == hoursClosed && len(r.spans) > 0 {
			switch max(saysA, saysB) {
			case hoursClosed:
				a, b = hoursClosed, hoursClosed
			case hoursUnknown:
				a, b = min(a, hoursUnknown), min(b, hoursUnknown)
			}
			continue
		}
		if onA {
			a = r.over(a, saysA)
		}
		if onB {
			b = r.over(b, saysB)
		}
	}
	return max(a, b), until
}

// over combines the state from earlier rules with what this rule says on a day that it matches.
func (r *hoursRule) over(before, says hoursState) hoursState {
	switch {
	case !r.adds || r.state == hoursClosed:
		return says
	case r.state == hoursOpen || says == hoursSilent:
		return max(before, says) // an added open end does not turn open into unknown
	}
	return says
}

// says returns the rule's state at a minute, counted from the start of a day that it matches. It lowers until to the
// next minute at which that state changes.
func (r *hoursRule) says(v *hoursView, d *hoursDay, minute int, until *int) (said hoursState) {
	if len(r.spans) == 0 {
		if minute < minutesPerDay {
			return r.state
		}
		return hoursSilent
	}
	for i := range r.spans {
		s := &r.spans[i]
		from, to, sure := int(s.from), int(s.to), !s.doubtful
		if s.fromSun|s.toSun != 0 {
			from, to, sure = s.underSun(v, d)
		}
		switch {
		case minute < from:
			*until = min(*until, from)
		case minute < to:
			*until = min(*until, to)
			if sure {
				said = max(said, r.state)
			} else {
				said = max(said, hoursUnknown)
			}
		}
	}
	return said
}

// underSun returns the span on a day. If the sun's times are unknown, sure is false and the span is the widest
// possible, given that the sun rises before noon and sets after it.
func (s *hoursSpan) underSun(v *hoursView, d *hoursDay) (from, to int, sure bool) {
	times, known := v.sun(d)
	from, to = int(s.from), int(s.to)
	if !known {
		times = [4]int{0, 0, minutesPerDay / 2, minutesPerDay / 2}
	}
	if s.fromSun != 0 {
		from = max(from+times[s.fromSun-1], 0)
	}
	if s.toSun != 0 {
		to += times[s.toSun-1]
		if !known {
			to += minutesPerDay / 2
		}
	}
	return from, min(to, 2*minutesPerDay), known && !s.doubtful
}

func (r *hoursRule) matches(v *hoursView, d *hoursDay) bool {
	plain := r.weekdays == 0 && len(r.days) == 0 || r.weekdays&(1<<d.weekday) != 0
	return (plain || len(r.days) > 0) && matchesRange(r.years, d.year) && matchesRange(r.weeks, d.week) &&
		r.matchesDate(d) && (plain || r.matchesDays(v, d))
}

func (r *hoursRule) matchesDays(v *hoursView, d *hoursDay) bool {
	for _, x := range r.days {
		weekday, holiday := d, d
		if x.offset != 0 {
			other := newHoursDay(d.number-int(x.offset), false)
			if holiday = &other; x.holidays == 0 {
				weekday = &other
			}
		}
		if x.weekdays&(1<<weekday.weekday) != 0 && (x.numbers == 0 || x.numbers&weekday.numbers != 0) &&
			(x.holidays == 0 || x.holidays&publicHoliday != 0 && v.holiday(holiday, publicHoliday) ||
				x.holidays&schoolHoliday != 0 && v.holiday(holiday, schoolHoliday)) {
			return true
		}
	}
	return false
}

func (r *hoursRule) matchesDate(d *hoursDay) bool {
	for i := range r.dates {
		x := &r.dates[i]
		if x.moving != nil {
			if matchesMoving(x.moving, d) {
				return true
			}
			continue
		}
		at := dateKey(0, d.month, d.day)
		if x.dated {
			at = dateKey(d.year, d.month, d.day)
		}
		if x.from <= at && at <= x.to || x.from > x.to && (at >= x.from || at <= x.to) {
			return true
		}
	}
	return len(r.dates) == 0
}

func matchesRange(ranges []hoursRange, n int) bool {
	for _, x := range ranges {
		if x.from <= n && n <= x.to && (n-x.from)%x.step == 0 {
			return true
		}
	}
	return len(ranges) == 0
}

// hoursView holds what is known about today and yesterday. If it is unknown whether a day is a holiday, the view
// assumes each case in turn.
type hoursView struct {
	today, yesterday hoursDay
	weeks            bool
	almanac          Almanac
	asked            [maxDoubts]struct {
		day  int
		kind uint8
	} // the days in doubt
	doubts int
	yes    uint // a bit for each of them: assumed to be a holiday
	lost   bool // more than maxDoubts were in doubt
}

// maxDoubts bounds the unknown holidays, since n of them make 2^n cases. Rules for PH and SH cause 2 on a day, or 4
// with hours past midnight.
const maxDoubts = 6

func newHoursView(day int, a Almanac, rules *hoursRules) hoursView {
	v := hoursView{today: newHoursDay(day, rules.weeks), weeks: rules.weeks, almanac: a}
	if rules.late {
		v.yesterday = newHoursDay(day-1, rules.weeks)
	}
	return v
}

// nextDay advances the view by one day.
func (v *hoursView) nextDay() {
	v.yesterday, v.today = v.today, newHoursDay(v.today.number+1, v.weeks)
	v.doubts, v.yes, v.lost = 0, 0, false
}

// assumeNext moves to the next case. After the last one it wraps around and returns false.
func (v *hoursView) assumeNext() bool {
	v.yes = (v.yes + 1) & (1<<v.doubts - 1)
	return v.yes != 0
}

func (v *hoursView) holiday(d *hoursDay, kind uint8) bool {
	if v.almanac == (noHolidays{}) {
		return false
	}
	if kind == publicHoliday && v.almanac != nil {
		if holiday, known := v.almanac.Holiday(d.year, time.Month(d.month), d.day); known {
			return holiday
		}
	}
	for i := range v.doubts {
		if v.asked[i].day == d.number && v.asked[i].kind == kind {
			return v.yes&(1<<i) != 0
		}
	}
	if v.doubts == maxDoubts {
		v.lost = true
		return false
	}
	v.asked[v.doubts].day, v.asked[v.doubts].kind = d.number, kind
	v.doubts++
	return false
}

func (v *hoursView) sun(d *hoursDay) (minutes [4]int, known bool) {
	if sun, ok := v.almanac.(Sun); ok {
		return sun.SunTimes(d.year, time.Month(d.month), d.day)
	}
	return minutes, false
}
