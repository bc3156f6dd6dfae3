package edge_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/shortline/shortline"
)

// A stale report does not win. Two of the three shops reported an empty line long ago.
func TestOldReportsDoNotWin(t *testing.T) {
	n := newTestNode(t)
	for i, id := range []string{"hours", "weeks", "now", "never"} {
		n.put(t, shortline.Store{ID: shortline.StoreID(id), Name: id, Lat: 10, Lng: 20 + float64(i)/1000})
	}
	ago := func(d time.Duration) string { return n.clock.Now().Add(-d).Format(time.RFC3339) }
	n.report(t, "hours", fmt.Sprintf(`{"length":0,"observed_at":%q}`, ago(5*time.Hour)))
	n.report(t, "weeks", fmt.Sprintf(`{"length":0,"observed_at":%q}`, ago(20*24*time.Hour)))
	n.report(t, "now", `{"length":3}`)
	for _, sort := range []string{"wait", "fastest"} {
		a := n.nearby(t, "lat", "10", "lng", "20", "sort", sort)
		if got := a.ids(); !slices.Equal(got, []string{"now", "hours", "weeks", "never"}) {
			t.Errorf("sort=%s: %v", sort, got)
		}
		if q := a.Stores[0].Queue; q == nil || q.WaitS != 180 || q.Basis != "report" {
			t.Errorf("a report from now says %+v", q)
		}
		for _, old := range a.Stores[1:] {
			if old.Queue != nil || (old.LastReport == nil) != (old.ID == "never") {
				t.Errorf("of %s nothing can be said, but: %+v, %+v", old.ID, old.Queue, old.LastReport)
			}
		}
	}
	quick := n.nearby(t, "lat", "10", "lng", "20", "max_wait", "600")
	if got := quick.ids(); !slices.Equal(got, []string{"now"}) {
		t.Errorf("within ten minutes: %v", got)
	}
	var q queueAnswer
	n.get(t, "/v1/stores/hours/queue").want(t, 200).json(t, &q)
	if q.Length == nil || *q.Length != 0 || q.AgeS == nil || *q.AgeS != 5*3600 || q.WaitS != nil {
		t.Errorf("the old report is %+v, want it as it was and no wait", q)
	}
}

// As a report ages, the wait moves towards the usual one, and its range widens.
func TestReportsAge(t *testing.T) {
	n := newTestNode(t)
	n.put(t, shortline.Store{ID: "a", Name: "A", Lat: 10, Lng: 20, ServiceS: 60, Timezone: "America/New_York"})
	n.weeks(t, 2)
	n.clock.advance(5 * time.Hour) // nine o'clock in New York, when eight people are usual
	n.learn(t)
	n.report(t, "a", `{"length":0}`)
	last, wide, bases := -1, -1, []string{}
	for range 12 {
		q := n.nearby(t, "lat", "10", "lng", "20").Stores[0].Queue
		if q == nil || q.Length != 0 || q.WaitS < last || q.WaitHighS-q.WaitLowS < wide {
			t.Fatalf("after %d s, %d wide: %+v", last, wide, q)
		}
		last, wide = q.WaitS, q.WaitHighS-q.WaitLowS
		if bases = append(bases, q.Basis); q.AgeS < 60 && q.WaitS != 0 {
			t.Errorf("at first: %+v", q)
		}
		n.clock.advance(4 * time.Minute)
	}
	if bases = slices.Compact(bases); !slices.Equal(bases, []string{"report", "report_and_usual"}) ||
		last < 200 || last > 500 {
		t.Errorf("within 44 minutes the wait came to %d s, from %v", last, bases)
	}
}

func TestClosedShopsHaveNoLine(t *testing.T) {
	n := newTestNode(t) // Monday, 9:00 in London
	for i, s := range []struct{ id, hours string }{{"closed", "Mo-Su 12:00-20:00"}, {"tomorrow", "Tu-Su 08:00-20:00"},
		{"late", "Mo-Su 08:00-09:05"}, {"open", "Mo-Su 08:00-20:00"}, {"unknown", ""}} {
		n.put(t, shortline.Store{ID: shortline.StoreID(s.id), Name: s.id, Lat: 51.5, Lng: float64(i) / 1000,
			Hours: s.hours, Timezone: "Europe/London"})
		n.report(t, s.id, `{"length":8}`)
	}
	n.report(t, "closed", `{"length":0}`)
	n.report(t, "tomorrow", `{"length":0}`)
	for _, sort := range []string{"wait", "fastest"} {
		a := n.nearby(t, "lat", "51.5", "lng", "0", "sort", sort)
		if got := a.ids(); !slices.Equal(got, []string{"open", "unknown", "late", "closed", "tomorrow"}) {
			t.Errorf("sort=%s: %v", sort, got)
		}
		if late := a.Stores[2].Queue; late == nil || !late.ClosesFirst {
			t.Errorf("eight people before closing: %+v", late)
		}
		if closed := a.Stores[3]; closed.Queue != nil || closed.LastReport == nil {
			t.Errorf("a closed shop has the line %+v", closed.Queue)
		}
	}
	if one := string(n.get(t, "/v1/stores/late/queue").want(t, 200).body); !strings.Contains(one,
		`"closes_first":true`) {
		t.Errorf("asked for by itself: %s", one)
	}
	body := string(n.get(t, "/v1/map?consistency=strong").want(t, 200).body)
	if !strings.Contains(body, `"wait_s":[`) ||
		strings.Count(body[strings.Index(body, `"wait_s":[`):strings.Index(body, `"open":[`)], "null") != 2 {
		t.Errorf("the map has %s", body)
	}
	var all struct{ Stores, Reporting, People int }
	n.get(t, "/v1/analytics/overview?consistency=strong").want(t, 200).json(t, &all)
	if all.Stores != 5 || all.Reporting != 3 || all.People != 24 {
		t.Errorf("all in all: %+v", all)
	}
}

