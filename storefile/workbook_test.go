package storefile

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/xuri/excelize/v2"

	"github.com/shortline/shortline"
)

// saved returns a workbook that edit has filled. It starts with the sheet "Sheet1".
func saved(t testing.TB, edit func(*excelize.File), o ...excelize.Options) []byte {
	t.Helper()
	f := excelize.NewFile()
	defer f.Close()
	edit(f)
	var b bytes.Buffer
	if err := f.Write(&b, o...); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func row(t testing.TB, f *excelize.File, sheet, cell string, values ...any) {
	t.Helper()
	if err := f.SetSheetRow(sheet, cell, &values); err != nil {
		t.Fatal(err)
	}
}

// styled gives cells a number format.
func styled(t testing.TB, f *excelize.File, from, to, format string) {
	t.Helper()
	style, err := f.NewStyle(&excelize.Style{CustomNumFmt: &format})
	if err == nil {
		err = f.SetCellStyle("Sheet1", from, to, style)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func header(t testing.TB, f *excelize.File, sheet string) {
	row(t, f, sheet, "A1", "id", "name", "lat", "lng")
}

func TestWorkbookShowsWhatPeopleSee(t *testing.T) {
	file := saved(t, func(f *excelize.File) {
		row(t, f, "Sheet1", "A1", "Our stores, as of January")
		if err := f.MergeCell("Sheet1", "A1", "I1"); err != nil {
			t.Fatal(err)
		}
		row(t, f, "Sheet1", "A3", "Store ID", "Name", "Latitude", "Longitude", "ZIP", "Monday open", "Monday close",
			"Tuesday open", "Tuesday close", "City")
		row(t, f, "Sheet1", "A4", 100001, "Pine Bakery", 42.35031234567, -71.08, 2116, 0.375, 0.75,
			7.0/24, 1.0, "Boston")
		row(t, f, "Sheet1", "A6", 5.0, nil, 42.1+0.2, "-71,08", "02117")
		styled(t, f, "E4", "E4", "00000")
		styled(t, f, "F4", "G4", "h:mm AM/PM")
		styled(t, f, "H4", "I4", "[h]:mm")
		styled(t, f, "A4", "A4", "0.00E+00")
		styled(t, f, "C4", "C6", "0.00")
		if err := f.SetCellRichText("Sheet1", "B6", []excelize.RichTextRun{
			{Text: "Elm "}, {Text: "Bakery", Font: &excelize.Font{Bold: true}},
		}); err != nil {
			t.Fatal(err)
		}
	})
	got := read(t, bytes.NewReader(file), Options{Format: CSV})
	if len(got.rows) != 2 || got.end != nil {
		t.Fatalf("got %+v %q %v", got.rows, got.bad, got.end)
	}
	want := shortline.Store{ID: "100001", Name: "Pine Bakery", Lat: 42.35031234567, Lng: -71.08,
		Hours: "Mo 09:00-18:00; Tu 07:00-24:00", Address: &shortline.Address{Postcode: "02116", City: "Boston"}}
	if !reflect.DeepEqual(got.rows[0].Store, want) || got.rows[0].Line != 4 {
		t.Errorf("got %+v %+v %+v", got.rows[0], got.rows[0].Store.Address, got.rows[0].Notes)
	}
	want = shortline.Store{
		ID: "5", Name: "Elm Bakery", Lat: 42.3, Lng: -71.08, Address: &shortline.Address{Postcode: "02117"},
	}
	if !reflect.DeepEqual(got.rows[1].Store, want) || got.rows[1].Line != 6 {
		t.Errorf("got %+v %+v", got.rows[1], got.rows[1].Store.Address)
	}
}

// Some programs omit cell references and write strings inline.
func TestPlainestWorkbook(t *testing.T) {
	cell := func(text string) string { return `<c t="inlineStr"><is><t>` + text + `</t></is></c>` }
	rows := "<row>" + cell("id") + cell("name") + cell("lat") + cell("lng") + "</row><row>" + cell("7") +
		cell("A &amp; B") + "<c><v>1.5</v></c><c><v>-2</v></c></row>"
	if got := read(t, bytes.NewReader(sheetFile(t, []byte(rows))), Options{}); !slices.Equal(got.brief(),
		[]string{"2 7 A & B 1.5,-2"}) {
		t.Errorf("%q %q %v", got.brief(), got.bad, got.end)
	}
}

func TestSheets(t *testing.T) {
	file := saved(t, func(f *excelize.File) {
		row(t, f, "Sheet1", "A1", "Read me first")
		for _, s := range []string{"Old", "Germany", "2"} {
			if _, err := f.NewSheet(s); err != nil {
				t.Fatal(err)
			}
			header(t, f, s)
			row(t, f, s, "A2", s, "Store of "+s, 1, 2)
		}
		if err := f.SetSheetVisible("Old", false); err != nil {
			t.Fatal(err)
		}
	})
	for sheet, want := range map[string]string{"": "Germany", "germany": "Germany", "2": "2", "3": "2", "Old": "Old"} {
		r, err := NewReader(bytes.NewReader(file), Options{Sheet: sheet})
		if err != nil {
			t.Errorf("sheet %q: %v", sheet, err)
			continue
		}
		read, others := r.Sheets()
		got := drain(t, r)
		if read != want || slices.Contains(others, want) || r.Format() != Excel || len(got.rows) != 1 ||
			string(got.rows[0].Store.ID) != want {
			t.Errorf("sheet %q is %q beside %q: %q %q", sheet, read, others, got.brief(), got.bad)
		}
	}
	for _, sheet := range []string{"France", "4", "0"} {
		if _, err := NewReader(bytes.NewReader(file), Options{Sheet: sheet}); err == nil ||
			!strings.Contains(err.Error(), `the sheets are "Sheet1", "Germany", "2"`) {
			t.Errorf("sheet %q: %v", sheet, err)
		}
	}
	if _, err := NewReader(bytes.NewReader(file), Options{Sheet: "1"}); err == nil ||
		!strings.Contains(err.Error(), `sheet "Sheet1": no column for`) {
		t.Errorf("a sheet without a table: %v", err)
	}
}

func TestFormulas(t *testing.T) {
	file := saved(t, func(f *excelize.File) {
		header(t, f, "Sheet1")
		row(t, f, "Sheet1", "A2", "a", "A", 1, 2)
		row(t, f, "Sheet1", "A3", "b", "B", 1, 2)
		for cell, formula := range map[string]string{"C2": "0+1", "B3": "UPPER(A3)"} {
			if err := f.SetCellFormula("Sheet1", cell, formula); err != nil {
				t.Fatal(err)
			}
		}
	})
	calculated := func(value string) []byte {
		return edited(t, file, "xl/worksheets/sheet1.xml", func(s string) string {
			return regexp.MustCompile(`</f>(<v>[^<]*</v>)?`).ReplaceAllString(s, "</f>"+value)
		})
	}
	if got := read(t, bytes.NewReader(calculated("<v>7</v>")), Options{}); !slices.Equal(got.brief(),
		[]string{"2 a A 7,2", "3 b 7 1,2"}) {
		t.Errorf("%q %q", got.brief(), got.bad)
	}
	got := read(t, bytes.NewReader(calculated("")), Options{})
	if len(got.bad) != 2 ||
		!strings.HasPrefix(got.bad[0],
			"line 2: column 3 has a formula that was never calculated; open the workbook in Excel and save it") {
		t.Errorf("%q %q", got.brief(), got.bad)
	}
}

func TestMergedCellsCountForAllTheirRows(t *testing.T) {
	file := saved(t, func(f *excelize.File) {
		row(t, f, "Sheet1", "A1", "City", "id", "name", "Place")
		row(t, f, "Sheet1", "C2", "", "lat", "lng")
		row(t, f, "Sheet1", "A3", "Boston", "a", "A", 1, 2)
		row(t, f, "Sheet1", "B4", "b", "B", 1, 2)
		row(t, f, "Sheet1", "B6", "c", "C", 1, 2)
		row(t, f, "Sheet1", "B7", "d", "D", 1, 2)
		for _, m := range [][2]string{{"A1", "A2"}, {"B1", "B2"}, {"C1", "C2"}, {"D1", "E1"}, {"A3", "A6"}} {
			if err := f.MergeCell("Sheet1", m[0], m[1]); err != nil {
				t.Fatal(err)
			}
		}
	})
	got := read(t, bytes.NewReader(file), Options{})
	var cities []string
	for _, r := range got.rows {
		city := ""
		if r.Store.Address != nil {
			city = r.Store.Address.City
		}
		cities = append(cities, string(r.Store.ID)+" "+city)
	}
	if !slices.Equal(cities, []string{"a Boston", "b Boston", "c Boston", "d "}) {
		t.Errorf("%q %q %v", cities, got.bad, got.end)
	}
}

func TestFailedFormulas(t *testing.T) {
	file := saved(t, func(f *excelize.File) {
		row(t, f, "Sheet1", "A1", "id", "name", "lat", "lng", "phone")
		row(t, f, "Sheet1", "A2", "a", "A", 1, 2, "E")
		row(t, f, "Sheet1", "A3", "b", "E", 1, 2, "5")
	})
	file = edited(t, file, "xl/worksheets/sheet1.xml", func(s string) string {
		return regexp.MustCompile(`(<c r="(?:E2|B3)"[^>]*) t="s"><v>[0-9]+</v>`).ReplaceAllString(s,
			`$1 t="e"><f>X()</f><v>#N/A</v>`)
	})
	got := read(t, bytes.NewReader(file), Options{})
	if len(got.rows) != 1 || got.rows[0].Store.Phone != "" || len(got.rows[0].Notes) != 1 || len(got.bad) != 1 ||
		!strings.HasPrefix(got.bad[0], "line 3 (store b): name: #N/A is what a spreadsheet shows") {
		t.Errorf("%+v %q", got.rows, got.bad)
	}
}

// edited changes a part of a workbook.
func edited(t testing.TB, file []byte, part string, change func(string) string) []byte {
	t.Helper()
	in, err := zip.NewReader(bytes.NewReader(file), int64(len(file)))
	if err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	out := zip.NewWriter(&b)
	for _, f := range in.File {
		r, err := f.Open()
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(r)
		if err != nil {
			t.Fatal(err)
		}
		if f.Name == part {
			text = []byte(change(string(text)))
		}
		w, err := out.Create(f.Name)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := w.Write(text); err != nil {
			t.Fatal(err)
		}
	}
	if err := out.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestBadWorkbooks(t *testing.T) {
	plain := saved(t, func(f *excelize.File) {
		header(t, f, "Sheet1")
		for i := 2; i < 2000; i++ {
			row(t, f, "Sheet1", fmt.Sprintf("A%d", i), fmt.Sprintf("s%d", i), "A", 1, 2)
		}
	})
	locked := saved(t, func(f *excelize.File) { header(t, f, "Sheet1") }, excelize.Options{Password: "x"})
	cut := edited(t, plain, "xl/worksheets/sheet1.xml", func(s string) string { return s[:len(s)/2] })
	for name, c := range map[string]struct {
		file []byte
		rows int
		want string
	}{
		"with a password": {locked, 0, "protected with a password; open it in Excel, remove the password"},
		"cut off":         {plain[:len(plain)-100], 0, "damaged or cut off"},
		"a cut sheet":     {cut, 990, "the workbook is damaged after this line of the sheet \"Sheet1\""},
		"empty":           {saved(t, func(*excelize.File) {}), 0, `the sheet "Sheet1" is empty`},
	} {
		r, err := NewReader(bytes.NewReader(c.file), Options{})
		rows := 0
		for err == nil {
			if _, err = r.Next(); err == nil {
				rows++
			}
		}
		if !strings.Contains(err.Error(), c.want) || rows < c.rows {
			t.Errorf("%s: %d rows, then %v; want %q", name, rows, err, c.want)
		}
	}
}

// A large workbook goes through a temporary file, which is gone at the end.
func TestArchiveLeavesNothingBehind(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	f, err := w.CreateHeader(&zip.FileHeader{Name: "stores.csv", Method: zip.Store})
	if err != nil {
		t.Fatal(err)
	}
	fmt.Fprint(f, head)
	for i := range 3 * maxArchiveMemory / 20 {
		fmt.Fprintf(f, "%08d,Store,1,2\n", i)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	if b.Len() < maxArchiveMemory {
		t.Fatalf("%d bytes are too few", b.Len())
	}
	r, err := NewReader(&b, Options{})
	if err != nil {
		t.Fatal(err)
	}
	for err == nil {
		_, err = r.Next()
	}
	if left, _ := filepath.Glob(filepath.Join(os.TempDir(), "*")); err != io.EOF || len(left) > 0 {
		t.Errorf("ended with %v and left %q", err, left)
	}
}

func TestArchives(t *testing.T) {
	pack := func(files ...string) []byte {
		var b bytes.Buffer
		w := zip.NewWriter(&b)
		for i := 0; i < len(files); i += 2 {
			f, err := w.Create(files[i])
			if err != nil {
				t.Fatal(err)
			}
			fmt.Fprint(f, files[i+1])
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		return b.Bytes()
	}
	store := head + "a,A,1,2\n"
	for _, c := range []struct {
		files []string
		want  string
	}{
		{[]string{"stores.csv", store}, ""},
		{[]string{"stores/", "", "stores/list.csv", store, "__MACOSX/stores/._list.csv", "x", "README.txt", "x"}, ""},
		{[]string{
			"doc.kml",
			kmlHead +
				"<Placemark><name>A</name><Point><coordinates>2,1</coordinates></Point></Placemark></Document></kml>",
			"images/icon-1.png", "x",
		}, ""},
		{[]string{"a.csv", store, "b.csv", store}, `the archive holds several files: "a.csv", "b.csv"; unpack it`},
		{[]string{"s.shp", "x", "s.dbf", "x", "s.prj", "x"}, "a shapefile; export the layer as GeoJSON"},
		{[]string{"mimetype", "application/vnd.oasis.opendocument.spreadsheet", "content.xml", "<x/>"},
			"an OpenDocument file; open it and save it as .xlsx"},
		{[]string{"Index/Document.iwa", "x"}, "a Numbers file; export it as Excel or CSV"},
		{[]string{"xl/workbook.bin", "x"}, ".xlsb"},
		{[]string{"word/document.xml", "x", "_rels/.rels", `<Relationships><Relationship Id="r" ` +
			`Type="http://x/officeDocument" Target="word/document.xml"/></Relationships>`}, "a Word document"},
		{[]string{"list.pdf", "%PDF-1.4"}, `"list.pdf" in the archive: the data is a PDF`},
		{nil, "the archive is empty"},
	} {
		r, err := NewReader(bytes.NewReader(pack(c.files...)), Options{Format: Excel})
		if c.want == "" && err == nil {
			if got := drain(t, r); len(got.rows) != 1 || got.end != nil {
				t.Errorf("%q: %q %q %v", c.files, got.brief(), got.bad, got.end)
			}
		} else if err == nil || !strings.Contains(err.Error(), c.want) || c.want == "" {
			t.Errorf("%.60q: %v, want %q", c.files, err, c.want)
		}
	}
}

func TestCellFormats(t *testing.T) {
	for _, c := range []struct{ format, number, want string }{
		{"General", "100001", "100001"}, {"General", "1.00001E5", "100001"},
		{"General", "1.2345678901234E+16", "12345678901234000"}, {"General", "42.300000000000004", "42.3"},
		{"0.00", "42.3503", "42.3503"}, {"#,##0", "12345", "12345"}, {"00000", "2116", "02116"},
		{"00000-0000", "21161234", "02116-1234"}, {`"PB-"000`, "7", "PB-007"}, {"000", "1234", "1234"},
		{"hh:mm", "0.375", "09:00"}, {"h:mm AM/PM", "0.70833333333333337", "17:00"}, {"h:mm", "1", "00:00"},
		{"[h]:mm", "1", "24:00"}, {"[$-F400]h:mm:ss AM/PM", "0.5001", "12:00:09"},
		{"dd.mm.yyyy", "46023", "2026-01-01"}, {"dd/mm/yyyy hh:mm", "46023.375", "2026-01-01 09:00"},
		{"dd/mm/yyyy hh:mm", "0.375", "09:00"}, {"mmm", "46023", "2026-01-01"},
		{`0" stores"`, "5", "5"}, {"@", "5", "5"}, {"General", "abc", "abc"}, {"[Red]0;[Blue]0", "5", "5"},
	} {
		if got := parseCellFormat(c.format).show(c.number, 0); got != c.want {
			t.Errorf("%s in %q is %q, want %q", c.number, c.format, got, c.want)
		}
	}
	if got := builtinFormat(14).show("44561", 1462); got != time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).
		Format(time.DateOnly) {
		t.Errorf("a date counted from 1904 is %s", got)
	}
}

// A ZIP bomb is stopped at the bound and uses little memory.
func TestBombEnds(t *testing.T) {
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	f, err := w.Create("stores.csv")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.CopyN(f, &endless{begin: head, again: "\n"}, 40<<20); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	a, err := openArchive(&b)
	if err != nil {
		t.Fatal(err)
	}
	a.left = 20 << 20
	n := allocated(func() {
		r, err := a.read(Options{MaxRowBytes: 1000})
		if err != nil {
			t.Fatal(err)
		}
		if got := drain(t, r); got.end == nil || !strings.Contains(got.end.Error(), "unpacks to more than") {
			t.Errorf("ended with %v", got.end)
		}
	})
	if n > 4<<20 {
		t.Errorf("it allocated %d KiB", n>>10)
	}
}
