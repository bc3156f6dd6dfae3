package storefile

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"strings"
)

// foreign are kinds of files that cannot be read for stores, recognised by their first bytes. Each message ends with
// what to do.
var foreign = []struct{ magic, what string }{
	{"%PDF-", "a PDF; ask for the list as a spreadsheet, or copy its table into one and save that as CSV"},
	{"\x89PNG", aPicture}, {"\xff\xd8\xff", aPicture}, {"GIF8", aPicture}, {"II*\x00", aPicture}, {"MM\x00*", aPicture},
	{"{\\rtf", "a text document (RTF); in TextEdit choose Make Plain Text, else copy the list into a spreadsheet"},
	{"\x1f\x8b", "compressed with gzip; unpack it first"},
	{"BZh", "compressed with bzip2; unpack it first"},
	{"\xfd7zXZ\x00", "compressed with xz; unpack it first"},
	{"\x28\xb5\x2f\xfd", "compressed with zstd; unpack it first"},
	{"7z\xbc\xaf\x27\x1c", "a 7-Zip archive; unpack it first"},
	{"Rar!\x1a\x07", "a RAR archive; unpack it first"},
	{"SQLite format 3\x00", "a database (SQLite or GeoPackage); export the table as GeoJSON or CSV"},
	{"PAR1", "a Parquet file; export it as CSV"},
	{"\x00\x00\x27\x0a", aShapefile},
	{"```", "text from a chat or a document; delete the lines that begin with ```"},
	{"//", "a text that begins with a comment; delete the lines that begin with //"},
	{"INSERT INTO ", aDump}, {"CREATE TABLE ", aDump}, {"-- ", aDump}, {"--\n-- ", aDump},
	{"BEGIN:VC", "an address book or a calendar; export it as CSV"},
}

const (
	aDump      = "a dump of a database (SQL); export the table as CSV"
	aPicture   = "a picture; type the list into a spreadsheet and save it as CSV"
	aShapefile = "a shapefile; export the layer as GeoJSON (in QGIS: Export, Save Features As) in EPSG:4326"
)

// refuse returns an error for a kind of file that cannot hold stores, and nil otherwise. The error names the kind and
// says what to do instead.
func refuse(r *bufio.Reader) error {
	head, _ := r.Peek(512) // a later read returns the error again
	for _, f := range foreign {
		if bytes.HasPrefix(head, []byte(f.magic)) {
			return errors.New("the data is " + f.what)
		}
	}
	switch {
	case bytes.HasPrefix(head, []byte("RIFF")) && bytes.Contains(head[:min(len(head), 16)], []byte("WEBP")):
		return errors.New("the data is " + aPicture)
	case len(head) >= 262 && string(head[257:262]) == "ustar":
		return errors.New("the data is a tar archive; unpack it first")
	case bytes.HasPrefix(head, []byte(oleMagic)):
		return refuseOLE(r)
	}
	return nil
}

const oleMagic = "\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1"

// refuseOLE distinguishes a password-protected workbook from a workbook of Excel before 2007. Both are OLE files, but
// their streams have different names.
func refuseOLE(r *bufio.Reader) error {
	names := oleNames(r)
	switch {
	case strings.Contains(names, "EncryptedPackage"), strings.Contains(names, "DataSpaces"):
		return errors.New("the workbook is protected with a password; open it in Excel, remove the password " +
			"(File, Info, Protect Workbook) and save it again")
	case strings.Contains(names, "WordDocument"), strings.Contains(names, "PowerPoint"):
		return errors.New(
			"the data is an old Word or PowerPoint file; copy the list into a spreadsheet and save it as .xlsx")
	}
	return errors.New("the workbook is in the old format of Excel (.xls); open it and save it as .xlsx or CSV")
}

// maxOLEBytes bounds how far an OLE file is searched for its directory.
const maxOLEBytes = 64 << 20

// oleNames returns the readable start of an OLE file's directory, without the zero bytes of UTF-16.
func oleNames(r *bufio.Reader) string {
	head, err := r.Peek(512)
	if err != nil {
		return ""
	}
	sector, shift := int64(binary.LittleEndian.Uint32(head[48:])), binary.LittleEndian.Uint16(head[30:])
	if shift != 9 && shift != 12 {
		return ""
	}
	at := (sector + 1) << shift
	if at > maxOLEBytes {
		return ""
	}
	if _, err := io.CopyN(io.Discard, r, at); err != nil {
		return ""
	}
	directory, _ := io.ReadAll(io.LimitReader(r, 4096)) // a partial read is enough
	return strings.ReplaceAll(string(directory), "\x00", "")
}
