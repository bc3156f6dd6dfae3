package regions

import (
	"math"
	"slices"
	"testing"
	"time"
)

func TestRoomWithout(t *testing.T) {
	node := func(id ID, load, capacity float64, change ...func(*Node)) Node {
		return ready(id, london, append(change, func(n *Node) { n.Load, n.Capacity = load, capacity })...)
	}
	down := func(n *Node) { n.Alive = false }
	for _, test := range []struct {
		name  string
		nodes []Node
		want  Room
	}{
		{"it fits", []Node{node("a", 30, 100), node("b", 50, 100), node("c", 10, 100)},
			Room{Bears: 30, Room: 100, Used: 0.45, Known: true}},
		{"it does not", []Node{node("a", 90, 100), node("b", 70, 100)},
			Room{Bears: 90, Room: 10, Used: 1.6, Known: true}},
		{"it is down: its clients are elsewhere already", []Node{node("a", 30, 100, down), node("b", 60, 100)},
			Room{Room: 20, Used: 0.6, Known: true}},
		{"the others are down", []Node{node("a", 30, 100), node("b", 60, 100, down)}, Room{Bears: 30, Known: true}},
		{"its capacity is not set", []Node{node("a", 30, 0), node("b", 60, 100)}, Room{Room: 20, Used: 0.6}},
		{"another's is not", []Node{node("a", 30, 100), node("b", 60, 0), node("c", 10, 100)},
			Room{Bears: 30, Room: 70, Used: 0.4}},
		{"there is no such region", []Node{node("b", 60, 100)}, Room{}},
	} {
		got := NewView("x", "b", test.nodes, nil, time.Time{}).RoomWithout("a")
		got.Room, got.Used = math.Round(got.Room*1e6)/1e6, math.Round(got.Used*1e6)/1e6
		if got != test.want {
			t.Errorf("%s: %+v, want %+v", test.name, got, test.want)
		}
	}
}

func TestCapacity(t *testing.T) {
	fits, full := Room{Bears: 30, Room: 100, Used: 0.45, Known: true}, Room{Bears: 90, Room: 10, Used: 1.6, Known: true}
	for _, test := range []struct {
		name   string
		verb   Verb
		room   Room
		blocks []Rule
		used   float64 // 0: not reported
	}{
		{"a drain that fits", Verb{Verb: VerbDrain, Region: "b"}, fits, nil, 0.45},
		{"one that does not", Verb{Verb: VerbDrain, Region: "b"}, full, []Rule{RuleCapacity}, 1.6},
		{"one that does not, forced", Verb{Verb: VerbDrain, Region: "b", Force: []Rule{RuleCapacity}}, full, nil, 1.6},
		{"one of which nobody knows", Verb{Verb: VerbDrain, Region: "b"}, Room{Bears: 90, Room: 10, Used: 1.6}, nil, 0},
		{"one into nothing", Verb{Verb: VerbDrain, Region: "b"}, Room{Bears: 30, Known: true}, []Rule{RuleCapacity}, 0},
		// The region is already gone, so the others' capacity does not matter.
		{"a failover", Verb{Verb: VerbFailover, To: "b", Force: []Rule{RuleNotSuspected}}, full, nil, 1.6},
		{"a switchover leaves both in service", Verb{Verb: VerbSwitchover, To: "b"}, full, nil, 0},
		{"nor does a pause take any", Verb{Verb: VerbPause}, full, nil, 0},
	} {
		s := calm(t)
		test.verb.DryRun = true
		var blocks []Rule
		for _, why := range s.VerbBlockers(test.verb, Policy{}, test.room) {
			blocks = append(blocks, why.Rule)
		}
		used := 0.0
		if told := s.Plan(test.verb, Policy{}, test.room).CapacityUsed; told != nil {
			used = *told
		}
		if !slices.Equal(blocks, test.blocks) || used != test.used {
			t.Errorf("%s: blocked by %v, %v used; want %v, %v", test.name, blocks, used, test.blocks, test.used)
		}
	}
	s := calm(t)
	if broken := s.Overrides(Verb{Verb: VerbDrain, Region: "b", Force: []Rule{RuleCapacity, RuleHeld}}, Policy{},
		full); !slices.Equal(broken, []Rule{RuleCapacity}) {
		t.Errorf("a forced drain overrides %v", broken)
	}
	for room, want := range map[Room]bool{fits: true, full: false} {
		checks := s.Explain("b", Policy{}, room).Drain
		if i := slices.IndexFunc(checks, func(c Check) bool { return c.Rule == RuleCapacity }); i < 0 ||
			checks[i].OK != want || !checks[i].Forceable {
			t.Errorf("with %+v the explanation says %+v", room, checks)
		}
	}
}

// A rebuild needs a primary to copy from, and must leave a standby that has every acknowledged write.
func TestRebuildBlockers(t *testing.T) {
	gone := func(id ID) func(*testing.T, *Situation) {
		return func(_ *testing.T, s *Situation) {
			s.see(id, func(x *Sight) {
				x.Silent, x.Failing, x.Away, x.Steady, x.Err = time.Minute, time.Minute, time.Minute, 0, "refused"
			})
		}
	}
	for _, test := range []struct {
		name   string
		region ID
		given  func(*testing.T, *Situation)
		rule   Rule
	}{
		{"all is well", "b", func(*testing.T, *Situation) {}, ""},
		{"there is no such region", "x", func(*testing.T, *Situation) {}, RuleUnknownRegion},
		{"it is primary", "a", func(*testing.T, *Situation) {}, RuleIsPrimary},
		{"the primary does not answer", "b", gone("a"), RuleSourceSilent},
		{"its agent does not answer", "b", gone("b"), RuleMembersSilent},
		{"a failover is under way", "b", func(t *testing.T, s *Situation) { s.do(t, failover(2)) }, RuleOperation},
		{"nobody else confirms writes", "b", gone("c"), RuleDegraded},
		{"nobody else confirms writes, nor does it", "b", func(t *testing.T, s *Situation) {
			gone("c")(t, s)
			s.State.Sync, s.State.Names = nil, nil
		}, ""},
	} {
		s := calm(t)
		test.given(t, &s)
		var got Rule
		for _, why := range s.VerbBlockers(Verb{Verb: VerbRebuild, Region: test.region}, Policy{}, Room{}) {
			got = why.Rule
		}
		if got != test.rule {
			t.Errorf("%s: rule %q, want %q", test.name, got, test.rule)
		}
	}
}
