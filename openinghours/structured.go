package openinghours

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// This file reads structured hours: schema.org's openingHours and openingHoursSpecification, objects with a key for
// each day, and lists of periods.

// These are field names, in lower case and without "_", "-" and spaces. The first one that an object has is used.
var (
	dayFields    = []string{"dayofweek", "openday", "weekday", "day", "days"}
	openFields   = []string{"opens", "opentime", "openingtime", "start", "starttime", "startlocaltime", "from", "open"}
	closeFields  = []string{"closes", "closetime", "closingtime", "end", "endtime", "endlocaltime", "to", "close"}
	closedFields = []string{"isclosed", "closed"}
	isOpenFields = []string{"isopen", "open", "enabled"}
	allDayFields = []string{"isopen24hours", "open24hours", "is24hours", "isallday", "allday"}
	periodFields = []string{
		"openinghoursspecification", "openinghours", "regularhours", "regularopeninghours", "businesshours", "periods",
		"weekdaytext", "weekdaydescriptions", "openintervals", "intervals", "timeperiods", "hours",
	}
	specialFields = []string{"specialopeninghoursspecification", "holidayhours", "specialhours"}
)

type fields map[string]any

func newFields(object map[string]any) fields {
	f := make(fields, len(object))
	for _, key := range slices.Sorted(maps.Keys(object)) {
		f[strings.ToLower(strings.NewReplacer("_", "", "-", "", " ", "").Replace(key))] = object[key]
	}
	return f
}

// get returns the first of the fields that is there and not null.
func (f fields) get(names []string) any {
	for _, name := range names {
		if v := f[name]; v != nil {
			return v
		}
	}
	return nil
}

func (f fields) is(names []string, want bool) bool {
	return slices.ContainsFunc(names, func(name string) bool { return f[name] == want })
}

// values gathers the rules of a value.
type values struct{ rules []rule }

func readValue(v any) ([]rule, error) {
	var r values
	if err := r.read(v, selector{}, 0); err != nil {
		return nil, err
	}
	if len(r.rules) == 0 && !empty(v) {
		return nil, errors.New("names no days and times: " + example)
	}
	return r.rules, nil
}

// empty tells whether a value says nothing.
func empty(v any) bool {
	switch v := v.(type) {
	case nil:
		return true
	case string:
		return strings.TrimSpace(v) == ""
	case []any:
		return !slices.ContainsFunc(v, func(v any) bool { return !empty(v) })
	case map[string]any:
		return empty(slices.Collect(maps.Values(v)))
	}
	return false
}

// read adds the rules of a value for the days in on. If on is empty, it uses the days that the value names.
func (r *values) read(v any, on selector, depth int) error {
	const deepest = 8
	if depth > deepest {
		return errors.New("has too many brackets within each other: " + example)
	}
	switch v := v.(type) {
	case nil:
		return nil
	case string:
		return r.text(v, on)
	case []any:
		return r.list(v, on, depth)
	case map[string]any:
		return r.object(newFields(v), on, depth)
	}
	if on.hasDays() && (v == false || v == 0.0) {
		return r.text("closed", on)
	}
	return fmt.Errorf("cannot read %s: %s", quote(fmt.Sprint(v)), example)
}

func (r *values) text(text string, on selector) error {
	if on.hasDays() && text == "0" {
		text = "closed"
	}
	if from, to, ok := strings.Cut(text, ","); ok && on.hasDays() && timeText(from) != "" && timeText(to) != "" {
		text = from + "-" + to // "9:00 AM,5:00 PM", as WP Store Locator keeps it
	}
	rules, err := readText(text)
	if err != nil {
		return err
	}
	for _, rule := range rules {
		if on.hasDays() {
			if rule.hasDays() {
				return fmt.Errorf("%s is among the hours of a day: write its times only", quote(text))
			}
			rule.selector = on
		}
		rule.after = kindLine
		r.rules = append(r.rules, rule)
	}
	return nil
}

// list reads [] as closed, ["09:00", "17:00"] as one span, and otherwise each part by itself.
func (r *values) list(list []any, on selector, depth int) error {
	if on.hasDays() && len(list) == 0 {
		return r.text("closed", on)
	}
	if on.hasDays() && len(list) == 2 && timeText(list[0]) != "" && timeText(list[1]) != "" {
		return r.span(list[0], list[1], on, false)
	}
	for _, v := range list {
		if err := r.read(v, on, depth+1); err != nil {
			return err
		}
	}
	return nil
}

func (r *values) object(f fields, on selector, depth int) error {
	on, err := f.selector(on)
	if err != nil {
		return err
	}
	from, to := f.get(openFields), f.get(closeFields)
	switch {
	case f.is(closedFields, true), f.is(isOpenFields, false):
		return r.text("closed", on)
	case f.is(allDayFields, true):
		return r.text("24h", on)
	case from != nil && from != true && to != nil:
		return r.span(from, to, on, f["opens"] != nil)
	case from != nil && on.days == 1<<6 && isMidnight(timeText(from)): // as Google Places writes 24/7
		return r.text("24/7", selector{})
	}
	found := len(r.rules)
	days, err := f.days()
	if err != nil {
		return err
	}
	for _, d := range days {
		if err := r.read(f[d.key], d.selector, depth+1); err != nil {
			return err
		}
	}
	if v := f.get(periodFields); v != nil && len(days) == 0 {
		if err := r.read(v, on, depth+1); err != nil {
			return err
		}
	}
	for _, name := range specialFields {
		if err := r.read(f[name], on, depth+1); err != nil {
			return err
		}
	}
	if len(r.rules) == found && f["dayofweek"] != nil {
		return r.text("closed", on) // schema.org: open only if "opens" is given
	}
	return nil
}

// span reads the two ends of a span. In schema.org, Google reads midnight to the same midnight as closed. Elsewhere it
// is ambiguous.
func (r *values) span(from, to any, on selector, schema bool) error {
	a, b := timeText(from), timeText(to)
	switch {
	case a == "" || b == "":
		return fmt.Errorf("cannot read %s and %s as times: write them as 09:00 and 17:00",
			quote(fmt.Sprint(from)), quote(fmt.Sprint(to)))
	case !isMidnight(a) || a != b:
		return r.text(a+"-"+b, on)
	case schema:
		return r.text("closed", on)
	}
	return doubtf("%s to %s can mean two things: write closed, or 00:00 to 24:00", a, b)
}

func isMidnight(text string) bool { return text != "" && strings.Trim(text, "0:") == "" }

// timeText returns a single time as text, or "" if it is none: "09:00", 9, {"hours": 9}, {"day": 1, "time": "0900"}.
func timeText(v any) string {
	switch v := v.(type) {
	case string:
		p := split(v)
		if t := tokenize(&p); len(t) == 2 && t[0].kind == kindTime {
			return v
		}
	case float64:
		if v >= 0 && v <= 24 && v == float64(int(v)) {
			return fmt.Sprintf("%02d:00", int(v))
		}
	case map[string]any:
		f := newFields(v)
		if f["time"] != nil {
			return timeText(f["time"])
		}
		hour, _ := f.get([]string{"hours", "hour"}).(float64) // programs omit zero fields
		minute, _ := f.get([]string{"minutes", "minute"}).(float64)
		if hour >= 0 && hour <= 24 && minute >= 0 && minute < 60 {
			return fmt.Sprintf("%02d:%02d", int(hour), int(minute))
		}
	}
	return ""
}
