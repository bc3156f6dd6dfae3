package shortline

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// ParseHours reads opening hours in OpenStreetMap's opening_hours form. The error says which part of the text is not
// understood and what was expected there. It can be shown to the text's author. ParseHours understands:
//
//   - rules, separated by ";" (replaces), "," (adds) and "||" (fallback); see Hours for what these mean
//   - 24/7
//   - weekdays: Mo-Fr, Sa,Su, Fr-Mo, by their number in the month Mo[1], Th[1,3], Su[2-4], Fr[-1]
//   - holidays: PH, SH, PH,Su, SH Mo-Fr
//   - offsets from holidays and numbered weekdays: PH -1 day, Sa[1] +1 day
//   - dates: Jan-Mar, Nov-Feb, Dec 25, Dec 24-26, Dec 24,31, Jan 1-31/7, Mar 1-Oct 31, Mar 1+
//   - dates with years: 2030 Dec 31, 2030 Dec 24-2031 Jan 6, 2030 Mar 1+
//   - dates that move: easter, easter -2 days, Mar Su[-1]-Oct Su[-1], easter-Oct Su[1] -1 day
//   - years: 2030, 2030-2032, 2030-2040/2, 2030+
//   - ISO weeks: week 10, week 1-53/2
//   - times: 08:00-12:00,13:00-18:00, past midnight 18:00-02:00 or 18:00-26:00, with an open end 17:00+, alone 10:00,
//     repeated 10:00-16:00/90 or /01:30, by the sun 08:00-sunset, (sunrise+01:00)-dusk
//   - open, off, closed, unknown, and "comments" before or after
//
// It also accepts informal spellings if they are unambiguous:
//
//   - upper and lower case, extra or missing blanks, longer English names (Mon, Sept), and lookalike signs
//   - a colon after the days, and missing, doubled or stray separators
//   - times without minutes (8-18), with a full stop (8.30-18.30) or without a separator (0830-1830)
//   - selectors in another order (08:00-18:00 Apr-Oct)
//
// A four-digit number of at least 1900 is a year, unless it follows a day. "2000-2200" alone could be years or times,
// so it is an error. Package openinghours handles other languages, am and pm.
func ParseHours(s string) (*Hours, error) {
	switch {
	case len(s) > MaxHoursBytes:
		return nil, fmt.Errorf("is %d bytes long, at most %d are allowed", len(s), MaxHoursBytes)
	case !utf8.ValidString(s):
		return nil, errors.New("is not valid UTF-8")
	case strings.ContainsFunc(s, unicode.IsControl):
		return nil, errors.New("contains control characters; line breaks and tabs are not allowed")
	}
	p := hoursParser{text: s}
	p.tokens, p.loose = lexHours(s)
	rules, err := p.parse()
	if err != nil {
		return nil, err
	}
	h := &Hours{text: s, loose: p.loose}
	h.compile(rules)
	return h, nil
}

// hoursParser reads tokens from left to right without backtracking. Every loop iteration consumes at least one token.
type hoursParser struct {
	text   string
	tokens []hoursToken
	i      int        // never past the last token, tokenEnd
	ends   []hoursEnd // the open ends of the current rule
	loose  bool       // an informal spelling was accepted
}

func (p *hoursParser) tok() hoursToken { return p.tokens[p.i] }

// peek returns the token n places ahead, or tokenEnd.
func (p *hoursParser) peek(n int) hoursToken { return p.tokens[min(p.i+n, len(p.tokens)-1)] }

func (p *hoursParser) skip(n int) { p.i = min(p.i+n, len(p.tokens)-1) }

// accept consumes the next token if it is of the kind.
func (p *hoursParser) accept(kind byte) bool {
	if p.tok().kind != kind {
		return false
	}
	p.skip(1)
	return true
}

