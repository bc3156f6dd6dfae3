package storefile

import (
	"strings"
	"testing"
)

func TestPlaceOfAnOutline(t *testing.T) {
	for _, c := range []struct {
		name, geometry string
		want           position
	}{
		{"a square", `{"type":"Polygon","coordinates":[[[0,0],[4,0],[4,4],[0,4],[0,0]]]}`, position{2, 2}},
		{"a U", `{"type":"Polygon","coordinates":[[[0,0],[9,0],[9,9],[8,9],[8,2],[1,2],[1,9],[0,9],[0,0]]]}`,
			position{4.5, 1}},
		{"a ring", `{"type":"Polygon","coordinates":[[[0,0],[8,0],[8,8],[0,8],[0,0]],[[1,1],[7,1],[7,7],[1,7],[1,1]]]}`,
			position{4, 0.5}},
		{"the largest part", `{"type":"MultiPolygon","coordinates":[[[[0,0],[1,0],[1,1],[0,1],[0,0]]],[[[4,4],[8,4],` +
			`[8,8],[4,8],[4,4]]]]}`, position{6, 6}},
		{"with heights", `{"type":"Polygon","coordinates":[[[0,0,5],[4,0,5],[4,4,5],[0,4,5],[0,0,5]]]}`,
			position{2, 2}},
		{"without an area", `{"type":"Polygon","coordinates":[[[1,2],[1,2]]]}`, position{1, 2}},
		{"a line", `{"type":"LineString","coordinates":[[0,0],[0,1],[0,4]]}`, position{0, 2}},
		{"the longest line", `{"type":"MultiLineString","coordinates":[[[5,5],[5,6]],[[0,0],[0,4]]]}`, position{0, 2}},
		{"points", `{"type":"MultiPoint","coordinates":[[1,2],[3,4]]}`, position{1, 2}},
		{"a collection", `{"type":"GeometryCollection","geometries":[{"type":"Polygon","coordinates":[]},` +
			`{"type":"Point","coordinates":[1,2]}]}`, position{1, 2}},
	} {
		in := `{"type":"Feature","id":"a","properties":{"name":"A"},"geometry":` + c.geometry + `}`
		got := read(t, strings.NewReader(in), Options{})
		if len(got.rows) != 1 || got.rows[0].Store.Lng != c.want[0] || got.rows[0].Store.Lat != c.want[1] {
			t.Errorf("%s: %q %q, want %v", c.name, got.brief(), got.bad, c.want)
		}
	}
}
