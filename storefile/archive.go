package storefile

import (
	"archive/zip"
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"strings"
)

// Bounds of an archive. It must be stored temporarily, because its end is needed to read its beginning.
const (
	maxArchiveMemory = 4 << 20   // a larger archive goes to a temporary file
	maxArchiveBytes  = 256 << 20 // of the whole archive
	maxUnpackedBytes = 1 << 30   // of one file inside
	maxUnpackedTotal = 4 << 30   // of all reads together; a sheet is read three times
)

// archive is a ZIP archive with random access.
type archive struct {
	*zip.Reader
	file *os.File // nil if the archive is in memory
	left int64    // bytes that may still be unpacked
}

// isArchive reports whether head begins a ZIP archive, even an empty one.
func isArchive(head []byte) bool {
	return bytes.HasPrefix(head, []byte("PK\x03\x04")) || bytes.HasPrefix(head, []byte("PK\x05\x06"))
}

// openArchive reads all of r and opens it as an archive.
func openArchive(r io.Reader) (*archive, error) {
	var begin bytes.Buffer
	_, err := io.CopyN(&begin, r, maxArchiveMemory)
	a := &archive{left: maxUnpackedTotal}
	var all io.ReaderAt = bytes.NewReader(begin.Bytes())
	size := int64(begin.Len())
	if err == nil {
		if a.file, size, err = spool(io.MultiReader(&begin, r)); err == nil {
			all = a.file
		}
	}
	if err != nil && !errors.Is(err, io.EOF) {
		a.close()
		return nil, err
	}
	if a.Reader, err = zip.NewReader(all, size); err != nil {
		a.close()
		return nil, errors.New("the archive or workbook is damaged or cut off, " +
			"its table of contents at the end is missing; download it or save it again")
	}
	return a, nil
}

// spool copies r to an unlinked temporary file, which disappears at the latest when the process ends.
func spool(r io.Reader) (f *os.File, size int64, err error) {
	f, err = os.CreateTemp("", "stores-*.zip")
	if err != nil {
		return nil, 0, fmt.Errorf("keep the archive for a while: %w", err)
	}
	_ = os.Remove(f.Name()) // if the system cannot remove an open file, close removes it
	size, err = io.Copy(f, io.LimitReader(r, maxArchiveBytes+1))
	if err != nil {
		return f, size, fmt.Errorf("keep the archive for a while: %w", err)
	}
	if size > maxArchiveBytes {
		return f, size, fmt.Errorf("the archive or workbook is larger than %d MiB; save the table as CSV",
			maxArchiveBytes>>20)
	}
	return f, size, nil
}

// close releases the archive's memory or file.
func (a *archive) close() {
	if a.file != nil {
		_ = a.file.Close() // it was only read
		_ = os.Remove(a.file.Name())
		a.file = nil
	}
}

// open opens a file of the archive by name, ignoring case.
func (a *archive) open(name string) (io.ReadCloser, error) {
	for _, f := range a.File {
		if strings.EqualFold(strings.ReplaceAll(f.Name, "\\", "/"), strings.TrimPrefix(name, "/")) {
			return a.openPart(f)
		}
	}
	return nil, fmt.Errorf("%s: %w", name, os.ErrNotExist)
}

// openPart opens a file of the archive, and enforces the bounds on unpacked bytes.
func (a *archive) openPart(f *zip.File) (io.ReadCloser, error) {
	if f.Flags&1 != 0 {
		return nil, errors.New("the archive is protected with a password; unpack it first")
	}
	r, err := f.Open()
	if err != nil {
		return nil, fmt.Errorf("%s in the archive: %w", path.Base(f.Name), err)
	}
	return &part{r, a, maxUnpackedBytes}, nil
}

type part struct {
	io.ReadCloser
	of   *archive
	left int64
}

func (p *part) Read(b []byte) (int, error) {
	if p.left <= 0 || p.of.left <= 0 {
		return 0, fmt.Errorf("a file in the archive unpacks to more than %d MiB; split the table", maxUnpackedBytes>>20)
	}
	n, err := p.ReadCloser.Read(b[:min(int64(len(b)), p.left)])
	p.left -= int64(n)
	p.of.left -= int64(n)
	return n, err
}

// newArchiveReader reads a workbook, or the data file in any other archive.
func newArchiveReader(r io.Reader, o Options) (*Reader, error) {
	a, err := openArchive(r)
	if err != nil {
		return nil, err
	}
	out, err := a.read(o)
	if err != nil {
		a.close()
		return nil, err
	}
	out.release = a.close
	return out, nil
}

func (a *archive) read(o Options) (*Reader, error) {
	book, err := openWorkbook(a)
	if err != nil {
		return nil, err
	}
	if book != nil {
		return book.read(o)
	}
	f, err := a.content()
	if err != nil {
		return nil, err
	}
	in, err := a.openPart(f)
	if err != nil {
		return nil, err
	}
	br := bufio.NewReaderSize(&steadyReader{r: in}, windowBytes)
	if head, _ := br.Peek(4); isArchive(head) {
		return nil, fmt.Errorf("the archive holds another one, %q; unpack it and import that", cut(f.Name, 60))
	}
	if err := refuse(br); err != nil {
		return nil, fmt.Errorf("%q in the archive: %w", cut(f.Name, 60), err)
	}
	return newTextReader(br, o)
}

// foreignArchives are kinds of archives that cannot be read for stores. Each is recognised by a file in it.
var foreignArchives = []struct{ file, what string }{
	{"content.xml", "an OpenDocument file; open it and save it as .xlsx or CSV"},
	{"xl/workbook.bin", "a binary workbook (.xlsb); open it in Excel and save it as .xlsx"},
	{"index/document.iwa", aNumbersFile}, {"index.zip", aNumbersFile}, {"index.apxl", aNumbersFile},
	{"word/document.xml", "a Word document; copy the list into a spreadsheet and save it as .xlsx or CSV"},
	{"ppt/presentation.xml", "a presentation; copy the list into a spreadsheet and save it as .xlsx or CSV"},
}

const aNumbersFile = "a Numbers file; export it as Excel or CSV (File, Export To)"

// content finds the one data file in an archive that is not a workbook.
func (a *archive) content() (*zip.File, error) {
	var data, others []*zip.File
	for _, f := range a.File {
		name := strings.ToLower(strings.ReplaceAll(f.Name, "\\", "/"))
		for _, k := range foreignArchives {
			if name == k.file {
				return nil, errors.New("the data is " + k.what)
			}
		}
		_, known := FormatOf(name)
		switch {
		case path.Ext(name) == ".shp":
			return nil, errors.New("the archive holds " + aShapefile)
		case f.FileInfo().IsDir(), strings.HasPrefix(name, "__macosx/"), strings.HasPrefix(path.Base(name), "."):
		case known:
			data = append(data, f)
		default:
			others = append(others, f)
		}
	}
	if len(data) == 0 {
		data = others
	}
	switch len(data) {
	case 0:
		return nil, errors.New("the archive is empty")
	case 1:
		return data[0], nil
	}
	names := make([]string, len(data))
	for i, f := range data {
		names[i] = f.Name
	}
	return nil, fmt.Errorf("the archive holds several files: %s; unpack it and import them one by one", list(names))
}
