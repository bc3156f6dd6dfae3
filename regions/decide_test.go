package regions

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

// calm is a healthy cluster of a (primary), b and c.
func calm(t *testing.T) Situation {
	t.Helper()
	s := Situation{State: three(t), Term: 3, Led: time.Hour, Renewed: 300 * time.Millisecond, Sights: map[ID]Sight{
		"a": {Known: true, Status: DatabaseStatus{Region: "a", Role: RolePrimary, System: "x", Epoch: 1, Timeline: 1,
			Position: 1000, Sync: []ID{"b", "c"}, Standbys: map[ID]LSN{"b": 1000, "c": 990}}},
		"b": standby("b", 1000), "c": standby("c", 990),
	}}
	return s
}

func standby(id ID, at LSN) Sight {
	return Sight{
		Known: true, Steady: time.Hour, Status: DatabaseStatus{Region: id, Role: RoleStandby, System: "x", Epoch: 1,
			Timeline: 1, Position: at, Upstream: "a", Streaming: true},
	}
}

// see changes one sight.
func (s *Situation) see(id ID, change func(*Sight)) {
	sight := s.Sights[id]
	change(&sight)
	s.Sights[id] = sight
}

// dead silences the primary's whole region.
func (s *Situation) dead() {
	s.Renewed = 3 * time.Second
	s.see("a", func(a *Sight) { a.Silent, a.Failing, a.Err = 3*time.Second, 3*time.Second, "connection refused" })
	for _, id := range []ID{"b", "c"} {
		s.see(id, func(b *Sight) { b.Status.Streaming = false })
	}
}

// vanish is like dead, but the processes ended a while ago and their machine is still up.
func (s *Situation) vanish(since time.Duration) {
	s.dead()
	s.Renewed = since
	s.see("a", func(a *Sight) { a.Silent, a.Failing, a.Gone = since, since, since })
}

func (s *Situation) do(t *testing.T, c ...Command) { s.State = must(t, s.State, c...) }

func (s *Situation) move(t *testing.T, m SyncMove, id ID) {
	s.do(t, Command{At: t0, Sync: &SyncChange{Move: m, Region: id, Attempt: s.State.Attempt}})
}

