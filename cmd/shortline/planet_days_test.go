package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/edge/client"
	"github.com/shortline/shortline/internal/planet"
	"github.com/shortline/shortline/regions"
)

// These tests cover what happens in the days after a failure.

// After a failover, one standby is reachable but cannot follow the new primary. Writes resume without an operator as
// soon as the old primary is back. When the standby recovers, it replaces the old primary in the sync set.
func TestPlanetIsNotHeldUpByOneStandby(t *testing.T) {
	if testing.Short() {
		t.Skip("starts three regions")
	}
	w := startWorld(t, 1, planet.Options{Nodes: 1})
	w.eventually("both standbys confirm writes", func() bool { return w.durable() && len(w.syncSet()) == 2 })
	for _, id := range []regions.ID{"eu-west", "ap-southeast"} {
		w.sql(id, "SELECT pg_wal_replay_pause()") // a promotion ends the pause
	}
	w.dies("us-east")
	w.eventually("another region is primary", func() bool { return w.Primary() != "us-east" })
	w.check(w.Region("us-east").Postgres.Start(w.deadline()))
	w.eventually("us-east confirms writes", func() bool {
		return slices.Equal(w.syncSet(), []regions.ID{"us-east"}) && w.durable()
	})
	w.setQueue(w.Region(w.Primary()).Nodes[0], new(client.Session), w.stores[0], 2)

	sick := regions.ID("eu-west")
	if w.Primary() == sick {
		sick = "ap-southeast"
	}
	w.sql(sick, "SELECT pg_wal_replay_resume()")
	w.eventually(string(sick)+" alone confirms writes", func() bool {
		return slices.Equal(w.syncSet(), []regions.ID{sick}) && w.durable()
	})
	w.setQueue(w.Region(w.Primary()).Nodes[0], new(client.Session), w.stores[0], 3)
}

// sql queries the database of a region.
func (w *world) sql(id regions.ID, sql string) [][]string {
	w.Helper()
	rows, err := w.Region(id).Postgres.Rows(w.deadline(), "shortline", sql)
	w.check(err)
	return rows
}

// The primary region dies while automatic failover is paused. One of the two standbys lines up behind the other, and
// the operator names that one as the new primary.
func TestPlanetFailsOverToWhoIsNamed(t *testing.T) {
	if testing.Short() {
		t.Skip("starts three regions")
	}
	w := startWorld(t, 1, planet.Options{Nodes: 1})
	w.eventually("both standbys confirm writes", func() bool { return w.durable() && len(w.syncSet()) == 2 })
	w.verb("pause")
	w.dies("us-east")
	var named regions.ID
	w.eventually("one lines up behind the other", func() bool {
		c, err := w.cluster()
		for _, r := range c.Regions {
			if err == nil && r.Database != nil && r.Database.Upstream != "us-east" && r.Database.Upstream != "" {
				named = r.Name
			}
		}
		return named != ""
	})
	w.eventually("the failover begins", func() bool {
		_, err := w.client(w.Region(named).Nodes[0], nil).AdminPost(w.deadline(),
			"failover", map[string]any{"to": named, "reason": "the other has no power for long"}, nil)
		return err == nil
	})
	w.eventually(string(named)+" takes writes", func() bool {
		c, err := w.cluster()
		return err == nil && c.Primary == named && c.Operation == nil
	})
	w.setQueue(w.Region(named).Nodes[0], new(client.Session), w.stores[0], 2)
}

// A standby is down until the primary has removed the WAL that it needs. It is then rebuilt automatically.
func TestPlanetCopiesAStandbyWithoutLog(t *testing.T) {
	if testing.Short() {
		t.Skip("starts two regions")
	}
	w := startWorld(t, 1, planet.Options{Nodes: 1, Regions: []regions.ID{"us-east", "eu-west"}})
	w.eventually("eu-west confirms writes", w.durable)
	away := w.Region("eu-west").Postgres
	away.Kill()
	w.sql("us-east", "ALTER SYSTEM SET max_slot_wal_keep_size = '4MB'")
	w.sql("us-east", "ALTER SYSTEM SET wal_keep_size = 0")
	w.sql("us-east", "SELECT pg_reload_conf()")
	w.eventually("the log is gone", func() bool {
		w.sql("us-east",
			"SELECT count(pg_logical_emit_message(false, 'x', repeat('x', 1000000))) FROM generate_series(1, 10)")
		w.sql("us-east", "SELECT pg_switch_wal()")
		w.sql("us-east", "CHECKPOINT")
		return w.sql("us-east",
			"SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'eu_west' AND wal_status = 'lost'")[0][0] ==
			"1"
	})
	w.check(away.Start(w.deadline()))
	two := 2
	// Only a write proves it. A standby that asks for missing WAL also seems to stream for a moment.
	w.eventually("eu-west confirms writes again", func() bool {
		_, err := w.client(w.Region("eu-west").Nodes[0], new(client.Session)).SetQueue(w.deadline(),
			shortline.QueueUpdate{ID: w.stores[0], Length: &two}, client.WriteOptions{})
		return err == nil && slices.Equal(w.syncSet(), []regions.ID{"eu-west"}) && w.durable() && w.follows("eu-west")
	})
}

