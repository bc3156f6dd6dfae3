package shortline

import (
	"fmt"
	"math"
)

// This file reads the selectors of days: years, dates, weeks and weekdays.

// atDates reports whether a year, date or week is next. A four-digit number of at least 1900 is a year, unless it
// follows days or times.
func (p *hoursParser) atDates(has hoursParts) bool {
	switch t := p.tok(); t.kind {
	case tokenMonth, tokenEaster, tokenWeek:
		return true
	case tokenNumber:
		return p.atYear() && !has.days && !has.times
	}
	return false
}

func (p *hoursParser) atYear() bool {
	t := p.tok()
	return t.kind == tokenNumber && t.end-t.pos == 4 && t.n >= 1900
}

// atDay tells whether a day of the month comes n tokens later.
func (p *hoursParser) atDay(n int) bool {
	t := p.peek(n)
	return t.kind == tokenNumber && t.end-t.pos <= 2 && !(t.n == 24 && p.peek(n+1).kind == '/' && p.peek(n+2).n == 7)
}

// wideRange reads years, dates or weeks.
func (p *hoursParser) wideRange(r *hoursRule) (err error) {
	next := p.peek(1).kind
	switch {
	case p.accept(tokenWeek):
		p.accept(tokenWeek)
		r.weeks, err = p.ranges(r.weeks, "the number of a week, 1 to 53", 1, 53)
	case p.atYear() && next != tokenMonth && next != tokenEaster:
		if from, to := p.tok(), p.peek(2); next == '-' && from.n%100%15 == 0 && to.n%100%15 == 0 && to.n <= 2400 {
			if end := p.peek(3).kind; end == tokenEnd || end == ';' || end == ',' || end == '|' {
				return p.expected("a colon, as in 20:00-22:00, or days and times after the years")
			}
		}
		r.years, err = p.ranges(r.years, "a year of four digits", 1900, 9999)
	default:
		err = p.dates(r)
	}
	if err == nil && p.tok().kind == ',' && p.peek(1).kind == tokenTime {
		p.skip(1)
	}
	return err
}

// ranges reads years or weeks: numbers, ranges with or without a step, and "from this one on".
func (p *hoursParser) ranges(all []hoursRange, what string, least, most int) ([]hoursRange, error) {
	for {
		first := p.tok()
		from, err := p.number(what, least, most)
		if err != nil {
			return nil, err
		}
		x := hoursRange{from: from, to: from, step: 1}
		if p.accept('+') {
			x.to = math.MaxInt
		} else if p.accept('-') {
			p.accept(tokenWeek)
			if x.to, err = p.number(what, least, most); err != nil {
				return nil, err
			}
			if x.to < x.from && least > 1 {
				return nil, p.fault(first, "the range ends before it begins; expected the smaller number first")
			}
			if p.accept('/') {
				if x.step, err = p.number("a step of 1 or more", 1, most); err != nil {
					return nil, err
				}
			}
			if x.to < x.from { // weeks over the turn of the year
				all = append(all, hoursRange{from: 1, to: x.to, step: x.step})
				x.to = most
			}
		}
		all = append(all, x)
		if p.tok().kind != ',' || p.peek(1).kind != tokenNumber {
			return all, nil
		}
		p.skip(1)
	}
}

// number consumes a number from least to most.
func (p *hoursParser) number(what string, least, most int) (int, error) {
	t := p.tok()
	if t.kind != tokenNumber || t.n < least || t.n > most {
		return 0, p.expected("%s", what)
	}
	p.skip(1)
	return t.n, nil
}

// dates reads months, dates and ranges of them. A date without a year takes the year of the previous one.
func (p *hoursParser) dates(r *hoursRule) error {
	year := 0
	for {
		first := p.tok()
		from, err := p.date(year, false)
		if err != nil {
			return err
		}
		year = from.year
		if err := p.datesFrom(r, from, first); err != nil {
			return err
		}
		for p.tok().kind == ',' && p.atDay(1) && from.day > 0 && from.nth == 0 { // more days of the same month
			p.skip(1)
			first := p.tok()
			if from.day, err = p.day(from.year, from.month); err != nil {
				return err
			}
			if err := p.datesFrom(r, from, first); err != nil {
				return err
			}
		}
		if p.tok().kind != ',' || p.peek(1).kind == tokenTime {
			return nil
		}
		p.skip(1)
	}
}

