package edge_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/edge"
)

// unhurried keeps a busy machine from ending reads early.
func unhurried(s *nodeSetup) { s.edge.ReadLimit, s.edge.SessionWait = time.Minute, time.Minute }

func (n *testNode) wantMatches(t *testing.T, want, text string, more ...string) []edge.SearchStore {
	t.Helper()
	var a edge.SearchAnswer
	n.get(t, "/v1/search"+query(append(more, "q", text)...)).want(t, 200).json(t, &a)
	var ids []string
	for _, s := range a.Stores {
		ids = append(ids, string(s.ID))
	}
	if got := strings.Join(ids, " "); got != want {
		t.Fatalf("%q finds %q, want %q", text, got, want)
	}
	return a.Stores
}

func TestTextSearch(t *testing.T) {
	n := newTestNode(t, unhurried)
	n.put(t, shortline.Store{ID: "a", Name: `Café "Dom"`, Brand: "Bean", Lat: 50.94, Lng: 6.96,
		Address: &shortline.Address{Street: "Hohe Straße 1", Postcode: "50667", City: "Köln"}})
	n.put(t, shortline.Store{ID: "b", Name: "渋谷駅前店", Brand: "Bean", Lat: 35.66, Lng: 139.7})
	got := n.wantMatches(t, "a", "KOLN bean cafe strasse 506", "lat", "50.95", "lng", "6.96")[0]
	if *got.Name != `Café "Dom"` || got.Address.City != "Köln" || got.Lat != 50.94 || int(got.DistanceM) != 1111 {
		t.Errorf("the store is %+v", got)
	}
	n.wantMatches(t, "b", "駅前")
	n.wantMatches(t, "b a", "be", "lat", "35", "lng", "139")
	n.wantMatches(t, "a", "be", "lat", "50", "lng", "7", "limit", "1")
	n.wantMatches(t, "", " ?")

	n.store.rows.set(broken) // changes come from the feed alone
	n.store.snapshot.set(broken)
	n.put(t, shortline.Store{ID: "a", Name: "Tea"})
	n.put(t, shortline.Store{ID: "c", Name: "Teapot"})
	n.write(t, "DELETE", "/v1/stores/b", "").want(t, 204)
	n.wantMatches(t, "a c", "tea")
	n.wantMatches(t, "", "bean")

	checkRefusal(t, n.get(t, "/v1/search?lat=1"), 400, "lng q")
	checkRefusal(t, n.get(t, "/v1/search?q="+strings.Repeat("x", 201)), 422, "q")
	closed := newTestNode(t, func(s *nodeSetup) { s.edge.RequireKeyForReads = true })
	closed.get(t, "/v1/search?q=a").wantProblem(t, 401, "unauthorized")
}

func TestTextSearchResumesLoading(t *testing.T) {
	n := newTestNode(t, unhurried)
	stores := make([]shortline.Store, 1500)
	for i := range stores {
		stores[i] = shortline.Store{ID: shortline.StoreID(fmt.Sprintf("s%04d", i)), Name: fmt.Sprintf("Old %04d", i)}
	}
	n.load(t, stores)
	var reads atomic.Int32
	n.store.snapshot.set(func(context.Context) error {
		if reads.Add(1) == 2 {
			return errDisk
		}
		return nil
	})
	n.get(t, "/v1/search?q=old").wantProblem(t, 503, "store-unavailable")
	n.put(t, shortline.Store{ID: "s0001", Name: "New"}) // was read already
	n.put(t, shortline.Store{ID: "s1400", Name: "New"})
	n.wantMatches(t, "s0001 s1400", "new")
	n.wantMatches(t, "", "old 0001")
	n.wantMatches(t, "s1499", "old 1499")
	if reads.Load() != 3 {
		t.Errorf("two chunks and one failure took %d reads", reads.Load())
	}
}
