package storefile

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"github.com/shortline/shortline"
)

// A chain's ids may have any characters. Shortline's ids have 1 to 64 of A-Z, a-z, 0-9, '-', '_' and '.'. A valid id is
// kept. Any other id is converted by these rules, which depend only on the id and not on the rest of the file:
//
//   - OpenStreetMap's "node/123" becomes node-123, and a base64 hash loses its trailing "=".
//   - Otherwise accents are dropped, each run of other characters becomes a '-', and the result is cut to 48
//     characters. A checksum of the original id follows, so "Store 12" is Store-12-zaeefj and "Store/12" is another
//     store. The checksum has 6 characters, or 12 if letters were lost.
//
// If a file has no ids, they are made in the same way from other fields, with a checksum of 12 characters.

const (
	shortSum    = 6
	longSum     = 12
	maxReadable = 48
	sumDigits   = "0123456789abcdefghjkmnpqrstvwxyz" // of Crockford's base 32
)

var (
	osmID     = regexp.MustCompile(`^(node|way|relation)/([0-9]+)$`)
	base64ID  = regexp.MustCompile(`^[A-Za-z0-9_-]{16,}={1,2}$`)
	shortened = regexp.MustCompile(`^[0-9]([.,][0-9]+)?[Ee]\+[0-9]+$`)
)

// unseen are invisible characters that come with copied text.
const unseen = "\ufeff\u200b\u2060\u00ad"

// storeID converts an id to the allowed characters. On failure, detail gives the reason.
func storeID(s string) (id, detail string) {
	s = strings.TrimSpace(strings.TrimPrefix(strings.Trim(s, unseen), "'")) // people write '00123 to keep the zeros
	if _, err := shortline.ParseStoreID(s); err == nil || s == "" {
		return s, ""
	}
	switch {
	case shortened.MatchString(s):
		return s, fmt.Sprintf("a spreadsheet has shortened the number to %s, and its digits are lost; "+
			"make the column text in the file that it comes from, and save that again", s)
	case osmID.MatchString(s):
		return osmID.ReplaceAllString(s, "$1-$2"), ""
	case len(s)%4 == 0 && len(s) <= 64 && base64ID.MatchString(s):
		return strings.TrimRight(s, "="), ""
	}
	readable, lost := readableID(s)
	if lost {
		return withSum(readable, s, longSum), ""
	}
	return withSum(readable, s, shortSum), ""
}

// madeID makes an id from the texts of some fields.
func madeID(texts []string) string {
	if !slices.ContainsFunc(texts, func(t string) bool { return t != "" }) {
		return ""
	}
	for i, t := range texts {
		texts[i] = strings.ToLower(strings.Join(strings.Fields(t), " "))
	}
	readable, _ := readableID(strings.Join(texts, "-"))
	return withSum(readable, strings.Join(texts, "\x00"), longSum)
}

func withSum(readable, original string, length int) string {
	h := sha256.Sum256([]byte(norm.NFC.String(original)))
	sum := make([]byte, length)
	for i := range sum {
		sum[i] = sumDigits[h[i]%32]
	}
	if readable == "" {
		return string(sum)
	}
	return readable + "-" + string(sum)
}

// readableID returns the readable part of an id. lost reports that letters were dropped or cut.
func readableID(s string) (out string, lost bool) {
	var b strings.Builder
	gap := false
	for _, r := range norm.NFD.String(s) {
		if r == 'ß' {
			r = 's'
		}
		switch {
		case r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z', r >= '0' && r <= '9', r == '_', r == '.', r == '-':
			if gap && r != '-' && b.Len() > 0 && !strings.HasSuffix(b.String(), "-") {
				b.WriteByte('-')
			}
			gap = false
			b.WriteRune(r)
		case unicode.Is(unicode.Mn, r):
			lost = true
		default:
			gap = true
			lost = lost || r >= 0x80
		}
		if b.Len() >= maxReadable {
			return strings.Trim(b.String()[:maxReadable], "-"), true
		}
	}
	return strings.Trim(b.String(), "-"), lost
}
