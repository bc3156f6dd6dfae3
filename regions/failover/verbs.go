package failover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/shortline/shortline/regions"
)

// Do carries out an operator's request at the leader. If rules bar it, the Outcome lists them all and nothing has
// changed. A *regions.RefusedError also means that nothing has changed. After any other error the result is unknown. An
// operation that has begun continues by itself, and the history records its end.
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
	case errors.As(err, &why) && why.Rule == regions.RuleNoLeader: // the caller may retry at the next leader
		return out, why
	case errors.As(err, &why): // another command came first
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

// weigh finds the rules that bar a verb. If the only cause is one late response from a database, it waits for the next.
// That happens now and then on a busy machine.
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

// late tells whether the blockers may pass soon. All must result from silent databases, and one database must have been
// away for less than the given time. Gossip may also be late in reporting that a node is ready.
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

// command turns a verb into a command.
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

// Cluster returns the deployment as this node sees it. The result is complete only at the leader.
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

// Explain says why a region can or cannot be primary now. It is refused if this node is not the leader.
func (c *Controller) Explain(id regions.ID) (regions.Explanation, error) {
	sit := c.situationOf(id)
	if sit.Led == 0 {
		return regions.Explanation{}, noLeader("this node does not lead the control plane")
	}
	return sit.Explain(id, c.cfg.Policy, c.room(id)), nil
}