func TestDecide(t *testing.T) {
	intent := func(t *testing.T, s *Situation) {
		s.dead()
		s.do(t, failover(2))
	}
	decided := func(t *testing.T, s *Situation) {
		intent(t, s)
		s.do(t, Command{At: t0, Target: &Target{Epoch: 2, Region: "b", Position: 1000, Names: []ID{"c"}}})
	}
	alive := func(a *Sight) { a.Silent, a.Failing = 0, 0 }
	gone := func(a *Sight) { a.Silent, a.Failing = time.Minute, time.Minute }
	switchover := Command{
		At: t0, Intent: &Intent{Kind: Switchover, Epoch: 2, From: "a", To: "b", Members: []ID{"b", "c"}},
	}
	for _, test := range []struct {
		name    string
		given   func(*testing.T, *Situation)
		do      Doing
		region  ID
		blocked Rule
	}{
		{"all is well", func(*testing.T, *Situation) {}, Nothing, "", ""},
		{"not the leader", func(_ *testing.T, s *Situation) { s.dead(); s.Led = 0 }, Nothing, "", ""},

		// Suspicion.
		{"the region is dead", func(_ *testing.T, s *Situation) { s.dead() }, Begin, "", ""},
		{"a short lapse", func(_ *testing.T, s *Situation) {
			s.dead()
			s.Renewed = 2 * time.Second
			s.see("a", func(a *Sight) { a.Failing = 2 * time.Second })
		}, DoLineUp, "c", ""},
		{"a short lapse, and the standbys are lined up", func(_ *testing.T, s *Situation) {
			s.dead()
			s.Renewed = 2 * time.Second
			s.see("a", func(a *Sight) { a.Failing = 2 * time.Second })
			s.see("c", func(c *Sight) { c.Status.Upstream, c.Status.Streaming = "b", true })
		}, Nothing, "", ""},
		{"nobody listens at the primary and its lease has run out",
			func(_ *testing.T, s *Situation) { s.vanish(1600 * time.Millisecond) }, Begin, "", ""},
		{"nobody listens at the primary and its lease has not run out",
			func(_ *testing.T, s *Situation) { s.vanish(1400 * time.Millisecond) }, DoLineUp, "c", ""},
		{"nobody listens at the primary, whose lease has run out, and a standby streams",
			func(_ *testing.T, s *Situation) {
				s.vanish(2 * time.Second)
				s.see("b", func(b *Sight) { b.Status.Streaming = true })
			}, DoLineUp, "c", ""},
		{"a standby that lined up is ahead of the one that it follows", func(_ *testing.T, s *Situation) {
			s.vanish(1400 * time.Millisecond)
			s.see("c", func(c *Sight) { c.Status.Upstream, c.Status.Position = "b", c.Status.Position+1000 })
		}, Nothing, "", ""},
		{"nobody listens at the primary, whose lease has not run out, and a standby streams",
			func(_ *testing.T, s *Situation) {
				s.vanish(1400 * time.Millisecond)
				s.see("b", func(b *Sight) { b.Status.Streaming = true })
			}, Nothing, "", ""},
		{"nobody listens at the primary for a moment", func(_ *testing.T, s *Situation) {
			s.vanish(2 * time.Second)
			s.see("a", func(a *Sight) { a.Gone = 200 * time.Millisecond })
		}, DoLineUp, "c", ""},
		{"a very short lapse", func(_ *testing.T, s *Situation) {
			s.dead()
			s.Renewed = 400 * time.Millisecond
			s.see("a", func(a *Sight) { a.Silent, a.Failing = 400*time.Millisecond, 400*time.Millisecond })
		}, Nothing, "", ""},
		{"a lapse while the database answers", func(_ *testing.T, s *Situation) { s.Renewed = 4 * time.Second },
			Nothing, "", ""},
		{"a long lapse while the database answers", func(_ *testing.T, s *Situation) { s.Renewed = 6 * time.Second },
			Begin, "", ""},
		{"the agent is dead, the lease is renewed and the standbys stream",
			func(_ *testing.T, s *Situation) { s.see("a", gone) }, Nothing, "", ""},
		{"SQL fails everywhere while the lease is renewed",
			func(_ *testing.T, s *Situation) { s.dead(); s.Renewed = 0 }, Begin, "", ""},
		{"SQL fails, one standby streams", func(_ *testing.T, s *Situation) {
			s.dead()
			s.Renewed = 0
			s.see("b", func(b *Sight) { b.Status.Streaming = true })
		}, Nothing, "", ""},
		{"the controller is cut off from all",
			func(_ *testing.T, s *Situation) { s.see("a", gone); s.see("b", gone); s.see("c", gone) }, Nothing, "", ""},

		// What bars an automatic failover.
		{"a new leader", func(_ *testing.T, s *Situation) {
			s.dead()
			s.Led = 2900 * time.Millisecond
			s.Renewed = s.Led
		}, Nothing, "", RuleLeaderGrace},
		{"a member is silent", func(_ *testing.T, s *Situation) { s.dead(); s.see("c", gone) }, Nothing, "",
			RuleMembersSilent},
		{"a member has another history", func(_ *testing.T, s *Situation) {
			s.dead()
			s.see("c", func(c *Sight) { c.Status.Epoch = 0 })
		}, Nothing, "", RuleMembersSilent},
		{"a member is on another timeline", func(_ *testing.T, s *Situation) {
			s.dead()
			s.see("c", func(c *Sight) { c.Status.Timeline = 2 })
		}, Nothing, "", RuleMembersSilent},
		{"paused", func(t *testing.T, s *Situation) {
			s.dead()
			s.do(t, Command{By: "me", Automation: &Automation{Paused: true}})
		}, Nothing, "", RulePaused},
		{"degraded", func(t *testing.T, s *Situation) { s.dead(); s.move(t, Degrade, "") }, Nothing, "", RuleDegraded},
		{"another within the hour", func(_ *testing.T, s *Situation) {
			s.dead()
			s.State.LastAutomatic = &Automatic{At: t0.Add(-time.Minute)}
		}, Nothing, "", RuleRecentFailover},
		{"another, acknowledged", func(_ *testing.T, s *Situation) {
			s.dead()
			s.State.LastAutomatic = &Automatic{At: t0.Add(-time.Minute), Acknowledged: &Note{}}
		}, Begin, "", ""},
		{"called off just now", func(_ *testing.T, s *Situation) { s.dead(); s.State.AbortedAt = t0.Add(-time.Second) },
			Nothing, "", RuleRecentAbort},
		{"the one ahead is held", func(_ *testing.T, s *Situation) {
			s.dead()
			s.State = s.State.withRegion("b", func(r *RegionState) { r.Held = true })
		}, Nothing, "", RuleHeld},
		{"one that is level is held", func(_ *testing.T, s *Situation) {
			s.dead()
			s.see("c", func(c *Sight) { c.Status.Position = 1000 })
			s.State = s.State.withRegion("b", func(r *RegionState) { r.Held = true })
		}, Begin, "", ""},
		{"a single region", func(_ *testing.T, s *Situation) {
			s.dead()
			s.State.Regions = map[ID]RegionState{"a": s.State.Regions["a"], "w": {Witness: true}}
		}, Nothing, "", ""},

		// An operation under way.
		{"it goes on", intent, Resume, "", ""},
		{"stuck, the old primary is dead", func(t *testing.T, s *Situation) {
			intent(t, s)
			s.InHand = time.Minute
			s.see("c", gone)
		}, Resume, "", ""},
		{"stuck, the old primary answers", func(t *testing.T, s *Situation) {
			intent(t, s)
			s.InHand = time.Minute
			s.see("a", alive)
		}, CallOff, "", ""},
		{"not stuck yet", func(t *testing.T, s *Situation) { intent(t, s); s.InHand = time.Second; s.see("a", alive) },
			Resume, "", ""},
		{"decided: forward only", func(t *testing.T, s *Situation) {
			decided(t, s)
			s.InHand = time.Minute
			s.see("a", alive)
		}, Resume, "", ""},
		{"the target is silent for a moment", func(t *testing.T, s *Situation) {
			decided(t, s)
			s.InHand = time.Minute
			s.see("b", func(b *Sight) { b.Silent = time.Second })
		}, Resume, "", ""},
		{"the target is gone, another holds less", func(t *testing.T, s *Situation) {
			decided(t, s)
			s.InHand = time.Minute
			s.see("b", gone)
		}, Resume, "", RuleMembersSilent},
		{"the target is gone, another holds as much", func(t *testing.T, s *Situation) {
			decided(t, s)
			s.InHand = time.Minute
			s.see("b", gone)
			s.see("c", func(c *Sight) { c.Status.Position = 1000 })
		}, Reopened, "", ""},
		{"the target is gone, another followed it", func(t *testing.T, s *Situation) {
			decided(t, s)
			s.InHand = time.Minute
			s.see("b", gone)
			s.see("c", func(c *Sight) { c.Status.Epoch, c.Status.Position = 2, 5 })
		}, Reopened, "", ""},
		{"the target is gone, the old primary is back", func(t *testing.T, s *Situation) {
			decided(t, s)
			s.InHand = time.Minute
			s.see("b", gone)
			s.see("a", alive)
		}, Reopened, "", ""},
		{"the source died in a switchover", func(t *testing.T, s *Situation) {
			s.do(t, switchover)
			s.dead()
			s.InHand = time.Minute
		}, Reopened, "", ""},
		{"the source died in a degraded switchover", func(t *testing.T, s *Situation) {
			s.move(t, Degrade, "")
			s.do(t, switchover)
			s.dead()
			s.InHand = time.Minute
		}, Resume, "", ""},
		{"a step of a switchover takes too long",
			func(t *testing.T, s *Situation) { s.do(t, switchover); s.InHand = time.Minute }, CallOff, "", ""},
		{"called off, and the old primary died", func(t *testing.T, s *Situation) {
			intent(t, s)
			s.do(t, Command{At: t0, Abort: &Abort{2}})
			s.see("a", gone)
			s.InHand = time.Minute
		}, Reopened, "", ""},
		{"called off, the old primary died, a member is silent", func(t *testing.T, s *Situation) {
			intent(t, s)
			s.do(t, Command{At: t0, Abort: &Abort{2}})
			s.see("a", gone)
			s.see("b", gone)
			s.InHand = time.Minute
		}, Resume, "", RuleMembersSilent},
		{"promoted", func(t *testing.T, s *Situation) {
			decided(t, s)
			s.do(t, Command{At: t0, NewPrimary: &NewPrimary{Promotion: Promotion{Epoch: 2}, Region: "b"}})
			s.see("b", gone)
			s.InHand = time.Minute
		}, Resume, "", ""},

		// The sync set.
		{"a member away for a moment", func(_ *testing.T, s *Situation) {
			s.see("c", func(c *Sight) { c.Steady, c.Away = 0, 9*time.Second; c.Silent = time.Second })
		}, Nothing, "", ""},
		{"a member away", func(_ *testing.T, s *Situation) {
			s.see("c", func(c *Sight) { c.Steady, c.Away = 0, 10*time.Second })
		}, DoNarrow, "c", ""},
		{"a member that drains", func(t *testing.T, s *Situation) {
			s.do(t, Command{At: t0, Region: &Change{Region: "c", To: Draining}})
		}, DoNarrow, "c", ""},
		{"narrowed, not in force", func(t *testing.T, s *Situation) {
			s.move(t, Narrow, "c")
			s.see("c", func(c *Sight) { c.Steady, c.Away = 0, 10*time.Second })
		}, SetNames, "", ""},
		{"narrowed, in force", func(t *testing.T, s *Situation) {
			s.move(t, Narrow, "c")
			s.see("a", func(a *Sight) { a.Status.Sync = []ID{"b"} })
			s.see("c", func(c *Sight) { c.Steady, c.Away = 0, 10*time.Second })
		}, DoShrink, "c", ""},
		{"narrowed, and back", func(t *testing.T, s *Situation) { s.move(t, Narrow, "c") }, DoGrow, "c", ""},
		{"the last of three is away", func(t *testing.T, s *Situation) {
			s.move(t, Narrow, "c")
			s.move(t, Shrink, "c")
			s.see("a", func(a *Sight) { a.Status.Sync = []ID{"b"} })
			s.see("b", func(b *Sight) { b.Steady, b.Away = 0, time.Hour })
			s.see("c", func(c *Sight) { c.Silent, c.Steady, c.Away = time.Hour, 0, time.Hour })
		}, Nothing, "", ""},
		{"the only one of two is away", func(t *testing.T, s *Situation) {
			two(t, s)
			s.see("b", func(b *Sight) { b.Steady, b.Away = 0, 14*time.Second; b.Silent = 1 })
		}, Nothing, "", ""},
		{"the only one of two is away for long", func(t *testing.T, s *Situation) {
			two(t, s)
			s.see("b", func(b *Sight) { b.Steady, b.Away = 0, 15*time.Second })
		}, DoDegrade, "b", ""},
		{"the primary waits for others",
			func(_ *testing.T, s *Situation) { s.see("a", func(a *Sight) { a.Status.Sync = nil }) }, SetNames, "", ""},
		{"degraded, nobody streams", func(t *testing.T, s *Situation) {
			s.move(t, Degrade, "")
			s.see("a", func(a *Sight) { a.Status.Sync = nil })
			for _, id := range []ID{"b", "c"} {
				s.see(id, func(b *Sight) { b.Steady, b.Away, b.Silent = 0, time.Hour, 1 })
			}
		}, Nothing, "", ""},
		{"degraded, one streams again", func(t *testing.T, s *Situation) {
			s.move(t, Degrade, "")
			s.see("a", func(a *Sight) { a.Status.Sync = nil })
		}, DoGrow, "b", ""},
		{"degraded, one is in, not in force", func(t *testing.T, s *Situation) {
			s.move(t, Degrade, "")
			s.move(t, Grow, "b")
			s.see("a", func(a *Sight) { a.Status.Sync = nil })
		}, SetNames, "", ""},
		{"degraded, one is in force", func(t *testing.T, s *Situation) {
			s.move(t, Degrade, "")
			s.move(t, Grow, "b")
			s.see("a", func(a *Sight) { a.Status.Sync = []ID{"b"} })
		}, DoWhole, "", ""},
		{"a standby is back for a moment", func(t *testing.T, s *Situation) {
			s.move(t, Narrow, "c")
			s.move(t, Shrink, "c")
			s.see("a", func(a *Sight) { a.Status.Sync = []ID{"b"} })
			s.see("c", func(c *Sight) { c.Steady = time.Second })
		}, Nothing, "", ""},
		{"one that failed before is back, another confirms", func(t *testing.T, s *Situation) {
			s.move(t, Narrow, "c")
			s.move(t, Shrink, "c")
			s.State = s.State.withRegion("c", func(r *RegionState) { r.Held = true })
			s.see("a", func(a *Sight) { a.Status.Sync = []ID{"b"} })
		}, Nothing, "", ""},
		{"a standby that lost its way", func(_ *testing.T, s *Situation) {
			s.see("c", func(c *Sight) {
				c.Steady, c.Away, c.Status.Streaming = 0, 2*time.Second, false
				c.Status.Upstream = ""
			})
			s.see("a", func(a *Sight) { delete(a.Status.Standbys, "c") })
		}, DoFollow, "c", ""},
		{"a standby that is being copied", func(_ *testing.T, s *Situation) {
			s.see("c", func(c *Sight) {
				c.Steady, c.Away, c.Status.Streaming = 0, 2*time.Second, false
				c.Status.Role = RoleRejoin
			})
			s.see("a", func(a *Sight) { delete(a.Status.Standbys, "c") })
		}, Nothing, "", ""},
		{"a standby that is being copied from the primary of an epoch before", func(_ *testing.T, s *Situation) {
			s.State.Epoch, s.State.PrimaryEpoch = 2, 2
			s.see("a", func(a *Sight) { a.Status.Epoch = 2; delete(a.Status.Standbys, "c") })
			s.see("c", func(c *Sight) {
				c.Steady, c.Away, c.Status.Streaming = 0, 2*time.Second, false
				c.Status.Role, c.Status.Order.Epoch = RoleRejoin, 1
			})
		}, DoFollow, "c", ""},
		{"one that was given up is back", func(_ *testing.T, s *Situation) {
			s.State = s.State.withRegion("c", func(r *RegionState) { r.Rebuild = true })
			s.State.Sync, s.State.Names = []ID{"b"}, []ID{"b"}
			s.see("a", func(a *Sight) { a.Status.Sync = []ID{"b"} })
		}, DoRebuilt, "c", ""},
		{"a fence left behind", func(_ *testing.T, s *Situation) {
			s.see("a", func(a *Sight) { a.Status.ReadOnly = true })
		}, DoWritable, "a", ""},
		{"a primary of an older epoch", func(_ *testing.T, s *Situation) {
			s.see("a", func(a *Sight) { a.Status.ReadOnly, a.Status.Epoch = true, s.State.PrimaryEpoch-1 })
		}, Nothing, "", RuleStaleEpoch},
		{"a fence, and a standby that was just seen first", func(_ *testing.T, s *Situation) {
			s.see("a", func(a *Sight) { a.Status.ReadOnly = true })
			s.see("b", func(b *Sight) { b.Unmatched = true })
		}, Nothing, "", ""},
		{"a fence, and a standby that has more", func(_ *testing.T, s *Situation) {
			s.see("a", func(a *Sight) { a.Status.ReadOnly, a.Status.Position = true, 500 })
			s.see("b", func(b *Sight) { b.Ahead = time.Millisecond })
		}, Nothing, "", ""},
		{"a primary that was put back to an older copy", func(_ *testing.T, s *Situation) {
			s.see("a", func(a *Sight) {
				a.Status.ReadOnly, a.Status.Position, a.Status.Epoch = true, 500, s.State.PrimaryEpoch-1
			})
			s.see("b", func(b *Sight) { b.Ahead = 2 * time.Second })
		}, Begin, "", ""},
		{"drained", func(_ *testing.T, s *Situation) {
			s.State = s.State.withRegion("c", func(r *RegionState) { r.Duty, r.Since = Draining, t0.Add(-time.Minute) })
			s.State.Sync, s.State.Names = []ID{"b"}, []ID{"b"}
			s.see("a", func(a *Sight) { a.Status.Sync = []ID{"b"} })
		}, DoDrained, "c", ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := calm(t)
			test.given(t, &s)
			a := Decide(s, Policy{}, t0)
			if a.Do != test.do || test.region != "" && a.Region != test.region {
				t.Errorf("%+v, want %q of %q", a, test.do, test.region)
			}
			if test.blocked == "" && len(a.Blocked) > 0 || test.blocked != "" &&
				!slices.ContainsFunc(a.Blocked, func(e *RefusedError) bool { return e.Rule == test.blocked }) {
				t.Errorf("blocked by %v, want %q", a.Blocked, test.blocked)
			}
			if a.Do == Begin {
				if _, why := Apply(s.State, Command{At: t0, Intent: a.Intent}); why != nil {
					t.Errorf("what was decided is refused: %v", why)
				}
			}
			if b := Decide(s, Policy{}, t0); !reflect.DeepEqual(a, b) {
				t.Errorf("decided once %+v and once %+v", a, b)
			}
		})
	}
}

