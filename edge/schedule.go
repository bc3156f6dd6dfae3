package edge

import (
	"fmt"
	"math"
	"strings"
	"sync/atomic"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/almanac"
	"github.com/shortline/shortline/insight"
)

const (
	// changeHorizon is how far ahead answers tell when a store opens or closes.
	changeHorizon = 14 * 24 * time.Hour
	// changeAge is for how long it is remembered that nothing changes within the horizon.
	changeAge = time.Hour
)

// schedule tells whether stores of the same hours, time zone and calendar are open, and till when. It remembers the answers.
type schedule struct {
	hours    *shortline.Hours
	loc      *time.Location
	calendar shortline.Almanac // nil: nothing is known, or asked
	told     atomic.Pointer[opening]
}

// newSchedule returns nil where it cannot be told whether a store is open: without a time zone, unless it is always open.
func newSchedule(hours *shortline.Hours, zone string, calendar shortline.Almanac) *schedule {
	loc, err := shortline.LoadTimezone(zone)
	if err != nil {
		if hours.String() != "24/7" {
			return nil
		}
		loc = time.UTC
	}
	return &schedule{hours: hours, loc: loc, calendar: calendar}
}

// readZones has the map of time zones read for the first store that gives no zone. That takes a third of a second, in which
// memory would take over no change, so it is done before the store is written.
func readZones(store *shortline.Store) { almanac.ZoneOf(store) }

// scheduleOf is the schedule of one store, nil where it is not known.
func scheduleOf(store *shortline.Store) *schedule {
	hours, err := shortline.ParseHours(store.Hours)
	if err != nil || store.Hours == "" {
		return nil
	}
	zone, _ := almanac.ZoneOf(store)
	s := newSchedule(hours, zone, nil)
	if s != nil && hours.AsksAlmanac() {
		s.calendar, _ = s.calendarOf(store)
	}
	return s
}

// calendarOf is what the hours ask about the place of a store: its holidays, and for few the sun. Stores with the same key
// share it, and those that ask for the sun within some kilometres, which is less than a minute.
func (s *schedule) calendarOf(store *shortline.Store) (calendar shortline.Almanac, key string) {
	calendar, key = almanac.Of(store)
	if !s.hours.AsksSun() {
		return calendar, key
	}
	lat, lng := math.Round(store.Lat*10)/10, math.Round(store.Lng*10)/10
	return almanac.WithSun(calendar, lat, lng, s.loc), fmt.Sprintf("%s %.1f %.1f", key, lat, lng)
}

// stateAt tells whether the stores are open at a time, worked out anew.
func (s *schedule) stateAt(t time.Time) shortline.OpenState {
	return s.hours.StateAt(t.In(s.loc), s.calendar)
}

// usuallyOpen tells whether the stores are open in the middle of an hour of the week: in one of the next three at least, for two may be holidays. now has
// the clock that the hour is of. nil: not known.
func (s *schedule) usuallyOpen(slot insight.Slot, now time.Time) *bool {
	if s == nil {
		return nil
	}
	year, month, day := now.Date()
	ahead := (slot.Day() - insight.SlotAt(now, now.Location()).Day() + 7) % 7
	for week := range 3 {
		switch s.stateAt(time.Date(year, month, day+ahead+7*week, slot.Hour(), 30, 0, 0, now.Location())) {
		case shortline.Open:
			return ptr(true)
		case shortline.OpenUnknown:
			return nil
		}
	}
	return ptr(false)
}

// opening is what answers say of a schedule from one change to the next.
type opening struct {
	from, until       int64 // seconds since 1970
	state             shortline.OpenState
	opensAt, closesAt time.Time // zero: none, or not known
	// The values of the members open, opens_at and closes_at, and all that follows the name of the first one.
	open, opens, closes, all string
}

// unknownOpening is that of a store whose schedule is not known.
var unknownOpening = newOpening(shortline.OpenUnknown, time.Time{}, time.Time{})

// opening returns what answers say now.
func (s *schedule) opening(now time.Time) *opening {
	if s == nil {
		return unknownOpening
	}
	unix := now.Unix()
	if o := s.told.Load(); o != nil && o.from <= unix && unix < o.until {
		return o
	}
	o := s.openingAt(now)
	s.told.Store(o)
	return o
}

