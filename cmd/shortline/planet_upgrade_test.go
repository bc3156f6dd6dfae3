package main

import (
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/shortline/shortline/internal/planet"
	"github.com/shortline/shortline/regions"
)

// balancer is a load balancer over a set of nodes.
type balancer struct {
	mu    sync.Mutex
	nodes []*planet.Node       // guarded by mu
	busy  map[*planet.Node]int // guarded by mu: requests in flight
}

func newBalancer(nodes []*planet.Node) *balancer {
	return &balancer{nodes: nodes, busy: map[*planet.Node]int{}}
}

// pick returns the node for the nth request. The caller calls done when the request ends.
func (b *balancer) pick(n int) (node *planet.Node, done func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	node = b.nodes[n%len(b.nodes)]
	b.busy[node]++
	return node, func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.busy[node]--
	}
}

// set replaces the balancer's nodes.
func (b *balancer) set(nodes []*planet.Node) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.nodes = nodes
}

func (b *balancer) idle(n *planet.Node) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.busy[n] == 0
}

// versionOf returns the version that a process reports at its admin port.
func (w *world) versionOf(admin string) string {
	res, err := w.http.Get(admin + "/metrics")
	w.check(err)
	text, err := io.ReadAll(res.Body)
	w.check(err)
	w.check(res.Body.Close())
	for line := range strings.Lines(string(text)) {
		if rest, ok := strings.CutPrefix(line, `shortline_build_info{version="`); ok &&
			res.StatusCode == http.StatusOK {
			version, _, _ := strings.Cut(rest, `"`)
			return version
		}
	}
	w.Fatalf("%s does not tell its version", admin)
	return ""
}

// TestPlanetUpgrades upgrades three regions under load, in the order of docs/operations/upgrade.md: nodes one at a
// time, the standbys' agents, a switchover, the last agent. No request fails, and no write is lost or applied twice.
//
// SHORTLINE_TEST_OLD may name the program of an earlier release to start from. Otherwise both versions are this program
// under two names. With SHORTLINE_TEST_LONG=1 the cluster key is rotated afterwards, which takes three more rolling
// restarts.
func TestPlanetUpgrades(t *testing.T) {
	if testing.Short() {
		t.Skip("starts three regions")
	}
	w := startWorld(t, 8, planet.Options{Program: os.Getenv("SHORTLINE_TEST_OLD"), Nodes: 2,
		Env: []string{"SHORTLINE_TEST_VERSION=n"}, NodeArgs: []string{"--write-hold", "30s"}})
	for _, n := range w.Nodes() {
		w.Logf("%s is of version %s", n.Name(), w.versionOf(n.Admin()))
	}
	w.zero(w.Nodes()[0])
	b := newBalancer(w.Nodes())
	l := w.loadOver(b, false)
	w.eventually("writes are acknowledged", func() bool { return l.count() > 50 })
	w.Change(testProgram(t), "", "SHORTLINE_TEST_VERSION=n+1")
	w.roll(b, "n+1")
	if longTests {
		old, next := w.ClusterKey(), rand.Text()+rand.Text()
		for _, keys := range []string{old + "," + next, next + "," + old, next} {
			w.Change("", keys)
			w.roll(b, "n+1")
		}
	}
	before := l.count()
	w.eventually("writes go on", func() bool { return l.count() > before+50 })
	l.settle("upgrade")
}

// roll restarts every process of the planet in turn, and waits until all report the version.
func (w *world) roll(b *balancer, version string) {
	w.Helper()
	began := time.Now()
	w.restart(b, w.Regions()...)
	for _, r := range w.Regions() {
		for _, n := range r.Nodes {
			if got := w.versionOf(n.Admin()); got != version {
				w.Errorf("%s is of version %s, not %s", n.Name(), got, version)
			}
		}
		if got := w.versionOf(r.Postgres.Admin()); got != version {
			w.Errorf("the agent of %s is of version %s, not %s", r.ID, got, version)
		}
	}
	w.Logf("six nodes and three agents restarted in %v", time.Since(began).Round(100*time.Millisecond))
}

// restart restarts the processes of the given regions in turn. One of the regions must be the primary. It restarts the
// nodes behind the balancer, and then the standbys' agents. After a switchover to the last standby, it restarts the old
// primary's agent.
func (w *world) restart(b *balancer, of ...*planet.Region) {
	w.Helper()
	var nodes []*planet.Node
	for _, r := range of {
		nodes = append(nodes, r.Nodes...)
	}
	for i, n := range nodes {
		b.set(slices.Concat(nodes[:i], nodes[i+1:]))
		w.eventually(n.Name()+" has no request under way", func() bool { return b.idle(n) })
		w.check(n.Restart(w.deadline()))
		b.set(nodes)
	}
	first := w.Primary()
	again := func(id regions.ID) {
		w.check(w.Region(id).Postgres.Restart(w.deadline()))
		w.eventually(fmt.Sprintf("%s follows, and each write is confirmed", id), func() bool {
			return w.follows(id) && w.durable()
		})
	}
	var next regions.ID
	for _, r := range of {
		if r.ID != first {
			again(r.ID)
			next = r.ID
		}
	}
	w.switchTo(next)
	w.eventually(string(first)+" follows", func() bool { return w.follows(first) && w.durable() })
	again(first)
}

// switchTo moves the primary.
func (w *world) switchTo(next regions.ID) {
	w.Helper()
	w.eventually("the regions move the primary to "+string(next), func() bool {
		var answer map[string]any
		_, err := w.client(w.Nodes()[0], nil).AdminPost(w.deadline(),
			"switchover", map[string]any{"to": next, "reason": "a test"}, &answer)
		return err == nil || w.Primary() == next
	})
	w.eventually(string(next)+" takes writes", func() bool { return w.Primary() == next && w.durable() })
}
