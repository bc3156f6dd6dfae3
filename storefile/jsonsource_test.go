package storefile

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/shortline/shortline"
)

func TestJSONRows(t *testing.T) {
	a, b := `{"id":"a","name":"A","lat":1,"lng":2}`, `{"id":"b","name":"B","lat":1,"lng":2}`
	ab := []string{"1 a A 1,2", "1 b B 1,2"}
	long := strings.Repeat("x", 70_000)
	runRows(t, JSON, []rowsCase{
		{name: "an array", in: "[" + a + ",\n" + b + "]\n", rows: []string{"1 a A 1,2", "2 b B 1,2"}},
		{name: "nothing in it", in: "[]"},
		{name: "an empty list", in: `{"stores":[]}`},
		{name: "a list in an object", in: `{"count":2,"stores":[` + a + "," + b + `],"next":null}`, rows: ab},
		{name: "further inside", in: `{"response":{"meta":{"errors":[]},"entities":[` + a + "," + b + `]}}`, rows: ab},
		{name: "under any name", in: `{"wo":[` + a + "," + b + `]}`, rows: ab},
		{name: "lists that are none",
			in: `{"filters":[{"id":1,"name":"wifi"}],"hours":["x"],"stores":[` + a + "," + b + `]}`, rows: ab},
		{name: "by country", in: `{"de":[` + a + `],"fr":[` + b + `]}`, rows: ab},
		{name: "in an array", in: `[{"region":"north","stores":[` + a + `]},{"region":"south","stores":[` + b + `]}]`,
			rows: ab},
		{name: "by id", in: `{"stores":{"a1":{"name":"A","lat":1,"lng":2},"b1":{"name":"B","lat":1,"lng":2}}}`,
			rows: []string{"1 a1 A 1,2", "1 b1 B 1,2"}},
		{name: "beside the head office", in: `{"company":{"name":"C","city":"X"},"stores":[` + a + "," + b + `]}`,
			rows: ab},
		{name: "behind the centre of the map", in: `{"lat":1,"lng":2,"stores":[` + a + "," + b + `]}`, rows: ab},
		{name: "far behind", in: `{"page":"` + long + `","stores":[` + a + "," + b + `]}`, rows: ab},
		{name: "one over several lines", in: "{\n\"id\":\"a\",\n\"name\":\"A\",\"lat\":1,\"lng\":2}",
			rows: []string{"1 a A 1,2"}},
		{name: "one in an object", in: `{"status":"OK","result":{"place_id":"a","name":"A",` +
			`"geometry":{"location":{"lat":1,"lng":2},"viewport":{"northeast":{"lat":9,"lng":9}}}}}`, rows: ab[:1]},
		{
			name: "bad stores", in: `{"stores":[{"id":"c","name":"C"},7,` + a +
				`,{"id":"d","name":"D","lat":"x","lng":2},{"id":"e":}]}`, rows: ab[:1],
			bad: []string{
				"line 1 (store c): lat: is required; lng: is required",
				"line 1: is not a store: it must be a JSON object", `line 1 (store d): lat: "x" is not`,
				"line 1: is not",
			},
		},
		{name: "another kind of thing", in: `{"error":{"code":404,"message":"not found"}}`,
			end: `has no list of stores, that is of objects with coordinates or an address; its members are "error"`},
		{name: "a package", in: `{"name":"x","version":"1","dependencies":{"y":"1"}}`, end: "no list of stores"},
		{name: "numbers", in: `[1,2]`, end: "the JSON has no stores"},
		{name: "a point inside", in: `{"_id":{"$oid":"a"},"name":"A","loc":{"type":"Point","coordinates":[2,1]}}`,
			rows: ab[:1]},
		{name: "cut off", in: `{"stores":[` + a + `,{"id":"b"`, rows: ab[:1],
			end: "line 1: the file ends in the middle of a value"},
	})
}

