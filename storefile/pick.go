package storefile

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
)

// previewRows is how many rows of a sheet are examined before it is read.
const previewRows = 30

// read reads the requested sheet.
func (w *workbook) read(o Options) (*Reader, error) {
	o.Format = Excel
	col, err := newColumns(o)
	if err != nil {
		return nil, err
	}
	rec, sheets, err := w.pick(o, col)
	if err != nil {
		return nil, err
	}
	table, err := newTable(rec, col, o.KeepRaw)
	if errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("the sheet %q is empty; the sheets are %s", cut(sheets[0], 60), list(sheets))
	}
	if err != nil {
		return nil, fmt.Errorf("sheet %q: %w", cut(sheets[0], 60), err)
	}
	return &Reader{src: table, table: table, col: col, format: Excel, sheets: sheets}, nil
}

// pick finds the sheet to read: the requested one, or else the first with a table. It also returns the names of the
// sheets, with the chosen one first.
func (w *workbook) pick(o Options, col *columns) (*sheetRecords, []string, error) {
	visible := slices.DeleteFunc(slices.Clone(w.sheets), func(s sheet) bool { return s.hidden })
	if len(visible) == 0 {
		visible = w.sheets
	}
	if len(visible) == 0 {
		return nil, nil, errors.New("the workbook has no sheet with cells")
	}
	names := make([]string, len(visible))
	for i, s := range visible {
		names[i] = s.name
	}
	var chosen sheet
	var width int
	if o.Sheet != "" {
		i := slices.IndexFunc(w.sheets, func(s sheet) bool {
			return strings.EqualFold(s.name, strings.TrimSpace(o.Sheet))
		})
		if n, err := strconv.Atoi(strings.TrimSpace(o.Sheet)); i >= 0 {
			chosen = w.sheets[i]
		} else if err == nil && n >= 1 && n <= len(visible) {
			chosen = visible[n-1]
		} else {
			return nil, nil, fmt.Errorf("there is no sheet %q; the sheets are %s", cut(o.Sheet, 60), list(names))
		}
		p, err := w.preview(chosen, o, col)
		if err != nil {
			return nil, nil, err
		}
		width = p.width
	} else {
		best := -1
		for _, s := range visible {
			p, err := w.preview(s, o, col)
			if err != nil {
				return nil, nil, err
			}
			if p.rank > best {
				best, chosen, width = p.rank, s, p.width
			}
			if best == hasHeader {
				break
			}
		}
	}
	rec, err := w.openSheet(chosen, o.MaxRowBytes)
	if err != nil {
		return nil, nil, err
	}
	rec.width = width
	if part, err := w.open(chosen.part); err == nil {
		rec.merged = findMerged(part)
		_ = part.Close() // it was only read
	}
	others := slices.DeleteFunc(names, func(n string) bool { return n == chosen.name })
	return rec, append([]string{chosen.name}, others...), nil
}

// preview summarises the first rows of a sheet.
type preview struct {
	width int
	rank  int
}

// Ranks of sheets, the best last.
const (
	isEmpty = iota
	hasText
	hasTable  // several columns and rows
	hasHeader // two or more columns whose names are known
)

func (w *workbook) preview(s sheet, o Options, col *columns) (preview, error) {
	rec, err := w.openSheet(s, o.MaxRowBytes)
	if err != nil {
		return preview{}, err
	}
	defer rec.close()
	p := preview{}
	for rows := 0; rows < previewRows; rows++ {
		_, err := rec.next()
		var bad *RowError
		if err != nil && !errors.As(err, &bad) {
			break // the real read will meet the error again
		}
		known := 0
		for i := range rec.len() {
			if len(col.uses(cleanText(string(rec.field(i))))) > 0 {
				known++
			}
		}
		p.width = max(p.width, rec.len())
		rank := hasText
		if known >= 2 {
			rank = hasHeader
		} else if rows > 0 && p.width > 1 {
			rank = hasTable
		}
		p.rank = max(p.rank, rank)
	}
	return p, nil
}