// openingAt is opening for any time, worked out anew.
func (s *schedule) openingAt(t time.Time) *opening {
	if s == nil {
		return unknownOpening
	}
	t = t.In(s.loc)
	state := s.stateAt(t)
	at, to, ok := s.hours.NextChange(t, s.calendar, changeHorizon+changeAge)
	until := t.Add(changeAge)
	if ok {
		until = at
	}
	if far := t.Add(changeHorizon); ok && at.After(far) { // until then nothing is told of it
		until, ok = at.Add(-changeHorizon), false
	}
	var opensAt, closesAt time.Time
	switch {
	case ok && state == shortline.Open && to == shortline.Closed:
		closesAt = at
	case ok && state == shortline.Closed && to == shortline.Open:
		opensAt = at
	}
	o := newOpening(state, opensAt, closesAt)
	o.from, o.until = t.Unix(), until.Unix()
	return o
}

func newOpening(state shortline.OpenState, opensAt, closesAt time.Time) *opening {
	o := &opening{state: state, opensAt: opensAt, closesAt: closesAt}
	open := map[shortline.OpenState]string{shortline.Open: "true", shortline.Closed: "false"}[state]
	if open == "" {
		open = "null"
	}
	var ends [3]int
	b := append(make([]byte, 0, 80), open...)
	ends[0] = len(b)
	b = appendInstant(append(b, textOpensAt...), opensAt)
	ends[1] = len(b)
	b = appendInstant(append(b, textClosesAt...), closesAt)
	ends[2] = len(b)
	o.all = string(b)
	o.open, o.opens, o.closes = o.all[:ends[0]], o.all[ends[0]+len(textOpensAt):ends[1]],
		o.all[ends[1]+len(textClosesAt):]
	return o
}

const (
	textOpensAt  = `,"opens_at":`
	textClosesAt = `,"closes_at":`
)

// appendInstant writes a time with its own offset, null for none.
func appendInstant(b []byte, t time.Time) []byte {
	if t.IsZero() {
		return append(b, "null"...)
	}
	return append(t.AppendFormat(append(b, '"'), time.RFC3339), '"')
}

// internAttrs returns what is kept of a store for searches. Stores that are alike share it.
func (s *state) internAttrs(store *shortline.Store) *attrs {
	zone, _ := almanac.ZoneOf(store)
	key := fmt.Sprintf("%s\x00%s\x00%s\x00%v\x00%s",
		store.Brand, store.Hours, zone, store.ServiceS, strings.Join(store.Tags, "\x00"))
	a := s.attrs[key]
	if a == nil {
		a = s.newAttrs(store, zone, nil, "")
		s.attrs[key] = a
	}
	if a.schedule == nil || !a.schedule.hours.AsksAlmanac() {
		return a
	}
	calendar, where := a.schedule.calendarOf(store)
	if calendar == nil {
		return a
	}
	key += "\x01" + where
	if a = s.attrs[key]; a == nil {
		a = s.newAttrs(store, zone, calendar, where)
		s.attrs[key] = a
	}
	return a
}

func (s *state) newAttrs(store *shortline.Store, zone string, calendar shortline.Almanac, where string) *attrs {
	a := &attrs{brand: strings.ToLower(store.Brand), tags: store.Tags, serviceS: store.ServiceS,
		schedule: s.internSchedule(store.Hours, zone, calendar, where)}
	if loc, err := shortline.LoadTimezone(zone); err == nil {
		a.loc = loc
	}
	return a
}

// internHours returns nil for hours that are not known.
func (s *state) internHours(text string) *shortline.Hours {
	hours, ok := s.hours[text]
	if !ok {
		if parsed, err := shortline.ParseHours(text); err == nil && text != "" {
			hours = parsed
		}
		s.hours[strings.Clone(text)] = hours
	}
	return hours
}

// internSchedule is newSchedule for hours as text. where names the calendar.
func (s *state) internSchedule(text, zone string, calendar shortline.Almanac, where string) *schedule {
	key := text + "\x00" + zone + "\x00" + where
	sc, ok := s.schedules[key]
	if !ok {
		if hours := s.internHours(text); hours != nil {
			sc = newSchedule(hours, zone, calendar)
		}
		s.schedules[key] = sc
	}
	return sc
}
