// Package storefile reads stores from the files that people already have.
//
// It reads as a stream. Memory use depends on Options.MaxRowBytes, never on the length of the input, a line or a quoted
// field. A bad row is reported with the line where it starts, no other row is lost, and reading continues. Every Row is
// normalised and passes shortline's Validate. The package knows nothing of HTTP or terminals. Validation needs the time
// zone database, so import time/tzdata if the system may lack it.
//
// # What is read
//
// The format is detected from a file's content, not from its name:
//
//   - Tables: CSV with any usual separator, and Excel workbooks (.xlsx, .xlsm).
//   - JSON: one store per line, an array, or an object with an array of stores somewhere inside. A store is an object
//     with a place or an address. Its properties may be nested: {"geo":{"latitude":…}}. The output of Overpass is
//     supported.
//   - GeoJSON: a FeatureCollection, or a sequence of Features. A store that is drawn as an outline gets a point inside
//     it. A store that is drawn as a line gets the line's middle.
//   - KML and KMZ, as Google My Maps writes them, and the waypoints of GPX.
//   - A ZIP archive that contains one of these.
//
// A file with one store per line is read strictly if its first store has the API's form: unknown fields are refused.
// In all other files, columns and properties are recognised by name. names.go lists the known names.
//
// # Bounds
//
// An archive or workbook is kept until it has been read. It uses up to 4 MiB of memory, or else a temporary file of up
// to 256 MiB that is released with the Reader. A workbook's shared strings take up to 128 MiB.
package storefile

import (
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/shortline/shortline"
)

// Format is a file format for stores.
type Format string

// The formats that can be read.
const (
	CSV     Format = "csv"
	NDJSON  Format = "ndjson"
	GeoJSON Format = "geojson"
	JSON    Format = "json" // an array of stores, or an object that holds one
	Excel   Format = "xlsx"
	KML     Format = "kml"
	GPX     Format = "gpx"
)

// formatNames lists the names of each format, the most common first.
var formatNames = []struct {
	Format
	names []string
}{
	{CSV, []string{"csv", "tsv"}},
	{Excel, []string{"xlsx", "xlsm", "excel"}},
	{JSON, []string{"json"}},
	{GeoJSON, []string{"geojson", "geojsonl", "geojsonseq"}},
	{NDJSON, []string{"ndjson", "jsonl"}},
	{KML, []string{"kml", "kmz"}},
	{GPX, []string{"gpx"}},
}

// Formats lists the formats that can be read, in the order in which people expect them.
func Formats() []Format {
	out := make([]Format, len(formatNames))
	for i, f := range formatNames {
		out[i] = f.Format
	}
	return out
}

// ParseFormat returns the format named s, ignoring case. For example, "jsonl" is NDJSON.
func ParseFormat(s string) (Format, error) {
	name := strings.ToLower(strings.TrimSpace(s))
	for _, f := range formatNames {
		if slices.Contains(f.names, name) {
			return f.Format, nil
		}
	}
	return "", fmt.Errorf("unknown format %q; known are csv, xlsx, json, geojson, ndjson, kml and gpx", s)
}

// FormatOf returns the format of a file by its extension, ignoring a final .gz. A .json file is GeoJSON.
func FormatOf(filename string) (Format, bool) {
	name := strings.TrimSuffix(strings.ToLower(filename), ".gz")
	ext := strings.TrimPrefix(path.Ext(name), ".")
	if ext == "json" {
		return GeoJSON, true
	}
	f, err := ParseFormat(ext)
	return f, err == nil
}

// Options says how to read. The zero value reads every format.
type Options struct {
	// Format is the declared format, and may be empty. It counts only if the content does not decide.
	Format Format
	// Sheet is the name of a workbook's sheet, or its number from 1. Empty means the first one with a table.
	Sheet string
	// Columns maps a field, named as in Fields, to its column or property. It is for columns without a usual name. An
	// empty column leaves the field out. NDJSON in the API's form has fixed names. GeoJSON takes lat and lng from the
	// geometry, and mapping them is an error. A column's case and punctuation matter only if two columns differ in
	// nothing else.
	Columns map[string]string
	// MaxRowBytes bounds one row: a CSV record, the cells of a workbook's row, or a JSON object. 0 means
	// shortline.MaxStoreJSON, or eight times that for JSON, where an outline or a place's photos may need it.
	MaxRowBytes int
	// Encoding is the text's encoding as web pages name it: "windows-1250", "shift_jis". If it is "", the encoding is
	// detected. A byte order mark always wins.
	Encoding string
	// IDFrom names the fields, as in Fields, from which ids are made if the file has no id column. nil means name and
	// address, or name and place.
	IDFrom []string
	// KeepRaw asks for Row.Raw.
	KeepRaw bool

	maxObjectBytes int // MaxRowBytes for JSON
}

// windowBytes is how much of a file is examined to detect its format.
const windowBytes = 64 << 10

// maxSkipBytes bounds how much of an over-long line or value is skipped before the whole file fails.
const maxSkipBytes = 16 << 20

// Row is one good row.
type Row struct {
	// Line is the line of the file where the row starts, from 1.
	Line int
	// Store is normalised and valid.
	Store shortline.Store
	// Notes lists the values that lost information, such as an address that was cut.
	Notes []shortline.FieldError
	// GivenID is the id in the file, if it had invalid characters and the store got another id.
	GivenID string
	// Raw is like RowError.Raw. It is set only with Options.KeepRaw.
	Raw []byte
}

