package storefile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
	"golang.org/x/text/transform"
)

// textReader converts a text from its encoding to UTF-8, without the byte order mark.
//
// A text without a mark is read as UTF-8 until the first invalid byte, which may be in the first line or the millionth.
// The bytes from there on decide the code page for the rest (see tellCodePage). A text with more multi-byte UTF-8
// characters than invalid bytes stays UTF-8, and isolated Windows-1252 letters in it are converted. Other invalid bytes
// are kept, so only the rows that use them are rejected.
type textReader struct {
	src  *bufio.Reader
	page *charmap.Charmap // of the rest of the text, or nil for UTF-8
	wide int              // multi-byte characters so far; counting stops when there are enough
	odd  bool             // an invalid byte was seen, but the text is still read as UTF-8
	out  []byte           // decoded and not yet read
	buf  []byte           // holds out
	last byte             // the previous byte
}

const (
	// headBytes is how much of a text is examined before reading. It is small, because rows may arrive one by one over
	// hours.
	headBytes  = 8 << 10
	textBuffer = 64 << 10
	enough     = 1000
)

var errNotText = errors.New("the data is not text and no workbook; open it in the program that it comes from, " +
	"and save the table as CSV or .xlsx")

// decodeText opens a text. name is its encoding as web pages name it, or "" to detect it.
func decodeText(r io.Reader, name string) (io.Reader, error) {
	src := bufio.NewReaderSize(r, textBuffer)
	head, err := src.Peek(headBytes)
	if err != nil && !errors.Is(err, io.EOF) && len(head) == 0 {
		return nil, fmt.Errorf("read the beginning: %w", err)
	}
	if e, mark := marked(head); e != nil {
		return transform.NewReader(src, e.NewDecoder()), nil
	} else if mark > 0 {
		_, err := src.Discard(mark)
		return &textReader{src: src, wide: enough}, err
	}
	if name != "" {
		e, err := htmlindex.Get(name)
		if err != nil {
			return nil, fmt.Errorf("the encoding %q is not known; "+
				"examples are utf-8, windows-1252, iso-8859-2 and shift_jis", name)
		}
		return transform.NewReader(src, e.NewDecoder()), nil
	}
	if zeros := bytes.Count(head, []byte{0}); zeros > len(head)/10 {
		return nil, errNotText
	}
	t := &textReader{src: src}
	if i := firstInvalid(head); i < len(head) {
		head, _ = src.Peek(textBuffer)
		if _, err := t.decide(head[i:], countWide(head[:i]), len(head) < textBuffer); err != nil {
			return nil, err
		}
	}
	return t, nil
}

// marked detects an encoding from a byte order mark, or from the zero bytes between the letters of UTF-16. For UTF-8 it
// returns the length of the mark.
func marked(head []byte) (e encoding.Encoding, mark int) {
	switch {
	case bytes.HasPrefix(head, []byte("\xef\xbb\xbf")):
		return nil, 3
	case bytes.HasPrefix(head, []byte("\xff\xfe\x00\x00")):
		return utf32.UTF32(utf32.LittleEndian, utf32.UseBOM), 0
	case bytes.HasPrefix(head, []byte("\xff\xfe")):
		return unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), 0
	case bytes.HasPrefix(head, []byte("\xfe\xff")):
		return unicode.UTF16(unicode.BigEndian, unicode.UseBOM), 0
	}
	var zeros [2]int
	for i, c := range head {
		if c == 0 {
			zeros[i%2]++
		}
	}
	pairs := len(head) / 2
	switch {
	case pairs > 0 && zeros[1] > pairs/2 && zeros[0] <= pairs/50:
		return unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM), 0
	case pairs > 0 && zeros[0] > pairs/2 && zeros[1] <= pairs/50:
		return unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM), 0
	}
	return nil, 0
}

func (t *textReader) Read(p []byte) (int, error) {
	for len(t.out) == 0 {
		if len(p) == 0 {
			return 0, nil
		}
		if err := t.more(); err != nil {
			return 0, err
		}
	}
	n := copy(p, t.out)
	t.out = t.out[n:]
	return n, nil
}

