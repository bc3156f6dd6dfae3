package control

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/errgroup"

	"github.com/shortline/shortline/regions"
)

// listen says when this voter misses its leader. Left to itself raft looks at random moments, one to two heartbeat timeouts apart, and two voters that ask for
// votes together get none and wait again. Who misses the leader first is refused by the others, which have one still; who does last has all
// votes. So the voters take turns: raft's own timeouts are twice as long while there is a leader, and are cut short when it is this voter's turn.
func (l *life) listen(ctx context.Context) error {
	turns, stop := l.observe(func(data any) bool {
		switch data := data.(type) {
		case raft.RequestPreVoteRequest:
			return data.Term != 0
		case raft.LeaderObservation:
			return true
		}
		return false
	})
	defer stop()
	timer := time.NewTimer(0)
	defer timer.Stop()
	missed := map[string]bool{} // by whom
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-timer.C:
		case o := <-turns:
			switch data := o.Data.(type) {
			case raft.RequestPreVoteRequest:
				missed[string(data.ID)] = true
			case raft.LeaderObservation:
				l.n.turned()
			}
		}
		if !l.silent() {
			clear(missed)
		}
		_, leader := l.raft.LeaderWithID()
		silent, heard := l.contact()
		left := l.patience(regions.ID(leader), len(missed)) - silent
		calm := l.raft.State() == raft.Follower && leader != "" && heard && left > 0
		if err := l.timeouts(calm); err != nil {
			return err
		}
		if !calm {
			left = l.n.cfg.Heartbeat / 4
		}
		timer.Reset(left)
	}
}

// silent tells whether this voter has not heard of a leader for longer than usual.
func (l *life) silent() bool {
	silent, heard := l.contact()
	return !heard || silent > l.n.cfg.Heartbeat/2
}

// patience is how long a leader may be silent for this voter, if others have missed it already. The primary region's voter goes first, as it should not lead, and
// each of the others when as many have asked for votes as are before it, or after a time in which they would have.
func (l *life) patience(leader regions.ID, missed int) time.Duration {
	order := slices.DeleteFunc(sorted(l.n.cfg.Voters), func(id regions.ID) bool { return id == leader })
	turn := slices.Index(first(order, l.n.State().Primary), l.n.cfg.Region)
	return l.n.cfg.Heartbeat + time.Duration(max(0, turn-missed))*l.n.cfg.Heartbeat/2
}

// timeouts sets raft's. A follower whose timeout gets shorter looks after its leader at once.
func (l *life) timeouts(calm bool) error {
	now := l.raft.ReloadableConfig()
	c := now
	c.HeartbeatTimeout, c.ElectionTimeout = l.n.cfg.Heartbeat, l.n.cfg.Election
	if calm {
		c.HeartbeatTimeout, c.ElectionTimeout = l.n.slack*c.HeartbeatTimeout, l.n.slack*c.ElectionTimeout
	}
	if c == now {
		return nil
	}
	if err := l.raft.ReloadConfig(c); err != nil {
		return fmt.Errorf("set the timeouts of the voter of %s: %w", l.n.cfg.Region, err)
	}
	return nil
}

// keepWarm keeps connections to another voter open. Opening one takes several round trips, for which a vote would have to wait. While the leader is silent they are
// left to the votes.
func (l *life) keepWarm(ctx context.Context, id regions.ID) error {
	for ctx.Err() == nil {
		wait := l.n.cfg.Heartbeat / 4
		if !l.silent() {
			wait = 2 * l.n.cfg.Heartbeat
			if err := l.touch(id); err != nil {
				wait = l.n.cfg.Heartbeat
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(wait):
		}
	}
	return nil
}

// touch uses two connections to another voter, one for a new leader's heartbeats and one for its log: it asks what changes nothing, for votes in a term
// that is over.
func (l *life) touch(id regions.ID) error {
	var both errgroup.Group
	for range 2 {
		both.Go(func() error {
			c := raft.RequestPreVoteRequest{RPCHeader: raft.RPCHeader{
				ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(l.n.cfg.Region), Addr: []byte(l.n.cfg.Region),
			}}
			return l.wire.RequestPreVote(raft.ServerID(id), raft.ServerAddress(id), &c,
				new(raft.RequestPreVoteResponse))
		})
	}
	return both.Wait()
}