// date reads a date or a month. If numbered is set, a numbered weekday such as Su[1] always belongs to the month before
// it.
func (p *hoursParser) date(year int, numbered bool) (d hoursDate, err error) {
	if d.year = year; p.atYear() {
		d.year = p.tok().n
		p.skip(1)
	}
	if d.easter = p.accept(tokenEaster); d.easter {
		d.offset = p.distance()
		return d, nil
	}
	t := p.tok()
	if t.kind != tokenMonth {
		return d, p.expected("a month or a date such as Dec 25")
	}
	d.month = t.n
	p.skip(1)
	switch {
	case p.atDay(0):
		d.day, err = p.day(d.year, d.month)
	case p.tok().kind == tokenWeekday && p.peek(1).kind == '[' && (numbered || p.numberedBegins()):
		d.weekday = uint8(p.tok().n)
		p.skip(2)
		sign := 1
		if p.accept('-') {
			sign = -1
		}
		if d.nth, err = p.number("a number from 1 to 5, or -1 to -5", 1, 5); err != nil {
			return d, err
		}
		if !p.accept(']') {
			return d, p.expected(`"]"`)
		}
		d.nth *= sign
		d.offset = p.distance()
	}
	return d, err
}

// numberedBegins reports whether the numbered weekday that comes next is part of a date. It is if it begins a date
// range or has an offset in days.
func (p *hoursParser) numberedBegins() bool {
	n := 3
	if p.peek(2).kind == '-' {
		n = 4
	}
	if p.peek(n).kind != ']' {
		return false
	}
	sign, next := p.peek(n+1).kind, p.peek(n+2)
	switch next.kind {
	case tokenMonth, tokenEaster:
		return sign == '-'
	case tokenNumber:
		return (sign == '-' || sign == '+') && (next.n >= 1900 || p.peek(n+3).kind == tokenDays)
	}
	return false
}

// distance reads "+1 day" or "-2 days", if that is next.
func (p *hoursParser) distance() int {
	sign := p.tok().kind
	if sign != '+' && sign != '-' || p.peek(1).kind != tokenNumber || p.peek(2).kind != tokenDays {
		return 0
	}
	n := p.peek(1).n
	p.skip(3)
	if sign == '-' {
		return -n
	}
	return n
}

func (p *hoursParser) day(year, month int) (int, error) {
	most := daysIn(year, month)
	return p.number(fmt.Sprintf("a day of the month, 1 to %d", most), 1, most)
}

// datesFrom reads the rest of a range of dates, if there is one, and adds it to the rule.
func (p *hoursParser) datesFrom(r *hoursRule, from hoursDate, first hoursToken) (err error) {
	to, step := from, 1
	switch {
	case p.tok().kind == '+' && from.day > 0:
		p.skip(1)
		to.month, to.day = 12, 31
		if from.year != 0 {
			to.year = 9999
		}
	case p.tok().kind == '-' && from.day > 0 && p.atDay(1):
		p.skip(1)
		last := p.tok()
		if to.day, err = p.day(from.year, from.month); err != nil {
			return err
		}
		if to.day < from.day {
			return p.fault(last, "the range ends before it begins; expected a later day")
		}
		if p.accept('/') {
			if step, err = p.number("a step of 1 or more", 1, 31); err != nil {
				return err
			}
		}
	case p.accept('-'):
		if to, err = p.lastDate(from); err != nil {
			return err
		}
	}
	if from.moves() || to.moves() {
		r.dates = append(r.dates, hoursDates{moving: &[2]hoursDate{from, to}})
		return nil
	}
	x := hoursDates{dated: from.year != 0, from: dateKey(from.year, from.month, max(from.day, 1))}
	if x.to = dateKey(to.year, to.month, to.day); to.day == 0 {
		x.to += 31
	}
	if x.dated && x.to < x.from {
		return p.fault(first, "the range ends before it begins; expected a later date at its end")
	}
	if step == 1 {
		r.dates = append(r.dates, x)
		return nil
	}
	for last := x.to; x.from <= last; x.from += step {
		x.to = x.from
		r.dates = append(r.dates, x)
	}
	return nil
}

