package storefile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
)

// csvRecords splits lines into records. It avoids encoding/csv, which buffers a whole record of any length and loses
// the rest of the file after an unclosed quote.
//
// Every quote opens a field, closes one, is half of a doubled quote, or is a fault. So a record that starts at a line
// with an odd number of quotes ends or fails at the next such line. Restarting at the line after a bad start therefore
// reads no byte more than twice. Quotes inside an unquoted field are text, as in spreadsheets, but only in single-line
// records.
type csvRecords struct {
	*lines
	delim   byte
	skipped bool   // the first line is over-long, was reported, and is still to be skipped
	text    []byte // the fields, one after the other
	ends    []int  // where each ends in text
	inQuote bool
	inText  int // the first field with a literal quote, from 1
}

// next reads a record into c.text and c.ends, and returns the line where it starts. A *RowError loses only that line.
// io.EOF and any other error end the file.
func (c *csvRecords) next() (int, error) {
	if c.skipped {
		c.skipped = false
		if err := c.skip(); err != nil {
			return 0, err
		}
	}
	var first int // where the second line starts
	c.text, c.ends, c.inQuote, c.inText = c.text[:0], c.ends[:0], false, 0
	for off, number := 0, 1; ; number++ {
		end, next, err := c.peek(off)
		switch {
		case errors.Is(err, errLongLine) && off == 0:
			c.skipped = true
			return 0, rowFault(c.line, "is longer than %d bytes", c.max)
		case errors.Is(err, errLongLine):
			fault := fmt.Sprintf("a quote opens in this line and is not closed within %d bytes", c.max)
			return 0, c.giveUp(first, fault)
		case errors.Is(err, io.EOF) && off > 0:
			return 0, c.giveUp(first, "a quote opens in this line and is not closed")
		case err != nil:
			return 0, err
		}
		if off == 0 {
			if end == 0 { // a blank line is not a record
				c.take(next, 1)
				number--
				continue
			}
			first = next
		}
		done, fault := c.parse(c.view(off, end))
		if fault != "" {
			return 0, c.giveUp(first, fault)
		}
		if !done && c.inText > 0 {
			return 0, c.giveUp(first, fmt.Sprintf("field %d has a quote in the middle; "+
				"put the whole field in quotes and double those inside", c.inText))
		}
		if done {
			line := c.line
			c.take(next, number)
			return line, nil
		}
		off = next
	}
}

// giveUp consumes the record's first line and reports the fault.
func (c *csvRecords) giveUp(first int, fault string) *RowError {
	e := rowFault(c.line, "%s", fault)
	e.Raw = c.unquoted(bytes.TrimRight(c.view(0, first), "\r\n"))
	c.take(first, 1)
	return e
}

// unquoted turns a line with bad quoting into a valid record in which the quotes are literal text.
func (c *csvRecords) unquoted(line []byte) (out []byte) {
	for i, f := range bytes.Split(line, []byte{c.delim}) {
		if i > 0 {
			out = append(out, c.delim)
		}
		out = appendField(out, f, c.separator())
	}
	return out
}

// parse adds one more line to the record. The record is done unless the line ends within quotes.
func (c *csvRecords) parse(b []byte) (done bool, fault string) {
	for {
		if !c.inQuote {
			if t := bytes.TrimLeft(b, " "); len(t) > 0 && t[0] == '"' {
				c.inQuote = true
				b = t[1:]
				continue
			}
			i := bytes.IndexByte(b, c.delim)
			field := b
			if i >= 0 {
				field = b[:i]
			}
			if c.inText == 0 && bytes.IndexByte(field, '"') >= 0 {
				c.inText = len(c.ends) + 1
			}
			c.text = append(c.text, field...)
			c.ends = append(c.ends, len(c.text))
			if i < 0 {
				return true, ""
			}
			b = b[i+1:]
			continue
		}
		i := bytes.IndexByte(b, '"')
		if i < 0 {
			c.text = append(append(c.text, b...), '\n')
			return false, ""
		}
		c.text = append(c.text, b[:i]...)
		b = b[i+1:]
		if len(b) > 0 && b[0] == '"' {
			c.text = append(c.text, '"')
			b = b[1:]
			continue
		}
		c.inQuote = false
		b = bytes.TrimLeft(b, " ")
		if len(b) > 0 && b[0] != c.delim {
			return false, fmt.Sprintf("field %d goes on after its closing quote; is a quote not closed, or not "+
				"doubled?",
				len(c.ends)+1)
		}
		c.ends = append(c.ends, len(c.text))
		if len(b) == 0 {
			return true, ""
		}
		b = b[1:]
	}
}

