package control

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/shortline/shortline/internal/peer"
	"github.com/shortline/shortline/regions"
)

// View is what a node knows of the agreed state. It is immutable.
type View struct {
	State regions.State
	// Index grows with every change except a lease renewal. Incarnation grows with every forced restore.
	Index, Incarnation uint64
}

// newer tells whether v replaces old.
func (v View) newer(old View) bool {
	if v.Incarnation != old.Incarnation {
		return v.Incarnation > old.Incarnation
	}
	return v.Index >= old.Index
}

// Node is one node's part in the control plane. Its methods may be called before, while and after it runs.
type Node struct {
	cfg      Config
	log      *slog.Logger
	client   *peer.Client
	verifier *peer.Verifier
	mux      *http.ServeMux
	keeper   *keeper
	metrics  *metrics
	ahead    ahead

	view     atomic.Pointer[View]
	mu       sync.Mutex
	changed  chan struct{}       // closed at the next change and replaced; guarded by mu
	heard    heard               // guarded by mu; used if the node is not a voter
	deciding bool                // this voter does not know yet whether the cluster is new; guarded by mu
	blank    map[regions.ID]bool // voters seen blank since this node started; guarded by mu
	foreign  string              // why this node's data does not match the others', or ""; guarded by mu

	wedge atomic.Bool // for tests: raft behaves as in hashicorp/raft#696
	mute  bool        // for tests: raft announces a commit only with the next entry
	// slack is the factor by which raft waits longer for a leader than this voter does. Tests make it wait forever.
	slack time.Duration

	// life is the running raft, or nil. incoming carries other voters' connections to it.
	life     atomic.Pointer[life]
	incoming chan net.Conn
}

// heard is the last report that a follower received.
type heard struct {
	at      time.Duration // when the report was certainly current, by the clock; 0: never
	leader  regions.ID
	term    uint64
	lastErr error
}

// New makes a Node; it reads what this node knew when it last ran. A folder of another cluster or region is refused.
func New(cfg Config) (*Node, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg = cfg.withDefaults()
	client, err := peer.NewClient(cfg.ClusterKeys, cfg.Identity)
	if err != nil {
		return nil, err
	}
	verifier, err := peer.NewVerifier(cfg.ClusterKeys, nil)
	if err != nil {
		return nil, err
	}
	n := &Node{cfg: cfg, log: cfg.Log.With("part", "control"), client: client, verifier: verifier,
		mux: http.NewServeMux(), changed: make(chan struct{}), incoming: make(chan net.Conn), deciding: cfg.Voter,
		blank: map[regions.ID]bool{}, slack: 2}
	if n.keeper, err = openKeeper(cfg); err != nil {
		return nil, err
	}
	k := n.keeper.last()
	n.view.Store(&View{State: k.State, Index: k.Index, Incarnation: k.Incarnation})
	n.metrics = newMetrics(n)
	n.routes()
	return n, nil
}

// Run takes part in the control plane until ctx ends. A voter needs a listener, which Run closes. Other nodes pass nil.
func (n *Node) Run(ctx context.Context, l net.Listener) error {
	if n.cfg.Voter != (l != nil) {
		return errors.New("a voter needs a listener, and no other node does")
	}
	defer n.client.Close()
	group, alive := errgroup.WithContext(ctx)
	// Keep serving other nodes until this node's own part has ended, because it hands over leadership on the way.
	answering, stopAnswering := context.WithCancel(context.WithoutCancel(ctx))
	defer stopAnswering()
	stop := context.AfterFunc(alive, func() {
		if !n.cfg.Voter {
			stopAnswering()
		}
	})
	defer stop()
	group.Go(func() error { return n.keeper.run(answering, n) })
	if !n.cfg.Voter {
		group.Go(func() error { return n.follow(alive) })
		return group.Wait()
	}
	p := &port{identity: n.cfg.Identity, streams: n.incoming, calls: newQueue(l.Addr()), answer: n.answer,
		refused: n.refused}
	server := peer.NewServer(n.mux, 30*time.Second, n.log)
	group.Go(func() error { return p.run(answering, l) })
	group.Go(func() error {
		if err := server.Serve(p.calls); !errors.Is(err, http.ErrServerClosed) && !errors.Is(err, net.ErrClosed) {
			return fmt.Errorf("serve the control port: %w", err)
		}
		return nil
	})
	group.Go(func() error {
		defer func() {
			stopAnswering()
			_ = server.Close()
		}()
		return n.vote(alive)
	})
	return group.Wait()
}

// View returns what is known now. Before anything is known its State has no ClusterID.
func (n *Node) View() View { return *n.view.Load() }

// Changed returns a channel that is closed at the next change of the state, except a lease renewal. On a voter, a
// change of leader closes it too.
func (n *Node) Changed() <-chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.changed
}

// publish makes a view the current one, unless the current one is newer.
func (n *Node) publish(v View, quiet bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if old := n.view.Load(); !v.newer(*old) {
		return
	}
	n.view.Store(&v)
	if !quiet {
		n.stir()
	}
}

// stir wakes the goroutines that wait for a change. The caller holds n.mu.
func (n *Node) stir() {
	close(n.changed)
	n.changed = make(chan struct{})
}

// turned signals that the leader has changed or is gone.
func (n *Node) turned() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.stir()
}

