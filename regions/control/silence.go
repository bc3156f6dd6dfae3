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

// listen decides when this voter gives up on a silent leader. Raft alone checks at random moments, one to two heartbeat
// timeouts apart. Two voters that ask for votes together get none, and wait again. The first voter to miss the leader
// is refused, because the others still have one. The last gets all votes.
//
// So the voters take turns. Raft's own timeouts are doubled while there is a leader, and cut short when it is this
// voter's turn.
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
	missed := map[string]bool{} // the voters that have missed the leader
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

// patience returns how long this voter tolerates a silent leader. missed is the number of voters that have already
// asked for votes. The primary region's voter goes first, because it should not lead. Each other voter goes when as
// many have asked as are before it, or when they have had the time to.
func (l *life) patience(leader regions.ID, missed int) time.Duration {
	order := slices.DeleteFunc(sorted(l.n.cfg.Voters), func(id regions.ID) bool { return id == leader })
	turn := slices.Index(first(order, l.n.State().Primary), l.n.cfg.Region)
	return l.n.cfg.Heartbeat + time.Duration(max(0, turn-missed))*l.n.cfg.Heartbeat/2
}

// timeouts sets raft's timeouts. A follower whose timeout gets shorter checks its leader at once.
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

// keepWarm keeps connections to another voter open. Opening one takes several round trips, which would delay a vote.
// While the leader is silent, the connections are left free for the election.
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

// touch uses two connections to another voter: a new leader needs one for heartbeats and one for its log. It asks for
// pre-votes in a past term, which changes nothing.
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
