package openinghours

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// atom is a word, a number or a punctuation sign.
type atom struct {
	kind       byte // atomWord, atomNumber, or the sign itself
	glued      bool // no space before it
	from, to   int  // its position in plain.folded
	pos, after int  // its position in plain.text
}

const (
	atomWord    = 'w'
	atomNumber  = '0'
	atomUnknown = '?'
)

// plain is a text split into atoms. folded has them in lower case, without accents, and separated by single spaces. So
// a phrase of several atoms is a substring of it.
type plain struct {
	text   string
	folded string
	atoms  []atom
}

// split cuts a text into atoms in linear time.
func split(text string) plain {
	p := plain{text: text, atoms: make([]atom, 0, 2+len(text)/2)}
	folded := make([]byte, 0, len(text)+len(text)/2)
	glued := false
	for pos := 0; pos < len(text); {
		r, size := utf8.DecodeRuneInString(text[pos:])
		a := atom{pos: pos, after: pos + size, glued: glued}
		switch {
		case r == '<':
			a.kind, a.after = tag(text, pos)
		case r >= '0' && r <= '9':
			a.kind = atomNumber
			for a.after < len(text) && text[a.after] >= '0' && text[a.after] <= '9' {
				a.after++
			}
		case unicode.IsLetter(r):
			a.kind = atomWord
			for a.after < len(text) {
				r, size = utf8.DecodeRuneInString(text[a.after:])
				if !unicode.IsLetter(r) && !unicode.IsMark(r) {
					break
				}
				a.after += size
			}
		default:
			a.kind = sign(r)
		}
		pos = a.after
		if glued = a.kind != ' '; !glued {
			continue
		}
		if len(folded) > 0 {
			folded = append(folded, ' ')
		}
		a.from = len(folded)
		if a.kind == atomWord {
			folded = fold(folded, text[a.pos:a.after])
		} else if a.kind == atomNumber {
			folded = append(folded, text[a.pos:a.after]...)
		} else {
			folded = append(folded, a.kind)
		}
		a.to = len(folded)
		p.atoms = append(p.atoms, a)
	}
	p.folded = string(folded)
	return p
}

// word returns the folded text of atoms i to j, j included.
func (p *plain) word(i, j int) string { return p.folded[p.atoms[i].from:p.atoms[j].to] }

// is tells whether atom i exists and is of the kind.
func (p *plain) is(i int, kind byte) bool { return i < len(p.atoms) && p.atoms[i].kind == kind }

// sign returns the plain sign for r: a space if r is invisible, and atomUnknown if there is none.
func sign(r rune) byte {
	switch {
	case unicode.Is(unicode.Pd, r) || r == '\u2212' || r == '~' || r == '\uff5e': // dashes, minus, tildes
		return '-'
	case strings.ContainsRune("\n\r\u2028\u2029\u2022\u00b7", r): // bullets separate lines too
		return '\n'
	case r == '\u2019' || r == '`':
		return '\''
	case r == '\uff1a':
		return ':'
	case r < utf8.RuneSelf && strings.ContainsRune(`,;|/&+:.'"()[]#`, r):
		return byte(r)
	case r == '\t' || unicode.In(r, unicode.Zs, unicode.Cf): // includes byte order and direction marks
		return ' '
	}
	return atomUnknown
}

// tag reads the HTML tag at pos. Tags that only style text count as a space. Others end the line.
func tag(text string, pos int) (kind byte, after int) {
	const longest = 80
	n := strings.IndexByte(text[pos:min(len(text), pos+longest)], '>')
	if n < 0 {
		return atomUnknown, pos + 1
	}
	name := strings.ToLower(strings.Trim(text[pos+1:pos+n], "/ "))
	name, _, _ = strings.Cut(name, " ")
	switch name {
	case "b", "i", "em", "strong", "span", "small", "time", "td":
		return ' ', pos + n + 1
	}
	return '\n', pos + n + 1
}

// fold appends a word in lower case and without accents.
func fold(to []byte, word string) []byte {
	const accented, bare = "àáâãäåçèéêëìíîïñòóôõöùúûüß", "aaaaaaceeeeiiiinooooouuuus"
	for _, r := range word {
		if r = unicode.ToLower(r); unicode.IsMark(r) {
			continue
		}
		if r >= utf8.RuneSelf {
			if i := strings.IndexRune(accented, r); i >= 0 {
				r = rune(bare[i/2]) // each accented letter takes two bytes
			}
		}
		to = utf8.AppendRune(to, r)
	}
	return to
}