// two removes c, so that b is the only standby.
func two(t *testing.T, s *Situation) {
	s.move(t, Narrow, "c")
	s.move(t, Shrink, "c")
	delete(s.State.Regions, "c")
	delete(s.Sights, "c")
	s.see("a", func(a *Sight) { a.Status.Sync, a.Status.Standbys = []ID{"b"}, map[ID]LSN{"b": 1000} })
}

// A standby that answers but does not stream must not block a move for another standby.
func TestDecideForEachRegion(t *testing.T) {
	away := func(s *Situation, id ID, since time.Duration) {
		s.see(id, func(b *Sight) { b.Steady, b.Away, b.Status.Streaming, b.Status.Upstream = 0, since, false, "" })
		s.see("a", func(a *Sight) { delete(a.Status.Standbys, id) })
	}
	only := func(s *Situation, id ID) { // it alone confirms writes
		s.State.Sync, s.State.Names = []ID{id}, []ID{id}
		s.see("a", func(a *Sight) { a.Status.Sync = []ID{id} })
	}
	hold := func(s *Situation, id ID) {
		s.State = s.State.withRegion(id, func(r *RegionState) { r.Held = true })
	}
	for _, test := range []struct {
		name  string
		given func(*testing.T, *Situation)
		want  string
	}{
		{"both have to follow", func(_ *testing.T, s *Situation) {
			away(s, "b", 2*time.Second)
			away(s, "c", 2*time.Second)
		}, "follow b, follow c"},
		{"one does not follow, another streams",
			func(_ *testing.T, s *Situation) { only(s, "b"); away(s, "b", time.Minute) }, "follow b, grow c"},
		{"one does not follow, another streams and is held", func(_ *testing.T, s *Situation) {
			only(s, "b")
			away(s, "b", time.Minute)
			hold(s, "c")
		}, "degrade b, follow b"},
		{"one does not follow for a moment, another is held",
			func(_ *testing.T, s *Situation) { only(s, "b"); away(s, "b", 9*time.Second); hold(s, "c") }, "follow b"},
		{"the one that is held takes its place before the primary waits for nobody", func(t *testing.T, s *Situation) {
			only(s, "b")
			away(s, "b", time.Minute)
			hold(s, "c")
			s.move(t, Degrade, "b")
		}, "follow b, grow c"},
		{"so it does once it has streamed for long enough", func(t *testing.T, s *Situation) {
			only(s, "b")
			away(s, "b", time.Minute)
			hold(s, "c")
			s.move(t, Degrade, "b")
			s.see("c", func(c *Sight) { c.Steady = time.Second })
		}, "follow b"},
		{"one does not follow, another is drained", func(_ *testing.T, s *Situation) {
			only(s, "b")
			away(s, "b", 2*time.Second)
			s.State = s.State.withRegion("c", func(r *RegionState) { r.Duty, r.Since = Draining, t0.Add(-time.Minute) })
		}, "follow b, drained c"},
		{"the last one that confirms writes goes away while another is being taken out by people",
			func(t *testing.T, s *Situation) {
				s.do(t, Command{At: t0, Region: &Change{Region: "c", To: Draining}})
				s.move(t, Narrow, "c")
				s.see("a", func(a *Sight) { a.Status.Sync = []ID{"b"} })
				away(s, "b", time.Minute)
			}, "degrade b, follow b"},
	} {
		s := calm(t)
		test.given(t, &s)
		a := Decide(s, Policy{}, t0)
		var got []string
		for _, next := range append([]Action{a}, a.Else...) {
			got = append(got, strings.TrimSpace(string(next.Do)+" "+string(next.Region)))
		}
		if text := strings.Join(got, ", "); text != test.want {
			t.Errorf("%s: %s, want %s", test.name, text, test.want)
		}
	}
}

