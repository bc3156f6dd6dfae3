package node

import (
	"context"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/edge"
	"github.com/shortline/shortline/replication"
	"github.com/shortline/shortline/replication/rediscache"
)

// firstLineage is that of a database whose history never forked.
const firstLineage = 1

// followLineage tells the cache of forks, until ctx ends: values cached before one may be of lost writes. It waits
// until the region's database follows the new history, since what is read from it afterwards counts as of the new
// lineage.
func (n *Node) followLineage(ctx context.Context) error {
	for more := true; more; more = sleep(ctx, 100*time.Millisecond) {
		s, applied := n.control.plane.state(), n.feed.Applied()
		if s != nil && applied != nil && s.Epoch == s.PrimaryEpoch && applied.Token.Epoch >= s.PrimaryEpoch {
			n.cache.SetLineage(firstLineage + s.Generation)
		}
	}
	return nil
}

// newCache puts Redis Cluster before the database, for details. It is nil where no Redis is named.
func (n *Node) newCache(ctx context.Context, catalog *edge.Catalog) (*rediscache.Cache, error) {
	c := n.cfg
	if len(c.Redis.Addrs) == 0 {
		return nil, nil
	}
	cfg, err := c.Redis.Connection(c.Deployment, n.log)
	if err != nil {
		return nil, err
	}
	cfg.Database, cfg.Lineage, cfg.Patient = shortline.StoreID(*n.deployment.Load()), firstLineage, true
	cfg.CellOf, cfg.MinRev, cfg.Registerer = catalog.CellOf, catalog.Rev, n.registry
	cfg.DatabaseOf = func(context.Context) (shortline.StoreID, error) {
		return shortline.StoreID(*n.deployment.Load()), nil
	}
	return rediscache.New(ctx, cfg, n.store)
}

// hearRedis asks Redis how it is, now and then, for those who ask this node.
func (n *Node) hearRedis(ctx context.Context) error {
	for more := true; more; more = sleep(ctx, 5*time.Second) {
		call, cancel := context.WithTimeout(ctx, 2*time.Second)
		says := "answers"
		if err := n.cache.Check(call); err != nil {
			says = "is missing, or a part of it; reads go on without: " + err.Error()
		}
		cancel()
		n.redisSays.Store(&says)
	}
	return nil
}

// rates are counted together by the nodes that share a Redis.
func (n *Node) rates() edge.Sharer {
	if n.cache == nil {
		return nil // not a nil *Cache
	}
	return n.cache
}

// tap is the catalog with a second reader of its changes, which comes first: it needs the former places of stores.
type tap struct {
	*edge.Catalog
	apply func(changes []shortline.Change)
}

type tappedView struct {
	replication.View
	apply func(changes []shortline.Change)
}

// Begin is part of replication.Target.
func (t tap) Begin() replication.View { return tappedView{t.Catalog.Begin(), t.apply} }

// Install is part of replication.Target.
func (t tap) Install(v replication.View) { t.Catalog.Install(v.(tappedView).View) }

// Apply is part of replication.View.
func (v tappedView) Apply(changes []shortline.Change) {
	v.apply(changes)
	v.View.Apply(changes)
}
