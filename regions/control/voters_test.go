package control

import (
	"fmt"
	"net"
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/shortline/shortline/regions"
)

// untilVotes waits until every running voter agrees that id has a vote, or has none. A change that only the leader
// knows could be lost with it.
func (w *world) untilVotes(id regions.ID, want bool) {
	w.t.Helper()
	w.until(fmt.Sprintf("all agree that %s votes (%v)", id, want), func() bool {
		for _, name := range w.names() {
			n := w.nodes[name]
			if !n.cfg.Voter {
				continue
			}
			l := n.life.Load()
			if l == nil {
				return false
			}
			f := l.raft.GetConfiguration()
			if f.Error() != nil || want != slices.ContainsFunc(f.Configuration().Servers, func(s raft.Server) bool {
				return regions.ID(s.ID) == id && s.Suffrage == raft.Voter
			}) {
				return false
			}
		}
		return true
	})
}

// A region is added by naming its voter everywhere, and removed by naming it nowhere. The nodes restart one by one, and
// the agreed state survives.
func TestVotersComeAndGo(t *testing.T) {
	t.Parallel()
	w := three(t)
	w.set("a", remark("one"))
	w.allKnow("one", "a", "b", "c")
	again := func(names ...string) {
		for _, name := range names {
			w.halt(name)
			w.start(name, regions.ID(name))
			w.leader()
		}
	}

	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	w.addrs["d"] = l.Addr().String()
	_ = l.Close()
	again("a", "b", "c")
	w.start("d", "d")
	w.untilVotes("d", true)
	w.set("d", remark("two"))
	w.allKnow("two", "a", "b", "c", "d")

	w.halt("c")
	delete(w.addrs, "c")
	again("a", "b", "d")
	w.untilVotes("c", false)
	w.crash("a") // with four voters this would leave two, which is not a majority
	w.set("b", remark("three"))
	w.allKnow("three", "b", "d")
}
