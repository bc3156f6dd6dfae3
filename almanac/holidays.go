package almanac

import (
	_ "embed"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"unicode"

	"github.com/shortline/shortline"
)

//go:embed holidays.txt
var holidaysText string

// country holds a country's holidays.
type country struct {
	rules     []string
	calendar  *calendar // used if the region is unknown
	regions   []region
	names     map[string]int // regions by folded code or name
	towns     map[string]int // regions by the folded names of some towns
	postcodes map[string]int // regions by postcode prefix
}

type region struct {
	code     string // such as DE-BY
	rules    []string
	calendar *calendar
}

// Of returns the holidays at a store: those of its country, and those of its region if the address identifies one.
// Stores with the same key share a calendar. The calendar is nil if nothing is known.
//
// The country comes from the address, or else from the coordinates. The region comes from the address's state, or else
// its postcode or a large town. Without a region, a day that is a holiday only in some regions counts as unknown.
func Of(s *shortline.Store) (calendar shortline.Almanac, key string) {
	var address shortline.Address
	if s.Address != nil {
		address = *s.Address
	}
	code := CountryNamed(address.Country)
	if code == "" {
		code = Country(s.Lat, s.Lng)
	}
	c := holidays()[code]
	if c == nil {
		return nil, ""
	}
	if i := c.regionOf(&address); i >= 0 {
		return c.regions[i].calendar, c.regions[i].code
	}
	return c.calendar, code
}

// regionOf finds the region that an address names, or -1. A part of a region, such as a town with its own holidays,
// takes precedence over the region.
func (c *country) regionOf(a *shortline.Address) int {
	if len(c.regions) == 0 {
		return -1
	}
	place := c.placeOf(a)
	if state, ok := c.names[fold(a.State)]; ok && a.State != "" {
		if place < 0 || !strings.HasPrefix(c.regions[place].code, c.regions[state].code) {
			return state
		}
	}
	return place
}

// placeOf finds the region of a postcode, else of a town, or -1.
func (c *country) placeOf(a *shortline.Address) int {
	postcode := strings.ToUpper(strings.ReplaceAll(a.Postcode, " ", ""))
	if prefix, rest, ok := strings.Cut(postcode, "-"); ok && strings.Trim(prefix, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") == "" {
		postcode = rest // D-10115
	}
	for end := min(len(postcode), longestStart); end > 0; end-- {
		if i, ok := c.postcodes[postcode[:end]]; ok {
			return i
		}
	}
	if i, ok := c.towns[fold(a.City)]; ok {
		return i
	}
	return -1
}

// longestStart is the length of the longest postcode prefix in holidays.txt.
const longestStart = 5

// holidays has the countries of holidays.txt by their codes.
var holidays = sync.OnceValue(func() map[string]*country { return readHolidays(holidaysText) })

func readHolidays(text string) map[string]*country {
	all := map[string]*country{}
	for _, entry := range entries(text) {
		head, rest, _ := strings.Cut(entry, "|")
		rules, postcodes, _ := strings.Cut(rest, "|")
		code, names, _ := strings.Cut(strings.TrimSpace(head), " ")
		if len(code) == 2 {
			all[code] = &country{
				rules: strings.Fields(rules),
				names: map[string]int{}, towns: map[string]int{}, postcodes: map[string]int{},
			}
			continue
		}
		c := all[code[:2]]
		c.addRegion(region{code: code, rules: strings.Fields(rules)}, names, postcodes)
	}
	for _, c := range all {
		c.calculate()
	}
	for code, owned := range territories { // Guadeloupe is a region of France with its own country code.
		for territory := range strings.FieldsSeq(owned) {
			if c := all[code]; c != nil && all[territory] == nil {
				if i, ok := c.names[strings.ToLower(territory)]; ok {
					all[territory] = &country{calendar: c.regions[i].calendar}
				}
			}
		}
	}
	return all
}

func (c *country) addRegion(r region, names, postcodes string) {
	i := len(c.regions)
	c.regions = append(c.regions, r)
	c.names[fold(r.code)], c.names[fold(r.code[3:])] = i, i
	for name := range strings.SplitSeq(names, ";") {
		if town, ok := strings.CutPrefix(strings.TrimSpace(name), "@"); ok {
			c.towns[fold(town)] = i
		} else if name = fold(name); name != "" {
			c.names[name] = i
		}
	}
	for _, start := range strings.Fields(postcodes) {
		first, last, isRange := strings.Cut(start, "-")
		c.postcodes[first] = i
		for isRange && first != last {
			n, _ := strconv.Atoi(first)
			first = fmt.Sprintf("%0*d", len(last), n+1)
			c.postcodes[first] = i
		}
	}
}

// entries joins continuation lines, and drops comments and empty lines.
func entries(text string) []string {
	var all []string
	for line := range strings.Lines(text) {
		switch line = strings.TrimRightFunc(line, unicode.IsSpace); {
		case line == "" || line[0] == '#':
		case line[0] == ' ':
			all[len(all)-1] += line
		default:
			all = append(all, line)
		}
	}
	return all
}

// calculate builds the calendars. For an unknown region, a day is a holiday if all regions have it, and is in doubt if
// only some do.
func (c *country) calculate() {
	c.calendar = newCalendar(c.rules)
	for i := range c.regions {
		r := &c.regions[i]
		r.calendar = newCalendar(c.rules, r.rules)
	}
	if len(c.regions) == 0 {
		return
	}
	for year := range c.calendar.holidays {
		for word := range c.calendar.holidays[year] {
			everywhere, somewhere := ^uint64(0), uint64(0)
			for _, r := range c.regions {
				everywhere &= r.calendar.holidays[year][word]
				somewhere |= r.calendar.holidays[year][word] | r.calendar.doubts[year][word]
			}
			c.calendar.holidays[year][word] = everywhere
			c.calendar.doubts[year][word] = somewhere
		}
	}
}

func newCalendar(lists ...[]string) *calendar {
	c := &calendar{}
	for _, rules := range lists {
		for _, rule := range rules {
			c.add(rule)
		}
	}
	return c
}
