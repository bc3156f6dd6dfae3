package main

import (
	"strings"
	"testing"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/edge/client"
	"github.com/shortline/shortline/internal/planet"
)

// Writes that only the old primary had are imported into the remaining regions, following
// docs/operations/lost-writes.md. Each is applied once, and none overwrites a newer report.
func TestPlanetImportsLostWrites(t *testing.T) {
	if testing.Short() {
		t.Skip("starts three regions")
	}
	planet.NeedSeparable(t)
	w := startWorld(t, 3, planet.Options{Nodes: 1, Separate: true, Async: true})
	old := w.Region("us-east")
	w.zero(old.Nodes[0])
	// No standby would take over before this.
	w.eventually("both standbys are known to follow", func() bool { return len(w.syncSet()) == 2 })
	for _, r := range w.Regions() {
		if r != old {
			w.check(w.Drop(old.ID, r.ID, planet.DatabaseLink))
		}
	}
	w.keyed(old.Nodes[0], w.stores[0], "till-17")
	w.setQueue(old.Nodes[0], nil, w.stores[1], 7)
	w.setQueue(old.Nodes[0], nil, w.stores[2], 5)
	w.check(w.Drop(old.ID, "", planet.Everything))
	next := old // the isolated region still believes that it is the primary
	w.eventually("another region takes writes", func() bool {
		v, ok := w.view()
		next = w.Region(v.Primary)
		return ok && next != old && v.Operation == nil
	})
	if got := w.length(next.Nodes[0], nil, w.stores[2]); got != 0 {
		t.Fatalf("nothing is lost: %d", got)
	}
	w.eventually("it is reported again", func() bool {
		two := 2
		_, err := w.client(next.Nodes[0], nil).SetQueue(w.deadline(),
			shortline.QueueUpdate{ID: w.stores[1], Length: &two}, client.WriteOptions{})
		return err == nil
	})
	w.check(w.Mend())
	w.eventually("the old primary follows, held", func() bool { return w.held(old.ID) && w.follows(old.ID) })
	files, err := old.Postgres.Lost()
	if err != nil || len(files) != 1 {
		t.Fatalf("what only %s had is in %v, %v", old.ID, files, err)
	}

	id, err := w.Identity(next.ID, "operator")
	w.check(err)
	env := map[string]string{"SHORTLINE_CLUSTER_KEY": w.ClusterKey()}
	importLost := func(args ...string) string {
		t.Helper()
		got := shell(t, env, "", append([]string{"import-lost", files[0]}, args...)...)
		t.Logf("import-lost %s\n%s%s", strings.Join(args, " "), got.stdout, got.stderr)
		if got.code != 0 {
			t.Fatal("it failed")
		}
		return got.stdout
	}
	if got := importLost("--dry-run"); !strings.Contains(got, "3 changes of us-east in epoch 1 past ") {
		t.Error("a dry run tells of other changes")
	}
	live := []string{"--forward-to", next.Nodes[0].Internal()["cluster-listen"], "--deployment", "planet",
		"--cluster-tls-ca", id.CA, "--cluster-tls-cert", id.Cert, "--cluster-tls-key", id.Key}
	if got, want := importLost(live...),
		"restored 2, unchanged 0, settled by their clients since 0, older than what is there 1, "; !strings.HasPrefix(
		got, want) {
		t.Errorf("want %s", want)
	}
	if got := importLost(live...); !strings.HasPrefix(got, "restored 0, ") {
		t.Error("the second time something was restored")
	}
	seen := w.keyed(next.Nodes[0], w.stores[0], "till-17") // the client retries
	for _, n := range w.Nodes() {
		for i, want := range []int{1, 2, 5} {
			if got := w.length(n, seen, w.stores[i]); got != want {
				t.Errorf("%s: %s has %d, want %d", n.Name(), w.stores[i], got, want)
			}
		}
	}
}
