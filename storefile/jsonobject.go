package storefile

import (
	"bytes"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/shortline/shortline"
)

// jsonObjects turns objects into stores: GeoJSON Features, Overpass elements, or objects from a shop's API.
type jsonObjects struct {
	col *columns
	geo bool // only Features are stores
	// placeless finds the place in a Feature's properties if it has no geometry.
	placeless *columns

	memo memo
	week weekNamed

	begun  bool // a store has been read
	houses bool // the numbers that look like ids are house numbers
}

// row turns an object into a store. name is the object's key in its parent, or "" in an array.
func (o *jsonObjects) row(line int, name string, raw []byte) (Row, error) {
	var f struct {
		Type       string                     `json:"type"`
		ID         json.RawMessage            `json:"id"`
		Geometry   *geometry                  `json:"geometry"`
		Properties map[string]json.RawMessage `json:"properties"`
		Attributes map[string]json.RawMessage `json:"attributes"` // of ArcGIS
	}
	var wrongType *json.UnmarshalTypeError
	err := json.Unmarshal(raw, &f)
	switch {
	case !o.geo && f.Type != "Feature" && (err == nil || errors.As(err, &wrongType)):
		if f.Type == "node" || f.Type == "way" || f.Type == "relation" {
			if e, ok := parseOSM(raw); ok {
				return e.row(line, o.properties())
			}
		}
		return o.plain(line, name, raw, f.Geometry)
	case errors.As(err, &wrongType) && wrongType.Field == "":
		return Row{}, rowFault(line, "is not a GeoJSON Feature: found a %s where an object must stand", wrongType.Value)
	case errors.As(err, &wrongType):
		return Row{}, rowFault(line, "is not a GeoJSON Feature: found a %s in its %s", wrongType.Value, wrongType.Field)
	case err != nil:
		return Row{}, rowFault(line, "is not JSON: %v", err)
	case f.Type != "Feature" && f.Attributes == nil:
		return Row{}, rowFault(line, "its type is %q, but must be \"Feature\"", cut(f.Type, 40))
	}
	p := o.properties()
	p.read(nil, f.Properties)
	p.read(nil, f.Attributes)
	if !p.col.named[fieldID] && (p.name[fieldID] == "" || p.rank[fieldID] > rankID) {
		if id, ok := scalar(f.ID); ok && id != "" {
			p.v.text[fieldID] = id
		}
	}
	if f.Geometry != nil || !o.placeProperties(&p, f.Properties) {
		p.v.locate(f.Geometry)
	}
	return p.row(line)
}

// placeProperties takes the coordinates from the properties, if there are any.
func (o *jsonObjects) placeProperties(p *properties, members map[string]json.RawMessage) bool {
	if o.placeless == nil {
		return false
	}
	q := properties{col: o.placeless}
	q.read(nil, members)
	found := false
	for _, f := range []field{fieldLat, fieldLng, fieldPlace} {
		p.v.text[f] = q.v.text[f]
		found = found || p.v.text[f] != ""
	}
	return found
}

// plain reads an object of any other form. shape is its GeoJSON geometry, if it has one.
func (o *jsonObjects) plain(line int, name string, raw []byte, shape *geometry) (Row, error) {
	p := o.properties()
	var members map[string]json.RawMessage
	if err := json.Unmarshal(raw, &members); err != nil || members == nil {
		return Row{}, rowFault(line, "is not a store: it must be a JSON object such as {\"name\":…}")
	}
	p.read(nil, members)
	if _, ok := members["@type"]; ok && shape == nil && p.placeless() {
		return Row{}, errNoStore // another schema.org object, such as the chain's web site
	}
	if p.v.text[fieldID] == "" && !p.col.named[fieldID] && strings.ContainsAny(name, "0123456789") {
		p.v.text[fieldID] = name // {"101":{…}}
	}
	if shape == nil || shape.Coordinates == nil {
		shape = p.shape
	}
	if shape != nil && p.v.text[fieldLat] == "" && p.v.text[fieldPlace] == "" {
		p.v.locate(shape)
	}
	return p.row(line)
}

func (o *jsonObjects) properties() properties {
	return properties{col: o.col, of: o, v: values{memo: &o.memo}}
}

// placeless reports whether the object has neither coordinates nor an address.
func (p *properties) placeless() bool {
	for _, f := range []field{fieldLat, fieldLng, fieldPlace, fieldStreet, fieldCity, fieldPostcode} {
		if p.v.text[f] != "" {
			return false
		}
	}
	return true
}

