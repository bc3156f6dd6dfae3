package openinghours

import "fmt"

// dates reads a month, a range of months, or days of a month. The day may come before or after the month:
// "Jun-Aug", "Dec 24-26", "24. Dez", "2026-12-24".
func (p *parser) dates() error {
	if err := p.beginDays(); err != nil {
		return err
	}
	r := &p.rule
	if r.days != 0 || r.holidays {
		return p.fault("write dates before the days, as in Jun-Aug Mo-Fr 09:00-17:00")
	}
	from, n := p.date(0)
	if n == 0 {
		return p.fault("write a date as Dec 24")
	}
	text := from
	if p.tok(n).kind == kindTo {
		if to, m := p.date(n + 1); m > 0 {
			text += "-" + to
			n += 1 + m
		} else if day, ok := p.lastDay(n + 1); ok && p.tok(n-1).kind == kindTime {
			text += fmt.Sprintf("-%d", day)
			n += 2
		}
	}
	if r.dates != "" {
		r.dates += ","
	}
	r.dates += text
	p.take(n)
	return nil
}

// date reads one date that begins the given number of tokens ahead, and returns how many tokens it has.
func (p *parser) date(ahead int) (string, int) {
	t, next := p.tok(ahead), p.tok(ahead+1)
	switch {
	case t.isYear() && next.kind == kindMonth:
		date, n := p.date(ahead + 1)
		return fmt.Sprintf("%d %s", t.n, date), n + 1
	case t.kind == kindDate:
		return writeDate(t.n), 1
	case t.kind == kindTime && next.kind == kindMonth && t.isDate():
		return fmt.Sprintf("%s %d", monthCodes[next.n], t.n), 2
	case t.kind != kindMonth:
		return "", 0
	case next.isDate() && p.tok(ahead+2).kind != kindTo:
		return fmt.Sprintf("%s %d", monthCodes[t.n], next.n), 2
	case next.isDate(): // Dec 24-26 off, but not Dec 9-17
		if _, ok := p.lastDay(ahead + 3); ok || p.tok(ahead+3).kind == kindMonth {
			return fmt.Sprintf("%s %d", monthCodes[t.n], next.n), 2
		}
	}
	return monthCodes[t.n], 1
}

// lastDay reads the day at the end of a range. The number is a day if the next token can only follow a day.
func (p *parser) lastDay(ahead int) (int, bool) {
	t := p.tok(ahead)
	switch p.tok(ahead + 1).kind {
	case kindColon, kindTime, kindClosed, kindAllDay, kindDays:
		return t.n, t.isDate()
	}
	return 0, false
}

func writeDate(date int) string {
	return fmt.Sprintf("%d %s %d", date>>9, monthCodes[date>>5&15], date&31)
}

// isYear tells whether a number of four digits can be a year, in front of a month.
func (t *token) isYear() bool { return t.kind == kindTime && t.n >= 1900 && t.half == unmarked }

// isDate tells whether a number can be a day of a month.
func (t *token) isDate() bool {
	return t.kind == kindTime && !t.minutes && t.half == unmarked && t.n >= 1 && t.n <= 31
}