// After the primary has moved, regions lose their disks and restart with their original settings. These are --db-init,
// and a --db-init-from that names the first primary, which is down.
func TestPlanetRegionsLoseTheirDisks(t *testing.T) {
	if testing.Short() {
		t.Skip("starts three regions")
	}
	w := startWorld(t, 1, planet.Options{Nodes: 1})
	w.eventually("both standbys confirm writes", func() bool { return w.durable() && len(w.syncSet()) == 2 })
	w.switchTo("eu-west")
	w.setQueue(w.Region("eu-west").Nodes[0], new(client.Session), w.stores[0], 2)
	lost := []regions.ID{"ap-southeast", "us-east"}
	for _, id := range lost {
		w.Region(id).Postgres.Kill()
		w.check(w.Region(id).Postgres.Wipe())
	}
	for _, id := range lost {
		w.check(w.Region(id).Postgres.Start(w.deadline()))
		w.eventually(string(id)+" follows", func() bool { return w.follows(id) })
	}
	w.eventually("both confirm writes again", func() bool { return w.durable() && len(w.syncSet()) == 2 })
	if w.Primary() != "eu-west" {
		t.Errorf("%s is primary", w.Primary())
	}
	w.setQueue(w.Region("us-east").Nodes[0], new(client.Session), w.stores[0], 3)
}

// The primary's database is reverted to an older copy and restarted before any failover. Its standbys are ahead of it,
// so it acknowledges nothing. A standby takes over, and the old primary is rebuilt.
func TestPlanetPrimaryIsPutBack(t *testing.T) {
	if testing.Short() {
		t.Skip("starts three regions")
	}
	w := startWorld(t, 8, planet.Options{Nodes: 1})
	c := &chaos{world: w, log: w.out, began: time.Now()}
	c.rest()
	w.switchTo("eu-west") // so the primary's WAL will begin at the copy, not at the start of its timeline
	c.rest()
	w.zero(w.Nodes()[0])
	l := w.load(w.Nodes(), true)
	w.verb("pause") // or a standby could take over before the restart
	_, mend, err := c.revert(scene{primary: w.Region("eu-west"), coin: true})
	w.check(err)
	w.check(mend())
	c.starts.Wait()
	c.within(time.Minute, "the failover is wanted", func(v regions.Cluster) bool { return len(v.Blocked) > 0 })
	w.verb("resume")
	c.within(time.Minute, "another region takes writes", func(v regions.Cluster) bool {
		return v.Primary != "eu-west" && v.Operation == nil
	})
	c.rest()
	l.settle("the primary is put back")
	for _, f := range c.everyCopyIs() {
		t.Error(f)
	}
}

