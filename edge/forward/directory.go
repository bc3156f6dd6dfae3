package forward

import (
	"context"
	"fmt"
	"time"

	"github.com/shortline/shortline/internal/peer"
	"github.com/shortline/shortline/regions"
	"github.com/shortline/shortline/replication"
)

// Directory says which region takes writes and where its nodes are. It only says where to try: replication.Gate decides
// whether a write may be acknowledged. Its methods do not block.
type Directory interface {
	// Primary returns the region that takes writes and its epoch. Epoch 0 means whichever epoch its database is in. ok
	// is false while there is no primary.
	Primary() (region regions.ID, epoch uint64, ok bool)
	// Nodes returns the internal listeners of a region's nodes, which may include this node. The result must not be
	// modified.
	Nodes(region regions.ID) []PeerNode
	// Changed returns a channel that is closed when the result of Primary or Nodes next changes.
	Changed() <-chan struct{}
}

// StaticDirectory is a Directory that never changes.
type StaticDirectory struct {
	Region regions.ID // the primary
	Peers  []PeerNode // its nodes
}

// Primary implements Directory.
func (d StaticDirectory) Primary() (regions.ID, uint64, bool) { return d.Region, 0, true }

// Nodes implements Directory.
func (d StaticDirectory) Nodes(region regions.ID) []PeerNode {
	if region == d.Region {
		return d.Peers
	}
	return nil
}

// Changed implements Directory.
func (StaticDirectory) Changed() <-chan struct{} { return nil }

// PrimaryNodes returns a function for ForwarderConfig.Peers that lists the nodes of the current primary region.
func PrimaryNodes(d Directory) func() []PeerNode {
	return func() []PeerNode {
		region, _, ok := d.Primary()
		if !ok {
			return nil
		}
		return d.Nodes(region)
	}
}

// peerHeadPath is where a node of the primary region reports its database's position.
const peerHeadPath = "/internal/v1/head"

// headTimeout bounds the request to one node. Requests to two nodes fit into a read's wait.
const headTimeout = 700 * time.Millisecond

// PrimaryHead fetches the position of the primary's database, for tokens and strong reads.
type PrimaryHead struct {
	// Region is this node's region.
	Region    regions.ID
	Directory Directory
	// Local is used in the primary region. It asks the database, then checks that this node may still speak for it. It
	// also serves as PeerConfig.Head.
	Local func(context.Context) (replication.Head, error)
	// Client calls the nodes of another region. It is nil if there are none.
	Client *peer.Client
}

// Get returns the primary's head as of some moment after the call began. The error wraps replication.ErrNotPrimary if
// no node can answer.
func (p *PrimaryHead) Get(ctx context.Context) (replication.Head, error) {
	region, _, ok := p.Directory.Primary()
	switch {
	case !ok:
		return replication.Head{}, fmt.Errorf("%w: there is no primary region at the moment", replication.ErrNotPrimary)
	case region == p.Region || p.Client == nil:
		return p.Local(ctx)
	}
	err := fmt.Errorf("%w: no node of region %s is known", replication.ErrNotPrimary, region)
	for i, node := range p.Directory.Nodes(region) {
		if i == 2 || ctx.Err() != nil {
			break
		}
		var head replication.Head
		if head, err = p.ask(ctx, node); err == nil {
			return head, nil
		}
		err = fmt.Errorf("%w: %w", replication.ErrNotPrimary, err)
	}
	return replication.Head{}, err
}

func (p *PrimaryHead) ask(ctx context.Context, node PeerNode) (head replication.Head, err error) {
	ctx, cancel := context.WithTimeout(ctx, headTimeout)
	defer cancel()
	return head, p.Client.Call(ctx, node.Addr, peerHeadPath, struct{}{}, &head)
}
