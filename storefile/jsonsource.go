package storefile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"
)

// jsonSource finds the stores in the structure of a JSON text and decodes one at a time. The structure is followed byte by
// byte because encoding/json's Decoder takes every string and value into memory whole, and cannot go on after a bad one.
//
// The stores are the elements of the array at the top, or of the arrays further inside that begin with an object with a
// place; the objects of a member such as {"101":{…},"102":{…}}; or the objects at the top, one after the other.
type jsonSource struct {
	scan    jsonScanner
	objects jsonObjects
	keepRaw bool
	script  bool // the text is JavaScript around a value

	open   []jsonLevel // the arrays and objects around what comes next
	value  capture     // a store
	found  bool        // there was a store, or a list for them
	arrays bool        // there are arrays in arrays
	single bool        // the objects at the top are stores
	any    bool        // there was a value at all
	names  []string    // of the first members at the top, for a message
}

// errNoStore says that an object is none, and that nothing is wrong with that.
var errNoStore = errors.New("no store")

// jsonLevel is an array or object that has been opened.
type jsonLevel struct {
	object bool
	more   bool // an element or member came before, so that a comma must follow
	stores bool // the objects in it are stores, and not around some
	lists  bool // it has arrays of stores, so that an object in it is none
}

func newJSON(r *bufio.Reader, o Options, col *columns, script bool) *jsonSource {
	// The names are good, for there is a col.
	placeless, _ := newColumns(Options{Columns: o.Columns})
	return &jsonSource{
		scan:    jsonScanner{r: r, line: 1},
		objects: jsonObjects{col: col, geo: o.Format == GeoJSON, placeless: placeless},
		keepRaw: o.KeepRaw,
		script:  script,
		value:   capture{max: o.maxObjectBytes},
	}
}

func (s *jsonSource) next() (Row, error) {
	for {
		name, err := s.arrive()
		if errors.Is(err, io.EOF) && len(s.open) == 0 {
			return Row{}, s.finish()
		}
		if err != nil {
			return Row{}, s.scan.wrap(err)
		}
		isStore, err := s.enter(name)
		if err != nil {
			return Row{}, s.scan.wrap(err)
		}
		if !isStore {
			continue
		}
		s.found = true
		line := s.scan.line
		s.value.reset()
		if err := s.scan.value(&s.value, nil); err != nil {
			return Row{}, s.scan.wrap(err)
		}
		if row, err := s.row(line, name); !errors.Is(err, errNoStore) {
			return row, err
		}
	}
}

// arrive goes to the beginning of the next value and returns its name, "" in an array. It closes what ends before.
func (s *jsonSource) arrive() (name string, err error) {
	for {
		c, err := s.scan.peek()
		if err != nil {
			return "", err
		}
		if len(s.open) == 0 {
			if c != 0x1e && (!s.script || c != ')' && c != ';') { // the record separator of RFC 8142
				s.any = true
				return "", nil
			}
			if err := s.scan.take(nil); err != nil {
				return "", err
			}
			continue
		}
		l := &s.open[len(s.open)-1]
		if l.object && c == '}' || !l.object && c == ']' {
			s.open = s.open[:len(s.open)-1]
			if err := s.scan.take(nil); err != nil {
				return "", err
			}
			continue
		}
		if l.more {
			if err := s.scan.expect(',', nil); err != nil {
				return "", err
			}
			l.more = false // so that a comma too many before the end does no harm
			continue
		}
		l.more = true
		if l.object {
			name, err = s.member()
		}
		if err == nil {
			_, err = s.scan.peek()
		}
		return name, err
	}
}

// member reads the name of a member and the colon.
func (s *jsonSource) member() (string, error) {
	if c, err := s.scan.peek(); err != nil {
		return "", err
	} else if c != '"' {
		return "", fmt.Errorf("found %q where the name of a member must start", c)
	}
	name := capture{max: maxKnownBytes}
	if err := s.scan.value(&name, nil); err != nil {
		return "", err
	}
	text := strings.Trim(string(name.buf), `"`)
	if len(s.open) == 1 && len(s.names) < 20 {
		s.names = append(s.names, text)
	}
	return text, s.scan.expect(':', nil)
}

