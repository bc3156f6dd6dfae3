package storefile

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"
)

// ahead reads the first records of a table in advance. It still yields all records.
type ahead struct {
	tableRecords
	seen []seenRecord
	now  *seenRecord // the current record; nil if it comes from tableRecords
}

type seenRecord struct {
	line   int
	err    error
	fields [][]byte
}

// These bound how much of a table is read in advance.
const (
	aheadRows  = 60
	aheadBytes = 256 << 10
)

func readAhead(rec tableRecords) *ahead {
	a := &ahead{tableRecords: rec}
	for size := 0; len(a.seen) < aheadRows && size < aheadBytes; {
		line, err := rec.next()
		r := seenRecord{line: line, err: err}
		var bad *RowError
		if err == nil {
			for i := range rec.len() {
				r.fields = append(r.fields, bytes.Clone(rec.field(i)))
				size += len(r.fields[i])
			}
		}
		a.seen = append(a.seen, r)
		if err != nil && !errors.As(err, &bad) {
			break
		}
	}
	return a
}

func (a *ahead) next() (int, error) {
	if len(a.seen) == 0 {
		a.now = nil
		return a.tableRecords.next()
	}
	a.now, a.seen = &a.seen[0], a.seen[1:]
	return a.now.line, a.now.err
}

func (a *ahead) len() int {
	if a.now != nil {
		return len(a.now.fields)
	}
	return a.tableRecords.len()
}

func (a *ahead) field(i int) []byte {
	if a.now != nil {
		return a.now.fields[i]
	}
	return a.tableRecords.field(i)
}

// header consumes the header and everything above it. The header is the first record with the most known column names.
// If no record has two known names, it is the first record that is not blank.
func (a *ahead) header(col *columns) ([]string, error) {
	best, most := -1, 1
	for i, r := range a.seen {
		if n := col.recognised(texts(r.fields)); n > most {
			best, most = i, n
		}
	}
	for i, r := range a.seen {
		var bad *RowError
		switch {
		case errors.As(r.err, &bad) && (best < 0 || i == best):
			return nil, fmt.Errorf("the header cannot be read: %w", bad)
		case r.err != nil && bad == nil:
			return nil, r.err
		case i != best && (best >= 0 || saysNothing(r.fields)):
			continue
		}
		a.seen = a.seen[i+1:]
		return headerNames(r.fields)
	}
	return nil, errors.New("the first rows say nothing; one must name the columns")
}

func headerNames(names [][]byte) ([]string, error) {
	for _, n := range names {
		if !utf8.Valid(n) {
			return nil, errors.New("the header is not valid UTF-8; save the file as UTF-8")
		}
	}
	return texts(names), nil
}

// texts returns the fields as people see them.
func texts(fields [][]byte) []string {
	out := make([]string, len(fields))
	for i, f := range fields {
		out[i] = cellText(string(f))
	}
	return out
}

func saysNothing(fields [][]byte) bool {
	return !slices.ContainsFunc(fields, func(f []byte) bool { return cellText(string(f)) != "" })
}

// samples returns the first non-empty values of a column.
func (a *ahead) samples(column int) []string {
	var out []string
	for _, r := range a.seen {
		if column < len(r.fields) {
			if t := cellText(string(r.fields[column])); t != "" {
				out = append(out, t)
			}
		}
	}
	return out
}
