package control

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	berrors "go.etcd.io/bbolt/errors"
	"golang.org/x/sync/errgroup"

	"github.com/shortline/shortline/regions"
)

// errWedged means that raft must be restarted. See duty.begin.
var errWedged = errors.New("the leader neither leads nor gives way")

// life is one run of raft. There may be several in one run of a node.
type life struct {
	n      *Node
	raft   *raft.Raft
	ledger *ledger
	wire   *wire
	store  *logStore
	begun  time.Duration  // by the clock
	jobs   sync.WaitGroup // goroutines that wait for raft's futures

	// term is the term in which this voter leads and has applied all earlier commits, or 0.
	term atomic.Uint64

	mu   sync.Mutex
	down map[regions.ID]bool // voters that do not answer this leader; guarded by mu
}

// vote runs this node's voter until ctx ends.
func (n *Node) vote(ctx context.Context) error {
	found, err := n.exists()
	if err != nil {
		return err
	}
	if !found {
		rejoining, err := n.firstStart(ctx)
		if err != nil || ctx.Err() != nil {
			return err
		}
		if err := n.keeper.setVoter(voterState{
			Cluster: n.cfg.Cluster, Region: n.cfg.Region, Rejoining: rejoining,
		}); err != nil {
			return err
		}
	}
	for ctx.Err() == nil && !n.isForeign() {
		if err := n.live(ctx); err != nil && !errors.Is(err, errWedged) {
			return err
		}
	}
	<-ctx.Done()
	return nil
}

// exists tells whether the folder has a voter's state.
func (n *Node) exists() (bool, error) {
	_, err := os.Stat(filepath.Join(n.cfg.Dir, raftFile))
	switch {
	case err == nil && n.keeper.voter() == nil:
		return false, fmt.Errorf("%s has %s and no %s: it is no voter's folder, or was damaged; empty it, "+
			"and the voter gets everything from the others", n.cfg.Dir, raftFile, voterFile)
	case err == nil:
		return true, nil
	case !errors.Is(err, os.ErrNotExist):
		return false, fmt.Errorf("look for the voter's state: %w", err)
	}
	return false, nil
}

// live runs raft until ctx ends, or until raft must be restarted.
func (n *Node) live(ctx context.Context) (err error) {
	l, err := n.open()
	if err != nil {
		return err
	}
	n.life.Store(l)
	n.setDeciding(false)
	defer func() {
		n.life.Store(nil)
		err = errors.Join(err, l.close())
	}()
	group, alive := errgroup.WithContext(ctx)
	group.Go(func() error { return l.lead(alive) })
	group.Go(func() error { return l.listen(alive) })
	for id := range n.cfg.Voters {
		if id != n.cfg.Region {
			group.Go(func() error { return l.keepWarm(alive, id) })
		}
	}
	group.Go(func() error { return l.rejoin(alive) })
	group.Go(func() error { return l.watchForeign(alive) })
	return group.Wait()
}

func (n *Node) setDeciding(on bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.deciding = on
}

var errForeign = fmt.Errorf("%w: %s", errWedged, superseded)

// watchForeign stops raft if a restore has left this voter behind.
func (l *life) watchForeign(ctx context.Context) error {
	ticker := time.NewTicker(200 * time.Millisecond)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
			if l.n.isForeign() {
				return errForeign
			}
		}
	}
}

// raftConfig is how this voter's raft is tuned.
func (n *Node) raftConfig() *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(n.cfg.Region)
	c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = n.cfg.Heartbeat, n.cfg.Election, n.cfg.LeaderLease
	c.SnapshotThreshold, c.TrailingLogs, c.SnapshotInterval = n.cfg.SnapshotEvery, n.cfg.SnapshotEvery, 30*time.Second
	if n.mute {
		c.CommitTimeout = time.Hour
	}
	c.ShutdownOnRemove = false
	c.NoLegacyTelemetry = true
	c.Logger = raftLog(n.log)
	return c
}

// configuration lists every voter. A voter's raft address is its region's name, because its identity must not depend on
// its network address.
func (n *Node) configuration() raft.Configuration {
	var c raft.Configuration
	for _, id := range sorted(n.cfg.Voters) {
		c.Servers = append(c.Servers,
			raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(id), Suffrage: raft.Voter})
	}
	return c
}

// openStores opens a voter's log and snapshots. It fails if another process is using them.
func openStores(dir string, cfg *raft.Config) (*logStore, raft.SnapshotStore, error) {
	store, err := openLogStore(dir)
	if errors.Is(err, berrors.ErrTimeout) {
		return nil, nil, fmt.Errorf("the control folder %s is in use by another shortline", dir)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("open the control state in %s: %w; if it is damaged, empty the folder, "+
			"and the voter gets everything from the others", dir, err)
	}
	snaps, err := raft.NewFileSnapshotStoreWithLogger(dir, 2, cfg.Logger)
	if err != nil {
		return nil, nil, errors.Join(fmt.Errorf("open the control snapshots in %s: %w", dir, err), store.Close())
	}
	return store, snaps, nil
}

