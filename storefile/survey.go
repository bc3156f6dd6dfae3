package storefile

import (
	"fmt"
	"math"
	"regexp"
	"slices"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/almanac"
)

// Survey examines the good rows of a file together and reports what looks wrong. Its zero value is ready for use. It
// takes about 14 bytes per row.
type Survey struct {
	rows    int
	ids     idTable
	places  placeGrid
	found   map[Kind]*Finding
	country string // the last country seen, and its code
	code    string
}

// Kind names what a Finding is about, for programs.
type Kind string

// The kinds of findings, in the order of Report.
const (
	DuplicateID  Kind = "duplicate-id"  // a row repeats an earlier id and replaces that store
	ChangedID    Kind = "changed-id"    // the id in the file has invalid characters
	DecimalIDs   Kind = "decimal-ids"   // ids such as 1001.0
	NullIsland   Kind = "null-island"   // the coordinates are 0, 0
	Swapped      Kind = "swapped"       // the columns of latitude and longitude look swapped
	SwappedRows  Kind = "swapped-rows"  // latitude and longitude look swapped in some rows
	OtherCountry Kind = "other-country" // the place is not in the country that the row names
	FarAway      Kind = "far-away"      // the place is at sea or far from all others
	DroppedHours Kind = "dropped-hours" // the row's hours could not be read
	NoHours      Kind = "no-hours"      // the row has no hours
	NoTimezone   Kind = "no-timezone"   // the row names no time zone
)

// wording holds each finding's text, in singular and plural, and its remedy.
var wording = []struct {
	kind              Kind
	one, many, remedy string
}{
	{
		DuplicateID, "row has the id of an earlier row, whose store it replaces",
		"rows have the id of an earlier row, whose store they replace",
		"Give each store an id of its own.",
	},
	{
		ChangedID, "id has characters that cannot stand in a web address and is another one here",
		"ids have characters that cannot stand in a web address and are others here",
		"Report queues under the new ids.",
	},
	{
		DecimalIDs, "id ends in .0, as a number does that went through a spreadsheet",
		"ids end in .0, as numbers do that went through a spreadsheet",
		"If the stores have no such ids elsewhere, make the column text in the program that wrote the file.",
	},
	{
		NullIsland, "store is at 0, 0 in the sea",
		"stores are at 0, 0 in the sea",
		"Give them their coordinates, or leave them out.",
	},
	{
		Swapped, "store has latitude and longitude exchanged",
		"stores have latitude and longitude exchanged",
		"Exchange the two columns.",
	},
	{
		SwappedRows, "store seems to have latitude and longitude exchanged",
		"stores seem to have latitude and longitude exchanged",
		"Exchange the two numbers in these rows.",
	},
	{
		OtherCountry, "store is not in the country that its row names",
		"stores are not in the country that their rows name",
		"Check the coordinates of these rows.",
	},
	{
		FarAway, "store is at sea or far from all others",
		"stores are at sea or far from all others",
		"Check the coordinates of these rows.",
	},
	{
		DroppedHours, "store has no hours because they could not be read",
		"stores have no hours because they could not be read",
		"Write them like Mo-Fr 09:00-18:00; Sa 10:00-14:00.",
	},
	{
		NoHours, "store has no hours, so nobody can tell whether it is open",
		"stores have no hours, so nobody can tell whether they are open",
		"Name the column that has them, if there is one.",
	},
	{
		NoTimezone, "store names no time zone, so that of its place counts",
		"stores name no time zone, so that of their place counts",
		"Name a column of time zones only if that is wrong.",
	},
}

// Finding is one thing that looks wrong, with the rows that have it.
type Finding struct {
	Kind Kind `json:"kind" doc:"What was found, such as no-hours or duplicate-id"`
	// Count is how many rows have it.
	Count int `json:"count" doc:"How many rows have it"`
	// Text describes the finding, with the count: "3 stores have no hours, …".
	Text string `json:"text" doc:"The finding in words"`
	// Rows are the first few affected rows, in file order.
	Rows []FoundRow `json:"rows" doc:"The first few of those rows"`
	// Remedy is a sentence that says what to do about it, without naming a flag or a parameter.
	Remedy string `json:"remedy" doc:"What to do about it"`
}

