package rediscache

import (
	"context"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/replication"
)

// landing receives a store's row for the callers that wait for it. It exists only while they wait, so there is at most
// one for each store being requested.
type landing struct {
	waiting int
	row     replication.Row
	exists  bool
	// floor is the greatest version of a change since the landing was created. An older row was read before that
	// change, and must not be written to Redis after it.
	floor version
	// bad is the SHA-1 of an invalid value found in Redis, so that the fill can replace it. It is "" if there was none.
	bad string
}

// load reads stores from next and queues fills. The result is at least as new as memory was when the call began, even
// if load joined another caller's earlier read.
func (c *Cache) load(
	ctx context.Context, missing []*wanted, bad map[shortline.StoreID]string,
) ([]replication.Row, error) {
	c.land(missing, bad)
	defer c.leave(missing)
	ids := make([]shortline.StoreID, len(missing))
	for i, w := range missing {
		ids[i] = w.id
	}
	if err := c.loader.Load(ctx, ids, func([]replication.Row) {}); err != nil {
		return nil, err
	}
	rows, behind := c.collect(missing)
	if len(behind) == 0 {
		return rows, nil
	}
	// One retry is enough. Any further read begins after this call did, and next is never behind memory.
	if err := c.loader.Load(ctx, behind, func([]replication.Row) {}); err != nil {
		return nil, err
	}
	rows, _ = c.collect(missing)
	return rows, nil
}

func (c *Cache) land(missing []*wanted, bad map[shortline.StoreID]string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, w := range missing {
		l := c.landings[w.id]
		if l == nil {
			l = &landing{}
			c.landings[w.id] = l
		}
		l.waiting++
		if sum := bad[w.id]; sum != "" {
			l.bad = sum
		}
		w.landing = l
	}
}

func (c *Cache) leave(missing []*wanted) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, w := range missing {
		if w.landing.waiting--; w.landing.waiting == 0 {
			delete(c.landings, w.id)
		}
	}
}

// collect returns the rows that arrived, and the stores whose row is older than memory or wrongly missing.
func (c *Cache) collect(missing []*wanted) (rows []replication.Row, behind []shortline.StoreID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, w := range missing {
		switch l := w.landing; {
		case l.exists && l.row.Rev >= w.minRev:
			rows = append(rows, l.row)
		case l.exists:
			rows = append(rows, l.row)
			behind = append(behind, w.id)
		case w.known:
			behind = append(behind, w.id)
		}
	}
	return rows, behind
}

// source wraps next for the Loader. After each read it delivers the rows and queues fills.
type source struct{ c *Cache }

// Rows reads from next. It takes the lineage before the read. If the lineage changes meanwhile, the rows may belong to
// the old one.
func (s source) Rows(ctx context.Context, ids []shortline.StoreID) ([]replication.Row, error) {
	c := s.c
	lineage := c.lineage.Load()
	rows, err := c.next.Rows(ctx, ids)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, id := range ids {
		if l := c.landings[id]; l != nil {
			l.row, l.exists = replication.Row{}, false
		}
	}
	for _, row := range rows {
		// Live state reaches memory through the feed. If it were kept here, only cache misses would have it.
		row.Queue, row.QueueRev, row.Notes = nil, 0, nil
		l := c.landings[row.Store.ID]
		if l == nil || row.Deleted { // the caller who began the read went away
			continue
		}
		l.row, l.exists = row, true
		c.fillLocked(l, version{lineage, row.Rev})
	}
	return rows, nil
}

// fillLocked queues the row for Redis unless a change overtook the read.
func (c *Cache) fillLocked(l *landing, v version) {
	if v.lineage == l.floor.lineage && v.rev < l.floor.rev {
		c.metrics.writes[overtaken].Inc()
		return
	}
	if w := c.want(l.row.Store.ID); w.cell != 0 && v.rev >= w.minRev {
		store := l.row.Store
		c.enqueueLocked(job{kind: fill, id: store.ID, cell: w.cell, value: value{v, &store}, bad: l.bad})
	}
}

// Apply sends changes to Redis. The feed calls it with every change, in order, just before or after memory applies
// them. It never blocks or fails. It drops changes if the queue is full or Redis does not answer. That is safe, because
// readers check every value against their own memory, and a stale value expires after TTL.
//
// Apply skips a store that CellOf no longer knows. So if memory applies changes first, a deleted store gets no
// tombstone, and a moved store leaves its value under the old cell. A node whose memory has the change reads neither.
func (c *Cache) Apply(ctx context.Context, changes []shortline.Change) {
	lineage := c.lineage.Load()
	for i := range changes {
		ch := &changes[i]
		put := ch.Kind == shortline.StorePut && ch.Store != nil
		if ctx.Err() != nil || !put && ch.Kind != shortline.StoreDeleted {
			continue
		}
		id := shortline.StoreID(ch.Subject)
		v := value{version: version{lineage, ch.Rev}}
		if put {
			store := *ch.Store
			id, v.store = store.ID, &store
		}
		cell, known := c.cfg.CellOf(id)
		// Do both under one lock. A fill is then either queued before this change, or sees the floor and is dropped.
		c.mu.Lock()
		if l := c.landings[id]; l != nil && (l.floor.lineage < lineage || l.floor.rev < ch.Rev) {
			l.floor = v.version
		}
		if known {
			c.enqueueLocked(job{kind: change, id: id, cell: cell, value: v})
		}
		c.mu.Unlock()
	}
}
