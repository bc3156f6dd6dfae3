package openinghours

import (
	"math/bits"
	"strconv"
	"strings"
)

var (
	dayNames   = [7]string{"Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"}
	dayCodes   = [7]string{"Mo", "Tu", "We", "Th", "Fr", "Sa", "Su"}
	monthCodes = [13]string{"", "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"}
)

// settleDays detects the language of the day names, and turns each day token into kindDays.
func settleDays(text string, tokens []token) error {
	const all = 1<<len(languages) - 1
	candidates, strong, found := all, 0, false
	for _, t := range tokens {
		if t.kind == kindDay {
			candidates &= t.languages()
			strong |= t.languages() &^ int(t.weak)
			found = true
		}
	}
	if candidates&strong != 0 {
		candidates &= strong
	}
	for i := range tokens {
		t := &tokens[i]
		if t.days == nil {
			continue
		}
		if known := found && candidates != 0 && candidates&^t.languages() == 0; t.kind == kindMonth && !known &&
			!besideDay(tokens, i) {
			continue // "Mar" is March
		}
		in := candidates & t.languages()
		if in == 0 { // languages are mixed, so each word is read alone
			if in = t.languages() &^ int(t.weak); in == 0 {
				in = t.languages()
			}
		}
		first := t.days[bits.TrailingZeros(uint(in))]
		for l := range languages {
			if in&(1<<l) != 0 && t.days[l] != first {
				a, b := first-1, t.days[l]-1
				return doubtf("%s is %s in %s and %s in %s: write %s or %s", quote(text[t.pos:t.end]),
					dayNames[a], languages[bits.TrailingZeros(uint(in))].name, dayNames[b], languages[l].name,
					dayCodes[a], dayCodes[b])
			}
		}
		t.kind, t.n = kindDays, 1<<(first-1)
	}
	return nil
}

func (t *token) isDay() bool { return t.kind == kindDays || t.kind == kindHoliday }

// languages returns a bit for each language that has the word as a day.
func (m *meaning) languages() (in int) {
	for l, day := range m.days {
		if day != 0 {
			in |= 1 << l
		}
	}
	return in
}

// besideDay tells whether a range or a list joins token i with a day: "Mar-Sa" begins on a Tuesday.
func besideDay(tokens []token, i int) bool {
	joins := func(at, other int) bool {
		return other >= 0 && other < len(tokens) && (tokens[at].kind == kindTo || tokens[at].kind == kindAnd) &&
			(tokens[other].kind == kindDay || tokens[other].kind == kindDays)
	}
	return i > 1 && joins(i-1, i-2) || joins(min(i+1, len(tokens)-1), i+2)
}

// quote shows a part of a text, shortened.
func quote(part string) string {
	const most = 40
	return strconv.Quote(strings.ToValidUTF8(part[:min(len(part), most)], ""))
}