// lateMishaps are the faults of the days after a failure: something is lost, full, reverted or stopped by hand. They
// need a planet with its own file systems.
func lateMishaps() []mishap {
	mend := func() error { return nil }
	return []mishap{
		{name: "a region loses its disk", takes: allLoss, begin: func(c *chaos, s scene) (string, func() error, error) {
			d := s.any().Postgres
			d.Kill()
			return string(s.any().ID), func() error { return c.revive(d) }, d.Wipe()
		}},
		{name: "a region is put back to an older copy", takes: newLoss, begin: (*chaos).revert},
		{name: "a disk is full", begin: func(_ *chaos, s scene) (string, func() error, error) {
			d := s.any().Postgres
			return string(s.any().ID), d.Clear, d.Fill()
		}},
		{name: "a standby does not replay", begin: func(c *chaos, s scene) (string, func() error, error) {
			r := s.standbys[0]
			_, err := c.query(r, "SELECT pg_wal_replay_pause()")
			return string(r.ID), func() error {
				return c.insist(r, "SELECT pg_wal_replay_resume() WHERE pg_is_in_recovery()")
			}, err
		}},
		{name: "a standby's receiver is frozen", begin: func(c *chaos, s scene) (string, func() error, error) {
			r := s.standbys[0]
			rows, err := c.query(r, "SELECT pid FROM pg_stat_wal_receiver")
			if err != nil || len(rows) == 0 {
				return "", nil, cmp.Or(err, errors.New("it receives nothing"))
			}
			pid, err := strconv.Atoi(rows[0][0])
			if err == nil {
				err = syscall.Kill(pid, syscall.SIGSTOP)
			}
			return string(r.ID), func() error { return syscall.Kill(pid, syscall.SIGCONT) }, err
		}},
		{name: "a standby is told to follow nobody", begin: func(c *chaos, s scene) (string, func() error, error) {
			_, err := c.query(s.standbys[0], "ALTER SYSTEM SET primary_conninfo = ''", "SELECT pg_reload_conf()")
			return string(s.standbys[0].ID), mend, err
		}},
		{name: "a slot is lost, and its log", begin: func(c *chaos, s scene) (string, func() error, error) {
			return fmt.Sprintf("that of %s at %s", s.standbys[0].ID, s.primary.ID), mend,
				c.loseSlot(s.primary, s.standbys[0])
		}},
	}
}

// revert replaces a region's database with an older copy. The first call makes the copy. A later call goes back to the
// state at the previous call.
func (c *chaos) revert(s scene) (string, func() error, error) {
	r := s.any()
	switch err := r.Postgres.Backup(c.deadline(), r.Postgres); {
	case err == nil:
		c.eventually("more is written", c.more(s.primary, 100))
	case !errors.Is(err, fs.ErrExist):
		return "", nil, err
	}
	r.Postgres.Kill()
	return string(r.ID), func() error { return c.revive(r.Postgres) }, r.Postgres.Revert()
}

// more returns a function that reports whether a region's database has received that many writes since this call.
func (c *chaos) more(r *planet.Region, writes int) func() bool {
	const written = "SELECT sum(length) FROM shortline.queues"
	count := func() int {
		rows, err := c.query(r, written)
		if err != nil {
			return 0
		}
		n, _ := strconv.Atoi(rows[0][0])
		return n
	}
	before := count()
	return func() bool { return count() >= before+writes }
}

// loseSlot drops a standby's replication slot at the primary, and makes the primary remove the WAL that follows.
func (c *chaos) loseSlot(primary, standby *planet.Region) error {
	slot := "slot_name = '" + strings.ReplaceAll(string(standby.ID), "-", "_") + "'"
	for end := time.Now().Add(10 * time.Second); ; {
		_, failed := c.query(primary,
			"SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots WHERE active AND "+slot,
			"SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE NOT active AND "+slot)
		rows, err := c.query(primary, "SELECT slot_name FROM pg_replication_slots WHERE "+slot)
		if err == nil && len(rows) == 0 {
			break
		}
		if time.Now().After(end) { // the standby was quicker each time, or the database does not answer
			return errors.Join(errors.New("the slot is still there"), failed, err)
		}
	}
	_, err := c.query(primary,
		"SELECT count(pg_logical_emit_message(false, 'x', repeat('x', 1000000))) FROM generate_series(1, 12)",
		"SELECT pg_switch_wal()", "CHECKPOINT")
	return err
}

// query runs SQL statements on a region's database, and returns the rows of the last one.
func (c *chaos) query(r *planet.Region, all ...string) (rows [][]string, err error) {
	ctx, cancel := context.WithTimeout(c.Context(), 10*time.Second)
	defer cancel()
	for _, sql := range all {
		if rows, err = r.Postgres.Rows(ctx, "shortline", sql); err != nil {
			return nil, fmt.Errorf("%s: %s: %w", r.ID, sql, err)
		}
	}
	return rows, nil
}

// insist retries SQL on a region's database until it succeeds. It may have to wait for another fault to end.
func (c *chaos) insist(r *planet.Region, sql string) error {
	c.starts.Go(func() {
		var err error
		for end := time.Now().Add(2 * time.Minute); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
			if _, err = c.query(r, sql); err == nil {
				return
			}
		}
		c.Error(err)
	})
	return nil
}