// lastDate reads the end of a range that began on the given date.
func (p *hoursParser) lastDate(from hoursDate) (to hoursDate, err error) {
	explicit, first := p.atYear(), p.tok()
	if explicit && from.year == 0 {
		return to, p.expected("a date without a year, because the range begins without one")
	}
	if k := p.tok().kind; k != tokenMonth && k != tokenEaster && !explicit {
		return to, p.expected("a day or a date at the end of the range")
	}
	if to, err = p.date(from.year, from.day > 0 || from.moves()); err != nil || from.moves() || to.moves() {
		return to, err
	}
	if (from.day == 0) != (to.day == 0) {
		return to, p.fault(first, "expected a day at both ends of the range or at none, as in Mar 1-Oct 31")
	}
	if !explicit && from.year != 0 && dateKey(0, to.month, to.day) < dateKey(0, from.month, from.day) {
		to.year++
	}
	return to, nil
}

// days reads weekdays and holidays. Weekdays that follow a holiday after a blank or colon match only on such a holiday.
func (p *hoursParser) days(r *hoursRule, has hoursParts) error {
	all := hoursDays{weekdays: everyDay}
	holiday, only := all, all // the holiday that is not yet added, and the filter for weekdays
	add := func() {
		if holiday.holidays != 0 {
			r.days = append(r.days, holiday)
		}
		holiday = all
	}
	for {
		t := p.tok()
		switch t.kind {
		case tokenHoliday:
			p.skip(1)
			offset := int16(p.distance())
			if offset != holiday.offset {
				add()
			}
			holiday.holidays |= uint8(t.n)
			holiday.offset = offset
			if p.tok().kind == ':' && p.peek(1).kind == tokenWeekday {
				p.skip(1)
			}
			if only = all; p.tok().kind == tokenWeekday {
				only, holiday = holiday, all
			}
		case tokenWeekday:
			if err := p.weekdays(r, only); err != nil {
				return err
			}
		default:
			return p.expected("a day such as Mo or PH")
		}
		if p.atDays() || p.tok().kind == '+' && p.peek(1).isDay() {
			p.loose = p.loose || only.holidays == 0
			p.accept('+')
			continue
		}
		if p.tok().kind == ',' && p.peek(1).kind != tokenTime {
			if p.skip(1); !p.atTime(has) {
				continue
			}
		} else {
			p.accept(',')
		}
		add()
		return nil
	}
}

const everyDay = 1<<7 - 1

// weekdays reads a weekday or a range of weekdays. If only has holidays, the weekdays match just on those.
func (p *hoursParser) weekdays(r *hoursRule, only hoursDays) error {
	from := p.tok().n
	p.skip(1)
	if p.accept('[') {
		numbers, err := p.numbers()
		if err != nil {
			return err
		}
		only.weekdays, only.numbers = 1<<from, numbers
		if only.holidays == 0 {
			only.offset = int16(p.distance())
		}
		r.days = append(r.days, only)
		return nil
	}
	to := from
	if p.accept('-') {
		if p.tok().kind != tokenWeekday {
			return p.expected("a weekday at the end of the range")
		}
		to = p.tok().n
		p.skip(1)
		if p.tok().kind == '[' {
			return p.expected("a single weekday before [, not a range")
		}
	}
	days := uint8(1) << to
	for ; from != to; from = (from + 1) % 7 {
		days |= 1 << from
	}
	if only.holidays == 0 {
		r.weekdays |= days
		return nil
	}
	only.weekdays = days
	r.days = append(r.days, only)
	return nil
}

// numbers reads the part between [ and ] after a weekday.
func (p *hoursParser) numbers() (in uint16, err error) {
	const what = "a number from 1 to 5 or from -5 to -1, as in Mo[1] and Fr[-1]"
	for {
		if p.accept('-') {
			last, err := p.number(what, 1, 5)
			if err != nil {
				return 0, err
			}
			in |= 1 << (4 + last)
		} else {
			from, err := p.number(what, 1, 5)
			if err != nil {
				return 0, err
			}
			to := from
			if p.accept('-') {
				if to, err = p.number("a greater number, up to 5", from, 5); err != nil {
					return 0, err
				}
			}
			for ; from <= to; from++ {
				in |= 1 << (from - 1)
			}
		}
		if p.accept(']') {
			return in, nil
		}
		if !p.accept(',') {
			return 0, p.expected(`"," or "]"`)
		}
	}
}
