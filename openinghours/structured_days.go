package openinghours

import (
	"fmt"
	"slices"
	"strings"
)

// selector returns the days and dates that an object names, or else those of the enclosing value.
func (f fields) selector(on selector) (selector, error) {
	day := f.get(dayFields)
	if open, ok := f["open"].(map[string]any); ok && day == nil {
		day = newFields(open)["day"]
	}
	if day != nil {
		s, err := readDays(dayText(day))
		if err != nil {
			return on, err
		}
		on.days, on.holidays = s.days, s.holidays
	}
	from, _ := f.get([]string{"validfrom", "date"}).(string)
	through, _ := f.get([]string{"validthrough", "date"}).(string)
	if from == "" && through == "" {
		return on, nil
	}
	a, b := dateText(from), dateText(through)
	switch {
	case a == "":
		return on, fmt.Errorf("cannot read %s as a date: write it as 2030-12-24", quote(from))
	case a == b:
		on.dates = a
	case b == "":
		on.dates = a + "+"
	default:
		on.dates = a + "-" + b
	}
	if on.days == everyDay {
		on.days = 0
	}
	return on, nil
}

// dateText converts 2030-12-24, with or without a time, to 2030 Dec 24. It returns "" if text is not a date.
func dateText(text string) string {
	p := split(text[:min(len(text), len("2030-12-24"))])
	if t := tokenize(&p); len(t) == 2 && t[0].kind == kindDate {
		return writeDate(t[0].n)
	}
	return ""
}

// dayText returns the days of a value as text: "https://schema.org/Monday", ["Mo", "Tu"], or 0 to 7 with Sunday at both
// ends.
func dayText(v any) string {
	switch v := v.(type) {
	case string:
		return v[strings.LastIndexAny(v, "/#:")+1:]
	case float64:
		if v >= 0 && v <= 7 && v == float64(int(v)) {
			return dayCodes[(int(v)+6)%7]
		}
	case []any:
		all := make([]string, len(v))
		for i, v := range v {
			all[i] = dayText(v)
		}
		return strings.Join(all, ", ")
	}
	return fmt.Sprint(v)
}

// readDays reads days without hours.
func readDays(text string) (selector, error) {
	rules, err := readText(text + ": closed")
	if err != nil || len(rules) != 1 || !rules[0].hasDays() {
		return selector{}, fmt.Errorf("cannot read %s as a day: write it as Monday", quote(text))
	}
	return rules[0].selector, nil
}

type dayField struct {
	key string
	selector
}

// days returns the fields that are named after days. They are read together, because one name can reveal the language
// of the others.
func (f fields) days() ([]dayField, error) {
	var all []dayField
	for key := range f {
		if p := split(key); isDays(&p) {
			all = append(all, dayField{key: key})
		}
	}
	if len(all) == 0 {
		return nil, nil
	}
	slices.SortFunc(all, func(a, b dayField) int { return strings.Compare(a.key, b.key) })
	var text strings.Builder
	for _, d := range all {
		text.WriteString(d.key + " closed; ")
	}
	rules, err := readText(text.String())
	if err != nil {
		return nil, err
	}
	if len(rules) != len(all) {
		return nil, fmt.Errorf("cannot read %s as days: write them as Monday", quote(all[0].key))
	}
	for i := range all {
		all[i].selector = rules[i].selector
	}
	return all, nil
}

// isDays tells whether a text has days and nothing else.
func isDays(p *plain) bool {
	v, found := words(), false
	for i := 0; i < len(p.atoms); {
		m, n := v.match(p, i)
		if n == 0 || m.days == nil && m.kind != kindDays && m.kind != kindHoliday && m.kind != kindTo {
			return false
		}
		found = found || m.kind != kindTo
		i += n
	}
	return found
}
