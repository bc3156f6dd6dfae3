package shortline

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

// DecodeStored reads the JSON that a database holds for a store. Unlike DecodeStore it changes nothing, and it skips
// members that a later version may have added.
func DecodeStored(id StoreID, body string) (Store, error) {
	s, ok := scanStore(body)
	if !ok {
		var other Store
		if err := json.Unmarshal([]byte(body), &other); err != nil {
			return other, fmt.Errorf("store %s: its body is damaged: %w", id, err)
		}
		s = other
	}
	if s.ID != id {
		return s, fmt.Errorf("store %s: its body is that of store %q", id, s.ID)
	}
	return s, nil
}

// scanStore is a fast path for what json.Marshal makes of a normalised store: these members in this order, without
// spaces. Starts and imports decode a million of them. It returns false for any other text, which encoding/json must
// then decode or refuse. The store's strings share the memory of text.
//
// Rejected: segmentio/encoding takes over three times as long. goccy/go-json is close, but would read clients' bytes
// through unsafe pointers. This package also imports only the standard library.
func scanStore(text string) (s Store, ok bool) {
	c := storeScanner{rest: text}
	if !utf8.ValidString(text) || !c.skip("{") {
		return s, false
	}
	s.ID, s.Name, s.Brand = StoreID(c.text(`"id":`)), c.text(`"name":`), c.text(`"brand":`)
	c.require(c.member(`"lat":`))
	s.Lat = c.number()
	c.require(c.member(`"lng":`))
	s.Lng = c.number()
	if c.member(`"address":{`) {
		c.comma = ""
		s.Address = &Address{c.text(`"street":`), c.text(`"city":`), c.text(`"state":`), c.text(`"postcode":`),
			c.text(`"country":`)}
		c.require(c.skip("}"))
		c.comma = ","
	}
	s.Timezone, s.Hours = c.text(`"timezone":`), c.text(`"hours":`)
	if c.member(`"tags":[`) {
		s.Tags = append(make([]string, 0, 4), c.quoted())
		for c.skip(",") {
			s.Tags = append(s.Tags, c.quoted())
		}
		c.require(c.skip("]"))
	}
	s.Phone = c.text(`"phone":`)
	if c.member(`"service_s":`) {
		s.ServiceS = c.number()
	}
	return s, c.rest == "}"
}

// storeScanner consumes a text from the left. A mismatch drops the rest, so every later step fails too.
type storeScanner struct {
	rest  string
	comma string // what stands before the next member
}

func (c *storeScanner) require(ok bool) {
	if !ok {
		c.rest = ""
	}
}

func (c *storeScanner) skip(prefix string) (ok bool) {
	c.rest, ok = strings.CutPrefix(c.rest, prefix)
	return ok
}

// member skips the name of a member, if that comes next.
func (c *storeScanner) member(name string) bool {
	if !strings.HasPrefix(c.rest, c.comma) || !strings.HasPrefix(c.rest[len(c.comma):], name) {
		return false
	}
	c.rest, c.comma = c.rest[len(c.comma)+len(name):], ","
	return true
}

// text reads an optional member whose value is a string.
func (c *storeScanner) text(name string) string {
	if !c.member(name) {
		return ""
	}
	return c.quoted()
}

func (c *storeScanner) quoted() string {
	c.require(strings.HasPrefix(c.rest, `"`))
	text, escapes := c.rest, false
	for i := 1; i < len(text) && text[i] >= ' '; i++ {
		switch text[i] {
		case '\\':
			escapes = true
			i++
		case '"':
			if c.rest = text[i+1:]; !escapes {
				return text[1:i]
			}
			var plain string
			c.require(json.Unmarshal([]byte(text[:i+1]), &plain) == nil)
			return plain
		}
	}
	c.require(false)
	return ""
}

// number reads a number without an exponent.
func (c *storeScanner) number() float64 {
	from := c.rest
	c.skip("-")
	c.require(c.skip("0") || c.digits())
	c.require(!c.skip(".") || c.digits())
	v, err := strconv.ParseFloat(from[:len(from)-len(c.rest)], 64)
	c.require(err == nil)
	return v
}

func (c *storeScanner) digits() bool {
	n := 0
	for n < len(c.rest) && '0' <= c.rest[n] && c.rest[n] <= '9' {
		n++
	}
	c.rest = c.rest[n:]
	return n > 0
}
