package failover

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/shortline/shortline/internal/peer"
	"github.com/shortline/shortline/regions"
)

// inCalm runs a test against a deployment that has settled.
func inCalm(t *testing.T, do func(t *testing.T, w *world, leader, other *Controller)) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		w := newWorld(ctx, t, worldConfig{})
		defer func() {
			cancel()
			w.wg.Wait()
			allGates.Delete(w)
			allControllers.Delete(w)
		}()
		if !w.settled(30*time.Second, time.Second) {
			t.Fatal("the world does not come to rest")
		}
		w.mu.Lock()
		leader, other := controllers(w)["b"], controllers(w)["c"]
		w.mu.Unlock()
		do(t, w, leader, other)
	})
}

func TestTwoOperatorsAtOnce(t *testing.T) {
	inCalm(t, func(t *testing.T, w *world, leader, _ *Controller) {
		outcomes := make(chan regions.Outcome, 2)
		for _, to := range []regions.ID{"b", "c"} {
			w.wg.Go(func() {
				out, err := leader.Do(w.ctx, regions.Verb{Verb: regions.VerbSwitchover, To: to, By: "one of two"})
				if err != nil {
					t.Error(err)
				}
				outcomes <- out
			})
		}
		a, b := <-outcomes, <-outcomes
		if a.Accepted == b.Accepted {
			t.Fatalf("%+v\n%+v", a, b)
		}
		lost := a
		if a.Accepted {
			lost = b
		}
		if len(lost.Blockers) != 1 || lost.Blockers[0].Rule != regions.RuleOperation {
			t.Errorf("%+v", lost)
		}
		if !w.settled(30*time.Second, time.Second) {
			t.Error("the one that was accepted does not end")
		}
	})
}

// One late response from a database does not refuse a switchover. Lasting silence does.
func TestSwitchoverWaitsForALateAnswer(t *testing.T) {
	for _, back := range []bool{true, false} {
		inCalm(t, func(t *testing.T, w *world, leader, _ *Controller) {
			region("c", freeze)(w)
			for range 300 {
				if !leader.Situation().Sights["c"].Answers() {
					break
				}
				w.rest(10 * time.Millisecond)
			}
			if back {
				w.wg.Go(func() {
					w.rest(300 * time.Millisecond)
					region("c", thaw)(w)
				})
			}
			began := time.Now()
			out, err := leader.Do(w.ctx,
				regions.Verb{Verb: regions.VerbSwitchover, To: "c", By: "operator", DryRun: true})
			if err != nil || out.Accepted != back || time.Since(began) > 4*time.Second {
				t.Errorf("back %v: after %v: %+v, %v", back, time.Since(began), out, err)
			}
			region("c", thaw)(w)
		})
	}
}

