package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/shortline/shortline/internal/peer"
	"github.com/shortline/shortline/regions"
)

// Settings performs the next step of a change to PostgreSQL's settings. It runs at the leader. The caller repeats the
// same request until no step is left. A repeat is safe at any time, also at the next leader.
func (c *Controller) Settings(ctx context.Context, change regions.SettingsChange) (regions.SettingsAnswer, error) {
	if _, leads := c.deps.Control.Leading(); !leads {
		return regions.SettingsAnswer{}, noLeader("this node does not lead the control plane")
	}
	out := regions.SettingsAnswer{Regions: c.serverSettings(ctx)}
	out.Did, out.Left = change.Next(out.Regions), change.Left(out.Regions)
	if out.Did.Region == "" || out.Did.Wait != "" {
		return out, nil
	}
	if op := c.deps.Control.State().Operation; op != nil {
		out.Did = regions.SettingsStep{Region: op.From, Wait: fmt.Sprintf("the %s from it is over", op.Kind)}
		return out, nil
	}
	c.log.Info("settings of PostgreSQL", "region", out.Did.Region, "set", out.Did.Set, "restart", out.Did.Restart,
		"by", change.By)
	err := c.configure(ctx, out.Did)
	var why *peer.Refusal
	switch {
	case errors.As(err, &why) && why.Kind == peer.Failed:
		return out, &regions.RefusedError{
			Rule: regions.RuleInvalid, Detail: fmt.Sprintf("%s: %s", out.Did.Region, why.Detail),
		}
	case err != nil: // it may have been done, and can be done again
		out.Did = regions.SettingsStep{Region: out.Did.Region, Wait: "its agent answers: " + err.Error()}
	}
	return out, nil
}

// configure does one step.
func (c *Controller) configure(ctx context.Context, step regions.SettingsStep) error {
	db, order, err := c.commander(step.Region)
	if err != nil {
		return err
	}
	server, ok := db.(regions.Configurer)
	if !ok {
		return errors.ErrUnsupported
	}
	ctx, cancel := context.WithTimeout(ctx, c.cfg.Command)
	defer cancel()
	if !step.Restart {
		_, err = server.Settings(ctx, order, step.Set)
		return err
	}
	if step.Region == c.deps.Control.State().Primary {
		short, cancel := context.WithTimeout(ctx, c.cfg.Command/2)
		_ = db.Checkpoint(short, order) // makes the shutdown faster
		cancel()
	}
	return server.Restart(ctx, order)
}

// serverSettings queries every region's server. A server that is drained and silent counts as removed.
func (c *Controller) serverSettings(ctx context.Context) []regions.ServerSettings {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.Command)
	defer cancel()
	s := c.deps.Control.State()
	var mu sync.Mutex
	all := []regions.ServerSettings{}
	c.each(s.Databases(), func(id regions.ID) {
		one := regions.ServerSettings{Region: id, Primary: id == s.Primary, Settings: []regions.Setting{}}
		db, order, err := c.commander(id)
		if err == nil {
			var st regions.DatabaseStatus
			st, err = db.Status(ctx)
			one.Works = one.Primary && st.Role == regions.RolePrimary && !st.ReadOnly ||
				st.Role == regions.RoleStandby && st.Streaming && st.Upstream == s.Primary && !st.Paused
			if !one.Works {
				one.Err = st.Err
			}
			if st.Paused {
				one.Err = "its replay is paused"
			}
		}
		if server, ok := db.(regions.Configurer); err == nil && ok {
			one.Settings, err = server.Settings(ctx, order, nil)
		}
		if err != nil {
			one.Works, one.Err = false, err.Error()
		}
		if err != nil && s.Regions[id].Duty == regions.Drained {
			return
		}
		mu.Lock()
		defer mu.Unlock()
		all = append(all, one)
	})
	slices.SortFunc(all, func(a, b regions.ServerSettings) int { return cmp.Compare(a.Region, b.Region) })
	return all
}