// Leader returns the region of the control leader and its term, as far as known; "" while there is none.
func (n *Node) Leader() (leader regions.ID, term uint64) {
	if l := n.life.Load(); l != nil {
		_, id := l.raft.LeaderWithID()
		return regions.ID(id), l.raft.CurrentTerm()
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.heard.leader, n.heard.term
}

// State returns the State of View.
func (n *Node) State() regions.State { return n.view.Load().State }

// Leading returns the term in which this node leads. ok is true only if it is the leader and has applied all earlier
// commits.
func (n *Node) Leading() (term uint64, ok bool) {
	if l := n.life.Load(); l != nil {
		return l.leads()
	}
	return 0, false
}

// Renewed returns how long ago this voter applied a node's last lease renewal. "" means any node. If it knows of no
// renewal, it counts from the latest time at which there could have been one. The holder noted its own time before
// that. Renewed returns 0 on a node that is not a voter.
func (n *Node) Renewed(node string) time.Duration {
	if l := n.life.Load(); l != nil {
		return n.cfg.Clock() - l.ledger.lastRenewal(node)
	}
	return 0
}

// Age returns how stale this node's state may be. ok is false if it has never heard from a leader.
func (n *Node) Age() (age time.Duration, ok bool) {
	if l := n.life.Load(); l != nil {
		return l.contact()
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.cfg.Clock() - n.heard.at, n.heard.at != 0
}

// maxAge is the age above which a node reports that it does not know the control state.
const maxAge = 5 * time.Second

// Check tells why this node does not know the control state at the moment, or nil.
func (n *Node) Check() error {
	n.mu.Lock()
	foreign, deciding, lastErr := n.foreign, n.deciding, n.heard.lastErr
	n.mu.Unlock()
	age, ok := n.Age()
	switch {
	case foreign != "":
		return errors.New(foreign)
	case deciding:
		return errors.New("this voter is new and waits until the others have said whether the cluster is, too")
	case n.View().State.ClusterID == "":
		return errors.New("the control state has not been set up yet")
	case !ok && lastErr != nil:
		return fmt.Errorf("no voter can be followed: %w", lastErr)
	case !ok, age > maxAge:
		return errors.New("there is no control leader, or it cannot be reached")
	}
	return nil
}

// Verifier checks calls from other nodes, for handlers of Handle.
func (n *Node) Verifier() *peer.Verifier { return n.verifier }

// Handle adds a handler to the control port, which only a voter serves. Call it before Run.
func (n *Node) Handle(path string, h http.Handler) { n.mux.Handle(path, h) }

// setForeign notes, once, that this node must not take part.
func (n *Node) setForeign(why string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.foreign == "" {
		n.foreign = why
		n.log.Error("this node's control state does not fit to the others'", "err", why)
	}
}

func (n *Node) isForeign() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.foreign != ""
}

// hello is how this voter presents itself.
func (n *Node) hello(to regions.ID) hello {
	v := n.View()
	return hello{Cluster: n.cfg.Cluster, ClusterID: v.State.ClusterID, Incarnation: v.Incarnation,
		From: n.cfg.Region, To: to}
}

const superseded = "the control state was restored by force without this voter; empty its control folder " +
	"and start it again"

// answer does the rest of a voter's handshake.
func (n *Node) answer(conn net.Conn, region regions.ID) error {
	_, err := answer(conn, n.cfg.ClusterKeys, func(theirs hello) verdict {
		v := verdict{Hello: n.hello(theirs.From)}
		var newer bool
		v.Why, newer = judge(v.Hello, theirs)
		switch _, known := n.cfg.Voters[theirs.From]; {
		case newer:
			n.setForeign(superseded)
		case v.Why != "":
		case region != "" && region != theirs.From:
			v.Why = fmt.Sprintf("the certificate shown is of %s, not of %s", region, theirs.From)
		case theirs.To != n.cfg.Region:
			v.Why = fmt.Sprintf("this is the voter of %s, not of %s; see to the addresses of --control-voters",
				n.cfg.Region, theirs.To)
		case !known || theirs.From == n.cfg.Region:
			v.Why = fmt.Sprintf("%s is none of the other voters of %s; give every voter the same --control-voters",
				theirs.From, n.cfg.Region)
		}
		return v
	})
	return err
}

func (n *Node) refused(remote net.Addr, err error) {
	n.metrics.refused.Inc()
	n.log.Warn("a connection to the control port was refused", "remote", remote, "err", err)
}

// dial opens a connection to another voter.
func (n *Node) dial(to regions.ID, timeout time.Duration) (net.Conn, error) {
	addr, ok := n.cfg.Voters[to]
	if !ok {
		return nil, fmt.Errorf("%s is none of --control-voters", to)
	}
	if n.isForeign() {
		return nil, errors.New("this voter must not take part")
	}
	conn, err := net.DialTimeout("tcp", addr, timeout)
	if err != nil {
		return nil, err
	}
	if conn, err = n.secure(conn, to, addr); err != nil {
		return nil, err
	}
	v, err := call(conn, n.cfg.ClusterKeys, n.hello(to))
	if err == nil && v.Why != "" {
		err = fmt.Errorf("refused: %s", v.Why)
	}
	if err != nil {
		_ = conn.Close()
		if _, newer := judge(n.hello(to), v.Hello); newer {
			n.setForeign(superseded)
		}
		return nil, fmt.Errorf("voter %s at %s: %w", to, addr, err)
	}
	return conn, nil
}