func TestVerbs(t *testing.T) {
	inCalm(t, func(t *testing.T, w *world, leader, other *Controller) {
		do := func(v regions.Verb, rule regions.Rule) regions.Outcome {
			t.Helper()
			before := snapshotOf(w)
			v.By = "test"
			out, err := leader.Do(w.ctx, v)
			if err != nil {
				t.Fatalf("%+v: %v", v, err)
			}
			if out.Accepted != (rule == "") || rule != "" && out.Blockers[0].Rule != rule {
				t.Errorf("%+v: %+v, want %q", v, out, rule)
			}
			if (rule != "" || v.DryRun) && snapshotOf(w) != before {
				t.Errorf("%+v was not to change anything", v)
			}
			return out
		}
		do(regions.Verb{Verb: regions.VerbSwitchover, To: "x"}, regions.RuleUnknownRegion)
		do(regions.Verb{Verb: regions.VerbSwitchover, To: "a"}, regions.RuleSameRegion)
		do(regions.Verb{Verb: "dance"}, regions.RuleInvalid)
		do(regions.Verb{Verb: regions.VerbSwitchover}, regions.RuleInvalid)
		do(regions.Verb{Verb: regions.VerbFailover, To: "b"}, regions.RuleNotSuspected)
		do(regions.Verb{Verb: regions.VerbFailover, To: "b", AllowDataLoss: true}, regions.RuleNotSuspected)
		do(regions.Verb{Verb: regions.VerbFailover, To: "b", Force: []regions.Rule{regions.RuleNotSuspected}},
			regions.RuleConfirm)
		do(regions.Verb{Verb: regions.VerbDrain, Region: "a"}, regions.RuleIsPrimary)
		if out := do(regions.Verb{Verb: regions.VerbSwitchover, To: "b", DryRun: true}, ""); out.Plan.PauseS == 0 ||
			len(out.Plan.Steps) == 0 || out.Epoch != 0 {
			t.Errorf("%+v", out)
		}
		leader.deps.Room = func(id regions.ID) regions.Room {
			return map[regions.ID]regions.Room{
				"a": {Used: 0.7, Known: true}, "c": {Bears: 2, Room: 1, Used: 0.9, Known: true},
			}[id]
		}
		if out := do(regions.Verb{Verb: regions.VerbFailover, To: "b", Force: []regions.Rule{regions.RuleNotSuspected},
			DryRun: true}, ""); out.Plan.CapacityUsed == nil || *out.Plan.CapacityUsed != 0.7 {
			t.Errorf("the region that fails is not the one that the others have to bear: %+v", out.Plan)
		}
		do(regions.Verb{Verb: regions.VerbDrain, Region: "c"}, regions.RuleCapacity)
		leader.deps.Room = nil
		do(regions.Verb{Verb: regions.VerbPause, Reason: "maintenance"}, "")
		if c := leader.Cluster(); c.Paused == nil || c.Paused.Why != "maintenance" ||
			c.Risk.Barred != regions.RulePaused || !c.Complete {
			t.Errorf("%+v", c)
		}
		do(regions.Verb{Verb: regions.VerbResume}, "")
		do(regions.Verb{Verb: regions.VerbDrain, Region: "c"}, "")
		for w.rest(time.Second) && w.duty("c") != regions.Drained {
		}
		do(regions.Verb{Verb: regions.VerbSwitchover, To: "c"}, regions.RuleDrained)
		do(regions.Verb{Verb: regions.VerbDrain, Region: "b"}, "")
		for w.rest(time.Second) && w.duty("b") != regions.Drained {
		}
		do(regions.Verb{Verb: regions.VerbDrain, Region: "a"}, regions.RuleLastRegion)
		do(regions.Verb{Verb: regions.VerbUndrain, Region: "b"}, "")
		if !w.settled(30*time.Second, time.Second) {
			t.Error("a region that is back does not confirm writes again")
		}
		if _, err := other.Do(w.ctx, regions.Verb{Verb: regions.VerbPause}); !isRule(err, regions.RuleNoLeader) {
			t.Errorf("one that does not lead: %v", err)
		}
		if e, err := leader.Explain("b"); err != nil || !e.Can {
			t.Errorf("%+v, %v", e, err)
		}
	})
}

// The region that an operator names becomes primary, after it gets the WAL that only another standby has. If it cannot
// get that WAL, the failover does not begin, unless data loss is allowed.
func TestFailoverToWhoHasLess(t *testing.T) {
	for _, allow := range []bool{false, true} {
		inCalm(t, func(t *testing.T, w *world, leader, _ *Controller) {
			to := func(id regions.ID, allow bool) regions.Outcome {
				v := regions.Verb{Verb: regions.VerbFailover, To: id, By: "operator", AllowDataLoss: allow}
				if allow {
					v.Confirm = string(id)
				}
				out, err := leader.Do(w.ctx, v)
				if err != nil {
					t.Fatal(err)
				}
				return out
			}
			if out, err := leader.Do(w.ctx, regions.Verb{Verb: regions.VerbPause, By: "operator"}); err != nil ||
				!out.Accepted {
				t.Fatal(out, err)
			}
			w.mu.Lock()
			w.cfg.apart, w.cfg.slow = true, map[regions.ID]time.Duration{"c": time.Hour}
			w.mu.Unlock()
			w.rest(time.Second)
			region("a", die)(w)
			w.rest(5 * time.Second)
			before := snapshotOf(w)
			if out := to("c", false); out.Accepted || out.Blockers[0].Rule != regions.RuleDataLoss {
				t.Errorf("c cannot get what only b has: %+v", out)
			} else if snapshotOf(w) != before {
				t.Error("what was refused has changed something")
			}
			if !allow {
				w.mu.Lock()
				w.cfg.apart, w.cfg.slow = false, nil
				w.mu.Unlock()
			}
			if out := to("c", allow); !out.Accepted {
				t.Errorf("loss allowed %v: %+v", allow, out)
			}
			w.settled(30*time.Second, time.Second)
			w.mu.Lock()
			defer w.mu.Unlock()
			if w.state.Primary != "c" {
				t.Errorf("loss allowed %v: %s is primary, not c", allow, w.state.Primary)
			}
			if lost := w.judgeLocked(); len(lost) > 0 != allow {
				t.Errorf("loss allowed %v: %v", allow, lost)
			}
		})
	}
}

