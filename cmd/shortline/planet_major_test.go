package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/shortline/shortline/internal/launch"
	"github.com/shortline/shortline/internal/planet"
	"github.com/shortline/shortline/regions"
)

// These tests follow docs/operations/postgres-major.md. They need PostgreSQL 15 and 18: see scripts/versions.

// majorPage returns the sections of the page under the given headings. Installing is simulated by linking the programs
// into a machine's PATH.
func majorPage(next string, at []string, headings ...string) page {
	return page{name: "postgres-major", headings: headings, at: at,
		shell: fmt.Sprintf(`PATH="$PATH:%s"; apt() { ln -sfn "%[1]s" "$HOME/machines/$R/installed"; }`, next)}
}

// startOldWorld starts a planet whose agents each have a folder in PATH for what is installed later.
// SHORTLINE_TEST_DATABASE_MB makes the database larger, to measure the pause.
func startOldWorld(t *testing.T, o planet.Options) *world {
	t.Helper()
	w := startWorld(t, 8, o)
	several := len(w.Regions()) > 1
	if several {
		w.well()
		w.verb("pause")
	}
	for _, r := range w.Regions() {
		dir, _ := w.machine(r.ID)
		w.Change("", "", "PATH="+os.Getenv("PATH")+":"+filepath.Join(dir, "installed"))
		w.check(r.Postgres.Restart(w.deadline()))
	}
	// No agent restarts before its region has installed the new version.
	w.Change("", "", "PATH="+os.Getenv("PATH")+":"+planet.NextPostgres(t))
	w.eventually("writes are taken", func() bool { return w.writes() == nil })
	(&chaos{world: w}).grow(databaseBytes())
	if several {
		w.verb("resume")
	}
	w.zero(w.Nodes()[0])
	return w
}

func hasMajor(p launch.Postgres, major int) bool {
	_, err := p.Of(major)
	return err == nil
}

// runsMajor checks the major version of every region's PostgreSQL.
func (w *world) runsMajor(want int) {
	w.Helper()
	for _, r := range w.Regions() {
		if got := w.sql(r.ID, "SHOW server_version")[0][0]; launch.Major(got) != want {
			w.Errorf("%s runs PostgreSQL %s, want %d", r.ID, got, want)
		}
	}
}

// flows waits until more writes are acknowledged.
func (l *steadyLoad) flows() {
	l.w.Helper()
	before := l.count()
	l.w.eventually("writes are acknowledged", func() bool { return l.count() > before+50 })
}

// settleWithSessions is like settle, but also checks that no token was lost.
func (l *steadyLoad) settleWithSessions(what string) {
	l.w.Helper()
	l.flows()
	l.settle(what)
	if l.lost > 0 {
		l.w.Errorf("%s: %d sessions were lost", what, l.lost)
	}
}

func TestMajorOfOneRegion(t *testing.T) {
	next := planet.NextPostgres(t)
	w := startOldWorld(t, planet.Options{Regions: []regions.ID{"us-east"}, Nodes: 2})
	db, here := w.Region("us-east").Postgres, []string{"us-east"}
	deployment := func() []string { return w.sql("us-east", "SELECT deployment, epoch FROM shortline.control")[0] }
	was, session := deployment(), w.keyed(w.Nodes()[0], w.stores[0], "before")
	w.zero(w.Nodes()[0])

	l := w.load(w.Nodes(), true)
	l.flows()
	w.run(majorPage(next, here, "Before"))
	back := majorPage(next, here, "Back")
	back.shell += "; systemctl stop shortline-db; shortline db upgrade --db-dir /var/lib/shortline-db --major 18"
	w.run(back)
	l.settleWithSessions("there and back")
	w.runsMajor(15)

	w.zero(w.Nodes()[0])
	l = w.load(w.Nodes(), true)
	l.flows()
	w.run(majorPage(next, here, "One region"))
	l.settleWithSessions("upgrade")
	w.runsMajor(18)

	w.check(db.Restart(w.deadline()))
	w.eventually("writes are taken", func() bool { return w.writes() == nil })
	w.check(w.Nodes()[0].Restart(w.deadline())) // at start, a node checks whether the database is a copy
	if now := deployment(); !slices.Equal(now, was) {
		t.Errorf("deployment and epoch were %v and are %v", was, now)
	}
	w.caughtUp(session)
}

func TestMajorOfSeveralRegions(t *testing.T) {
	next := planet.NextPostgres(t)
	w := startOldWorld(t, planet.Options{Nodes: 1})
	eu := w.Region("eu-west")
	all := func(w *world) {
		w.eventually("both standbys confirm writes", func() bool {
			return w.follows("us-east") && w.follows("ap-southeast") && w.durable() && len(w.syncSet()) == 2
		})
	}
	old := w.keyed(eu.Nodes[0], w.stores[0], "in-the-first-epoch")
	w.moveTo("eu-west") // leave the first timeline
	all(w)
	w.zero(eu.Nodes[0])
	l := w.load(w.Nodes(), true)
	l.flows()

	at := []string{"eu-west us-east", "eu-west", "eu-west", "eu-west", "eu-west", "ap-southeast"}
	p := majorPage(next, at, "Before", "Several regions")
	p.after = map[int]func(*world){6: all, 4: func(w *world) {
		l.flows()
		if found, _ := launch.FindPostgres(""); hasMajor(found, 18) {
			return // on this machine every region already finds version 18
		}
		w.eventually("ap-southeast says what it lacks", func() bool {
			c, err := w.cluster()
			return err == nil && slices.ContainsFunc(c.Regions, func(r regions.ClusterRegion) bool {
				return r.Name == "ap-southeast" && strings.Contains(r.Next, "postgresql-18")
			})
		})
	}}
	w.run(p)
	l.settleWithSessions("upgrade")
	w.runsMajor(18)
	w.caughtUp(old)
	before := w.truth().length[w.stores[0]]
	if got := w.length(eu.Nodes[0], w.keyed(eu.Nodes[0], w.stores[0], "in-the-first-epoch"),
		w.stores[0]); got != before {
		t.Errorf("a write from before was repeated, and the line went from %d to %d", before, got)
	}

	w.zero(eu.Nodes[0])
	l = w.load(slices.Concat(w.Region("us-east").Nodes, w.Region("ap-southeast").Nodes), true)
	l.flows()
	w.dies("eu-west")
	w.eventually("another region takes writes", func() bool { return w.Primary() != "eu-west" && w.durable() })
	l.settleWithSessions("failover")
	w.starts("eu-west")
	w.moveTo("eu-west")

	w.rename("since the upgrade", nil)
	w.restoreFrom(eu, "false", func() {
		text, err := os.ReadFile("../../docs/operations/postgres-major.md")
		w.check(err)
		blocks, err := blocksOf(page{headings: []string{"Back later"}}.sections(string(text)))
		w.check(err)
		for _, r := range w.Regions() {
			w.types(r, blocks[0].text, "false")
		}
	})
	all(w)
	w.runsMajor(15)
	w.caughtUp(w.keyed(eu.Nodes[0], w.stores[0], "back"))
	for _, n := range w.Nodes() {
		w.eventually(n.Name()+" shows the store as it was before the upgrade", func() bool {
			return w.name(n) == "first"
		})
	}
}