func TestJSONOfOtherPrograms(t *testing.T) {
	address := &shortline.Address{
		Street: "18 Juniper Street", City: "Boston", State: "MA", Postcode: "02116", Country: "US",
	}
	week := "Mo-Fr 07:00-18:00"
	for _, c := range []struct {
		name, in string
		want     shortline.Store
	}{
		{"Yext",
			`{"meta":{"uuid":"x"},"response":{"entities":[{"meta":{"id":"PB-1","entityType":"location"},` +
				`"id":"PB-1","name":"Pine Bakery","mainPhone":"+16175550141",
			"address":{"line1":"18 Juniper Street","city":"Boston","region":"MA","postalCode":"02116",` +
				`"countryCode":"US"},
			"cityCoordinate":{"latitude":9,"longitude":9},"yextDisplayCoordinate":{"latitude":42.35,"longitude":-71.08},
			"hours":{"monday":{"openIntervals":[{"start":"07:00","end":"18:00"}]},` +
				`"tuesday":{"openIntervals":[{"start":"07:00","end":"18:00"}]},
			"wednesday":{"openIntervals":[{"start":"07:00","end":"18:00"}]},` +
				`"thursday":{"openIntervals":[{"start":"07:00","end":"18:00"}]},` +
				`"friday":{"openIntervals":[{"start":"07:00","end":"18:00"}]}}}]}}`,
			shortline.Store{ID: "PB-1", Name: "Pine Bakery", Phone: "+16175550141", Address: address, Hours: week}},
		{"schema.org",
			`[{"@context":"https://schema.org","@type":"Bakery","branchCode":"PB-1","name":"Pine Bakery",` +
				`"telephone":"+16175550141",
			"geo":{"@type":"GeoCoordinates","latitude":"42.35","longitude":"-71.08"},
			"address":{"@type":"PostalAddress","streetAddress":"18 Juniper Street","addressLocality":"Boston",` +
				`"addressRegion":"MA","postalCode":"02116","addressCountry":{"@type":"Country","name":"US"}},
			"openingHoursSpecification":[{"@type":"OpeningHoursSpecification","dayOfWeek":["Monday","Tuesday",` +
				`"Wednesday","Thursday","Friday"],"opens":"07:00","closes":"18:00"}]}]`,
			shortline.Store{ID: "PB-1", Name: "Pine Bakery", Phone: "+16175550141", Address: address, Hours: week}},
		{"Google Places",
			`{"places":[{"id":"ChIJ-1","displayName":{"text":"Pine Bakery","languageCode":"en"},` +
				`"formattedAddress":"18 Juniper Street, Boston","location":{"latitude":42.35,"longitude":-71.08},
			"regularOpeningHours":{"openNow":true,"periods":[{"open":{"day":1,"hour":7,"minute":0},` +
				`"close":{"day":1,"hour":18,"minute":0}}]}}]}`,
			shortline.Store{ID: "ChIJ-1", Name: "Pine Bakery",
				Address: &shortline.Address{Street: "18 Juniper Street, Boston"}, Hours: "Mo 07:00-18:00"}},
		{"days apart", `{"shops":[{"id":"1","title":"Pine Bakery","lat":"42.35","lng":"-71.08","monday":"7-18 ` +
			`Uhr","tuesday":"7-18 Uhr","wednesday":"closed"}]}`,
			shortline.Store{ID: "1", Name: "Pine Bakery", Hours: "Mo-Tu 07:00-18:00; We off"}},
		{"a house number", `{"shops":[{"number":"18","street":"Juniper Street","city":"Boston","name":"Pine Bakery",` +
			`"lat":42.35,"lng":-71.08}]}`,
			shortline.Store{
				Name: "Pine Bakery", Address: &shortline.Address{Street: "18 Juniper Street", City: "Boston"},
			}},
		{"ArcGIS", `{"displayFieldName":"","features":[{"attributes":{"OBJECTID":1,"STORE_ID":"PB-1","NAME":"Pine ` +
			`Bakery"},"geometry":{"x":-71.08,"y":42.35}}]}`,
			shortline.Store{ID: "PB-1", Name: "Pine Bakery"}},
		{"Elasticsearch", `{"took":1,"hits":{"total":1,"hits":[{"_source":{"storeId":"PB-1","name":"Pine Bakery",` +
			`"location":{"lat":42.35,"lon":-71.08}}}]}}`,
			shortline.Store{ID: "PB-1", Name: "Pine Bakery"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := read(t, strings.NewReader(c.in), Options{})
			if len(got.rows) != 1 || got.end != nil {
				t.Fatalf("got %+v %q, ended with %v", got.rows, got.bad, got.end)
			}
			s := got.rows[0].Store
			c.want.Lat, c.want.Lng = 42.35, -71.08
			if c.want.ID == "" {
				c.want.ID = s.ID // the id is generated
			}
			if !reflect.DeepEqual(s, c.want) || len(got.rows[0].Notes) > 0 {
				t.Errorf("got  %+v %+v\nwant %+v %+v\nnotes %+v",
					s, s.Address, c.want, c.want.Address, got.rows[0].Notes)
			}
		})
	}
}

