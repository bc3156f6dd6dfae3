package node

import (
	"context"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/edge/forward"
	"github.com/shortline/shortline/internal/peer"
	"github.com/shortline/shortline/internal/pki"
	"github.com/shortline/shortline/regions"
	"github.com/shortline/shortline/replication"
)

func (c *Config) validateCluster(f *faults) {
	f.when((c.ClusterListen != "" || len(c.ForwardTo) > 0) && peer.Keys(c.ClusterKeys).Check() != nil,
		"--cluster-listen and --forward-to need --cluster-key, a secret of 16 bytes or more that all nodes have; "+
			"make one with: openssl rand -hex 32")
	*f = append(*f, c.Identity.Validate(), c.Identity.RefusePlain("cluster-listen", c.ClusterListen))
	c.Redis.validate(f)
	for flag, addrs := range map[string][]string{"forward-to": c.ForwardTo, "cluster-listen": {c.ClusterListen}} {
		for _, addr := range addrs {
			f.when(addr != "" && !isAddress(addr), "--%s %q is not an address such as 10.0.0.5:8082", flag, addr)
		}
	}
	_, err := shortline.ParseStoreID(c.Deployment)
	f.when(err != nil, "--deployment %q must be 1 to 64 letters, digits, '-', '_' or '.'", c.Deployment)
}

// wiring connects a node to whatever decides which region takes writes. The answers may change while the node runs.
type wiring struct {
	// identity is this node's certificate for other nodes (nil: no TLS).
	identity  *pki.Identity
	directory forward.Directory
	// roams says that another region may be the primary, now or later.
	roams bool
	// ownDatabase says that --postgres is the region's own server: a standby while another region is the primary.
	ownDatabase bool
	// gate says whether writes may be acknowledged here (nil: always).
	gate replication.Gate
	// quorum reports whether a standby must confirm writes (nil: this is not promised).
	quorum func() bool
	// lineage and forkOf tell which history counts (nil: it never forks).
	lineage func() replication.Lineage
	forkOf  func(epoch uint64) (lsn uint64, known bool)
	// state returns the control plane's agreed state, or nil while it is unknown. The field is nil without a control
	// plane.
	state func() *regions.State
	// plane is this node's part of the control plane (nil: one region, or a fixed primary).
	plane *plane
}

// wire opens what the settings ask for.
func (n *Node) wire(id *pki.Identity) (wiring, error) {
	w := n.cfg.staticControl()
	if n.cfg.several() {
		p, err := n.newPlane(id)
		if err != nil {
			return w, err
		}
		w = p.wired()
	}
	w.identity = id
	return w, nil
}

// staticControl returns the wiring for a fixed primary: this region, or the region of the --forward-to nodes.
func (c *Config) staticControl() wiring {
	if len(c.ForwardTo) == 0 {
		return wiring{directory: forward.StaticDirectory{Region: c.region()}}
	}
	peers := make([]forward.PeerNode, len(c.ForwardTo))
	for i, addr := range c.ForwardTo {
		peers[i] = forward.PeerNode{Name: addr, Addr: addr}
	}
	return wiring{directory: forward.StaticDirectory{Peers: peers}, roams: true} // no region is called ""
}

// primary tells whether this node's region takes writes, and in which epoch.
func (n *Node) primary() (primary bool, epoch uint64) {
	region, epoch, ok := n.control.directory.Primary()
	return ok && region == n.cfg.region(), epoch
}

// local writes through the node's batcher, after waiting for a pending lease.
type local struct{ n *Node }

// Submit is part of replication.Writer.
func (l local) Submit(ctx context.Context, w replication.Write) (replication.Result, replication.Token, error) {
	if p := l.n.control.plane; p != nil {
		p.awaitLease(ctx)
	}
	return l.n.batcher.Submit(ctx, w)
}

// newWriter creates the router between requests and the batcher. It commits here, or forwards to the primary region.
func (n *Node) newWriter() (err error) {
	cfg := forward.RouterConfig{Region: n.cfg.region(), Directory: n.control.directory, Local: local{n},
		Hold: n.cfg.Edge.WriteHold, Log: n.log, Registerer: n.registry}
	if n.control.roams {
		n.forwarder, err = forward.NewForwarder(forward.ForwarderConfig{
			Peers: forward.PrimaryNodes(n.control.directory), Changed: n.control.directory.Changed,
			ClusterKeys: n.cfg.ClusterKeys, Identity: n.control.identity,
			Timeout: n.cfg.Edge.WriteHold, Log: n.log, Registerer: n.registry})
		if err != nil {
			return err
		}
		cfg.Remote = n.forwarder
	}
	n.router = forward.NewRouter(cfg)
	return nil
}

// newHead creates the reader of the primary's head. It reads locally, or asks a node of the primary region.
func (n *Node) newHead() (head *forward.PrimaryHead, err error) {
	head = &forward.PrimaryHead{Region: n.cfg.region(), Directory: n.control.directory, Local: n.localHead}
	if n.control.roams {
		if head.Client, err = peer.NewClient(n.cfg.ClusterKeys, n.control.identity); err != nil {
			return nil, err
		}
	}
	return head, nil
}

// localHead reads the head of the database for writes. Afterwards it checks that this node still holds its lease.
func (n *Node) localHead(ctx context.Context) (head replication.Head, err error) {
	if l, ok := n.store.(replication.Leader); ok {
		head, err = l.PrimaryHead(ctx)
	} else {
		head, err = n.store.Head(ctx)
	}
	if err == nil && n.control.gate != nil {
		_, err = n.control.gate.Check()
	}
	return head, err
}

// newPeer creates the server for forwarded writes and requests from other regions, if --cluster-listen is set.
func (n *Node) newPeer() (err error) {
	if n.cfg.ClusterListen == "" {
		return nil
	}
	n.peer, err = forward.NewPeer(forward.PeerConfig{
		Region: n.cfg.Edge.Region, ClusterKeys: n.cfg.ClusterKeys, Identity: n.control.identity, Writer: local{n},
		Head: n.localHead, ShutdownTimeout: n.cfg.Edge.ShutdownTimeout,
		Log: n.log, Registerer: n.registry, Tracing: n.tracing,
		Primary: func() (bool, uint64) {
			primary, epoch := n.primary()
			if a := n.feed.Applied(); a != nil && epoch == 0 {
				epoch = a.Token.Epoch
			}
			return primary, epoch
		},
	})
	return err
}
