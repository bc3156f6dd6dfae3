package storefile

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"
)

// A table begins with a header that names its columns. A title, a line "sep=;" and blank rows may come before the
// header, and the header may be repeated further down. The separator (comma, semicolon, tab or '|') is detected from
// the first rows.
//
//   - Column names are matched without case, accents and punctuation. names.go lists the known names, and
//     Options.Columns overrides them. The hours may have one column per day, or two for opening and closing.
//   - A column "number" or "code" holds ids, unless the first rows show house numbers or postcodes.
//   - Coordinates may have decimal commas, minutes or hemisphere letters, and may share one column.
//   - ids.go explains how ids are converted, and how they are made if there are none.
//   - Unreadable hours and time zones are left out with a note. A part of the address that is too long is cut.
//   - Line breaks and tabs within a text become a space, and ="00123" becomes 00123. U+0080 to U+009F are read as
//     Windows-1252, because nothing else produces them.
//
// Any other fault rejects the row.

// tableRecords are the rows of a table, from a text or a workbook.
type tableRecords interface {
	// next reads the next record and returns the line where it starts. A *RowError loses only that record. io.EOF is
	// the end of the table, and any other error ends the file.
	next() (line int, err error)
	// len returns the number of fields in the current record.
	len() int
	// field returns the i-th field. It is valid until the next call of next.
	field(i int) []byte
	// separator returns the one character that separates fields.
	separator() string
}

// tableSource turns records into stores. One of the first records is the header.
type tableSource struct {
	rec    *ahead
	col    *columns
	header []string
	column [numFields]int // of each field, or -1
	spare  int            // the fallback column for missing ids, or -1
	needed int            // the minimum number of fields in a record

	keepRaw bool
	memo    memo
	// The last value of each field, as read and as cleaned: brand, country and time zone repeat from row to row.
	read, clean [numFields]string
}

func newTable(rec tableRecords, col *columns, keepRaw bool) (*tableSource, error) {
	s := &tableSource{rec: readAhead(rec), col: col, keepRaw: keepRaw}
	var err error
	if s.header, err = s.rec.header(col); err != nil {
		return nil, err
	}
	if err := col.match(s.header, &s.column, s.rec.samples); err != nil {
		return nil, err
	}
	s.spare = col.spareID(s.header, s.column[fieldID])
	for _, f := range []field{fieldID, fieldName, fieldLat, fieldLng, fieldPlace} {
		s.needed = max(s.needed, s.column[f]+1)
	}
	return s, nil
}

func (s *tableSource) next() (Row, error) {
	for {
		line, err := s.rec.next()
		if err != nil {
			return Row{}, err
		}
		n := s.rec.len()
		if s.blank() || s.headerAgain() {
			continue
		}
		var row Row
		if s.fits(n) {
			row, err = s.row(line)
		} else {
			err = rowFault(line, "has %d field%s, but the header has %d; "+
				"a text or a number with a %q in it must be in quotes",
				n, plural(n), len(s.header), s.rec.separator())
		}
		var bad *RowError
		if errors.As(err, &bad) {
			bad.Raw = s.raw()
		} else if s.keepRaw {
			row.Raw = s.raw()
		}
		return row, err
	}
}

// raw returns the record as CSV, padded to the length of the header.
func (s *tableSource) raw() []byte { return rawRecord(s.rec, len(s.header)) }

func rawRecord(rec tableRecords, width int) []byte {
	var out []byte
	sep := rec.separator()
	for i := range max(rec.len(), width) {
		if i > 0 {
			out = append(out, sep...)
		}
		if i < rec.len() {
			out = appendField(out, rec.field(i), sep)
		}
	}
	return out
}

// appendField appends a field as CSV, in UTF-8.
func appendField(dst, field []byte, sep string) []byte {
	field = bytes.ToValidUTF8(field, []byte("\uFFFD"))
	if !bytes.ContainsAny(field, "\"\r\n"+sep) && !bytes.HasPrefix(field, []byte(" ")) {
		return append(dst, field...)
	}
	dst = append(dst, '"')
	dst = append(dst, bytes.ReplaceAll(field, []byte(`"`), []byte(`""`))...)
	return append(dst, '"')
}

// fits reports whether a record of n fields is a valid row. Some programs omit trailing empty fields, and others add
// some.
func (s *tableSource) fits(n int) bool {
	for i := len(s.header); i < n; i++ {
		if len(bytes.TrimSpace(s.rec.field(i))) > 0 {
			return false
		}
	}
	return n >= s.needed
}

func plural(n int) string {
	if n == 1 {
		return ""
	}
	return "s"
}

// blank reports whether all fields of the record are empty. The end of a code block also counts as blank, because
// people copy tables out of chats.
func (s *tableSource) blank() bool {
	if s.rec.len() == 1 && string(s.rec.field(0)) == "```" {
		return true
	}
	for i := range s.rec.len() {
		if len(bytes.TrimSpace(s.rec.field(i))) > 0 {
			return false
		}
	}
	return true
}

// headerAgain reports whether the record repeats the header, as happens in concatenated files.
func (s *tableSource) headerAgain() bool {
	i := s.column[fieldName]
	if i >= s.rec.len() || len(s.rec.field(i)) > len(s.header[i])+8 || cellText(string(s.rec.field(i))) != s.header[i] {
		return false
	}
	for i := range min(s.rec.len(), len(s.header)) {
		if cellText(string(s.rec.field(i))) != s.header[i] {
			return false
		}
	}
	return true
}

func (s *tableSource) row(line int) (Row, error) {
	v := values{memo: &s.memo, idFrom: s.col.idFrom}
	for f, c := range s.column {
		if c < 0 || c >= s.rec.len() {
			continue
		}
		b := s.rec.field(c)
		if string(b) != s.read[f] {
			if !utf8.Valid(b) {
				v.fault(field(f), fmt.Sprintf("column %q is not valid UTF-8; save the file as UTF-8", s.header[c]))
				v.text[f] = strings.ToValidUTF8(cleanText(string(b)), "\uFFFD")
				continue
			}
			s.read[f] = string(b)
			s.clean[f] = cellText(s.read[f])
		}
		v.text[f] = s.clean[f]
	}
	if v.text[fieldID] == "" && s.spare >= 0 && s.spare < s.rec.len() {
		v.text[fieldID] = cellText(string(s.rec.field(s.spare)))
	}
	if s.col.days != nil {
		v.week = weekTexts(s.col.days, func(i int) string {
			if i >= s.rec.len() {
				return ""
			}
			return cellText(string(s.rec.field(i)))
		})
	}
	return v.row(line)
}
