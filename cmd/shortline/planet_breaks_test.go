package main

import (
	"context"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/edge/client"
	"github.com/shortline/shortline/internal/planet"
	"github.com/shortline/shortline/regions"
)

// TestPlanetBreaks injects the faults that need separate networks or disks into three regions. Each fault runs under a
// load whose writes are verified, and the regions must then recover by themselves. TestChaos covers random faults.
func TestPlanetBreaks(t *testing.T) {
	if testing.Short() {
		t.Skip("starts three regions")
	}
	planet.NeedSeparable(t)
	w := startWorld(t, 8, planet.Options{Nodes: 1, Separate: true, DatabaseBytes: 400 << 20})
	for _, part := range []struct {
		name string
		test func(*chaos, *steadyLoad)
		long bool // only with SHORTLINE_TEST_LONG
	}{
		{"the primary region is cut off", (*chaos).testCutOff, false},
		{"the primary is not heard", func(c *chaos, l *steadyLoad) { c.testOneWay(l, true) }, false},
		{"the primary hears nobody", func(c *chaos, l *steadyLoad) { c.testOneWay(l, false) }, true},
		{"PostgreSQL of the primary stands still", (*chaos).testFrozenServer, false},
		// On an overloaded machine the lease expires even without this fault.
		{"the raft leader stands still", (*chaos).testFrozenLeader, true},
		{"the disk of the primary is full", (*chaos).testFullDisk, true},
	} {
		t.Run(part.name, func(t *testing.T) {
			if part.long && !longTests {
				t.Skip("takes longer; set SHORTLINE_TEST_LONG=1")
			}
			c := &chaos{world: w.part(t), log: w.out, began: time.Now()}
			c.rest()
			c.zero(c.Region(c.Primary()).Nodes[0])
			loaded := *c.world
			loaded.stores = w.stores[1:] // the first store is for the test's own writes
			l := loaded.load(w.Nodes(), true)
			c.eventually("writes are acknowledged", func() bool { return l.count() > 30 })
			part.test(c, l)
			c.say("at rest after %v", c.rest().Round(10*time.Millisecond))
			before := l.count()
			c.eventually("writes go on", func() bool { return l.count() > before+30 })
			l.settle(part.name)
		})
	}
}

// moves waits until a region other than old takes and acknowledges writes.
func (c *chaos) moves(old regions.ID, l *steadyLoad) {
	c.Helper()
	c.within(time.Minute, "another region than "+string(old)+" takes writes", func(v regions.Cluster) bool {
		return v.Primary != old && v.Operation == nil
	})
	before := l.count()
	c.eventually("writes go on", func() bool { return l.count() > before+30 })
}

// acknowledged sends some writes to a node and returns how many are acknowledged in time.
func (c *chaos) acknowledged(n *planet.Node, within time.Duration) int64 {
	ctx, cancel := context.WithTimeout(c.Context(), within)
	defer cancel()
	var all sync.WaitGroup
	var done atomic.Int64
	for length := range 4 {
		all.Go(func() {
			if _, err := c.client(n, nil).SetQueue(ctx, shortline.QueueUpdate{ID: c.stores[0], Length: &length},
				client.WriteOptions{}); err == nil {
				done.Add(1)
			}
		})
	}
	all.Wait()
	return done.Load()
}

// strong does a strong read of a store at a node.
func (c *chaos) strong(n *planet.Node, within time.Duration) error {
	ctx, cancel := context.WithTimeout(c.Context(), within)
	defer cancel()
	_, err := c.client(n, nil).Queue(ctx, c.stores[0], client.ReadOptions{Consistency: client.Strong})
	return err
}

// The primary region is cut off in both directions, and another region takes over. The isolated region stops
// acknowledging writes and answering strong reads. When the network heals, it saves its unreplicated writes and becomes
// a held standby by itself.
func (c *chaos) testCutOff(l *steadyLoad) {
	old := c.Region(c.Primary())
	if n := c.acknowledged(old.Nodes[0], time.Minute); n != 4 {
		c.Fatalf("before anything happens %d of 4 writes are acknowledged", n)
	}
	c.check(c.strong(old.Nodes[0], time.Minute))
	c.check(c.Drop(old.ID, "", planet.Everything))
	c.moves(old.ID, l)
	if n := c.acknowledged(old.Nodes[0], 3*time.Second); n > 0 {
		c.Errorf("%s is cut off, and acknowledges %d writes", old.ID, n)
	}
	if c.strong(old.Nodes[0], 3*time.Second) == nil {
		c.Errorf("%s is cut off, and answers a strong read", old.ID)
	}
	c.check(c.Mend())
	c.within(time.Minute, "the old primary follows, held", func(v regions.Cluster) bool {
		return well(v, false) && c.held(old.ID)
	})
	if files, err := old.Postgres.Lost(); err != nil || len(files) == 0 {
		c.Errorf("what only %s had is in no file: %v", old.ID, err)
	}
}