// row makes a store from the fields that were found. The first store decides whether the file has ids.
func (p *properties) row(line int) (Row, error) {
	v, o := &p.v, p.of
	if v.text[fieldHours] == "" && !p.col.leftOut[fieldHours] {
		v.week = o.week.texts(p.others, p.col)
	}
	first := !o.begun
	o.begun = true
	if first && !p.col.named[fieldID] && slices.Contains(bareNumbers, fold(p.name[fieldID])) {
		o.houses = v.text[fieldHouseNumber] == "" && houseNumber.MatchString(v.text[fieldID]) &&
			v.text[fieldStreet] != "" && !hasDigit(v.text[fieldStreet])
	}
	if o.houses {
		v.text[fieldHouseNumber], v.text[fieldID] = v.text[fieldID], ""
	}
	if first && v.text[fieldID] != "" {
		p.col.idFrom = nil
	} else if first && p.col.idFrom == nil && v.text[fieldName] != "" {
		p.col.idFrom = madeFrom(v.text[fieldStreet] != "", v.text[fieldCity] != "")
	}
	v.idFrom = p.col.idFrom
	return v.row(line)
}

// madeFrom returns the fields from which ids are made.
func madeFrom(street, city bool) []field {
	switch {
	case street && city:
		return []field{fieldName, fieldStreet, fieldCity}
	case street:
		return []field{fieldName, fieldStreet}
	}
	return []field{fieldName, fieldLat, fieldLng}
}

// properties finds the fields among the members of an object.
type properties struct {
	col    *columns
	of     *jsonObjects
	v      values
	name   [numFields]string // of the property that gave the value, "" for none yet
	rank   [numFields]int
	others []named // properties that supply no field

	shape     *geometry // a GeoJSON geometry found in one of the objects
	placed    bool      // both coordinates were found in one object
	placeRank int       // the worse rank of the two
}

// named is a value with its name.
type named struct {
	name string
	raw  json.RawMessage
}

// weekNamed finds the hours of each day in properties that are named after the days.
type weekNamed struct {
	names []string // of the last object
	days  []dayColumn
}

func (w *weekNamed) texts(of []named, col *columns) (week [7]string) {
	if !slices.EqualFunc(w.names, of, func(name string, n named) bool { return name == n.name }) {
		w.names = w.names[:0]
		for _, n := range of {
			w.names = append(w.names, n.name)
		}
		w.days = findDays(w.names)
		col.ignored = slices.DeleteFunc(col.ignored, func(name string) bool {
			return slices.ContainsFunc(w.days, func(d dayColumn) bool { return w.names[d.column] == name })
		})
	}
	if len(w.days) == 0 {
		return week
	}
	return weekTexts(w.days, func(i int) string {
		text, _ := scalar(of[i].raw)
		return text
	})
}

// maxPropertyDepth is how deep an object is searched for properties.
const maxPropertyDepth = 4

// read reads the members of the object at path. It sorts them by name, so that the result is deterministic.
func (p *properties) read(path []string, members map[string]json.RawMessage) {
	var at pair
	for _, key := range slices.Sorted(maps.Keys(members)) {
		raw := members[key]
		uses := p.col.within(path, key, raw[0] == '{')
		isHours := slices.ContainsFunc(uses, func(u use) bool { return u.field == fieldHours })
		if raw[0] == '{' && !isHours {
			var inner map[string]json.RawMessage
			if len(path) < maxPropertyDepth && json.Unmarshal(raw, &inner) == nil {
				if inner["coordinates"] != nil && inner["type"] != nil && p.shape == nil {
					_ = json.Unmarshal(raw, &p.shape) // an invalid geometry has no point
				}
				p.read(append(path[:len(path):len(path)], key), inner)
			}
			continue
		}
		name := joinPath(path, key)
		if len(uses) == 0 {
			p.others = append(p.others, named{key, raw})
		}
		for _, u := range uses {
			if (u.field == fieldLat || u.field == fieldLng) && u.rank >= rankID {
				at.add(u, named{name, raw})
			} else {
				p.offer(u, named{name, raw})
			}
		}
	}
	p.offerPair(&at)
}

// offerPair offers the coordinates of one object. An incomplete pair counts only until a complete one is found.
func (p *properties) offerPair(at *pair) {
	rank := max(at.use[0].rank, at.use[1].rank)
	switch {
	case at.whole() && (!p.placed || rank < p.placeRank):
		p.placed, p.placeRank = true, rank
		for _, f := range []field{fieldLat, fieldLng} {
			if p.rank[f] >= rankID {
				p.name[f] = ""
			}
		}
	case p.placed:
		return
	}
	for i, u := range at.use {
		if at.value[i].raw != nil {
			p.offer(u, at.value[i])
		}
	}
}

// pair holds the coordinates of one object. Coordinates of different objects must not be mixed.
type pair struct {
	use   [2]use
	value [2]named
}

func (a *pair) add(u use, value named) {
	i := int(u.field - fieldLat)
	if a.value[i].raw == nil || u.rank < a.use[i].rank {
		a.use[i], a.value[i] = u, value
	}
}

