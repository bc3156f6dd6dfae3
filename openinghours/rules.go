package openinghours

import (
	"fmt"
	"slices"
)

// selector is the days of a rule. An empty one stands for every day.
type selector struct {
	dates    string // such as Dec 24-26, or ""
	days     int    // a bit for each day, Monday is bit 0
	holidays bool
}

func (s selector) hasDays() bool { return s != selector{} }

// rule is what a text says about some days.
type rule struct {
	selector
	state    kind // kindTime, kindClosed, kindAllDay or kindAppointment; 0 while only the days are known
	spans    []span
	times    [][2]int // resolved, in minutes from midnight
	after    kind     // the strongest separator between the previous rule and this one
	always   bool     // closed in each season
	trailing bool     // the days follow the hours: "9-5 Mon-Fri"
	pos, end int
	text     string
	owner    string // the prefix of errors about its times
}

func (r *rule) empty() bool { return r.pos == r.end }

// parser turns tokens into rules. It reads from left to right without backtracking.
type parser struct {
	text   string
	tokens []token
	i      int
	rule   rule // the current rule
	rules  []rule
	sign   kind   // the strongest separator since the last other token
	turned bool   // hours come before their days throughout the text
	season string // the months of the last rule, if it has hours for a part of the year
}

const example = "write days and times such as Mo-Fr 09:00-17:00"

func (p *parser) parse() ([]rule, error) {
	if n := len(p.tokens); n > 2 {
		first := p.tokens[0].kind
		p.turned = (first == kindTime || first == kindAllDay) && p.tokens[n-2].isDay()
	}
	for p.tok(0).kind != kindEnd {
		if err := p.next(); err != nil {
			return nil, err
		}
	}
	err := p.flush()
	return p.rules, err
}

// next consumes at least one token.
func (p *parser) next() error {
	t := p.tok(0)
	switch t.kind {
	case kindAnd, kindColon, kindBreak, kindLine:
		return p.separate(t.kind)
	case kindPlus: // "9-12 + 14-18"
		if p.rule.state != 0 {
			return p.separate(kindAnd)
		}
	case kindTo:
		return p.dash()
	case kindHalf: // "am Sonntag"
		p.i++
		return nil
	case kindDot:
		if p.tok(1).kind != kindDays { // "Su.PH"
			return p.separate(kindAnd)
		}
		return doubtf("%s can be two days or all between them: write a comma or a dash",
			quote(p.text[p.rule.pos:p.tok(1).end]))
	case kindUnclear:
		return doubtf("%s holds Saturday for some people and not for others: write Mo-Fr or Mo-Sa",
			quote(p.text[t.pos:t.end]))
	case kindDays, kindHoliday:
		return p.days()
	case kindMonth, kindDate:
		return p.dates()
	case kindTime:
		if p.tok(1).kind == kindMonth && (t.isDate() || t.isYear()) { // 24. Dez, 2030 Dec 24
			return p.dates()
		}
		return p.times()
	case kindClosed, kindAllDay:
		return p.wholeDay(t.kind)
	case kindAppointment:
		return p.appointment()
	}
	return p.fault(example)
}

// tok looks ahead by the given number of tokens. Past the end, it returns the last token.
func (p *parser) tok(ahead int) *token { return &p.tokens[min(p.i+ahead, len(p.tokens)-1)] }

func (p *parser) separate(sign kind) error {
	p.sign = max(p.sign, sign)
	p.i++
	return nil
}

// dash reads a dash outside a range: at the start of a line, after days ("Monday - 9-5", "Sonn- und Feiertage"), or
// between rules.
func (p *parser) dash() error {
	switch r := &p.rule; {
	case p.i == 0 || p.sign == kindLine, r.state == 0 && r.hasDays(), r.state != 0 && p.tok(1).isDay():
		return p.separate(kindAnd)
	}
	return p.fault(example)
}

// fault quotes the text from the next token on.
func (p *parser) fault(advice string) error {
	return fmt.Errorf("cannot read %s: %s", quote(p.text[p.tok(0).pos:]), advice)
}

// take adds the next tokens to the rule.
func (p *parser) take(n int) {
	if p.rule.empty() {
		p.rule.pos = p.tok(0).pos
	}
	p.rule.end = p.tok(n - 1).end
	p.i += n
	p.sign = 0
}

// flush ends the rule.
func (p *parser) flush() error {
	r := p.rule
	p.rule = rule{after: p.sign}
	if r.empty() {
		return nil
	}
	r.text = p.text[r.pos:r.end]
	if r.state == 0 {
		const advice = "%s has no times: write them behind it, or off if it is closed"
		if slices.ContainsFunc(p.tokens, func(t token) bool { return t.kind == kindTime }) {
			return doubtf(advice, quote(r.text)) // without any times, days are open all day
		}
		return fmt.Errorf(advice, quote(r.text))
	}
	if !r.hasDays() && len(p.rules) > 0 {
		return fmt.Errorf("%s has no days: write them before it, as in Sa 09:00-12:00", quote(r.text))
	}
	if r.dates == "" && r.state != kindClosed && p.season != "" {
		if r.after > kindAnd {
			return fmt.Errorf("%s can be for %s or for the whole year: write the months before it, or put it first",
				quote(r.text), p.season)
		}
		r.dates = p.season // "Jun-Aug Mo-Fr 9-17, Sa 9-12"
	}
	if p.season = ""; r.isSeason() {
		p.season = r.dates
	}
	p.rules = append(p.rules, r)
	return nil
}

// beginDays ends the rule if the days that follow belong to the next one.
func (p *parser) beginDays() error {
	r := &p.rule
	if r.state == 0 {
		if r.days != 0 && p.sign > kindAnd {
			return p.flush()
		}
		return nil
	}
	joined := p.sign == 0 || p.turned || r.state == kindClosed && p.sign == kindAnd // "9-5 Mon-Fri", "closed Sunday"
	if r.hasDays() {
		joined = r.trailing && p.sign <= kindAnd // "9-5 Mon, Wed"
	}
	if !joined {
		return p.flush()
	}
	r.trailing = true
	return nil
}

func (p *parser) days() error {
	if err := p.beginDays(); err != nil {
		return err
	}
	from, to := p.tok(0), p.tok(2)
	if from.kind == kindHoliday {
		p.rule.holidays = true
		p.take(1)
		return nil
	}
	if p.tok(1).kind != kindTo || to.kind != kindDays {
		p.rule.days |= from.n
		p.take(1)
		return nil
	}
	if from.n&(from.n-1) != 0 || to.n&(to.n-1) != 0 || from.n == to.n {
		return p.fault("write two different days at the ends, as in Mo-Fr")
	}
	for d := from.n; ; d = (d<<1 | d>>6) & everyDay {
		if p.rule.days |= d; d == to.n {
			break
		}
	}
	p.take(3)
	return nil
}
