// Package failover carries out the decisions of regions.Decide. It polls the databases. It begins, resumes and ends
// moves of the primary. It maintains the sync set and the standbys.
//
// A controller may die at any moment. Each step of an operation is idempotent or committed, so the next leader
// continues from the agreed state. A controller commands databases through regions.Database and changes the agreed
// state through Control. It knows no raft, SQL or HTTP.
package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/shortline/shortline/regions"
)

// Control is the control plane as a controller needs it.
type Control interface {
	// State returns the agreed state, as far as it is applied here.
	State() regions.State
	// Changed returns a channel that is closed at the next change of State.
	Changed() <-chan struct{}
	// ProposeIn returns nil once the command is applied here. It returns a *regions.RefusedError if the command was
	// refused. The rule is RuleNoLeader if this node no longer leads in that term. After any other error the command
	// may or may not be applied, now or later.
	ProposeIn(ctx context.Context, term uint64, c regions.Command) error
	// Leading tells whether this node leads and has applied all that was committed before its term.
	Leading() (term uint64, ok bool)
	// Renewed returns how long ago this node applied the last lease renewal from the given node of the primary region.
	// "" means any node. Without a renewal it counts from this node's start.
	Renewed(node string) time.Duration
}

// Config sets up a Controller. Self is required.
type Config struct {
	Self   string // this node, for the history
	Policy regions.Policy
	// Probe is how often each database is polled (250 ms). The others are timeouts: Call for a status request (1 s),
	// Promote for a promotion (15 s), and Command for other commands (3 s).
	Probe, Call, Command, Promote time.Duration
	// Poll is the polling interval while a change is expected at any moment (5 ms).
	Poll time.Duration
	// Follow is how long an operation's last step waits for a standby that confirms writes (5 s).
	Follow time.Duration
	// Practice is the schedule of practice switchovers, as five cron fields in UTC. "" means never.
	Practice string
}

func (c *Config) defaults() {
	c.Probe = cmp.Or(c.Probe, 250*time.Millisecond)
	c.Call = cmp.Or(c.Call, time.Second)
	c.Command = cmp.Or(c.Command, 3*time.Second)
	c.Promote = cmp.Or(c.Promote, 15*time.Second)
	c.Poll = cmp.Or(c.Poll, 5*time.Millisecond)
	c.Follow = cmp.Or(c.Follow, 5*time.Second)
	c.Policy = c.Policy.WithDefaults()
}

// Deps are what a Controller works with. Control and Database are required.
type Deps struct {
	Control Control
	// Database returns a region's database. It is called for every request.
	Database func(regions.ID, regions.RegionState) regions.Database
	// Room tells how a region's current load would fit into the others. If Room is nil, that is never known.
	Room func(regions.ID) regions.Room
	// Unready tells why no node of a region could take writes, or returns "". That bars only a switchover. If Unready
	// is nil, it is never known.
	Unready func(regions.ID) string
	Log     *slog.Logger
	Metrics prometheus.Registerer
	Now     func() time.Time // the wall clock
}

// Controller watches the primary while its node leads the control plane. Several may run, but only one acts.
type Controller struct {
	cfg  Config
	deps Deps
	log  *slog.Logger
	born time.Time
	kick chan struct{}
	met  *metrics

	mu      sync.Mutex
	watch   regions.Watch            // guarded by mu
	asking  map[regions.ID]bool      // guarded by mu: a status request is in flight
	calling map[regions.ID]bool      // guarded by mu: it is being told to follow
	out     map[regions.ID]time.Time // guarded by mu: until when a rebuild keeps it out of the sync set
	blocked []*regions.RefusedError  // guarded by mu: the rules that bar a needed failover

	began       began  // guarded by mu
	checkpoints uint64 // guarded by mu: the epoch of the last checkpoint
	lining      bool   // guarded by mu: standbys are lining up for a switchover and must not be called back

	// Only the loop touches these.
	retry   map[regions.ID]time.Time // when a region may next be told to follow
	said    string
	follows sync.WaitGroup // databases that are being told to follow
	named   named          // the target that already knows its standbys' names
	led     uint64         // the epoch whose primary the others were told to follow
}

// began is the intent that this controller committed itself, so that it can measure the pause by its own clock.
type began struct {
	epoch uint64
	at    time.Time
}

// named is a detached target whose own response showed that it has the standby names that will be committed.
type named struct {
	epoch  uint64
	target regions.ID
}

