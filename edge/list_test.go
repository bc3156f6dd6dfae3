package edge_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/edge/client"
)

// listed is a ListAnswer as a client sees it.
type listed struct {
	Stores           []shortline.Store
	Deleted          []string
	NextCursor       *string   `json:"next_cursor"`
	NextChangedSince time.Time `json:"next_changed_since"`
}

func (l *listed) ids() []string {
	ids := []string{}
	for _, s := range l.Stores {
		ids = append(ids, string(s.ID))
	}
	return ids
}

func (n *testNode) list(t testing.TB, pairs ...string) (l listed) {
	t.Helper()
	n.get(t, "/v1/stores"+query(pairs...)).want(t, 200).json(t, &l)
	return l
}

// listedStores are stores in three towns, of two brands.
func listedStores(n int) []shortline.Store {
	towns := []shortline.Store{{Lat: 52.52, Lng: 13.4, Timezone: "Europe/Berlin"},
		{Lat: -33.86, Lng: 151.2, Timezone: "Australia/Sydney"}, {Lat: -17.8, Lng: 179.9, Timezone: "Pacific/Fiji"}}
	stores := make([]shortline.Store, n)
	for i := range stores {
		s := towns[i%3]
		s.ID, s.Name, s.Brand = shortline.StoreID(fmt.Sprintf("s-%04d", i*7919%n)), fmt.Sprintf("Shop \"%d\" =1+1", i),
			[]string{"Bean", "Leaf"}[i%2]
		s.Lat += float64(i) / 1e5
		if i%5 == 0 {
			s.Tags = []string{"late", "wifi"}
		}
		stores[i] = s
	}
	return stores
}

func TestListPages(t *testing.T) {
	n := newTestNode(t)
	if l := n.list(t); len(l.Stores) != 0 || l.NextCursor != nil {
		t.Errorf("without stores the list is %+v", l)
	}
	stores := listedStores(250)
	n.load(t, stores)
	for _, c := range []struct {
		name   string
		filter []string
		passes func(s *shortline.Store) bool
	}{
		{"all", nil, func(*shortline.Store) bool { return true }},
		{"a brand", []string{"brand", "bean"}, func(s *shortline.Store) bool { return s.Brand == "Bean" }},
		{"tags", []string{"tag", "wifi", "tag", "late"}, func(s *shortline.Store) bool { return len(s.Tags) == 2 }},
		{"a box over the antimeridian", []string{"bbox", "170,-50,-170,0"},
			func(s *shortline.Store) bool { return s.Lng > 170 }},
		{"nobody", []string{"brand", "other"}, func(*shortline.Store) bool { return false }},
	} {
		t.Run(c.name, func(t *testing.T) {
			want := []string{}
			for i := range stores {
				if c.passes(&stores[i]) {
					want = append(want, string(stores[i].ID))
				}
			}
			slices.Sort(want)
			for _, limit := range []string{"1", "7", "1000"} {
				if limit == "1" && len(want) > 50 {
					continue
				}
				got := []string{}
				for page := n.list(t, append(c.filter, "limit", limit)...); ; page = n.list(t,
					append(c.filter, "limit", limit, "cursor", *page.NextCursor)...) {
					if got = append(got, page.ids()...); page.NextCursor == nil {
						break
					}
				}
				if !slices.Equal(got, want) {
					t.Errorf("in pages of %s there are %v, want %v", limit, got, want)
				}
			}
		})
	}
}

// TestListWhileOthersWrite lists slowly while stores are added, deleted, moved and changed. Each store that stays must
// appear exactly once.
func TestListWhileOthersWrite(t *testing.T) {
	n := newTestNode(t)
	stores := listedStores(120)
	n.load(t, stores)
	for _, filter := range [][]string{nil, {"bbox", "-180,-90,180,90"}} {
		random := rand.New(rand.NewPCG(1, 2))
		seen := map[string]int{}
		for page := n.list(t, append(filter, "limit", "10")...); ; page = n.list(t,
			append(filter, "limit", "10", "cursor", *page.NextCursor)...) {
			for _, id := range page.ids() {
				seen[id]++
			}
			if page.NextCursor == nil {
				break
			}
			n.put(t, shortline.Store{ID: shortline.StoreID(fmt.Sprintf("s-%04d-new", random.IntN(120))), Name: "New"})
			moved := stores[random.IntN(60)*2]
			moved.Lat, moved.Name = -moved.Lat, "Moved"
			n.put(t, moved)
			n.write(t, http.MethodDelete, "/v1/stores/"+string(stores[random.IntN(60)*2+1].ID), "")
		}
		for i := 0; i < len(stores); i += 2 { // the others may be deleted
			if id := string(stores[i].ID); seen[id] != 1 {
				t.Errorf("%v: %s comes %d times", filter, id, seen[id])
			}
		}
		for id, times := range seen {
			if times > 1 {
				t.Errorf("%v: %s comes %d times", filter, id, times)
			}
		}
	}
}

