package storefile

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// Fields lists the fields that Options.Columns may name, in the order in which people expect them.
func Fields() []string {
	names := make([]string, numFields)
	for f := range fields {
		names[f] = fields[f].name
	}
	return names
}

// parseField finds a field by its name or, for parts of the address, by its path ("address.city").
func parseField(s string) (field, bool) {
	s = strings.TrimPrefix(strings.ToLower(strings.TrimSpace(s)), "address.")
	for f := range numFields {
		if fields[f].name == s {
			return f, true
		}
	}
	return 0, false
}

// fold normalises a column name for comparison. It removes case, accents, spaces and punctuation. service_s is kept as
// it is, because it would fold to "services", a common column with another meaning.
func fold(s string) string {
	s = strings.ToLower(strings.TrimSpace(s))
	if s == "service_s" {
		return s
	}
	if strings.IndexFunc(s, func(r rune) bool { return r >= utf8.RuneSelf }) >= 0 {
		s = strings.ReplaceAll(norm.NFKD.String(s), "ß", "ss")
	}
	s = strings.ReplaceAll(s, "#", "no")
	return strings.Map(func(r rune) rune {
		if unicode.Is(unicode.Mn, r) || strings.ContainsRune(" \u00a0\u200b\ufeff_-–/.:@>()[]*,'’\"“”„|&+", r) {
			return -1
		}
		return r
	}, s)
}

// use is a field that a column can supply. For each field, the lowest rank wins.
type use struct {
	field field
	rank  int
}

const (
	rankExact  = -2 // named exactly in Options.Columns
	rankFolded = -1 // named there, apart from case and punctuation
	rankID     = 0  // the usual name "id" itself
)

// columns decides which column or property supplies which field. It is filled once for CSV, and gradually for GeoJSON.
type columns struct {
	named   [numFields]bool // in Options.Columns
	want    [numFields]string
	leftOut [numFields]bool  // named there with no column
	known   map[string][]use // GeoJSON: the uses of properties seen so far
	used    [numFields]string
	ignored []string
	days    []dayColumn // the hours, if each day has its own columns
	idFrom  []field     // the fields that ids are made from; nil if the file has ids
}

// These bound the number and length of the property names that are remembered.
const (
	maxKnown      = 512
	maxKnownBytes = 100
)

func newColumns(o Options) (*columns, error) {
	c := &columns{known: map[string][]use{}}
	for _, name := range o.IDFrom {
		f, ok := parseField(name)
		if !ok || f == fieldID || f == fieldPlace {
			possible := strings.Join(Fields()[1:], ", ")
			return nil, fmt.Errorf("an id cannot be made of %q; possible are %s", name, possible)
		}
		c.idFrom = append(c.idFrom, f)
	}
	for _, name := range slices.Sorted(maps.Keys(o.Columns)) {
		f, ok := parseField(name)
		if !ok {
			known := strings.Join(Fields(), ", ")
			return nil, fmt.Errorf("there is no field %q to name a column for; the fields are %s", name, known)
		}
		if c.named[f] {
			return nil, fmt.Errorf("the column for %s is named twice", fields[f].name)
		}
		if o.Format == GeoJSON && (f == fieldLat || f == fieldLng || f == fieldPlace) {
			return nil, fmt.Errorf("in GeoJSON %s comes from the geometry, there is no property to name",
				fields[f].name)
		}
		c.named[f], c.want[f] = true, strings.TrimSpace(o.Columns[name])
		c.leftOut[f] = c.want[f] == ""
	}
	if o.Format == GeoJSON {
		c.named[fieldLat], c.named[fieldLng], c.named[fieldPlace] = true, true, true // so no property supplies them
	}
	return c, nil
}

// usualUses has the use of each usual name.
var usualUses = sync.OnceValue(func() map[string]use {
	all := map[string]use{}
	for f := range numFields {
		for i, name := range fields[f].usual {
			all[name] = use{f, rankID + i}
		}
	}
	return all
})

// uses returns the fields that a column with this name can supply.
func (c *columns) uses(name string) []use {
	if u, ok := c.known[name]; ok {
		return u
	}
	if name == "" {
		return nil
	}
	var out []use
	folded := fold(name)
	for f := range numFields {
		switch {
		case !c.named[f] || c.want[f] == "":
		case c.want[f] == name:
			out = append(out, use{f, rankExact})
		case folded != "" && fold(c.want[f]) == folded:
			out = append(out, use{f, rankFolded})
		}
	}
	if u, ok := usualUses()[folded]; ok && !c.named[u.field] {
		out = append(out, u)
	}
	return out
}

