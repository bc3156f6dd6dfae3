package agent

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/shortline/shortline/internal/launch"
	"github.com/shortline/shortline/internal/mutants"
	"github.com/shortline/shortline/internal/planet"
	"github.com/shortline/shortline/regions"
	"github.com/shortline/shortline/replication/postgres"
)

// twoMajors is a world that began on one version of PostgreSQL. A newer one was installed since, and comes first.
type twoMajors struct {
	*world
	old, next int
}

func startTwoMajors(t *testing.T, n int) twoMajors {
	t.Helper()
	bin := planet.NextPostgres(t)
	next, err := launch.VersionOf(filepath.Join(bin, "postgres"))
	check(t, err)
	w := twoMajors{world: newWorld(t, n), next: next}
	w.startAll()
	w.old = launch.DataVersion(w.data(w.ids[0]))
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	return w
}

func (w twoMajors) data(id regions.ID) string { return filepath.Join(w.cfg[id].Dir, "data") }

func (w twoMajors) upgrade(ctx context.Context, id regions.ID) error {
	_, err := Upgrade(ctx, UpgradeConfig{Dir: w.cfg[id].Dir, To: w.next, SQL: postgres.KeepDeployment})
	return err
}

// lead starts a primary that needs no confirmation.
func (w twoMajors) lead(id regions.ID) regions.DatabaseStatus {
	w.t.Helper()
	w.start(id, func(c *Config) { c.Alone = true })
	return w.await(id, "primary", isPrimary)
}

// has waits until a server has so many rows, and checks its version.
func (w twoMajors) has(id regions.ID, rows string, major int) {
	w.t.Helper()
	eventually(w.t, string(id)+" has "+rows+" rows", func() bool {
		return w.query(id, "SELECT count(*) FROM public.t") == rows
	})
	if got := w.query(id, "current_setting('server_version')"); launch.Major(got) != major {
		w.t.Errorf("%s runs PostgreSQL %s, want %d", id, got, major)
	}
}

func (w twoMajors) refused(err error, says string) {
	w.t.Helper()
	if err == nil || !strings.Contains(err.Error(), says) {
		w.t.Fatalf("want a refusal with %q: %v", says, err)
	}
}

// The newer version changes nothing for a folder of the older, a copy of it, or a rewind.
func TestMajorThatFits(t *testing.T) {
	w := startTwoMajors(t, 2)
	a, b := w.ids[0], w.ids[1]
	w.stop(b)
	w.stop(a)
	w.lead(a)
	check(t, os.RemoveAll(w.cfg[b].Dir))
	w.start(b)
	w.await(b, "streaming", streams)
	w.has(b, "0", w.old)

	fork := w.takeOver(b).Fork
	w.exec(a, "INSERT INTO public.t VALUES (1)")
	_, err := w.all[a].Follow(deadline(t), w.order(2, 1), b, fork)
	check(t, err)
	w.await(a, "streaming", streams)
	w.has(a, "0", w.old)

	w.stop(a)
	r := w.start(a, func(c *Config) { c.Bin = planet.NextPostgres(t) })
	eventually(t, "an agent that is given the wrong programs ends", r.ended.Load)
	delete(w.all, a)
	w.refused(r.err, "needs the version that made it")
}

func (w twoMajors) takeOver(id regions.ID) regions.Promotion {
	w.t.Helper()
	_, err := w.all[id].Detach(deadline(w.t), w.order(2, 1))
	check(w.t, err)
	p, err := w.all[id].Promote(deadline(w.t), w.order(2, 1), 2)
	check(w.t, err)
	return p
}

// The history goes on. A former primary that missed the upgrade follows and keeps its folder; so does an empty region.
func TestMajorUpgrade(t *testing.T) {
	w := startTwoMajors(t, 3)
	a, b, c := w.ids[0], w.ids[1], w.ids[2]
	fork := w.takeOver(b).Fork
	w.stop(a)
	w.stop(c)
	w.refused(w.upgrade(deadline(t), c), "is a standby")
	w.exec(b, "INSERT INTO public.t VALUES (1)")
	w.exec(b, "ALTER SYSTEM SET work_mem = '7MB'")
	was := w.await(b, "primary", isPrimary)
	w.stop(b)
	check(t, w.upgrade(t.Context(), b))
	w.refused(w.upgrade(deadline(t), b), "already")
	if now := w.lead(b); now.Epoch != was.Epoch || now.Timeline != was.Timeline || now.Position <= was.Position {
		t.Fatalf("the history does not go on: %+v, was %+v", now, was)
	}
	if got := w.query(b, "current_setting('work_mem')"); got != "7MB" {
		t.Errorf("work_mem is %s", got)
	}

	kept := retired(w.data(a))
	check(t, os.RemoveAll(w.data(c)))
	w.start(c)
	w.start(a)
	w.await(a, "fenced", func(s regions.DatabaseStatus) bool { return s.Fenced })
	_, err := w.all[a].Follow(deadline(t), w.order(2, 1), b, fork)
	check(t, err)
	for _, id := range []regions.ID{a, c} {
		w.await(id, "streaming", streams)
		w.has(id, "1", w.next)
	}
	if launch.DataVersion(kept) != w.old {
		t.Errorf("the old folder is not kept as %s", kept)
	}
}

