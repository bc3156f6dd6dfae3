package textindex

import (
	"bytes"
	"cmp"
	"slices"
	"unicode/utf8"
)

// signature is a Bloom filter of word prefixes. It rules out most stores without reading their text.
type signature [2]uint64

// signedBytes is the length of the longest prefix in a signature.
const signedBytes = 6

// add adds the prefixes of text. Like a match, they skip blanks and stop at the end of a field.
func (s *signature) add(text []byte) {
	hash, n := uint64(0), 0
	for i, c := range text {
		if c == ' ' {
			continue
		}
		if n++; n > signedBytes || c == endField || c == endNames {
			return
		}
		hash = (hash ^ hash>>32 ^ uint64(c)) * 0x9e3779b97f4a7c15
		if i+1 == len(text) || utf8.RuneStart(text[i+1]) {
			s[hash>>63] |= 1 << (hash >> 57 & 63)
		}
	}
}

func signText(text []byte) (s signature) {
	for i, c := range text {
		if c == ' ' {
			s.add(text[i:])
		}
	}
	return s
}

func (s *signature) covers(o *signature) bool { return o[0]&^s[0]|o[1]&^s[1] == 0 }

// pattern is a query, ready to be matched.
type pattern struct {
	terms     [][]byte
	phrase    []byte // all terms in a row
	signature signature
}

func compile(query string) *pattern {
	p := &pattern{terms: terms(query)}
	p.phrase = bytes.Join(p.terms, nil)
	// A long term is the likeliest to be missing, and a repeated one would only cost time.
	slices.SortFunc(p.terms, func(a, b []byte) int { return cmp.Or(len(b)-len(a), bytes.Compare(a, b)) })
	p.terms = slices.CompactFunc(p.terms, bytes.Equal)
	for _, term := range p.terms {
		p.signature.add(term)
	}
	return p
}

// penalty rates a store's text from 1 (best) to 64, or returns 0 if a term is missing. It is the mean of the terms'
// penalties, times 16 if the terms are not consecutive.
func (p *pattern) penalty(text []byte) float32 {
	sum := 0
	for _, term := range p.terms {
		n := termPenalty(text, term)
		if n == 0 {
			return 0
		}
		sum += n
	}
	if len(p.terms) > 1 && termPenalty(text, p.phrase) == 0 {
		sum *= 16
	}
	return float32(sum) / float32(len(p.terms))
}

// termPenalty is 1 for a whole word of the name or the brand. It doubles for a prefix, and doubles again in the
// address. It is 0 if the text lacks the term.
func termPenalty(text, term []byte) int {
	best := 0
	for at := 0; best != 1; at++ {
		i := bytes.IndexByte(text[at:], term[0])
		if i < 0 {
			break
		}
		if at += i; text[at-1] != ' ' {
			continue
		}
		n := prefixPenalty(text[at:], term)
		if n > 0 && bytes.IndexByte(text[:at], endNames) >= 0 {
			n *= 2
		}
		if n > 0 && (best == 0 || n < best) {
			best = n
		}
	}
	return best
}

// prefixPenalty is 0 unless text begins with term. Then it is 1 if a word ends there, else 2. Blanks in text are
// skipped, so "ohare" matches "o hare". The mark at the end of text matches no term.
func prefixPenalty(text, term []byte) int {
	i := 0
	for _, c := range term {
		if text[i] == ' ' {
			i++
		}
		if text[i] != c {
			return 0
		}
		i++
	}
	if c := text[i]; c == ' ' || c == endField || c == endNames {
		return 1
	}
	return 2
}