func TestBlockers(t *testing.T) {
	for _, test := range []struct {
		name  string
		given func(*Situation)
		ask   Ask
		want  []Rule
	}{
		{"a switchover", func(*Situation) {}, Ask{Kind: Switchover, To: "b"}, nil},
		{"to an unknown region", func(*Situation) {}, Ask{Kind: Switchover, To: "x"}, []Rule{RuleUnknownRegion}},
		{"to the same region", func(*Situation) {}, Ask{Kind: Switchover, To: "a"}, []Rule{RuleSameRegion}},
		{"to one that lags", func(s *Situation) { s.see("a", func(a *Sight) { a.Status.Position = 1 << 30 }) },
			Ask{Kind: Switchover, To: "b"}, []Rule{RuleNotCaughtUp}},
		{"to one whose replay is paused", func(s *Situation) { s.see("b", func(b *Sight) { b.Status.Paused = true }) },
			Ask{Kind: Switchover, To: "b"}, []Rule{RuleNotCaughtUp}},
		{"to one that lags, forced", func(s *Situation) { s.see("a", func(a *Sight) { a.Status.Position = 1 << 30 }) },
			Ask{Kind: Switchover, To: "b", Force: []Rule{RuleNotCaughtUp}}, nil},
		{"to a drained one",
			func(s *Situation) { s.State = s.State.withRegion("b", func(r *RegionState) { r.Duty = Drained }) },
			Ask{Kind: Switchover, To: "b"}, []Rule{RuleDrained}},
		{"to one that is being made a standby again", func(s *Situation) {
			s.see("b", func(b *Sight) { b.Failing, b.Status.Role = time.Second, RoleRejoin })
		}, Ask{Kind: Switchover, To: "b"}, []Rule{RuleMembersSilent, RuleMembersSilent}},
		{"from a dead one", (*Situation).dead, Ask{Kind: Switchover, To: "b"}, []Rule{RuleSourceSilent}},
		{"failover from one that works", func(*Situation) {}, Ask{Kind: Failover, To: "b"}, []Rule{RuleNotSuspected}},
		{"failover from one that works, forced", func(*Situation) {},
			Ask{Kind: Failover, To: "b", Force: []Rule{RuleNotSuspected}}, nil},
		{"failover from a dead one", (*Situation).dead, Ask{Kind: Failover, To: "c"}, nil},
		{"failover, a member silent", func(s *Situation) { s.dead(); s.see("c", func(c *Sight) { c.Silent = 1 }) },
			Ask{Kind: Failover, To: "b"}, []Rule{RuleMembersSilent}},
		{"failover, a member silent, loss allowed",
			func(s *Situation) { s.dead(); s.see("c", func(c *Sight) { c.Silent = 1 }) },
			Ask{Kind: Failover, To: "b", AllowLoss: true}, nil},
		{"one region", func(s *Situation) { s.State = Single("x", "local", s.State.Regions["a"].Point, 1, t0) },
			Ask{Kind: Switchover, To: "b"}, []Rule{RuleSingleRegion}},
	} {
		s := calm(t)
		test.given(&s)
		var got []Rule
		for _, why := range s.Blockers(test.ask, Policy{}) {
			got = append(got, why.Rule)
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: %v, want %v", test.name, got, test.want)
		}
	}
}

