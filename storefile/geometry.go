package storefile

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"

	"github.com/shortline/shortline"
)

// geometry is a GeoJSON or ArcGIS geometry.
type geometry struct {
	Type        string          `json:"type"`
	Coordinates json.RawMessage `json:"coordinates"`
	Geometries  []geometry      `json:"geometries"`

	X     *float64     `json:"x"`
	Y     *float64     `json:"y"`
	Rings [][]position `json:"rings"`
	Paths [][]position `json:"paths"`
}

const notCoordinates = "its coordinates must be [longitude, latitude]"

// locate finds the place of a geometry.
func (v *values) locate(g *geometry) {
	if g == nil {
		v.badGeometry("is missing, and so is the place of the store")
		return
	}
	p, detail := g.point()
	if detail != "" {
		v.badGeometry(detail)
		return
	}
	v.setPoint(p)
}

// setPoint sets the place. Projected coordinates are recorded as a fault.
func (v *values) setPoint(p position) {
	v.point = &point{lat: p[1], lng: p[0]}
	if faults := checkPlace(*v.point); faults != nil {
		v.faults = append(v.faults, faults...)
		v.point = &point{}
	}
}

// badGeometry records a fault of the geometry. It sets an arbitrary valid point, to avoid further faults for lat and
// lng.
func (v *values) badGeometry(detail string) {
	v.faults = append(v.faults, shortline.FieldError{Field: "geometry", Detail: detail})
	v.point = &point{}
}

// point returns the place of a store that is drawn as g: a point within an outline, or the middle of a line. On
// failure, detail gives the reason.
func (g *geometry) point() (p position, detail string) {
	switch {
	case g.Type == "" && g.X != nil && g.Y != nil:
		return position{*g.X, *g.Y}, ""
	case g.Type == "" && len(g.Rings) > 0:
		return largest([][][]position{g.Rings})
	case g.Type == "" && len(g.Paths) > 0:
		return longest(g.Paths)
	case g.Type == "Point":
		return decodePoint(g.Coordinates)
	case g.Type == "GeometryCollection":
		for i := range g.Geometries {
			if g.Geometries[i].Type == g.Type {
				continue
			}
			if p, detail := g.Geometries[i].point(); detail == "" {
				return p, ""
			}
		}
		return p, "is a collection without a place"
	}
	var err error
	var lines [][]position
	var polygons [][][]position
	switch g.Type {
	case "MultiPoint":
		var points []position
		if err = json.Unmarshal(g.Coordinates, &points); err == nil && len(points) > 0 {
			return points[0], ""
		}
	case "LineString":
		lines = make([][]position, 1)
		err = json.Unmarshal(g.Coordinates, &lines[0])
	case "MultiLineString":
		err = json.Unmarshal(g.Coordinates, &lines)
	case "Polygon":
		polygons = make([][][]position, 1)
		err = json.Unmarshal(g.Coordinates, &polygons[0])
	case "MultiPolygon":
		err = json.Unmarshal(g.Coordinates, &polygons)
	default:
		return p, fmt.Sprintf("is a %q, which GeoJSON does not have", cut(g.Type, 40))
	}
	switch {
	case err != nil:
		return p, notCoordinates
	case polygons != nil:
		return largest(polygons)
	}
	return longest(lines)
}

// decodePoint reads [longitude, latitude, …]. It also accepts numbers written as strings.
func decodePoint(raw json.RawMessage) (p position, detail string) {
	text, isArray := strings.CutPrefix(string(raw), "[")
	for i := range p {
		end := strings.IndexAny(text, ",]")
		if end < 0 || !isArray {
			return p, notCoordinates
		}
		n, ok := parseDecimal(strings.Trim(text[:end], blanks+`"`))
		if !ok {
			return p, notCoordinates
		}
		p[i], text = n, text[end+1:]
	}
	return p, ""
}

// largest returns a point in the polygon with the largest area.
func largest(polygons [][][]position) (position, string) {
	var best [][]position
	most := 0.0
	for _, rings := range polygons {
		if len(rings) == 0 {
			continue
		}
		if _, area := centroid(rings[0]); area > most || best == nil {
			best, most = rings, area
		}
	}
	if len(best) > 0 {
		if p, ok := inside(best); ok {
			return rounded(p), ""
		}
		return longest(best[:1]) // an outline without an area is a line or a point
	}
	return position{}, notCoordinates
}

// longest returns the middle of the longest line.
func longest(lines [][]position) (position, string) {
	var best position
	most := -1.0
	for _, l := range lines {
		if p, length := middle(l); len(l) > 0 && length > most {
			best, most = p, length
		}
	}
	if most < 0 {
		return best, notCoordinates
	}
	return rounded(best), ""
}

// rounded rounds a calculated place to about a centimetre.
func rounded(p position) position {
	return position{math.Round(p[0]*1e7) / 1e7, math.Round(p[1]*1e7) / 1e7}
}
