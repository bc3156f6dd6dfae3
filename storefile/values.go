package storefile

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/shortline/shortline"
)

// values are the cleaned texts of one row, from which a store is made.
type values struct {
	text   [numFields]string
	tags   []string  // in addition to those in text
	point  *point    // replaces the texts of lat and lng
	week   [7]string // the hours of each day, Monday first, if given separately
	idFrom []field   // the fields from which the id is made, or nil
	memo   *memo     // may be nil
	faults []shortline.FieldError
}

type point struct{ lat, lng float64 }

func (v *values) fault(f field, detail string) {
	v.faults = append(v.faults, shortline.FieldError{Field: fields[f].path, Detail: detail})
}

// row makes the Row or the *RowError. Unreadable hours or an unreadable time zone do not reject the store.
func (v *values) row(line int) (Row, error) {
	t := &v.text
	row := Row{Line: line, Notes: v.dropErrors()}
	row.Store = shortline.Store{
		Name:  t[fieldName],
		Brand: t[fieldBrand],
		Tags:  append(splitTags(t[fieldTags]), v.tags...),
		Phone: t[fieldPhone],
		Address: &shortline.Address{
			Street:   joinStreet(t[fieldHouseNumber], t[fieldStreet]),
			City:     t[fieldCity],
			State:    t[fieldState],
			Postcode: t[fieldPostcode],
			Country:  t[fieldCountry],
		},
	}
	s := &row.Store
	v.readPlace()
	s.Lat, s.Lng = v.point.lat, v.point.lng
	s.ServiceS = v.seconds()
	row.GivenID = v.readID(s)
	v.readHours(&row)
	v.readTimezone(&row)
	s.Normalize()
	row.Notes = append(row.Notes, fitAddress(s.Address)...)
	v.validate(s)
	if len(v.faults) > 0 {
		id := t[fieldID] // as it appears in the user's file
		if v.idFrom != nil {
			id = ""
		}
		return Row{}, rowError(line, id, v.faults)
	}
	return row, nil
}

// readPlace finds the point or records a fault. After a fault the point is an arbitrary valid one, to avoid further
// faults.
func (v *values) readPlace() {
	if v.point != nil {
		return
	}
	v.point = &point{}
	lat, lng := v.text[fieldLat], v.text[fieldLng]
	both := v.text[fieldPlace]
	if lat == lng && strings.ContainsAny(lat, ", ") {
		both = lat // both are mapped to the same column
	}
	if both != "" {
		p, detail := readPair(both)
		if detail != "" {
			v.fault(fieldLat, detail)
			return
		}
		lat, lng, *v.point = "", "", p
	} else {
		faults := len(v.faults)
		p := point{v.degrees(fieldLat, latitude), v.degrees(fieldLng, longitude)}
		if len(v.faults) > faults || v.faulty(fieldLat) || v.faulty(fieldLng) {
			return
		}
		*v.point = p
	}
	if faults := checkPlace(*v.point); faults != nil {
		v.faults = append(v.faults, faults...)
		*v.point = point{}
	}
}

func (v *values) degrees(f field, a axis) float64 {
	switch {
	case v.faulty(f):
		return 0
	case v.text[f] == "":
		v.fault(f, "is required")
		return 0
	}
	n, detail := a.degrees(v.text[f])
	if detail != "" {
		v.fault(f, detail)
	}
	return n
}

// seconds reads the time to serve a person. An empty text is 0.
func (v *values) seconds() float64 {
	text := v.text[fieldService]
	if text == "" || v.faulty(fieldService) {
		return 0
	}
	s := plainNumber(text)
	if whole, after, ok := strings.Cut(s, ","); ok && len(after) != 3 { // 1,500 could be 1.5 or 1500
		s = whole + "." + after
	}
	n, ok := parseDecimal(s)
	if !ok {
		v.fault(fieldService, fmt.Sprintf("%q is not a number of seconds such as 45.5", cut(text, 40)))
	}
	return n
}

// readID converts the id to the allowed characters, or makes one. It returns the original id if it was changed.
func (v *values) readID(s *shortline.Store) (given string) {
	if v.idFrom != nil {
		if s.Name != "" {
			s.ID = shortline.StoreID(madeID(v.idTexts(s)))
		}
		return ""
	}
	id, detail := storeID(v.text[fieldID])
	if detail != "" {
		v.fault(fieldID, detail)
	}
	s.ID = shortline.StoreID(id)
	if id != v.text[fieldID] {
		return v.text[fieldID]
	}
	return ""
}

