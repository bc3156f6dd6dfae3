package edge

import (
	"encoding/binary"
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
	// changeHorizon is how far ahead responses show a store's next opening or closing.
	changeHorizon = 14 * 24 * time.Hour
	// changeAge is how long the result "no change within the horizon" is cached.
	changeAge = time.Hour
)

// schedule computes whether stores are open, and until when. Stores with the same hours, time zone and calendar share
// one. It caches the result.
type schedule struct {
	hours    *shortline.Hours
	loc      *time.Location
	calendar shortline.Almanac // nil if unknown or not needed
	told     atomic.Pointer[opening]
}

// newSchedule returns nil if the open state cannot be known: the store has no time zone and is not always open.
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

// readZones loads the time zone map for the first store without a zone. Loading takes a third of a second and would
// stall the feed, so it is done before the store is written.
func readZones(store *shortline.Store) { almanac.ZoneOf(store) }

// scheduleOf returns the schedule of one store, or nil if it is unknown.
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

// calendarOf returns what the hours need to know about a store's location: its holidays and, rarely, the sun times.
// Stores with the same key share a calendar. Sun times are shared within a few kilometres, where they differ by less
// than a minute.
func (s *schedule) calendarOf(store *shortline.Store) (calendar shortline.Almanac, key string) {
	calendar, key = almanac.Of(store)
	if !s.hours.AsksSun() {
		return calendar, key
	}
	lat, lng := math.Round(store.Lat*10)/10, math.Round(store.Lng*10)/10
	return almanac.WithSun(calendar, lat, lng, s.loc), fmt.Sprintf("%s %.1f %.1f", key, lat, lng)
}

// stateAt computes whether the stores are open at t, without the cache.
func (s *schedule) stateAt(t time.Time) shortline.OpenState {
	return s.hours.StateAt(t.In(s.loc), s.calendar)
}

// usuallyOpen reports whether the stores are open in the middle of an hour of the week. One of the next three weeks is
// enough, because two may have a holiday. The hour is in the time zone of now. The result is nil if unknown.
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

// opening is a schedule's state from one change to the next, as responses show it.
type opening struct {
	from, until       int64 // seconds since 1970
	state             shortline.OpenState
	opensAt, closesAt time.Time // zero: none, or not known
	// These are the JSON values of open, opens_at and closes_at. all is the whole text after the name "open".
	open, opens, closes, all string
}

// unknownOpening is the opening of a store with an unknown schedule.
var unknownOpening = newOpening(shortline.OpenUnknown, time.Time{}, time.Time{})

// opening returns the current opening.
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

// openingAt computes the opening at any time, without the cache.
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
	if far := t.Add(changeHorizon); ok && at.After(far) { // hide the change until it is within the horizon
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

// appendInstant writes a time with its own offset, or null for the zero time.
func appendInstant(b []byte, t time.Time) []byte {
	if t.IsZero() {
		return append(b, "null"...)
	}
	return append(t.AppendFormat(append(b, '"'), time.RFC3339), '"')
}

// internAttrs returns a store's attributes for searches. Stores with equal attributes share them.
func (s *state) internAttrs(store *shortline.Store) *attrs {
	zone, _ := almanac.ZoneOf(store)
	key := binary.LittleEndian.AppendUint64(make([]byte, 0, 256), math.Float64bits(store.ServiceS))
	for _, texts := range [...][]string{{store.Brand, store.Hours, zone}, store.Tags} {
		for _, text := range texts {
			key = append(append(key, text...), 0)
		}
	}
	a := s.attrs[string(key)]
	if a == nil {
		a = s.newAttrs(store, zone, nil, "")
		s.attrs[string(key)] = a
	}
	if a.schedule == nil || !a.schedule.hours.AsksAlmanac() {
		return a
	}
	calendar, where := a.schedule.calendarOf(store)
	if calendar == nil {
		return a
	}
	key = append(append(key, 1), where...)
	if a = s.attrs[string(key)]; a == nil {
		a = s.newAttrs(store, zone, calendar, where)
		s.attrs[string(key)] = a
	}
	return a
}

func (s *state) newAttrs(store *shortline.Store, zone string, calendar shortline.Almanac, where string) *attrs {
	// The texts are copied, or they would keep the store's whole JSON in memory.
	a := &attrs{brand: strings.Clone(strings.ToLower(store.Brand)), serviceS: store.ServiceS,
		schedule: s.internSchedule(store.Hours, zone, calendar, where)}
	for _, tag := range store.Tags {
		a.tags = append(a.tags, strings.Clone(tag))
	}
	if loc, err := shortline.LoadTimezone(zone); err == nil {
		a.loc = loc
	}
	return a
}

// internHours returns nil for hours that are not known.
func (s *state) internHours(text string) *shortline.Hours {
	hours, ok := s.hours[text]
	if !ok {
		text = strings.Clone(text)
		if parsed, err := shortline.ParseHours(text); err == nil && text != "" {
			hours = parsed
		}
		s.hours[text] = hours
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
