package storefile

import (
	"bufio"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"strings"
)

// maxTokenBytes bounds one XML tag or text, because encoding/xml buffers each whole.
const maxTokenBytes = 4 << 20

// errLongToken says that a tag or text exceeds the bound.
var errLongToken = fmt.Errorf("a tag or text is larger than %d MiB", maxTokenBytes>>20)

// xmlTokens reads XML token by token in bounded memory. It expands HTML entities, but not a document's own.
type xmlTokens struct {
	dec  *xml.Decoder
	in   *bufio.Reader
	left int // bytes that the token may still take
}

func newXMLTokens(r io.Reader) *xmlTokens {
	x := &xmlTokens{in: bufio.NewReaderSize(r, windowBytes)}
	x.dec = xml.NewDecoder(x)
	x.dec.Entity = xml.HTMLEntity
	x.dec.CharsetReader = func(_ string, in io.Reader) (io.Reader, error) { return in, nil } // it is UTF-8 by now
	return x
}

// ReadByte serves the decoder.
func (x *xmlTokens) ReadByte() (byte, error) {
	if x.left--; x.left < 0 {
		return 0, errLongToken
	}
	return x.in.ReadByte()
}

// Read is never called. The decoder's interface requires it.
func (x *xmlTokens) Read([]byte) (int, error) { return 0, errors.ErrUnsupported }

// next returns a token that is valid until the next call. Names have no namespace, and mismatched tags are not
// reported.
func (x *xmlTokens) next() (xml.Token, error) {
	x.left = maxTokenBytes
	return x.dec.RawToken()
}

func (x *xmlTokens) line() int {
	line, _ := x.dec.InputPos()
	return line
}

// attr returns the value of an attribute in any namespace, or "".
func attr(t *xml.StartElement, name string) string {
	for i := range t.Attr {
		if t.Attr[i].Name.Local == name {
			return t.Attr[i].Value
		}
	}
	return ""
}

// text reads to the end of the element that has just begun. It returns the text of the elements named in from, or of
// the whole element if from is nil. Text beyond max bytes is dropped.
func (x *xmlTokens) text(max int, from ...string) (string, error) {
	var out strings.Builder
	for depth, inside := 1, len(from) == 0; ; {
		t, err := x.next()
		if err != nil {
			return "", unexpected(err)
		}
		switch t := t.(type) {
		case xml.StartElement:
			if t.Name.Local == "rPh" { // the phonetic reading of Japanese text in a workbook
				if err := x.skip(); err != nil {
					return "", err
				}
				continue
			}
			depth++
			for _, name := range from {
				inside = inside || t.Name.Local == name
			}
		case xml.EndElement:
			if depth--; depth == 0 {
				return out.String(), nil
			}
			inside = len(from) == 0
		case xml.CharData:
			if inside && out.Len() < max {
				out.Write(t[:min(len(t), max-out.Len())])
			}
		}
	}
}

// skip reads to the end of the element that has just begun.
func (x *xmlTokens) skip() error {
	for depth := 1; depth > 0; {
		t, err := x.next()
		if err != nil {
			return unexpected(err)
		}
		switch t.(type) {
		case xml.StartElement:
			depth++
		case xml.EndElement:
			depth--
		}
	}
	return nil
}

// unexpected turns io.EOF into io.ErrUnexpectedEOF.
func unexpected(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