// New makes a Controller. It starts nothing; see Run.
func New(cfg Config, deps Deps) (*Controller, error) {
	cfg.defaults()
	if cfg.Self == "" || deps.Control == nil || deps.Database == nil {
		return nil, errors.New("a controller needs a name, the control plane and the databases")
	}
	if _, err := schedule(cfg.Practice); err != nil {
		return nil, err
	}
	deps.Log = cmp.Or(deps.Log, slog.New(slog.DiscardHandler))
	if deps.Now == nil {
		deps.Now = time.Now
	}
	deps.Metrics = cmp.Or[prometheus.Registerer](deps.Metrics, prometheus.NewRegistry())
	c := &Controller{cfg: cfg, deps: deps, log: deps.Log, born: time.Now(), kick: make(chan struct{}, 1),
		asking: map[regions.ID]bool{}, calling: map[regions.ID]bool{}, out: map[regions.ID]time.Time{},
		retry: map[regions.ID]time.Time{}}
	c.met = newMetrics(deps.Metrics, c)
	return c, nil
}

// Run watches and acts until the context ends.
func (c *Controller) Run(ctx context.Context) error {
	var probes sync.WaitGroup
	defer c.follows.Wait()
	defer probes.Wait()
	probes.Go(func() { c.practise(ctx) })
	tick := time.NewTicker(c.cfg.Probe)
	defer tick.Stop()
	for ctx.Err() == nil {
		changed := c.deps.Control.Changed()
		term, leads := c.deps.Control.Leading()
		c.mu.Lock()
		c.watch.Leads(term, leads, time.Since(c.born))
		c.mu.Unlock()
		if leads {
			c.ask(ctx, &probes)
			if c.turn(ctx) {
				continue
			}
		}
		select {
		case <-ctx.Done():
		case <-tick.C:
		case <-changed:
		case <-c.kick:
		case <-c.leaseEnds():
		}
	}
	return nil
}

// leaseEnds fires when a dead primary can first be suspected, so that a failover does not wait for the next probe. It
// is nil if that moment has passed.
func (c *Controller) leaseEnds() <-chan time.Time {
	if rest := c.cfg.Policy.SuspectGone - c.deps.Control.Renewed(""); rest > 0 {
		return time.After(rest)
	}
	return nil
}

// ask polls each database that has no request in flight. It does not wait for the responses.
func (c *Controller) ask(ctx context.Context, probes *sync.WaitGroup) {
	s := c.deps.Control.State()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, id := range s.Databases() {
		if c.asking[id] {
			continue
		}
		c.asking[id] = true
		probes.Go(func() {
			began := time.Now()
			ctx, cancel := context.WithTimeout(ctx, c.cfg.Call)
			defer cancel()
			st, err := c.deps.Database(id, s.Regions[id]).Status(ctx)
			c.saw(id, st, err)
			if rest := c.cfg.Probe - time.Since(began); rest > 0 && err == nil {
				sleep(ctx, rest/2)
			}
			c.mu.Lock()
			defer c.mu.Unlock()
			delete(c.asking, id)
		})
	}
}

func (c *Controller) saw(id regions.ID, st regions.DatabaseStatus, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.watch.Saw(id, st, err, time.Since(c.born))
}

// Situation is what this controller knows now.
func (c *Controller) Situation() regions.Situation {
	s, renewed := c.deps.Control.State(), c.deps.Control.Renewed("")
	c.mu.Lock()
	defer c.mu.Unlock()
	sit := c.watch.Situation(s, renewed, time.Since(c.born))
	for id, until := range c.out {
		if sight, ok := sit.Sights[id]; ok && time.Now().Before(until) {
			sight.Rebuild = true
			sit.Sights[id] = sight
		}
	}
	return sit
}

// turn decides and acts once. It returns true if it did something, and the next turn should follow at once.
func (c *Controller) turn(ctx context.Context) bool {
	sit := c.Situation()
	a := regions.Decide(sit, c.cfg.Policy, c.deps.Now())
	c.say(a)
	if a.Do == regions.Nothing {
		return false
	}
	limited, cancel := context.WithTimeout(ctx, c.cfg.Policy.Stall+c.cfg.Promote)
	defer cancel()
	err := errNotYet
	for _, next := range append([]regions.Action{a}, a.Else...) {
		switch {
		case next.Do == regions.DoFollow:
			c.recall(ctx, sit.State, next)
		case errors.Is(err, errNotYet):
			a, err = next, c.act(limited, sit, next)
		}
	}
	switch {
	case errors.Is(err, errNotYet):
		return false
	case err != nil && limited.Err() == nil:
		c.log.Info("an action did not succeed and is tried again", "action", a.Do, "region", a.Region,
			"epoch", sit.State.Epoch, "err", err)
		c.met.failures.Inc()
		return false
	}
	return err == nil
}

// say logs what bars a failover when that changes.
func (c *Controller) say(a regions.Action) {
	c.mu.Lock()
	c.blocked = a.Blocked
	c.mu.Unlock()
	text := ""
	for _, why := range a.Blocked {
		text += string(why.Rule) + " "
	}
	if text == c.said {
		return
	}
	c.said = text
	for _, why := range a.Blocked {
		c.log.Warn("what should be done about the primary is barred", "rule", why.Rule, "detail", why.Detail,
			"evidence", a.Evidence)
	}
}

// errNotYet means that an action must wait for something outside the controller's control.
var errNotYet = errors.New("not yet")

