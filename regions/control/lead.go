package control

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"github.com/shortline/shortline/regions"
)

// lead does a leader's work other than proposals. It applies all earlier commits before it reports that it leads. It
// moves leadership out of the primary region, and it adds missing voters.
func (l *life) lead(ctx context.Context) error {
	beats, stop := l.observe(func(data any) bool {
		switch data.(type) {
		case raft.FailedHeartbeatObservation, raft.ResumedHeartbeatObservation:
			return true
		}
		return false
	})
	defer stop()
	ticker := time.NewTicker(min(l.n.cfg.Heartbeat/4, 250*time.Millisecond))
	defer ticker.Stop()
	d := duty{life: l}
	for {
		select {
		case <-ctx.Done():
			return nil
		case o := <-beats:
			l.beat(o)
			continue
		case <-l.raft.LeaderCh():
		case <-ticker.C:
		}
		if err := d.look(ctx); err != nil {
			return err
		}
	}
}

// observe delivers the wanted raft observations until stop is called. They are dropped if the channel is full.
func (l *life) observe(wanted func(data any) bool) (seen <-chan raft.Observation, stop func()) {
	to := make(chan raft.Observation, 64)
	observer := raft.NewObserver(to, false, func(o *raft.Observation) bool { return wanted(o.Data) })
	l.raft.RegisterObserver(observer)
	return to, func() { l.raft.DeregisterObserver(observer) }
}

func (l *life) beat(o raft.Observation) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch o := o.Data.(type) {
	case raft.FailedHeartbeatObservation:
		if id := regions.ID(o.PeerID); !l.down[id] {
			l.down[id] = true
			l.n.log.Warn("a voter does not answer its leader", "voter", id, "since", o.LastContact)
		}
	case raft.ResumedHeartbeatObservation:
		if id := regions.ID(o.PeerID); l.down[id] {
			delete(l.down, id)
			l.n.log.Info("a voter answers again", "voter", id)
		}
	}
}

func (l *life) isDown(id regions.ID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.down[id]
}

// duty is what a leader remembers between calls of look.
type duty struct {
	*life
	stuck     time.Duration // since when it has been leader but unable to commit; 0: it is not stuck
	next      time.Duration // the earliest leadership transfer, after a change of the primary or an attempt
	failed    int           // how many transfers failed in a row
	nextCheck time.Duration // of the voters
	// gone has the silent voters that --control-voters no longer names, and since when.
	gone map[regions.ID]time.Duration
}

func (d *duty) look(ctx context.Context) error {
	now := d.n.cfg.Clock()
	if d.raft.State() != raft.Leader {
		d.term.Store(0)
		d.stuck = 0
		return nil
	}
	if _, ok := d.leads(); !ok {
		return d.begin(ctx, now)
	}
	if err := d.giveAway(ctx, now); err != nil {
		return err
	}
	if now >= d.nextCheck {
		d.nextCheck = now + 2*time.Second
		d.reconcile(ctx)
	}
	return nil
}

// begin takes up the leadership. A leader can be re-elected while raft still believes that it is transferring
// leadership (hashicorp/raft#696). It can then never lead or transfer, and raft must be restarted.
func (d *duty) begin(ctx context.Context, now time.Duration) error {
	term := d.raft.CurrentTerm()
	err := d.barrier(ctx)
	switch {
	case err == nil:
		d.stuck = 0
		if d.raft.State() == raft.Leader && d.raft.CurrentTerm() == term {
			d.life.mu.Lock()
			clear(d.down)
			d.life.mu.Unlock()
			d.life.term.Store(term)
			d.n.turned()
			d.next, d.failed = now+2*d.n.cfg.Heartbeat, 0
			d.n.log.Info("this voter leads", "region", d.n.cfg.Region, "term", term)
		}
	case errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return d.wedged(now)
	}
	return nil
}

// barrier returns once all earlier commits are applied here.
func (l *life) barrier(ctx context.Context) error {
	if l.n.wedge.Load() {
		return raft.ErrLeadershipTransferInProgress
	}
	return l.wait(ctx, l.raft.Barrier(applyTimeout), applyTimeout)
}

// wedged ends this run of raft if it has been stuck for too long.
func (d *duty) wedged(now time.Duration) error {
	if d.stuck == 0 {
		d.stuck = now
	}
	if now-d.stuck < 5*d.n.cfg.Election {
		return nil
	}
	d.n.log.Error("raft is stuck in giving its leadership away; it is started anew", "region", d.n.cfg.Region)
	return errWedged
}

