package storefile

import (
	"bytes"
	"encoding/json"
)

// mended reads raw. If raw is not valid JSON, it retries with the output of mendJSON.
func mended(raw []byte, read func([]byte) (Row, error)) (Row, error) {
	row, err := read(raw)
	if err == nil || json.Valid(raw) {
		return row, err
	}
	better := mendJSON(raw)
	if !json.Valid(better) {
		return row, err
	}
	return read(better)
}

// mendJSON repairs the invalid JSON that some programs write. NaN and Infinity become null, and trailing commas are
// removed.
func mendJSON(raw []byte) []byte {
	out := make([]byte, 0, len(raw))
	inString := false
	for i := 0; i < len(raw); i++ {
		c := raw[i]
		switch {
		case inString && c == '\\' && i+1 < len(raw):
			out = append(out, c, raw[i+1])
			i++
			continue
		case c == '"':
			inString = !inString
		case inString:
		case c == 'N' || c == 'I' || c == '-':
			if n := noNumber(raw[i:]); n > 0 {
				out = append(out, "null"...)
				i += n - 1
				continue
			}
		case c == '}' || c == ']':
			if t := bytes.TrimRight(out, blanks); bytes.HasSuffix(t, []byte(",")) {
				out = t[:len(t)-1]
			}
		}
		out = append(out, c)
	}
	return out
}

// noNumber returns the length of a word such as NaN at the start of b, or 0.
func noNumber(b []byte) int {
	for _, word := range []string{"NaN", "Infinity", "-Infinity"} {
		if bytes.HasPrefix(b, []byte(word)) {
			return len(word)
		}
	}
	return 0
}
