package node

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/shortline/shortline/edge/forward"
	"github.com/shortline/shortline/internal/peer"
	"github.com/shortline/shortline/internal/pki"
	"github.com/shortline/shortline/regions"
	"github.com/shortline/shortline/regions/agent"
	"github.com/shortline/shortline/regions/control"
	"github.com/shortline/shortline/regions/failover"
	"github.com/shortline/shortline/regions/gossip"
	"github.com/shortline/shortline/replication"
)

// several tells whether there are several regions that agree on a primary.
func (c *Config) several() bool { return len(c.ControlVoters) > 0 }

func (c *Config) validateRegions(f *faults) {
	if !c.several() {
		f.when(c.ControlListen != "" || c.Witness,
			"--control-listen and --witness need --control-voters, the voters of all regions")
		return
	}
	f.when(len(c.ForwardTo) > 0,
		"--forward-to names a primary region that never changes; leave it out with --control-voters")
	f.when(c.Witness && c.ControlListen == "", "--witness needs --control-listen, the address at which it is a voter")
	f.when(!c.Witness && (c.Postgres == "" || c.ClusterListen == ""), "--control-voters needs --postgres, the "+
		"region's own server, and --cluster-listen, where other regions reach this node")
	*f = append(*f, c.Identity.RefusePlain("control-listen", c.ControlListen))
	for _, flag := range []map[string]string{c.DBAgents, c.Places} {
		for id := range flag {
			_, err := regions.ParseID(id)
			*f = append(*f, err)
		}
	}
	for id, addr := range c.DBAgents {
		f.when(!isAddress(addr), "--db-agents %s=%s is not an address such as 10.0.0.5:8083", id, addr)
	}
	for id, at := range c.Places {
		_, err := parsePoint(at)
		f.when(err != nil, "--places %s=%s: %w", id, at, err)
	}
	control, lease := c.controlConfig(), c.leaseConfig()
	*f = append(*f, control.Validate(), lease.Validate())
}

func (c *Config) controlConfig() control.Config {
	voters := make(map[regions.ID]string, len(c.ControlVoters))
	for id, addr := range c.ControlVoters {
		voters[regions.ID(id)] = addr
	}
	return control.Config{Cluster: c.Deployment, Region: c.region(), Node: c.name(), Voters: voters,
		Voter: c.ControlListen != "", Dir: filepath.Join(c.Data, "control"), ClusterKeys: c.ClusterKeys}
}

func (c *Config) leaseConfig() control.LeaseConfig {
	return control.LeaseConfig{Region: c.region(), Node: c.name(), TTL: c.LeaseTTL, Every: c.LeaseEvery}
}

// plane is this node's part of the control plane.
type plane struct {
	cfg        *Config
	log        *slog.Logger
	node       *control.Node
	lease      *control.Lease                       // nil on a witness
	controller *failover.Controller                 // nil if this node is not a voter
	desk       *failover.Desk                       // for operator commands
	view       atomic.Pointer[func() *regions.View] // gossip's view, once gossip exists
	client     *peer.Client
	listener   net.Listener // nil if this node is not a voter
	// databaseSays is the last status from this region's database agent, as text for people.
	databaseSays atomic.Pointer[string]

	stop  context.CancelFunc // set by start
	ended chan struct{}      // closed when run has returned
	err   error              // the result of run; read it after ended is closed
}

// newPlane makes the parts and opens the control port.
func (n *Node) newPlane(id *pki.Identity) (*plane, error) {
	c := n.cfg
	p := &plane{cfg: c, log: n.log}
	p.databaseSays.Store(new("not asked yet"))
	cfg := c.controlConfig()
	cfg.Identity, cfg.Log, cfg.Registerer = id, n.log, n.registry
	var err error
	if p.node, err = control.New(cfg); err != nil {
		return nil, err
	}
	if p.client, err = peer.NewClient(c.ClusterKeys, id); err != nil {
		return nil, err
	}
	if !c.Witness {
		lease := c.leaseConfig()
		lease.Log, lease.Registerer = n.log, n.registry
		if p.lease, err = control.NewLease(lease, p.node); err != nil {
			return nil, err
		}
	}
	if cfg.Voter {
		deps := failover.Deps{Control: p.node, Database: p.database, Room: p.room, Unready: p.unready,
			Log: n.log, Metrics: n.registry}
		if c.Controller != nil {
			deps = c.Controller(deps)
		}
		policy := regions.Policy{TTL: c.LeaseTTL, DegradeAfter: c.DegradeAfter}
		p.controller, err = failover.New(failover.Config{Self: cfg.Node, Practice: c.Practice, Policy: policy}, deps)
		if err != nil {
			return nil, err
		}
		if p.listener, err = Listen("control-listen", c.ControlListen); err != nil {
			return nil, err
		}
	}
	p.openDesk()
	return p, nil
}

