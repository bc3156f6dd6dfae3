package storefile

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"math"
	"strconv"
	"testing"
)

func FuzzJSON(f *testing.F) {
	a := `{"id":"a","name":"A","lat":1,"lng":2}`
	for _, s := range []string{
		"[" + a + "," + a + "]", `{"stores":[` + a + `],"x":{"y":[{"z":1}]}}`,
		`{"a1":{"name":"A","geo":{"lat":1,"lng":2}}}`,
		`{"elements":[{"type":"way","id":1,"tags":{"name":"A"},"geometry":[{"lat":1,"lon":2}]}]}`,
		`{"features":[{"attributes":{"NAME":"A"},"geometry":{"rings":[[[1,2],[3,4],[5,2]]]}}]}`, a + "\r" + a,
		`[{"id":NaN,"x":[1,],}]`, "{\"a\":\n\n1}{", `[[1],"x",{}]`,
	} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, in []byte) {
		holds(t, in, Options{Format: JSON})
		holds(t, append([]byte("["), in...), Options{Format: JSON})
	})
}

func FuzzKML(f *testing.F) {
	for _, s := range []string{
		"<Placemark><name>A</name><Point><coordinates>2,1,0</coordinates></Point></Placemark></kml>",
		"<Placemark><ExtendedData><Data name=\"id\"><value>1</value></Data><SchemaData><SimpleData " +
			"name=\"name\">A</SimpleData></SchemaData></ExtendedData>" +
			"<Polygon><outerBoundaryIs><LinearRing><coordinates>1,0 3,0 " +
			"3,2</coordinates></LinearRing></outerBoundaryIs></Polygon></Placemark>",
		"<wpt lat=\"1\" lon=\"2\"><name>&amp;<![CDATA[x]]></name></wpt></gpx>", "<Placemark><a></b></Placemark>",
	} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, in []byte) { holds(t, append([]byte("<kml>"), in...), Options{Format: KML}) })
}

// sheetFile is a workbook whose only sheet has these rows.
func sheetFile(t testing.TB, rows []byte) []byte {
	t.Helper()
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	for name, text := range map[string]string{
		"xl/workbook.xml": `<workbook><sheets><sheet name="S" id="r1"/></sheets></workbook>`,
		"xl/_rels/workbook.xml.rels": `<Relationships><Relationship Id="r1" Type="/worksheet" ` +
			`Target="s.xml"/><Relationship Id="r2" Type="/styles" Target="f.xml"/><Relationship Id="r3" ` +
			`Type="/sharedStrings" Target="t.xml"/></Relationships>`,
		"xl/f.xml": `<s><numFmts><numFmt numFmtId="200" formatCode="000"/></numFmts><cellXfs><xf ` +
			`numFmtId="0"/><xf numFmtId="20"/><xf numFmtId="200"/></cellXfs></s>`,
		"xl/t.xml": `<sst><si><t>id</t></si><si><r><t>na</t></r><r><t>me</t></r><rPh><t>x</t></rPh></si><si/></sst>`,
		"xl/s.xml": `<worksheet><sheetData>` + string(rows) + `</sheetData></worksheet>`,
	} {
		f, err := w.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Store})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.Write([]byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func FuzzSheet(f *testing.F) {
	const names = `<row><c t="s"><v>0</v></c><c t="s"><v>1</v></c><c t="str"><v>lat</v></c><c ` +
		`t="inlineStr"><is><t>lng</t></is></c></row>`
	for _, s := range []string{
		`<row r="5"><c r="A5" s="2"><v>7</v></c><c r="B5" t="str"><f>X</f><v>A</v></c><c ` +
			`r="C5"><v>1</v></c><c r="D5" ` +
			`s="1"><v>2E0</v></c></row>`, `<row><c r="ZZZ1"><v>1</v></c><c><f>1</f></c></row>`,
		`<row/><row r="2"><c t="s"><v>9</v></c></row>`, `</sheetData>`,
	} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, in []byte) {
		r, err := NewReader(bytes.NewReader(sheetFile(t, append([]byte(names), in...))), Options{MaxRowBytes: 256})
		if err == nil {
			drain(t, r)
		}
	})
}

func FuzzOutline(f *testing.F) {
	f.Add([]byte{0, 0, 9, 0, 9, 9, 6, 9, 6, 3, 3, 3, 3, 9, 0, 9}) // a U
	f.Add([]byte{0, 0, 9, 0, 9, 9, 0, 9})
	f.Add([]byte{1, 1, 1, 1, 5, 1})
	f.Fuzz(func(t *testing.T, in []byte) {
		var ring []position
		for ; len(in) >= 2; in = in[2:] {
			ring = append(ring, position{float64(int8(in[0])), float64(int8(in[1])) / 2})
		}
		p, ok := inside([][]position{ring})
		if ok && !contains([][]position{ring}, p) {
			t.Errorf("%v is not within %v", p, ring)
		}
		if _, detail := largest([][][]position{{ring}}); (detail == "") != (len(ring) > 0) {
			t.Errorf("%v has no place: %s", ring, detail)
		}
	})
}

func FuzzCellFormat(f *testing.F) {
	f.Add("[h]:mm", uint64(0x3ff0000000000000), 0)
	f.Add(`"a"000\-0;x`, uint64(0x4093480000000000), 1462)
	f.Fuzz(func(t *testing.T, format string, bits uint64, since int) {
		number := string(binary.BigEndian.AppendUint64(nil, bits))
		parseCellFormat(format).show(number, since%2000)
		if n := math.Float64frombits(bits); !math.IsNaN(n) {
			parseCellFormat(format).show(strconv.FormatFloat(n, 'g', -1, 64), since%2000)
		}
	})
}
