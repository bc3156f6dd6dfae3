package failover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/shortline/shortline/regions"
)

// Do carries out what an operator asks for, at the node that leads. Where rules speak against it the Outcome names them all
// and nothing has changed; so it is with an error that is a *regions.RefusedError. Any other error says that nobody knows whether it was
// done. An operation that was begun goes on by itself; its end is in the history.
func (c *Controller) Do(ctx context.Context, v regions.Verb) (regions.Outcome, error) {
	sit, room, blockers := c.weigh(ctx, v)
	if sit.Led == 0 {
		return regions.Outcome{}, noLeader("this node does not lead the control plane")
	}
	out := regions.Outcome{Verb: v.Verb, Region: v.Names(), DryRun: v.DryRun, Plan: sit.Plan(v, c.cfg.Policy, room),
		Blockers: blockers}
	if out.Blockers == nil {
		out.Blockers = []*regions.RefusedError{}
	}
	out.Overridden = sit.Overrides(v, c.cfg.Policy, room)
	out.Accepted = len(out.Blockers) == 0
	if v.DryRun || !out.Accepted {
		return out, nil
	}
	cmd, err := command(sit, v, out.Overridden)
	switch {
	case err != nil:
		return out, err
	case v.Verb == regions.VerbRebuild:
		err = c.rebuild(ctx, v)
	case cmd.Intent != nil:
		err = c.begin(ctx, cmd)
	default:
		err = c.propose(ctx, cmd)
	}
	var why *regions.RefusedError
	switch {
	case errors.As(err, &why) && why.Rule == regions.RuleNoLeader: // it may be asked of the next
		return out, why
	case errors.As(err, &why): // somebody was faster
		out.Accepted, out.Blockers = false, append(out.Blockers, why)
		return out, nil
	case err != nil:
		return out, fmt.Errorf("%s %s: it may or may not be under way: %w", v.Verb, v.Names(), err)
	}
	if op := c.deps.Control.State().Operation; op != nil && (cmd.Intent != nil || cmd.Reopen != nil) {
		out.Epoch = op.Epoch
	}
	c.log.Info("an operator's verb", "verb", v.Verb, "region", v.Names(), "by", v.By, "why", v.Reason,
		"overridden", out.Overridden)
	c.Kick()
	return out, nil
}

// weigh finds what speaks against a verb. Where that is only a database that has just been late with an answer, as on a busy machine one is now
// and then, it waits for the next one.
func (c *Controller) weigh(
	ctx context.Context, v regions.Verb,
) (sit regions.Situation, room regions.Room, blockers []*regions.RefusedError) {
	for end := time.Now().Add(2 * c.cfg.Command); ; {
		sit = c.situationOf(v.To)
		room = c.room(sit.Leaves(v))
		blockers = sit.VerbBlockers(v, c.cfg.Policy, room)
		if sit.Led == 0 || !late(sit, blockers, c.cfg.Command) || time.Now().After(end) || !sleep(ctx, c.cfg.Probe/2) {
			return sit, room, blockers
		}
	}
}

// late tells whether nothing but the silence of databases, and what follows from it, speaks against a verb, and one of them has been away for
// less than a time. Gossip may be late, too, with the news that a node is ready.
func late(sit regions.Situation, blockers []*regions.RefusedError, than time.Duration) bool {
	if len(blockers) == 0 {
		return false
	}
	silence := []regions.Rule{regions.RuleSourceSilent, regions.RuleMembersSilent, regions.RuleNotCaughtUp}
	for _, why := range blockers {
		if !slices.Contains(silence, why.Rule) {
			return false
		}
	}
	for _, seen := range sit.Sights {
		if away := max(seen.Silent, seen.Failing, seen.Away); away > 0 && away < than || seen.Unready != "" {
			return true
		}
	}
	return false
}

// command is what a verb comes to.
func command(s regions.Situation, v regions.Verb, overridden []regions.Rule) (regions.Command, error) {
	cmd := regions.Command{By: v.By, Why: v.Reason, Force: overridden}
	switch v.Verb {
	case regions.VerbSwitchover, regions.VerbFailover:
		if op := s.State.Operation; op != nil {
			cmd.Reopen = &regions.Reopen{
				Epoch: op.Epoch, AllowLoss: true, To: v.To, Evidence: []string{"an operator allowed the loss of data"},
			}
			return cmd, nil
		}
		kind := regions.Switchover
		if v.Verb == regions.VerbFailover {
			kind = regions.Failover
		}
		cmd.Intent = s.Intent(regions.Ask{Kind: kind, To: v.To, AllowLoss: v.AllowDataLoss && kind == regions.Failover,
			Force: v.Force}, s.Suspicion(regions.Policy{}))
	case regions.VerbDrain:
		cmd.Region = &regions.Change{Region: v.Region, To: regions.Draining}
	case regions.VerbUndrain:
		cmd.Region = &regions.Change{Region: v.Region, To: regions.Active}
	case regions.VerbPause, regions.VerbResume:
		cmd.Automation = &regions.Automation{Paused: v.Verb == regions.VerbPause}
	case regions.VerbAck:
		cmd.Acknowledge = &regions.Acknowledge{}
	case regions.VerbRebuild:
	default:
		return cmd, fmt.Errorf("there is no verb %q", v.Verb)
	}
	return cmd, nil
}

// situationOf is the Situation with what gossip says of the nodes of a region that might become primary.
func (c *Controller) situationOf(target regions.ID) regions.Situation {
	sit := c.Situation()
	if sight, ok := sit.Sights[target]; ok && c.deps.Unready != nil {
		sight.Unready = c.deps.Unready(target)
		sit.Sights[target] = sight
	}
	return sit
}

func (c *Controller) room(id regions.ID) regions.Room {
	if c.deps.Room == nil || id == "" {
		return regions.Room{}
	}
	return c.deps.Room(id)
}

// Cluster is the deployment as this node sees it; whole at the one that leads.
func (c *Controller) Cluster() regions.Cluster {
	leader := ""
	sit := c.Situation()
	if sit.Led > 0 {
		leader = c.cfg.Self
	}
	out := sit.Cluster(c.cfg.Policy, leader, c.deps.Now().UTC())
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.blocked) > 0 && sit.Led > 0 {
		out.Blocked = c.blocked
	}
	return out
}

// Explain says why a region can or cannot be primary now. It is refused where this node does not lead.
func (c *Controller) Explain(id regions.ID) (regions.Explanation, error) {
	sit := c.situationOf(id)
	if sit.Led == 0 {
		return regions.Explanation{}, noLeader("this node does not lead the control plane")
	}
	return sit.Explain(id, c.cfg.Policy, c.room(id)), nil
}
