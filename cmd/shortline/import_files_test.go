package main

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/shortline/shortline"
)

// workbook makes a sheet as Excel saves it, with only the parts that the reader needs.
func workbook(t *testing.T, rows ...[]string) string {
	t.Helper()
	var sheet strings.Builder
	for i, row := range rows {
		fmt.Fprintf(&sheet, `<row r="%d">`, i+1)
		for j, cell := range row {
			fmt.Fprintf(&sheet, `<c r="%c%d" t="inlineStr"><is><t>%s</t></is></c>`, 'A'+j, i+1, cell)
		}
		sheet.WriteString("</row>")
	}
	const office = "http://schemas.openxmlformats.org/officeDocument/2006/relationships"
	const main = `xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main"`
	const packaged = "http://schemas.openxmlformats.org/package/2006/"
	var out bytes.Buffer
	z := zip.NewWriter(&out)
	for _, part := range [][2]string{
		{"[Content_Types].xml", `<Types xmlns="` + packaged +
			`content-types"><Default Extension="xml" ContentType="application/xml"/></Types>`},
		{"_rels/.rels", `<Relationships xmlns="` + packaged + `relationships"><Relationship Id="r1" Type="` + office +
			`/officeDocument" Target="xl/workbook.xml"/></Relationships>`},
		{"xl/workbook.xml", `<workbook ` + main + ` xmlns:r="` + office +
			`"><sheets><sheet name="Stores" sheetId="1" r:id="r1"/></sheets></workbook>`},
		{"xl/_rels/workbook.xml.rels",
			`<Relationships xmlns="` + packaged + `relationships"><Relationship Id="r1" Type="` + office +
				`/worksheet" Target="worksheets/sheet1.xml"/></Relationships>`},
		{"xl/worksheets/sheet1.xml",
			`<worksheet ` + main + `><sheetData>` + sheet.String() + `</sheetData></worksheet>`},
	} {
		w, err := z.Create(part[0])
		if err == nil {
			_, err = io.WriteString(w, `<?xml version="1.0" encoding="UTF-8"?>`+part[1])
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

// stored returns all stores of the node, by name.
func stored(t *testing.T, env map[string]string) []shortline.Store {
	t.Helper()
	got := shell(t, env, "", "export", "--format", "ndjson")
	if got.code != 0 {
		t.Fatalf("export: %+v", got)
	}
	var stores []shortline.Store
	for line := range strings.Lines(got.stdout) {
		var s shortline.Store
		if err := json.Unmarshal([]byte(line), &s); err != nil {
			t.Fatal(err)
		}
		stores = append(stores, s)
	}
	slices.SortFunc(stores, func(a, b shortline.Store) int { return strings.Compare(a.Name, b.Name) })
	return stores
}

// brief formats the fields of a store that these tests check.
func brief(s shortline.Store) string {
	street := ""
	if s.Address != nil {
		street = s.Address.Street
	}
	return strings.TrimRight(fmt.Sprintf("%s|%v,%v|%s|%s|%s",
		s.Name, s.Lat, s.Lng, street, s.Hours, strings.Join(s.Tags, "+")), "|")
}

// TestImportOfFilesThatPeopleHave imports lists in the shapes that other programs write, into a real node.
func TestImportOfFilesThatPeopleHave(t *testing.T) {
	p := start(t, filepath.Join(t.TempDir(), "data"))
	t.Chdir(t.TempDir())
	env := map[string]string{"SHORTLINE_SERVER": p.api, "SHORTLINE_KEY": p.key}
	for _, tc := range []struct {
		name, file, content string
		stdout              string // its counts
		notes               []string
		stores              []string
		ids                 string // of all stores; optional
	}{
		{name: "the number of the house is no id", file: "a.csv",
			content: "name,street,number,zip,city,lat,lng\nTee Nord,Ahornweg,7,20095,Hamburg,53.551,9.993\n" +
				"Tee Mitte,Kastanienallee,7,10435,Berlin,52.541,13.411\n" +
				"Tee Ost,Am Markt,7,01067,Dresden,51.051,13.734\n",
			stdout: "imported 3, unchanged 0, rejected 0",
			notes:  []string{"no column has ids, so they are made of name, street, city"},
			stores: []string{"Tee Mitte|52.541,13.411|7 Kastanienallee", "Tee Nord|53.551,9.993|7 Ahornweg",
				"Tee Ost|51.051,13.734|7 Am Markt"}},
		{name: "All The Places", file: "b.geojson",
			content: `{"type":"FeatureCollection","features":[{"type":"Feature","id":"aB3dE6gH9jK2mN5pQ8sT1vW4yZ0=",` +
				`"properties":{"ref":"T-1","@spider":"tee","name":"Tee Nord",` +
				`"addr:street_address":"7 Ahornweg","addr:city":"Hamburg","addr:country":"DE","opening_hours":"Mo-Fr ` +
				`07:00-18:00"},"geometry":{"type":"Point","coordinates":[9.993,53.551]}}]}`,
			stdout: "imported 1, unchanged 0, rejected 0", notes: []string{"not read: @spider"},
			stores: []string{"Tee Nord|53.551,9.993|7 Ahornweg|Mo-Fr 07:00-18:00"}},
		{name: "Google Business Profile", file: "c.csv",
			content: "Store code,Business name,Address line 1,Locality,Administrative area,Country / Region,Postal " +
				"code,Latitude,Longitude,Primary phone,Sunday hours,Monday hours,Tuesday hours,Wednesday hours," +
				"Thursday hours,Friday hours,Saturday hours\n" +
				"T-1,Tee Elm,4 Elm Street,Denver,CO,US,80202,39.7512,-104.9977,(303) 555-0107,x,08:00-18:00," +
				"08:00-18:00,08:00-18:00,08:00-18:00,08:00-20:00,\"09:00-12:00, 13:00-17:00\"\n",
			stdout: "imported 1, unchanged 0, rejected 0", ids: "T-1",
			stores: []string{"Tee Elm|39.7512,-104.9977|4 Elm Street|Mo-Th 08:00-18:00; Fr 08:00-20:00; " +
				"Sa 09:00-12:00,13:00-17:00; Su off"}},
		{name: "no id column, a column for each day", file: "d.csv",
			content: "name,address,lat,lng,monday,tuesday,wednesday,thursday,friday,saturday,sunday\n" +
				"Tee Elm,\"4 Elm Street, Denver, CO 80202\",39.7512,-104.9977,09:00-17:00,09:00-17:00,09:00-17:00," +
				"09:00-17:00,09:00-17:00,10:00-14:00,Closed\n",
			stdout: "imported 1, unchanged 0, rejected 0", notes: []string{"no column has ids"},
			stores: []string{
				"Tee Elm|39.7512,-104.9977|4 Elm Street, Denver, CO 80202|Mo-Fr 09:00-17:00; Sa 10:00-14:00; Su off",
			}},
		{name: "latitude and longitude exchanged", file: "e.csv",
			content: "id,name,country,lat,lng\n1,Tee Elm,US,-104.9977,39.7512\n2,Tee Nord,DE,9.993,53.551\n" +
				"3,Tee Mitte,DE,13.411,52.541\n",
			stdout: "imported 2, unchanged 0, rejected 1",
			notes:  []string{"have latitude and longitude exchanged (--map lat=lng --map lng=lat)"},
			stores: []string{"Tee Mitte|13.411,52.541", "Tee Nord|9.993,53.551"}, ids: "3 2"},
		{name: "tags with commas", file: "f.csv",
			content: "id,name,lat,lng,tags\n1,Tee Elm,39.7512,-104.9977,\"wifi,garden\"\n",
			stdout:  "imported 1, unchanged 0, rejected 0", stores: []string{"Tee Elm|39.7512,-104.9977|||garden+wifi"},
			ids: "1"},
		{name: "German Excel", file: "g.csv", content: "id;name;lat;lng\r\n1;Tee Nord;53,551;9,993\r\n",
			stdout: "imported 1, unchanged 0, rejected 0", stores: []string{"Tee Nord|53.551,9.993"}, ids: "1"},
		{name: "Windows-1252", file: "h.csv",
			content: "id;name;lat;lng;city\r\n1;Tee M\xfchle;47.38;8.54;Z\xfcrich\r\n2;Tee Bern;46.95;7.44;Bern\r\n",
			stdout:  "imported 2, unchanged 0, rejected 0",
			stores:  []string{"Tee Bern|46.95,7.44", "Tee Mühle|47.38,8.54"}, ids: "2 1"},
		{name: "buildings as outlines", file: "i.geojson",
			content: `{"type":"FeatureCollection","generator":"overpass-turbo","features":[{"type":"Feature",` +
				`"id":"way/71","properties":{"@id":"way/71","name":"Tee Elm","shop":"tea"},` +
				`"geometry":{"type":"Polygon","coordinates":[[[-104,39],[-102,39],[-102,41],[-104,41],[-104,39]]]}},` +
				`{"type":"Feature","id":"node/72","properties":{"@id":"node/72","shop":"tea"},` +
				`"geometry":{"type":"Point","coordinates":[-104.5,39.5]}}]}`,
			stdout: "imported 1, unchanged 0, rejected 1", stores: []string{"Tee Elm|40,-103"}, ids: "way-71"},
		{name: "ids with other characters", file: "j.csv", content: "id,name,lat,lng\n" +
			"Shop 7,Tee Elm,39.7512,-104.9977\nShop/7,Tee Oak,39.7,-104.9\n2.00E+05,Tee Ash,39.6,-104.8\n",
			stdout: "imported 2, unchanged 0, rejected 1", notes: []string{"a spreadsheet has shortened the number"},
			stores: []string{"Tee Elm|39.7512,-104.9977", "Tee Oak|39.7,-104.9"}},
		{name: "a workbook", file: "k.xlsx",
			content: workbook(t, []string{"id", "name", "lat", "lng"}, []string{"1", "Tee Nord", "53.551", "9.993"}),
			stdout:  "imported 1, unchanged 0, rejected 0", stores: []string{"Tee Nord|53.551,9.993"}, ids: "1"},
		{name: "both coordinates in one column", file: "l.csv",
			content: "store_id,store_name,location\n1,Tee Nord,\"53.551, 9.993\"\n",
			stdout:  "imported 1, unchanged 0, rejected 0", stores: []string{"Tee Nord|53.551,9.993"}, ids: "1"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			write(t, tc.file, tc.content)
			first := shell(t, env, "", "import", tc.file)
			if first.code != 0 || !strings.HasPrefix(first.stdout, tc.stdout+" in ") {
				t.Errorf("%+v; want %s", first, tc.stdout)
			}
			for _, n := range tc.notes {
				if !strings.Contains(first.stderr, n) {
					t.Errorf("stderr lacks %q:\n%s", n, first.stderr)
				}
			}
			var got, ids []string
			for _, s := range stored(t, env) {
				got, ids = append(got, brief(s)), append(ids, string(s.ID))
			}
			if !slices.Equal(got, tc.stores) || tc.ids != "" && strings.Join(ids, " ") != tc.ids {
				t.Errorf("stored %q with ids %q; want %q with %q", got, ids, tc.stores, tc.ids)
			}
			again := shell(t, env, "", "import", tc.file)
			if want := fmt.Sprintf("imported 0, unchanged %d, ",
				len(tc.stores)); !strings.HasPrefix(again.stdout, want) {
				t.Errorf("the same file again: %s; want %s", again.stdout, want)
			}
			for _, id := range ids {
				if status, body := p.do("DELETE", "/v1/stores/"+id, "", ""); status != 204 {
					t.Fatalf("delete %s: %d %s", id, status, body)
				}
			}
		})
	}
}

// TestOpenNowWithoutATimezone imports hours without a time zone. The zone is derived from the place.
func TestOpenNowWithoutATimezone(t *testing.T) {
	p := start(t, filepath.Join(t.TempDir(), "data"))
	t.Chdir(t.TempDir())
	env := map[string]string{"SHORTLINE_SERVER": p.api, "SHORTLINE_KEY": p.key}
	write(t, "hours.csv", "id,name,lat,lng,hours\n1,Tee Elm,39.7512,-104.9977,Mo-Su 00:00-24:00\n")
	if got := shell(t, env, "", "import", "hours.csv"); got.code != 0 ||
		!strings.Contains(got.stderr, "names no time zone, so that of its place counts") {
		t.Errorf("%+v", got)
	}
	if got := shell(t, env, "", "nearby", "39.75,-105", "--open-now"); !strings.Contains(got.stdout, "Tee Elm") {
		t.Errorf("open now: %+v", got)
	}
}

// TestRejectsAreMendedAndImported covers the whole cycle: rows are rejected, corrected in the --rejects file, and
// imported.
func TestRejectsAreMendedAndImported(t *testing.T) {
	p := start(t, filepath.Join(t.TempDir(), "data"))
	t.Chdir(t.TempDir())
	env := map[string]string{"SHORTLINE_SERVER": p.api, "SHORTLINE_KEY": p.key}
	bad := "\"type\":\"Feature\",\"properties\":{\"id\":\"7\",\"name\":\"\"},\"geometry\":{\"type\":\"Point\"," +
		"\"coordinates\":[13.4,52.5]}"
	for _, tc := range []struct{ file, content, rejects, wrong, right string }{
		{"a.csv", "id;name;lat;lng;phone\n6;Tee Süd;48.1;11.5;\n7;;52.5;13.4;+49 30 123\n", "mend.csv", ";;52.5",
			";Tee Mitte;52.5"},
		{"a.csv", "id;name;lat;lng;phone\n6;Tee Süd;48.1;11.5;\n7;;52.5;13.4;+49 30 123\n", "mend.ndjson", `"name":""`,
			`"name":"Tee Mitte"`},
		{"b.geojson", `{"type":"FeatureCollection","features":[{` + bad + `}]}`, "mend.geojson", `"name":""`,
			`"name":"Tee Mitte"`},
		{"b.geojson", `{"type":"FeatureCollection","features":[{` + bad + `}]}`, "mend.ndjson", `"name":""`,
			`"name":"Tee Mitte"`},
		{"c.ndjson", `{"id":"7","name":"","lat":52.5,"lng":13.4}` + "\n", "mend.json", `"name":""`,
			`"name":"Tee Mitte"`},
		{"d.json", `[{"id":"7","name":"","lat":52.5,"lng":13.4}]`, "mend.ndjson", `"name":""`, `"name":"Tee Mitte"`},
	} {
		t.Run(tc.file+" "+tc.rejects, func(t *testing.T) {
			write(t, tc.file, tc.content)
			if got := shell(t, env, "", "import", tc.file, "--rejects", tc.rejects); got.code != 0 ||
				!strings.Contains(got.stdout, "rejected 1 ") {
				t.Fatalf("%+v", got)
			}
			text, err := os.ReadFile(tc.rejects)
			if err != nil || !strings.Contains(string(text), tc.wrong) ||
				!strings.Contains(string(text), "is required") {
				t.Fatalf("rejects %s, %v", text, err)
			}
			// Import the file unchanged. Reasons must not pile up, and --rejects may name the input file.
			if got := shell(t, env, "", "import", tc.rejects, "--rejects", tc.rejects); !strings.Contains(got.stdout,
				"rejected 1 ") || strings.Contains(got.stderr, "not read") {
				t.Errorf("unmended: %+v", got)
			}
			if again, _ := os.ReadFile(tc.rejects); strings.ReplaceAll(string(again), `"line":1`,
				"") != strings.ReplaceAll(strings.ReplaceAll(string(text), `"line":3`, ""), `"line":1`, "") {
				t.Errorf("rejected again:\n%s\nat first:\n%s", again, text)
			}
			write(t, tc.rejects, strings.Replace(string(text), tc.wrong, tc.right, 1))
			if got := shell(t, env, "", "import", tc.rejects); !strings.HasPrefix(got.stdout,
				"imported 1, unchanged 0, rejected 0 ") {
				t.Errorf("mended: %+v", got)
			}
			if status, body := p.do("GET", "/v1/stores/7", "", ""); status != 200 ||
				!strings.Contains(string(body), "Tee Mitte") ||
				strings.HasPrefix(tc.file, "a") && !strings.Contains(string(body), `"phone":"+49 30 123"`) {
				t.Errorf("%d %s", status, body)
			}
			p.do("DELETE", "/v1/stores/7", "", "")
		})
	}
}
