package storefile

import (
	"bufio"
	"bytes"
	"io"
	"regexp"
	"slices"
	"strconv"
)

// mergedCell is a cell that spans several rows. People see its value in all of them.
type mergedCell struct {
	column      int // from 0
	first, last int // rows
	text        []byte
}

// maxMerged bounds the number of merged cells that are remembered.
const maxMerged = 50_000

var mergeTag = regexp.MustCompile(`mergeCell ref="([A-Z]+)([0-9]+):[A-Z]+([0-9]+)"`)

// findMerged returns the merged cells of a sheet, ordered by first row. The file lists them after the rows, so
// findMerged scans the whole sheet, but without parsing it.
func findMerged(part io.Reader) []mergedCell {
	tags := bufio.NewScanner(part)
	tags.Buffer(make([]byte, 4<<10), maxTokenBytes)
	tags.Split(splitAtTags)
	var out []mergedCell
	for tags.Scan() && len(out) < maxMerged {
		tag := tags.Bytes()
		if len(tag) > 100 || !bytes.Contains(tag, []byte("mergeCell ")) {
			continue
		}
		if m := mergeTag.FindSubmatch(tag); m != nil {
			first, _ := strconv.Atoi(string(m[2]))
			last, _ := strconv.Atoi(string(m[3]))
			if last > first {
				out = append(out, mergedCell{column: columnOf(string(m[1])) - 1, first: first, last: last})
			}
		}
	}
	slices.SortFunc(out, func(a, b mergedCell) int { return a.first - b.first })
	return out
}

// splitAtTags splits the input at each ">".
func splitAtTags(data []byte, atEOF bool) (int, []byte, error) {
	if i := bytes.IndexByte(data, '>'); i >= 0 {
		return i + 1, data[:i], nil
	}
	return 0, nil, nil
}

// fillMerged fills the current row with the values of merged cells that began above it.
func (s *sheetRecords) fillMerged() {
	s.reach = slices.DeleteFunc(s.reach, func(m mergedCell) bool { return m.last < s.row })
	for _, m := range s.reach {
		if m.column >= len(s.ends) || len(s.field(m.column)) == 0 {
			s.set(m.column, m.text)
		}
	}
	for len(s.merged) > 0 && s.merged[0].first <= s.row {
		m := s.merged[0]
		s.merged = s.merged[1:]
		if m.first == s.row && m.column < len(s.ends) {
			m.text = bytes.Clone(s.field(m.column))
			s.reach = append(s.reach, m)
		}
	}
}

// set puts a text into an empty field.
func (s *sheetRecords) set(column int, text []byte) {
	if len(s.text)+len(text) > s.max {
		return
	}
	for len(s.ends) <= column {
		s.ends = append(s.ends, len(s.text))
	}
	at := s.ends[column]
	s.text = slices.Insert(s.text, at, text...)
	for i := column; i < len(s.ends); i++ {
		s.ends[i] += len(text)
	}
}