// An upgrade that is refused, fails or is interrupted leaves the database as it was, and can be done later.
func TestMajorUpgradeFails(t *testing.T) {
	w := startTwoMajors(t, 1)
	a := w.ids[0]
	w.exec(a, "INSERT INTO public.t VALUES (1)")
	w.refused(w.upgrade(deadline(t), a), "must be stopped")
	_, err := Upgrade(deadline(t), UpgradeConfig{Dir: w.cfg[a].Dir, To: 99})
	w.refused(err, "postgresql-99")
	_, err = Upgrade(deadline(t), UpgradeConfig{Dir: t.TempDir(), To: w.next})
	w.refused(err, "not the folder of a database agent")

	for _, fault := range []struct{ make, says, mend string }{
		{"ALTER SYSTEM SET old_snapshot_threshold = 60", "old_snapshot_threshold", "ALTER SYSTEM RESET ALL"},
		{"CREATE TABLE public.odd (p regproc)", "data.upgrade-logs", "DROP TABLE public.odd"},
	} {
		w.exec(a, fault.make)
		_, err := Upgrade(t.Context(), UpgradeConfig{Dir: w.cfg[a].Dir, To: w.next, Check: true})
		w.refused(err, fault.says)
		w.exec(a, fault.mend)
	}

	for _, serving := range []string{w.data(a), w.data(a) + ".new"} { // while pg_upgrade runs this server
		w.stop(a)
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- w.upgrade(ctx, a) }()
		eventually(t, "pg_upgrade has started a server", func() bool { return len(descendants(0, serving)) > 2 })
		cancel()
		w.refused(<-ended, "canceled")
		w.lead(a)
		w.has(a, "1", w.old)
	}

	w.stop(a) // a database that somebody else made may have no checksums
	old, err := launch.FindPostgres("")
	check(t, err)
	old, err = old.Of(w.old)
	check(t, err)
	check(t, old.Command("pg_checksums", "--disable", "-D", w.data(a)).Run())
	check(t, w.upgrade(t.Context(), a))
	w.lead(a)
	w.has(a, "1", w.next)
}

// A standby does not give up what an upgraded primary has lost.
func TestMajorOfAnOlderCopy(t *testing.T) {
	w := startTwoMajors(t, 2)
	a, b := w.ids[0], w.ids[1]
	w.stop(a)
	older := filepath.Join(w.dir, "older")
	check(t, exec.Command("cp", "-a", w.data(a), older).Run())
	w.lead(a)
	w.exec(a, "INSERT INTO public.t VALUES (1)")
	w.has(b, "1", w.old)
	w.stop(a)
	check(t, os.RemoveAll(w.data(a)))
	check(t, os.Rename(older, w.data(a)))
	check(t, w.upgrade(t.Context(), a))
	w.lead(a)
	_, err := w.all[b].Follow(deadline(t), w.order(1, 1), a, 1)
	w.refused(err, "from an older copy")
	w.has(b, "1", w.old)
}

func TestMajorMutants(t *testing.T) {
	planet.NextPostgres(t)
	mutant := func(name, file, text, broken, test, says string) mutants.Mutant {
		return mutants.Mutant{Name: name, Tests: map[string]string{test: says},
			Edits: []mutants.Edit{{File: "regions/agent/" + file, Text: text, Broken: broken}}}
	}
	mutants.Check(t, []mutants.Mutant{
		mutant("a standby copies a primary that has less", "major.go",
			"if here.Timeline ==", "if !mutated && here.Timeline ==",
			"TestMajorOfAnOlderCopy", "want a refusal"),
		mutant("the timeline starts over", "upgrade.go", "	first := ",
			"	if mutated { u.was.timeline = 1 }; first := ",
			"TestMajorUpgrade", "the history does not go on"),
		mutant("the old folder is removed", "rejoin.go", "if a.otherMajor(u) {", "if a.otherMajor(u) && !mutated {",
			"TestMajorUpgrade", "the old folder is not kept"),
	})
}
