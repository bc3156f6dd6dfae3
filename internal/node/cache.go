package node

import (
	"context"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/edge"
	"github.com/shortline/shortline/replication"
	"github.com/shortline/shortline/replication/rediscache"
)

// firstLineage is the lineage of a database whose history never forked.
const firstLineage = 1

// followLineage reports forks to the cache until ctx ends, because values cached before a fork may come from lost
// writes. It first waits until the region's database follows the new history, since later reads are cached under the
// new lineage.
func (n *Node) followLineage(ctx context.Context) error {
	for more := true; more; more = sleep(ctx, 100*time.Millisecond) {
		s, applied := n.control.plane.state(), n.feed.Applied()
		if s != nil && applied != nil && s.Epoch == s.PrimaryEpoch && applied.Token.Epoch >= s.PrimaryEpoch {
			n.cache.SetLineage(firstLineage + s.Generation)
		}
	}
	return nil
}

// newCache puts Redis in front of the database, for store details. It returns nil if no Redis is configured.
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

// hearRedis polls the health of Redis, for /readyz.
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

// rates returns the rate counters that nodes share through Redis, or nil without Redis.
func (n *Node) rates() edge.Sharer {
	if n.cache == nil {
		return nil // not a nil *Cache
	}
	return n.cache
}

// tap wraps the catalog with a second reader of its changes. That reader runs first, because it needs the stores' old
// locations.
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

// preloadBytes is how much of the details cache a start fills. A start needs the most memory, so under a tight limit it
// fills none.
func preloadBytes(cache int, memoryLimit int64) int {
	if int64(cache) > memoryLimit/4 {
		return 0
	}
	return cache
}