// idTexts returns the texts from which an id is made. The place replaces a missing address.
func (v *values) idTexts(s *shortline.Store) []string {
	place := func(n float64) string { return strconv.FormatFloat(n, 'f', 5, 64) }
	var texts []string
	address := ""
	for _, f := range v.idFrom {
		t := v.text[f]
		switch f {
		case fieldLat:
			t = place(s.Lat)
		case fieldLng:
			t = place(s.Lng)
		case fieldStreet:
			t = s.Address.Street
		}
		if f != fieldName {
			address += t
		}
		texts = append(texts, t)
	}
	if address == "" && len(v.idFrom) > 1 {
		texts = append(texts, place(s.Lat), place(s.Lng))
	}
	return texts
}

func (v *values) readHours(row *Row) {
	text := v.text[fieldHours]
	hours, detail := "", ""
	if v.week != [7]string{} {
		text = strings.Join(v.week[:], " | ")
		hours, detail = v.memo.readWeek(v.week)
	} else if text != "" {
		hours, detail = v.memo.readHours(text)
	}
	if detail != "" {
		row.Notes = append(row.Notes, note(fieldHours, text, detail, "the store has no hours"))
	}
	row.Store.Hours = hours
	if special := v.text[fieldSpecialHours]; special != "" && hours != "" {
		v.addSpecialHours(row, special)
	}
}

// addSpecialHours overrides the usual hours on some dates.
func (v *values) addSpecialHours(row *Row, text string) {
	special, detail := v.memo.readHours(text)
	if detail == "" && special != "" {
		special, detail = checkedHours(row.Store.Hours+"; "+special, nil)
	}
	if detail != "" {
		row.Notes = append(row.Notes, note(fieldSpecialHours, text, detail, "the usual hours count on these days"))
	} else if special != "" {
		row.Store.Hours = special
	}
}

func (v *values) readTimezone(row *Row) {
	text := v.text[fieldTimezone]
	zone, detail := v.memo.readTimezone(text)
	if detail != "" {
		row.Notes = append(row.Notes, note(fieldTimezone, text, detail, "that of its place counts"))
	}
	row.Store.Timezone = zone
}

// note reports that a text was left out, with the reason and the consequence.
func note(f field, text, why, outcome string) shortline.FieldError {
	if !strings.Contains(why, cut(text, 40)) {
		why = fmt.Sprintf("%q: %s", cut(text, 100), why)
	}
	why = strings.Map(printable, cut(why, maxDetailBytes))
	return shortline.FieldError{Field: fields[f].path, Detail: why + "; " + outcome}
}

func (v *values) faulty(f field) bool {
	return slices.ContainsFunc(v.faults, func(e shortline.FieldError) bool { return e.Field == fields[f].path })
}

// validate adds the domain's faults, except for fields that already have one.
func (v *values) validate(s *shortline.Store) {
	var invalid *shortline.InvalidError
	other := *s
	other.Hours, other.Timezone = "", "" // memo has validated these
	if !errors.As(other.Validate(), &invalid) {
		return
	}
	own := slices.Clone(v.faults)
	for _, e := range invalid.Faults {
		if slices.ContainsFunc(own, func(o shortline.FieldError) bool { return o.Field == e.Field }) {
			continue
		}
		v.faults = append(v.faults, e)
	}
}

// joinStreet puts the number before the street, unless the street has it.
func joinStreet(number, street string) string {
	if number == "" || street == "" || slices.Contains(strings.Fields(street), number) {
		return street
	}
	return number + " " + street
}

func splitTags(s string) []string {
	if list, ok := splitList(s); ok {
		return list
	}
	separators := ";|"
	if !strings.ContainsAny(s, separators) {
		separators = ","
	}
	var tags []string
	for t := range strings.FieldsFuncSeq(s, func(r rune) bool { return strings.ContainsRune(separators, r) }) {
		if t = strings.TrimSpace(t); t != "" {
			tags = append(tags, t)
		}
	}
	return tags
}

