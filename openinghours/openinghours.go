// Package openinghours reads opening hours as people and programs write them. It converts them to OpenStreetMap's
// opening_hours syntax, which the rest of Shortline understands.
//
// It never guesses at an ambiguous text: the error shows how to write each meaning. One table holds all its languages.
package openinghours

import (
	"errors"
	"fmt"
	"html"
	"slices"
	"strings"

	"github.com/shortline/shortline"
)

// MaxTextBytes is the length of the longest text that is read.
const MaxTextBytes = 8 << 10

// Read converts text to the syntax of shortline.ParseHours. A text that is already exactly in that syntax is returned
// unchanged, unless its writer probably meant something else.
//
// A text without information ("", "N/A", "-") gives "" and no error. A text that is unreadable, ambiguous, or has
// information but no hours ("by appointment") gives an error. Errors are meant for the text's writer. Each is one
// sentence without a full stop, which quotes the faulty part and says what to write instead.
func Read(text string) (string, error) {
	if inner, ok := quoted(text); ok {
		if hours, err := Read(inner); err == nil && hours != "" {
			return hours, nil
		}
	}
	parsed, err := shortline.ParseHours(text)
	if err == nil && parsed.Exact() && !hasClockYears(text) {
		if strings.EqualFold(strings.TrimSpace(text), "unknown") {
			return "", nil
		}
		return check(text)
	}
	if len(text) > MaxTextBytes {
		return "", fmt.Errorf("is %d bytes long, at most %d are read", len(text), MaxTextBytes)
	}
	rules, ours := read(text)
	hours := ""
	if ours == nil {
		hours, ours = finish(rules)
	}
	switch {
	case ours == nil || errors.As(ours, new(doubt)):
		return hours, ours
	case err == nil: // ParseHours skips the extra text that mappers add, but knows the syntax better
		return check(text)
	case ours == errSpecial:
		return "", err
	}
	return "", ours
}

// quoted strips quotation marks around a whole text. They are left over from a table, and would turn the hours into a
// comment.
func quoted(text string) (string, bool) {
	if len(text) < 2 || text[0] != '"' || text[len(text)-1] != '"' {
		return "", false
	}
	inner := text[1 : len(text)-1]
	return inner, !strings.Contains(inner, `"`) && strings.ContainsAny(inner, "0123456789")
}

// Week is like Read, with one text for each day, Monday first. It skips days without information, and returns "" if it
// skips all. An error names the day.
func Week(days [7]string) (string, error) {
	var week, rules []rule
	for i, text := range days {
		if i == 0 || text != days[i-1] {
			var err error
			if rules, err = readDay(text); err != nil {
				return "", fmt.Errorf("%s: %w", dayNames[i], err)
			}
		}
		for _, r := range rules {
			r.days, r.owner = 1<<i, dayNames[i]+": "
			week = append(week, r)
		}
	}
	return finish(week)
}

// readDay parses one day's hours into rules. It returns none if the text has no information.
func readDay(text string) ([]rule, error) {
	if len(text) > MaxTextBytes {
		return nil, fmt.Errorf("is %d bytes long, at most %d are read", len(text), MaxTextBytes)
	}
	v, ok, err := decode(text)
	if err != nil {
		return nil, err
	}
	if ok {
		var r values
		err = r.read(v, selector{days: 1}, 0)
		return r.rules, err
	}
	rules, err := readText(text)
	if err == errSpecial || len(rules) > 1 || len(rules) == 1 && rules[0].hasDays() {
		err = errors.New("write only the hours of this day, as in 09:00-17:00")
	}
	return rules, err
}

// doubt is the error for a text that ParseHours may accept, but that can mean something else.
type doubt string

func (d doubt) Error() string { return string(d) }

func doubtf(format string, args ...any) error { return doubt(fmt.Sprintf(format, args...)) }

// errSpecial is the error about a text that only shortline.ParseHours can judge.
var errSpecial = errors.New("has parts of the opening_hours form")

// read parses a text into rules. It returns none if the text has no information.
func read(text string) ([]rule, error) {
	v, ok, err := decode(text)
	if err != nil {
		return nil, err
	}
	if ok {
		return readValue(v)
	}
	return readText(text)
}

func readText(text string) ([]rule, error) {
	if strings.ContainsRune(text, '&') {
		text = html.UnescapeString(text)
	}
	p := split(text)
	if saysNothing(&p) {
		return nil, nil
	}
	tokens := tokenize(&p)
	if slices.ContainsFunc(tokens, func(t token) bool { return t.kind == kindSpecial }) {
		return nil, errSpecial
	}
	if err := settleDays(text, tokens); err != nil {
		return nil, err
	}
	parser := parser{text: text, tokens: tokens}
	rules, err := parser.parse()
	if err == nil && len(rules) == 0 {
		err = fmt.Errorf("%s names no times: %s", quote(text), example)
	}
	return rules, err
}

// saysNothing tells whether a text has neither words nor numbers, or says that nothing is known.
func saysNothing(p *plain) bool {
	return !slices.ContainsFunc(p.atoms, func(a atom) bool { return a.kind == atomWord || a.kind == atomNumber }) ||
		words().silence[strings.Trim(p.folded, ` .-#()"`)]
}

// finish formats rules, and checks the result with shortline.ParseHours.
func finish(rules []rule) (string, error) {
	if len(rules) == 0 {
		return "", nil
	}
	if err := resolve(rules); err != nil {
		return "", err
	}
	rules, err := arrange(rules)
	if err != nil {
		return "", err
	}
	hours := write(rules)
	if len(hours) > shortline.MaxHoursBytes {
		return "", fmt.Errorf("takes %d bytes when written out, at most %d are allowed",
			len(hours), shortline.MaxHoursBytes)
	}
	if _, err = shortline.ParseHours(hours); err != nil { // "Feb 30 off"
		return "", err
	}
	return hours, nil
}
