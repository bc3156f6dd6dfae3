package almanac

import (
	"strconv"
	"strings"
	"time"
)

// Calendars cover these years. Laws change, so holidays of earlier and later years are unknown.
const (
	firstYear = 2024
	lastYear  = 2040
)

// calendar has the public holidays of a country or a region.
type calendar struct {
	holidays, doubts [lastYear - firstYear + 1]days
}

// days has a bit for each day of a year.
type days [6]uint64

func (d *days) set(yearDay int)      { d[yearDay/64] |= 1 << (yearDay % 64) }
func (d *days) clear(yearDay int)    { d[yearDay/64] &^= 1 << (yearDay % 64) }
func (d *days) has(yearDay int) bool { return d[yearDay/64]>>(yearDay%64)&1 != 0 }

// Holiday implements [shortline.Almanac].
func (c *calendar) Holiday(year int, month time.Month, day int) (holiday, known bool) {
	if year < firstYear || year > lastYear || month < 1 || month > 12 || day < 1 || day > 31 {
		return false, false
	}
	yearDay := dayOfYear(year, month, day)
	if c.holidays[year-firstYear].has(yearDay) {
		return true, true
	}
	return false, !c.doubts[year-firstYear].has(yearDay)
}

var daysBefore = [12]int{0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334}

// dayOfYear counts from 0.
func dayOfYear(year int, month time.Month, day int) int {
	n := daysBefore[month-1] + day - 1
	if month > time.February && year%4 == 0 { // the century rule affects no covered year
		n++
	}
	return n
}

// add enters the days of a rule. Later rules override earlier ones. It returns false if the rule cannot be parsed.
// holidays.txt describes the syntax.
func (c *calendar) add(rule string) bool {
	rule, doubt := strings.CutPrefix(rule, "?")
	rule, not := strings.CutPrefix(rule, "-")
	rule, years, _ := strings.Cut(rule, "@")
	rule, weekdays, _ := strings.Cut(rule, "/")
	for year := firstYear; year <= lastYear; year++ {
		if in, ok := inYears(years, year); !ok {
			return false
		} else if !in {
			continue
		}
		holidays, doubts := &c.holidays[year-firstYear], &c.doubts[year-firstYear]
		if rule == "year" {
			*holidays, *doubts = days{}, unknownYear
			continue
		}
		day, ok := ruleDay(rule, year)
		if !ok {
			return false
		}
		if weekdays != "" && !strings.Contains(weekdays, weekdayNames[day.Weekday()]) {
			continue
		}
		holidays.clear(day.YearDay() - 1)
		doubts.clear(day.YearDay() - 1)
		if doubt {
			doubts.set(day.YearDay() - 1)
		} else if !not {
			holidays.set(day.YearDay() - 1)
		}
	}
	return true
}

var unknownYear = days{^uint64(0), ^uint64(0), ^uint64(0), ^uint64(0), ^uint64(0), ^uint64(0)}

var weekdayNames = [7]string{"su", "mo", "tu", "we", "th", "fr", "sa"}

// ruleDay is the day of a rule without its conditions.
func ruleDay(rule string, year int) (day time.Time, ok bool) {
	for name, easter := range map[string]func(int) time.Time{"easter": easter, "orthodox": orthodoxEaster} {
		if offset, ok := strings.CutPrefix(rule, name); ok {
			days := 0
			if offset != "" {
				var err error
				if days, err = strconv.Atoi(offset); err != nil {
					return time.Time{}, false
				}
			}
			return easter(year).AddDate(0, 0, days), true
		}
	}
	weekday, date, from := strings.Cut(rule, ":")
	if !from {
		date = rule
	}
	day, err := time.Parse("2006-01-02", strconv.Itoa(year)+"-"+date)
	if err != nil {
		return time.Time{}, false
	}
	for from && weekdayNames[day.Weekday()] != weekday {
		day = day.AddDate(0, 0, 1)
	}
	return day, true
}

// inYears reads "2024,2026-2028,2030-" and "even".
func inYears(years string, year int) (in, ok bool) {
	switch years {
	case "":
		return true, true
	case "even":
		return year%2 == 0, true
	}
	for part := range strings.SplitSeq(years, ",") {
		from, to, isRange := strings.Cut(part, "-")
		first, last := firstYear, lastYear
		var err error
		if from != "" {
			if first, err = strconv.Atoi(from); err != nil {
				return false, false
			}
		}
		if !isRange {
			last = first
		} else if to != "" {
			if last, err = strconv.Atoi(to); err != nil {
				return false, false
			}
		}
		in = in || first <= year && year <= last
	}
	return in, true
}

// easter is Easter Sunday of the Gregorian calendar, by the method of Meeus, Jones and Butcher.
func easter(year int) time.Time {
	a, b, c := year%19, year/100, year%100
	h := (19*a + b - b/4 - (b-(b+8)/25+1)/3 + 15) % 30
	l := (32 + 2*(b%4) + 2*(c/4) - h - c%4) % 7
	m := (a + 11*h + 22*l) / 451
	n := h + l - 7*m + 114
	return time.Date(year, time.Month(n/31), n%31+1, 0, 0, 0, 0, time.UTC)
}

// orthodoxEaster returns the Julian Easter Sunday as a Gregorian date. The Gregorian calendar is 13 days ahead until
// 2099.
func orthodoxEaster(year int) time.Time {
	d := (19*(year%19) + 15) % 30
	e := (2*(year%4) + 4*(year%7) - d + 34) % 7
	n := d + e + 114
	return time.Date(year, time.Month(n/31), n%31+1+13, 0, 0, 0, 0, time.UTC)
}
