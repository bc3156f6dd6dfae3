package storefile

import (
	"encoding/json"
)

// osmElement is a node, way or relation of OpenStreetMap as Overpass writes it.
type osmElement struct {
	Type     string                     `json:"type"`
	ID       json.Number                `json:"id"`
	Lat      *float64                   `json:"lat"`
	Lon      *float64                   `json:"lon"`
	Center   *osmPlace                  `json:"center"`
	Bounds   *osmBounds                 `json:"bounds"`
	Geometry []*osmPlace                `json:"geometry"`
	Members  []osmElement               `json:"members"`
	Tags     map[string]json.RawMessage `json:"tags"`
}

type osmPlace struct {
	Lat float64 `json:"lat"`
	Lon float64 `json:"lon"`
}

type osmBounds struct {
	MinLat float64 `json:"minlat"`
	MinLon float64 `json:"minlon"`
	MaxLat float64 `json:"maxlat"`
	MaxLon float64 `json:"maxlon"`
}

// parseOSM reads an object whose type names an OpenStreetMap element. ok is false if it turns out not to be one.
func parseOSM(raw []byte) (e osmElement, ok bool) {
	if json.Unmarshal(raw, &e) != nil || e.ID == "" {
		return e, false
	}
	_, placed := e.place()
	return e, e.Tags != nil || placed
}

func (e *osmElement) row(line int, p properties) (Row, error) {
	if len(e.Tags) == 0 {
		return Row{}, errNoStore // only a corner of an outline
	}
	p.read(nil, e.Tags)
	if !p.col.named[fieldID] {
		p.v.text[fieldID] = e.Type + "/" + e.ID.String()
	}
	if at, ok := e.place(); ok {
		p.v.setPoint(at)
	} else {
		p.v.badGeometry("is missing; end the query to Overpass with \"out center;\"")
	}
	return p.row(line)
}

// place is where the element lies: its point, a point within its outline, its centre, or the middle of its bounds.
func (e *osmElement) place() (position, bool) {
	switch {
	case e.Lat != nil && e.Lon != nil:
		return position{*e.Lon, *e.Lat}, true
	case len(e.outline()) > 0:
		p, detail := largest([][][]position{{e.outline()}})
		return p, detail == ""
	case e.Center != nil:
		return position{e.Center.Lon, e.Center.Lat}, true
	case e.Bounds != nil:
		b := e.Bounds
		return rounded(position{(b.MinLon + b.MaxLon) / 2, (b.MinLat + b.MaxLat) / 2}), true
	}
	return position{}, false
}

// outline returns a way's geometry, or the geometry of a relation's longest way.
func (e *osmElement) outline() []position {
	var out []position
	for _, p := range e.Geometry {
		if p != nil {
			out = append(out, position{p.Lon, p.Lat})
		}
	}
	for i := range e.Members {
		if part := e.Members[i].outline(); len(part) > len(out) {
			out = part
		}
	}
	return out
}
