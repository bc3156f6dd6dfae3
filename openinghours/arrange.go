package openinghours

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"
	"strings"
)

// resolve finds the minutes of all spans.
func resolve(rules []rule) error {
	var e evidence
	for _, r := range rules {
		for _, s := range r.spans {
			e.addSpan(s)
		}
	}
	for i := range rules {
		r, previous := &rules[i], 0
		for j, s := range r.spans {
			from, to, err := s.resolve(e, previous, j == len(r.spans)-1)
			if err != nil {
				return fmt.Errorf("%s%w", r.owner, err)
			}
			r.times = append(r.times, [2]int{from, to})
			previous = to
		}
		if r.settle(); r.overlaps() {
			return doubtf("%s%s has hours that overlap: write the hours of each day behind it",
				r.owner, quote(r.text))
		}
	}
	return nil
}

// overlaps reports whether a span begins before the previous one ends.
func (r *rule) overlaps() bool {
	for i := 1; i < len(r.times); i++ {
		if r.times[i][0] < r.times[i-1][1] {
			return true
		}
	}
	return false
}

// settle normalizes the hours: it sorts them, and marks a whole day as kindAllDay.
func (r *rule) settle() {
	slices.SortFunc(r.times, func(a, b [2]int) int { return cmp.Or(a[0]-b[0], a[1]-b[1]) })
	r.times = slices.Compact(r.times)
	if len(r.times) == 1 && r.times[0][0] == 0 && r.times[0][1] >= day-1 && r.times[0][1] <= day {
		r.state, r.times = kindAllDay, nil // many programs write this as 00:00-23:59
	}
}

// arrange sorts rules from Monday to Sunday, then holidays and dates, and merges neighbours with equal hours. Of two
// rules for the same day, the later one wins. So days that are closed all year come after a season's hours.
func arrange(rules []rule) ([]rule, error) {
	if slices.ContainsFunc(rules, func(r rule) bool { return r.isSeason() }) {
		for i := range rules {
			rules[i].always = rules[i].state == kindClosed && rules[i].dates == ""
		}
	}
	if overlap(rules) {
		var err error
		if rules, err = eachDay(rules); err != nil {
			return nil, err
		}
	}
	slices.SortStableFunc(rules, func(a, b rule) int { return a.place() - b.place() })
	merged := rules[:1]
	for _, r := range rules[1:] {
		last := &merged[len(merged)-1]
		if last.state == r.state && slices.Equal(last.times, r.times) && last.dates == r.dates && last.hasDays() {
			last.days |= r.days
			last.holidays = last.holidays || r.holidays
			continue
		}
		merged = append(merged, r)
	}
	return merged, nil
}

// isSeason tells whether r has hours for months or a range of dates, and not for single days.
func (r *rule) isSeason() bool {
	return r.dates != "" && r.state != kindClosed &&
		(strings.Contains(r.dates, "-") || !strings.ContainsAny(r.dates, "0123456789"))
}

// place returns r's sort key.
func (r *rule) place() int {
	switch {
	case r.state == kindAppointment:
		return 12
	case r.always:
		return 10
	case r.isSeason():
		return 9
	case r.dates != "":
		return 11
	case r.days == 0 && r.holidays:
		return 8
	}
	return bits.TrailingZeros(uint(r.days | 1<<7))
}

// holiday is the bit after those of the seven days.
const holiday = 1 << 7

// bits returns the days of the week and the holiday bit that a rule covers. It is 0 if the rule has dates, is closed in
// every season, or means "by appointment".
func (r *rule) bits() int {
	switch {
	case r.dates != "" || r.always || r.state == kindAppointment:
		return 0
	case !r.hasDays():
		return everyDay
	case r.holidays:
		return r.days | holiday
	}
	return r.days
}

// overlap reports whether two rules cover the same day of the week.
func overlap(rules []rule) bool {
	seen := 0
	for i, r := range rules {
		if seen&r.bits() != 0 || r.dates != "" && i > 0 && r.selector == rules[i-1].selector {
			return true
		}
		seen |= r.bits()
	}
	return false
}

// eachDay makes one rule for each day. If several rules cover a day, later times are added ("Mo-Fr 8-12, Mo-Do 14-17"),
// and anything else replaces the earlier rule ("daily 9-18, Sunday closed"). After ";", adding is ambiguous.
func eachDay(rules []rule) ([]rule, error) {
	var days [8]rule
	for _, r := range rules {
		for i := range days {
			bit := 1 << i
			if r.bits()&bit == 0 {
				continue
			}
			d := &days[i]
			same := d.selector == r.selector
			if d.take(r) && r.after == kindBreak && !same {
				d.selector = selector{days: bit & everyDay, holidays: bit == holiday}
				return nil, fmt.Errorf("%s can add to the hours before it or replace them: write all hours of a day "+
					"in one place, as in %s", quote(r.text), write([]rule{*d}))
			}
		}
	}
	arranged := make([]rule, 0, len(days)+len(rules))
	for i, d := range days {
		if d.state != 0 {
			d.selector = selector{days: 1 << i & everyDay, holidays: 1<<i == holiday}
			arranged = append(arranged, d)
		}
	}
	for _, r := range rules {
		if r.bits() != 0 {
			continue
		}
		same := func(o rule) bool { return r.dates != "" && o.selector == r.selector }
		if i := slices.IndexFunc(arranged, same); i >= 0 {
			arranged[i].take(r)
		} else {
			arranged = append(arranged, r)
		}
	}
	return arranged, nil
}

// take adds the times of o if they begin after those of r end. Otherwise it replaces r with o.
func (r *rule) take(o rule) (added bool) {
	if added = r.state == kindTime && o.state == kindTime && r.times[len(r.times)-1][1] <= o.times[0][0]; added {
		o.times = slices.Concat(r.times, o.times)
		o.settle()
	}
	*r = o
	return added
}
