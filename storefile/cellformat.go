package storefile

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// cellFormat is the part of a cell's number format that matters here. A workbook stores dates and times as numbers, and
// the leading zeros of an id or postcode may come from the format.
type cellFormat struct {
	date, time bool
	elapsed    bool   // hours may exceed 24
	digits     string // a pattern whose zeros the digits replace: "S-0000"; "" for none
}

// builtinFormat returns the built-in format with this id.
func builtinFormat(id int) cellFormat {
	switch {
	case id == 22:
		return cellFormat{date: true, time: true}
	case id >= 18 && id <= 21, id == 45, id == 47:
		return cellFormat{time: true}
	case id == 46:
		return cellFormat{time: true, elapsed: true}
	case id >= 14 && id <= 17, id >= 27 && id <= 36, id >= 50 && id <= 58:
		return cellFormat{date: true}
	}
	return cellFormat{}
}

var (
	formatElapsed = regexp.MustCompile(`(?i)\[(h+|m+|s+)\]`)
	formatQuoted  = regexp.MustCompile(`"[^"]*"|\\.|_.|\*.|\[[^\]]*\]`)
	formatDigits  = regexp.MustCompile(`^[A-Za-z0 /.-]*0{2,}$`)
)

// parseCellFormat reads a format such as "hh:mm" or "00000".
func parseCellFormat(code string) cellFormat {
	code, _, _ = strings.Cut(code, ";") // the rest is for negative numbers
	if formatElapsed.MatchString(code) {
		return cellFormat{time: true, elapsed: true}
	}
	bare := strings.ToLower(formatQuoted.ReplaceAllString(code, ""))
	if bare != "general" && strings.ContainsAny(bare, "ymdhs") {
		f := cellFormat{time: strings.ContainsAny(bare, "hs")}
		f.date = strings.ContainsAny(bare, "yd") || !f.time
		return f
	}
	digits := formatQuoted.ReplaceAllStringFunc(code, func(s string) string {
		switch s[0] {
		case '"':
			return s[1 : len(s)-1]
		case '\\':
			return s[1:]
		}
		return ""
	})
	if strings.Trim(bare, "0- /") == "" && formatDigits.MatchString(digits) && !strings.Contains(bare, ".") {
		return cellFormat{digits: digits}
	}
	return cellFormat{}
}

// show formats a cell's number as people see it, but with all its digits. since is the workbook's day 0, in days from
// 1899-12-30.
func (f cellFormat) show(number string, since int) string {
	n, err := strconv.ParseFloat(number, 64)
	if err != nil || math.IsInf(n, 0) || math.IsNaN(n) {
		return number
	}
	switch {
	case n >= 0 && n < maxExcelDay && (f.date || f.time):
		return f.showTime(n, since)
	case f.digits != "" && n >= 0 && n == math.Trunc(n) && n < 1e15:
		return overwrite(f.digits, strconv.FormatFloat(n, 'f', 0, 64))
	}
	if !strings.ContainsAny(number, ".eE") {
		return number
	}
	// Excel has 15 digits. Further digits in a file are binary rounding errors.
	n, _ = strconv.ParseFloat(strconv.FormatFloat(n, 'e', 14, 64), 64)
	return strconv.FormatFloat(n, 'f', -1, 64)
}

const maxExcelDay = 2_958_466 // the end of the year 9999

func (f cellFormat) showTime(n float64, since int) string {
	seconds := int(math.Round(n * 24 * 60 * 60))
	day, seconds := seconds/(24*60*60), seconds%(24*60*60)
	var date, clock string
	if f.date && (day > 0 || !f.time) {
		date = excelDate(day + since)
	}
	if f.time {
		hours := seconds / 3600
		if f.elapsed {
			hours += 24 * day
		}
		clock = fmt.Sprintf("%02d:%02d", hours, seconds/60%60)
		if s := seconds % 60; s != 0 {
			clock += fmt.Sprintf(":%02d", s)
		}
	}
	return strings.TrimSpace(date + " " + clock)
}

// overwrite replaces the pattern's zeros with the digits, from the right. Extra digits go at the front.
func overwrite(pattern, digits string) string {
	out := []byte(pattern)
	first := len(out)
	for i := len(out) - 1; i >= 0; i-- {
		if out[i] != '0' {
			continue
		}
		first = i
		if n := len(digits); n > 0 {
			out[i], digits = digits[n-1], digits[:n-1]
		}
	}
	return string(out[:first]) + digits + string(out[first:])
}

func excelDate(day int) string {
	return time.Date(1899, 12, 30+day, 0, 0, 0, 0, time.UTC).Format(time.DateOnly)
}
