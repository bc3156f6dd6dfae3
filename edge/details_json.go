package edge

import (
	"encoding/json"
	"math"
	"strconv"

	"github.com/shortline/shortline"
)

func appendJSON(dst []byte, v any) []byte {
	text, err := json.Marshal(v)
	if err != nil { // strings, finite numbers and structs of strings only
		return append(dst, "null"...)
	}
	return append(dst, text...)
}

// appendString is appendJSON without an allocation for plain ASCII. A start encodes millions of strings.
func appendString(b []byte, text string) []byte {
	for _, c := range []byte(text) {
		if c < ' ' || c > '~' || c == '"' || c == '\\' || c == '<' || c == '>' || c == '&' {
			return appendJSON(b, text)
		}
	}
	return append(append(append(b, '"'), text...), '"')
}

// appendCoordinate is appendJSON for a coordinate.
func appendCoordinate(b []byte, v float64) []byte {
	if math.Abs(v) < 1e-6 { // encoding/json writes an exponent
		return appendJSON(b, v)
	}
	return strconv.AppendFloat(b, v, 'f', -1, 64)
}

// appendAddress is appendJSON for an address. It writes nil as an empty address.
func appendAddress(b []byte, a *shortline.Address) []byte {
	if a == nil || *a == (shortline.Address{}) {
		return append(b, "{}"...)
	}
	start := len(b)
	for _, m := range [...]struct{ name, value string }{
		{`,"street":`, a.Street}, {`,"city":`, a.City}, {`,"state":`, a.State}, {`,"postcode":`, a.Postcode},
		{`,"country":`, a.Country},
	} {
		if m.value != "" {
			b = appendString(append(b, m.name...), m.value)
		}
	}
	b[start] = '{'
	return append(b, '}')
}
