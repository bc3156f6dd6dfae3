package textindex

import (
	"bytes"
	"cmp"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"github.com/shortline/shortline"
)

// A store's text has a blank before each word and one of these marks after each field: " pike place| bean\t seattle|".
const (
	endField = '|'
	endNames = '\t' // the address follows
)

// maxText bounds the bytes of a store's text. What goes beyond is not searched.
const maxText = 512

// plainLetters replaces letters that Unicode does not split into a base and an accent.
var plainLetters = strings.NewReplacer("ß", "ss", "æ", "ae", "œ", "oe", "ø", "o", "ł", "l", "đ", "d", "ð", "d",
	"þ", "th", "ħ", "h", "ı", "i", "ς", "σ", "’", "'", "‘", "'", "ʻ", "'", "ʼ", "'")

// fold removes case, accents and width, and turns katakana into hiragana.
func fold(s string) string {
	if utf8.RuneCountInString(s) == len(s) {
		return strings.ToLower(s)
	}
	return plainLetters.Replace(norm.NFC.String(strings.Map(func(r rune) rune {
		switch {
		case r < 0x900 && unicode.Is(unicode.Mn, r): // from Devanagari on, marks are a part of the spelling
			return -1
		case unicode.In(r, unicode.Cf, unicode.Variation_Selector):
			return -1
		case r >= 'ァ' && r <= 'ヶ':
			return r - 'ァ' + 'ぁ'
		}
		return unicode.ToLower(r)
	}, norm.NFKD.String(s))))
}

// class is a kind of character. A word ends where the class changes.
type class uint8

const (
	separator class = iota
	spaced          // digits, and letters of scripts that put blanks between words
	kana
	unspaced
)

func classOf(r rune) class {
	switch {
	case !unicode.IsLetter(r) && !unicode.IsNumber(r) && !unicode.IsMark(r):
		return separator
	case r < 0xe00: // before Thai
		return spaced
	case r == 'ー' || unicode.Is(unicode.Hiragana, r):
		return kana
	case unicode.In(r, unicode.Han, unicode.Hangul, unicode.Thai, unicode.Lao, unicode.Khmer, unicode.Myanmar):
		return unspaced
	}
	return spaced
}

// appendText appends the text of a store. In scripts without blanks every character begins a word.
func appendText(b []byte, s *shortline.Store) []byte {
	a, end := cmp.Or(s.Address, &shortline.Address{}), len(b)+maxText
	for i, field := range [...]string{s.Name, s.Brand, a.City, a.Postcode, a.Street} {
		last := separator
		for _, r := range fold(field) {
			c := classOf(r)
			if c != separator && len(b) < end {
				if c != spaced || last != spaced {
					b = append(b, ' ')
				}
				b = utf8.AppendRune(b, r)
			}
			last = c
		}
		if i == 1 {
			b = append(b, endNames)
		} else {
			b = append(b, endField)
		}
	}
	return b
}

// terms splits a query into words. An apostrophe does not split, nor does a hyphen between digits.
func terms(query string) [][]byte {
	var b []byte
	runes, last := []rune(fold(query)), separator
	digit := func(i int) bool { return i >= 0 && i < len(runes) && unicode.IsDigit(runes[i]) }
	for i, r := range runes {
		if r == '\'' || r == '-' && digit(i-1) && digit(i+1) {
			continue
		}
		if c := classOf(r); c != last {
			b, last = append(b, ' '), c
		}
		if last != separator {
			b = utf8.AppendRune(b, r)
		}
	}
	return bytes.Fields(b)
}
