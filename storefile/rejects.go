package storefile

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// ReasonColumn names the last column in a file of rejected rows, and the matching property of a rejected feature. A
// Reader ignores it.
const ReasonColumn = "rejected because"

// Rejects writes the original rejected rows to a file, each with its reason. A Reader can read that file once the rows
// are corrected. A table gives a CSV, GeoJSON gives a FeatureCollection, and other formats give one line of JSON per
// row. The file stays empty if there are no rows.
type Rejects struct {
	w     io.Writer
	begin func() error // nil once it has begun
	add   func(*RowError) error
	end   func() error
}

// NewRejects prepares a file for the rejected rows of a Reader. With asLines, each row is a line of JSON whatever the
// input format: {"line":3,"id":"b-7","errors":[…],"row":{…}}.
func NewRejects(w io.Writer, from *Reader, asLines bool) *Rejects {
	nothing := func() error { return nil }
	r := &Rejects{w: w, begin: nothing, end: nothing}
	switch header := from.Header(); {
	case asLines || header == nil && from.Format() != GeoJSON:
		r.lines(header, from.Separator())
	case header != nil:
		r.table(header, from.Separator())
	default:
		r.features()
	}
	return r
}

// Add writes a row.
func (r *Rejects) Add(bad *RowError) error {
	if begin := r.begin; begin != nil {
		r.begin = nil
		if err := begin(); err != nil {
			return err
		}
	}
	return r.add(bad)
}

// Close ends the file. It does not close the underlying writer.
func (r *Rejects) Close() error {
	if r.begin != nil {
		return nil
	}
	return r.end()
}

// reason describes a row's faults in one line. It includes the line number only if the row itself could not be kept.
func reason(bad *RowError) string {
	text := (&RowError{Faults: bad.Faults}).Error()
	_, text, _ = strings.Cut(text, ": ")
	if bad.Raw == nil {
		return fmt.Sprintf("line %d %s", bad.Line, text)
	}
	return text
}

func isReason(column string) bool { return fold(column) == fold(ReasonColumn) }

func (r *Rejects) table(header []string, separator string) {
	rows := csv.NewWriter(r.w)
	rows.Comma = []rune(separator)[0]
	write := func(fields []string, last string) error {
		out := make([]string, 0, len(fields)+1)
		for i, f := range fields {
			if i >= len(header) || !isReason(header[i]) { // drop the reason from an earlier import
				out = append(out, f)
			}
		}
		err := rows.Write(append(out, last))
		rows.Flush()
		return errors.Join(err, rows.Error())
	}
	r.begin = func() error {
		_, err := io.WriteString(r.w, byteOrderMark)
		return errors.Join(err, write(header, ReasonColumn))
	}
	r.add = func(bad *RowError) error {
		fields := splitRecord(bad.Raw, rows.Comma)
		for i, f := range fields {
			fields[i] = protectCell(f)
		}
		for len(fields) < len(header) {
			fields = append(fields, "")
		}
		return write(fields, reason(bad))
	}
}

// splitRecord gives the fields of a RowError's Raw.
func splitRecord(raw []byte, separator rune) []string {
	in := csv.NewReader(bytes.NewReader(raw))
	in.Comma = separator
	fields, err := in.Read()
	if err != nil { // Raw is missing or malformed
		return strings.Fields(string(raw))
	}
	return fields
}

// protectCell protects a cell that may or may not be text. Numbers are unchanged.
func protectCell(s string) string {
	text := unprotect(s)
	if strings.Trim(text, "-.,0123456789") == "" && strings.ContainsAny(text, "0123456789") {
		return text
	}
	return protect(text)
}

func (r *Rejects) features() {
	before := ""
	r.begin = func() error {
		_, err := io.WriteString(r.w, featuresBegin)
		return err
	}
	r.add = func(bad *RowError) error {
		_, err := fmt.Fprintf(r.w, "%s%s\n", before, withReason(bad))
		before = ","
		return err
	}
	r.end = func() error {
		_, err := io.WriteString(r.w, featuresEnd)
		return err
	}
}

// withReason returns a rejected feature with the reason as its last property.
func withReason(bad *RowError) []byte {
	feature, properties := bad.Raw, []byte("{}")
	if !json.Valid(feature) || feature[0] != '{' { // it was too long, or not a feature
		feature = []byte(`{"type":"Feature","geometry":null}`)
	}
	var f struct {
		Properties json.RawMessage `json:"properties"`
	}
	if json.Unmarshal(feature, &f) == nil && len(f.Properties) > 0 && f.Properties[0] == '{' {
		properties = f.Properties
	}
	return setMember(feature, "properties", setMember(properties, ReasonColumn, quoted(reason(bad))))
}

// setMember replaces the value of a member of a JSON object, or appends the member. Everything else is unchanged.
func setMember(object []byte, name string, value []byte) []byte {
	dec := json.NewDecoder(bytes.NewReader(object))
	_, _ = dec.Token() // the opening brace; the caller has validated the object
	separator := ""
	for dec.More() {
		separator = ","
		key, _ := dec.Token()
		var old json.RawMessage
		_ = dec.Decode(&old)
		if end := int(dec.InputOffset()); key == name {
			return slices.Concat(object[:end-len(old)], value, object[end:])
		}
	}
	end := bytes.LastIndexByte(object, '}')
	return slices.Concat(object[:end], []byte(separator), quoted(name), []byte(":"), value, object[end:])
}

// quoted returns s as a JSON string.
func quoted(s string) []byte {
	var b bytes.Buffer
	_ = newJSONEncoder(&b).Encode(s) // encoding a string into memory cannot fail
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}

// lines makes each row a line of JSON.
func (r *Rejects) lines(header []string, separator string) {
	out := newJSONEncoder(r.w)
	r.add = func(bad *RowError) error {
		row := json.RawMessage(bad.Raw)
		switch {
		case header != nil:
			row = columnsOf(header, splitRecord(bad.Raw, []rune(separator)[0]))
		case bad.Raw == nil:
			row = nil
		case !json.Valid(bad.Raw):
			row = quoted(string(bad.Raw))
		}
		return out.Encode(struct {
			*RowError
			Row json.RawMessage `json:"row,omitempty"`
		}{bad, row})
	}
}

// columnsOf turns a table row into an object with one member per column.
func columnsOf(header, row []string) json.RawMessage {
	var members [][]byte
	for i, f := range row {
		name := fmt.Sprintf("(column %d)", i+1)
		if i < len(header) && header[i] != "" {
			name = header[i]
		}
		if !isReason(name) {
			members = append(members, slices.Concat(quoted(name), []byte(":"), quoted(f)))
		}
	}
	return slices.Concat([]byte("{"), bytes.Join(members, []byte(",")), []byte("}"))
}

// rejectedRow extracts the row from a line that Rejects wrote. It returns any other line unchanged.
func rejectedRow(line []byte) []byte {
	if !bytes.HasPrefix(line, []byte(`{"line":`)) {
		return line
	}
	var r struct {
		Errors json.RawMessage `json:"errors"`
		Row    json.RawMessage `json:"row"`
	}
	if json.Unmarshal(line, &r) != nil || r.Errors == nil || r.Row == nil {
		return line
	}
	return r.Row
}
