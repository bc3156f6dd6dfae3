package edge_test

import (
	"bufio"
	"net/http"
	"strings"
	"testing"

	"github.com/shortline/shortline"
)

func TestLiveSnapshotsHaveNames(t *testing.T) {
	n := newTestNode(t, unhurried)
	n.put(t, shortline.Store{ID: "far", Name: `"Far"`, Lat: 50})
	n.put(t, shortline.Store{ID: "a", Name: "A"})
	s := dialLive(t, n.api)
	want := func(names string) {
		t.Helper()
		var got []string
		for _, store := range s.until(t, "a snapshot", func(e liveEvent) bool { return e.Event == "subscribed" }).
			Stores {
			got = append(got, store.Name)
		}
		if strings.Join(got, ",") != names {
			t.Fatalf("the names are %q, want %s", got, names)
		}
	}
	s.send(t, `{"op":"subscribe","stores":["far","none"]}`)
	want(`"Far"`)
	s.send(t, `{"op":"subscribe","lat":0,"lng":0}`)
	want("A")
	n.put(t, shortline.Store{ID: "b", Name: "B"})
	want("A,B")
	n.store.rows.set(broken)
	n.put(t, shortline.Store{ID: "c", Name: "C"})
	want("A,B,")
}

func TestLiveEventsAsMessages(t *testing.T) {
	n := newTestNode(t, unhurried)
	n.put(t, shortline.Store{ID: "a", Name: "A"})
	dialLive(t, n.api) // waits for the hub
	client := http.Client{Transport: newTransport(t), Timeout: patience}
	res, err := client.Get(n.api + "/v1/live/sse?store=a&events=message")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = res.Body.Close() }()
	lines := bufio.NewScanner(res.Body)
	for _, event := range []string{"subscribed", "queue"} {
		for !strings.HasPrefix(lines.Text(), `data: {"event":"`+event) {
			if !lines.Scan() || strings.HasPrefix(lines.Text(), "event:") {
				t.Fatalf("before %s: %q, %v", event, lines.Text(), lines.Err())
			}
		}
		n.write(t, "POST", "/v1/stores/a/queue", `{"delta":1}`).want(t, 200)
	}
	checkRefusal(t, n.get(t, "/v1/live/sse?store=a&events=all"), 400, "events")
}
