package edge_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/shortline/shortline"
)

// opened are the members that tell whether a store is open, and till when.
type opened struct {
	Open     *bool   `json:"open"`
	OpensAt  *string `json:"opens_at"`
	ClosesAt *string `json:"closes_at"`
}

func (o opened) String() string {
	text, _ := json.Marshal(o)
	return string(text)
}

const always = `{"open":true,"opens_at":null,"closes_at":null}`

func opens(at string) string  { return `{"open":false,"opens_at":"` + at + `","closes_at":null}` }
func closes(at string) string { return `{"open":true,"opens_at":null,"closes_at":"` + at + `"}` }

// TestOpensAndCloses reads the same stores as the clock advances, in every way that shows their opening.
func TestOpensAndCloses(t *testing.T) {
	n := newTestNode(t)
	for i, s := range []shortline.Store{
		{ID: "london", Timezone: "Europe/London", Hours: "Mo-Fr 08:00-18:00"},
		{ID: "york", Timezone: "America/New_York", Hours: "Mo-Fr 08:00-18:00; Sa 10:00-02:00"},
		{ID: "always", Timezone: "Europe/London", Hours: "24/7"},
		{ID: "spring", Timezone: "Europe/London", Hours: "Mar-May 08:00-18:00"},
	} {
		s.Name, s.Lat, s.Lng = "Store", 10, 20+float64(i)/1000
		n.put(t, s)
	}
	for _, c := range []struct {
		after time.Duration // since Monday, 09:00 in London and 04:00 in New York
		want  [4]string
	}{
		{0, [4]string{closes("2026-11-23T18:00:00Z"), opens("2026-11-23T08:00:00-05:00"), always,
			`{"open":false,"opens_at":null,"closes_at":null}`}},
		{4*time.Hour - time.Second,
			[4]string{closes("2026-11-23T18:00:00Z"), opens("2026-11-23T08:00:00-05:00"), always}},
		{4 * time.Hour, [4]string{closes("2026-11-23T18:00:00Z"), closes("2026-11-23T18:00:00-05:00"), always}},
		{9 * time.Hour, [4]string{opens("2026-11-24T08:00:00Z"), closes("2026-11-23T18:00:00-05:00"), always}},
		{4*24*time.Hour + 15*time.Hour,
			[4]string{opens("2026-11-30T08:00:00Z"), opens("2026-11-28T10:00:00-05:00"), always}},
		{5*24*time.Hour + 15*time.Hour,
			[4]string{opens("2026-11-30T08:00:00Z"), closes("2026-11-29T02:00:00-05:00"), always}},
		{84 * 24 * time.Hour, [4]string{3: opens("2027-03-01T08:00:00Z")}},
	} {
		now := n.clock.Now()
		// Ask in advance with at=, then again at that time.
		for _, query := range []string{"&at=" + morning.Add(c.after).Format(time.RFC3339), ""} {
			if query != "" && morning.Add(c.after).Sub(now) > 14*24*time.Hour {
				continue
			}
			if query == "" {
				n.clock.advance(morning.Add(c.after).Sub(now))
			}
			for _, fields := range []string{"", "&fields=open,opens_at,closes_at,id"} {
				var got struct{ Stores []opened }
				n.get(t, "/v1/nearby?lat=10&lng=20"+query+fields).want(t, 200).json(t, &got)
				for i, want := range c.want {
					if want != "" && got.Stores[i].String() != want {
						t.Errorf("%v later%s%s: store %d has %s, want %s",
							c.after, query, fields, i, got.Stores[i], want)
					}
				}
			}
		}
		for i, id := range []string{"london", "york", "always", "spring"} {
			var got opened
			if n.get(t, "/v1/stores/"+id).json(t, &got); c.want[i] != "" && got.String() != c.want[i] {
				t.Errorf("%v later: %s has %s, want %s", c.after, id, got, c.want[i])
			}
		}
	}
}

// TestStoreAnswersGoStale checks that a store's ETag changes with its opening and with nothing else.
func TestStoreAnswersGoStale(t *testing.T) {
	n := newTestNode(t)
	const path = "/v1/stores/a"
	tag := n.put(t, shortline.Store{
		ID: "a", Name: "A", Lat: 10, Lng: 20, Timezone: "Europe/London", Hours: "Mo-Fr 08:00-18:00",
	}).header.Get("ETag")
	fresh := func(after time.Duration, status int) {
		t.Helper()
		n.clock.advance(after)
		tag = n.get(t, path, "If-None-Match: "+tag).want(t, status).header.Get("ETag")
	}
	fresh(0, 304)
	fresh(9*time.Hour-time.Second, 304)
	fresh(time.Second, 200)
	fresh(time.Hour, 304)
	fresh(13*time.Hour, 200)

	// A response can be sent back, including its time-dependent members.
	body := n.get(t, path).want(t, 200).body
	again := n.write(t, http.MethodPut, path, string(body)).want(t, 200)
	if again.header.Get("ETag") != tag || string(again.body) != string(body) {
		t.Errorf("sent back, %s %s became %s %s", tag, body, again.header.Get("ETag"), again.body)
	}
}

