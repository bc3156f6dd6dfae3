package failover

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/shortline/shortline/regions"
)

// stopwatch measures each step's share of a pause. Uncommitted marks are lost if the controller dies, which does no
// other harm.
type stopwatch struct {
	c     *Controller
	last  time.Time
	marks []regions.Mark
}

func (c *Controller) stopwatch() *stopwatch { return &stopwatch{c: c, last: time.Now()} }

func (w *stopwatch) mark(step regions.Step, note string) {
	now := time.Now()
	w.marks = append(w.marks, regions.Mark{
		Step: step, At: w.c.deps.Now().UTC(), TookMS: float64(now.Sub(w.last).Microseconds()) / 1000, Note: note,
	})
	w.last = now
}

// resume runs the current operation up to and including its next committed step.
func (c *Controller) resume(ctx context.Context, s regions.Situation) error {
	op := s.State.Operation
	switch {
	case s.State.PrimaryEpoch == op.Epoch:
		return c.settle(ctx, op)
	case op.Decided():
		return c.install(ctx, op)
	}
	// An operation without a target can be called off. So stop working on it as soon as it counts as stuck.
	ctx, cancel := context.WithTimeout(ctx, c.cfg.Policy.Patience(op.Kind))
	defer cancel()
	return c.choose(ctx, op)
}

// choose waits the lease out, makes the positions final, and commits a target.
func (c *Controller) choose(ctx context.Context, op *regions.Operation) error {
	w := c.stopwatch()
	var positions map[regions.ID]regions.DatabaseStatus
	var err error
	if op.Kind == regions.Switchover {
		positions, err = c.drainSource(ctx, op, w)
	} else if err = c.awaitLease(ctx); err == nil {
		w.mark(regions.StepLease, "")
		positions, err = c.detachAll(ctx, op, 0, w)
		w.mark(regions.StepDetach, "")
	}
	if err != nil {
		return err
	}
	target, why := regions.ChooseTarget(c.deps.Control.State(), positions)
	if why != nil {
		return fmt.Errorf("%w: %w", errNotYet, why)
	}
	w.mark(regions.StepTarget, target.Position.String())
	target.Marks = w.marks
	c.named = named{}
	isNamed := len(target.Names) > 0 && slices.Equal(sorted(positions[target.Region].Sync), sorted(target.Names))
	var beside sync.WaitGroup
	// The names have no effect before a promotion, so they can be set whether or not the target gets committed.
	if !isNamed {
		beside.Go(func() { isNamed = c.name(ctx, target.Region, target.Names) == nil })
	}
	err = c.propose(ctx, regions.Command{Why: op.Why, Target: target})
	beside.Wait()
	if err == nil && isNamed {
		c.named = named{op.Epoch, target.Region}
	}
	return err
}

// drainSource fences a switchover's source, and detaches the members once the target has all of its WAL. A fenced
// source commits nothing, so the wait for its lease runs in parallel. The lease has ended when drainSource returns.
func (c *Controller) drainSource(
	ctx context.Context, op *regions.Operation, w *stopwatch,
) (positions map[regions.ID]regions.DatabaseStatus, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- c.awaitLease(ctx) }()
	source, err := c.fence(ctx, op.From)
	if err != nil {
		return nil, err
	}
	w.mark(regions.StepReadOnly, "")
	if positions, err = c.detachAll(ctx, op, source.Position, w); err != nil {
		return nil, err
	}
	w.mark(regions.StepDetach, "")
	err = <-ended
	w.mark(regions.StepLease, "")
	return positions, err
}

// name tells a region which standbys will confirm its writes once it is primary.
func (c *Controller) name(ctx context.Context, target regions.ID, standbys []regions.ID) error {
	_, err := c.command(ctx, target, "name the standbys of",
		func(ctx context.Context, db regions.Database, o regions.Order) (regions.DatabaseStatus, error) {
			return db.SetSync(ctx, o, standbys)
		})
	return err
}