// more decodes the bytes that the source has available.
func (t *textReader) more() error {
	if _, err := t.src.Peek(1); err != nil {
		return err
	}
	chunk, _ := t.src.Peek(t.src.Buffered())
	t.buf = t.buf[:0]
	defer func() { t.out = t.buf }()
	if t.page != nil {
		for _, c := range chunk {
			t.buf = utf8.AppendRune(t.buf, t.page.DecodeByte(c))
		}
		return t.took(chunk)
	}
	valid := firstInvalid(chunk)
	if valid > 0 {
		if t.wide < enough {
			t.wide += countWide(chunk[:valid])
		}
		t.buf = append(t.buf, chunk[:valid]...)
		return t.took(chunk[:valid])
	}
	if !t.odd {
		ahead, _ := t.src.Peek(textBuffer)
		if stays, _ := t.decide(ahead, t.wide, len(ahead) < textBuffer); !stays {
			return nil
		}
	} else if chunk, _ = t.src.Peek(utf8.UTFMax); firstInvalid(chunk) > 0 {
		return nil // a character was split between chunks
	}
	chunk, _ = t.src.Peek(2)
	t.buf = appendOdd(t.buf, t.last, chunk)
	return t.took(chunk[:1])
}

// took discards the decoded bytes from the source.
func (t *textReader) took(b []byte) error {
	t.last = b[len(b)-1]
	_, err := t.src.Discard(len(b))
	return err
}

// decide chooses the encoding after a byte that is not UTF-8. wide counts the multi-byte UTF-8 characters before that
// byte, and end says whether ahead reaches the end of the text. The text stays UTF-8 if most of it is. It also stays
// UTF-8, with an error, if the code page cannot be detected.
func (t *textReader) decide(ahead []byte, wide int, end bool) (stays bool, err error) {
	strange := 0
	for b := ahead; len(b) > 0; {
		r, n := utf8.DecodeRune(b)
		if r == utf8.RuneError && n == 1 {
			if !end && !utf8.FullRune(b) {
				break
			}
			strange++
		} else if n > 1 {
			wide++
		}
		b = b[n:]
	}
	if strange == 0 { // the end of the buffer had split a character
		return false, nil
	}
	if wide < strange {
		t.page, err = tellCodePage(ahead)
	}
	t.odd = t.page == nil
	return t.odd, err
}

// appendOdd appends the first byte of b, which is not UTF-8. An isolated Windows-1252 letter or quote is converted, and
// any other byte is kept. before is the previous byte.
func appendOdd(dst []byte, before byte, b []byte) []byte {
	c := b[0]
	alone := before < utf8.RuneSelf && (len(b) < 2 || b[1] < utf8.RuneSelf)
	letter := before|0x20 >= 'a' && before|0x20 <= 'z'
	lower := c >= 0xdf && c != 0xf7
	upper := c >= 0xc0 && c < 0xdf && c != 0xd7
	if alone && (lower || upper && !letter || c >= 0x91 && c <= 0x97) {
		return utf8.AppendRune(dst, charmap.Windows1252.DecodeByte(c))
	}
	return append(dst, c)
}

// firstInvalid returns the length of b's valid UTF-8 prefix. An incomplete last character is not part of it.
func firstInvalid(b []byte) int {
	if utf8.Valid(b) {
		return len(b)
	}
	for i := 0; i < len(b); {
		if b[i] < utf8.RuneSelf {
			i++
			continue
		}
		r, n := utf8.DecodeRune(b[i:])
		if r == utf8.RuneError && n == 1 {
			return i
		}
		i += n
	}
	return len(b)
}

// countWide counts the multi-byte characters in UTF-8 text.
func countWide(b []byte) int {
	n := 0
	for _, c := range b {
		if c >= 0xc0 {
			n++
		}
	}
	return n
}
