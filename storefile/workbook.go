package storefile

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// workbook is an Excel workbook. Its sheets are read as a stream, and its shared strings are kept in memory.
type workbook struct {
	*archive
	sheets  []sheet
	formats []cellFormat // by style
	shared  sharedTexts
	texts   string // the part with the shared strings, until they are read
	since   int    // days between 1899-12-30 and day 0
}

// sheet is a sheet as the workbook lists it.
type sheet struct {
	name, part string
	hidden     bool
}

// openWorkbook reads everything except the sheets and the shared strings. It returns nil if the archive is not a
// workbook.
func openWorkbook(a *archive) (*workbook, error) {
	w := &workbook{archive: a}
	main := "xl/workbook.xml"
	if parts, err := w.related(""); err == nil {
		for _, p := range parts {
			if p.kind == "officeDocument" {
				main = p.target
			}
		}
	}
	r, err := a.open(main)
	if err != nil || path.Ext(main) != ".xml" || strings.HasPrefix(main, "word/") || strings.HasPrefix(main, "ppt/") {
		return nil, nil // the code for other archives will identify it
	}
	defer r.Close()
	if err := w.list(r, main); err != nil {
		return nil, fmt.Errorf("the workbook is damaged: %w; open it in Excel and save it again", err)
	}
	return w, nil
}

// relation is a reference from one part to another.
type relation struct{ id, kind, target string }

// related reads a part's references to other parts.
func (w *workbook) related(part string) ([]relation, error) {
	dir, base := path.Split(part)
	r, err := w.open(dir + "_rels/" + base + ".rels")
	if err != nil {
		return nil, err
	}
	defer r.Close()
	var out []relation
	return out, elements(r, func(t *xml.StartElement) {
		if t.Name.Local != "Relationship" || len(out) == maxParts {
			return
		}
		target := attr(t, "Target")
		if !strings.HasPrefix(target, "/") {
			target = path.Join("/", dir, target)
		}
		out = append(out, relation{attr(t, "Id"), path.Base(attr(t, "Type")), strings.TrimPrefix(target, "/")})
	})
}

// Bounds on a workbook's contents.
const (
	maxParts       = 10_000
	maxCellFormats = 1 << 16
	maxSharedBytes = 128 << 20
	maxSheetWidth  = 16_384 // columns, as in Excel
)

// elements calls f for every tag that opens an element.
func elements(r io.Reader, f func(*xml.StartElement)) error {
	x := newXMLTokens(r)
	for {
		t, err := x.next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if start, ok := t.(xml.StartElement); ok {
			f(&start)
		}
	}
}

// list reads the list of the sheets, and the cell formats.
func (w *workbook) list(r io.Reader, part string) error {
	parts, err := w.related(part)
	if err != nil {
		return err
	}
	err = elements(r, func(t *xml.StartElement) {
		switch t.Name.Local {
		case "workbookPr":
			if on := attr(t, "date1904"); on == "1" || on == "true" {
				w.since = 1462
			}
		case "sheet":
			i := slices.IndexFunc(parts, func(p relation) bool {
				return p.kind == "worksheet" && p.id == attr(t, "id")
			})
			if i >= 0 { // else it is a chart
				state := attr(t, "state") // none, "visible", "hidden" or "veryHidden"
				w.sheets = append(w.sheets,
					sheet{attr(t, "name"), parts[i].target, strings.HasSuffix(strings.ToLower(state), "hidden")})
			}
		}
	})
	if err != nil {
		return err
	}
	for _, p := range parts {
		switch p.kind {
		case "sharedStrings":
			w.texts = p.target
		case "styles":
			if err := w.readFormats(p.target); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
	}
	return nil
}

// readFormats reads the number format of each style.
func (w *workbook) readFormats(part string) error {
	r, err := w.open(part)
	if err != nil {
		return err
	}
	defer r.Close()
	codes, inCells := map[string]cellFormat{}, false
	return elements(r, func(t *xml.StartElement) {
		switch t.Name.Local {
		case "numFmt":
			if len(codes) < maxCellFormats {
				codes[attr(t, "numFmtId")] = parseCellFormat(attr(t, "formatCode"))
			}
		case "cellXfs", "cellStyleXfs", "cellStyles", "dxfs":
			inCells = t.Name.Local == "cellXfs"
		case "xf":
			if !inCells || len(w.formats) == maxCellFormats {
				return
			}
			id := attr(t, "numFmtId")
			f, ok := codes[id]
			if !ok {
				n, _ := strconv.Atoi(id) // 0 is the general format
				f = builtinFormat(n)
			}
			w.formats = append(w.formats, f)
		}
	})
}

// sharedTexts holds the shared strings in one block of memory.
type sharedTexts struct {
	text []byte
	ends []uint32
}

func (s *sharedTexts) get(i int) (string, bool) {
	if i < 0 || i >= len(s.ends) {
		return "", false
	}
	start := uint32(0)
	if i > 0 {
		start = s.ends[i-1]
	}
	return string(s.text[start:s.ends[i]]), true
}

// readShared reads the texts that cells refer to by number.
func (w *workbook) readShared(maxBytes int) error {
	if w.texts == "" {
		return nil
	}
	r, err := w.open(w.texts)
	if err != nil {
		return err
	}
	defer r.Close()
	w.texts = ""
	x := newXMLTokens(r)
	for {
		t, err := x.next()
		if err != nil {
			return unexpected(err)
		}
		switch t := t.(type) {
		case xml.StartElement:
			if t.Name.Local != "si" {
				continue
			}
			text, err := x.text(maxBytes, "t")
			if err != nil {
				return err
			}
			w.shared.text = append(w.shared.text, unescape(text)...)
			w.shared.ends = append(w.shared.ends, uint32(len(w.shared.text)))
			if len(w.shared.text)+4*len(w.shared.ends) > maxSharedBytes {
				return fmt.Errorf("its texts are larger than %d MiB; save the sheet as CSV", maxSharedBytes>>20)
			}
		case xml.EndElement:
			if t.Name.Local == "sst" {
				return nil
			}
		}
	}
}

var escaped = regexp.MustCompile(`_x[0-9A-Fa-f]{4}_`)

// unescape decodes escapes such as "_x000D_". A workbook uses them for characters that XML does not allow.
func unescape(s string) string {
	if !strings.Contains(s, "_x") {
		return s
	}
	return escaped.ReplaceAllStringFunc(s, func(e string) string {
		n, _ := strconv.ParseUint(e[2:6], 16, 16) // it matched
		if !utf8.ValidRune(rune(n)) {
			return e
		}
		return string(rune(n))
	})
}