// nameAhead gives the future target its standbys' names. If that fails, the names are set when the target is committed.
func (c *Controller) nameAhead(ctx context.Context, s regions.State, target regions.ID) {
	names := regions.Confirmers(s, target)
	if len(names) == 0 {
		return
	}
	if err := c.name(ctx, target, names); err != nil {
		c.log.Info("the coming target's standbys were not named ahead", "region", target, "err", err)
	}
}

// awaitLease returns once no node can hold the old epoch's lease. Each holder has either surrendered, or its last
// renewal has expired even by the slowest clock.
func (c *Controller) awaitLease(ctx context.Context) error {
	wait := c.cfg.Policy.For(c.deps.Control.State().Lease).LeaseWait()
	for {
		changed := c.deps.Control.Changed()
		var rest time.Duration
		for node := range c.deps.Control.State().Lease.Holders {
			rest = max(rest, wait-c.deps.Control.Renewed(node))
		}
		if rest <= 0 {
			return nil
		}
		t := time.NewTimer(rest)
		select {
		case <-ctx.Done():
			t.Stop()
			return fmt.Errorf("wait for the lease: %w", ctx.Err())
		case <-changed:
		case <-t.C:
		}
		t.Stop()
	}
}

// fence stops a switchover's source from writing. Writes no longer move its position.
func (c *Controller) fence(ctx context.Context, source regions.ID) (regions.DatabaseStatus, error) {
	return c.command(ctx, source, "fence",
		func(ctx context.Context, db regions.Database, o regions.Order) (regions.DatabaseStatus, error) {
			return db.ReadOnly(ctx, o, true)
		})
}

// drainLog waits until a switchover's target has the WAL of the fenced source. It returns the target's position.
func (c *Controller) drainLog(
	ctx context.Context, op *regions.Operation, source regions.LSN,
) (has regions.LSN, err error) {
	db, _, err := c.commander(op.To)
	if err != nil {
		return 0, err
	}
	err = c.until(ctx, db, func(st regions.DatabaseStatus) bool { has = st.Position; return has >= source })
	if err != nil {
		return has, fmt.Errorf("wait until %s has %v: %w", op.To, source, err)
	}
	return has, nil
}

// until polls a database until good accepts its status.
func (c *Controller) until(ctx context.Context, db regions.Database, good func(regions.DatabaseStatus) bool) error {
	for {
		call, cancel := context.WithTimeout(ctx, c.cfg.Call)
		st, err := db.Status(call)
		cancel()
		if err == nil && good(st) {
			return nil
		}
		if !sleep(ctx, c.cfg.Poll) {
			return errors.Join(ctx.Err(), err)
		}
	}
}

// detachAll detaches an operation's members, and returns the status of those that succeed. Members that lined up behind
// another one stay there.
//
// A switchover's target comes last, once it has all of the source's WAL and no less than the others. A fenced source
// still writes a little WAL, because readers tidy its pages. A standby with more WAL than the target would need a
// rewind.
func (c *Controller) detachAll(
	ctx context.Context, op *regions.Operation, source regions.LSN, w *stopwatch,
) (map[regions.ID]regions.DatabaseStatus, error) {
	members := slices.DeleteFunc(slices.Clone(op.Members), func(id regions.ID) bool {
		return slices.Contains(op.Abandoned, id)
	})
	head, lined := c.Situation().LinedUp(members)
	if op.Kind != regions.Switchover {
		return c.detachStandbys(ctx, op, members, lined, head), nil
	}
	if head != op.To {
		lined = nil
	}
	others := slices.DeleteFunc(members, func(id regions.ID) bool { return id == op.To })
	var positions map[regions.ID]regions.DatabaseStatus
	var detaching sync.WaitGroup
	detaching.Go(func() { positions = c.detachBut(ctx, others, lined, op.To) })
	has, err := c.drainLog(ctx, op, source)
	w.mark(regions.StepCatchUp, source.String())
	if detaching.Wait(); err != nil {
		return nil, err
	}
	for _, st := range positions {
		if st.Upstream != op.To { // a follower of the target is never ahead of it
			source = max(source, st.Position)
		}
	}
	if has < source {
		// Wait only briefly. The source may have died since, and a rewind loses no acknowledged write.
		short, cancel := context.WithTimeout(ctx, c.cfg.Call)
		defer cancel()
		if _, err := c.drainLog(short, op, source); err != nil {
			c.log.Info("a standby has more of the log than the target", "target", op.To, "epoch", op.Epoch, "err", err)
		}
	}
	maps.Copy(positions, c.detach(ctx, []regions.ID{op.To}))
	return positions, nil
}