func TestChooseTarget(t *testing.T) {
	detached := func(at LSN) DatabaseStatus {
		return DatabaseStatus{Role: RoleStandby, Epoch: 1, Timeline: 1, Position: at}
	}
	behind := func(up ID, at LSN) DatabaseStatus {
		return DatabaseStatus{Role: RoleStandby, Epoch: 1, Timeline: 1, Position: at, Upstream: up, Streaming: true}
	}
	base := must(t, three(t), failover(2))
	reopened := must(t, base, Command{Target: &Target{Epoch: 2, Region: "b", Position: 200}},
		Command{Reopen: &Reopen{Epoch: 2}})
	named := func(allowLoss bool) State {
		return must(t, three(t),
			Command{
				At: t0, Intent: &Intent{
					Kind: Failover, Epoch: 2, From: "a", To: "c", Members: []ID{"b", "c"}, AllowLoss: allowLoss,
				},
			})
	}
	broken := must(t, base, Command{Reopen: &Reopen{Epoch: 2, AllowLoss: true, To: "c"}})
	for _, test := range []struct {
		name      string
		s         State
		positions map[ID]DatabaseStatus
		want      ID
		rule      Rule
	}{
		{"the greater position", base, map[ID]DatabaseStatus{"b": detached(1), "c": detached(2)}, "c", ""},
		{"level", base, map[ID]DatabaseStatus{"b": detached(2), "c": detached(2)}, "b", ""},
		{"level, the first is held", base.withRegion("b", func(r *RegionState) { r.Held = true }),
			map[ID]DatabaseStatus{"b": detached(2), "c": detached(2)}, "c", ""},
		{"level, the second is named", named(false), map[ID]DatabaseStatus{"b": detached(2), "c": detached(2)}, "c",
			""},
		{"less, and it is named", named(false), map[ID]DatabaseStatus{"b": detached(2), "c": detached(1)}, "b", ""},
		{"less, and it is named with loss allowed", named(true),
			map[ID]DatabaseStatus{"b": detached(2), "c": detached(1)}, "c", ""},
		{"less, and it is named for a failover that was stuck", broken,
			map[ID]DatabaseStatus{"b": detached(2), "c": detached(1)}, "c", ""},
		{"one has not answered", base, map[ID]DatabaseStatus{"b": detached(1)}, "", RuleMembersSilent},
		{"one still streams", base, map[ID]DatabaseStatus{
			"b": detached(1), "c": {Role: RoleStandby, Epoch: 1, Position: 9, Streaming: true},
		}, "", RuleMembersSilent},
		{"one lined up behind the other", base, map[ID]DatabaseStatus{"b": behind("c", 1), "c": detached(2)}, "c", ""},
		{"one lined up behind the other, level", base, map[ID]DatabaseStatus{"b": behind("c", 2), "c": detached(2)},
			"c", ""},
		{"one lined up behind the other, which has less", base,
			map[ID]DatabaseStatus{"b": behind("c", 3), "c": detached(2)}, "", RuleMembersSilent},
		{"one lined up behind the other, which still streams", base,
			map[ID]DatabaseStatus{"b": behind("c", 1), "c": behind("a", 2)}, "", RuleMembersSilent},
		{"one lined up behind the other, which has not answered", base, map[ID]DatabaseStatus{"b": behind("c", 1)}, "",
			RuleMembersSilent},
		{"positions of two lineages", base,
			map[ID]DatabaseStatus{"b": detached(1), "c": {Role: RoleStandby, Epoch: 0, Position: 9}}, "", RuleLineage},
		{"after one was given up, less", reopened, map[ID]DatabaseStatus{"c": detached(199)}, "", RuleDataLoss},
		{"after one was given up, as much", reopened, map[ID]DatabaseStatus{"c": detached(200)}, "c", ""},
		{"after one was given up, its follower", reopened,
			map[ID]DatabaseStatus{"c": {Role: RoleStandby, Epoch: 2, Position: 3}}, "c", ""},
		{"the one given up", reopened, map[ID]DatabaseStatus{"b": detached(900)}, "", RuleMembersSilent},
	} {
		got, why := ChooseTarget(test.s, test.positions)
		switch {
		case test.rule != "" && (why == nil || why.Rule != test.rule):
			t.Errorf("%s: %+v, %v, want %s", test.name, got, why, test.rule)
		case test.rule == "" && (why != nil || got.Region != test.want):
			t.Errorf("%s: %+v, %v, want %s", test.name, got, why, test.want)
		}
		if got != nil {
			if _, why := Apply(test.s, Command{Target: got}); why != nil {
				t.Errorf("%s: what was chosen is refused: %v", test.name, why)
			}
		}
	}
}

