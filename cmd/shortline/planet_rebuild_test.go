package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/shortline/shortline/internal/planet"
	"github.com/shortline/shortline/regions"
)

// One command rebuilds a standby's database while writes continue. The test rebuilds a working database and one that
// does not start. If that would leave no complete standby, the command says so, and its advice works.
// SHORTLINE_TEST_OLD may name the program of an earlier release, whose agent does not know the command.
func TestPlanetRebuildsARegion(t *testing.T) {
	if testing.Short() {
		t.Skip("starts three regions")
	}
	w := startWorld(t, 8, planet.Options{Nodes: 1})
	home, eu, ap := w.Region("us-east"), w.Region("eu-west"), w.Region("ap-southeast")
	w.zero(home.Nodes[0])
	w.eventually("both standbys confirm writes", func() bool { return w.durable() && len(w.syncSet()) == 2 })
	l := w.steady(w.Nodes())

	if old := os.Getenv("SHORTLINE_TEST_OLD"); old != "" {
		w.Change(old, "")
		w.check(eu.Postgres.Restart(w.deadline()))
		w.Change(testProgram(t), "")
		w.eventually("both standbys confirm writes", func() bool { return w.durable() && len(w.syncSet()) == 2 })
		w.region(1, "is too old for this", "rebuild", "eu-west", "--yes")
		w.check(eu.Postgres.Restart(w.deadline()))
		w.eventually("both standbys confirm writes", func() bool { return w.durable() && len(w.syncSet()) == 2 })
	}

	mark := filepath.Join(eu.Postgres.Data(), "mark")
	w.check(os.WriteFile(mark, nil, 0o600))
	w.region(0, "rebuild eu-west: done", "rebuild", "eu-west", "--yes", "--reason", "a test")
	if _, err := os.Stat(mark); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the data is not a copy: %v", err)
	}
	w.region(0, "a test", "history")
	w.region(1, "switch over to another region first (rule is-primary)", "rebuild", "us-east", "--yes")

	w.eventually("both standbys confirm writes", func() bool { return len(w.syncSet()) == 2 })
	w.check(os.Remove(filepath.Join(eu.Postgres.Data(), "global", "pg_control")))
	w.check(eu.Postgres.KillServer())
	w.eventually("the list says what to do", func() bool {
		c, _ := w.cluster()
		return slices.ContainsFunc(c.Regions, func(r regions.ClusterRegion) bool {
			return strings.Contains(r.Next, "shortline region rebuild eu-west")
		})
	})
	w.region(0, "rebuild eu-west: done", "rebuild", "eu-west", "--yes")
	w.eventually("both standbys confirm writes", func() bool { return len(w.syncSet()) == 2 })
	l.settle("rebuild")

	w.check(ap.Postgres.Stop())
	w.eventually("ap-southeast is not in the sync set", func() bool { return len(w.syncSet()) == 1 })
	w.region(1, "shortline region drain eu-west, then rebuild and undrain it (rule degraded)",
		"rebuild", "eu-west", "--yes")
	w.region(0, "", "drain", "eu-west", "--yes")
	w.region(0, "rebuild eu-west: done", "rebuild", "eu-west", "--yes")
	w.region(0, "", "undrain", "eu-west", "--yes")
	w.eventually("each write is confirmed again", w.durable)
	if lost, err := eu.Postgres.Lost(); err != nil || len(lost) > 0 {
		t.Errorf("writes that the primary has count as lost: %v, %v", lost, err)
	}
}

// region runs a verb of `shortline region` through a node of the last region.
func (w *world) region(code int, says string, args ...string) {
	w.Helper()
	nodes := w.Nodes()
	args = append([]string{"region"},
		append(args, "--admin-server", nodes[len(nodes)-1].Admin(), "--key", w.AdminKey())...)
	got := shell(w.T, nil, "", args...)
	w.Logf("shortline %s\n%s%s", strings.Join(args[:3], " "), got.stdout, got.stderr)
	if got.code != code || !strings.Contains(got.stdout+got.stderr, says) {
		w.Fatalf("exit code %d; want %d and %q", got.code, code, says)
	}
}