// act does one thing.
func (c *Controller) act(ctx context.Context, s regions.Situation, a regions.Action) error {
	if a.Do != regions.Resume {
		c.log.Info("acting", "action", a.Do, "region", a.Region, "why", a.Why, "epoch", s.State.Epoch)
	}
	switch a.Do {
	case regions.Begin:
		return c.begin(ctx, regions.Command{Why: a.Why, Intent: a.Intent})
	case regions.Resume:
		return c.resume(ctx, s)
	case regions.CallOff:
		return c.propose(ctx, regions.Command{Why: a.Why, Abort: &regions.Abort{Epoch: s.State.Operation.Epoch}})
	case regions.Reopened:
		return c.propose(ctx,
			regions.Command{Why: a.Why, Reopen: &regions.Reopen{Epoch: s.State.Operation.Epoch, Evidence: a.Evidence}})
	}
	return c.tend(ctx, s, a)
}

// begin commits an intent and notes the time. A switchover's target gets its standbys' names first, so that this adds
// nothing to the pause. If an operator named a failover's target, that target first gets the WAL that only others have.
// If it cannot, the failover begins only with AllowLoss.
func (c *Controller) begin(ctx context.Context, cmd regions.Command) error {
	if in := cmd.Intent; in.Kind == regions.Switchover {
		if !c.setLining(true) {
			return &regions.RefusedError{Rule: regions.RuleOperation, Detail: "another switchover is about to begin"}
		}
		defer c.setLining(false)
		s := c.deps.Control.State()
		s.Operation = &regions.Operation{Members: in.Members}
		c.nameAhead(ctx, s, in.To)
		c.lineUpAhead(ctx, in)
	} else if in.To != "" {
		others := map[regions.ID]regions.DatabaseStatus{}
		for _, id := range in.Members {
			others[id] = c.Situation().Sights[id].Status
		}
		if err := c.level(ctx, in.To, others, c.cfg.Command); err != nil && !in.AllowLoss {
			return &regions.RefusedError{Rule: regions.RuleDataLoss, Detail: err.Error()}
		}
	}
	at := time.Now()
	if why := c.Situation().Stopped(c.cfg.Policy); why != nil { // the pause began earlier
		cmd.Intent.WaitedMS = 1000 * why.ForS
		at = at.Add(-time.Duration(why.ForS * float64(time.Second)))
	}
	if err := c.propose(ctx, cmd); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.began = began{cmd.Intent.Epoch, at}
	return nil
}

// pause returns how long an operation has paused writes.
func (c *Controller) pause(op *regions.Operation) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.began.epoch == op.Epoch {
		return time.Since(c.began.at)
	}
	return c.deps.Now().Sub(op.Since())
}

// propose commits a command in the raft term in which it was decided. A frozen controller may wake up without knowing
// that it was replaced, and its successor must not accept its decision. The command's author defaults to this
// controller.
func (c *Controller) propose(ctx context.Context, cmd regions.Command) error {
	c.mu.Lock()
	term := c.watch.Term()
	c.mu.Unlock()
	cmd.At = c.deps.Now().UTC()
	cmd.By = cmp.Or(cmd.By, c.cfg.Self)
	ctx, cancel := context.WithTimeout(ctx, c.cfg.Command)
	defer cancel()
	return c.deps.Control.ProposeIn(ctx, term, cmd)
}

// commander returns a region's database and the order for commands to it. It fails if this node is no longer the
// leader, because the node must then send no commands.
func (c *Controller) commander(id regions.ID) (regions.Database, regions.Order, error) {
	term, leads := c.deps.Control.Leading()
	if !leads {
		return nil, regions.Order{}, errors.New("this node does not lead any more")
	}
	s := c.deps.Control.State()
	r, ok := s.Regions[id]
	if !ok {
		return nil, regions.Order{}, fmt.Errorf("there is no region %s any more", id)
	}
	return c.deps.Database(id, r), s.Order(term), nil
}

// command sends one command to a region's database, with a deadline. It records the response as an observation.
func (c *Controller) command(
	ctx context.Context, id regions.ID, what string,
	do func(context.Context, regions.Database, regions.Order) (regions.DatabaseStatus, error),
) (regions.DatabaseStatus, error) {
	db, order, err := c.commander(id)
	if err != nil {
		return regions.DatabaseStatus{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, c.cfg.Command)
	defer cancel()
	st, err := do(ctx, db, order)
	if err != nil {
		return st, fmt.Errorf("%s %s in %v: %w", what, id, order, err)
	}
	c.saw(id, st, nil)
	return st, nil
}

// sleep waits for d. It returns false if the context ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-t.C:
		return true
	}
}

// Kick makes the loop look again at once.
func (c *Controller) Kick() {
	select {
	case c.kick <- struct{}{}:
	default:
	}
}

func sorted(ids []regions.ID) []regions.ID { ids = slices.Clone(ids); slices.Sort(ids); return ids }