// FoundRow names a row of a Finding.
type FoundRow struct {
	Line int    `json:"line" doc:"The line where the row begins, from 1"`
	ID   string `json:"id" doc:"The store's id"`
	// First is the line of the first row with the same id, for a DuplicateID.
	First int `json:"first_line,omitempty" doc:"The line of the first row with the same id"`
	// Given is the id in the file, if the store got another one.
	Given string `json:"given_id,omitempty" doc:"The id in the file, where the store got another one"`
}

const maxFoundRows = 5

var decimalID = regexp.MustCompile(`^[0-9]+\.0$`)

// Add records the next good row. It returns the line of the first row with the same id, or 0 if the id is new.
func (s *Survey) Add(row Row) (first int) {
	s.rows++
	st := &row.Store
	if first = s.ids.add(string(st.ID), row.Line); first > 0 {
		s.note(DuplicateID, row, first)
	}
	if row.GivenID != "" {
		s.note(ChangedID, row, 0)
	}
	if id := string(st.ID); len(id) > 2 && id[len(id)-2:] == ".0" && decimalID.MatchString(id) {
		s.note(DecimalIDs, row, 0)
	}
	aboutHours := func(n shortline.FieldError) bool { return n.Field == fields[fieldHours].path }
	switch {
	case slices.ContainsFunc(row.Notes, aboutHours):
		s.note(DroppedHours, row, 0)
	case st.Hours == "":
		s.note(NoHours, row, 0)
	}
	if st.Timezone == "" {
		s.note(NoTimezone, row, 0)
	}
	s.addPlace(row)
	return first
}

// addPlace checks the store's coordinates against anything else that its row says about the place.
func (s *Survey) addPlace(row Row) {
	lat, lng := row.Store.Lat, row.Store.Lng
	if math.Abs(lat) < 0.01 && math.Abs(lng) < 0.01 {
		s.note(NullIsland, row, 0)
		return
	}
	country := ""
	if a := row.Store.Address; a != nil {
		if a.Country != s.country {
			s.country, s.code = a.Country, almanac.CountryNamed(a.Country)
		}
		if a.Country != "" {
			country = s.code
		}
	}
	known := func(lat, lng float64) bool {
		return (country != "" || lat > -60) && almanac.MayLieIn(lat, lng, country)
	}
	switch {
	case known(lat, lng):
		s.places.add(row, country == "")
	case math.Abs(lng) <= 90 && known(lng, lat):
		s.note(SwappedRows, row, 0)
	case country != "":
		s.note(OtherCountry, row, 0)
	default:
		s.note(FarAway, row, 0)
	}
}

func (s *Survey) note(k Kind, row Row, first int) {
	f := s.found[k]
	if f == nil {
		if s.found == nil {
			s.found = map[Kind]*Finding{}
		}
		f = &Finding{Kind: k}
		s.found[k] = f
	}
	f.add(FoundRow{Line: row.Line, ID: string(row.Store.ID), First: first, Given: row.GivenID})
}

func (f *Finding) add(r FoundRow) {
	f.Count++
	if len(f.Rows) < maxFoundRows {
		f.Rows = append(f.Rows, r)
	}
}

// Report returns the findings so far.
func (s *Survey) Report() []Finding {
	var out []Finding
	for _, w := range wording {
		f := Finding{}
		switch found := s.found[w.kind]; {
		case w.kind == Swapped:
			if rows := s.found[SwappedRows]; rows != nil && 2*rows.Count > s.rows {
				f = *rows
			}
		case w.kind == SwappedRows && found != nil && 2*found.Count > s.rows:
			continue
		case found != nil:
			f = *found
		}
		f.Rows = slices.Clone(f.Rows)
		if w.kind == FarAway {
			for _, r := range s.places.lonely(s.rows) {
				f.add(r)
			}
			slices.SortFunc(f.Rows, func(a, b FoundRow) int { return a.Line - b.Line })
		}
		if f.Count == 0 {
			continue
		}
		f.Kind, f.Remedy, f.Text = w.kind, w.remedy, fmt.Sprintf("%d %s", f.Count, w.many)
		if f.Count == 1 {
			f.Text = "1 " + w.one
		}
		if f.Kind == ChangedID {
			f.Text += fmt.Sprintf(": %q is %s", cut(f.Rows[0].Given, 60), f.Rows[0].ID)
		}
		out = append(out, f)
	}
	return out
}
