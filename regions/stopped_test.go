package regions

import (
	"strings"
	"testing"
	"time"
)

// Every cause that stops all writes is reported with its duration and the next command. Nothing is reported while
// writes work.
func TestStopped(t *testing.T) {
	silent := func(for_ time.Duration) func(*Sight) {
		return func(b *Sight) { b.Silent, b.Failing, b.Away, b.Steady = for_, for_, for_, 0 }
	}
	alone := func(s *Situation) {
		s.see("b", silent(40*time.Second))
		s.see("c", silent(30*time.Second))
		s.see("a", func(a *Sight) { a.Status.Standbys = nil })
	}
	for _, c := range []struct {
		name      string
		given     func(*testing.T, *Situation)
		why, next string
		since     float64
	}{
		{"all is well", func(*testing.T, *Situation) {}, "", "", 0},
		{"one standby is dead", func(_ *testing.T, s *Situation) { s.see("b", silent(time.Minute)) }, "", "", 0},
		{"the agent alone is silent", func(_ *testing.T, s *Situation) {
			s.see("a", func(a *Sight) { a.Silent, a.Failing = time.Minute, time.Minute })
		}, "", "", 0},
		{"a lease is renewed late", func(_ *testing.T, s *Situation) { s.Renewed = time.Second }, "", "", 0},
		{"no standby is left", func(_ *testing.T, s *Situation) { alone(s) },
			"a waits for a standby to confirm each write, and none of b, c streams", "shortline region drain b", 30},
		{"no standby is left, and none is needed", func(_ *testing.T, s *Situation) {
			alone(s)
			s.see("a", func(a *Sight) { a.Status.Sync = nil })
		}, "", "", 0},
		{"the region is dead", func(_ *testing.T, s *Situation) { s.dead() }, "the database of a does not work",
			"another region takes over by itself", 3},
		{"the region is dead, and this leader is new", func(_ *testing.T, s *Situation) {
			s.dead()
			s.Lapsed = time.Minute
		}, "the database of a does not work", "by itself", 60},
		{"the region is dead, and the automation paused", func(t *testing.T, s *Situation) {
			s.dead()
			s.do(t, Command{At: t0, Automation: &Automation{Paused: true}})
		}, "the database of a does not work", "shortline region failover --to b", 3},
		{"the region is dead, and a standby", func(_ *testing.T, s *Situation) {
			s.dead()
			s.see("c", silent(time.Minute))
		}, "the database of a does not work", "--to b --allow-data-loss", 3},
		{"the nodes are dead", func(_ *testing.T, s *Situation) { s.Renewed = 4 * time.Second },
			"no node of a renews its lease", "start the nodes of a", 4},
		{"PostgreSQL does not start", func(_ *testing.T, s *Situation) {
			s.see("a", func(a *Sight) {
				a.Failing, a.Err, a.Status = 9*time.Second, "no room", DatabaseStatus{Role: RoleDown}
			})
			for _, id := range []ID{"b", "c"} {
				s.see(id, func(b *Sight) { b.Status.Streaming = false })
			}
		}, "the database of a does not work: no room", "by itself", 9},
		{"a failover is under way", func(t *testing.T, s *Situation) {
			s.dead()
			s.do(t, failover(2))
		}, "a failover from a is under way", "shortline region watch", 3},
	} {
		s := calm(t)
		c.given(t, &s)
		got := s.Stopped(Policy{})
		switch {
		case got == nil && c.why == "":
		case got == nil || c.why == "" || !strings.Contains(got.Why, c.why) || !strings.Contains(got.Next, c.next) ||
			got.ForS < c.since-0.01 || got.ForS > c.since+0.01:
			t.Errorf("%s: %+v; want %q and %q for %v s", c.name, got, c.why, c.next, c.since)
		}
		if l := s.Cluster(Policy{}, "a", t0).Stopped; (l == nil) != (got == nil) {
			t.Errorf("%s: the list says %+v", c.name, l)
		}
	}
	s := calm(t)
	s.Led = 0
	if got := s.Cluster(Policy{}, "", t0).Stopped; got == nil || !strings.Contains(got.Next, "control restore") {
		t.Errorf("nobody leads: %+v", got)
	}
	if got := s.Cluster(Policy{}, "b", t0).Stopped; got != nil {
		t.Errorf("somebody leads and could not be asked: %+v", got)
	}
}