// expected returns an error that says what was expected instead of the next token.
func (p *hoursParser) expected(format string, args ...any) error {
	t := p.tok()
	detail := "expected " + fmt.Sprintf(format, args...)
	switch t.kind {
	case tokenBad:
		detail = t.detail
	case tokenEnd:
		return errors.New("ends too early: " + detail)
	}
	return p.fault(t, detail)
}

// fault returns an error that quotes the text starting at t.
func (p *hoursParser) fault(t hoursToken, detail string) error {
	const most = 40
	part := p.text[t.pos:]
	if len(part) > most {
		end := most
		for !utf8.RuneStart(part[end]) {
			end--
		}
		part = part[:end]
	}
	return fmt.Errorf("cannot read %q: %s", part, detail)
}

func (p *hoursParser) parse() (*hoursRules, error) {
	rules := &hoursRules{}
	shift := false // the last rule with days has times
	separator := p.separator()
	for {
		r := hoursRule{state: hoursOpen, fallback: separator == '|', adds: separator == ','}
		names, err := p.rule(&r)
		if err != nil {
			return nil, err
		}
		if times := len(r.spans) > 0; names || !times || r.fallback {
			shift = names && times
		} else {
			r.adds = r.adds || shift || r.state == hoursUnknown
		}
		rules.add(r)
		if separator = p.separator(); p.tok().kind == tokenEnd {
			return rules, nil
		}
	}
}

// separator consumes the separators between two rules. A missing separator counts as a comma, as in "Mo-Fr 08:00-12:00
// Sa 08:00-10:00".
func (p *hoursParser) separator() byte {
	strongest := byte(',')
	for start := p.i; ; p.skip(1) {
		t := p.tok()
		switch {
		case t.kind == ',':
		case t.kind == ';' || t.kind == ':' && start > 0:
			p.loose = p.loose || t.kind == ':'
			if strongest == ',' {
				strongest = ';'
			}
		case t.kind == '|':
			strongest = '|'
		default:
			p.loose = p.loose || p.i != start+1 && t.kind != tokenEnd && p.i > 0
			return strongest
		}
	}
}

func (rs *hoursRules) add(r hoursRule) {
	for _, d := range r.days {
		rs.holidays = rs.holidays || d.holidays&publicHoliday != 0
	}
	for _, s := range r.spans {
		r.late = r.late || s.to > minutesPerDay || s.fromSun|s.toSun != 0
		rs.sun = rs.sun || s.fromSun|s.toSun != 0
	}
	rs.late = rs.late || r.late
	rs.weeks = rs.weeks || len(r.weeks) > 0
	rs.list = append(rs.list, r)
}

// hoursParts are the parts of a rule that were read.
type hoursParts struct {
	dates, days, times, state, comment bool
	stateFirst                         bool // "closed Mo"
}

// rule reads one rule. names reports whether the rule selects particular days.
func (p *hoursParser) rule(r *hoursRule) (names bool, err error) {
	var has hoursParts
	for start := p.i; err == nil; {
		t := p.tok()
		switch {
		case p.atEnd(), p.i > start && p.nextBegins(has):
			return has.dates || has.days, p.endRule(r, has, p.tokens[start])
		case t.kind == tokenComment:
			p.loose = p.loose || p.i == start && !p.endsAfter(1) && p.peek(1).kind != ':'
			p.skip(1)
			has.comment = has.comment || p.tok().kind != ':'
		case t.kind == ':' && p.i > start &&
			(!has.times && !has.state || p.endsAfter(1) || p.peek(1).kind == tokenState):
			if p.skip(1); p.atEnd() {
				return false, p.expected("days or times after the colon")
			}
		case t.kind == '(' && p.peek(1).kind != tokenSun:
			return false, p.expected("a comment in quotes, not in brackets")
		case has.state && !p.fitsState(r, has), has.times && !p.fitsTimes(has):
			return false, p.expected(`";" between rules`)
		case t.kind == tokenState:
			has.state, has.stateFirst = true, p.i == start
			p.loose = p.loose || has.stateFirst && !p.endsAfter(1)
			r.state = hoursState(t.n)
			p.skip(1)
		case p.atAlways():
			p.skip(3)
			has.times = true
		case p.atTime(has):
			has.times, err = true, p.times(r, has)
		case p.atDates(has):
			has.dates, err = true, p.wideRange(r)
		case p.atDays():
			has.days, err = true, p.days(r, has)
		case t.kind == tokenNumber:
			return false, p.expected("a time with minutes such as 08:00")
		default:
			return false, p.expected(`";" between rules, or one of open, off and unknown`)
		}
	}
	return false, err
}

