package main

import (
	"context"
	"errors"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/edge/client"
	"github.com/shortline/shortline/internal/planet"
	"github.com/shortline/shortline/regions"
	"github.com/shortline/shortline/replication"
)

// The restored backup was taken before the primary moved, so its epoch is older than the control state's. The nodes'
// local snapshots and Redis still hold data from the lost history.
func TestPlanetRestoresABackupOfAnOlderEpoch(t *testing.T) {
	if testing.Short() {
		t.Skip("starts three regions")
	}
	w := startWorld(t, 8, planet.Options{Nodes: 1, Env: tinyDetails})
	home, eu := w.Region("us-east"), w.Region("eu-west")
	w.zero(home.Nodes[0])
	w.eventually("a standby confirms writes", w.durable)

	saved := w.keyed(home.Nodes[0], w.stores[0], "was-saved")
	w.check(eu.Postgres.Backup(w.deadline(), home.Postgres))
	after := w.keyed(home.Nodes[0], w.stores[1], "after-the-backup")
	w.eventually("the primary moves", func() bool {
		var answer map[string]any
		_, err := w.client(home.Nodes[0], nil).AdminPost(w.deadline(),
			"switchover", map[string]any{"to": "eu-west", "reason": "a test"}, &answer)
		return err == nil || w.Primary() == "eu-west"
	})
	w.eventually("eu-west takes writes", func() bool { return w.Primary() == "eu-west" && w.durable() })
	late := w.keyed(home.Nodes[0], w.stores[2], "in-the-next-epoch")
	if e := epochOf(t, late); e != 2 {
		t.Fatalf("the primary has moved and a write is of epoch %d", e)
	}
	w.rename("lost", late)
	for _, n := range w.Nodes() { // memory and Redis of each region hold it
		w.eventually(n.Name()+" shows what will be lost", func() bool {
			return w.length(n, nil, w.stores[2]) == 1 && w.name(n) == "lost"
		})
	}

	w.restoreAt(eu, recoveredCopy)
	w.eventually("eu-west takes writes in a new epoch", func() bool {
		c, err := w.cluster()
		return err == nil && c.Operation == nil && c.Primary == "eu-west" && c.PrimaryEpoch == 3
	})
	w.eventually("the others are built anew and confirm writes", func() bool {
		return w.follows("us-east") && w.follows("ap-southeast") && w.durable()
	})

	now := new(client.Session)
	w.setQueue(eu.Nodes[0], now, w.stores[7], 7)
	// Read without a session, so that each node answers itself. A node that started on a database of the lost history
	// relays session reads until it has the new history.
	for _, n := range w.Nodes() {
		w.eventually(n.Name()+" shows the new history", func() bool { return w.length(n, nil, w.stores[7]) == 7 })
	}
	for _, n := range w.Nodes() {
		if got := w.length(n, saved, w.stores[0]); got != 1 {
			t.Errorf("%s: the session of before the backup sees %d", n.Name(), got)
		}
		for what, s := range map[string]*client.Session{"after the backup": after, "in the lost epoch": late} {
			old := new(client.Session)
			old.Observe(s.Token())
			_, err := w.client(n, old).Queue(w.deadline(), w.stores[0], client.ReadOptions{})
			var p *client.Problem
			if !errors.As(err, &p) || p.Status != http.StatusConflict || !p.TokenLost() {
				t.Errorf("%s: a token of a write %s is answered with %v", n.Name(), what, err)
			}
		}
		for _, id := range w.stores[1:3] {
			if got := w.length(n, nil, id); got != 0 {
				t.Errorf("%s: %s has %d of a history that is gone", n.Name(), id, got)
			}
		}
		if got := w.name(n); got != "first" {
			t.Errorf("%s: the store is called %q", n.Name(), got)
		}
	}

	// A retry of a write in the backup is not applied again. A retry of a lost write is applied.
	for i, key := range []string{"was-saved", "after-the-backup", "in-the-next-epoch"} {
		s := w.keyed(w.Region("ap-southeast").Nodes[0], w.stores[i], key)
		for _, n := range w.Nodes() {
			if got := w.length(n, s, w.stores[i]); got != 1 {
				t.Errorf("%s: after the write %q came again %s has %d", n.Name(), key, w.stores[i], got)
			}
		}
	}
	// This name gets the same rev as the lost name.
	w.rename("again", now)
	w.caughtUp(now)
	for _, fault := range w.everyCacheIs(w.truth()) {
		t.Error(fault)
	}
}

