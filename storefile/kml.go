package storefile

import (
	"bytes"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/encoding/htmlindex"
)

// xmlSource reads the placemarks of KML and the waypoints of GPX.
type xmlSource struct {
	xml     *xmlTokens
	objects jsonObjects
	max     int
	keepRaw bool
	format  Format

	found  bool // there was a placemark
	linked bool // there was a link to another KML
}

// maxOutlineBytes bounds the coordinates of one line or outline. The rest is ignored.
const maxOutlineBytes = 1 << 20

var prolog = regexp.MustCompile(`^\s*<\?xml[^>]*encoding\s*=\s*["']([A-Za-z0-9_.:-]+)["']`)

// declaredEncoding returns the encoding that an XML text declares. It returns "" for UTF-8 and for other texts.
func declaredEncoding(head []byte) string {
	m := prolog.FindSubmatch(head)
	if m == nil || bytes.HasPrefix(bytes.ToLower(m[1]), []byte("utf")) {
		return ""
	}
	if _, err := htmlindex.Get(string(m[1])); err != nil {
		return ""
	}
	return string(m[1])
}

var htmlPage = regexp.MustCompile(
	`(?i)^\s*(<!--.*?-->\s*)*<(!doctype html|html|head|body|title|meta|table|div|p|script)\b`)

// newXML reads up to the root element, which identifies the format.
func newXML(r io.Reader, head []byte, o Options, col *columns) (*xmlSource, error) {
	if htmlPage.Match(head) {
		return nil, errors.New("the data is a web page, not the list itself: a sign-in, an error, " +
			"or an old export under the name of a workbook; " +
			"download the file again, or open it in a spreadsheet and save it as .xlsx")
	}
	s := &xmlSource{xml: newXMLTokens(r), objects: jsonObjects{col: col}, max: o.MaxRowBytes, keepRaw: o.KeepRaw}
	for {
		t, err := s.xml.next()
		if err != nil {
			return nil, fmt.Errorf("the data begins like XML but is none: %w", unexpected(err))
		}
		root, ok := t.(xml.StartElement)
		if !ok {
			continue
		}
		switch root.Name.Local {
		case "kml", "Document", "Folder", "Placemark":
			s.format = KML
		case "gpx":
			s.format = GPX
		case "osm":
			return nil, errors.New("the data is XML of OpenStreetMap; " +
				"begin the query with [out:json], and end it with \"out center;\"")
		case "Workbook":
			return nil,
				errors.New("the workbook is in an old format of Excel (XML 2003); open it and save it as .xlsx or CSV")
		default:
			return nil, fmt.Errorf("the data is XML of another kind (<%s>); of XML only KML and GPX are read, "+
				"so export it as CSV or JSON", cut(root.Name.Local, 60))
		}
		if root.Name.Local == "Placemark" {
			return nil, errors.New("the KML is not complete: a Placemark must stand inside <kml>")
		}
		return s, nil
	}
}

func (s *xmlSource) next() (Row, error) {
	for {
		t, err := s.xml.next()
		if errors.Is(err, io.EOF) {
			return Row{}, fmt.Errorf("line %d: the file ends in the middle: %w", s.xml.line(), io.ErrUnexpectedEOF)
		}
		if err != nil {
			return Row{}, fmt.Errorf("line %d: %w", s.xml.line(), err)
		}
		switch t := t.(type) {
		case xml.EndElement:
			if t.Name.Local != "kml" && t.Name.Local != "gpx" {
				continue
			}
			if s.linked && !s.found {
				return Row{}, errors.New("the KML only links to a map on the web; export it again, " +
					"and in Google My Maps without \"Keep data up to date with network link\"")
			}
			return Row{}, io.EOF
		case xml.StartElement:
			s.linked = s.linked || t.Name.Local == "NetworkLink"
			if t.Name.Local != "Placemark" && t.Name.Local != "wpt" {
				continue
			}
			s.found = true
			line := s.xml.line()
			m := placemark{members: map[string]json.RawMessage{}, left: s.max}
			if t.Name.Local == "wpt" {
				m.coordinates("Point", attr(&t, "lon")+","+attr(&t, "lat"))
			}
			if err := m.read(s.xml); err != nil {
				return Row{}, fmt.Errorf("line %d: the file is damaged here: %w", s.xml.line(), err)
			}
			row, err := s.row(line, &m)
			return withRaw(row, err, m.json(), s.keepRaw)
		}
	}
}

