package storefile

import (
	"strings"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/almanac"
	"github.com/shortline/shortline/openinghours"
)

// memo caches parsed hours and time zones, which repeat from row to row. It is emptied when it is full. A nil memo
// caches nothing.
type memo struct {
	hours map[string]reading
	weeks map[[7]string]reading
	zones map[string]reading
}

type reading struct{ value, detail string }

const maxMemo = 1000

func (m *memo) readHours(text string) (hours, detail string) {
	if m == nil {
		m = &memo{}
	}
	return remembered(&m.hours, text, func() (string, string) { return checkedHours(openinghours.Read(text)) })
}

func (m *memo) readWeek(week [7]string) (hours, detail string) {
	if m == nil {
		m = &memo{}
	}
	return remembered(&m.weeks, week, func() (string, string) { return checkedHours(openinghours.Week(week)) })
}

func (m *memo) readTimezone(text string) (zone, detail string) {
	if m == nil {
		m = &memo{}
	}
	return remembered(&m.zones, text, func() (string, string) { return findTimezone(text) })
}

func remembered[K comparable](in *map[K]reading, key K, read func() (string, string)) (value, detail string) {
	if r, ok := (*in)[key]; ok {
		return r.value, r.detail
	}
	value, detail = read()
	if *in == nil || len(*in) >= maxMemo {
		*in = map[K]reading{}
	}
	(*in)[key] = reading{value, detail}
	return value, detail
}

// checkedHours checks that parsed hours can be stored.
func checkedHours(hours string, err error) (string, string) {
	if err == nil && hours != "" {
		probe := shortline.Store{ID: "x", Name: "x", Hours: hours}
		err = probe.Validate()
	}
	if err != nil {
		return "", strings.TrimPrefix(err.Error(), "hours: ")
	}
	return hours, ""
}

// findTimezone gives the IANA name of a time zone that can be loaded.
func findTimezone(text string) (zone, detail string) {
	if text == "" {
		return "", ""
	}
	if zone, detail = fixTimezone(text); detail == "" {
		_, err := shortline.LoadTimezone(zone)
		if err == nil {
			return zone, ""
		}
		detail = err.Error()
	}
	if zone, ok := almanac.ZoneNamed(text); ok && zone != "" {
		return zone, ""
	}
	return "", detail
}
