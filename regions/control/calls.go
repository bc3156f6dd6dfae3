package control

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/shortline/shortline/internal/peer"
	"github.com/shortline/shortline/regions"
)

// The paths that a voter serves on its control port.
const (
	pathFollow  = "/internal/v1/control/follow"
	pathPropose = "/internal/v1/control/propose"
	pathProbe   = "/internal/v1/control/probe"
	pathBarrier = "/internal/v1/control/barrier"
)

func (n *Node) routes() {
	n.mux.Handle(pathFollow, peer.Handle(n.verifier, n.tell))
	n.mux.Handle(pathPropose, peer.Handle(n.verifier, n.proposed))
	n.mux.Handle(pathProbe, peer.Handle(n.verifier, n.probed))
	n.mux.Handle(pathBarrier, peer.Handle(n.verifier, n.barrier))
}

// asked identifies the sender's cluster in every call.
type asked struct {
	Cluster     string `json:"cluster"`
	ClusterID   string `json:"cluster_id,omitempty"`
	Incarnation uint64 `json:"incarnation,omitempty"`
}

func (n *Node) asking() asked {
	h := n.hello("")
	return asked{h.Cluster, h.ClusterID, h.Incarnation}
}

// fits refuses a caller from another cluster. It accepts a caller that has not heard of a restore yet, because that
// caller soon will.
func (n *Node) fits(a asked) error {
	mine := n.hello("")
	if a.Incarnation < mine.Incarnation {
		a.Incarnation = 0
	}
	why, newer := judge(mine, hello{Cluster: a.Cluster, ClusterID: a.ClusterID, Incarnation: a.Incarnation})
	if newer {
		n.setForeign(superseded)
	}
	if why != "" {
		return &peer.Refusal{Kind: peer.Unauthorized, Detail: why}
	}
	return nil
}

// proposal is a command for the leader.
type proposal struct {
	asked
	Command regions.Command `json:"command"`
}

// outcome is the result of a proposal. It was applied, a rule refused it, or another voter is the leader. If the call
// fails, the result is unknown.
type outcome struct {
	Refused   *regions.RefusedError `json:"refused,omitempty"`
	Elsewhere bool                  `json:"elsewhere,omitempty"`
	Leader    regions.ID            `json:"leader,omitempty"`
}

// ErrUnknown means that a proposal may or may not take effect.
var ErrUnknown = errors.New("it is not known whether it came into force")

// Propose sends a command to the leader, and returns nil once it has taken effect. If it breaks a rule, the error is a
// *regions.RefusedError. RuleNoLeader means that no leader was found before ctx ended, and nothing was done. Any other
// error wraps ErrUnknown. ctx must have a deadline.
func (n *Node) Propose(ctx context.Context, c regions.Command) error {
	if _, ok := ctx.Deadline(); !ok {
		return errors.New("propose: the context has no deadline")
	}
	var last error
	for try := 0; ; try++ {
		for _, id := range n.candidates() {
			out, err := n.proposeTo(ctx, id, c)
			switch {
			case err == nil && !out.Elsewhere:
				if out.Refused != nil {
					return out.Refused
				}
				return nil
			case err == nil:
				last = fmt.Errorf("%s does not lead", id)
				n.hint(out.Leader)
			case !undone(err):
				return fmt.Errorf("propose to %s: %w: %w", id, ErrUnknown, err)
			default:
				last = err
			}
			if ctx.Err() != nil {
				break
			}
		}
		pause := time.NewTimer(time.Duration(min(20<<min(try, 4), 200))*time.Millisecond + rand.N(20*time.Millisecond))
		select {
		case <-pause.C:
		case <-ctx.Done():
			pause.Stop()
			return &regions.RefusedError{
				Rule: regions.RuleNoLeader, Detail: fmt.Sprintf("no control leader was found: %v", last),
			}
		}
	}
}

// ProposeIn is like Propose, for a decision that this node made as the leader of a term. If it no longer leads in that
// term, nothing is done and the error is RuleNoLeader. The decision may be stale, so it is never sent to another
// leader.
func (n *Node) ProposeIn(ctx context.Context, term uint64, c regions.Command) error {
	if now, ok := n.Leading(); !ok || now != term {
		return &regions.RefusedError{
			Rule: regions.RuleNoLeader, Detail: fmt.Sprintf("this node does not lead in term %d any more", term),
		}
	}
	out, err := n.apply(ctx, c)
	switch {
	case err != nil:
		return fmt.Errorf("propose in term %d: %w: %w", term, ErrUnknown, err)
	case out.Elsewhere:
		return &regions.RefusedError{
			Rule: regions.RuleNoLeader, Detail: fmt.Sprintf("this node lost the leadership of term %d", term),
		}
	case out.Refused != nil:
		return out.Refused
	}
	return nil
}

// candidates returns the voters in the order to try. The presumed leader comes first. This region's voter is next,
// because it learns of a new leader as soon as any other.
func (n *Node) candidates() []regions.ID {
	leader, _ := n.Leader()
	return first(first(sorted(n.cfg.Voters), n.cfg.Region), leader)
}

// first moves id to the front of ids, if it is there.
func first(ids []regions.ID, id regions.ID) []regions.ID {
	if i := slices.Index(ids, id); i > 0 {
		copy(ids[1:i+1], ids[:i])
		ids[0] = id
	}
	return ids
}