func TestWatch(t *testing.T) {
	var w Watch
	s := three(t)
	good := calm(t).Sights
	w.Leads(1, true, 0)
	see := func(now time.Duration, primary error) Situation {
		w.Saw("a", good["a"].Status, primary, now)
		w.Saw("b", good["b"].Status, nil, now)
		return w.Situation(s, 100*time.Millisecond, now)
	}
	see(time.Second, nil)
	sit := see(4*time.Second, nil)
	if sit.Led != 4*time.Second || sit.Sights["b"].Steady != 3*time.Second || !sit.Sights["a"].Answers() ||
		sit.Renewed != 100*time.Millisecond {
		t.Errorf("%+v", sit)
	}
	see(5*time.Second, errors.New("no"))
	if sit = see(7*time.Second, errors.New("no")); sit.Sights["a"].Silent != 2*time.Second ||
		sit.Sights["a"].Failing != 2*time.Second || sit.Sights["b"].Steady == 0 {
		t.Errorf("%+v", sit)
	}
	if sit.Sights["a"].Gone != 0 {
		t.Errorf("gone although it said something: %+v", sit.Sights["a"])
	}
	see(7*time.Second, fmt.Errorf("a: %w", ErrGone))
	if sit = see(8*time.Second, fmt.Errorf("a: %w", ErrGone)); sit.Sights["a"].Gone != time.Second ||
		sit.Sights["a"].Silent != 3*time.Second {
		t.Errorf("%+v", sit)
	}
	if sit = see(8*time.Second, errors.New("too late")); sit.Sights["a"].Gone != 0 {
		t.Errorf("gone although it only did not answer in time: %+v", sit.Sights["a"])
	}
	w.Leads(2, true, 8*time.Second)
	if sit = w.Situation(s, time.Hour, 9*time.Second); sit.Led != time.Second || sit.Renewed != time.Second ||
		sit.Sights["a"].Known {
		t.Errorf("%+v", sit)
	}
}