// start calls run in a goroutine. It comes before the database is opened, because a voter is needed even when its
// region's database is down. The caller must also call close, which waits for the goroutine.
func (p *plane) start(ctx context.Context) {
	ctx, p.stop = context.WithCancel(context.WithoutCancel(ctx))
	p.ended = make(chan struct{})
	go func() {
		defer close(p.ended)
		p.err = p.run(ctx)
	}()
}

// wait blocks until run has returned. It stops run when ctx ends, but run may also fail earlier.
func (p *plane) wait(ctx context.Context) error {
	select {
	case <-p.ended:
	case <-ctx.Done():
		p.stop()
		<-p.ended
	}
	return p.err
}

// known waits until the control plane has a state, or until ctx ends. Only a new deployment has none.
func (p *plane) known(ctx context.Context) {
	for {
		changed := p.node.Changed()
		if p.node.State().ClusterID != "" {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// close stops run if it was started, and closes the listener and the client.
func (p *plane) close() {
	if p.ended != nil {
		p.stop()
		<-p.ended
	}
	if p.listener != nil {
		_ = p.listener.Close()
	}
	p.client.Close()
}

func (p *plane) database(id regions.ID, r regions.RegionState) regions.Database {
	return agent.NewClient(cmp.Or(p.cfg.DBAgents[string(id)], r.Agent), p.client)
}

// run takes part in the control plane until ctx ends. Then it releases the lease, hands over the leadership, and
// leaves, in this order. Everything that acknowledges writes must have stopped by then.
func (p *plane) run(ctx context.Context) error {
	group, alive := errgroup.WithContext(context.WithoutCancel(ctx))
	agreeing, stopAgreeing := context.WithCancel(alive)
	defer stopAgreeing()
	acting, stopActing := context.WithCancel(alive)
	defer context.AfterFunc(ctx, stopActing)()
	defer stopActing()
	group.Go(func() error { return p.node.Run(agreeing, p.listener) })
	if p.controller != nil {
		group.Go(func() error { return p.controller.Run(acting) })
		group.Go(func() error { return p.setUp(acting) })
	}
	group.Go(func() error {
		defer stopAgreeing()
		if p.lease == nil {
			<-acting.Done()
			return nil
		}
		return p.lease.Run(acting)
	})
	if !p.cfg.Witness {
		group.Go(func() error { p.hearDatabase(acting); return nil })
	}
	return group.Wait()
}

// hearDatabase polls the status of this region's database, for /readyz.
func (p *plane) hearDatabase(ctx context.Context) {
	id := p.cfg.region()
	for more := true; more; more = sleep(ctx, 5*time.Second) {
		call, cancel := context.WithTimeout(ctx, 2*time.Second)
		st, err := p.database(id, p.node.View().State.Regions[id]).Status(call)
		cancel()
		says := strings.TrimSuffix(fmt.Sprintf("%s: %s", st.Role, st.Err), ": ")
		if err != nil {
			says = "its agent does not answer: " + err.Error()
		}
		p.databaseSays.Store(&says)
	}
}

// Check implements replication.Gate. It reports whether this node may acknowledge writes, and in which epoch.
func (p *plane) Check() (epoch uint64, err error) {
	if epoch, err = p.lease.Check(); err != nil {
		return 0, fmt.Errorf("%w: %w", replication.ErrNotPrimary, err)
	}
	return epoch, nil
}

// leaseWait bounds how long a write waits for a pending lease.
const leaseWait = time.Second

// awaitLease returns when this node may acknowledge writes, or when waiting is pointless. A node requests the lease as
// soon as its region becomes primary. The lease then arrives sooner than a refused client would retry.
func (p *plane) awaitLease(ctx context.Context) {
	if p.lease == nil {
		return
	}
	var timer *time.Timer
	for {
		given, changed := p.lease.Given(), p.node.Changed()
		if _, err := p.lease.Check(); err == nil {
			return
		}
		if region, _, ok := p.Primary(); !ok || region != p.cfg.region() {
			return
		}
		if timer == nil {
			timer = time.NewTimer(leaseWait)
			defer timer.Stop()
		}
		select {
		case <-given:
		case <-changed:
		case <-timer.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// Primary is part of forward.Directory.
func (p *plane) Primary() (regions.ID, uint64, bool) {
	s := p.node.State()
	return s.Primary, s.PrimaryEpoch, s.TakesWrites(s.Primary, s.PrimaryEpoch)
}

// state returns the agreed state, or nil if there is none yet.
func (p *plane) state() *regions.State {
	s := p.node.State()
	if s.ClusterID == "" {
		return nil
	}
	return &s
}

// quorum tells whether a standby has to confirm writes.
func (p *plane) quorum() bool { return needsStandby(p.state(), p.cfg.Async) }

// needsStandby reports whether a standby must confirm writes. It is also true for a degraded deployment, which recovers
// without another check of its databases' settings. Until there is an agreed state, --async decides.
func needsStandby(s *regions.State, async bool) bool {
	if s == nil {
		return !async
	}
	return s.Durability.Mode != regions.Async
}

// directory finds the primary region through the control plane, and its nodes through gossip.
type directory struct {
	*plane
	gossip *gossip.Gossip // nil: none; set before anything runs

	mu      sync.Mutex
	changed chan struct{} // closed and replaced at each change; guarded by mu
}

// Nodes is part of forward.Directory.
func (d *directory) Nodes(id regions.ID) []forward.PeerNode {
	if d.gossip == nil {
		return nil
	}
	place := d.gossip.View().Place(id)
	if place == nil {
		return nil
	}
	var nodes, silent []forward.PeerNode
	for _, n := range place.Nodes {
		if n.Cluster == "" || n.Health == regions.Stopping {
			continue
		}
		node := forward.PeerNode{Name: n.Name, Addr: cmp.Or(d.cfg.Edge.Steer.Reach[n.Cluster], n.Cluster)}
		if n.Alive {
			nodes = append(nodes, node)
		} else {
			silent = append(silent, node)
		}
	}
	return append(nodes, silent...) // live nodes come first, for callers that try only a few
}

// Changed is part of forward.Directory.
func (d *directory) Changed() <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.changed
}

// run signals changes of the control plane and of gossip on one channel, until ctx ends.
func (d *directory) run(ctx context.Context) error {
	for {
		agreed := d.node.Changed()
		var seen <-chan struct{}
		if d.gossip != nil {
			seen = d.gossip.Changed() // each change closes the channel, so get a new one each time
		}
		d.mu.Lock()
		close(d.changed)
		d.changed = make(chan struct{})
		d.mu.Unlock()
		select {
		case <-agreed:
			if d.gossip != nil {
				d.gossip.Refresh() // update routing and this node's status now, not in the next second
			}
		case <-seen:
		case <-ctx.Done():
			return nil
		}
	}
}

// forks returns the known lineages in the form that the store's readers need.
func (p *plane) forks() replication.Forks {
	s := p.node.State()
	out := make(replication.Forks, len(s.Lineage))
	for i, f := range s.Lineage {
		out[i] = replication.Lineage{Epoch: f.Epoch, Fork: uint64(f.Fork)}
		if f.Same || f.Fork == 0 {
			out[i].Fork = replication.NoFork
		}
	}
	return out
}

// wired returns the wiring through which the node's other parts use the plane.
func (p *plane) wired() wiring {
	return wiring{directory: &directory{plane: p, changed: make(chan struct{})}, roams: true, ownDatabase: true,
		gate: p, quorum: p.quorum, plane: p, state: p.state,
		lineage: func() replication.Lineage { return p.forks().Lineage() },
		forkOf:  func(epoch uint64) (uint64, bool) { return p.forks().ForkOf(epoch) }}
}

// checks returns the readiness checks to add to the edge's own.
func (n *Node) checks() map[string]func() error {
	if n.control.plane == nil {
		return nil
	}
	return map[string]func() error{"control": n.control.plane.node.Check}
}
