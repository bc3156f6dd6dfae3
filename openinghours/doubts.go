package openinghours

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// check takes a text that shortline.ParseHours accepts. It returns the text, unless the writer probably meant something
// else:
//
//   - a span that looks like 12-hour time: 9:00-5:00
//   - a second opening after ";", which replaces the first: Mo-Fr 09:00-12:00; 14:00-18:00
//
// It does not allocate unless it finds something.
func check(text string) (string, error) {
	var e evidence
	for l := (lexeme{}); l.next(text); {
		if l.kind == lexTime {
			e.add(l.clock)
		}
	}
	var rule, before part // the current rule between two ";", and the previous one
	previous := 0         // where the last span of the same day ends
	l := lexeme{}
	for more := true; more; {
		more = l.next(text)
		switch {
		case !more || l.kind == ';' || l.kind == '|':
			rule.end = l.pos
			if err := rule.replaces(text, &before); err != nil {
				return "", err
			}
			before, rule = rule, part{pos: l.end, afterSemicolon: l.kind == ';'}
			previous = 0
		case l.kind == lexWord || l.kind == '"':
			rule.open = false
			previous = 0
		case l.kind == lexTime:
			if rule.first == 0 {
				rule.first, rule.begins = l.pos+1, l.clock.minute
			}
			rule.open = true
			s, pos, ahead := span{from: l.clock}, l.pos, l
			if !ahead.next(text) || ahead.kind != '-' || !ahead.next(text) || ahead.kind != lexTime {
				continue
			}
			l = ahead
			s.to, s.text = l.clock, text[pos:l.end]
			var err error
			if _, previous, err = s.resolve(e, previous, false); err != nil {
				return "", err
			}
			rule.ends = previous
		}
	}
	return text, nil
}

// hasClockYears detects times that shortline.ParseHours would read as years: 1900-2300. They must be at least an hour
// apart, and the text must have no other times.
func hasClockYears(text string) bool {
	if strings.Contains(text, ":") {
		return false
	}
	year := 0
	for l := (lexeme{}); l.next(text); {
		switch {
		case l.kind == lexNumber && l.end-l.pos == 4:
			from, to := year/100*60+year%100, l.number/100*60+l.number%100
			if year != 0 && l.number <= 2400 && l.number%100 < 60 && to-from >= 60 {
				return true
			}
			year = l.number
		case l.kind != '-':
			year = 0
		}
	}
	return false
}

// part is one rule in opening_hours syntax, or several joined by commas.
type part struct {
	pos, end       int
	first          int // where its first time begins, plus 1; 0 if it has none
	afterSemicolon bool
	open           bool // ends with times and not with "off" or a comment
	begins, ends   int  // the minutes of its first and its last time
}

// days returns the text before the first time.
func (r *part) days(text string) string {
	return strings.Trim(text[r.pos:max(r.pos, r.first-1)], " :")
}

// replaces returns an error if r fully overrides the previous rule, because it names the same days or none.
func (r *part) replaces(text string, before *part) error {
	if !r.afterSemicolon || !r.open || !before.open || r.first == 0 || before.first == 0 {
		return nil
	}
	days, other := r.days(text), before.days(text)
	holidays := strings.EqualFold(other, "PH") || strings.EqualFold(other, "SH")
	if holidays || days != "" && !strings.EqualFold(days, other) {
		return nil
	}
	first, second := strings.TrimSpace(text[before.pos:before.end]), strings.TrimSpace(text[r.first-1:r.end])
	return secondOpening(first, second, r.begins >= before.ends)
}

// secondOpening returns the error for hours after ";" that have no days of their own. later is true if they could be a
// second opening on the previous rule's days.
func secondOpening(first, second string, later bool) error {
	advice := "write the days before it, as in Sa " + second
	if later {
		advice = fmt.Sprintf("write a comma, as in %s,%s", first, second)
	}
	if len(advice) > 120 {
		advice = "write a comma in its place, or the days before it"
	}
	return doubtf(`%s after ";" can replace the hours before it: %s`, quote(second), advice)
}

// lexeme is a token of opening_hours syntax. Its kind is one of those below, or the sign itself.
type lexeme struct {
	kind     byte
	pos, end int
	number   int // of lexNumber
	clock    clock
}

const (
	lexWord   = 'a'
	lexNumber = '0'
	lexTime   = 't'
)

// next goes on to the next lexeme, if there is one.
func (l *lexeme) next(text string) bool {
	for l.end < len(text) && text[l.end] == ' ' {
		l.end++
	}
	l.pos = l.end
	if l.pos == len(text) {
		l.kind = 0
		return false
	}
	switch b := text[l.pos]; {
	case b == '"':
		l.kind = b
		if n := strings.IndexByte(text[l.pos+1:], '"'); n >= 0 {
			l.end += n + 2
		} else {
			l.end = len(text)
		}
	case isDigit(b):
		l.digits(text)
	case isLetter(b):
		l.kind = lexWord
		for l.end < len(text) && isLetter(text[l.end]) {
			l.end++
		}
	case b < utf8.RuneSelf:
		l.kind = b
		l.end++
	default: // dashes and spaces are ordinary signs here
		r, size := utf8.DecodeRuneInString(text[l.pos:])
		l.kind = sign(r)
		l.end += size
		if l.kind == ' ' {
			return l.next(text)
		}
	}
	return true
}

// digits reads a number, or a time if a colon and minutes follow.
func (l *lexeme) digits(text string) {
	l.kind, l.number = lexNumber, 0
	for ; l.end < len(text) && isDigit(text[l.end]); l.end++ {
		l.number = min(l.number*10+int(text[l.end]-'0'), 1e5)
	}
	if l.end+2 < len(text) && text[l.end] == ':' && isDigit(text[l.end+1]) && isDigit(text[l.end+2]) {
		minute := int(text[l.end+1]-'0')*10 + int(text[l.end+2]-'0')
		l.kind = lexTime
		l.clock = clock{minute: l.number*60 + minute, minutes: true, padded: text[l.pos] == '0'}
		l.end += 3
	}
}

func isDigit(b byte) bool { return b >= '0' && b <= '9' }

func isLetter(b byte) bool { return b|0x20 >= 'a' && b|0x20 <= 'z' }