// giveAway transfers leadership to another region if this one is primary. The controller should not fail together with
// the region that it watches. No lease is renewed during a transfer. So it must be quick, and it waits until the
// requests held by a change of the primary have been served.
func (d *duty) giveAway(ctx context.Context, now time.Duration) error {
	if s := d.n.View().State; s.Primary != d.n.cfg.Region || s.Operation != nil {
		d.next = max(d.next, now+5*d.n.cfg.Heartbeat)
		return nil
	}
	if now < d.next {
		return nil
	}
	to, ok := d.heir(ctx)
	if !ok {
		d.next = now + 2*time.Second
		return nil
	}
	err := d.wait(ctx, d.raft.LeadershipTransferToServer(raft.ServerID(to), raft.ServerAddress(to)), 3*d.n.cfg.Election)
	if err != nil {
		d.failed++
	} else {
		d.failed = 0
	}
	d.next = d.n.cfg.Clock() + min(time.Minute, 5*time.Second<<min(d.failed, 4))
	if ctx.Err() == nil {
		d.n.log.Info("leadership was given away from the primary region", "to", to, "err", err)
	}
	if err == nil || d.raft.State() != raft.Leader {
		return nil
	}
	// Check whether raft got stuck. It would not recover by itself.
	if errors.Is(d.barrier(ctx), raft.ErrLeadershipTransferInProgress) {
		d.life.term.Store(0)
	}
	return nil
}

// heir returns the nearest voter of another region, which is the first to answer. After failed transfers it returns the
// next ones in turn.
func (d *duty) heir(ctx context.Context) (nearest regions.ID, ok bool) {
	f := d.raft.GetConfiguration()
	if f.Error() != nil {
		return "", false
	}
	var ids []regions.ID
	for _, s := range f.Configuration().Servers {
		if id := regions.ID(s.ID); s.Suffrage == raft.Voter && id != d.n.cfg.Region && !d.isDown(id) {
			ids = append(ids, id)
		}
	}
	answers := make(chan regions.ID, len(ids))
	for _, id := range ids {
		go func() {
			if _, err := d.n.probe(ctx, id, false); err != nil {
				id = ""
			}
			answers <- id
		}()
	}
	for i := range ids {
		if id := <-answers; id != "" {
			nearest = id
		}
		if nearest != "" && i >= d.failed%len(ids) {
			break
		}
	}
	return nearest, nearest != ""
}

// reconcile adds a voter that the flags name and that has no vote yet. It joins without a vote, and gets one when it
// has caught up. A voter that the flags no longer name keeps its vote while it answers, because nodes' flags differ for
// a while during every change. See remove.
func (d *duty) reconcile(ctx context.Context) {
	f := d.raft.GetConfiguration()
	if f.Error() != nil {
		return
	}
	has := map[regions.ID]raft.ServerSuffrage{}
	for _, s := range f.Configuration().Servers {
		has[regions.ID(s.ID)] = s.Suffrage
	}
	for _, id := range sorted(d.n.cfg.Voters) {
		suffrage, in := has[id]
		if in && suffrage == raft.Voter {
			continue
		}
		p, err := d.n.probe(ctx, id, false)
		if err != nil || p.Incarnation != 0 && p.Incarnation != d.n.View().Incarnation {
			continue
		}
		switch sid, addr := raft.ServerID(id), raft.ServerAddress(id); {
		case !in && !p.Blank:
			d.n.log.Info("a voter is taken in", "voter", id)
			err = d.wait(ctx, d.raft.AddNonvoter(sid, addr, 0, applyTimeout), applyTimeout)
		case in && p.Applied+64 >= d.raft.AppliedIndex():
			d.n.log.Info("a voter has caught up and gets a vote", "voter", id)
			err = d.wait(ctx, d.raft.AddVoter(sid, addr, 0, applyTimeout), applyTimeout)
		}
		if err != nil {
			d.n.log.Warn("taking a voter in", "voter", id, "err", err)
		}
		return // one at a time
	}
	d.remove(ctx, has)
}

// removeAfter is how many heartbeats a voter that is no longer named must be silent before it is removed. During a
// rolling restart with a new list of voters, some nodes still name it.
const removeAfter = 30

// remove removes a silent voter that the settings no longer name. Until then it counts towards the majority.
func (d *duty) remove(ctx context.Context, has map[regions.ID]raft.ServerSuffrage) {
	if d.gone == nil {
		d.gone = map[regions.ID]time.Duration{}
	}
	now := d.n.cfg.Clock()
	for _, id := range sorted(has) {
		if _, named := d.n.cfg.Voters[id]; named || !d.isDown(id) {
			delete(d.gone, id)
			continue
		}
		if _, ok := d.gone[id]; !ok {
			d.gone[id] = now
		}
		if now-d.gone[id] < removeAfter*d.n.cfg.Heartbeat {
			continue
		}
		d.n.log.Warn("a voter that is not named any more and does not answer is removed", "voter", id)
		if err := d.wait(ctx, d.raft.RemoveServer(raft.ServerID(id), 0, applyTimeout), applyTimeout); err != nil {
			d.n.log.Warn("removing a voter", "voter", id, "err", err)
			return
		}
		delete(d.gone, id)
		return // one at a time
	}
}