// A switchover's source writes a little WAL although it is fenced. No standby ends up with more of it than the target.
func TestSwitchoverRewindsNoStandby(t *testing.T) {
	inCalm(t, func(t *testing.T, w *world, leader, _ *Controller) {
		w.mu.Lock()
		w.cfg.tidies = true
		w.mu.Unlock()
		for _, to := range []regions.ID{"c", "a", "c"} { // the controller is at b
			accepted := false
			for range 60 { // until the last primary is back as a standby
				out, err := leader.Do(w.ctx, regions.Verb{Verb: regions.VerbSwitchover, To: to, By: "test"})
				if accepted = err == nil && out.Accepted; accepted || !w.rest(time.Second) {
					break
				}
			}
			if !accepted {
				t.Fatal("no switchover to " + to)
			}
			for moved := false; !moved && w.rest(time.Second); {
				w.mu.Lock()
				moved = w.state.Primary == to
				w.mu.Unlock()
			}
			if !w.settled(30*time.Second, time.Second) {
				t.Fatal("the world does not come to rest")
			}
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		if len(w.rewound) > 0 {
			t.Errorf("had to be rewound: %v", w.rewound)
		}
	})
}

// Restoring the control state with another primary promotes that region, although it still follows the lost primary.
func TestRestoredWithAnotherPrimary(t *testing.T) {
	inCalm(t, func(t *testing.T, w *world, _, _ *Controller) {
		w.mu.Lock()
		w.alive["a"], w.dbs["a"].up = false, false
		w.mu.Unlock()
		if why := w.apply(regions.Command{At: time.Now(), By: "test", Restore: &regions.Restore{Primary: "b"}}); why !=
			nil {
			t.Fatal(why)
		}
		took := func() bool {
			w.mu.Lock()
			defer w.mu.Unlock()
			return w.state.TakesWrites("b", w.state.Epoch) && w.dbs["b"].role == regions.RolePrimary
		}
		for range 60 {
			if !w.rest(time.Second) || took() {
				break
			}
		}
		if !took() {
			w.mu.Lock()
			defer w.mu.Unlock()
			t.Errorf("after a minute b is %s in epoch %d; %+v", w.dbs["b"].role, w.state.Epoch, w.state.Operation)
		}
	})
}

func isRule(err error, rule regions.Rule) bool {
	var why *regions.RefusedError
	return errors.As(err, &why) && why.Rule == rule
}

func (w *world) duty(id regions.ID) regions.Duty {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.state.Regions[id].Duty
}

// snapshotOf returns what a refused verb must not change: everything but the lease.
func snapshotOf(w *world) [3]uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return [3]uint64{w.state.Epoch, uint64(w.state.Attempt), w.state.Entries}
}