// Watch distinguishes a standby that is ahead of a fenced primary from one that was only polled a moment later.
func TestWatchComparesPositions(t *testing.T) {
	var w Watch
	s := three(t)
	w.Leads(1, true, 0)
	at := func(now time.Duration, id ID, position LSN) Sight {
		st := calm(t).Sights[id].Status
		st.Position, st.ReadOnly = position, id == "a"
		w.Saw(id, st, nil, now)
		return w.Situation(s, 0, now).Sights["b"]
	}
	if b := at(time.Second, "a", 1000); !b.Unmatched || b.Ahead > 0 {
		t.Errorf("nobody has looked at b: %+v", b)
	}
	if b := at(time.Second, "b", 1010); !b.Unmatched || b.Ahead > 0 {
		t.Errorf("a has not answered since: %+v", b)
	}
	if b := at(2*time.Second, "a", 1020); b.Unmatched || b.Ahead > 0 {
		t.Errorf("a has more: %+v", b)
	}
	at(2*time.Second, "b", 5000)
	if b := at(3*time.Second, "a", 1030); b.Unmatched || b.Ahead == 0 {
		t.Errorf("b has more: %+v", b)
	}
	if b := at(5*time.Second, "a", 6000); b.Ahead != 2*time.Second {
		t.Errorf("what a writes by itself is not what it has lost: %+v", b)
	}
}
