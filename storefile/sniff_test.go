package storefile

import (
	"strings"
	"testing"
)

func TestFormatIsToldFromTheContent(t *testing.T) {
	a := `{"id":"a","name":"A","lat":1,"lng":2}`
	for _, c := range []struct {
		name, in string
		want     Format
	}{
		{"CSV", head + "a,A,1,2\n", CSV},
		{"a name in brackets", "[x],id,name,lat,lng\n", CSV},
		{"one store a line", a + "\n" + a + "\n", NDJSON},
		{"one store", a, NDJSON},
		{"a broken first line", `{"id":"a","name` + "\n" + a + "\n" + a, NDJSON},
		{"an array", "\ufeff [\n" + a + "]", JSON},
		{"a list in an object", `{"status":"ok","stores":[` + a + `]}`, JSON},
		{"a list two levels down", `{"response":{"count":1,"entities":[` + a + `]}}`, JSON},
		{"a list around a place", `{"lat":1,"lng":2,"results":[` + a + `]}`, JSON},
		{"a store with others near it", `{"id":"a","name":"A","lat":1,"lng":2,"near":[` + a + `]}`, NDJSON},
		{"a store over several lines", "{\n\"id\":\"a\",\n\"lat\":1}", JSON},
		{"a collection", collection(feature("a", `"name":"A"`)), GeoJSON},
		{"features with separators", "\x1e" + feature("a", `"name":"A"`) + "\n", GeoJSON},
	} {
		for _, said := range []Format{"", CSV, NDJSON, GeoJSON, Excel} {
			if said == NDJSON && c.name == "a store over several lines" {
				continue
			}
			r, err := NewReader(strings.NewReader(c.in), Options{Format: said})
			if err != nil {
				t.Errorf("%s, said to be %q: %v", c.name, said, err)
			} else if r.Format() != c.want {
				t.Errorf("%s, said to be %q, is taken for %s", c.name, said, r.Format())
			}
		}
	}
}

func TestForeignFilesAreRefusedWithTheWayOut(t *testing.T) {
	for in, want := range map[string]string{
		"%PDF-1.7\n%\xe2\xe3":                 "a PDF; ask for the list as a spreadsheet",
		"\x89PNG\r\n\x1a\n":                   "a picture",
		`{\rtf1\ansi id,name`:                 "Make Plain Text",
		"\x1f\x8b\x08\x00":                    "gzip; unpack it first",
		"SQLite format 3\x00":                 "export the table as GeoJSON",
		"\x00\x00\x27\x0a\x00":                "a shapefile; export the layer as GeoJSON",
		strings.Repeat("\x00", 257) + "ustar": "tar",
		ole("Workbook"):                       "old format of Excel (.xls); open it and save it as .xlsx",
		ole("EncryptedPackage"):               "protected with a password; open it in Excel, remove the password",
		ole("WordDocument"):                   "Word",
		oleMagic:                              ".xls",
	} {
		if _, err := NewReader(strings.NewReader(in), Options{Format: CSV}); err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("%.20q: %v, want %q", in, err, want)
		}
	}
}

// ole is an OLE file with a directory at its end that names one stream.
func ole(stream string) string {
	header := []byte(oleMagic + strings.Repeat("\x00", 504))
	header[30], header[48] = 9, 2 // sectors of 512 bytes; the directory is the third
	name := strings.Join(strings.Split("Root Entry "+stream, ""), "\x00")
	return string(header) + strings.Repeat("\x00", 1024) + name
}
