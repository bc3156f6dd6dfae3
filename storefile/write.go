package storefile

import (
	"bufio"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/shortline/shortline"
)

// Writer writes stores to a file from which a Reader reads the same stores. A CSV is made for spreadsheets. It begins
// with a byte order mark, which Excel needs to show umlauts. Text that looks like a formula is protected.
type Writer struct {
	buf   *bufio.Writer
	write func(*shortline.Store) error
	end   func() error
}

// NewWriter begins a file in the given format. separator is for CSV, and "" means a comma.
func NewWriter(w io.Writer, f Format, separator string) (*Writer, error) {
	out := &Writer{buf: bufio.NewWriterSize(w, 64<<10)}
	var err error
	switch f {
	case CSV:
		err = out.beginCSV(separator)
	case NDJSON:
		out.write = newJSONEncoder(out.buf).store
		out.end = func() error { return nil }
	case GeoJSON:
		err = out.beginGeoJSON()
	default:
		return nil, fmt.Errorf("stores cannot be written as %q; possible are csv, ndjson and geojson", f)
	}
	return out, err
}

// Write writes a store. It omits learned and derived values, because the user did not supply them.
func (w *Writer) Write(s *shortline.Store) error {
	given := *s
	given.Normalize()
	return w.write(&given)
}

// Close ends the file. It does not close the underlying writer.
func (w *Writer) Close() error {
	if err := w.end(); err != nil {
		return err
	}
	return w.buf.Flush()
}

const byteOrderMark = "\ufeff"

// written are the columns of a CSV, by their first usual names. The house number is part of the street.
var written = []string{"id", "name", "brand", "lat", "lng", "street", "city", "state", "postcode",
	"country", "timezone", "hours", "tags", "phone", "service_s"}

func (w *Writer) beginCSV(separator string) error {
	if _, err := w.buf.WriteString(byteOrderMark); err != nil {
		return err
	}
	rows := csv.NewWriter(w.buf)
	if separator != "" {
		rows.Comma = []rune(separator)[0]
	}
	record := make([]string, 0, len(written))
	w.write = func(s *shortline.Store) error {
		var a shortline.Address
		if s.Address != nil {
			a = *s.Address
		}
		record = append(record[:0],
			protect(string(s.ID)), protect(s.Name), protect(s.Brand), decimal(s.Lat), decimal(s.Lng),
			protect(a.Street), protect(a.City), protect(a.State), protect(a.Postcode), protect(a.Country),
			s.Timezone, protect(s.Hours), protect(joinTags(s.Tags)), protect(s.Phone), "")
		if s.ServiceS != 0 {
			record[len(record)-1] = decimal(s.ServiceS)
		}
		return rows.Write(record)
	}
	w.end = func() error { rows.Flush(); return rows.Error() }
	return rows.Write(written)
}

func decimal(n float64) string { return strconv.FormatFloat(n, 'f', -1, 64) }

// These enclose a FeatureCollection, which has one line per feature.
const (
	featuresBegin = `{"type":"FeatureCollection","features":[` + "\n"
	featuresEnd   = "]}\n"
)

func (w *Writer) beginGeoJSON() error {
	lines := newJSONEncoder(w.buf)
	before := ""
	w.write = func(s *shortline.Store) error {
		_, err := w.buf.WriteString(before)
		before = ","
		return errors.Join(err, lines.Encode(featureOf(s)))
	}
	w.end = func() error {
		_, err := w.buf.WriteString(featuresEnd)
		return err
	}
	_, err := w.buf.WriteString(featuresBegin)
	return err
}

// writtenFeature is a store in GeoJSON. Its properties are flat, because map programs show them in a table.
type writtenFeature struct {
	Type     string `json:"type"`
	Geometry struct {
		Type        string     `json:"type"`
		Coordinates [2]float64 `json:"coordinates"`
	} `json:"geometry"`
	Properties struct {
		ID    shortline.StoreID `json:"id"`
		Name  string            `json:"name"`
		Brand string            `json:"brand,omitempty"`
		shortline.Address
		Timezone string   `json:"timezone,omitempty"`
		Hours    string   `json:"hours,omitempty"`
		Tags     []string `json:"tags,omitempty"`
		Phone    string   `json:"phone,omitempty"`
		ServiceS float64  `json:"service_s,omitempty"`
	} `json:"properties"`
}

func featureOf(s *shortline.Store) *writtenFeature {
	f := &writtenFeature{Type: "Feature"}
	f.Geometry.Type, f.Geometry.Coordinates = "Point", [2]float64{s.Lng, s.Lat}
	p := &f.Properties
	p.ID, p.Name, p.Brand = s.ID, s.Name, s.Brand
	if s.Address != nil {
		p.Address = *s.Address
	}
	p.Timezone, p.Hours, p.Tags, p.Phone, p.ServiceS = s.Timezone, s.Hours, s.Tags, s.Phone, s.ServiceS
	return f
}

// jsonEncoder writes one line per value and does not escape <, > and &.
type jsonEncoder struct{ *json.Encoder }

func newJSONEncoder(w io.Writer) jsonEncoder {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	return jsonEncoder{e}
}

func (e jsonEncoder) store(s *shortline.Store) error { return e.Encode(s) }

// Protect returns text as a cell of a CSV file, so that no spreadsheet takes it for a formula.
func Protect(text string) string { return protect(text) }

// protect puts an apostrophe before text that a spreadsheet would take for a formula. Text that already looks protected
// gets one more, so that unprotect restores every text exactly.
func protect(s string) string {
	if formula(strings.TrimLeft(s, "'")) {
		return "'" + s
	}
	return s
}

// unprotect undoes protect. Other apostrophes stay: 's-Hertogenbosch is a town.
func unprotect(s string) string {
	if s != "" && s[0] == '\'' && formula(strings.TrimLeft(s, "'")) {
		return s[1:]
	}
	return s
}

// formula reports whether a spreadsheet would evaluate the cell.
func formula(s string) bool { return s != "" && strings.IndexByte("=+-@\t\r", s[0]) >= 0 }

// joinTags joins tags into one text: "wifi;parking". If a tag contains a separator, the text is a JSON array, which
// splitList reads.
func joinTags(tags []string) string {
	text := strings.Join(tags, ";")
	separates := func(t string) bool { return strings.ContainsAny(t, ";|,") }
	if !strings.HasPrefix(text, "[") && !slices.ContainsFunc(tags, separates) {
		return text
	}
	var b strings.Builder
	_ = newJSONEncoder(&b).Encode(tags) // encoding strings into memory cannot fail
	return strings.TrimSuffix(b.String(), "\n")
}

// splitList reads a JSON array of strings, as joinTags and map programs write into a cell. ok is false for other text.
func splitList(s string) (list []string, ok bool) {
	if !strings.HasPrefix(s, "[") || json.Unmarshal([]byte(s), &list) != nil {
		return nil, false
	}
	return list, true
}