func TestPractice(t *testing.T) {
	if _, err := New(Config{Self: "x", Practice: "whenever"},
		Deps{Control: &incarnation{}, Database: (&incarnation{}).database}); err == nil {
		t.Error("a schedule that is none was taken")
	}
	inCalm(t, func(t *testing.T, w *world, leader, _ *Controller) {
		leader.practiseOnce(w.ctx)
		if !w.settled(30*time.Second, time.Second) {
			t.Fatal("it does not come to rest")
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		last := w.state.History
		for _, e := range last {
			if e.Event == "switchover" && e.By == "practice" && e.PauseMS > 0 && len(e.Steps) > 5 &&
				w.state.Primary != "a" {
				return
			}
		}
		t.Errorf("%+v", last)
	})
}

// lone is a control plane of one node, for tests of forwarding.
type lone struct {
	state regions.State
	leads bool
}

func (l *lone) State() regions.State                                     { return l.state }
func (l *lone) Changed() <-chan struct{}                                 { return nil }
func (l *lone) ProposeIn(context.Context, uint64, regions.Command) error { return nil }
func (l *lone) Leading() (uint64, bool)                                  { return 1, l.leads }
func (l *lone) Renewed(string) time.Duration                             { return 0 }

func TestDeskPassesOn(t *testing.T) {
	const key = "0123456789abcdef0123"
	state, why := regions.Apply(regions.State{},
		regions.Command{Bootstrap: &regions.Bootstrap{
			Cluster: "x", ClusterID: "1", Primary: "a", Epoch: 1, Regions: []regions.Region{{ID: "a"}, {ID: "b"}},
		}})
	if why != nil {
		t.Fatal(why)
	}
	leading := &lone{state, true}
	database := func(regions.ID, regions.RegionState) regions.Database { return nil }
	c, err := New(Config{Self: "leader"}, Deps{Control: leading, Database: database})
	if err != nil {
		t.Fatal(err)
	}
	c.watch.Leads(1, true, 0)
	client, _ := peer.NewClient(peer.Keys{key}, nil)
	defer client.Close()
	verifier, _ := peer.NewVerifier(peer.Keys{key}, nil)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	mux := http.NewServeMux()
	for path, h := range NewDesk(c, leading, nil, client).Handlers(verifier) {
		mux.Handle(path, h)
	}
	server := peer.NewServer(mux, 10*time.Second, slog.New(slog.DiscardHandler))
	done := make(chan struct{})
	go func() { defer close(done); _ = server.Serve(l) }()
	defer func() { _ = server.Close(); <-done }()

	known := true
	desk := NewDesk(nil, &lone{state, false}, func() (string, string, bool) {
		return l.Addr().String(), "leader", known
	}, client)
	if out, err := desk.Do(t.Context(), regions.Verb{Verb: regions.VerbSwitchover, To: "x"}); err != nil ||
		out.Accepted || out.Blockers[0].Rule != regions.RuleUnknownRegion {
		t.Errorf("%+v, %v", out, err)
	}
	if out, err := desk.Do(t.Context(), regions.Verb{Verb: regions.VerbPause}); err != nil || !out.Accepted {
		t.Errorf("%+v, %v", out, err)
	}
	if e, err := desk.Explain(t.Context(), "b"); err != nil || e.Region != "b" {
		t.Errorf("%+v, %v", e, err)
	}
	if out, err := desk.Cluster(t.Context()); err != nil || !out.Complete || out.Leader != "leader" {
		t.Errorf("%+v, %v", out, err)
	}
	desk.leaderless = 300 * time.Millisecond
	known = false
	if _, err := desk.Do(t.Context(), regions.Verb{Verb: regions.VerbPause}); !isRule(err, regions.RuleNoLeader) {
		t.Error(err)
	}
	if out, err := desk.Cluster(t.Context()); err != nil || out.Complete || out.Primary != "a" {
		t.Errorf("%+v, %v", out, err)
	}
	known = true
	c.watch.Leads(1, false, 0)
	if _, err := desk.Do(t.Context(), regions.Verb{Verb: regions.VerbPause}); !isRule(err, regions.RuleNoLeader) {
		t.Error(err)
	}
}

// A region whose nodes are down or starting would have the primary, and nobody to take writes.
func TestSwitchoverNeedsANode(t *testing.T) {
	inCalm(t, func(t *testing.T, w *world, leader, _ *Controller) {
		ready := time.Now().Add(time.Hour)
		leader.deps.Unready = func(id regions.ID) string {
			node := regions.Node{
				NodeStatus: regions.NodeStatus{Name: "c-1", Region: "c", Health: regions.Starting}, Alive: true,
			}
			if time.Now().After(ready) {
				node.Health = regions.Healthy
			}
			return regions.NewView("b-1", "b", []regions.Node{node}, nil, time.Now()).Unready(id)
		}
		accepted := func(to regions.ID, force ...regions.Rule) bool {
			out, err := leader.Do(w.ctx, regions.Verb{Verb: regions.VerbSwitchover, To: to, Force: force, DryRun: true})
			return err == nil && out.Accepted
		}
		if e, err := leader.Explain("c"); accepted("c") || err != nil || e.Can {
			t.Errorf("a region without a node may become primary: %+v, %v", e, err)
		}
		if !accepted("b") || !accepted("c", regions.RuleNotCaughtUp) {
			t.Error("gossip bars a region that it knows nothing of, or cannot be overridden")
		}
		if ready = time.Now().Add(time.Second); !accepted("c") {
			t.Error("a node that is ready a second later is not waited for")
		}
	})
}

// The primary is restored from a disk snapshot. Standbys of the lost history seem to stream from it.
func TestStandbysOfALostHistoryAreCopied(t *testing.T) {
	inCalm(t, func(t *testing.T, w *world, _, _ *Controller) {
		w.mu.Lock()
		w.dbs["a"].log, w.acks = slices.Clone(w.dbs["a"].log[:1]), nil
		w.dbs["b"].astray, w.dbs["c"].astray = true, true
		why := w.applyLocked(regions.Command{At: time.Now(), Restore: &regions.Restore{Database: true}})
		w.mu.Unlock()
		w.rest(time.Minute)
		w.mu.Lock()
		defer w.mu.Unlock()
		if why != nil || len(w.state.Sync) != 2 || w.state.Durability.Mode != regions.Quorum {
			t.Errorf("the standbys never come back: %v confirm writes, %v", w.state.Sync, why)
		}
	})
}
