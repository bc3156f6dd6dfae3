package main

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/shortline/shortline/edge/client"
	"github.com/shortline/shortline/internal/planet"
	"github.com/shortline/shortline/regions"
)

// All nodes of a region start while its PostgreSQL is down: one with its saved snapshot, and one with an empty folder.
// Other regions answer until they can. They never report a store as missing just because they have not read it.
func TestPlanetStartsWithoutDatabase(t *testing.T) {
	if testing.Short() {
		t.Skip("starts three regions")
	}
	w := startWorld(t, 4, planet.Options{})
	region := w.Region("ap-southeast")
	for _, n := range region.Nodes {
		w.check(n.Stop())
	}
	region.Postgres.Kill()
	folder := filepath.Join(w.Dir(), string(region.ID), "node-2")
	w.check(os.RemoveAll(folder))
	w.check(os.Mkdir(folder, 0o700))

	late := w.store(0, "opened meanwhile")
	late.ID = "late"
	_, err := w.client(w.Region(w.Primary()).Nodes[0], new(client.Session)).PutStore(w.deadline(), late)
	w.check(err)

	started := make([]chan error, len(region.Nodes))
	for i, n := range region.Nodes {
		started[i] = make(chan error, 1)
		go func() { started[i] <- n.Start(w.deadline()) }()
	}
	w.reads(region)
	w.check(<-started[0]) // it now serves its snapshot, which lacks a store
	w.reads(region)
	w.check(region.Postgres.Start(w.deadline()))
	w.check(<-started[1])
	for _, n := range region.Nodes {
		w.eventually(n.Name()+" answers itself", func() bool {
			res, err := w.http.Get(n.API() + "/v1/stores/late")
			if err != nil {
				return false
			}
			_ = res.Body.Close()
			return res.StatusCode == http.StatusOK && regions.ID(res.Header.Get("Shortline-Region")) == region.ID
		})
	}
}

// reads repeats every kind of read at the nodes of a region until each succeeds ten times in a row. The only failure
// allowed is 503 with Retry-After.
func (w *world) reads(region *planet.Region) {
	w.Helper()
	var all sync.WaitGroup
	for _, n := range region.Nodes {
		for _, read := range []string{
			"/v1/nearby?lat=51.5&lng=-0.12", "/v1/stores", "/v1/stores?bbox=-1,51,1,52", "/v1/stores/late",
			"/v1/stores/late/queue", "/v1/stores/late/stats",
			"/v1/stores/late/forecast", "/v1/map", "/v1/heatmap", "/v1/analytics/overview", "/v1/accuracy",
		} {
			all.Go(func() {
				said := ""
				for end, running := time.Now().Add(time.Minute), 0; running < 10; time.Sleep(100 * time.Millisecond) {
					if time.Now().After(end) {
						w.Errorf("%s still does not answer %s: %s", n.Name(), read, said)
						return
					}
					res, err := w.http.Get(n.API() + read)
					if err != nil { // it does not listen yet
						continue
					}
					body, _ := io.ReadAll(res.Body)
					_ = res.Body.Close()
					said = res.Status + " by " + res.Header.Get("Shortline-Region")
					switch running++; {
					case res.StatusCode == http.StatusOK:
					case res.StatusCode == http.StatusServiceUnavailable && res.Header.Get("Retry-After") != "":
						running = 0
					default:
						w.Errorf("%s answers %s with %s: %s", n.Name(), read, res.Status, body)
						return
					}
				}
				w.Logf("%s %s: %s", n.Name(), read, said)
			})
		}
	}
	all.Wait()
}
