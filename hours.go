package shortline

import "time"

// Hours is a parsed opening_hours value. It is immutable and safe to share.
//
// A moment is open, closed or unknown. OpenStreetMap's specification leaves some choices, and people do not always mean
// what it says. In those cases a value is read as follows:
//
//   - A time span belongs to the day on which it starts. "Fr 18:00-02:00" is open in the first two hours of Saturday,
//     even if a later rule says "Sa off" or gives Saturday other hours.
//   - A rule after ";" replaces what earlier rules say about the days it matches. A rule after "," adds to them. A rule
//     with times but no days also adds, if it follows one with days: "Mo-Fr 09:00-12:00; 14:00-18:00" has both shifts.
//   - An "off" rule without times empties its days. With times it removes only those times, also past midnight,
//     whichever day they belong to.
//   - The rule after "||" applies only to moments that the earlier rules call neither open nor unknown. If they say
//     "off" and it disagrees, the state is unknown. The next rule after ";" or "," is an ordinary rule again.
//   - A rule without times means the whole day, 00:00 to 24:00. A span whose ends are equal lasts 24 hours.
//   - An open end is unknown after the last certain time: "17:00+" is open until midnight, "17:00-23:00+" until 23:00.
//     It stays unknown until 10 hours after the written time. If that time is 22:00 or later, the limit is 8 hours. If
//     it is before 17:00, the limit is midnight. The rule's next span always ends it.
//   - A single time ("Su 10:00") or a repeated one ("10:00-16:00/90") says when something begins, not how long it
//     lasts. The state is then unknown for as long as after an open end, or until the last repetition.
//   - Date ranges include both ends, even if one of them is Easter.
//   - PH is a public holiday according to the Almanac. School holidays (SH) are never known. If the state depends on a
//     holiday that is not known, the state is unknown.
//   - "PH Mo-Fr" is a holiday that falls on Monday to Friday. But "Su PH" is read as people mean it: Sundays and
//     holidays.
//   - sunrise, sunset, dawn and dusk need an Almanac that is also a Sun. Without one, their span is unknown.
//   - "unknown", and a bare comment such as "by appointment", are unknown.
type Hours struct {
	text string
	// week is the weekly schedule, if the rules depend only on the weekday. It is never empty in that case.
	week  []hoursChange
	rules *hoursRules // nil if week is enough
	loose bool
}

const (
	minutesPerDay  = 24 * 60
	minutesPerWeek = 7 * minutesPerDay
	secondsPerDay  = 24 * 60 * 60
)

// String returns the text from which h was parsed, unchanged.
func (h *Hours) String() string { return h.text }

// Exact reports whether the text follows the syntax, or nearly so. If not, ParseHours accepted an informal spelling,
// such as 8-18 for 08:00-18:00.
func (h *Hours) Exact() bool { return !h.loose }

// OpenAt reports whether the store is open at t, which must be in the store's time zone. It assumes that no day is a
// holiday, so "PH off" has no effect. Use StateAt for holidays. OpenAt does not allocate.
func (h *Hours) OpenAt(t time.Time) bool { return h.StateAt(t, noHolidays{}) == Open }

// noHolidays is an Almanac without public or school holidays.
type noHolidays struct{}

func (noHolidays) Holiday(int, time.Month, int) (holiday, known bool) { return false, true }

// hoursChange is a minute of the week, counted from Monday 00:00, and the state from then on: minute<<2 | state.
type hoursChange uint16

func (c hoursChange) minute() int      { return int(c >> 2) }
func (c hoursChange) state() OpenState { return OpenState(c & 3) }

// weekIndex returns the index in h.week of the change that is in force at a minute of the week.
func (h *Hours) weekIndex(minute int) int {
	lo, hi := 0, len(h.week)
	for lo < hi {
		if mid := int(uint(lo+hi) >> 1); h.week[mid].minute() <= minute {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	if lo == 0 {
		lo = len(h.week) // the week before
	}
	return lo - 1
}

// compile replaces the rules with a weekly schedule, if they depend only on the weekday.
func (h *Hours) compile(rules *hoursRules) {
	h.rules = rules
	if !rules.weekly() {
		return
	}
	const monday = 4 // days after 1970-01-01, a Thursday
	v := newHoursView(monday, nil, rules)
	for day := range 7 {
		for minute := 0; minute < minutesPerDay; {
			state, until := rules.judge(&v, minute)
			if n := len(h.week); n == 0 || h.week[n-1].state() != state {
				h.week = append(h.week, hoursChange(day*minutesPerDay+minute)<<2|hoursChange(state))
			}
			minute = until
		}
		v.nextDay()
	}
	if n := len(h.week); n > 1 && h.week[0].state() == h.week[n-1].state() {
		h.week = h.week[1:] // the state does not change from Sunday to Monday
	}
	h.week = append([]hoursChange(nil), h.week...)
	h.rules = nil
}
