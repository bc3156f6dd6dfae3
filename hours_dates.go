package shortline

import "time"

// This file holds the calendar arithmetic.

// hoursDay holds the properties of a day that rules match on.
type hoursDay struct {
	number           int // days since 1970-01-01
	year, month, day int
	week             int   // ISO 8601; 0 if no rule needs it
	weekday          uint8 // Monday is 0
	// numbers says which occurrence of its weekday in the month this day is. Bits 0 to 4 mean the first to the fifth,
	// and bits 5 to 9 the last to the fifth last.
	numbers uint16
}

// newHoursDay describes the day that is the given number of days after 1970-01-01.
func newHoursDay(number int, week bool) hoursDay {
	t := time.Unix(int64(number)*secondsPerDay, 0).UTC()
	year, month, day := t.Date()
	d := hoursDay{number: number, year: year, month: int(month), day: day, weekday: uint8(weekdayOf(number))}
	d.numbers = 1<<((day-1)/7) | 1<<(5+(daysIn(year, int(month))-day)/7)
	if week {
		_, d.week = t.ISOWeek()
	}
	return d
}

// hoursDate is a date of one year or of every year, which may be bound to a weekday or to Easter.
type hoursDate struct {
	year, month, day int   // year 0: every year; day 0: the month as a whole
	easter           bool  // month and day are not set
	weekday          uint8 // if nth is not 0
	nth              int   // the number of the weekday in the month, as in Su[-1]; 0 for none
	offset           int   // days to add to the result
}

// moves tells whether the date differs from year to year.
func (d *hoursDate) moves() bool { return d.easter || d.nth != 0 || d.offset != 0 }

// in returns the date in a year, in days since 1970-01-01. If d is a whole month, last selects its last day.
func (d *hoursDate) in(year int, last bool) int {
	switch {
	case d.easter:
		month, day := easter(year)
		return dayNumber(year, month, day) + d.offset
	case d.nth > 0:
		first := dayNumber(year, d.month, 1)
		return first + int(floorMod(int64(int(d.weekday)-weekdayOf(first)), 7)) + 7*(d.nth-1) + d.offset
	case d.nth < 0:
		end := dayNumber(year, d.month, daysIn(year, d.month))
		return end - int(floorMod(int64(weekdayOf(end)-int(d.weekday)), 7)) + 7*(d.nth+1) + d.offset
	case d.day == 0 && last:
		return dayNumber(year, d.month, daysIn(year, d.month))
	}
	return dayNumber(year, d.month, max(d.day, 1)) + d.offset
}

// matchesMoving tells whether a day lies in a range that may begin in the year before.
func matchesMoving(ends *[2]hoursDate, d *hoursDay) bool {
	from, to := &ends[0], &ends[1]
	for year := d.year - 1; year <= d.year+1; year++ {
		if from.year != 0 && from.year != year {
			continue
		}
		start, endYear := from.in(year, false), year
		if to.year != 0 {
			endYear = to.year
		}
		end := to.in(endYear, true)
		if end < start && to.year == 0 {
			end = to.in(year+1, true)
		}
		if start <= d.number && d.number <= end {
			return true
		}
	}
	return false
}

// easter returns the date of Easter Sunday in the Gregorian calendar, found by the age of the moon.
func easter(year int) (month, day int) {
	century, golden := year/100+1, year%19+1
	skipped := 3*century/4 - 12 // leap days that the Gregorian calendar leaves out
	epact := (11*golden + 20 + (8*century+5)/25 - 5 - skipped) % 30
	if epact < 0 {
		epact += 30
	}
	if epact == 25 && golden > 11 || epact == 24 {
		epact++
	}
	full := 44 - epact // the day of March on which the moon is full
	if full < 21 {
		full += 30
	}
	day = full + 7 - (5*year/4-skipped-10+full)%7 // the Sunday after it
	if day > 31 {
		return 4, day - 31
	}
	return 3, day
}

func dayNumber(year, month, day int) int {
	return int(time.Date(year, time.Month(month), day, 0, 0, 0, 0, time.UTC).Unix() / secondsPerDay)
}

func dateKey(year, month, day int) int { return year<<9 + month<<5 + day }

// daysIn returns the number of days of a month; year 0 stands for any year and is a leap year.
func daysIn(year, month int) int {
	switch {
	case month == 4 || month == 6 || month == 9 || month == 11:
		return 30
	case month != 2:
		return 31
	case year%4 == 0 && (year%100 != 0 || year%400 == 0):
		return 29
	}
	return 28
}
