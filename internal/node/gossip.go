package node

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/shortline/shortline/internal/peer"
	"github.com/shortline/shortline/regions"
	"github.com/shortline/shortline/regions/agent"
	"github.com/shortline/shortline/regions/gossip"
)

// newGossip sets n.gossip if --gossip-listen is set.
func (n *Node) newGossip() (err error) {
	c := n.cfg
	if c.GossipListen == "" {
		return nil
	}
	keys, err := c.secrets()
	if err != nil {
		return err
	}
	c.Edge.RelayKeys = keys
	if peer.Keys(c.ClusterKeys).Check() == nil { // these do not change while the node runs
		c.Edge.RelayKeys = c.ClusterKeys
	}
	cfg := c.gossipConfig(keys)
	cfg.Status, cfg.State, cfg.Log, cfg.Registerer = n.status, n.control.state, n.log, n.registry
	n.gossip, err = gossip.New(cfg)
	if d, ok := n.control.directory.(*directory); ok {
		d.gossip = n.gossip
	}
	return err
}

func (c *Config) gossipConfig(keys []string) gossip.Config {
	return gossip.Config{Cluster: c.Deployment, Listen: c.GossipListen, Advertise: c.GossipAdvertise, Seeds: c.Join,
		Keys: keys, Region: c.region(), Name: c.NodeName}
}

// status returns what this node gossips about itself.
func (n *Node) status() regions.NodeStatus {
	c := n.cfg
	url := c.Edge.Steer.URL
	out := regions.NodeStatus{Point: c.Edge.Steer.Point, Health: regions.Starting, Reason: "it is starting", API: url,
		Version: c.Edge.Version, Capacity: c.Capacity, Addrs: c.addrs(url)}
	if n.server == nil {
		return out
	}
	out.Health, out.Reason = n.server.Health()
	out.Load = n.rate.measure(n.server.Requests(), time.Now())
	if n.peerListener != nil {
		out.Cluster = c.advertised(n.peerListener.Addr())
	}
	out.Admin = n.adminURL
	if n.cache != nil {
		out.Uncached = n.cache.Missing()
	}
	out.Writes, _ = n.primary()
	if a := n.feed.Applied(); a != nil {
		out.Lag, out.Epoch, out.Position = max(0, time.Since(a.At)), a.Token.Epoch, regions.LSN(a.Token.LSN)
	}
	return out
}

// rateMeter turns a counter into a rate, smoothed over about ten seconds.
type rateMeter struct {
	mu   sync.Mutex
	last uint64    // guarded by mu
	at   time.Time // guarded by mu
	rate float64   // guarded by mu
}

func (m *rateMeter) measure(count uint64, now time.Time) float64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	passed := now.Sub(m.at).Seconds()
	if m.at.IsZero() || passed > 60 {
		m.last, m.at = count, now
		return m.rate
	}
	if passed >= 0.5 {
		m.rate += (float64(count-m.last)/passed - m.rate) * min(1, passed/10)
		m.last, m.at = count, now
	}
	return m.rate
}

// view returns the source of this node's view of all regions, or nil without gossip.
func (n *Node) view() func() *regions.View {
	if n.gossip == nil {
		return nil
	}
	return n.gossip.View
}

// notes returns what /readyz reports about other nodes, and about parts that this node can run without.
func (n *Node) notes() map[string]func() string {
	notes := map[string]func() string{}
	if n.gossip != nil {
		notes["gossip"] = func() string {
			v := n.gossip.View()
			all, ready := 0, 0
			for i := range v.Places {
				all, ready = all+len(v.Places[i].Nodes), ready+v.Places[i].Ready
			}
			return fmt.Sprintf("%d of %d nodes in %d regions are ready", ready, all, len(v.Places))
		}
	}
	if n.geoIP != nil {
		notes["geoip"] = func() string {
			if p := n.geoIP.Problem(); p != "" {
				return p
			}
			return "built " + n.geoIP.Built().UTC().Format(time.DateOnly)
		}
	}
	notes["disk"] = func() string { return cmp.Or(agent.NoRoom(n.cfg.Data), "has room") }
	if n.cache != nil {
		n.redisSays.Store(new("not asked yet"))
		notes["redis"] = func() string { return *n.redisSays.Load() }
	}
	if p := n.control.plane; p != nil {
		notes["database"] = func() string { return *p.databaseSays.Load() }
	}
	return notes
}

// gossiping runs gossip and stops it in two steps. The others learn at once that this node is stopping, but it leaves
// only when its requests are done.
func (n *Node) gossiping(alive, serving context.Context) error {
	stop := context.AfterFunc(alive, n.gossip.Refresh)
	defer stop()
	group, serving := errgroup.WithContext(serving)
	group.Go(func() error { return n.followGossipKeys(serving, 2*time.Second) })
	group.Go(func() error { return n.gossip.Run(serving) })
	return group.Wait()
}

// moveLive asks live clients to go elsewhere when this node's region is drained.
func (n *Node) moveLive(ctx context.Context) error {
	off := false
	for {
		changed := n.gossip.Changed()
		p := n.gossip.View().Place(n.cfg.region())
		now := p != nil && p.State.Duty != regions.Active && p.State.Duty != ""
		if now && !off {
			if err := n.server.MoveLive(ctx, 10*time.Second); err != nil && ctx.Err() == nil {
				n.log.Warn("not all live clients were asked to go elsewhere", "err", err)
			}
		}
		off = now
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		}
	}
}