// enter looks at the value that comes. It opens what may have stores inside, skips what has none, and tells whether the
// value is a store itself.
func (s *jsonSource) enter(name string) (isStore bool, err error) {
	var l jsonLevel // around the value
	if len(s.open) > 0 {
		l = s.open[len(s.open)-1]
	}
	if l.stores {
		return true, nil
	}
	head, err := s.scan.r.Peek(1)
	if err != nil {
		return false, err
	}
	if len(s.open) == 0 && s.single && head[0] == '{' {
		return true, nil // one after the other, perhaps over hours
	}
	next := jsonLevel{object: head[0] == '{'}
	switch head[0] {
	case '[':
		into, ok := s.list(name)
		if !ok || len(s.open) >= maxLookDepth {
			return false, s.scan.value(nil, nil)
		}
		next.stores = into
	case '{':
		seen := s.look(0)
		switch {
		case seen.holdsStores():
			next.lists = seen.features || seen.list || seen.places
		case seen.feature, seen.place:
			if l.lists {
				return false, s.scan.value(nil, nil)
			}
			s.single = len(s.open) == 0
			return true, nil
		}
		if len(s.open) >= maxLookDepth {
			return false, s.scan.value(nil, nil)
		}
	default:
		if len(s.open) == 0 {
			return false, fmt.Errorf("found %q where a JSON object or array must start", head[0])
		}
		return false, s.scan.value(nil, nil)
	}
	s.open = append(s.open, next)
	return false, s.scan.take(nil)
}

// look looks at the object that begins skip bytes ahead, and no further than it has to, for what follows may come late.
func (s *jsonSource) look(skip int) shape {
	for n := headBytes; ; n = windowBytes {
		head, _ := s.scan.r.Peek(n) // an error comes again where it counts
		if len(head) < skip {
			return shape{}
		}
		seen, end, _ := lookAt(head[skip:], s.objects.col)
		if end > 0 || n == windowBytes || len(head) < n || seen.feature || seen.place || seen.holdsStores() {
			return seen
		}
	}
}

// list tells what the array of that name is that comes: one of stores, or one of objects that have stores inside. ok is
// false for all others.
func (s *jsonSource) list(name string) (stores, ok bool) {
	usual := name == "features" || len(s.open) == 0 || slices.Contains(listNames, fold(name))
	all, _ := s.scan.r.Peek(headBytes)
	head := bytes.TrimLeft(all[1:], blanks)
	if name == "geometries" { // places without anything about them
		return false, false
	}
	if len(head) > 0 && head[0] == '[' && name != "features" {
		s.arrays = true
		return false, false
	}
	if len(s.open) == 0 && len(head) > 0 && bytes.IndexByte([]byte(`"0123456789-tf`), head[0]) >= 0 {
		return false, false // a list of texts or numbers
	}
	if len(head) == 0 || head[0] != '{' {
		empty := len(head) > 0 && head[0] == ']'
		s.found = s.found || usual && empty
		return true, name == "features" || len(s.open) == 0 || empty
	}
	seen := s.look(len(all) - len(head))
	if seen.holdsStores() {
		return false, true
	}
	return true, seen.feature || seen.place || usual && seen.named || name == "features" || len(s.open) == 0
}

// finish is the end of the text, or why it had no stores.
func (s *jsonSource) finish() error {
	const records = "write each store as an object with names, as in {\"id\":…,\"name\":…} (in pandas: " +
		"orient=\"records\"), " +
		"or save the table as CSV"
	switch {
	case !s.any:
		return errors.New("the file is empty")
	case s.found:
		return io.EOF
	case s.arrays:
		return errors.New("the JSON has its rows as arrays without names; " + records)
	case slices.Contains(s.names, "arcs"):
		return errors.New("the JSON is TopoJSON; export it as GeoJSON")
	case s.objects.col.recognised(s.names) > 2:
		return errors.New("the JSON is written column by column; " + records)
	case len(s.names) > 0:
		return fmt.Errorf("the JSON has no list of stores, that is of objects with coordinates or an address; "+
			"its members are %s", list(s.names))
	}
	return errors.New("the JSON has no stores, that is no objects with coordinates or an address")
}

func (s *jsonSource) row(line int, name string) (row Row, err error) {
	if s.value.over {
		return Row{}, rowFault(line, "the store is larger than %d bytes", s.value.max)
	}
	raw := s.value.buf
	if !utf8.Valid(raw) {
		err = rowFault(line, "is not valid UTF-8")
	} else {
		row, err = mended(raw, func(b []byte) (Row, error) { return s.objects.row(line, name, b) })
	}
	return withRaw(row, err, raw, s.keepRaw)
}

// withRaw adds the row as it came to what was made of it.
func withRaw(row Row, err error, raw []byte, keep bool) (Row, error) {
	var bad *RowError
	if errors.As(err, &bad) {
		bad.Raw = bytes.Clone(raw)
	} else if keep {
		row.Raw = bytes.Clone(raw)
	}
	return row, err
}
