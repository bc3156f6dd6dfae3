package failover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/shortline/shortline/regions"
)

// rebuild copies a standby's database afresh. The region leaves the sync set first. The others then have every
// acknowledged write, so a failover does not need the missing database.
func (c *Controller) rebuild(ctx context.Context, v regions.Verb) error {
	id, s := v.Region, c.deps.Control.State()
	c.keepOut(id, time.Minute)
	if err := c.left(ctx, id, s.Epoch); err != nil {
		c.keepOut(id, 0)
		return err
	}
	_, err := c.command(ctx, id, "rebuild",
		func(ctx context.Context, db regions.Database, o regions.Order) (regions.DatabaseStatus, error) {
			in, ok := db.(regions.Rebuilder)
			switch {
			case o.Epoch != s.Epoch: // it may be primary by now
				return regions.DatabaseStatus{}, moved(o.Epoch)
			case !ok:
				return regions.DatabaseStatus{}, regions.ErrNoCommand
			}
			return in.Rebuild(ctx, o, s.Primary)
		})
	if err != nil {
		c.keepOut(id, 0)
		if errors.Is(err, regions.ErrNoCommand) {
			return &regions.RefusedError{
				Rule: regions.RuleOldAgent,
				Detail: fmt.Sprintf("the database agent of %s is too old for this: upgrade it first (shortline db), "+
					"then ask again", id),
			}
		}
		return err
	}
	c.keepOut(id, c.cfg.Call) // until earlier status requests have returned
	if err := c.propose(ctx, regions.Command{
		By: v.By, Why: v.Reason, Remark: &regions.Remark{Event: string(v.Verb), Region: id},
	}); err != nil {
		c.log.Info("a rebuild is not in the history", "region", id, "err", err)
	}
	return nil
}

// keepOut makes a region leave the sync set and stay out for a time. 0 lets it back in.
func (c *Controller) keepOut(id regions.ID, for_ time.Duration) {
	c.mu.Lock()
	c.out[id] = time.Now().Add(for_)
	c.mu.Unlock()
	c.Kick()
}

func moved(epoch uint64) error {
	return &regions.RefusedError{Rule: regions.RuleOperation,
		Detail: fmt.Sprintf("epoch %d has begun meanwhile; see shortline region list, and ask again", epoch)}
}

// left returns once a region is not in the sync set of an epoch.
func (c *Controller) left(ctx context.Context, id regions.ID, epoch uint64) error {
	ctx, cancel := context.WithTimeout(ctx, 2*c.cfg.Command)
	defer cancel()
	for {
		changed := c.deps.Control.Changed()
		if _, leads := c.deps.Control.Leading(); !leads {
			return noLeader("this node does not lead the control plane any more")
		}
		s := c.deps.Control.State()
		if s.Epoch != epoch {
			return moved(s.Epoch)
		}
		if !slices.Contains(s.Sync, id) {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return &regions.RefusedError{
				Rule: regions.RuleDegraded,
				Detail: fmt.Sprintf(
					"the other standbys do not have all acknowledged writes yet, so %s is not copied anew; ask again",
					id),
			}
		}
	}
}