// The same page works for a disk snapshot taken after the primary moved, when the first region was already a standby.
func TestPlanetRestoresABackupOfThisEpoch(t *testing.T) {
	if testing.Short() {
		t.Skip("starts three regions")
	}
	w := startWorld(t, 4, planet.Options{Nodes: 1})
	eu := w.Region("eu-west")
	w.zero(eu.Nodes[0])
	w.eventually("both standbys confirm writes", func() bool { return w.durable() && len(w.syncSet()) == 2 })
	w.switchTo("eu-west")
	saved := w.keyed(eu.Nodes[0], w.stores[0], "was-saved")
	w.check(eu.Postgres.Backup(w.deadline(), eu.Postgres))
	w.caughtUp(w.keyed(eu.Nodes[0], w.stores[1], "after-the-backup"))

	w.restoreAt(eu, diskSnapshot)
	w.eventually("all regions confirm writes of a new epoch", func() bool {
		c, err := w.cluster()
		return err == nil && c.Primary == "eu-west" && c.PrimaryEpoch == 3 && w.durable() && len(w.syncSet()) == 2
	})
	for i, n := range w.Nodes() {
		s := w.keyed(n, w.stores[2], n.Name())
		w.caughtUp(s)
		if a, b, c := w.length(n, saved, w.stores[0]), w.length(n, s, w.stores[1]),
			w.length(n, s, w.stores[2]); a != 1 || b != 0 || c != i+1 {
			t.Errorf("%s has %d of the write before the backup, %d of that after it and %d of those since",
				n.Name(), a, b, c)
		}
	}
}

// keyed adds one to a queue with an idempotency key, and returns the write's session.
func (w *world) keyed(n *planet.Node, id shortline.StoreID, key string) *client.Session {
	w.Helper()
	one, s := 1, new(client.Session)
	_, err := w.client(n, s).SetQueue(w.deadline(), shortline.QueueUpdate{ID: id, Delta: &one},
		client.WriteOptions{IdempotencyKey: key})
	w.check(err)
	return s
}

func (w *world) rename(to string, s *client.Session) {
	w.Helper()
	_, err := w.client(w.Region("eu-west").Nodes[0], s).PutStore(w.deadline(), w.store(3, to))
	w.check(err)
}

// name reads from a node the name of the store that rename changes.
func (w *world) name(n *planet.Node) string {
	w.Helper()
	st, err := w.client(n, new(client.Session)).Store(w.deadline(), w.stores[3], client.ReadOptions{})
	w.check(err)
	return st.Name
}

func (w *world) length(n *planet.Node, s *client.Session, id shortline.StoreID) int {
	w.Helper()
	if s == nil {
		s = new(client.Session)
	}
	q, err := w.client(n, s).Queue(w.deadline(), id, client.ReadOptions{})
	w.check(err)
	return q.Length
}

func epochOf(t *testing.T, s *client.Session) uint64 {
	t.Helper()
	token, err := replication.ParseToken(s.Token())
	if err != nil {
		t.Fatal(err)
	}
	return token.Epoch
}

// Two ways to replace the data with a backup.
const (
	// diskSnapshot stays on its old timeline, so standbys of the lost history can connect to it.
	diskSnapshot = "rmdir data; mv backup data"
	// recoveredCopy begins a timeline of its own, as after pgBackRest.
	recoveredCopy = diskSnapshot + `
	printf "restore_command = 'false'\nrecovery_target = 'immediate'\nrecovery_target_action = 'promote'\n" ` +
		`>>data/postgresql.auto.conf
	: >data/recovery.signal
	chown --reference=data data/recovery.signal`
)

// restoreAt restores the backup of the primary, eu-west. It uses the commands for several regions in
// docs/operations/restore.md. The script restore replaces pgBackRest.
func (w *world) restoreAt(r *planet.Region, restore string) {
	w.Helper()
	w.restoreFrom(r, restore, nil)
}

// restoreFrom is like restoreAt, but restores the data with putBack if that is not nil.
func (w *world) restoreFrom(r *planet.Region, restore string, putBack func()) {
	w.Helper()
	text, err := os.ReadFile("../../docs/operations/restore.md")
	w.check(err)
	_, section, _ := strings.Cut(string(text), "## Several regions")
	blocks, err := blocksOf(section)
	w.check(err)
	here := []*planet.Region{r}
	others := slices.DeleteFunc(w.Regions(), func(other *planet.Region) bool { return other == r })
	at := [][]*planet.Region{w.Regions(), w.Regions(), here, here, others, w.Regions(), w.Regions(), here}
	if len(blocks) != len(at) {
		w.Fatalf("the page has %d blocks of commands for several regions, and the test knows where %d are typed",
			len(blocks), len(at))
	}
	for i, block := range blocks {
		if putBack != nil && strings.Contains(block.text, "pgbackrest") {
			putBack()
			continue
		}
		if i == len(blocks)-1 {
			w.eventually("somebody leads the control plane", func() bool {
				c, err := w.cluster()
				return err == nil && c.Complete
			})
		}
		var calls sync.WaitGroup
		failed := make(chan error, 2*len(w.Regions()))
		for _, region := range at[i] {
			for _, call := range w.types(region, block.text, restore) {
				calls.Go(func() { failed <- call(w.deadline()) })
			}
		}
		calls.Wait()
		close(failed)
		for err := range failed {
			w.check(err)
		}
	}
}

