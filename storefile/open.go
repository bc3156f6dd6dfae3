package storefile

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"io"

	"github.com/shortline/shortline"
)

// NewReader prepares to read r. It reads the beginning of r, including the header of a CSV. It fails if that is not in
// a readable format, if a required field has no column, or if o.Columns names an unknown field or column. The Reader
// reads ahead of the rows that it returns.
func NewReader(r io.Reader, o Options) (*Reader, error) {
	o.maxObjectBytes = o.MaxRowBytes
	if o.MaxRowBytes <= 0 {
		o.MaxRowBytes, o.maxObjectBytes = shortline.MaxStoreJSON, 8*shortline.MaxStoreJSON
	}
	br := bufio.NewReaderSize(&steadyReader{r: r}, windowBytes)
	if head, _ := br.Peek(4); isArchive(head) {
		return newArchiveReader(br, o)
	}
	if err := refuse(br); err != nil {
		return nil, err
	}
	return newTextReader(br, o)
}

// steadyReader keeps returning the first error of r, because a bufio.Reader forgets an error that it met in Peek.
type steadyReader struct {
	r   io.Reader
	err error
}

func (s *steadyReader) Read(p []byte) (n int, err error) {
	if s.err != nil {
		return 0, s.err
	}
	n, s.err = s.r.Read(p)
	return n, s.err
}

// newTextReader reads a text in any supported format.
func newTextReader(r io.Reader, o Options) (*Reader, error) {
	raw := bufio.NewReaderSize(r, windowBytes)
	if head, _ := raw.Peek(200); o.Encoding == "" {
		o.Encoding = declaredEncoding(head)
	}
	text, err := decodeText(raw, o.Encoding)
	if err != nil {
		return nil, err
	}
	br := bufio.NewReaderSize(text, windowBytes)
	head, _ := br.Peek(headBytes) // a later read returns the error again
	mayBeEmpty := o.Format == "" || o.Format == NDJSON || o.Format == CSV
	if len(bytes.TrimSpace(head)) == 0 && len(head) < headBytes && !mayBeEmpty {
		return nil, errors.New("the file is empty")
	}
	script := scriptStart.Match(head)
	if script {
		_, _ = br.Discard(bytes.IndexAny(head, "[{")) // these bytes are buffered
		head, _ = br.Peek(headBytes)
	}
	usual, err := newColumns(Options{Columns: o.Columns})
	if err != nil {
		return nil, err
	}
	o.Format = cmp.Or(tell(head, o.Format, usual), CSV)
	if script && o.Format == NDJSON {
		o.Format = JSON
	}
	col, err := newColumns(o)
	if err != nil {
		return nil, err
	}
	out := &Reader{col: col, format: o.Format}
	switch o.Format {
	case CSV:
		err = out.readCSV(br, o)
	case NDJSON:
		out.src = &ndjsonSource{
			lines: newLines(br, o.maxObjectBytes), objects: jsonObjects{col: col}, keepRaw: o.KeepRaw,
		}
	case GeoJSON, JSON:
		out.src = newJSON(br, o, col, script)
	default:
		err = out.readXML(br, head, o)
	}
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (r *Reader) readCSV(in *bufio.Reader, o Options) error {
	rec, err := newCSV(in, o.MaxRowBytes, r.col)
	if err != nil {
		return err
	}
	r.table, err = newTable(rec, r.col, o.KeepRaw)
	r.src = r.table
	return err
}

func (r *Reader) readXML(in io.Reader, head []byte, o Options) error {
	src, err := newXML(in, head, o, r.col)
	if err != nil {
		return err
	}
	r.src, r.format = src, src.format
	return nil
}