// Traffic is cut in one direction, either from or to the primary region. There is still only one writer.
func (c *chaos) testOneWay(_ *steadyLoad, mute bool) {
	primary := c.Primary()
	for _, r := range c.Regions() {
		switch {
		case r.ID == primary:
		case mute:
			c.check(c.Drop(primary, r.ID, planet.Everything))
		default:
			c.check(c.Drop(r.ID, primary, planet.Everything))
		}
	}
	c.within(time.Minute, "another region takes writes", func(v regions.Cluster) bool {
		return v.Primary != primary && v.Operation == nil
	})
	c.check(c.Mend())
}

// The primary's whole PostgreSQL is frozen while its nodes keep running. When it resumes, it believes that it is still
// the primary.
func (c *chaos) testFrozenServer(l *steadyLoad) {
	old := c.Region(c.Primary())
	c.check(old.Postgres.FreezeServer())
	c.moves(old.ID, l)
	c.check(old.Postgres.ThawServer())
}

// Freezing the control plane's leader must not cause a failover.
func (c *chaos) testFrozenLeader(l *steadyLoad) {
	v, _ := c.view()
	leader := c.nodeCalled(v.Leader)
	if strings.HasPrefix(leader.Name(), string(v.Primary)) {
		c.Fatalf("%s leads in the primary region", leader.Name())
	}
	c.check(leader.Pause())
	c.within(time.Minute, "another leads", func(n regions.Cluster) bool { return n.Leader != v.Leader })
	before := l.count()
	c.eventually("writes go on", func() bool { return l.count() > before+30 })
	time.Sleep(7 * time.Second) // long enough for a leader that hears nothing to suspect a failure
	c.check(leader.Resume())
	c.rest()
	if n, _ := c.view(); n.PrimaryEpoch != v.PrimaryEpoch {
		c.Errorf("the primary moved from %s in epoch %d to %s in epoch %d",
			v.Primary, v.PrimaryEpoch, n.Primary, n.PrimaryEpoch)
	}
}

func (c *chaos) nodeCalled(name string) *planet.Node {
	for _, n := range c.Nodes() {
		if n.Name() == name {
			return n
		}
	}
	c.Fatalf("no node is called %q", name)
	return nil
}

// readyz returns a process's readiness response.
func (c *chaos) readyz(base string) string {
	res, err := c.http.Get(base + "/readyz")
	if err != nil {
		return err.Error()
	}
	defer func() { _ = res.Body.Close() }()
	text, _ := io.ReadAll(res.Body)
	return string(text)
}

// The disk fills up twice. With no room for a row, writes are refused with that reason. With no room for the WAL,
// another region becomes primary. The region recovers both times once there is room.
func (c *chaos) testFullDisk(l *steadyLoad) {
	old := c.Region(c.Primary())
	c.check(old.Postgres.Fill())
	c.eventually("the log says why nothing is written", func() bool {
		return strings.Contains(c.out.String(), "the server's disk is full")
	})
	full := "the disk of " + old.Postgres.Data() + " is full (0 MiB are free): make room"
	for _, base := range []string{old.Nodes[0].Admin(), old.Postgres.Admin()} {
		c.eventually("readiness names the full disk", func() bool { return strings.Contains(c.readyz(base), full) })
	}
	c.check(old.Postgres.Clear())
	before := l.count()
	c.eventually("writes go on", func() bool { return l.count() > before+30 })

	c.check(old.Postgres.Fill())
	c.eventually("the server does not go on", func() bool { // its WAL needs a new file
		_, err := old.Postgres.Rows(c.deadline(), "shortline", "SELECT pg_switch_wal()")
		return err != nil
	})
	c.moves(old.ID, l)
	c.check(old.Postgres.Clear())
}