func (c *csvRecords) len() int          { return len(c.ends) }
func (c *csvRecords) separator() string { return string(c.delim) }

// field is the i-th field of the record.
func (c *csvRecords) field(i int) []byte {
	start := 0
	if i > 0 {
		start = c.ends[i-1]
	}
	return c.text[start:c.ends[i]]
}

// newCSV finds the separator and returns the records of a text.
func newCSV(r *bufio.Reader, maxBytes int, col *columns) (*csvRecords, error) {
	head, err := r.Peek(headBytes)
	if err != nil && !errors.Is(err, io.EOF) && len(head) == 0 {
		return nil, fmt.Errorf("read the beginning: %w", err)
	}
	var text io.Reader = r
	if endsInReturns(head) {
		head = bytes.ReplaceAll(head, []byte("\r"), []byte("\n"))
		text = returnReader{r}
	}
	c := &csvRecords{lines: newLines(text, maxBytes)}
	for {
		end, next, err := c.peek(0)
		if errors.Is(err, io.EOF) {
			return nil, errors.New("the file is empty; its first line must name the columns")
		}
		if errors.Is(err, errLongLine) {
			return nil, fmt.Errorf("the header in line %d is longer than %d bytes", c.line, c.max)
		}
		if err != nil {
			return nil, err
		}
		line := c.view(0, end)
		if m := separatorLine.FindSubmatch(line); m != nil {
			c.delim = m[1][0]
			c.take(next, 1)
			return c, nil
		}
		if len(bytes.TrimSpace(line)) > 0 {
			c.delim = findDelimiter(head, line, maxBytes, col)
			return c, nil
		}
		c.take(next, 1)
	}
}

// separatorLine matches the line that tells Excel the separator.
var separatorLine = regexp.MustCompile(`(?i)^"?sep=([^\w\s"]|\t)"?[^\w]*$`)

// findDelimiter returns the character that splits one of the first lines into the most known column names. In a tie,
// the character that is most frequent in the first line wins.
func findDelimiter(head, first []byte, maxBytes int, col *columns) byte {
	if len(head) == headBytes {
		head = head[:bytes.LastIndexByte(head, '\n')+1]
	}
	best, most := delimiter(first), 1
	for _, d := range []byte{best, ',', ';', '\t', '|'} {
		text := &lines{buf: head, end: len(head), max: maxBytes, line: 1, err: io.EOF}
		trial := readAhead(&csvRecords{lines: text, delim: d})
		for _, r := range trial.seen {
			if n := col.recognised(texts(r.fields)); n > most {
				best, most = d, n
			}
		}
	}
	return best
}

// delimiter is the character that separates the names in a header.
func delimiter(header []byte) byte {
	var n [256]int
	inQuote := false
	for _, c := range header {
		if c == '"' {
			inQuote = !inQuote
		} else if !inQuote {
			n[c]++
		}
	}
	best := byte(',')
	for _, d := range []byte{';', '\t', '|'} {
		if n[d] > n[best] {
			best = d
		}
	}
	return best
}

// endsInReturns reports whether lines end in lone carriage returns, as on old Macs. Line feeds within quotes do not
// count.
func endsInReturns(head []byte) bool {
	returns, feeds, inQuote := 0, 0, false
	for i, c := range head {
		switch {
		case c == '"':
			inQuote = !inQuote
		case inQuote:
		case c == '\n':
			feeds++
		case c == '\r' && i+1 < len(head) && head[i+1] != '\n':
			returns++
		}
	}
	return returns > 0 && feeds == 0
}

// returnReader replaces carriage returns with line feeds.
type returnReader struct{ r io.Reader }

func (r returnReader) Read(p []byte) (int, error) {
	n, err := r.r.Read(p)
	for i, c := range p[:n] {
		if c == '\r' {
			p[i] = '\n'
		}
	}
	return n, err
}