func (s *xmlSource) row(line int, m *placemark) (Row, error) {
	if m.left < 0 {
		return Row{}, rowFault(line, "the placemark has more than %d bytes of text", s.max)
	}
	p := s.objects.properties()
	p.read(nil, m.members)
	if at, ok := m.place(); ok {
		p.v.setPoint(at)
	} else if p.v.text[fieldLat] == "" && p.v.text[fieldPlace] == "" {
		p.v.badGeometry("is missing; a placemark with an address alone has no place on the map yet")
	}
	return p.row(line)
}

// placemark is the content of a Placemark or wpt element.
type placemark struct {
	members map[string]json.RawMessage // its texts by name
	left    int                        // bytes of text still allowed

	points   []position
	lines    [][]position
	polygons [][][]position
}

var (
	// around are elements that contain a placemark's texts.
	around = []string{
		"ExtendedData", "SchemaData", "MultiGeometry", "outerBoundaryIs", "innerBoundaryIs", "extensions",
		"WaypointExtension", "Address",
	}
	// beside are elements that are irrelevant to a store or only repeat its data.
	beside = []string{
		"description", "Style", "StyleMap", "LookAt", "Camera", "displayName", "Snippet", "snippet", "link",
		"time", "ele", "sym",
	}
)

// read reads to the end of the element.
func (m *placemark) read(x *xmlTokens) error {
	var name string // of the Data around a value
	for depth := 1; depth > 0; {
		t, err := x.next()
		if err != nil {
			return unexpected(err)
		}
		if _, ok := t.(xml.EndElement); ok {
			depth--
		}
		start, ok := t.(xml.StartElement)
		if !ok {
			continue
		}
		depth++
		kind := start.Name.Local
		if slices.Contains(around, kind) {
			continue
		}
		if slices.Contains(beside, kind) {
			if err := x.skip(); err != nil {
				return err
			}
			depth--
			continue
		}
		switch kind {
		case "Data":
			name = attr(&start, "name")
			continue
		case "Point", "LineString", "LinearRing":
			text, err := x.text(maxOutlineBytes, "coordinates")
			if err != nil {
				return err
			}
			m.coordinates(kind, text)
			depth--
			continue
		case "Polygon":
			m.polygons = append(m.polygons, nil)
			continue
		case "value":
			kind = name
		case "SimpleData":
			kind = attr(&start, "name")
		}
		text, err := x.text(max(m.left, 0) + 1)
		if err != nil {
			return err
		}
		depth--
		m.left -= len(text)
		if _, before := m.members[kind]; !before && m.left >= 0 {
			m.members[kind], _ = json.Marshal(text) // cannot fail for a string
		}
	}
	return nil
}

// coordinates reads a geometry in the form "lng,lat,altitude lng,lat,altitude …".
func (m *placemark) coordinates(kind, text string) {
	var at []position
	for tuple := range strings.FieldsSeq(text) {
		lng, rest, _ := strings.Cut(tuple, ",")
		lat, _, _ := strings.Cut(rest, ",")
		x, err1 := strconv.ParseFloat(lng, 64)
		y, err2 := strconv.ParseFloat(lat, 64)
		if err1 == nil && err2 == nil {
			at = append(at, position{x, y})
		}
	}
	if len(at) == 0 {
		return
	}
	switch kind {
	case "Point":
		m.points = append(m.points, at[0])
	case "LineString":
		m.lines = append(m.lines, at)
	default:
		if n := len(m.polygons); n > 0 {
			m.polygons[n-1] = append(m.polygons[n-1], at)
		}
	}
}

// json returns the placemark's texts, lat and lng as a JSON object.
func (m *placemark) json() []byte {
	if at, ok := m.place(); ok {
		m.members["lat"], _ = json.Marshal(at[1]) // cannot fail for numbers and strings
		m.members["lng"], _ = json.Marshal(at[0])
	}
	raw, _ := json.Marshal(m.members)
	return raw
}

// place is the placemark's point, else one within its largest outline, else the middle of its longest line.
func (m *placemark) place() (position, bool) {
	if len(m.points) > 0 {
		return m.points[0], true
	}
	if p, detail := largest(m.polygons); detail == "" {
		return p, true
	}
	p, detail := longest(m.lines)
	return p, detail == ""
}