// open starts raft from the folder's contents. A new cluster begins with the voters that the flags name.
func (n *Node) open() (*life, error) {
	cfg := n.raftConfig()
	store, snaps, err := openStores(n.cfg.Dir, cfg)
	if err != nil {
		return nil, err
	}
	l := &life{n: n, store: store, begun: n.cfg.Clock(), down: map[regions.ID]bool{}}
	l.ledger = &ledger{clock: n.cfg.Clock, since: l.begun, renewed: map[string]time.Duration{},
		changed: func(k kept, renewal bool) {
			n.publish(View{State: k.State, Index: k.Index, Incarnation: k.Incarnation}, renewal)
		}}
	l.ledger.kept.Cluster = n.cfg.Cluster
	l.wire = newWire(n, n.keeper.voter().Rejoining, cfg)
	fail := func(err error) (*life, error) {
		return nil, errors.Join(err, l.wire.Close(), store.Close())
	}
	known, err := raft.HasExistingState(store, store, snaps)
	if err != nil {
		return fail(fmt.Errorf("read the control state: %w", err))
	}
	if !known && !n.keeper.voter().Rejoining {
		if err := raft.BootstrapCluster(cfg, store, store, snaps, l.wire, n.configuration()); err != nil {
			return fail(fmt.Errorf("begin a new control plane: %w", err))
		}
	}
	if l.raft, err = raft.NewRaft(cfg, l.ledger, store, store, snaps, l.wire); err != nil {
		return fail(fmt.Errorf("start the voter of %s: %w", n.cfg.Region, err))
	}
	l.wire.raft.Store(l.raft)
	return l, nil
}

// close hands the leadership over, if this voter has it, and ends raft.
func (l *life) close() error {
	if l.raft.State() == raft.Leader && !l.n.isForeign() {
		l.wait(context.Background(), l.raft.LeadershipTransfer(), 2*l.n.cfg.Election)
	}
	l.term.Store(0)
	err := l.raft.Shutdown().Error()
	err = errors.Join(err, l.wire.Close())
	// After a shutdown, raft never resolves the futures that it had passed to its log or state machine. Goroutines that
	// wait for them are left behind.
	answered := make(chan struct{})
	go func() { l.jobs.Wait(); close(answered) }()
	select {
	case <-answered:
	case <-time.After(time.Second):
		l.n.log.Info("raft has left a question unanswered")
	}
	return errors.Join(err, l.store.Close())
}

// wait returns a future's result, or an error after atMost. Raft's futures take no context.
func (l *life) wait(ctx context.Context, f raft.Future, atMost time.Duration) error {
	done := make(chan error, 1)
	l.jobs.Go(func() { done <- f.Error() })
	timer := time.NewTimer(atMost)
	defer timer.Stop()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	case <-timer.C:
		return fmt.Errorf("no answer within %v", atMost)
	}
}

// leads returns the term in which this voter leads.
func (l *life) leads() (uint64, bool) {
	term := l.term.Load()
	return term, term != 0 && l.raft.State() == raft.Leader && l.raft.CurrentTerm() == term
}

// contact tells how long ago this voter heard of its leader.
func (l *life) contact() (time.Duration, bool) {
	if l.raft.State() == raft.Leader {
		return 0, true
	}
	at := l.raft.LastContact()
	if at.IsZero() {
		return 0, false
	}
	return time.Since(at), true
}

// wire is raft's transport to the other voters. While this voter is rejoining, it blocks votes in both directions.
type wire struct {
	*raft.NetworkTransport
	raft      atomic.Pointer[raft.Raft] // its owner; nil until that has started
	rejoining atomic.Bool
	rpcs      chan raft.RPC
	done      chan struct{}
	once      sync.Once
	pump      sync.WaitGroup
}

// wireTimeout is how long another voter may take to read a call, and to answer it. onTheWay is how many log entries may
// be in flight to one voter. With raft's default of two, a commit waits a round trip for the responses to earlier
// renewals.
const (
	wireTimeout = 5 * time.Second
	onTheWay    = 16
)

var errRejoining = errors.New("this voter is rejoining: it does not vote yet")

func newWire(n *Node, rejoining bool, cfg *raft.Config) *wire {
	w := &wire{rpcs: make(chan raft.RPC), done: make(chan struct{})}
	w.rejoining.Store(rejoining)
	w.NetworkTransport = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: &stream{n: n, done: w.done}, MaxPool: 3, MaxRPCsInFlight: onTheWay, Timeout: wireTimeout,
		Logger: cfg.Logger})
	w.pump.Go(w.pass)
	return w
}

