package edge_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/insight"
	"github.com/shortline/shortline/replication"
)

// discard is a ResponseWriter that keeps nothing but the status.
type discard struct {
	header http.Header
	status int
}

func (d *discard) Header() http.Header         { return d.header }
func (d *discard) Write(b []byte) (int, error) { return len(b), nil }
func (d *discard) WriteHeader(status int)      { d.status = status }

// BenchmarkNearbyHandler searches 100,000 stores around 200 cities. Each has a name, an address and hours, and half
// have a queue. The details are cached. It fails if a request allocates more than its budget.
func BenchmarkNearbyHandler(b *testing.B) {
	n := newTestNode(b, func(s *nodeSetup) { s.edge.RateAddress = 1e8 }) // counted, but never limited
	random := rand.New(rand.NewPCG(5, 6))
	type place struct{ lat, lng float64 }
	cities := make([]place, 200)
	for i := range cities {
		cities[i] = place{math.Asin(1.6*random.Float64()-0.8) * 180 / math.Pi, random.Float64()*340 - 170}
	}
	stores := make([]shortline.Store, 100_000)
	for i := range stores {
		c := cities[random.IntN(len(cities))]
		stores[i] = shortline.Store{ID: shortline.StoreID(fmt.Sprintf("store-%06d", i)),
			Name: fmt.Sprintf("Corner of %d", i), Brand: "Bean", Lat: c.lat + random.NormFloat64()/5,
			Lng:      c.lng + random.NormFloat64()/5,
			Address:  &shortline.Address{Street: "1 Way", City: "Town", Postcode: "10111", Country: "US"},
			Timezone: "America/New_York", Hours: "Mo-Fr 06:00-21:00; Sa-Su 07:00-20:00", Tags: []string{"wifi"}}
	}
	n.load(b, stores)
	n.clock.advance(10 * time.Hour) // afternoon in New York
	n.reportOld(b, stores, random)
	for _, c := range []struct {
		name, more string
		allocs     float64
	}{
		{"5_within_5km", "", 4},
		{"20_within_5km", "&limit=20", 4},
		{"5_within_5km_open_now_wifi", "&open_now=true&tag=wifi", 5},
		{"5_within_5km_ids_and_queues", "&fields=id,distance_m,queue", 4},
		{"5_within_5km_by_wait", "&sort=wait", 11},
	} {
		b.Run(c.name, func(b *testing.B) {
			requests := make([]*http.Request, 1000)
			for i := range requests {
				at := cities[random.IntN(len(cities))]
				requests[i] = httptest.NewRequest(http.MethodGet, fmt.Sprintf("/v1/nearby?lat=%.5f&lng=%.5f%s",
					at.lat+random.NormFloat64()/10, at.lng+random.NormFloat64()/10, c.more), nil)
				requests[i].RemoteAddr = "127.0.0.1:1" // exempt from rate limits
			}
			handler, w := n.server.Handler(), &discard{header: http.Header{}}
			ask := func(i int) {
				clear(w.header)
				if handler.ServeHTTP(w, requests[i%len(requests)]); w.status != http.StatusOK {
					b.Fatal(w.status)
				}
			}
			for i := range requests {
				ask(i)
			}
			next := 0
			if got := testing.AllocsPerRun(10*len(requests), func() { ask(next); next++ }); got > c.allocs {
				b.Errorf("a request allocates %v times; its budget is %v", got, c.allocs)
			}
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				ask(i)
			}
		})
	}
}

// reportOld gives every second store a usual line and a report that is minutes to hours old.
func (n *testNode) reportOld(b *testing.B, stores []shortline.Store, random *rand.Rand) {
	var token replication.Token
	var past []shortline.Rollup
	for h := range 4 * 7 * 24 {
		length := int64(h % 24)
		past = append(past,
			shortline.Rollup{Hour: n.clock.Now().Add(-time.Duration(h+1) * time.Hour).Truncate(time.Hour), Samples: 10,
				Sum: 10 * length, SumSq: 10 * length * length})
	}
	habit, ok := insight.NewHabit(past, time.UTC, n.clock.Now())
	if !ok {
		b.Fatal("four weeks say nothing")
	}
	for i := 0; i < len(stores); i += 5000 {
		var write replication.Write
		for k := i; k < i+5000; k += 2 {
			length, at := random.IntN(12), n.clock.Now().Add(-time.Duration(random.IntN(4*3600))*time.Second)
			write.Items = append(write.Items,
				replication.Item{Queue: &shortline.QueueUpdate{ID: stores[k].ID, Length: &length, ObservedAt: at}})
			write.Items = append(write.Items,
				replication.Item{Usual: &shortline.UsualUpdate{ID: stores[k].ID, Usual: habit[:], At: n.clock.Now()}})
		}
		var err error
		if _, token, err = n.store.Commit(b.Context(), []replication.Write{write}); err != nil {
			b.Fatal(err)
		}
	}
	n.caughtUp(b, token)
}
