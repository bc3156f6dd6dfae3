package shortline

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// hoursToken is a word, number or sign of an opening_hours value. The kind of a sign is the sign itself.
type hoursToken struct {
	kind     byte
	n        int // weekday (Monday is 0), month, number, minute of the day, hoursState, sunEvent or kind of holiday
	pos, end int
	detail   string // set for tokenBad
}

const (
	tokenEnd     = 'E'
	tokenBad     = 'B' // not a word of the language; detail says what was expected
	tokenWeekday = 'D'
	tokenMonth   = 'M'
	tokenHoliday = 'H'
	tokenEaster  = 'A'
	tokenWeek    = 'W'
	tokenDays    = 'Y' // the word "day" in an offset
	tokenState   = 'S'
	tokenNumber  = 'N'
	tokenTime    = 'T'
	tokenSun     = 'U'
	tokenComment = 'C'
)

// isDay tells whether the token is a weekday or a holiday.
func (t hoursToken) isDay() bool { return t.kind == tokenWeekday || t.kind == tokenHoliday }

var (
	weekdayNames = [...]string{"monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"}
	monthNames   = [...]string{
		"january", "february", "march", "april", "may", "june",
		"july", "august", "september", "october", "november", "december",
	}
	hoursWords = map[string]hoursToken{
		"ph": {kind: tokenHoliday, n: publicHoliday}, "sh": {kind: tokenHoliday, n: schoolHoliday},
		"easter": {kind: tokenEaster}, "week": {kind: tokenWeek}, "day": {kind: tokenDays}, "days": {kind: tokenDays},
		"open": {kind: tokenState, n: int(hoursOpen)}, "unknown": {kind: tokenState, n: int(hoursUnknown)},
		"off": {kind: tokenState, n: int(hoursClosed)}, "closed": {kind: tokenState, n: int(hoursClosed)},
		"dawn": {kind: tokenSun, n: 1}, "sunrise": {kind: tokenSun, n: 2},
		"sunset": {kind: tokenSun, n: 3}, "dusk": {kind: tokenSun, n: 4},
	}
)

// hoursSign returns the sign that a character stands for. It accepts lookalikes from keyboards and word processors.
func hoursSign(r rune) byte {
	switch r {
	case '-', '\u2010', '\u2011', '\u2012', '\u2013', '\u2014', '\u2212', '~', '\uff5e', '\u301c', '\uff0d':
		return '-'
	case ',', '\uff0c', '\u3001', '&':
		return ','
	case ';', '\uff1b':
		return ';'
	case ':', '\uff1a':
		return ':'
	case '+', '/', '[', ']', '(', ')':
		return byte(r)
	}
	return 0
}

// lexHours splits s into tokens, and ends them with tokenEnd. It never copies their text. loose reports that some signs
// were read as others.
func lexHours(s string) (tokens []hoursToken, loose bool) {
	tokens = make([]hoursToken, 0, 2+len(s)/2)
	for pos := 0; pos < len(s); {
		r, size := utf8.DecodeRuneInString(s[pos:])
		if unicode.In(r, unicode.Zs, unicode.Zl, unicode.Cf) { // not tabs or line breaks: Validate refuses those
			pos += size
			continue
		}
		t := hoursToken{pos: pos, end: pos + size}
		switch {
		case r >= '0' && r <= '9':
			t.lexNumber(s)
		case unicode.IsLetter(r):
			t.lexWord(s)
		case r == '"':
			t.lexComment(s)
		case r == '|' && strings.HasPrefix(s[pos:], "||"):
			t.kind, t.end = '|', pos+2
		case r == '.' && len(tokens) > 0:
			// A full stop ends a short form ("Fr. 08:00") or stands for a comma ("Su.PH").
			next, _ := utf8.DecodeRuneInString(s[t.end:])
			loose = true
			if pos = t.end; !unicode.IsLetter(next) {
				continue
			}
			t.kind = ','
		default:
			if t.kind = hoursSign(r); t.kind == 0 {
				t.kind, t.detail = tokenBad, "expected days and times such as Mo-Fr 08:00-18:00"
			}
			loose = loose || t.kind != byte(r) && (t.kind != '-' || r == '~' || r > '\u2212')
		}
		tokens = append(tokens, t)
		pos = t.end
	}
	return append(tokens, hoursToken{kind: tokenEnd, pos: len(s), end: len(s)}), loose
}

// lexNumber reads a number, or a time: digits, a colon or full stop, and two digits, without blanks between.
func (t *hoursToken) lexNumber(s string) {
	t.kind = tokenNumber
	t.n, t.end = digits(s, t.pos)
	if t.end-t.pos > 4 {
		t.kind, t.detail = tokenBad, "expected a number of at most four digits"
		return
	}
	sign, size := utf8.DecodeRuneInString(s[t.end:])
	start := t.end + size
	if hoursSign(sign) != ':' && sign != '.' || start >= len(s) || s[start] < '0' || s[start] > '9' {
		return
	}
	minute, end := digits(s, start)
	ok := t.end-t.pos <= 2 && end-start == 2 && minute < 60
	if sign == '.' && minute >= 1 && minute <= 12 && strings.HasPrefix(s[end:], ".") {
		t.kind, t.detail = tokenBad, "expected a date such as Dec 24"
		return
	}
	t.n, t.end = t.n*60+minute, end
	t.kind = tokenTime
	if !ok || t.n > 2*minutesPerDay {
		t.kind, t.detail = tokenBad, "expected a time such as 08:30, up to 48:00"
	}
}

// digits reads decimal digits starting at pos. n is correct for up to four digits.
func digits(s string, pos int) (n, end int) {
	for end = pos; end < len(s) && s[end] >= '0' && s[end] <= '9'; end++ {
		if end-pos < 4 {
			n = n*10 + int(s[end]-'0')
		}
	}
	return n, end
}

func (t *hoursToken) lexComment(s string) {
	t.kind = tokenComment
	n := strings.IndexByte(s[t.end:], '"')
	if n < 0 {
		t.kind, t.end, t.detail = tokenBad, len(s), `expected a closing " after the comment`
		return
	}
	t.end += n + 1
}

// lexWord reads a word in upper or lower case. Days may be written with two letters or more, months with three or more.
func (t *hoursToken) lexWord(s string) {
	for t.end < len(s) {
		r, size := utf8.DecodeRuneInString(s[t.end:])
		if !unicode.IsLetter(r) {
			break
		}
		t.end += size
	}
	t.kind, t.detail = tokenBad, unknownWord
	if t.end-t.pos > len("wednesday") { // the longest valid word
		return
	}
	word := strings.ToLower(s[t.pos:t.end])
	if known, ok := hoursWords[word]; ok {
		t.kind, t.n = known.kind, known.n
	} else if n := abbreviated(word, weekdayNames[:], 2); n >= 0 {
		t.kind, t.n = tokenWeekday, n
	} else if n = abbreviated(word, monthNames[:], 3); n >= 0 {
		t.kind, t.n = tokenMonth, n+1
	}
}

const unknownWord = "expected a day (Mo, Tu, We, Th, Fr, Sa, Su, PH, SH), a month (Jan to Dec), " +
	"week, open, off or unknown"

// abbreviated returns the index of the name that begins with word, or -1. The word needs at least shortest letters.
func abbreviated(word string, names []string, shortest int) int {
	if len(word) < shortest {
		return -1
	}
	for i, name := range names {
		if strings.HasPrefix(name, word) {
			return i
		}
	}
	return -1
}