func TestListChangedSince(t *testing.T) {
	n := newTestNode(t)
	for _, id := range []shortline.StoreID{"a", "b", "c", "d"} {
		n.put(t, shortline.Store{ID: id, Name: "Old", Brand: "Bean", Lat: 1, Lng: 1})
	}
	n.clock.advance(time.Hour)
	since := n.clock.Now().Format(time.RFC3339)
	if l := n.list(t, "changed_since", since); len(l.Stores)+len(l.Deleted) != 0 {
		t.Errorf("before anything changed there are %v and %v", l.ids(), l.Deleted)
	}
	n.put(t, shortline.Store{ID: "b", Name: "New", Brand: "Bean", Lat: 1, Lng: 1})
	n.put(t, shortline.Store{ID: "c", Name: "Old", Brand: "Bean", Lat: 1, Lng: 1}) // the same as before
	n.put(t, shortline.Store{ID: "e", Name: "New", Brand: "Leaf", Lat: 1, Lng: 1})
	n.report(t, "a", `{"length":3}`)
	n.write(t, http.MethodDelete, "/v1/stores/d", "").want(t, 204)
	if l := n.list(t, "changed_since", since); !slices.Equal(l.ids(), []string{"b", "e"}) ||
		!slices.Equal(l.Deleted, []string{"d"}) {
		t.Errorf("changed are %v, deleted %v", l.ids(), l.Deleted)
	}
	if l := n.list(t, "changed_since", since, "brand", "bean"); !slices.Equal(l.ids(), []string{"b"}) {
		t.Errorf("of one brand %v changed", l.ids())
	}
	// Change times from before the node began to watch are unknown.
	if l := n.list(t, "changed_since", "2020-01-01T00:00:00+01:00"); !slices.Equal(l.ids(),
		[]string{"a", "b", "c", "e"}) {
		t.Errorf("for ever changed are %v", l.ids())
	}
}

func TestListRefuses(t *testing.T) {
	n := newTestNode(t)
	n.load(t, listedStores(3))
	cursor := *n.list(t, "limit", "1").NextCursor
	for _, c := range []struct {
		query  string
		status int
		fields []string
	}{
		{"limit=0", 422, []string{"limit"}},
		{"limit=1001&brand=", 422, []string{"brand", "limit"}},
		{"limit=x", 400, []string{"limit"}},
		{"limit=1&limit=2", 400, []string{"limit"}},
		{"bbox=1,2,3", 400, []string{"bbox"}},
		{"bbox=1,5,3,2", 422, []string{"bbox"}},
		{"changed_since=yesterday", 400, []string{"changed_since"}},
		{"cursor=x", 400, []string{"cursor"}},
		{"brand=bean&cursor=" + cursor, 400, []string{"cursor"}},
		{"radius=5", 400, []string{"radius"}},
	} {
		p := n.get(t, "/v1/stores?"+c.query).wantProblem(t, c.status,
			map[int]string{400: "malformed-request", 422: "invalid-request"}[c.status])
		if got := slices.Sorted(slices.Values(p.fields())); !slices.Equal(got, c.fields) {
			t.Errorf("%s: the fields at fault are %v, want %v", c.query, got, c.fields)
		}
	}
	closed := newTestNode(t, func(s *nodeSetup) { s.edge.RequireKeyForReads = true })
	closed.get(t, "/v1/stores").wantProblem(t, 401, "unauthorized")
	closed.get(t, "/v1/stores", bearer(closed.key)).want(t, 200)
}

// TestListComesBack imports an unmodified list. Nothing may change.
func TestListComesBack(t *testing.T) {
	n := newTestNode(t)
	n.load(t,
		append(listedStores(20),
			shortline.Store{ID: "plain", Name: "=HYPERLINK(\"x\")", Lat: 48.85, Lng: 2.35, Hours: "24/7"},
			shortline.Store{ID: "offset", Name: "Offset", Lat: 40.7, Lng: -74, Timezone: "EST"}))
	for i := range 100 { // until the pace is learned
		n.clock.advance(10 * time.Second)
		n.report(t, "plain", fmt.Sprintf(`{"length":%d}`, 5+i%2))
	}
	c, err := client.New(client.Config{Server: n.api, Key: n.key})
	if err != nil {
		t.Fatal(err)
	}
	var file bytes.Buffer
	listed := 0
	for s, err := range c.Stores(t.Context(), client.ListQuery{Limit: 6}) {
		if err != nil {
			t.Fatal(err)
		}
		if s.ID == "plain" && (!s.ServiceLearned || s.ServiceS == 0) {
			t.Errorf("what is learned is not told: %+v", s)
		}
		listed++
		if err := json.NewEncoder(&file).Encode(s); err != nil {
			t.Fatal(err)
		}
	}
	a, err := c.Import(t.Context(), client.NDJSON, &file)
	if err != nil || a.Unchanged != 22 || listed != 22 || a.Imported+a.Rejected != 0 {
		t.Errorf("of %d listed, imported again: %+v, %v", listed, a, err)
	}
}

// BenchmarkList reads pages of 1,000 out of 200,000 stores.
func BenchmarkList(b *testing.B) {
	n := newTestNode(b)
	n.load(b, listedStores(200_000))
	for _, c := range []struct{ name, more string }{
		{"all", ""}, {"brand", "&brand=bean"}, {"box", "&bbox=13,52,14,53"},
	} {
		b.Run(c.name, func(b *testing.B) {
			handler, next := n.server.Handler(), ""
			for b.Loop() {
				r := httptest.NewRequest(http.MethodGet, "/v1/stores?limit=1000"+c.more+next, nil)
				r.RemoteAddr = "127.0.0.1:1"
				w := httptest.NewRecorder()
				handler.ServeHTTP(w, r)
				var page struct {
					NextCursor *string `json:"next_cursor"`
				}
				tail := w.Body.Bytes()
				tail = append([]byte{'{'}, tail[bytes.LastIndex(tail, []byte(`"region"`)):]...)
				if err := json.Unmarshal(tail, &page); err != nil || w.Code != http.StatusOK {
					b.Fatal(w.Code, err)
				}
				if next = ""; page.NextCursor != nil {
					next = "&cursor=" + *page.NextCursor
				}
			}
		})
	}
}