// keepLittleLog makes all databases keep only the WAL that their slots need. Effects that would take months then appear
// in minutes.
func (c *chaos) keepLittleLog() {
	c.Helper()
	for _, r := range c.Regions() {
		_, err := c.query(r, "ALTER SYSTEM SET wal_keep_size = 0", "ALTER SYSTEM SET max_wal_size = '64MB'",
			"SELECT pg_reload_conf()")
		c.check(err)
	}
}

// replay waits until every standby has replayed what the primary has now. Streaming alone does not prove that.
func (c *chaos) replay() {
	c.Helper()
	primary := c.Primary()
	now := c.sql(primary, "SELECT pg_current_wal_flush_lsn()")[0][0]
	for _, r := range c.Regions() {
		if r.ID != primary {
			c.eventually(string(r.ID)+" has replayed "+now, func() bool {
				rows, err := c.query(r, "SELECT pg_last_wal_replay_lsn() >= '"+now+"'")
				return err == nil && rows[0][0] == "t"
			})
		}
	}
}

// everyCopyIs compares the standbys' databases with the primary's, and returns what differs.
func (c *chaos) everyCopyIs() (faults []string) {
	c.Helper()
	c.replay()
	const all = `SELECT 'store', id, rev, body::text FROM shortline.stores UNION ALL SELECT 'queue', store, rev, ` +
		`length::text FROM shortline.queues ORDER BY 1, 2`
	want := c.sql(c.Primary(), all)
	for _, r := range c.Regions() {
		if got := c.sql(r.ID, all); !reflect.DeepEqual(got, want) {
			faults = append(faults, fmt.Sprintf("the database of %s has %v, the primary's %v", r.ID, got, want))
		}
	}
	return faults
}

// answers is how many writes were acknowledged or refused so far.
func (l *steadyLoad) answers() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.acks) + l.refused
}

// databaseBytes is the database size for tests that measure a copy. It is 0 by default.
func databaseBytes() int64 {
	megabytes, _ := strconv.ParseInt(os.Getenv("SHORTLINE_TEST_DATABASE_MB"), 10, 64)
	return megabytes << 20
}

// grow fills the databases of all regions to a size.
func (c *chaos) grow(bytes int64) {
	c.Helper()
	small := fmt.Sprintf("SELECT pg_database_size(current_database()) < %d", bytes)
	for c.sql(c.Primary(), small)[0][0] == "t" {
		c.sql(c.Primary(), "CREATE TABLE IF NOT EXISTS public.ballast (body text)")
		c.sql(c.Primary(),
			"INSERT INTO public.ballast SELECT repeat(md5(n::text), 30) FROM generate_series(1, 20000) n")
		c.replay()
	}
}

// TestPlanetLateMishaps injects each late mishap on its own, into the primary and into a standby, as TestChaos would.
func TestPlanetLateMishaps(t *testing.T) {
	if !longTests {
		t.Skip("takes minutes; set SHORTLINE_TEST_LONG=1")
	}
	planet.NeedSeparable(t)
	// A disk has room for the data, a backup and a new copy.
	w := startWorld(t, 12, planet.Options{Separate: true, DatabaseBytes: 1<<30 + 3*databaseBytes()})
	first := &chaos{world: w}
	first.keepLittleLog()
	first.grow(databaseBytes())
	for _, m := range lateMishaps() {
		for _, primary := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, primary %v", m.name, primary), func(t *testing.T) {
				c := &chaos{world: w.part(t), rng: rand.New(rand.NewPCG(1, 1)), log: w.out, began: time.Now()}
				c.rest()
				c.zero(c.Region(c.Primary()).Nodes[0])
				l := c.load(w.Nodes(), true)
				c.eventually("writes are acknowledged", func() bool { return l.count() > 30 })
				at := c.scene()
				at.coin = primary
				what, mend, err := m.begin(c, at)
				c.check(err)
				c.say("%s: %s", m.name, what)
				// A primary with a full disk may keep running. Each write is then refused only after --write-hold, so
				// the answers take longer than one wait allows.
				before := l.answers()
				for n := 25; n <= 100; n += 25 {
					c.eventually("writes are answered", func() bool { return l.answers() > before+n })
				}
				c.check(mend())
				c.say("at rest after %v", c.rest().Round(10*time.Millisecond))
				c.end(l)
			})
		}
	}
}
