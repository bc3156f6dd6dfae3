package storefile

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
)

// sheetRecords are the rows of a sheet. All have the same number of fields.
type sheetRecords struct {
	book *workbook
	name string
	part io.ReadCloser
	xml  *xmlTokens
	max  int // bytes of a row

	row   int    // the number of the row that was read last
	width int    // fields per record; cells further right are ignored
	text  []byte // the fields, one after the other
	ends  []int  // where each ends in text
	err   error  // the error that ended the sheet

	merged []mergedCell // merged cells that begin further down
	reach  []mergedCell // merged cells that began above and may reach the next row
}

func (w *workbook) openSheet(s sheet, maxBytes int) (*sheetRecords, error) {
	part, err := w.open(s.part)
	if err != nil {
		return nil, fmt.Errorf("the sheet %q cannot be read: %w", cut(s.name, 60), err)
	}
	return &sheetRecords{book: w, name: s.name, part: part, xml: newXMLTokens(part), max: maxBytes}, nil
}

func (s *sheetRecords) len() int          { return len(s.ends) }
func (s *sheetRecords) separator() string { return "," }

func (s *sheetRecords) field(i int) []byte {
	start := 0
	if i > 0 {
		start = s.ends[i-1]
	}
	return s.text[start:s.ends[i]]
}

// next reads the next row that is not empty.
func (s *sheetRecords) next() (int, error) {
	for s.err == nil {
		t, err := s.xml.next()
		if err != nil {
			s.err = s.damaged(err)
			break
		}
		switch t := t.(type) {
		case xml.StartElement:
			if t.Name.Local != "row" {
				continue
			}
			s.row++
			if n, err := strconv.Atoi(attr(&t, "r")); err == nil && n > s.row {
				s.row = n
			}
			fault, err := s.readRow()
			if err != nil {
				s.err = s.damaged(err)
			} else if len(s.ends) > 0 {
				s.fillMerged()
				s.pad()
				return s.row, s.fault(fault)
			}
		case xml.EndElement:
			if t.Name.Local == "sheetData" {
				s.err = io.EOF
			}
		}
	}
	s.close()
	return 0, s.err
}

func (s *sheetRecords) close() { _ = s.part.Close() } // it was only read, and may be closed already

// damaged says where the sheet ended too early.
func (s *sheetRecords) damaged(err error) error {
	return fmt.Errorf(
		"line %d: the workbook is damaged after this line of the sheet %q: %w; open it in Excel and save it again",
		max(s.row, 1), cut(s.name, 60), unexpected(err))
}

func (s *sheetRecords) fault(detail string) error {
	if detail == "" {
		return nil
	}
	bad := rowFault(s.row, "%s", detail)
	if len(s.text) < s.max {
		bad.Raw = rawRecord(s, 0)
	}
	return bad
}

// pad extends the record to the common width.
func (s *sheetRecords) pad() {
	if s.width == 0 {
		return
	}
	for len(s.ends) < s.width {
		s.ends = append(s.ends, len(s.text))
	}
	s.ends = s.ends[:s.width]
}

// readRow reads the cells of a row. fault describes a bad cell.
func (s *sheetRecords) readRow() (fault string, err error) {
	s.text, s.ends = s.text[:0], s.ends[:0]
	for column := 0; ; {
		t, err := s.xml.next()
		if err != nil {
			return "", err
		}
		switch t := t.(type) {
		case xml.EndElement:
			if t.Name.Local == "row" {
				return fault, nil
			}
		case xml.StartElement:
			if t.Name.Local != "c" {
				if err := s.xml.skip(); err != nil {
					return "", err
				}
				continue
			}
			if c := columnOf(attr(&t, "r")); c > 0 {
				column = c - 1
			}
			text, wrong, err := s.cell(&t)
			if err != nil {
				return "", err
			}
			if wrong != "" && fault == "" {
				fault = fmt.Sprintf("column %d %s", column+1, wrong)
			}
			if text != "" && column < maxSheetWidth && column >= len(s.ends) {
				if len(s.text)+len(text) > s.max {
					fault, text = fmt.Sprintf("is longer than %d bytes", s.max), ""
				}
				for len(s.ends) < column {
					s.ends = append(s.ends, len(s.text))
				}
				s.text = append(s.text, text...)
				s.ends = append(s.ends, len(s.text))
			}
			column++
		}
	}
}

// columnOf returns the column number, from 1, of a reference such as "AB12". It returns 0 if there is none.
func columnOf(ref string) int {
	n := 0
	for i := 0; i < len(ref) && ref[i] >= 'A' && n <= maxSheetWidth; i++ {
		n = 26*n + int(ref[i]&^0x20-'A') + 1
	}
	return n
}

// cell reads the cell that has just begun. fault reports a missing value.
func (s *sheetRecords) cell(c *xml.StartElement) (text, fault string, err error) {
	kind, style := attr(c, "t"), attr(c, "s")
	var value string
	var formula, valued bool
	for {
		t, err := s.xml.next()
		if err != nil {
			return "", "", err
		}
		switch t := t.(type) {
		case xml.EndElement:
			if t.Name.Local != "c" {
				continue
			}
			if formula && !valued {
				return "", "has a formula that was never calculated; open the workbook in Excel and save it", nil
			}
			text, err := s.shown(kind, style, value)
			return text, "", err
		case xml.StartElement:
			switch t.Name.Local {
			case "v":
				valued = true
				value, err = s.xml.text(s.max + 1)
			case "is":
				value, err = s.xml.text(s.max+1, "t")
			default:
				formula = formula || t.Name.Local == "f"
				err = s.xml.skip()
			}
			if err != nil {
				return "", "", err
			}
		}
	}
}

// shown returns the text that people see in a cell, except that numbers keep all their digits.
func (s *sheetRecords) shown(kind, style, value string) (string, error) {
	switch kind {
	case "s":
		if err := s.book.readShared(s.max + 1); err != nil {
			return "", fmt.Errorf("read its texts: %w", err)
		}
		i, err := strconv.Atoi(strings.TrimSpace(value))
		text, ok := s.book.shared.get(i)
		if err != nil || !ok {
			return "", errors.New("a text is missing")
		}
		return text, nil
	case "inlineStr", "str":
		return unescape(value), nil
	case "b":
		return map[string]string{"0": "FALSE", "1": "TRUE"}[value], nil
	case "e", "d": // an error such as #N/A, or a date in ISO 8601
		return value, nil
	}
	var f cellFormat
	if i, err := strconv.Atoi(style); err == nil && i >= 0 && i < len(s.book.formats) {
		f = s.book.formats[i]
	}
	return f.show(value, s.book.since), nil
}
