package openinghours

import (
	"encoding/json"
	"errors"
	"strconv"
	"strings"
)

// decode decodes JSON or a serialized PHP value, which WP Store Locator exports. ok is false for other texts.
func decode(text string) (v any, ok bool, err error) {
	text = strings.TrimSpace(text)
	if strings.HasPrefix(text, "a:") {
		p := php{text: text}
		v, ok = p.value(0)
		return v, ok && p.text == "", nil
	}
	if !strings.HasPrefix(text, "{") && (len(text) < 2 || text[0] != '[' || !strings.ContainsAny(text[1:2], `"'{[]`)) {
		return nil, false, nil
	}
	if !strings.Contains(text, `"`) { // as Python prints it
		text = strings.ReplaceAll(text, "'", `"`)
	}
	if json.Unmarshal([]byte(text), &v) != nil {
		return nil, false, errors.New("begins as JSON and is cut off or damaged: " + example)
	}
	return v, true, nil
}

// php reads the output of PHP's serialize(). text is the unread rest.
type php struct{ text string }

func (p *php) value(depth int) (any, bool) {
	kind, _ := p.until(":")
	switch kind {
	case "s":
		if _, ok := p.until(`:"`); !ok { // skip the byte length: the encoding may have changed
			return nil, false
		}
		return p.until(`";`)
	case "i", "d":
		n, _ := p.until(";")
		f, err := strconv.ParseFloat(n, 64)
		return f, err == nil
	case "b":
		b, ok := p.until(";")
		return b == "1", ok
	case "a":
		return p.array(depth)
	}
	return nil, false
}

// array reads an array. One without string keys becomes a list.
func (p *php) array(depth int) (any, bool) {
	const deepest = 8
	count, ok := p.until(":{")
	n, err := strconv.Atoi(count)
	if !ok || err != nil || depth > deepest {
		return nil, false
	}
	list, object := []any{}, map[string]any{}
	for range n {
		key, ok := p.value(depth + 1)
		if !ok {
			return nil, false
		}
		v, ok := p.value(depth + 1)
		if !ok {
			return nil, false
		}
		if name, named := key.(string); named {
			object[name] = v
		} else {
			list = append(list, v)
		}
	}
	if !strings.HasPrefix(p.text, "}") {
		return nil, false
	}
	p.text = p.text[1:]
	if len(object) > 0 {
		return object, true
	}
	return list, true
}

// until consumes the text up to and including mark.
func (p *php) until(mark string) (string, bool) {
	before, after, ok := strings.Cut(p.text, mark)
	p.text = after
	return before, ok
}