// endRule completes a rule that began with first.
func (p *hoursParser) endRule(r *hoursRule, has hoursParts, first hoursToken) error {
	if p.tok() == first {
		return p.expected("a rule such as Mo-Fr 08:00-18:00")
	}
	if has.comment && !has.state {
		r.state = hoursUnknown
	}
	if first.kind == tokenComment && has.comment && r.state == hoursClosed && !has.dates && !has.days && !has.times {
		return p.fault(first, "expected the days that are off, as in Dec 25 off")
	}
	p.endTimes(r)
	return nil
}

// fitsState reports whether the next token can belong to a rule that already has "off" or "open". Anything may follow
// "closed Mo", times may follow "Mo open", and dates may follow "Mo off". "Mo off 10:00-18:00" is ambiguous.
func (p *hoursParser) fitsState(r *hoursRule, has hoursParts) bool {
	if p.atTime(has) {
		return !has.days || r.state == hoursOpen
	}
	return (has.stateFirst || p.atDates(has) && !has.dates) && p.tok().kind != tokenState
}

// endsAfter reports whether the rule ends after n more tokens and an optional comment.
func (p *hoursParser) endsAfter(n int) bool {
	if p.peek(n).kind == tokenComment {
		n++
	}
	return strings.IndexByte("E,;|", p.peek(n).kind) >= 0
}

// fitsTimes reports whether the next token can belong to a rule that already has its times. A state can. Dates or days
// can if the rule has none yet.
func (p *hoursParser) fitsTimes(has hoursParts) bool {
	switch {
	case p.atDates(has):
		return !has.dates && p.follows() == 0
	case p.atDays():
		return !has.days && p.follows() == 0
	}
	return p.tok().kind == tokenState
}

// atEnd reports whether a separator or the end of the text is next.
func (p *hoursParser) atEnd() bool { return strings.IndexByte("E,;|", p.tok().kind) >= 0 }

func (p *hoursParser) atDays() bool { return p.peek(0).isDay() }

// nextBegins reports whether a new rule begins here without a separator. It does if days or dates come again, with
// their own times or state.
func (p *hoursParser) nextBegins(has hoursParts) bool {
	complete := has.state && !has.stateFirst
	if !complete && !has.times {
		return false
	}
	if p.tok().kind == ':' { // instead of a semicolon
		return p.peek(1).isDay() || p.peek(1).kind == tokenMonth
	}
	if complete || p.atDates(has) && has.dates || p.atDays() && has.days {
		return p.follows() != 0
	}
	return p.follows() == tokenState
}

// follows looks ahead at what the rule says about the days that come next. It returns tokenTime for times, tokenState
// for off or unknown, and 0 for nothing.
func (p *hoursParser) follows() byte {
	if !p.atDays() && !p.atDates(hoursParts{}) {
		return 0
	}
	for i := p.i; ; i++ {
		t, afterDay := p.tokens[i], p.tokens[max(i, 1)-1].isDay()
		switch {
		case t.kind == tokenEnd || t.kind == ';' || t.kind == '|' || t.kind == ',' && p.tokens[i+1].kind == tokenTime:
			return 0
		case t.kind == tokenTime || t.kind == tokenSun || t.kind == tokenNumber && afterDay:
			return tokenTime
		case t.kind == tokenState && t.n != int(hoursOpen):
			return tokenState
		}
	}
}
