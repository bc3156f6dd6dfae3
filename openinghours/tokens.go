package openinghours

import "strconv"

// token is a part of a text that means something.
type token struct {
	meaning
	clock
	pos, end int // its position in the text
}

// tokenize reads the atoms of a text. The last token is kindEnd.
func tokenize(p *plain) []token {
	v := words()
	tokens := make([]token, 0, len(p.atoms)+1)
	last := kindEnd
	for i := 0; i < len(p.atoms); {
		a := p.atoms[i]
		t := token{pos: a.pos}
		n := 1
		switch a.kind {
		case atomWord, atomNumber:
			t.meaning, n = v.match(p, i)
			// "8h-24h" ends with a time, though "24h" alone is the whole day.
			ends := last == kindTo && t.kind != kindTime && t.kind != kindDay
			switch {
			case a.kind == atomNumber && (n == 0 || ends):
				t, n = number(v, p, i)
			case n == 0:
				n = 1
			case t.kind == kindTime:
				t.clock = clock{minute: t.n, half: fixed}
			}
		case '-':
			if t.meaning, n = v.match(p, i); n == 0 { // "-feira" is not a range
				t.kind, n = kindTo, 1
			}
		case ',', '&', '/':
			t.kind = kindAnd
		case '+':
			t.kind = kindPlus
		case ':':
			t.kind = kindColon
		case ';':
			t.kind = kindBreak
		case '|', '\n':
			t.kind = kindLine
			if a.kind == '|' && p.is(i+1, '|') {
				t.kind = kindSpecial
			}
		case '.', '\'', '(', ')':
			t.kind = kindSkip
			if a.kind == '.' && p.is(i+1, '.') { // "Mon..Fri"
				t.kind, n = kindTo, 2
			} else if a.kind == '.' && last == kindDay && p.is(i+1, atomWord) && p.atoms[i+1].glued {
				t.kind = kindDot // "Mo.Fr"
			}
		case '[':
			t.kind = kindSpecial
		}
		i += n
		t.end = p.atoms[i-1].after
		if t.kind != kindSkip && t.kind != kindHour {
			last = t.kind
			tokens = append(tokens, t)
		}
	}
	return append(tokens, token{meaning: meaning{kind: kindEnd}, pos: len(p.text), end: len(p.text)})
}

// number reads a time or a date that begins with atom i, and returns how many atoms it took.
func number(v *vocabulary, p *plain, i int) (token, int) {
	t := token{pos: p.atoms[i].pos}
	digits := p.word(i, i)
	if len(digits) > 4 {
		return t, 1
	}
	value, _ := strconv.Atoi(digits)
	if date, ok := isoDate(p, i, value); ok {
		t.kind, t.n = kindDate, date
		return t, 5
	}
	t.kind, t.n = kindTime, value
	t.padded = digits[0] == '0' && len(digits) != 3 || digits == "000"
	hour, minute, n := value, 0, 1
	if len(digits) > 2 {
		hour, minute, t.minutes = value/100, value%100, true
	} else if m, took := minutes(v, p, i+1); took > 0 {
		minute, n, t.minutes = m, 1+took, true
	}
	t.minute = hour*60 + minute
	if minute >= 60 || t.minute > 2*day {
		t.kind = kindUnread
		return t, n
	}
	if p.is(i+n, '.') && p.is(i+n+1, atomWord) {
		n++ // "9.00 Uhr" and "9. am" alike
	}
	if i+n < len(p.atoms) {
		next := p.atoms[i+n]
		m, took := v.match(p, i+n)
		switch word := p.word(i+n, i+n); {
		case m.kind == kindHour:
			t.unit = true
		case m.kind == kindHalf:
			t.half = half(m.n)
			n += took
		case next.glued && word == "a":
			t.half = am
			n++
		case next.glued && word == "p":
			t.half = pm
			n++
		}
	}
	if t.half != unmarked && !t.toDay() {
		t.kind = kindUnread
	}
	return t, n
}

// toDay converts a time with am or pm to 24-hour time. It returns false for a time such as 15 am.
func (c *clock) toDay() bool {
	switch hour := c.minute / 60; {
	case hour > 12: // the pm in 17:00 pm is redundant
		ok := c.half == pm && hour < 24
		c.half = unmarked
		return ok
	case hour == 12 && c.half == am:
		c.minute -= 12 * 60
	case hour < 12 && c.half == pm:
		c.minute += 12 * 60
	}
	return true
}

// minutes reads what follows an hour: ":30", ".30", "h30", " Uhr 30". It skips seconds.
func minutes(v *vocabulary, p *plain, i int) (minute, took int) {
	if !p.is(i+1, atomNumber) || len(p.word(i+1, i+1)) != 2 {
		return 0, 0
	}
	sep, digits := p.atoms[i], p.atoms[i+1]
	switch {
	case sep.kind == ':' || sep.kind == '.':
		if !digits.glued || !sep.glued {
			return 0, 0
		}
	case sep.kind == atomWord:
		if m, n := v.match(p, i); m.kind != kindHour || n != 1 {
			return 0, 0
		}
		if !digits.glued && i+2 < len(p.atoms) && p.word(i+2, i+2) == p.word(i, i) {
			return 0, 0 // "9 Uhr 12 Uhr" are two times
		}
	default:
		return 0, 0
	}
	minute, _ = strconv.Atoi(p.word(i+1, i+1))
	if sep.kind == ':' && p.is(i+2, ':') && p.is(i+3, atomNumber) && p.atoms[i+3].glued && len(p.word(i+3, i+3)) == 2 {
		return minute, 4
	}
	return minute, 2
}

// isoDate reads 2026-12-24.
func isoDate(p *plain, i, year int) (int, bool) {
	if year < 1900 || !p.is(i+1, '-') || !p.is(i+2, atomNumber) || !p.is(i+3, '-') || !p.is(i+4, atomNumber) ||
		len(p.word(i+2, i+2)) != 2 || len(p.word(i+4, i+4)) != 2 {
		return 0, false
	}
	month, _ := strconv.Atoi(p.word(i+2, i+2))
	date, _ := strconv.Atoi(p.word(i+4, i+4))
	return year<<9 | month<<5 | date, month >= 1 && month <= 12 && date >= 1 && date <= 31
}