func TestOverpass(t *testing.T) {
	runRows(t, JSON, []rowsCase{{
		name: "Overpass", in: `{"version":0.6,"generator":"x","osm3s":{"copyright":"x"},"elements":[
{"type":"node","id":1,"lat":1,"lon":2,"tags":{"name":"A","ref":"7"}},
{"type":"way","id":2,"center":{"lat":1,"lon":2},"nodes":[8,9],"tags":{"name":"B"}},
{"type":"way","id":3,"bounds":{"minlat":0,"minlon":1,"maxlat":2,"maxlon":3},"tags":{"name":"C"}},
{"type":"way","id":4,"bounds":{"minlat":9,"minlon":9,"maxlat":9,"maxlon":9},"geometry":[{"lat":0,"lon":1},` +
			`{"lat":0,"lon":3},{"lat":2,"lon":3},{"lat":2,"lon":1},{"lat":0,"lon":1}],"tags":{"name":"D"}},
{"type":"way","id":5,"nodes":[8,9],"tags":{"name":"E"}},
{"type":"node","id":8,"lat":1,"lon":2}
]}`,
		rows: []string{"2 node-1 A 1,2", "3 way-2 B 1,2", "4 way-3 C 1,2", "5 way-4 D 1,2"},
		bad:  []string{`line 6 (store "way/5"): geometry: is missing; end the query to Overpass with "out center;"`},
	}})
}

func TestJSONInOddClothes(t *testing.T) {
	a := `{"id":"a","name":"A","lat":1,"lng":2}`
	for name, in := range map[string]string{
		"a script":   "var stores = [" + a + "];\n",
		"a callback": "jQuery123_4({\"stores\":[" + a + "]});",
		"the chain around it": `{"@graph":[{"@type":"WebSite","name":"Our chain"},{"@type":"Store","branchCode":"a",` +
			`"name":"A","geo":{"latitude":1,"longitude":2}}]}`,
	} {
		if got := read(t, strings.NewReader(in), Options{}); len(got.rows) != 1 || got.rows[0].Store.ID != "a" ||
			len(got.bad) > 0 || got.end != nil {
			t.Errorf("%s: %q %q %v", name, got.brief(), got.bad, got.end)
		}
	}
	for in, want := range map[string]string{
		`{"id":{"0":"a"},"name":{"0":"A"},"lat":{"0":1},` +
			`"lng":{"0":2}}`: `column by column; write each store as an object`,
		`{"values":[["id","name","lat","lng"],["a","A",1,2]]}`:                     "rows as arrays without names",
		`{"type":"Topology","arcs":[],"objects":{"x":{"type":"Point"}}}`:           "TopoJSON; export it as GeoJSON",
		`{"features":[{"attributes":{"NAME":"A"},"geometry":{"x":-7e6,"y":5e6}}]}`: "",
	} {
		if got := read(t, strings.NewReader(in), Options{}); len(got.rows) > 0 ||
			want != "" && (got.end == nil || !strings.Contains(got.end.Error(), want)) {
			t.Errorf("%s: %q %q %v, want %q", in, got.brief(), got.bad, got.end, want)
		}
	}
	r, err := NewReader(strings.NewReader(`[{"id":"a","name":"A","geo":{"lat":1,"lng":2},"mon":"8-18 `+
		`Uhr","monday":"8-18 Uhr","tuesday":"8-18 Uhr","x":9,"z":1}]`), Options{})
	if err != nil {
		t.Fatal(err)
	}
	got := drain(t, r)
	if !slices.Equal(got.brief(), []string{"1 a A 1,2"}) || !slices.Equal(r.Ignored(), []string{"z"}) {
		t.Errorf("%q, ignored %q", got.brief(), r.Ignored())
	}
}

// Corrected rows can be read from the file of rejected rows, whatever their original format.
func TestRejectedObjectsComeBack(t *testing.T) {
	for name, in := range map[string]string{
		"JSON": `[{"code":"a","name":"","geo":{"lat":1,"lng":2}}]`,
		"KML": kmlHead + `<Placemark><ExtendedData><Data name="id"><value>a</value></Data></ExtendedData><name> ` +
			`</name><Point><coordinates>2,1</coordinates></Point></Placemark></Document></kml>`,
	} {
		r, err := NewReader(strings.NewReader(in), Options{})
		if err != nil {
			t.Fatal(err)
		}
		var bad *RowError
		if _, err := r.Next(); !errors.As(err, &bad) {
			t.Fatalf("%s: %v", name, err)
		}
		var out strings.Builder
		w := NewRejects(&out, r, false)
		if err := errors.Join(w.Add(bad), w.Close()); err != nil {
			t.Fatal(err)
		}
		mended := strings.Replace(strings.Replace(out.String(), `"name":""`, `"name":"A"`, 1), `"name":" "`,
			`"name":"A"`, 1)
		if got := read(t, strings.NewReader(mended), Options{}); !slices.Equal(got.brief(), []string{"1 a A 1,2"}) {
			t.Errorf("%s: %s gives %q %q %v", name, mended, got.brief(), got.bad, got.end)
		}
	}
}