// recognised counts the fields that the names map to.
func (c *columns) recognised(names []string) int {
	var known [numFields]bool
	for _, name := range names {
		for _, u := range c.uses(name) {
			known[u.field] = true
		}
	}
	n := 0
	for _, k := range known {
		if k {
			n++
		}
	}
	return n
}

// match finds the column of every field in a header, or -1. samples returns the first values of a column.
func (c *columns) match(header []string, column *[numFields]int, samples func(int) []string) error {
	c.find(header, column)
	c.matchDays(header, column)
	for f := range numFields {
		if c.want[f] != "" && column[f] < 0 && !(f == fieldHours && c.days != nil) {
			return fmt.Errorf("there is no column %q for %s; the columns are %s",
				c.want[f], fields[f].name, list(header))
		}
	}
	if err := c.settle(header, column, samples); err != nil {
		return err
	}
	for f, i := range column {
		if i >= 0 {
			c.used[f] = header[i]
		}
	}
	if c.days != nil {
		c.used[fieldHours] = dayLabel(header, c.days)
	}
	for i, name := range header {
		if name == "" {
			name = fmt.Sprintf("(column %d)", i+1)
		}
		isDay := slices.ContainsFunc(c.days, func(d dayColumn) bool { return d.column == i })
		if !slices.Contains(column[:], i) && !isDay {
			c.ignored = append(c.ignored, name)
		}
	}
	return c.checkRequired(header, column)
}

// find takes the column with the best name for each field.
func (c *columns) find(header []string, column *[numFields]int) {
	var rank [numFields]int
	for f := range column {
		column[f] = -1
	}
	for i, name := range header {
		for _, u := range c.uses(name) {
			if column[u.field] < 0 || u.rank < rank[u.field] {
				column[u.field], rank[u.field] = i, u.rank
			}
		}
	}
}

func (c *columns) checkRequired(header []string, column *[numFields]int) error {
	var missing []string
	for _, f := range []field{fieldName, fieldLat, fieldLng} {
		if column[f] < 0 && (f == fieldName || column[fieldPlace] < 0) {
			missing = append(missing, fields[f].name)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	try := Choice{Field: missing[0], Column: "COLUMN"}
	if city := c.used[fieldCity]; missing[0] == "name" && city != "" {
		try.Column = city
	}
	problem := "no column for " + strings.Join(missing, ", ")
	if len(missing) == 2 && missing[0] == "lat" && column[fieldStreet] >= 0 {
		problem += " (addresses alone do not do: have a geocoder add the coordinates)"
	}
	problem += "; the columns are " + list(header)
	return &ColumnsError{Problem: problem, Choices: []Choice{try}, Header: header}
}

// ColumnsError means that the column names are incomplete or ambiguous.
type ColumnsError struct {
	// Problem says what is missing or ambiguous.
	Problem string
	// Choices has an example mapping, or one mapping for each possible meaning.
	Choices []Choice
	// Header lists the columns to choose from, in the order of the file.
	Header []string
}

// Choice maps a field to a column, as Options.Columns does.
type Choice struct{ Field, Column string }

// Error gives the advice in terms of command-line flags.
func (e *ColumnsError) Error() string {
	var out []string
	for _, c := range e.Choices {
		m := c.Field + "=" + c.Column
		if strings.ContainsAny(m, " \t'\"$&;|<>()") {
			m = fmt.Sprintf("%q", m)
		}
		out = append(out, "--map "+m)
	}
	if len(out) == 1 {
		return e.Problem + "; name one with " + out[0]
	}
	return e.Problem + "; say which with " + strings.Join(out, " or ")
}

// list formats a header, with a bound on the length.
func list(header []string) string {
	const most = 50
	shown := make([]string, 0, most)
	for i, name := range header {
		if i == most {
			shown = append(shown, fmt.Sprintf("and %d more", len(header)-most))
			break
		}
		shown = append(shown, fmt.Sprintf("%q", cut(name, 60)))
	}
	return strings.Join(shown, ", ")
}

func (c *columns) mapping() map[string]string {
	m := map[string]string{}
	for f := range numFields {
		if c.used[f] != "" || c.leftOut[f] {
			m[fields[f].name] = c.used[f]
		}
	}
	return m
}
