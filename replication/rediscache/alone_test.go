package rediscache

import (
	"context"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/shortline/shortline/internal/planet"
	"github.com/shortline/shortline/replication"
)

// A standalone Redis caches and counts like a cluster.
func TestAlone(t *testing.T) {
	planet.Need(t)
	single, err := planet.StartRedisSingle(deadline(t), planet.RedisConfig{})
	must(t, err)
	t.Cleanup(func() { must(t, single.Stop()) })
	w := newWorld()
	for i := range 12 {
		w.put(i)
	}
	c := start(t, config(t, []string{single.Addr()}), w)
	read(t, c, w, 0, 5, 11)
	settle(t, c)
	read(t, c, w, 0, 5, 11)
	if c.count(hit) != 3 || w.readsSoFar() != 1 {
		t.Errorf("%d hits, %d reads of the database", c.count(hit), w.readsSoFar())
	}
	must(t, c.Check(deadline(t)))
	if ahead, err := c.Spend(deadline(t),
		[]replication.Spending{{Subject: "a:1", N: 3, Every: time.Minute, Burst: 10}}); err != nil ||
		ahead[0] < 2*time.Minute {
		t.Errorf("what a client used: %v, %v", ahead, err)
	}
	if f, err := Inspect(deadline(t), c.cfg, single.Addr()); err != nil || f.Fault != nil || f.Cluster {
		t.Errorf("it is %+v, %v", f, err)
	}
}

// If a node does not know its own address, the client uses the address that it dialled.
func TestNodeWithoutAddress(t *testing.T) {
	h := hook{breaker: &breaker{addr: "10.9.0.1:6379"}}
	cmd := redis.NewClusterSlotsCmd(t.Context(), "cluster", "slots")
	err := h.ProcessHook(func(_ context.Context, cmd redis.Cmder) error {
		cmd.(*redis.ClusterSlotsCmd).SetVal(
			[]redis.ClusterSlot{{End: 16383, Nodes: []redis.ClusterNode{{Addr: ":6380"}, {Addr: "10.9.0.2:6379"}}}})
		return nil
	})(t.Context(), cmd)
	must(t, err)
	if n := cmd.Val()[0].Nodes; n[0].Addr != "10.9.0.1:6380" || n[1].Addr != "10.9.0.2:6379" {
		t.Errorf("the nodes are %+v", n)
	}
}
