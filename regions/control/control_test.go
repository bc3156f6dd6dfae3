package control

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/shortline/shortline/regions"
)

func TestEveryNodeFollows(t *testing.T) {
	w := three(t)
	w.start("a2", "a")
	w.start("b2", "b")
	w.allKnow("bootstrap", "a", "b", "c", "a2", "b2")
	for event, by := range map[string]string{"one": "a2", "two": "c"} {
		w.set(by, remark("%s", event))
		answered := time.Now()
		w.allKnow(event, "a", "b", "c", "a2", "b2")
		took := time.Since(answered)
		t.Logf("every node knows it %v after it was decided", took)
		if took > time.Second && os.Getenv("SHORTLINE_TEST_LONG") == "1" {
			t.Errorf("a node knew it only %v after that, want at most 1 s", took)
		}
	}
	for _, name := range w.names() {
		w.until(name+" is well", func() bool { return w.nodes[name].Check() == nil })
	}

	// Its voter stops. It follows another one and still gets the changes.
	w.halt("b")
	w.set("b2", remark("three"))
	w.allKnow("three", "a", "c", "a2", "b2")
}

func TestLeaderIsKilled(t *testing.T) {
	w := three(t)
	for i := range 2 {
		old := w.leader()
		w.crash(old)
		other := w.leader()
		w.set(other, remark("after %d", i))
		w.start(old, w.region(old))
		w.allKnow("after 1"[:6]+string(rune('0'+i)), "a", "b", "c")
	}
}

// Voters notice a silent leader by themselves. In this test raft never would.
func TestSilentLeaderIsMissed(t *testing.T) {
	w := newWorld(t, "a", "b", "c")
	for _, id := range []regions.ID{"a", "b", "c"} {
		w.startWith(string(id), id, func(n *Node) { n.slack = 10_000 })
	}
	w.set(w.leader(), bootstrap("a", "a", "b", "c"))
	w.until("another region than the primary leads", func() bool { return w.leader() != "a" })
	old := w.leader()
	w.crash(old)
	w.set(w.leader(), remark("after %s", old))
}

func TestVotersTakeTurns(t *testing.T) {
	w := newWorld(t, "a", "b", "c", "d", "e")
	turn := func(id regions.ID, missed int) time.Duration {
		n, err := New(w.config(string(id), id, true))
		if err != nil {
			t.Fatal(err)
		}
		defer n.client.Close()
		n.publish(View{State: regions.State{ClusterID: "test-1", Primary: "d"}, Index: 1}, false)
		return (&life{n: n}).patience("b", missed)
	}
	const beat = 300 * time.Millisecond
	for _, c := range []struct {
		id     regions.ID
		missed int
		want   time.Duration
	}{
		{"d", 0, beat}, // it should not lead
		{"a", 0, beat + beat/2}, {"a", 1, beat}, {"a", 3, beat},
		{"c", 0, 2 * beat}, {"c", 1, beat + beat/2}, {"c", 2, beat},
		{"e", 0, 2*beat + beat/2}, {"e", 3, beat},
	} {
		if got := turn(c.id, c.missed); got != c.want {
			t.Errorf("%s misses b after %v when %d others have, not after %v", c.id, got, c.missed, c.want)
		}
	}
}

func TestLeaderStaysOutOfThePrimaryRegion(t *testing.T) {
	w := three(t)
	w.until("another region leads", func() bool { return w.leader() != "a" })
	w.halt("b")
	w.until("the last other region leads", func() bool { return w.leader() == "c" })
	w.crash("c") // no majority is left, but reading the known state needs none
	w.start("b", "b")
	w.until("another region leads", func() bool { return w.leader() == "b" })
}

// Voters learn of a commit at once, without waiting for raft's timer.
func TestVotersHearAtOnce(t *testing.T) {
	w := newWorld(t, "a", "b", "c")
	for _, id := range []regions.ID{"a", "b", "c"} {
		w.startWith(string(id), id, func(n *Node) { n.mute = true })
	}
	w.set("a", bootstrap("a", "a", "b", "c"))
	for i := range 5 {
		w.set(w.leader(), remark("change %d", i))
		w.allKnow(fmt.Sprintf("change %d", i), "a", "b", "c")
	}
}

func TestLeadershipGoesToTheNearestVoter(t *testing.T) {
	w := newWorld(t, "a", "b", "c")
	for _, id := range []regions.ID{"a", "b", "c"} {
		w.start(string(id), id)
	}
	var leader string
	w.until("somebody leads", func() bool { leader = w.leader(); return leader != "" })
	others := slices.DeleteFunc([]string{"a", "b", "c"}, func(id string) bool { return id == leader })
	far, near := others[0], others[1]
	w.links[leader+">"+far].late.Store(int64(50 * time.Millisecond))
	w.set(leader, bootstrap(regions.ID(leader), "a", "b", "c"))
	w.until("another region leads", func() bool { now := w.leader(); return now != "" && now != leader })
	if now := w.leader(); now != near {
		t.Errorf("%s leads after %s, and %s is nearer", now, leader, near)
	}
}

// The next primary's nodes request the lease early. The rules would refuse them if the leader did not hold the request.
func TestLeaseIsAskedForAhead(t *testing.T) {
	w := three(t)
	state := func() regions.State { return w.nodes[w.leader()].State() } // the leader is up to date
	for _, id := range []regions.ID{"b", "c"} {
		w.set("b", regions.Command{Sync: &regions.SyncChange{Move: regions.Grow, Region: id, Attempt: state().Attempt}})
	}
	w.set("b", regions.Command{Sync: &regions.SyncChange{Move: regions.Whole, Attempt: state().Attempt}})
	w.set("b",
		regions.Command{Intent: &regions.Intent{
			Kind: regions.Switchover, To: "b", Epoch: 2, From: "a", Members: []regions.ID{"b", "c"},
		}})
	renew := regions.Command{Renew: &regions.Renew{Region: "b", Epoch: 2, Node: "b1", TTLMS: 2000}}
	var refused *regions.RefusedError
	if err := w.propose("b", renew); !errors.As(err, &refused) {
		t.Errorf("before b is the target: %v", err)
	}
	w.set("b", regions.Command{Target: &regions.Target{Epoch: 2, Region: "b", Names: []regions.ID{"c"}}})
	asked := make(chan error)
	go func() { asked <- w.propose("b", renew) }()
	w.until("the leader keeps the question", func() bool {
		a := &w.nodes[w.leader()].ahead
		a.mu.Lock()
		defer a.mu.Unlock()
		return a.moved != nil
	})
	w.set("b", regions.Command{NewPrimary: &regions.NewPrimary{Region: "b", Promotion: regions.Promotion{Epoch: 2}}})
	if err := <-asked; err != nil {
		t.Errorf("asked ahead: %v", err)
	}
	w.until("it is known who holds the lease", func() bool { return state().Lease.Holders["b1"] > 0 })
}
