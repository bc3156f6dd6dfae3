package edge

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/shortline/shortline"
)

// mend rechecks a body that encoding/json could not decode into a t. encoding/json stops at the first fault and rejects
// 7.0 as an integer. mend returns every fault and a body that can be decoded. That body has no unknown members and has
// placeholders for wrong values, so the caller can check the rest. It is nil if the input was not a JSON object.
func mend(body []byte, t reflect.Type) (mended []byte, faults error) {
	var object map[string]any
	dec := json.NewDecoder(bytes.NewReader(body))
	dec.UseNumber()
	if !json.Valid(body) || dec.Decode(&object) != nil {
		return nil, nil
	}
	m := mender{fields: map[reflect.Type]map[string]reflect.Type{}}
	mended = appendJSON(nil, m.value(object, t, "", ""))
	return mended, refusalOf(m.faults, m.unreadable)
}

type mender struct {
	faults     []shortline.FieldError
	unreadable bool
	fields     map[reflect.Type]map[string]reflect.Type // struct field types by JSON name
}

// value mends v. field names it without indices, path with them: updates.length and updates[3].length.
func (m *mender) value(v any, t reflect.Type, field, path string) any {
	if v == nil || len(m.faults) == maxFaults {
		return nil
	}
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	list, isList := v.([]any)
	object, isObject := v.(map[string]any)
	switch {
	case reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]()):
	case isList && t.Kind() == reflect.Slice:
		for i := range list {
			if len(m.faults) == maxFaults {
				return list[:i]
			}
			list[i] = m.value(list[i], t.Elem(), field, fmt.Sprintf("%s[%d]", path, i))
		}
		return list
	case isObject && (t.Kind() == reflect.Struct || t.Kind() == reflect.Map):
		for _, name := range slices.Sorted(maps.Keys(object)) {
			below := func(parent string) string { return strings.TrimPrefix(parent+"."+clip(name), ".") }
			if member := m.memberType(t, name); member != nil {
				object[name] = m.value(object[name], member, below(field), below(path))
			} else {
				m.unreadable = true
				m.add(clip(name), below(path), "is not a field of this call")
				delete(object, name)
			}
		}
		return object
	}
	return m.leaf(v, t, field, path)
}

func (m *mender) leaf(v any, t reflect.Type, field, path string) any {
	try := func(v any) error { return json.Unmarshal(appendJSON(nil, v), reflect.New(t).Interface()) }
	err := try(v)
	if err == nil {
		return v
	}
	if number, ok := v.(json.Number); ok {
		if n, whole := wholeNumber(string(number)); whole && try(n) == nil {
			return n
		}
	}
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		m.add(field, path, wrongType(wrong))
	} else { // only time.Time has errors of its own
		m.unreadable = true
		m.add(field, path, "is not a time in RFC 3339, such as 2026-11-23T09:00:00Z")
	}
	for _, standIn := range []any{0, "x"} {
		if try(standIn) == nil {
			return standIn
		}
	}
	return nil
}

// memberType is the type of a member of a struct or a map, or nil. Like encoding/json it ignores case.
func (m *mender) memberType(t reflect.Type, name string) reflect.Type {
	if t.Kind() == reflect.Map {
		return t.Elem()
	}
	if m.fields[t] == nil {
		m.fields[t] = map[string]reflect.Type{}
		for _, f := range reflect.VisibleFields(t) {
			if tag, _, _ := strings.Cut(f.Tag.Get("json"), ","); f.IsExported() && !f.Anonymous && tag != "-" {
				m.fields[t][strings.ToLower(cmp.Or(tag, f.Name))] = f.Type
			}
		}
	}
	return m.fields[t][strings.ToLower(name)]
}

func (m *mender) add(field, path, detail string) {
	if path != field {
		detail += " (at " + path + ")"
	}
	if len(m.faults) < maxFaults {
		m.faults = append(m.faults, shortline.FieldError{Field: field, Detail: detail})
	}
}

// wrongType says what a value is and what it should be.
func wrongType(err *json.UnmarshalTypeError) string {
	want := "an object"
	switch zero := reflect.Zero(err.Type); {
	case zero.CanInt() || zero.CanUint():
		want = "a whole number"
	case zero.CanFloat() && strings.HasPrefix(err.Value, "number"):
		return clip(err.Value) + " is out of range"
	case zero.CanFloat():
		want = "a number"
	case zero.Kind() == reflect.Slice:
		want = "an array"
	case zero.Kind() == reflect.Bool:
		want = "true or false"
	case zero.Kind() == reflect.String:
		want = "a string"
	}
	return fmt.Sprintf("is a JSON %s; %s is required", clip(err.Value), want)
}
