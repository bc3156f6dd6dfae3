package openinghours

import "fmt"

// This file reads the hours of a rule: times, closed, 24 hours, by appointment.

func (p *parser) times() error {
	r := &p.rule
	if r.trailing {
		if err := p.flush(); err != nil {
			return err
		}
	}
	if r.state != 0 && (r.state != kindTime || p.sign == kindColon) {
		return p.fault("write only the times when it is open, as in Mo-Fr 09:00-12:00,13:00-17:00")
	}
	s, n := p.span()
	if n == 0 {
		t := p.tok(0)
		return fmt.Errorf("%s has no closing time: write both, as in 09:00-17:00", quote(p.text[t.pos:t.end]))
	}
	if from, to := p.tok(0), p.tok(2); from.n >= 1900 && to.n > from.n && s.to.minute-s.from.minute < 60 {
		return errSpecial // 2030-2032 are years
	}
	if s.from.minute >= day || s.to.minute > day && !(s.to.minutes && s.to.minute <= day+night) {
		return p.fault("write times from 00:00 to 24:00")
	}
	if r.state == kindTime && p.sign == kindBreak {
		last := r.spans[len(r.spans)-1]
		return secondOpening(p.text[r.pos:r.end], s.text, s.from.minute >= last.to.minute || s.from.minute < 6*60)
	}
	r.state = kindTime
	r.spans = append(r.spans, s)
	p.take(n)
	return nil
}

// span reads a span and returns how many tokens it has; 0 if there is none.
func (p *parser) span() (span, int) {
	from, to, n, late := p.tok(0), p.tok(2), 3, false
	switch sep := p.tok(1); {
	case sep.kind == kindTo && to.kind == kindTime:
	case sep.kind == kindTo && to.kind == kindLate:
		late = true
	case sep.kind == kindPlus && to.kind != kindTime: // 17:00+
		late, n = true, 2
	default:
		return span{}, 0
	}
	s := span{from: from.clock, to: to.clock, late: late, text: p.text[from.pos:p.tok(n-1).end]}
	if late {
		s.to = clock{half: fixed}
	}
	return s, n
}

// wholeDay reads "closed" and "24 hours".
func (p *parser) wholeDay(state kind) error {
	if r := &p.rule; r.state != 0 && (r.state != state || r.trailing) {
		if err := p.flush(); err != nil {
			return err
		}
	}
	p.rule.state = state
	p.take(1)
	return nil
}

// appointment reads "or by appointment" after all hours.
func (p *parser) appointment() error {
	if err := p.flush(); err != nil {
		return err
	}
	t := p.tok(0)
	if len(p.rules) == 0 || p.tok(1).kind != kindEnd {
		return fmt.Errorf("%s names no times: %s", quote(p.text[t.pos:t.end]), example)
	}
	p.rules = append(p.rules, rule{state: kindAppointment})
	p.i++
	return nil
}
