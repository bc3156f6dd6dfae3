package storefile

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"regexp"
	"slices"
)

const blanks = " \t\r\n"

// tell detects the format of a text from its beginning. The declared format counts only if the text is ambiguous.
func tell(head []byte, declared Format, col *columns) Format {
	head = bytes.TrimLeft(head, blanks+"\x1e")
	if len(head) == 0 {
		return declared
	}
	next := byte(' ')
	if rest := bytes.TrimLeft(head[1:], blanks); len(rest) > 0 {
		next = rest[0]
	}
	switch {
	case head[0] == '<':
		return KML
	case head[0] == '[' && bytes.IndexByte([]byte(`{["]-0123456789tfn `), next) >= 0:
		return JSON
	case head[0] != '{':
		return CSV
	}
	s, end, broken := lookAt(head, col)
	oneLine := !bytes.ContainsAny(bytes.Trim(head[:end], blanks), "\n")
	if after := head[end:]; len(after) > 1 && after[0] == '\r' && after[1] != '\n' {
		oneLine = false // ndjsonSource does not split lines at lone carriage returns
	}
	manyLines := declared == NDJSON || anotherObject(head)
	switch {
	case s.feature, s.features && s.holdsStores():
		return GeoJSON
	case broken && manyLines, end > 0 && oneLine && !s.holdsStores() && (s.place || manyLines):
		return NDJSON
	}
	return JSON
}

// scriptStart matches the text before the value in a script: "var stores = [", "callback({".
var scriptStart = regexp.MustCompile(
	`^\s*(?:/\*\*/\s*)?(?:(?:var|let|const)\s)?\s*[A-Za-z_$][\w.$]*\s*[=(]\s*[\[{]\s*["\[{\]}]`)

// anotherObject reports whether the second line also begins with an object.
func anotherObject(head []byte) bool {
	_, second, _ := bytes.Cut(head, []byte("\n"))
	return bytes.HasPrefix(second, []byte("{"))
}

// shape describes a JSON object, judged by its beginning.
type shape struct {
	feature  bool // it calls itself a GeoJSON Feature
	features bool // it has an array of features
	list     bool // it has an array of objects under one of listNames
	places   bool // it has an array of objects with a place, perhaps some levels down
	stores   bool // it has objects with a place and a name
	place    bool // it has coordinates or an address, perhaps some levels down
	named    bool // it has an id or a name
}

// holdsStores reports whether the object is a container of stores rather than a store.
func (s shape) holdsStores() bool {
	if s.feature || s.place && s.named && !s.list {
		return false
	}
	return s.features || s.list || s.places || s.stores
}

// listNames are the usual names of the member that holds the stores, folded.
var listNames = []string{
	"stores", "locations", "elements", "shops", "branches", "places", "pois", "outlets", "dealers",
	"restaurants", "entities",
	"data", "items", "results", "records", "rows", "markers", "hits", "edges", "graph",
}

// maxLookDepth is how deep an object is searched for its place and for lists of stores.
const maxLookDepth = 5

// lookAt examines the JSON object at the start of head. end is where the object ends, or 0 if that is beyond head.
// broken means that it is not valid JSON.
func lookAt(head []byte, col *columns) (s shape, end int, broken bool) {
	s, end, broken = lookOnce(head, col)
	if broken {
		if better, _, stillBroken := lookOnce(mendJSON(head), col); !stillBroken {
			return better, 0, false
		}
	}
	return s, end, broken
}

func lookOnce(head []byte, col *columns) (s shape, end int, broken bool) {
	l := looker{dec: json.NewDecoder(bytes.NewReader(head)), col: col}
	l.dec.UseNumber()
	_, err := l.dec.Token()
	if err == nil {
		err = l.object(&s, 1)
	}
	if err == nil {
		return s, int(l.dec.InputOffset()), false
	}
	return s, 0, !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF)
}

type looker struct {
	dec *json.Decoder
	col *columns
}

// object examines the members of an opened object. Findings made before an error are kept.
func (l *looker) object(s *shape, depth int) error {
	var lat, lng bool
	for l.dec.More() {
		t, err := l.dec.Token()
		if err != nil {
			return err
		}
		name, _ := t.(string)
		value, err := l.dec.Token()
		if err != nil {
			return err
		}
		switch value {
		case json.Delim('{'):
			var inner shape
			err = l.nested(&inner, depth)
			s.place = s.place || inner.place
			s.stores = s.stores || inner.stores || inner.place && inner.named
			s.places = s.places || inner.places || inner.list || inner.features
		case json.Delim('['):
			err = l.array(s, name, depth)
		default:
			s.feature = s.feature || depth == 1 && name == "type" && value == "Feature"
			for _, u := range l.col.uses(name) {
				switch u.field {
				case fieldLat:
					lat = true
				case fieldLng:
					lng = true
				case fieldStreet, fieldCity, fieldPostcode:
					s.place = true
				case fieldID, fieldName:
					s.named = true
				}
			}
			s.place = s.place || lat && lng
		}
		if err != nil {
			return err
		}
	}
	_, err := l.dec.Token()
	return err
}

// nested looks at an object inside another one.
func (l *looker) nested(s *shape, depth int) error {
	if depth >= maxLookDepth {
		return l.skip()
	}
	return l.object(s, depth+1)
}

// array looks at the first element of an array and goes to its end.
func (l *looker) array(s *shape, name string, depth int) error {
	folded := fold(name)
	s.features = s.features || name == "features" && depth == 1
	s.place = s.place || name == "coordinates" // of GeoJSON
	s.list = s.list || !l.dec.More() && slices.Contains(listNames, folded)
	for first := true; l.dec.More(); first = false {
		value, err := l.dec.Token()
		if err != nil {
			return err
		}
		switch {
		case value == json.Delim('{') && first && name != "geometries":
			var inner shape
			err = l.nested(&inner, depth)
			s.places = s.places || inner.place || inner.places
			s.list = s.list || (inner.place || inner.named) && slices.Contains(listNames, folded)
		case value == json.Delim('{') || value == json.Delim('['):
			err = l.skip()
		}
		if err != nil {
			return err
		}
	}
	_, err := l.dec.Token()
	return err
}

// skip goes to the end of an object or array that has been opened.
func (l *looker) skip() error {
	for depth := 1; depth > 0; {
		t, err := l.dec.Token()
		if err != nil {
			return err
		}
		switch t {
		case json.Delim('{'), json.Delim('['):
			depth++
		case json.Delim('}'), json.Delim(']'):
			depth--
		}
	}
	return nil
}