func (a *pair) whole() bool {
	for _, v := range a.value {
		if text, ok := scalar(v.raw); !ok || text == "" {
			return false
		}
	}
	return true
}

// offer sets a field, unless a property with a better name has set it.
func (p *properties) offer(u use, value named) {
	f := u.field
	if p.name[f] != "" && u.rank >= p.rank[f] {
		return
	}
	if p.set(f, value.raw) {
		p.name[f], p.rank[f] = value.name, u.rank
		if p.col.used[f] == "" {
			p.col.used[f] = cut(cleanText(value.name), maxKnownBytes)
		}
	}
}

// set sets the field, unless raw holds no value.
func (p *properties) set(f field, raw json.RawMessage) bool {
	p.unfault(f)
	text, ok := scalar(raw)
	var list []json.RawMessage
	if !ok && raw[0] == '[' && json.Unmarshal(raw, &list) == nil {
		switch f {
		case fieldTags:
			p.v.text[f], p.v.tags = "", scalars(list)
			return true
		case fieldStreet: // may be a list of lines
			text, ok = strings.Join(scalars(list), ", "), true
		case fieldPhone:
			text, ok = strings.Join(scalars(list[:min(len(list), 1)]), ""), true
		}
	}
	if !ok && (f == fieldHours || f == fieldSpecialHours) && raw[0] != 'n' {
		text, ok = string(raw), true // schema.org and others write hours as structured values
	}
	if !ok && !bytes.Equal(raw, []byte("null")) {
		p.v.fault(f, "must be a text or a number")
		return true
	}
	if f == fieldTags {
		p.v.tags = nil
	}
	p.v.text[f] = text
	return text != ""
}

// scalars returns the strings and numbers in a list.
func scalars(list []json.RawMessage) []string {
	var out []string
	for _, e := range list {
		if t, ok := scalar(e); ok && t != "" {
			out = append(out, t)
		}
	}
	return out
}

// unfault drops the faults of a value that a better one replaces.
func (p *properties) unfault(f field) {
	if p.v.faulty(f) {
		p.v.faults = slices.DeleteFunc(p.v.faults, func(e shortline.FieldError) bool {
			return e.Field == fields[f].path
		})
	}
}

// scalar returns a JSON string, number or boolean as text.
func scalar(raw json.RawMessage) (string, bool) {
	if len(raw) == 0 {
		return "", false
	}
	switch raw[0] {
	case '"':
		if bytes.IndexByte(raw, '\\') < 0 {
			return cleanText(string(raw[1 : len(raw)-1])), true
		}
		var s string
		err := json.Unmarshal(raw, &s)
		return cleanText(s), err == nil
	case '{', '[', 'n':
		return "", false
	}
	return strings.TrimSpace(string(raw)), true
}

// transparent are the folded names of objects that only group their members: {"geo":{"latitude":…}}.
var transparent = []string{
	"properties", "attributes", "fields", "data", "node", "entity", "profile", "source", // wrappers of a whole store
	"store", "shop", "branch", "place", "poi", "storeinfo", "locationdata",
	"address", "addr", "postaladdress", "location",
	"geo", "geometry", "coordinates", "coordinate", "position", "point", "latlng", "gps", "center", "centre",
	"geocodes", "main", "displaycoordinate", "yextdisplaycoordinate", "geocodedcoordinate",
}

// within returns the fields that the member key at path can supply. The more of the path must be dropped to find a
// match, the worse its rank. A member without a field is recorded as ignored, unless it is an object.
func (c *columns) within(path []string, key string, isObject bool) []use {
	name := joinPath(path, key)
	known := name
	if isObject {
		known += "{"
	}
	if u, ok := c.known[known]; ok {
		return u
	}
	u := c.uses(name)
	for i := 0; i < len(path) && len(u) == 0 && slices.Contains(transparent, fold(path[i])); i++ {
		u = fainter(c.uses(joinPath(path[i+1:], key)), i+1)
	}
	if len(u) == 0 && len(path) > 0 && slices.Contains([]string{"text", "value", "name", "$oid"}, fold(key)) {
		last := len(path) - 1 // {"displayName":{"text":…}}
		if !slices.Contains(transparent, fold(path[last])) {
			u = fainter(c.within(path[:last], path[last], true), 1)
		}
	}
	if len(c.known) < maxKnown && len(name) <= maxKnownBytes {
		c.known[known] = u
		if len(u) == 0 && !isObject {
			c.ignored = append(c.ignored, cleanText(name))
		}
	}
	return u
}

func joinPath(path []string, key string) string {
	if len(path) == 0 {
		return key
	}
	return strings.Join(path, ".") + "." + key
}

// fainter returns the uses with a worse rank.
func fainter(uses []use, by int) []use {
	uses = slices.Clone(uses)
	for i := range uses {
		uses[i].rank += 1000 * by
	}
	return uses
}
