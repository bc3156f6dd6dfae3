package edge_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/shortline/shortline"
)

func TestConditionalWrites(t *testing.T) {
	n := newTestNode(t, unhurried)
	const path = "/v1/stores/a"
	put := func(name string, headers ...string) reply {
		return n.write(t, "PUT", path, `{"lat":51,"lng":0,"hours":"08:00-18:00","name":"`+name+`"}`, headers...)
	}
	put("one", "If-Match: *").wantProblem(t, 412, "precondition-failed")
	first := put("one", "If-None-Match: *").want(t, 201).header.Get("ETag")
	put("two", "If-None-Match: *").want(t, 412).token(t)
	put("two", "If-None-Match: "+first).want(t, 412)
	put("two", `If-Match: "foreign", "1"`).want(t, 412)
	checkRefusal(t, put("two", "If-Match: 1-u", `If-None-Match: *, "a"`), 400, "If-Match If-None-Match")

	n.clock.advance(12 * time.Hour) // the store closes, but its row does not change
	n.write(t, "POST", path+"/queue", `{"length":3}`).want(t, 200)
	second := put("two", `If-Match: "a,b"`, "If-Match: "+first).want(t, 200).header.Get("ETag")
	put("three", "If-Match: "+first).want(t, 412)
	n.write(t, "DELETE", path, "", "If-Match: "+first).want(t, 412)
	n.write(t, "DELETE", path, "", "If-None-Match: *").want(t, 412)
	n.write(t, "DELETE", path, "", "If-Match: W/"+strings.TrimSuffix(second, `"`)+`-gzip"`).want(t, 204)
	n.write(t, "DELETE", path, "", "If-Match: "+second).want(t, 404)

	key, _ := n.newKey(t, "read")
	n.write(t, "DELETE", "/admin/v1/keys/"+key, "", `If-Match: "0-u"`).want(t, 412)
	n.write(t, "DELETE", "/admin/v1/keys/"+key, "", "If-Match: *", lenientRequest).want(t, 200)
}

// Memory stands still, so only the transaction can tell the winner from the others.
func TestRacingWriters(t *testing.T) {
	n := newTestNode(t, func(s *nodeSetup) { s.edge.SessionWait, s.edge.WriteHold = time.Millisecond, time.Minute })
	created := n.put(t, shortline.Store{ID: "a", Name: "A"})
	n.caughtUp(t, created.token(t))
	n.store.changes.set(broken)
	var writers sync.WaitGroup
	statuses := make([]int, 8)
	for i := range statuses {
		writers.Go(func() {
			rep, _ := n.try(n.plain, "PUT", "/v1/stores/a", fmt.Sprintf(`{"name":"%d","lat":1,"lng":1}`, i),
				bearer(n.key), "If-Match: "+created.header.Get("ETag"))
			statuses[i] = rep.status
		})
	}
	writers.Wait()
	if slices.Sort(statuses); !slices.Equal(statuses, []int{200, 412, 412, 412, 412, 412, 412, 412}) {
		t.Errorf("the writers were answered %v", statuses)
	}
}
