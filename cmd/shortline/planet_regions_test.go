package main

import (
	"slices"
	"testing"

	"github.com/shortline/shortline/internal/planet"
	"github.com/shortline/shortline/regions"
)

// One region is added and another removed under load, following docs/operations/regions.md. The new region confirms
// writes and then becomes primary. No write is lost or applied twice.
func TestPlanetAddsAndRemovesARegion(t *testing.T) {
	if testing.Short() {
		t.Skip("starts four regions")
	}
	w := startWorld(t, 8, planet.Options{Nodes: 1, Spare: []regions.ID{"sa-east"}})
	w.zero(w.Nodes()[0])
	old := w.Regions()
	b := newBalancer(w.Nodes())
	l := w.loadOver(b, true)
	w.eventually("writes are acknowledged", func() bool { return l.count() > 50 })

	w.Include("sa-east")
	sa := w.Region("sa-east")
	w.check(sa.Postgres.Start(w.deadline()))
	w.restart(b, old...)
	w.check(sa.Nodes[0].Start(w.deadline()))
	w.eventually("sa-east is there, drained, and follows", func() bool {
		return w.state("sa-east") == regions.Drained && w.follows("sa-east")
	})
	if slices.Contains(w.syncSet(), "sa-east") {
		t.Error("sa-east confirms writes before an operator has put it into service")
	}
	w.verb("regions/sa-east/undrain")
	w.eventually("sa-east confirms writes", func() bool {
		return slices.Contains(w.syncSet(), "sa-east") && w.durable()
	})
	w.list()
	w.switchTo("sa-east")
	b.set(w.Nodes())
	before := l.count()
	w.eventually("sa-east's database has new writes", func() bool { return l.count() > before+50 })

	gone := w.Region("ap-southeast")
	w.verb("regions/ap-southeast/drain")
	w.eventually("ap-southeast is drained", func() bool {
		return w.state("ap-southeast") == regions.Drained && w.durable()
	})
	left := slices.DeleteFunc(w.Regions(), func(r *planet.Region) bool { return r == gone })
	var nodes []*planet.Node
	for _, r := range left {
		nodes = append(nodes, r.Nodes...)
	}
	b.set(nodes)
	w.eventually("ap-southeast has no request under way", func() bool { return b.idle(gone.Nodes[0]) })
	w.check(gone.Nodes[0].Stop())
	w.check(gone.Postgres.Stop())
	w.Exclude("ap-southeast")
	w.restart(b, left...)
	before = l.count()
	w.eventually("writes go on", func() bool { return l.count() > before+50 })
	l.settle("a region more and one less")
	if got := w.state("ap-southeast"); got != regions.Drained {
		t.Errorf("ap-southeast is %q after it was removed", got)
	}
	w.list()
	for _, r := range w.Regions() {
		w.eventually(string(r.ID)+" keeps no log for ap-southeast", func() bool {
			rows, err := r.Postgres.Rows(w.deadline(),
				"shortline", "SELECT FROM pg_replication_slots WHERE slot_name = 'ap_southeast'")
			return err == nil && len(rows) == 0
		})
	}
}

// up returns a running node, if there is one.
func (w *world) up() *planet.Node {
	nodes := w.Nodes()
	return nodes[max(0, slices.IndexFunc(nodes, (*planet.Node).Running))]
}

// verb runs an operator's command.
func (w *world) verb(verb string) {
	w.Helper()
	_, err := w.client(w.up(), nil).AdminPost(w.deadline(), verb, map[string]any{"reason": "a test"}, nil)
	w.check(err)
}

// list logs what an operator sees.
func (w *world) list() {
	w.Helper()
	got := shell(w.T, nil, "", "region", "list", "--admin-server", w.Nodes()[0].Admin())
	w.Logf("shortline region list\n%s%s", got.stdout, got.stderr)
}

// state returns a region's duty, or "" for an unknown region.
func (w *world) state(id regions.ID) regions.Duty {
	c, _ := w.cluster()
	for _, r := range c.Regions {
		if r.Name == id {
			return r.State
		}
	}
	return ""
}
