package client

import (
	"encoding/json"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/shortline/shortline"
)

// An unknown wait can be distinguished from an empty line, with servers of any release.
func TestKnownWaits(t *testing.T) {
	for name, tc := range map[string]struct {
		answer          string
		reported, known bool
	}{
		"nobody waits": {`{"length":0,"wait_s":0,"wait_low_s":0,"wait_high_s":0,"basis":"report",` +
			`"updated_at":"2026-11-23T09:00:00Z","age_s":1}`, true, true},
		"closed": {`{"length":3,"wait_s":null,"wait_low_s":null,"wait_high_s":null,"basis":null,` +
			`"updated_at":"2026-11-23T09:00:00Z","age_s":1}`, true, false},
		"usual, taken back": {`{"length":null,"wait_s":60,"wait_low_s":0,"wait_high_s":200,"basis":"usual",` +
			`"updated_at":null,"age_s":null}`, false, true},
		"never": {`{"length":null,"wait_s":null,"wait_low_s":null,"wait_high_s":null,"basis":null,` +
			`"updated_at":null,"age_s":null}`, false, false},
		"older server": {`{"length":0,"wait_s":0,"wait_high_s":0,"updated_at":"2026-11-23T09:00:00Z","age_s":1}`,
			true, true},
		"older server, never": {`{"length":null,"wait_s":null,"wait_high_s":null,"updated_at":null,"age_s":null}`,
			false, false},
	} {
		c := serve(t, func(w http.ResponseWriter, _ *http.Request) { answer(w, 200, tc.answer) })
		a, err := c.Queue(t.Context(), "a", ReadOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if a.Reported() != tc.reported || a.Known() != tc.known {
			t.Errorf("%s: reported %v, known %v: %+v", name, a.Reported(), a.Known(), a.Queue)
		}
		s := session{}
		live, err := s.understand(
			[]byte(`{"event":"queue","id":"a","open":false,"opens_at":"2026-11-24T09:00:00+01:00",` + tc.answer[1:]))
		if q := live.event; err != nil || q.Queue.Reported() != tc.reported || q.Queue.Known() != tc.known ||
			q.Opening.Open == nil || *q.Opening.Open || q.Opening.OpensAt.Hour() != 9 {
			t.Errorf("%s, live: %+v, %v", name, live.event, err)
		}
	}
}

func TestReportsOnTheWire(t *testing.T) {
	var sent string
	c := serve(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		sent = string(body)
		answer(w, 200, `{"id":"a","length":null,"results":[{"id":"a"}]}`)
	})
	for want, u := range map[string]shortline.QueueUpdate{
		`{"length":0}`:    {Length: new(0)},
		`{"length":null}`: {Withdraw: true},
		`{"delta":-1}`:    {Delta: new(-1)},
		`{"wait_s":900}`:  {WaitS: new(900)},
		`{"closed_until":"2026-11-24T08:00:00Z"}`: {
			ClosedUntil: new(time.Date(2026, 11, 24, 9, 0, 0, 0, time.FixedZone("", 3600))),
		},
	} {
		u.ID = "a"
		if _, err := c.SetQueue(t.Context(), u, WriteOptions{}); err != nil || sent != want {
			t.Errorf("sent %s, %v; want %s", sent, err, want)
		}
		if _, err := c.SetQueues(t.Context(), []shortline.QueueUpdate{u}, WriteOptions{}); err != nil ||
			sent != `{"updates":[{"id":"a",`+want[1:]+`]}` {
			t.Errorf("among others %s, %v; want %s", sent, err, want)
		}
	}
	if _, err := c.CloseToday(t.Context(), "a", WriteOptions{}); err != nil || sent != `{"closed_until":"today"}` {
		t.Errorf("closed today: %s, %v", sent, err)
	}
	if _, err := c.CloseToday(t.Context(), "a/b", WriteOptions{}); err == nil {
		t.Error("an id that leads elsewhere was sent")
	}
}

func TestBasisIsWrittenAsTheAPIHasIt(t *testing.T) {
	for b, want := range map[Basis]string{BasisUsual: `"usual"`, BasisNothing: "null", "": "null"} {
		if text, err := json.Marshal(b); err != nil || string(text) != want {
			t.Errorf("%q is written %s, %v", b, text, err)
		}
	}
}