// types runs a page's commands on the machines of a region, and returns their calls to systemd.
func (w *world) types(r *planet.Region, commands, restore string) (calls []func(context.Context) error) {
	w.Helper()
	db, asked := filepath.Dir(r.Postgres.Data()), filepath.Join(w.TempDir(), "asked")
	script := `set -e
shortline() { "$PROGRAM" "$@"; }
systemctl() { echo "$@" >>"$ASKED"; }
runuser() { shift 3; "$@"; }
pgbackrest() { ` + restore + `; }
` + strings.NewReplacer("/var/lib/shortline-db", db, "/var/lib/shortline", nodeFolder(w, r)).Replace(commands)
	cmd := exec.CommandContext(w.deadline(), "sh", "-c", script)
	cmd.Dir = w.TempDir()
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "PROGRAM=" + testProgram(w.T), "SHORTLINE_TEST_MAIN=1",
		"ASKED=" + asked, "SHORTLINE_DEPLOYMENT=planet",
		"SHORTLINE_ADMIN_SERVER=" + r.Nodes[0].Admin(), "SHORTLINE_KEY=" + w.AdminKey()}
	said, err := cmd.CombinedOutput()
	w.Logf("%s: %s%s", r.ID, commands, said)
	w.check(err)
	text, _ := os.ReadFile(asked)
	for line := range strings.Lines(string(text)) {
		call := map[string]func(context.Context) error{
			"stop shortline":     func(context.Context) error { return r.Nodes[0].Stop() },
			"stop shortline-db":  func(context.Context) error { return r.Postgres.Stop() },
			"start shortline":    r.Nodes[0].Start,
			"start shortline-db": r.Postgres.Start,
		}[strings.TrimSpace(line)]
		if call == nil {
			w.Fatalf("the page calls systemctl %s", line)
		}
		calls = append(calls, call)
	}
	return calls
}

// restoreControl makes a region the only voter. The region's node must be stopped.
func (w *world) restoreControl(r *planet.Region, more ...string) {
	w.Helper()
	args := append([]string{"control", "restore", "--data", nodeFolder(w, r), "--sole-voter", string(r.ID), "--confirm",
		string(r.ID), "--reason", "a test"}, more...)
	got := shell(w.T, nil, "", args...)
	w.Logf("shortline %s\n%s%s", strings.Join(args, " "), got.stdout, got.stderr)
	if got.code != 0 {
		w.Fatal("it failed")
	}
}

// forgetControl deletes the control state of a region's voter.
func (w *world) forgetControl(r *planet.Region) {
	w.Helper()
	w.check(os.RemoveAll(filepath.Join(nodeFolder(w, r), "control")))
}

func nodeFolder(w *world, r *planet.Region) string {
	return filepath.Join(w.Dir(), string(r.ID), "node-1")
}

// Two of three regions are lost, including the primary. The third continues alone, following
// docs/operations/control-state.md. The others rejoin when they are back.
func TestPlanetGoesOnWithASoleVoter(t *testing.T) {
	if testing.Short() {
		t.Skip("starts three regions")
	}
	w := startWorld(t, 4, planet.Options{Nodes: 1})
	eu := w.Region("eu-west")
	w.zero(eu.Nodes[0])
	w.eventually("both standbys confirm writes", func() bool { return w.durable() && len(w.syncSet()) == 2 })
	before := w.keyed(eu.Nodes[0], w.stores[0], "before")
	w.caughtUp(before)
	w.dies("ap-southeast") // the standby first, or it takes over before it dies
	w.dies("us-east")

	w.check(eu.Nodes[0].Stop())
	w.restoreControl(eu, "--primary", "eu-west")
	w.check(eu.Nodes[0].Start(w.deadline()))
	w.eventually("eu-west takes writes alone", func() bool {
		return w.Primary() == "eu-west" && w.mode() == regions.Degraded
	})
	restored := time.Now()
	alone := w.keyed(eu.Nodes[0], w.stores[1], "alone")

	for _, id := range []regions.ID{"us-east", "ap-southeast"} {
		w.forgetControl(w.Region(id))
		w.check(w.Region(id).Postgres.Start(w.deadline()))
		w.check(w.Region(id).Nodes[0].Start(w.deadline()))
	}
	w.eventually("the others follow and confirm writes", func() bool {
		return w.follows("us-east") && w.follows("ap-southeast") && w.durable()
	})
	w.caughtUp(alone)
	for _, n := range w.Nodes() {
		if a, b := w.length(n, before, w.stores[0]), w.length(n, alone, w.stores[1]); a != 1 || b != 1 {
			t.Errorf("%s has %d of the write before and %d of that in between", n.Name(), a, b)
		}
	}
	w.eventually("all have votes, and know it", func() bool {
		return !slices.ContainsFunc(w.Nodes(), func(n *planet.Node) bool {
			return w.metric(n, "shortline_control_voters") != 3
		})
	})
	// A restore counts as an aborted operation, which blocks automatic failover for a while.
	w.eventually("a failover is allowed again", func() bool { return time.Since(restored) > regions.AfterAbort })
	w.dies("eu-west")
	w.eventually("another region takes writes", func() bool { return w.Primary() != "eu-west" })
	w.keyed(w.Region(w.Primary()).Nodes[0], w.stores[2], "after")
}

// mode is how writes are confirmed.
func (w *world) mode() regions.DurabilityMode {
	c, err := w.cluster()
	if err != nil {
		return ""
	}
	return c.Durability.Mode
}