// elected waits briefly for a leader if this voter knows none. The caller then need not try other voters that know none
// either.
func (n *Node) elected(ctx context.Context) {
	timer := time.NewTimer(n.cfg.Heartbeat / 2)
	defer timer.Stop()
	for n.life.Load() != nil {
		changed := n.Changed()
		if leader, _ := n.Leader(); leader != "" {
			return
		}
		select {
		case <-changed:
		case <-timer.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// hint records another node's claim about the leader, for use on a node that is not a voter.
func (n *Node) hint(leader regions.ID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if leader != "" {
		n.heard.leader = leader
	}
}

// undone tells whether a proposal was certainly not made, because no voter accepted the request.
func undone(err error) bool {
	var why *peer.Refusal
	return peer.NeverSent(err) || errors.As(err, &why) && why.Kind != peer.Failed || errors.Is(err, errNotAsked)
}

var errNotAsked = errors.New("it was not asked")

func (n *Node) proposeTo(ctx context.Context, id regions.ID, c regions.Command) (out outcome, err error) {
	p := proposal{n.asking(), c}
	if id == n.cfg.Region && n.cfg.Voter {
		n.elected(ctx)
		return n.apply(ctx, c)
	}
	if ctx.Err() != nil {
		return out, fmt.Errorf("%w: %w", errNotAsked, ctx.Err())
	}
	return out, n.client.Call(ctx, n.cfg.Voters[id], pathPropose, p, &out)
}

// proposed answers a proposal.
func (n *Node) proposed(ctx context.Context, p proposal) (outcome, error) {
	if err := n.fits(p.asked); err != nil {
		return outcome{}, err
	}
	n.elected(ctx)
	return n.apply(ctx, p.Command)
}

// applyTimeout bounds how long the leader works on a proposal.
const applyTimeout = 5 * time.Second

// apply commits a command if this node is the leader. It refuses Restore, which is not for a running control plane.
func (n *Node) apply(ctx context.Context, c regions.Command) (outcome, error) {
	if c.Restore != nil {
		return outcome{
			Refused: &regions.RefusedError{Rule: regions.RuleInvalid,
				Detail: "a control plane that runs is not restored; see shortline control restore"},
		}, nil
	}
	l := n.life.Load()
	leader, _ := n.Leader()
	if l == nil {
		return outcome{Elsewhere: true}, nil
	}
	if l.raft.State() != raft.Leader {
		if leader == n.cfg.Region {
			leader = ""
		}
		return outcome{Elsewhere: true, Leader: leader}, nil
	}
	data, err := c.MarshalBinary()
	if err != nil {
		return outcome{}, err
	}
	if c.Renew != nil {
		n.holdBack(ctx, c.Renew)
	}
	start := n.cfg.Clock()
	f := l.raft.Apply(data, applyTimeout)
	if c.NewPrimary != nil {
		n.ahead.proposed(c.NewPrimary.Epoch)
	}
	switch err := l.wait(ctx, f, applyTimeout); {
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipTransferInProgress),
		errors.Is(err, raft.ErrEnqueueTimeout):
		return outcome{Elsewhere: true}, nil
	case err != nil:
		return outcome{}, err
	}
	n.metrics.commit.Observe((n.cfg.Clock() - start).Seconds())
	if c.Renew == nil { // The other voters are waiting for this commit, and learn of it only with the next entry.
		l.raft.Barrier(applyTimeout)
	}
	if why, _ := f.Response().(*regions.RefusedError); why != nil {
		return outcome{Refused: why}, nil
	}
	return outcome{}, nil
}

// probing requests a probe. Blank is the sender's own probe.Blank.
type probing struct {
	asked
	From  regions.ID `json:"from"`
	Blank bool       `json:"blank"`
}

// probe is a voter's report on itself. A voter with an empty folder asks for it, and so does a leader that is about to
// add the voter.
type probe struct {
	asked
	Region regions.ID `json:"region"`
	// Blank means that this voter knows of no commit, and has forgotten nothing.
	Blank   bool   `json:"blank"`
	Applied uint64 `json:"applied"`
}

func (n *Node) probed(_ context.Context, in probing) (probe, error) {
	if in.Cluster != n.cfg.Cluster {
		return probe{}, n.fits(in.asked)
	}
	if in.Blank {
		n.isBlank(in.From)
	}
	p := probe{asked: n.asking(), Region: n.cfg.Region}
	v := n.keeper.voter()
	p.Blank = n.View().State.ClusterID == "" && (v == nil || !v.Rejoining)
	if l := n.life.Load(); l != nil {
		p.Applied = l.raft.AppliedIndex()
		p.Blank = p.Blank && l.raft.LastIndex() <= 1
	} else if v != nil {
		p.Blank = false // it has a log, which is not open at the moment
	}
	return p, nil
}

// reached is an index in the leader's log that covers every commit so far.
type reached struct {
	Index uint64 `json:"index"`
}

func (n *Node) barrier(ctx context.Context, a asked) (reached, error) {
	if err := n.fits(a); err != nil {
		return reached{}, err
	}
	l := n.life.Load()
	if l == nil {
		return reached{}, errors.New("this voter is not up")
	}
	if _, ok := l.leads(); !ok {
		return reached{}, errors.New("this voter does not lead")
	}
	if err := l.barrier(ctx); err != nil {
		return reached{}, err
	}
	return reached{l.raft.AppliedIndex()}, nil
}