// detachStandbys detaches a failover's members. A region that the operator named comes last, once it has caught up with
// the others.
func (c *Controller) detachStandbys(
	ctx context.Context, op *regions.Operation, members, lined []regions.ID, head regions.ID,
) map[regions.ID]regions.DatabaseStatus {
	var positions map[regions.ID]regions.DatabaseStatus
	if named := op.To != "" && slices.Contains(members, op.To); !named || head == op.To {
		positions = c.detachBut(ctx, members, lined, head)
		if ahead(positions, head) {
			return positions
		}
		maps.Copy(positions, c.detach(ctx, lined)) // any of them may have to become primary
		if !named {
			return positions
		}
	} else {
		positions = c.detach(ctx, without(members, op.To))
	}
	if err := c.level(ctx, op.To, positions, c.cfg.Call); err != nil {
		c.log.Info("the region that was named has less of the log than another", "region", op.To,
			"epoch", op.Epoch, "err", err)
	}
	maps.Copy(positions, c.detach(ctx, []regions.ID{op.To}))
	return positions
}

func without(ids []regions.ID, id regions.ID) []regions.ID {
	return slices.DeleteFunc(slices.Clone(ids), func(other regions.ID) bool { return other == id })
}

// level returns once a standby has as much WAL as each of the others. The standby gets it from the one that has the
// most. level fails if that takes longer than limit.
func (c *Controller) level(
	ctx context.Context, id regions.ID, others map[regions.ID]regions.DatabaseStatus, limit time.Duration,
) error {
	var most regions.ID
	for other, st := range others {
		if other != id && st.Role == regions.RoleStandby && (most == "" || st.Position > others[most].Position) {
			most = other
		}
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	db, _, err := c.commander(id)
	if err != nil || most == "" {
		return err
	}
	st, err := db.Status(ctx)
	if err != nil || st.Position >= others[most].Position {
		return err
	}
	level := func(now regions.DatabaseStatus) bool { st = now; return now.Position >= others[most].Position }
	if st.Streaming { // it may be catching up already
		soon, cancel := context.WithTimeout(ctx, limit/3)
		defer cancel()
		if c.until(soon, db, level) == nil {
			return nil
		}
	}
	if len(c.lineUp(ctx, []regions.ID{id}, most)) == 0 {
		err = errors.New("it does not follow that one")
	} else {
		err = c.until(ctx, db, level)
	}
	if err != nil {
		return fmt.Errorf("%s has the log up to %v, %s up to %v: %w", id, st.Position, most, others[most].Position, err)
	}
	return nil
}

// ahead tells whether a database has at least as much WAL as every other.
func ahead(positions map[regions.ID]regions.DatabaseStatus, id regions.ID) bool {
	first, ok := positions[id]
	for _, st := range positions {
		ok = ok && st.Position <= first.Position
	}
	return ok
}

// detachBut detaches databases, and leaves those that lined up behind another one as they are.
func (c *Controller) detachBut(
	ctx context.Context, ids, lined []regions.ID, head regions.ID,
) map[regions.ID]regions.DatabaseStatus {
	var stay, leave map[regions.ID]regions.DatabaseStatus
	var both sync.WaitGroup
	both.Go(func() { stay = c.lineUp(ctx, lined, head) })
	leave = c.detach(ctx, slices.DeleteFunc(slices.Clone(ids), func(id regions.ID) bool {
		return slices.Contains(lined, id)
	}))
	both.Wait()
	maps.Copy(leave, stay)
	return leave
}

// detach detaches databases in parallel, and returns the status of those that succeed.
func (c *Controller) detach(ctx context.Context, ids []regions.ID) map[regions.ID]regions.DatabaseStatus {
	return c.commandAll(ctx, ids, "detach",
		func(ctx context.Context, db regions.Database, o regions.Order) (regions.DatabaseStatus, error) {
			return db.Detach(ctx, o)
		})
}

// commandAll sends a command to databases in parallel, and returns the status of those that succeed.
func (c *Controller) commandAll(
	ctx context.Context, ids []regions.ID, what string,
	do func(context.Context, regions.Database, regions.Order) (regions.DatabaseStatus, error),
) map[regions.ID]regions.DatabaseStatus {
	var mu sync.Mutex
	positions := map[regions.ID]regions.DatabaseStatus{}
	c.each(ids, func(id regions.ID) {
		st, err := c.command(ctx, id, what, do)
		if err != nil {
			c.log.Info("a member did not carry out a command", "region", id, "err", err)
			return
		}
		mu.Lock()
		defer mu.Unlock()
		positions[id] = st
	})
	return positions
}

// each calls do for all regions in parallel, and returns when all are done.
func (c *Controller) each(ids []regions.ID, do func(regions.ID)) {
	var all sync.WaitGroup
	for _, id := range ids {
		all.Go(func() { do(id) })
	}
	all.Wait()
}

// install promotes the committed target and commits it as primary.
func (c *Controller) install(ctx context.Context, op *regions.Operation) error {
	w := c.stopwatch()
	// If the control state was restored with another primary, nobody has detached that one yet.
	if op.Kind == regions.Reinstate && op.Target != op.From {
		_, err := c.command(ctx, op.Target, "detach",
			func(ctx context.Context, db regions.Database, o regions.Order) (regions.DatabaseStatus, error) {
				return db.Detach(ctx, o)
			})
		if err != nil && !errors.Is(err, regions.ErrWrongRole) { // it may have been promoted already
			return err
		}
	}
	if c.named != (named{op.Epoch, op.Target}) {
		if err := c.name(ctx, op.Target, op.Names); err != nil {
			return err
		}
	}
	db, order, err := c.commander(op.Target)
	if err != nil {
		return err
	}
	call, cancel := context.WithTimeout(ctx, c.cfg.Promote)
	defer cancel()
	p, err := db.Promote(call, order, op.Epoch)
	if err != nil {
		return fmt.Errorf("promote %s in %v: %w", op.Target, order, err)
	}
	w.mark(regions.StepPromote, p.Fork.String())
	p.Epoch = op.Epoch
	if op.Kind != regions.Reinstate && op.Floor == 0 {
		// The standbys start to follow while the primary is being committed. That is safe: no other region becomes
		// primary in this epoch, and a replacement in a later epoch can deal with standbys that followed. It is less
		// simple after a reinstatement or an abandoned target, so standbys then wait for the commit.
		c.lead(ctx, op, leader{op.Target, op.Epoch, max(p.Fork, 1), p.Upstream})
	}
	p.Upstream = nil
	w.mark(regions.StepPrimary, "")
	return c.propose(ctx,
		regions.Command{Why: op.Why, NewPrimary: &regions.NewPrimary{Promotion: p, Region: op.Target, Marks: w.marks}})
}

// leader describes the primary that a standby must follow.
type leader struct {
	region regions.ID
	epoch  uint64
	fork   regions.LSN       // where it left the previous history; 0: take a fresh copy
	known  *regions.Upstream // nil: standbys must query it
}

// leaderOf describes the state's primary for a standby.
func leaderOf(s regions.State, standby regions.ID) leader {
	l := leader{region: s.Primary, epoch: s.Epoch, fork: 1} // 0 would abandon the standby's history
	if f, ok := s.Fork(); ok && f.Fork > 0 {
		l.fork = f.Fork
	}
	if s.Regions[standby].Rebuild {
		l.fork = 0
	}
	return l
}

// lead tells the other standbys, once, to follow the promoted target. It does not wait for them. The old primary needs
// a rewind, so lead skips it. recall later handles it, and any standby that did not answer. The delay lets the held
// writes complete first.
func (c *Controller) lead(ctx context.Context, op *regions.Operation, l leader) {
	if c.led == op.Epoch {
		return
	}
	c.led = op.Epoch
	c.retry[op.From] = time.Now().Add(time.Second)
	s := c.deps.Control.State()
	others := slices.DeleteFunc(s.Databases(), func(id regions.ID) bool {
		return id == op.Target || id == op.From || s.Regions[id].Rebuild
	})
	ctx = context.WithoutCancel(ctx)
	for _, id := range others {
		c.retry[id] = time.Now().Add(followAgain)
		c.follows.Go(func() {
			if err := c.follow(ctx, l, id); err != nil {
				c.log.Info("a standby does not follow yet", "region", id, "epoch", op.Epoch, "err", err)
			}
		})
	}
}

// settle makes the others follow the new primary. It ends the operation once a write can be confirmed. Slower standbys
// continue in the background.
func (c *Controller) settle(ctx context.Context, op *regions.Operation) error {
	w := c.stopwatch()
	ctx, cancel := context.WithTimeout(ctx, c.cfg.Follow)
	defer cancel()
	s := c.deps.Control.State()
	c.lead(ctx, op, leaderOf(s, ""))
	fork, _ := s.Fork() // a lined-up standby streamed already, so it counts only once it is past the fork
	confirmed := len(s.Names) == 0
	if db, _, err := c.commander(op.Target); err == nil && !confirmed {
		confirmed = nil == c.until(ctx, db, func(st regions.DatabaseStatus) bool {
			return slices.ContainsFunc(s.Names, func(id regions.ID) bool { return st.Standbys[id] > fork.Fork })
		})
	}
	pause := c.pause(op)
	note := ""
	if !confirmed {
		note = fmt.Sprintf("none of %v follows yet", s.Names)
	}
	w.mark(regions.StepFollow, note)
	// Commit the end whether or not the others have answered, with a timeout of its own.
	end, stop := context.WithTimeout(context.WithoutCancel(ctx), c.cfg.Command)
	defer stop()
	err := c.propose(end, regions.Command{
		Finish: &regions.Finish{Epoch: op.Epoch, PauseMS: float64(pause.Microseconds()) / 1000, Marks: w.marks},
	})
	if err == nil {
		c.met.ended(op, pause)
		c.log.Info("a new epoch has begun", "epoch", op.Epoch, "region", op.Target, "kind", op.Kind,
			"pause", pause.Round(time.Millisecond))
	}
	return err
}

// follow tells a database to follow a primary.
func (c *Controller) follow(ctx context.Context, l leader, id regions.ID) error {
	_, err := c.command(ctx, id, "follow "+string(l.region)+" in",
		func(ctx context.Context, db regions.Database, o regions.Order) (regions.DatabaseStatus, error) {
			if o.Epoch != l.epoch {
				return regions.DatabaseStatus{}, fmt.Errorf("epoch %d has begun meanwhile", o.Epoch)
			}
			if in, ok := db.(regions.Introducer); ok && l.known != nil {
				st, err := in.FollowKnown(ctx, o, l.region, l.fork, *l.known)
				if err == nil || errors.Is(err, regions.ErrOldOrder) || ctx.Err() != nil {
					return st, err
				}
				c.log.Info("a standby asks the primary itself", "region", id, "err", err) // e.g. an older agent
			}
			return db.Follow(ctx, o, l.region, l.fork)
		})
	return err
}
