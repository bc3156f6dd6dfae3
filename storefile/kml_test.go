package storefile

import (
	"reflect"
	"strings"
	"testing"

	"github.com/shortline/shortline"
)

const kmlHead = `<?xml version="1.0" encoding="UTF-8"?>
<kml xmlns="http://www.opengis.net/kml/2.2"><Document><name>Our stores</name><Style id="s"><IconStyle>` +
	`<color>ff</color></IconStyle></Style>
`

func TestKMLRows(t *testing.T) {
	mark := func(name, geometry string) string {
		return "<Placemark><name>" + name + "</name><ExtendedData><Data name=\"id\"><value>" + strings.ToLower(name) +
			"</value></Data></ExtendedData>" + geometry + "</Placemark>\n"
	}
	const point = "<Point><coordinates>\n  2,1,0\n </coordinates></Point>"
	runRows(t, KML, []rowsCase{
		{name: "in folders", in: kmlHead + "<Folder><name>Shops</name>\n" + mark("A", point) + mark("B", point) +
			"</Folder></Document></kml>", rows: []string{"4 a A 1,2", "7 b B 1,2"}},
		{name: "a link",
			in: kmlHead +
				"<NetworkLink><Link><href>https://maps.example/kml</href></Link></NetworkLink></Document></kml>",
			end: "without \"Keep data up to date"},
		{name: "no placemark", in: kmlHead + "</Document></kml>"},
		{
			name: "outlines", in: kmlHead + mark("A", "<Polygon><outerBoundaryIs><LinearRing><coordinates>1,0 3,0 3,2 "+
				"1,2 1,0</coordinates></LinearRing></outerBoundaryIs></Polygon>") +
				mark("B",
					"<MultiGeometry><LineString><coordinates>1,1 3,1</coordinates></LineString></MultiGeometry>") +
				"</Document></kml>",
			rows: []string{"3 a A 1,2", "4 b B 1,2"},
		},
		{name: "an address alone",
			in:   kmlHead + mark("A", "<address>5 Main St</address>") + mark("B", point) + "</Document></kml>",
			rows: []string{"4 b B 1,2"},
			bad:  []string{"line 3 (store a): geometry: is missing; a placemark with an address alone"}},
		{name: "cut off", in: kmlHead + mark("A", point) + "<Placemark><name>B</na", rows: []string{"3 a A 1,2"},
			end: "line 6: the file is damaged here"},
		{name: "cut off between", in: kmlHead + mark("A", point), rows: []string{"3 a A 1,2"},
			end: "the file ends in the middle"},
		{name: "too much text",
			in: kmlHead + mark("A", "<address>"+strings.Repeat("x", 300)+"</address>") + mark("B", point) +
				"</Document></kml>", o: Options{MaxRowBytes: 200}, rows: []string{"4 b B 1,2"},
			bad: []string{"line 3: the placemark has more than 200 bytes"}},
		{name: "entities", in: "<!DOCTYPE kml [<!ENTITY a \"aaaa\">]>" + kmlHead[39:] + mark("A", point) +
			"<Placemark><name>&a;</name></Placemark></Document></kml>", rows: []string{"2 a A 1,2"}, end: "entity"},
		{name: "GPX", in: `<gpx version="1.1"><metadata><name>x</name></metadata><wpt lat="1" ` +
			`lon="2"><ele>5</ele><name>A</name><extensions><id>a</id></extensions></wpt></gpx>`,
			rows: []string{"1 a A 1,2"}},
	})
}

// Google My Maps writes the columns of the sheet that a layer was made from, and a description that repeats them.
func TestMyMaps(t *testing.T) {
	got := read(t,
		strings.NewReader(kmlHead+
			`<Placemark><name>Pine Bakery</name>`+
			`<description><![CDATA[Store number: 12<br>Hours: 7-18]]></description><styleUrl>#icon-1</styleUrl>
<ExtendedData><Data name="Store number"><value>12</value></Data><Data name="Address">`+
			`<value><![CDATA[18 Juniper Street & Co]]></value></Data><Data name="City"><value>Boston</value></Data>
<Data name="Opening hours"><value>Mon-Fri 7am-6pm</value></Data><Data name="Latitude">`+
			`<value>9</value></Data></ExtendedData>
<Point><coordinates>-71.08,42.35,0</coordinates></Point></Placemark></Document></kml>`), Options{})
	want := shortline.Store{ID: "12", Name: "Pine Bakery", Lat: 42.35, Lng: -71.08,
		Address: &shortline.Address{Street: "18 Juniper Street & Co", City: "Boston"}, Hours: "Mo-Fr 07:00-18:00"}
	if len(got.rows) != 1 || !reflect.DeepEqual(got.rows[0].Store, want) {
		t.Errorf("got %+v %q %v", got.rows, got.bad, got.end)
	}
}

func TestXMLOfOtherKinds(t *testing.T) {
	for in, want := range map[string]string{
		"<!DOCTYPE html><html lang=en><title>Sign in</title>": "a web page, not the list itself",
		"\n<table><tr><td>id":                      "open it in a spreadsheet and save it as .xlsx",
		`<?xml version="1.0"?><rss version="2.0">`: "XML of another kind (<rss>)",
		`<osm version="0.6">`:                      "[out:json]",
		`<?xml version="1.0"?><?mso-application progid="Excel.Sheet"?><Workbook>`: "save it as .xlsx",
		"<3 our stores": "begins like XML but is none",
	} {
		if _, err := NewReader(strings.NewReader(in), Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.30q: %v, want %q", in, err, want)
		}
	}
	latin := "<?xml version='1.0' encoding='ISO-8859-1'?><kml><Placemark><name>Caf\xe9</name><Point><coordinates>2," +
		"1</coordinates></Point></Placemark></kml>"
	if got := read(t, strings.NewReader(latin), Options{}); len(got.rows) != 1 || got.rows[0].Store.Name != "Café" {
		t.Errorf("Latin-1 came as %+v %q %v", got.rows, got.bad, got.end)
	}
}
