package edge

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/insight"
)

// shortWaitS is the limit of "tell me when it is under 5 minutes".
const shortWaitS = 5 * 60

// lineWords is a store's line in a customer's words. Every text but Wait may be empty.
type lineWords struct {
	Label, Wait, Range, Source, Late, Opening string
	// Reported says that the wait rests on a report. Short adds that it is under shortWaitS and ends before closing.
	Reported, Short bool
}

// words describes the line. now is in the store's time zone.
func (sh *shop) words(p phrases, now time.Time) lineWords {
	a, q := sh.record.attrs, sh.slot.live()
	l := sh.slot.line(a, q, sh.slot.opening(a, now), now)
	w := lineWords{Opening: openingWords(p, l.opening, now)}
	if l.opening.state == shortline.Closed {
		w.Wait = p.Say("shop.closed")
		return w
	}
	w.Label, w.Wait, w.Source = p.Say("shop.wait"), p.Say("shop.unknown"), p.Say("shop.no_report")
	if !l.known() {
		return w
	}
	w.Wait, w.Range = waitWords(p, &l)
	w.Reported = l.Basis != insight.UsualAlone
	w.Short = w.Reported && !l.late && l.waitS < shortWaitS
	switch {
	case !w.Reported:
		w.Label = p.Say("shop.usual")
	case q.waitS > 0:
		w.Source = p.Say("shop.reported", "time", p.when(q.updatedAt(), now))
	default:
		w.Source = p.Say("shop.counted", "n", strconv.Itoa(q.length()), "time", p.when(q.updatedAt(), now))
	}
	if l.late {
		w.Late = p.Say("shop.late")
	}
	return w
}

// Summary is the line in one sentence, for the preview of a link. It names the report's time, as previews are cached.
func (w lineWords) Summary() string {
	return joinFilled(" · ", joinFilled(": ", w.Label, w.Wait), w.Source, w.Late, w.Opening)
}

// waitWords describes the wait. It says "no wait" only if nine of ten waits are shorter than roundS.
func waitWords(p phrases, l *line) (wait, span string) {
	lowS, highS := l.bounds()
	low, high := lowS/60, (highS+59)/60
	switch {
	case highS < roundS:
		return p.Say("shop.no_wait"), ""
	case l.waitS < roundS:
		return p.Say("shop.up_to", "wait", p.minutes(high)), ""
	case low < high:
		span = p.Say("shop.range", "low", strconv.Itoa(low), "high", strconv.Itoa(high))
	}
	return p.Say("shop.about", "wait", p.minutes(max(1, (l.waitS+30)/60))), span
}

func openingWords(p phrases, o *opening, now time.Time) string {
	switch {
	case !o.opensAt.IsZero():
		return p.Say("shop.opens", "time", p.when(o.opensAt, now))
	case !o.closesAt.IsZero():
		return p.Say("shop.open_until", "time", p.when(o.closesAt, now))
	case o.state == shortline.Open:
		return p.Say("shop.open")
	}
	return ""
}

// usualDay is the chart of today's usual waits.
type usualDay struct {
	Title, Summary string
	Hours          []usualHour // from the first hour that is known to the last
}

type usualHour struct {
	Hour    int
	Wait    string // empty if the store is closed then, or has never reported
	Percent int    // the height of the bar
	Now     bool
}

// usualDay returns the chart for the day of now, which is in the store's time zone.
func (sh *shop) usualDay(p phrases, now time.Time) usualDay {
	a, habit := sh.record.attrs, sh.slot.usual()
	at := func(hour, minute int) time.Time {
		return time.Date(now.Year(), now.Month(), now.Day(), hour, minute, 0, 0, now.Location())
	}
	var hours [24]usualHour
	var waits [24]float64
	first, last := len(hours), -1
	for h := range hours {
		hours[h] = usualHour{Hour: h, Now: h == now.Hour()}
		length, seen := habit.Usual(insight.SlotAt(at(h, 30), now.Location()))
		if !seen || a.schedule != nil && a.schedule.stateAt(at(h, 30)) == shortline.Closed {
			continue
		}
		waits[h] = length * sh.slot.live().serviceS(a)
		hours[h].Wait = p.minutes(int(math.Round(waits[h] / 60)))
		first, last = min(first, h), h
	}
	day := usualDay{Title: p.Say("shop.day", "day", p.weekday(now)), Summary: p.Say("shop.no_day")}
	if last < 0 {
		return day
	}
	longest := slices.Max(waits[:])
	for h := range hours {
		hours[h].Percent = max(3, int(100*waits[h]/max(longest, shortWaitS))) // short waits make short bars
	}
	busiest := max(first, slices.Index(waits[:], longest))
	day.Summary = p.Say("shop.busiest", "wait", hours[busiest].Wait, "time", p.when(at(busiest, 0), now))
	day.Hours = hours[first : last+1]
	return day
}

// joinFilled joins the parts that are not empty.
func joinFilled(separator string, parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), separator)
}
