package storefile

import (
	"errors"
	"strings"
	"unicode"

	"golang.org/x/text/encoding/charmap"
)

// codePages are the code pages that can be detected, the likeliest first. Each lists the letters beyond A to Z of the
// languages that use it. A word that mixes letters of two languages is not plausible.
var codePages = []struct {
	page      *charmap.Charmap
	languages []string
}{
	{charmap.Windows1252, western},
	{charmap.Windows1250, central},
	{charmap.Windows1254, turkish},
	{charmap.Windows1257, baltic},
	{charmap.Windows1251, cyrillic},
	{charmap.Windows1253, greek},
	{charmap.Macintosh, western},
	{charmap.CodePage850, western},
	{charmap.ISO8859_2, central},
	{charmap.KOI8R, cyrillic},
}

var (
	western = []string{
		"äöüßéèàáô", "àâæçéèêëîïôùûüÿœ", "áéíóúüñç", "áâãàçéêíóôõúü", "àèéìîòù",
		"áéèëïíóöüêçû", "æøåéèäöüá", "åäöéèüàá", "áéíóúýþðæö", "àçèéíïòóúü",
	}
	central = []string{"ąćęłńóśźżü", "áčďéěíňóřšťúůýžöüä", "áäčďéíĺľňóôŕšťúýž",
		"áéíóöőúüűä", "ăâîşţșț", "čćžšđ", "äöüß"}
	turkish  = []string{"çğıöşüâî"}
	baltic   = []string{"āčēģīķļņšūžō", "ąčęėįšųūž", "äöõüšž"}
	cyrillic = []string{"абвгдежзийклмнопрстуфхцчшщъыьэюяёіїєґўјљњћџђ"}
	greek    = []string{"αβγδεζηθικλμνξοπρσςτυφχψωάέήίόύώϊϋ"}
)

// ErrEncoding means that the encoding cannot be detected, so the file's owner must name it. A caller that offers
// Options.Encoding can point the user to it.
var ErrEncoding = errors.New("the text is not UTF-8, and which code page it is in cannot be told for sure; " +
	"save it as UTF-8 (in Excel: \"CSV UTF-8\")")

// tellCodePage finds the code page in which the words of a text are plausible. Windows-1252 wins if it explains nine
// words in ten. It is an error if no code page does, or if the best two tie and decode a word differently.
func tellCodePage(text []byte) (*charmap.Charmap, error) {
	words := wideWords(text)
	good := make([]int, len(codePages))
	best := 0
	for i, p := range codePages {
		for _, w := range words {
			if plausible(decodeWith(p.page, w), p.languages) {
				good[i]++
			}
		}
		if good[i] > good[best] {
			best = i
		}
	}
	if 10*good[0] >= 9*len(words) {
		return charmap.Windows1252, nil
	}
	if 10*good[best] < 9*len(words) {
		return nil, ErrEncoding
	}
	for i, p := range codePages {
		if i == best || good[i] < good[best] {
			continue
		}
		for _, w := range words {
			if decodeWith(p.page, w) != decodeWith(codePages[best].page, w) {
				return nil, ErrEncoding
			}
		}
	}
	return codePages[best].page, nil
}

// wideWords lists the distinct words with non-ASCII bytes, at most a few thousand.
func wideWords(text []byte) []string {
	const most = 4000
	seen := map[string]bool{}
	var words []string
	for start, i := 0, 0; i <= len(text) && len(words) < most; i++ {
		if i < len(text) && (text[i] >= 0x80 || text[i]|0x20 >= 'a' && text[i]|0x20 <= 'z') {
			continue
		}
		w := string(text[start:i])
		start = i + 1
		if !seen[w] && strings.ContainsFunc(w, func(r rune) bool { return r >= 0x80 }) {
			seen[w] = true
			words = append(words, w)
		}
	}
	return words
}

func decodeWith(page *charmap.Charmap, word string) string {
	var b strings.Builder
	for i := range len(word) {
		b.WriteRune(page.DecodeByte(word[i]))
	}
	return b.String()
}

// plausible reports whether a word could belong to one of the languages: it uses that language's letters, and no
// capital follows a lower-case letter. Quotes, dashes and the like are allowed around and within it.
func plausible(word string, languages []string) bool {
	const signs = "’‘“”„‚‹›«»–—…·•°€£§®©™ºª¿¡\u00a0"
	var wide []rune
	small, letter, latin := false, false, false
	for i, r := range word {
		switch {
		case strings.ContainsRune("’–·\u00a0", r):
			small, letter = false, false
			continue
		case strings.ContainsRune(signs, r):
			if letter && i+len(string(r)) < len(word) {
				return false
			}
			continue
		case !unicode.IsLetter(r), small && unicode.IsUpper(r) && r >= 0x80:
			return false
		}
		small, letter = unicode.IsLower(r), true
		if r >= 0x80 {
			wide = append(wide, unicode.ToLower(r))
		} else {
			latin = true
		}
	}
	if len(wide) == 0 {
		return true
	}
	if latin && !unicode.Is(unicode.Latin, wide[0]) {
		return false
	}
	for _, l := range languages {
		fits := true
		for _, r := range wide {
			fits = fits && strings.ContainsRune(l, r)
		}
		if fits && !misplaced(word, l) {
			return true
		}
	}
	return false
}

// misplaced reports whether a letter is in a position that the language does not allow. Portuguese has õ only before e.
// Italian has ì and ò only at the end.
func misplaced(word, language string) bool {
	word = strings.ToLower(word)
	if strings.ContainsRune(language, 'ã') {
		return strings.Count(word, "õ") > strings.Count(word, "õe")
	}
	if strings.ContainsRune(language, 'ì') {
		return strings.ContainsAny(strings.TrimRight(word, "àèéìîòù"), "ìòù")
	}
	return false
}
