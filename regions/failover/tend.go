package failover

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/shortline/shortline/regions"
)

// followAgain is how long a database is left alone after it was told to follow.
const followAgain = 3 * time.Second

// tend makes one of the moves that maintain the sync set and the standbys.
func (c *Controller) tend(ctx context.Context, s regions.Situation, a regions.Action) error {
	move := func(m regions.SyncMove) error {
		return c.propose(ctx, regions.Command{
			Why:  a.Why,
			Sync: &regions.SyncChange{Move: m, Region: a.Region, Attempt: s.State.Attempt, Evidence: a.Evidence},
		})
	}
	switch a.Do {
	case regions.DoGrow:
		return move(regions.Grow)
	case regions.DoNarrow:
		return move(regions.Narrow)
	case regions.DoDegrade:
		return move(regions.Degrade)
	case regions.SetNames:
		return c.setNames(ctx, s.State)
	case regions.DoShrink, regions.DoWhole:
		if err := c.flushed(ctx, s.State); err != nil {
			return err
		}
		if a.Do == regions.DoWhole {
			return move(regions.Whole)
		}
		return move(regions.Shrink)
	case regions.DoLineUp:
		ctx, cancel := context.WithTimeout(ctx, c.cfg.Call) // short, because a failover may have to begin
		defer cancel()
		if len(c.lineUp(ctx, []regions.ID{a.Region}, a.Behind)) == 0 {
			return errNotYet
		}
		return nil
	case regions.DoRebuilt:
		return c.propose(ctx, regions.Command{Why: a.Why, Region: &regions.Change{Region: a.Region, Rebuilt: true}})
	case regions.DoDrained:
		return c.propose(ctx,
			regions.Command{Why: a.Why, Region: &regions.Change{Region: a.Region, To: regions.Drained}})
	case regions.DoWritable:
		_, err := c.command(ctx, s.State.Primary, "lift the fence of",
			func(ctx context.Context, db regions.Database, o regions.Order) (regions.DatabaseStatus, error) {
				return db.ReadOnly(ctx, o, false)
			})
		return err
	}
	return fmt.Errorf("nobody knows how to %q", a.Do)
}

// setNames tells the primary which standbys to wait for. It sends the names only if they are still the agreed ones.
func (c *Controller) setNames(ctx context.Context, s regions.State) error {
	_, err := c.command(ctx, s.Primary, "name the standbys of",
		func(ctx context.Context, db regions.Database, o regions.Order) (regions.DatabaseStatus, error) {
			if o.Epoch != s.Epoch || o.Attempt != s.Attempt {
				return regions.DatabaseStatus{}, errNotYet
			}
			return db.SetSync(ctx, o, s.Names)
		})
	return err
}

// flushed returns once the names are in effect at the primary, and each named standby has all that the primary had
// flushed by then. No acknowledged write then depends on any other standby.
func (c *Controller) flushed(ctx context.Context, s regions.State) error {
	db, _, err := c.commander(s.Primary)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, c.cfg.Command)
	defer cancel()
	var flush regions.LSN
	err = c.until(ctx, db, func(st regions.DatabaseStatus) bool {
		if st.Role != regions.RolePrimary || !slices.Equal(sorted(st.Sync), s.Names) {
			return false
		}
		flush = cmp.Or(flush, st.Position)
		return !slices.ContainsFunc(s.Names, func(id regions.ID) bool { return st.Standbys[id] < flush })
	})
	if err != nil {
		return fmt.Errorf("wait until %v have what %s had flushed: %w", s.Names, s.Primary, err)
	}
	return nil
}

// recall tells a database to follow this primary, at most once in followAgain. It does not wait. So a database that
// answers but cannot follow is retried without delaying the others.
func (c *Controller) recall(ctx context.Context, s regions.State, a regions.Action) {
	id := a.Region
	if time.Now().Before(c.retry[id]) || !c.setCalling(id) {
		return
	}
	c.retry[id] = time.Now().Add(followAgain)
	c.log.Info("acting", "action", a.Do, "region", id, "why", a.Why, "epoch", s.Epoch)
	c.follows.Go(func() {
		defer func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			delete(c.calling, id)
		}()
		err := c.checkpoint(ctx, s)
		if err == nil {
			err = c.follow(ctx, leaderOf(s, id), id)
		}
		if err != nil && ctx.Err() == nil {
			c.log.Info("a database does not follow and is told again", "region", id, "epoch", s.Epoch, "err", err)
			c.met.failures.Inc()
		}
	})
}

// setCalling notes that a database is being told to follow. It returns false if that is already happening, or if
// standbys are lining up for a switchover.
func (c *Controller) setCalling(id regions.ID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lining || c.calling[id] {
		return false
	}
	c.calling[id] = true
	return true
}

// checkpoint prepares the primary as the source of a rewind, once in each epoch.
func (c *Controller) checkpoint(ctx context.Context, s regions.State) error {
	c.mu.Lock()
	done := c.checkpoints == s.PrimaryEpoch
	c.mu.Unlock()
	if done {
		return nil
	}
	db, order, err := c.commander(s.Primary)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, c.cfg.Promote)
	defer cancel()
	if err := db.Checkpoint(ctx, order); err != nil {
		return fmt.Errorf("checkpoint of %s: %w", s.Primary, err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.checkpoints = s.PrimaryEpoch
	return nil
}