func TestPutReadsHours(t *testing.T) {
	n := newTestNode(t)
	put := func(hours string) reply {
		return n.write(t, http.MethodPut, "/v1/stores/a", `{"name":"A","lat":52.5,"lng":13.4,"hours":"`+hours+`"}`)
	}
	for _, c := range []struct{ hours, want string }{
		{"Mo-Fr 09:00-17:00", "Mo-Fr 09:00-17:00"},
		{"Monday - Friday 9am to 5pm", "Mo-Fr 09:00-17:00"},
		{"N/A", ""},
		{"", ""},
	} {
		var got shortline.Store
		rep := put(c.hours)
		if rep.json(t, &got); rep.status >= 300 || got.Hours != c.want {
			t.Errorf("%q: answers %d %s, want %q", c.hours, rep.status, rep.body, c.want)
		}
		if n.get(t, "/v1/stores/a").json(t, &got); got.Hours != c.want {
			t.Errorf("%q: stored is %q, want %q", c.hours, got.Hours, c.want)
		}
	}
	for _, hours := range []string{"whenever", "9:00-5:00", strings.Repeat("soon ", 300)} {
		p := put(hours).wantProblem(t, 422, "invalid-request")
		if len(p.fields()) != 1 || p.fields()[0] != "hours" {
			t.Errorf("%.20q: the faults are %v", hours, p.Errors)
		}
	}
}

// TestClockOfThePlace tests stores without a time zone, or with one that has no daylight saving rules.
func TestClockOfThePlace(t *testing.T) {
	n := newTestNode(t)
	const hours = `"hours":"Mo-Fr 08:00-18:00"`
	for _, c := range []struct{ name, body, zone, want string }{
		{"none", `"lat":40.7587,"lng":-73.9787`, "America/New_York", opens("2026-11-23T08:00:00-05:00")},
		{"an offset", `"lat":40.7587,"lng":-73.9787,"timezone":"EST"`, "America/New_York",
			opens("2026-11-23T08:00:00-05:00")},
		{"a Windows name", `"lat":40.7587,"lng":-73.9787,"timezone":"Eastern Standard Time"`, "America/New_York",
			opens("2026-11-23T08:00:00-05:00")},
		{"its own", `"lat":40.7587,"lng":-73.9787,"timezone":"Europe/Paris"`, "Europe/Paris",
			closes("2026-11-23T18:00:00+01:00")},
	} {
		t.Run(c.name, func(t *testing.T) {
			put := n.write(t, http.MethodPut, "/v1/stores/a", `{"name":"A",`+c.body+`,`+hours+`}`)
			var store shortline.Store
			var got opened
			rep := n.get(t, "/v1/stores/a").want(t, 200)
			rep.json(t, &store)
			rep.json(t, &got)
			if own := c.name == "its own"; store.Timezone != c.zone || store.TimezoneDerived == own ||
				got.String() != c.want || string(put.body) != string(rep.body) {
				t.Errorf("PUT answers %s, GET %s", put.body, rep.body)
			}
			var stats struct{ Timezone string }
			if n.get(t, "/v1/stores/a/stats").json(t, &stats); stats.Timezone != c.zone {
				t.Errorf("the stats are of the clock of %s", stats.Timezone)
			}
			// Send the response back with Berlin's coordinates. The store gets Berlin's time zone unless it has its
			// own.
			moved := strings.Replace(strings.Replace(string(rep.body), "40.7587", "52.52", 1), "-73.9787", "13.4", 1)
			n.write(t, http.MethodPut, "/v1/stores/a", moved).want(t, 200).json(t, &store)
			if want := map[bool]string{true: "Europe/Berlin",
				false: "Europe/Paris"}[c.name != "its own"]; store.Timezone != want {
				t.Errorf("moved to Berlin, its clock is that of %s", store.Timezone)
			}
		})
	}
}

// TestHolidays tests Thanksgiving in New York, and a holiday that is unknown.
func TestHolidays(t *testing.T) {
	n := newTestNode(t)
	n.put(t, shortline.Store{ID: "york", Name: "A", Lat: 40.7587, Lng: -73.9787, Hours: "Mo-Su 08:00-18:00; PH off",
		Address: &shortline.Address{State: "NY", Country: "US"}})
	n.put(t, shortline.Store{
		ID: "sea", Name: "B", Lat: 40.7587, Lng: -40, Timezone: "America/New_York", Hours: "Mo-Su 08:00-18:00; PH off",
	})
	n.clock.advance(2*24*time.Hour + 10*time.Hour) // Wednesday, 14:00 in New York
	for _, c := range []struct {
		after     time.Duration
		york, sea string
		open      string
	}{
		{0, closes("2026-11-25T18:00:00-05:00"), `{"open":null,"opens_at":null,"closes_at":null}`, "york"},
		{5 * time.Hour, opens("2026-11-27T08:00:00-05:00"), `{"open":false,"opens_at":null,"closes_at":null}`, ""},
		{19 * time.Hour, opens("2026-11-27T08:00:00-05:00"), `{"open":null,"opens_at":null,"closes_at":null}`, ""},
	} {
		n.clock.advance(c.after)
		for id, want := range map[string]string{"york": c.york, "sea": c.sea} {
			var got opened
			if n.get(t, "/v1/stores/"+id).json(t, &got); got.String() != want {
				t.Errorf("at %v %s has %s, want %s", n.clock.Now(), id, got, want)
			}
		}
		near := n.nearby(t, "lat", "40.7587", "lng", "-73.9787", "radius", "4000km", "open_now", "true")
		if got := strings.Join(near.ids(), " "); got != c.open {
			t.Errorf("at %v known to be open are %q, want %q", n.clock.Now(), got, c.open)
		}
	}
}

// TestSun has a park in Berlin that is open while the sun is up.
func TestSun(t *testing.T) {
	n := newTestNode(t)
	for _, id := range []shortline.StoreID{"park", "next"} {
		n.put(t, shortline.Store{ID: id, Name: "Park", Lat: 52.52, Lng: 13.4, Hours: "sunrise-sunset"})
	}
	var got opened
	n.get(t, "/v1/stores/park").json(t, &got)
	if got.Open == nil || !*got.Open || got.ClosesAt == nil || !strings.HasPrefix(*got.ClosesAt, "2026-11-23T16:0") {
		t.Errorf("in November at ten the park has %s", got)
	}
}