// pass hands incoming calls to raft.
func (w *wire) pass() {
	for {
		select {
		case <-w.done:
			return
		case rpc := <-w.NetworkTransport.Consumer():
			if w.rejoining.Load() {
				switch rpc.Command.(type) {
				case *raft.RequestVoteRequest, *raft.RequestPreVoteRequest, *raft.TimeoutNowRequest:
					rpc.Respond(nil, errRejoining)
					continue
				}
			}
			select {
			case w.rpcs <- rpc:
			case <-w.done:
				return
			}
		}
	}
}

// Consumer is part of raft.Transport.
func (w *wire) Consumer() <-chan raft.RPC { return w.rpcs }

// RequestVote is part of raft.Transport.
func (w *wire) RequestVote(
	id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse,
) error {
	if w.rejoining.Load() {
		return errRejoining
	}
	return w.NetworkTransport.RequestVote(id, target, args, resp)
}

// RequestPreVote is part of raft.WithPreVote.
func (w *wire) RequestPreVote(
	id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse,
) error {
	if w.rejoining.Load() {
		return errRejoining
	}
	return w.NetworkTransport.RequestPreVote(id, target, args, resp)
}

// callAgain is how long a leader waits before it retries a silent voter.
const callAgain = 100 * time.Millisecond

// AppendEntries is part of raft.Transport. It retries until the other voter takes the entries, as long as this voter
// leads in the term. Raft itself would back off for up to 10 s, even after the other voter is back. If a third voter
// died in that time, nothing could be committed.
func (w *wire) AppendEntries(
	id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	heartbeat := args.PrevLogEntry == 0 && len(args.Entries) == 0
	for {
		err := w.NetworkTransport.AppendEntries(id, target, args, resp)
		if err == nil || heartbeat || !w.leads(args.Term, id) {
			return err
		}
		select {
		case <-w.done:
			return err
		case <-time.After(callAgain):
		}
	}
}

// leads tells whether this voter is the leader in that term, and the other is still a member.
func (w *wire) leads(term uint64, other raft.ServerID) bool {
	r := w.raft.Load()
	return r == nil || r.State() == raft.Leader && r.CurrentTerm() == term &&
		slices.ContainsFunc(r.GetConfiguration().Configuration().Servers, func(s raft.Server) bool {
			return s.ID == other
		})
}

// AppendEntriesPipeline is part of raft.Transport.
func (w *wire) AppendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	p, err := w.NetworkTransport.AppendEntriesPipeline(id, target)
	if err != nil {
		return nil, err
	}
	return &pipeline{p, wireTimeout}, nil
}

// pipeline closes itself when a call blocks for too long. Raft stops reading responses after a refusal or a newer term,
// but may be sending another call. That call would block forever. The other voter would get only heartbeats, and raft
// could not shut down (https://github.com/hashicorp/raft/issues/612, not fixed in v1.8.0).
type pipeline struct {
	raft.AppendPipeline
	limit time.Duration // at least the timeout of a response, because a call may have to wait for one
}

// AppendEntries is part of raft.AppendPipeline.
func (p *pipeline) AppendEntries(
	args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) (raft.AppendFuture, error) {
	defer time.AfterFunc(p.limit, func() { _ = p.Close() }).Stop()
	return p.AppendPipeline.AppendEntries(args, resp)
}

// Close ends all connections. It may be called again.
func (w *wire) Close() error {
	w.once.Do(func() { close(w.done) })
	err := w.NetworkTransport.Close()
	w.NetworkTransport.CloseStreams()
	w.pump.Wait()
	return err
}

// stream gives raft its connections.
type stream struct {
	n    *Node
	done chan struct{}
}

// Dial is part of raft.StreamLayer. An address is a region's name.
func (s *stream) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	return s.n.dial(regions.ID(address), min(timeout, handshakeTimeout))
}

// Accept is part of net.Listener.
func (s *stream) Accept() (net.Conn, error) {
	select {
	case conn := <-s.n.incoming:
		return conn, nil
	case <-s.done:
		return nil, net.ErrClosed
	}
}

// Close is part of net.Listener.
func (s *stream) Close() error { return nil }

// Addr is part of net.Listener.
func (s *stream) Addr() net.Addr { return regionAddr(s.n.cfg.Region) }

type regionAddr regions.ID

// Network is part of net.Addr.
func (regionAddr) Network() string { return "region" }

// String is part of net.Addr.
func (a regionAddr) String() string { return string(a) }

// secure wraps a connection to another voter in TLS, if that is configured.
func (n *Node) secure(conn net.Conn, to regions.ID, addr string) (net.Conn, error) {
	if n.cfg.Identity == nil {
		return conn, nil
	}
	c := n.cfg.Identity.ClientConn(conn, string(to))
	ctx, cancel := context.WithTimeout(context.Background(), handshakeTimeout)
	defer cancel()
	if err := c.HandshakeContext(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("TLS with %s: %w", addr, err), conn.Close())
	}
	return c, nil
}
