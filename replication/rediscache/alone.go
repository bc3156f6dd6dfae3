package rediscache

import (
	"context"
	"net"
	"strings"

	"github.com/redis/go-redis/v9"
)

// noCluster reports whether err comes from a standalone Redis.
func noCluster(err error) bool {
	return err != nil && strings.Contains(err.Error(), "cluster support disabled")
}

// ProcessHook makes a standalone Redis look like a cluster of one. It also fills in missing hosts: a node that has met
// no other does not know its own address, so it must be the node that was asked.
func (h hook) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		err := next(ctx, cmd)
		slots, ok := cmd.(*redis.ClusterSlotsCmd)
		switch {
		case !ok:
		case noCluster(err):
			slots.SetErr(nil)
			slots.SetVal([]redis.ClusterSlot{{End: 16383, Nodes: []redis.ClusterNode{{Addr: h.breaker.addr}}}})
			return nil
		case err == nil:
			host, _, _ := net.SplitHostPort(h.breaker.addr)
			for _, s := range slots.Val() {
				for i, n := range s.Nodes {
					if port, found := strings.CutPrefix(n.Addr, ":"); found {
						s.Nodes[i].Addr = net.JoinHostPort(host, port)
					}
				}
			}
		}
		return err
	}
}