// Each unhealthy region has a next step. It has a lag only if its position is meaningful.
func TestRegionsNext(t *testing.T) {
	held := func(t *testing.T, s *Situation) {
		s.State = s.State.withRegion("b", func(r *RegionState) { r.Held = true })
	}
	for _, c := range []struct {
		name  string
		given func(*testing.T, *Situation)
		next  string
		lag   bool
	}{
		{"it is well", func(*testing.T, *Situation) {}, "", true},
		{"it is silent", func(_ *testing.T, s *Situation) { s.see("b", func(b *Sight) { b.Silent = time.Minute }) },
			"systemctl start shortline-db", true},
		{"it was failed over from", held, "shortline region undrain b", true},
		{"it was failed over from, and rejoins", func(t *testing.T, s *Situation) {
			held(t, s)
			s.see("b", func(b *Sight) { b.Status = DatabaseStatus{Role: RoleRejoin} })
		}, "wait until its database is a standby again, then: shortline region undrain b", false},
		{"it is of another history", func(_ *testing.T, s *Situation) {
			s.see("b", func(b *Sight) {
				b.Status.Timeline, b.Status.Streaming, b.Steady, b.Away = 7, false, 0, time.Minute
			})
			s.see("a", func(a *Sight) { a.Status.Standbys = map[ID]LSN{"c": 990} })
		}, "journalctl -u shortline-db", false},
		{"its database does not start", func(_ *testing.T, s *Situation) {
			s.see("b", func(b *Sight) { b.Failing, b.Status = time.Minute, DatabaseStatus{Role: RoleDown} })
		}, "see why PostgreSQL does not work", false},
		{"it replays nothing", func(_ *testing.T, s *Situation) {
			s.see("b", func(b *Sight) { b.Status.Paused = true })
		}, "SELECT pg_wal_replay_resume()", true},
		{"it is drained", func(_ *testing.T, s *Situation) {
			s.State = s.State.withRegion("b", func(r *RegionState) { r.Duty = Drained })
		}, "shortline region undrain b", true},
	} {
		s := calm(t)
		c.given(t, &s)
		b := s.Cluster(Policy{}, "a", t0).Regions[1]
		if b.Name != "b" || (c.next == "") != (b.Next == "") || !strings.Contains(b.Next, c.next) ||
			(b.LagBytes != nil) != c.lag {
			t.Errorf("%s: next %q, lag %v; want %q, lag %v", c.name, b.Next, b.LagBytes, c.next, c.lag)
		}
		if e := s.Explain("b", Policy{}, Room{}); e.Next != b.Next {
			t.Errorf("%s: the explanation says %q", c.name, e.Next)
		}
	}
}

// The summary says how a region can become primary, if it can.
func TestExplainNamesTheWay(t *testing.T) {
	for _, c := range []struct {
		name, region string
		given        func(*testing.T, *Situation)
		says         string
	}{
		{"all is well", "b", func(*testing.T, *Situation) {}, "shortline region switchover --to b"},
		{"the primary is dead", "b", func(_ *testing.T, s *Situation) { s.dead() },
			"b can become primary now, without a: shortline region failover --to b"},
		{"so is a standby", "b", func(_ *testing.T, s *Situation) {
			s.dead()
			s.see("c", func(c *Sight) { c.Silent, c.Failing = time.Minute, time.Minute })
		}, "--to b --allow-data-loss"},
		{"it was failed over from, and is dead", "a", func(t *testing.T, s *Situation) {
			s.State.Primary = "b"
			s.State = s.State.withRegion("a", func(r *RegionState) { r.Held = true })
			s.dead()
		}, "a cannot become primary now: the database of a does not answer"},
	} {
		s := calm(t)
		c.given(t, &s)
		if e := s.Explain(ID(c.region), Policy{}, Room{}); !strings.Contains(e.Summary, c.says) ||
			strings.Contains(e.Summary, "came back") {
			t.Errorf("%s: %q, want %q", c.name, e.Summary, c.says)
		}
	}
}
