package almanac

import (
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// fold normalizes a name for comparison. It keeps digits and lower-case letters without accents. "&" becomes "and".
func fold(name string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case unicode.IsLetter(r), unicode.IsDigit(r):
			return unicode.ToLower(r)
		case unicode.Is(unicode.Mc, r): // vowels of Indian scripts
			return r
		}
		return -1
	}, norm.NFKD.String(strings.ReplaceAll(name, "&", "and")))
}
