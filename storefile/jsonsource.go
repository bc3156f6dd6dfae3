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

// jsonSource finds the stores in a JSON text and decodes one at a time. It scans the structure byte by byte, because
// encoding/json's Decoder buffers every string and value whole and cannot continue after a bad one.
//
// The stores can be:
//
//   - the elements of the top-level array;
//   - the elements of nested arrays that begin with an object with a place;
//   - the objects in a member such as {"101":{…},"102":{…}};
//   - a sequence of top-level objects.
type jsonSource struct {
	scan    jsonScanner
	objects jsonObjects
	keepRaw bool
	script  bool // the text is JavaScript around a value

	open   []jsonLevel // the arrays and objects around the next value
	value  capture     // a store
	found  bool        // a store or a list for stores was seen
	arrays bool        // there are arrays in arrays
	single bool        // the top-level objects are stores
	any    bool        // at least one value was seen
	names  []string    // of the first top-level members, for an error message
}

// errNoStore means that an object is not a store and can be skipped without a fault.
var errNoStore = errors.New("no store")

// jsonLevel is an array or object that has been opened.
type jsonLevel struct {
	object bool
	more   bool // an element or member came before, so a comma must follow
	stores bool // its objects are stores, not containers of stores
	lists  bool // it has arrays of stores, so its own objects are not stores
}

func newJSON(r *bufio.Reader, o Options, col *columns, script bool) *jsonSource {
	// This cannot fail, because col was built from the same names.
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

// arrive moves to the start of the next value and returns its name, or "" in an array. It closes the levels that end on
// the way.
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
			l.more = false // allows a trailing comma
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

// enter examines the next value and reports whether it is a store. It opens a value that may contain stores, and skips
// one that has none.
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
		return true, nil // a stream of stores, perhaps over hours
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

// look examines the object that begins skip bytes ahead. It reads no more than it needs, because further input may
// arrive late.
func (s *jsonSource) look(skip int) shape {
	for n := headBytes; ; n = windowBytes {
		head, _ := s.scan.r.Peek(n) // a later read returns the error again
		if len(head) < skip {
			return shape{}
		}
		seen, end, _ := lookAt(head[skip:], s.objects.col)
		if end > 0 || n == windowBytes || len(head) < n || seen.feature || seen.place || seen.holdsStores() {
			return seen
		}
	}
}

// list classifies the next array, which has the given name. It holds either stores, or objects that contain stores. ok
// is false for any other array.
func (s *jsonSource) list(name string) (stores, ok bool) {
	usual := name == "features" || len(s.open) == 0 || slices.Contains(listNames, fold(name))
	all, _ := s.scan.r.Peek(headBytes)
	head := bytes.TrimLeft(all[1:], blanks)
	if name == "geometries" { // places without properties
		return false, false
	}
	if len(head) > 0 && head[0] == '[' && name != "features" {
		s.arrays = true
		return false, false
	}
	if len(s.open) == 0 && len(head) > 0 && bytes.IndexByte([]byte(`"0123456789-tf`), head[0]) >= 0 {
		return false, false // a list of strings or numbers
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

// finish returns io.EOF, or an error that explains why the text had no stores.
func (s *jsonSource) finish() error {
	const records = "write each store as an object with names, as in {\"id\":…,\"name\":…} " +
		"(in pandas: orient=\"records\"), or save the table as CSV"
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

// withRaw attaches the original row to the Row or the error.
func withRaw(row Row, err error, raw []byte, keep bool) (Row, error) {
	var bad *RowError
	if errors.As(err, &bad) {
		bad.Raw = bytes.Clone(raw)
	} else if keep {
		row.Raw = bytes.Clone(raw)
	}
	return row, err
}
