package node

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/shortline/shortline/regions"
	"github.com/shortline/shortline/replication"
)

// reader is a fake database that only returns its head. The lease ends during that call.
type reader struct {
	replication.Store
	lapse func()
}

func (r reader) Head(context.Context) (replication.Head, error) {
	r.lapse()
	return replication.Head{Epoch: 7}, nil
}

// leader is a reader that is asked as the primary.
type leader struct{ reader }

func (l leader) PrimaryHead(ctx context.Context) (replication.Head, error) { return l.Head(ctx) }

// A strong read needs a head that was read under the lease. If the lease ends during the query, the head is invalid.
func TestHeadNeedsTheLease(t *testing.T) {
	for _, lapses := range []bool{false, true} {
		var over bool
		db := reader{lapse: func() { over = lapses }}
		for _, store := range []replication.Store{db, leader{db}} {
			over = false
			n := &Node{store: store, control: wiring{gate: replication.GateFunc(func() (uint64, error) {
				if over {
					return 0, replication.ErrNotPrimary
				}
				return 7, nil
			})}}
			if _, err := n.localHead(t.Context()); errors.Is(err, replication.ErrNotPrimary) != lapses {
				t.Errorf("%T, the lease is over: %v; the head comes with %v", store, lapses, err)
			}
		}
	}
}

func TestNeedsStandby(t *testing.T) {
	in := func(m regions.DurabilityMode) *regions.State {
		return &regions.State{Durability: regions.Durability{Mode: m}}
	}
	for _, c := range []struct {
		name  string
		state *regions.State
		async bool
		want  bool
	}{
		{"nothing is agreed on", nil, false, true},
		{"nothing is agreed on, and it will be async", nil, true, false},
		{"quorum", in(regions.Quorum), true, true}, // the agreed state overrides the flag
		{"degraded", in(regions.Degraded), false, true},
		{"async", in(regions.Async), false, false},
	} {
		if got := needsStandby(c.state, c.async); got != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}

func TestRateMeter(t *testing.T) {
	var m rateMeter
	now, count := time.Unix(1e9, 0), uint64(5)
	for range 120 {
		m.measure(count, now)
		now, count = now.Add(time.Second), count+40
	}
	if got := m.measure(count, now); got < 39 || got > 41 {
		t.Errorf("40 a second are measured as %v", got)
	}
}
