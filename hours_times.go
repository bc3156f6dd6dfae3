package shortline

// This file reads the times of a rule.

// hoursEnd is the open end of one of the rule's spans.
type hoursEnd struct {
	span  int
	after int16 // the last time that is written
}

// atAlways tells whether 24/7 is next.
func (p *hoursParser) atAlways() bool {
	t, u := p.tok(), p.peek(2)
	return t.kind == tokenNumber && t.n == 24 && p.peek(1).kind == '/' && u.kind == tokenNumber && u.n == 7
}

// atTime reports whether a time is next. A plain number is a time only in a range such as 8-18, and only if it cannot
// be a day of the month.
func (p *hoursParser) atTime(has hoursParts) bool {
	t := p.tok()
	switch {
	case t.kind == tokenTime || t.kind == tokenSun || t.kind == '(' && p.peek(1).kind == tokenSun:
		return true
	case t.kind != tokenNumber || p.peek(1).kind != '-':
		return false
	}
	_, isClock := clockOf(t)
	_, toClock := clockOf(p.peek(2))
	return isClock && toClock && !p.atDates(has) && (t.end-t.pos > 2 || has.days || !has.dates)
}

// clockOf returns the minute of the day that a time, an hour (8) or digits alone (0830) stand for.
func clockOf(t hoursToken) (minute int, ok bool) {
	switch width := t.end - t.pos; {
	case t.kind == tokenTime:
		return t.n, true
	case t.kind != tokenNumber:
		return 0, false
	case width <= 2:
		return t.n * 60, t.n <= 24
	}
	return t.n/100*60 + t.n%100, t.n%100 < 60 && t.n <= 2400
}

// times reads time spans.
func (p *hoursParser) times(r *hoursRule, has hoursParts) error {
	digits := p.tok().kind == tokenNumber // 0830, without a colon
	for {
		if err := p.span(r); err != nil {
			return err
		}
		next, after := p.tok().kind, p.peek(1).kind
		switch {
		case (next == ',' || next == '/' || next == '+') && after == tokenTime:
			p.skip(1)
			p.loose = p.loose || next != ','
		case next == ',':
			p.skip(1)
			if !p.atTime(has) || !digits && p.atYear() {
				p.i--
				return nil
			}
		case next == tokenTime && (after == '-' || after == '+') || next == tokenNumber && p.atTime(has):
			p.loose = true // a comma is missing
		default:
			return nil
		}
	}
}

// span reads one time span, or a time alone.
func (p *hoursParser) span(r *hoursRule) error {
	first := p.tok()
	from, fromSun, err := p.time("an opening time such as 08:00")
	if err != nil {
		return err
	}
	if from >= minutesPerDay {
		return p.fault(first, "expected a span that starts before 24:00")
	}
	s := hoursSpan{from: int16(from), fromSun: fromSun, to: int16(from)}
	open, after, afterSun := true, s.from, fromSun
	switch {
	case p.openEnd():
		s.to = minutesPerDay
	case p.accept('-'):
		p.loose = p.accept('-') || p.loose
		to, toSun, err := p.time("a closing time such as 18:00")
		if err != nil {
			return err
		}
		if to+toSun.usual() <= from+fromSun.usual() {
			to += minutesPerDay
		}
		if p.halfDay(first, r.spans) {
			return p.fault(first, "expected hours of a whole day, as in 9-17")
		}
		s.to, s.toSun = int16(to), toSun
		open, after, afterSun = p.openEnd(), s.to, toSun
		if s.doubtful, err = p.repetition(); err != nil {
			return err
		}
	case first.kind != tokenTime || p.tok().kind == tokenTime || p.text[first.end-3] == '.':
		return p.expected(`"-" and a closing time after %s`, p.text[first.pos:first.end])
	default:
		p.loose = true
	}
	if open {
		p.ends = append(p.ends, hoursEnd{span: len(r.spans), after: after + int16(afterSun.usual())})
	}
	r.spans = append(r.spans, s)
	return nil
}

// openEnd consumes a plus sign if it marks an open end, but not if it means "and".
func (p *hoursParser) openEnd() bool { return p.peek(1).kind != tokenTime && p.accept('+') }

// halfDay reports whether the span just read, which begins at first, uses a 12-hour clock as in "9-5" or "9-12, 2-5".
// Such a span has no minutes. It ends before it begins, or begins before the previous span ends.
func (p *hoursParser) halfDay(first hoursToken, earlier []hoursSpan) bool {
	last := p.tokens[p.i-1]
	if first.kind != tokenNumber || last.kind != tokenNumber {
		return false
	}
	from, _ := clockOf(first)
	return first.n < 12 && 0 < last.n && last.n <= first.n || len(earlier) > 0 && from < int(earlier[len(earlier)-1].to)
}

// usual is when the event happens at an equinox, in minutes after midnight.
func (e sunEvent) usual() int { return [...]int{0, 5*60 + 30, 6 * 60, 18 * 60, 18*60 + 30}[e] }

// repetition reads what follows a slash, if that is not another span.
func (p *hoursParser) repetition() (repeated bool, err error) {
	if p.tok().kind != '/' || p.peek(2).kind == '-' {
		return false, nil
	}
	p.skip(1)
	if k := p.tok().kind; k != tokenNumber && k != tokenTime {
		return false, p.expected("minutes after which it repeats, as in 10:00-16:00/90")
	}
	p.skip(1)
	return true, nil
}

// endTimes adds an unknown span after each open end of the rule. It lasts some hours, or until the next span.
func (p *hoursParser) endTimes(r *hoursRule) {
	spans := r.spans
	for _, end := range p.ends {
		limit := int16(minutesPerDay)
		switch {
		case end.after >= 22*60:
			limit = min(end.after+8*60, 2*minutesPerDay)
		case end.after >= 17*60:
			limit = end.after + 10*60
		}
		for i, s := range spans {
			if i != end.span && s.fromSun == 0 && s.from > end.after {
				limit = min(limit, s.from)
			}
		}
		s := &spans[end.span]
		if s.toSun == 0 {
			s.to = min(s.to, limit)
		}
		if r.state != hoursClosed && (s.toSun != 0 || s.to < limit) {
			r.spans = append(r.spans, hoursSpan{from: s.to, fromSun: s.toSun, to: limit, doubtful: true})
		}
	}
	p.ends = p.ends[:0]
}

// time reads a time of the clock, or of the sun: sunset or (sunset-01:00).
func (p *hoursParser) time(what string) (minute int, sun sunEvent, err error) {
	if minute, ok := clockOf(p.tok()); ok {
		p.loose = p.loose || p.tok().kind == tokenNumber || p.text[p.tok().end-3] != ':'
		p.skip(1)
		return minute, 0, nil
	}
	brackets := p.accept('(')
	if p.tok().kind != tokenSun {
		return 0, 0, p.expected("%s", what)
	}
	sun = sunEvent(p.tok().n)
	if p.skip(1); !brackets {
		return 0, sun, nil
	}
	sign := p.tok().kind
	if sign != '+' && sign != '-' || p.peek(1).kind != tokenTime || p.peek(2).kind != ')' {
		return 0, 0, p.expected("a distance from the sun, as in (sunset-01:00)")
	}
	if minute = p.peek(1).n; sign == '-' {
		minute = -minute
	}
	p.skip(3)
	return minute, sun, nil
}
