package failover

import (
	"context"
	"errors"
	"slices"

	"github.com/shortline/shortline/regions"
)

// lineUpAhead lines up the other standbys behind a switchover's target, before the switchover begins. They then learn
// of the promotion over their open connection. A new connection would take about eight round trips, and every write
// would wait for it. Standbys that do not line up are detached later. Only the target confirms writes meanwhile.
func (c *Controller) lineUpAhead(ctx context.Context, in *regions.Intent) {
	others := slices.DeleteFunc(slices.Clone(in.Members), func(id regions.ID) bool { return id == in.To })
	lined := c.lineUp(ctx, others, in.To)
	ctx, cancel := context.WithTimeout(ctx, c.cfg.Command)
	defer cancel()
	c.each(others, func(id regions.ID) {
		if _, ok := lined[id]; !ok {
			return
		}
		db, _, err := c.commander(id)
		if err == nil {
			err = c.until(ctx, db, func(st regions.DatabaseStatus) bool {
				streams := st.Streaming && st.Upstream == in.To
				if streams {
					c.saw(id, st, nil)
				}
				return streams
			})
		}
		if err != nil {
			c.log.Info("a standby does not follow the coming target", "region", id, "target", in.To, "err", err)
		}
	})
}

// lineUp lines up standbys behind another one, and returns the status of those that succeed.
func (c *Controller) lineUp(
	ctx context.Context, ids []regions.ID, behind regions.ID,
) map[regions.ID]regions.DatabaseStatus {
	return c.commandAll(ctx, ids, "line up behind "+string(behind),
		func(ctx context.Context, db regions.Database, o regions.Order) (regions.DatabaseStatus, error) {
			if in, ok := db.(regions.Introducer); ok {
				return in.LineUp(ctx, o, behind)
			}
			return regions.DatabaseStatus{}, errors.ErrUnsupported
		})
}

// setLining records whether standbys are lining up for a switchover. It returns false if that changes nothing.
func (c *Controller) setLining(on bool) (changed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	changed, c.lining = c.lining != on, on
	return changed
}