// fitAddress cuts the parts of an address that are too long, and returns notes about them. They are only for display
// and identify nothing, so they are no reason to reject a store.
func fitAddress(a *shortline.Address) []shortline.FieldError {
	if a == nil {
		return nil
	}
	var notes []shortline.FieldError
	fit := func(f field, p *string) {
		if len(*p) > shortline.MaxTextBytes {
			detail := fmt.Sprintf("is %d bytes long and was cut to %d", len(*p), shortline.MaxTextBytes)
			notes = append(notes, shortline.FieldError{Field: fields[f].path, Detail: detail})
			*p = cut(*p, shortline.MaxTextBytes)
		}
	}
	fit(fieldStreet, &a.Street)
	fit(fieldCity, &a.City)
	fit(fieldState, &a.State)
	fit(fieldPostcode, &a.Postcode)
	fit(fieldCountry, &a.Country)
	return notes
}

// cut shortens s to at most n bytes, at a character boundary, and marks the cut with an ellipsis.
func cut(s string, n int) string {
	const ellipsis = "…"
	if len(s) <= n {
		return s
	}
	n -= len(ellipsis)
	for n > 0 && !utf8.RuneStart(s[n]) {
		n--
	}
	return strings.TrimRightFunc(s[:n], unicode.IsSpace) + ellipsis
}

// windows1252 maps the bytes 0x80 to 0x9f to their Windows-1252 characters. Unassigned bytes map to a space.
var windows1252 = [32]rune{
	'€', ' ', '‚', 'ƒ', '„', '…', '†', '‡', 'ˆ', '‰', 'Š', '‹', 'Œ', ' ', 'Ž', ' ',
	' ', '‘', '’', '“', '”', '•', '–', '—', '˜', '™', 'š', '›', 'œ', ' ', 'ž', 'Ÿ',
}

// cleanText trims s and repairs the code points U+0080 to U+009F. A run of white space with a line break or tab becomes
// one space. Other control characters are kept, so that validation refuses them.
func cleanText(s string) string {
	s = strings.TrimSpace(s)
	odd := func(r rune) bool { return isBreak(r) || r >= 0x80 && r <= 0x9f }
	if !strings.ContainsFunc(s, odd) {
		return s
	}
	var b strings.Builder
	for s != "" {
		r, n := utf8.DecodeRuneInString(s)
		gap := len(s) - len(strings.TrimLeft(s, " \t\r\n\v\f\u2028\u2029"))
		switch {
		case gap > 0 && strings.ContainsFunc(s[:gap], isBreak):
			b.WriteByte(' ')
			n = gap
		case gap > 0:
			b.WriteString(s[:gap])
			n = gap
		case r >= 0x80 && r <= 0x9f:
			b.WriteRune(windows1252[r-0x80])
		default:
			b.WriteString(s[:n]) // as it is, valid or not
		}
		s = s[n:]
	}
	return strings.TrimSpace(b.String())
}

func isBreak(r rune) bool {
	return r >= '\t' && r <= '\r' || r == '\u2028' || r == '\u2029'
}

var utcOffset = regexp.MustCompile(`(?i)^(?:(?:GMT|UTC|Z)([+-]\d[\d:]*)?|([+-]\d[\d:]*))(?:\s+(\S.*))?$`)

// fixTimezone finds the IANA name in s. An offset before a name is dropped ("GMT+09:00 Asia/Seoul"). A bare offset of
// whole hours becomes a fixed zone: "GMT+03:00" is Etc/GMT-3, because these names count westward. It does not check
// that the zone exists. On failure, detail gives the reason.
func fixTimezone(s string) (name, detail string) {
	m := utcOffset.FindStringSubmatch(s)
	switch {
	case m == nil:
		return s, ""
	case m[3] != "":
		return m[3], ""
	}
	return fixedZone(s, m[1]+m[2])
}

// fixedZone returns the zone for an offset from UTC such as +3, +03:00, +0300 or +000000. An empty offset means UTC.
func fixedZone(s, offset string) (name, detail string) {
	if offset == "" {
		return "Etc/UTC", ""
	}
	digits := strings.ReplaceAll(offset[1:], ":", "")
	if len(digits)%2 == 1 {
		digits = "0" + digits
	}
	hours, _ := strconv.Atoi(digits[:2])
	rest := strings.Trim(digits[2:], "0")
	east := offset[0] == '+'
	switch {
	case len(digits) > 6 || rest != "" || east && hours > 14 || !east && hours > 12:
		return "", fmt.Sprintf("%q is an offset without a zone of its own; give an IANA name such as \"Asia/Kolkata\"",
			cut(s, 40))
	case hours == 0:
		return "Etc/UTC", ""
	case east:
		return fmt.Sprintf("Etc/GMT-%d", hours), ""
	}
	return fmt.Sprintf("Etc/GMT+%d", hours), ""
}