// A shop's own statement holds until it expires or is withdrawn.
func TestShopsSayMoreThanLengths(t *testing.T) {
	n := newTestNode(t)
	n.put(t, shortline.Store{
		ID: "a", Name: "A", Lat: 51.5, Lng: 0, Hours: "Mo-Su 08:00-20:00", Timezone: "Europe/London", ServiceS: 40,
	})
	get := func() (q queueAnswer) {
		n.get(t, "/v1/stores/a/queue?consistency=strong").want(t, 200).json(t, &q)
		return q
	}
	q, _ := n.report(t, "a", `{"wait_s":900}`)
	if g := get(); *q.WaitS != 900 || *g.WaitS != 900 || *q.ReportedWaitS != 900 || *g.Length != 23 {
		t.Errorf("a wait of 15 minutes: %+v, %+v", q, g)
	}
	if near := string(n.get(t, "/v1/nearby?lat=51.5&lng=0").want(t, 200).body); !strings.Contains(near,
		`"length":23,"reported_wait_s":900,"wait_s":900`) {
		t.Errorf("nearby says %s", near)
	}
	if q, _ = n.report(t, "a", `{"delta":1}`); q.ReportedWaitS != nil || *q.Length != 24 {
		t.Errorf("one more: %+v", q)
	}
	if q, _ = n.report(t, "a", `{"length":null}`); q.Length != nil || q.WaitS != nil || !q.Applied {
		t.Errorf("taken back: %+v", q)
	}
	if g := get(); g.Length != nil || g.UpdatedAt != nil || g.WaitS != nil {
		t.Errorf("after it was taken back: %+v", g)
	}
	n.report(t, "a", `{"length":2}`)

	eleven := n.clock.Now().Add(2 * time.Hour)
	q, _ = n.report(t, "a", fmt.Sprintf(`{"closed_until":%q}`, eleven.Format(time.RFC3339)))
	if q.ClosedUntil == nil || !q.ClosedUntil.Equal(eleven) || q.WaitS != nil || *q.Length != 2 {
		t.Errorf("closed until eleven: %+v", q)
	}
	open := func(want bool) {
		t.Helper()
		s := n.nearby(t, "lat", "51.5", "lng", "0", "consistency", "strong").Stores[0]
		if s.Open == nil || *s.Open != want || (s.Queue != nil) != want {
			t.Errorf("at %v: open %v, want %v, and the line %+v", n.clock.Now(), s.Open, want, s.Queue)
		}
	}
	open(false)
	n.report(t, "a", `{"length":1}`) // a head counter need not know of the closing
	open(false)
	n.clock.advance(2 * time.Hour)
	n.report(t, "a", `{"length":1}`)
	open(true)
	if q, _ = n.report(t,
		"a", `{"closed_until":"today"}`); !q.ClosedUntil.Equal(time.Date(2026, 11, 24, 0, 0, 0, 0, time.UTC)) {
		t.Errorf("closed today: until %v", q.ClosedUntil)
	}
	open(false)
	n.report(t, "a", fmt.Sprintf(`{"closed_until":%q}`, n.clock.Now().Format(time.RFC3339)))
	open(true)

	for body, field := range map[string]string{
		`{"wait_s":-1}`: "wait_s", `{"wait_s":90000}`: "wait_s", `{"length":1,"wait_s":60}`: "length",
		`{"closed_until":"soon"}`: "closed_until", `{"length":null,"delta":1}`: "length",
	} {
		if rep := n.write(t, "POST", "/v1/stores/a/queue", body); rep.status != 422 ||
			!strings.Contains(string(rep.body), `"`+field+`"`) {
			t.Errorf("%s is answered %d %s", body, rep.status, rep.body)
		}
	}
}

// A follower gets a few updates as the report ages, and one when the store closes.
func TestWatchersHearOfAgeingLines(t *testing.T) {
	n := newTestNode(t)
	n.put(t, shortline.Store{ID: "a", Name: "A", Lat: 10, Lng: 20, ServiceS: 60, Timezone: "America/New_York",
		Hours: "Mo-Su 07:00-10:30"})
	n.weeks(t, 2)
	n.clock.advance(5 * time.Hour) // nine o'clock in New York, when eight people are usual; at ten there are two
	n.learn(t)
	n.report(t, "a", `{"length":0}`)
	live := dialLive(t, n.api)
	live.send(t, `{"op":"subscribe","stores":["a"]}`)
	if first := live.next(t); first.Event != "subscribed" {
		t.Fatalf("%+v", first)
	}
	var waits []string
	for range 120 {
		n.clock.advance(time.Minute)
		if n.server.AgeLines() == 0 {
			continue
		}
		switch e := live.next(t); {
		case e.Event != "queue" || *e.Length != 0:
			t.Errorf("watchers hear %+v", e)
		case e.WaitS == nil:
			waits = append(waits, "closed")
		default:
			waits = append(waits, fmt.Sprint(*e.WaitS))
		}
	}
	if len(waits) < 3 || len(waits) > 12 || waits[len(waits)-1] != "closed" {
		t.Errorf("within two hours watchers heard %v", waits)
	}
}