// RowError is one bad row. Reading continues after it.
type RowError struct {
	// Line is the line of the file where the row starts, from 1.
	Line int `json:"line"`
	// ID is the row's id as far as it could be read. It need not be a valid one.
	ID string `json:"id,omitempty"`
	// Faults has at least one entry. A fault of the whole row has the Field "row".
	Faults []shortline.FieldError `json:"errors"`
	// Raw is the original row in UTF-8, or nil if the row is too long to keep. For a table it is one well-formed CSV
	// record without its line end. The record uses Reader.Separator and has at least as many fields as Reader.Header,
	// so more can be appended.
	Raw []byte `json:"-"`
}

// These bound the size of a RowError, because rows may be hostile.
const (
	maxFaults      = 16
	maxDetailBytes = 400
	rowField       = "row"
)

// Error returns the line, the store and every fault as one line of printable text.
func (e *RowError) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "line %d", e.Line)
	if e.ID != "" {
		id := e.ID
		if _, err := shortline.ParseStoreID(id); err != nil {
			id = strconv.Quote(id)
		}
		fmt.Fprintf(&b, " (store %s)", id)
	}
	for i, f := range e.Faults {
		if i == 0 {
			b.WriteString(": ")
		} else {
			b.WriteString("; ")
		}
		if f.Field != rowField {
			b.WriteString(f.Field + ": ")
		}
		b.WriteString(f.Detail)
	}
	return b.String()
}

// rowError returns a RowError of bounded size.
func rowError(line int, id string, faults []shortline.FieldError) *RowError {
	if more := len(faults) - maxFaults; more > 0 {
		last := shortline.FieldError{Field: rowField, Detail: fmt.Sprintf("and %d more faults", more)}
		faults = append(faults[:maxFaults:maxFaults], last)
	}
	for i := range faults {
		faults[i].Detail = strings.Map(printable, cut(faults[i].Detail, maxDetailBytes))
	}
	return &RowError{Line: line, ID: cut(id, 64), Faults: faults}
}

func printable(r rune) rune {
	if unicode.IsControl(r) || isBreak(r) {
		return '\uFFFD'
	}
	return r
}

// rowFault is a RowError about the row as a whole.
func rowFault(line int, format string, args ...any) *RowError {
	return rowError(line, "", []shortline.FieldError{{Field: rowField, Detail: fmt.Sprintf(format, args...)}})
}

// Reader reads the rows of one file. It is not safe for use by several goroutines.
type Reader struct {
	src interface{ next() (Row, error) }
	col *columns
	err error // io.EOF, or the error that ended the file

	table *tableSource // src, if it is a table

	format Format
	sheets []string // a workbook's sheets, starting with the one being read

	release func() // frees the file's resources; may be nil
}

// Next returns the next good row. After a *RowError, which is a bad row, call Next again. io.EOF is the end of the
// file, and any other error says why the rest cannot be read. Every further call returns that same error. Line numbers
// never decrease. The Row does not share memory with the Reader's buffers.
func (r *Reader) Next() (Row, error) {
	if r.err != nil {
		return Row{}, r.err
	}
	row, err := r.src.next()
	var bad *RowError
	if err != nil && !errors.As(err, &bad) {
		r.err = err
		if r.release != nil {
			r.release()
		}
	}
	return row, err
}

// Format returns the format that was detected from the content.
func (r *Reader) Format() Format { return r.format }

// Sheets returns the sheet being read and the workbook's other visible sheets. Other formats have no sheets.
func (r *Reader) Sheets() (read string, others []string) {
	if len(r.sheets) == 0 {
		return "", nil
	}
	return r.sheets[0], slices.Clone(r.sheets[1:])
}

// Mapping maps each field, named as in Fields, to its column (CSV) or property (GeoJSON, among those seen so far). A
// field without one is absent, or maps to "" if Options.Columns leaves it out. Passing the result as Options.Columns
// for the same CSV file gives the same mapping.
func (r *Reader) Mapping() map[string]string { return r.col.mapping() }

// Ignored lists the columns that are not read, in file order. For GeoJSON it lists such properties seen so far, at most
// a few hundred.
func (r *Reader) Ignored() []string { return slices.DeleteFunc(slices.Clone(r.col.ignored), isReason) }

// IDFrom lists the fields, as in Fields, from which ids are made. It returns nil if the file has ids.
func (r *Reader) IDFrom() []string {
	var names []string
	for _, f := range r.col.idFrom {
		names = append(names, fields[f].name)
	}
	return names
}

// Header lists the columns of a table in file order. It returns nil if the file is not a table.
func (r *Reader) Header() []string {
	if r.table == nil {
		return nil
	}
	return slices.Clone(r.table.header)
}

// Separator returns a table's field separator, or "" if the file is not a table.
func (r *Reader) Separator() string {
	if r.table == nil {
		return ""
	}
	return r.table.rec.separator()
}

// AppendNDJSON appends the store to dst as one line of NDJSON, with its line feed.
func AppendNDJSON(dst []byte, s *shortline.Store) ([]byte, error) {
	b, err := json.Marshal(s)
	if err != nil {
		return dst, fmt.Errorf("encode store %s: %w", s.ID, err)
	}
	return append(append(dst, b...), '\n'), nil
}
