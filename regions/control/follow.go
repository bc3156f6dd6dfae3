package control

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/shortline/shortline/regions"
)

// followWait is how long a voter lets a follower wait for a change. It bounds how long a node believes in a former
// leader.
const followWait = 900 * time.Millisecond

// homeAgain is how long a node follows another region's voter before it retries its own.
const homeAgain = 15 * time.Second

// follower requests a state newer than the one that the sender has.
type follower struct {
	asked
	Index  uint64 `json:"index"`
	WaitMS int64  `json:"wait_ms"`
}

// news is a voter's response to a follower. State is nil if the follower already has it.
type news struct {
	asked
	Index  uint64         `json:"index"`
	State  *regions.State `json:"state,omitempty"`
	Leader regions.ID     `json:"leader,omitempty"`
	Term   uint64         `json:"term"`
	// AgeMS is how long ago the voter heard from a leader. -1 means never.
	AgeMS int64 `json:"age_ms"`
}

// tell answers a follower when there is something new, or after a while.
func (n *Node) tell(ctx context.Context, f follower) (news, error) {
	if err := n.fits(f.asked); err != nil {
		return news{}, err
	}
	timer := time.NewTimer(min(time.Duration(f.WaitMS)*time.Millisecond, followWait))
	defer timer.Stop()
	before, _ := n.Leader()
	for waiting := true; waiting; {
		changed := n.Changed()
		if v := n.View(); v.Index != f.Index || v.Incarnation != f.Incarnation {
			break
		}
		if leader, _ := n.Leader(); leader != "" && leader != before {
			break
		}
		select {
		case <-changed:
		case <-timer.C:
			waiting = false
		case <-ctx.Done():
			return news{}, ctx.Err()
		}
	}
	v := n.View()
	out := news{asked: n.asking(), Index: v.Index, AgeMS: -1}
	out.Leader, out.Term = n.Leader()
	if age, ok := n.Age(); ok {
		out.AgeMS = age.Milliseconds()
	}
	if v.State.ClusterID != "" && (v.Index != f.Index || v.Incarnation != f.Incarnation) {
		out.State = &v.State
		out.Incarnation = v.Incarnation
	}
	return out, nil
}

// follow keeps up with the voters until ctx ends. It prefers its own region's voter, as long as that one answers and
// has a leader.
func (n *Node) follow(ctx context.Context) error {
	order := first(sorted(n.cfg.Voters), n.cfg.Region)
	at, away := 0, n.cfg.Clock()
	failures := 0
	for ctx.Err() == nil {
		if at != 0 && n.cfg.Clock()-away > homeAgain {
			at = 0
		}
		err := n.followOnce(ctx, order[at])
		if err == nil {
			failures = 0
			continue
		}
		n.mu.Lock()
		n.heard.lastErr = err
		n.mu.Unlock()
		n.log.Debug("following a voter", "voter", order[at], "err", err)
		if at == 0 {
			away = n.cfg.Clock()
		}
		at = (at + 1) % len(order)
		failures++
		select {
		case <-ctx.Done():
		case <-time.After(min(time.Duration(failures)*25*time.Millisecond, 500*time.Millisecond)):
		}
	}
	return nil
}

var errLeaderless = errors.New("it hears of no leader")

// followOnce sends one request to a voter, and adopts the response.
func (n *Node) followOnce(ctx context.Context, id regions.ID) error {
	ctx, cancel := context.WithTimeout(ctx, followWait+1500*time.Millisecond)
	defer cancel()
	v := n.View()
	var out news
	if err := n.client.Call(ctx, n.cfg.Voters[id], pathFollow,
		follower{n.asking(), v.Index, followWait.Milliseconds()}, &out); err != nil {
		return err
	}
	if why, _ := judge(n.hello(id), hello{Cluster: out.Cluster, ClusterID: out.ClusterID}); why != "" {
		return fmt.Errorf("the voter %s: %s", id, why)
	}
	if out.State != nil {
		n.publish(View{State: *out.State, Index: out.Index, Incarnation: out.Incarnation}, false)
	}
	age := time.Duration(out.AgeMS) * time.Millisecond
	if out.AgeMS < 0 || age > 2*n.cfg.Heartbeat {
		return errLeaderless
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.heard = heard{at: n.cfg.Clock() - age, leader: out.Leader, term: out.Term}
	return nil
}
