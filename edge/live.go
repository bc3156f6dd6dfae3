package edge

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
	"github.com/shortline/shortline/replication"
)

// LiveConfig bounds live updates. Its zero value works, and defaults are in parentheses. A negative limit means no
// limit.
type LiveConfig struct {
	// Connections bounds this node's live connections (four fifths of the open file limit). PerAddress bounds those
	// from one IPv4 address or IPv6 /64 (1,000). Loopback, where a proxy may run, counts only if PerAddress is set.
	// PerKey bounds those with one API key (10,000).
	Connections, PerAddress, PerKey int
	// Stores bounds how many stores one connection may follow (1,000).
	Stores int
	// Messages is the sustained number of messages per second that a client may send (10). A burst may be ten times
	// that.
	Messages int
	// Origins are the origins whose pages may connect, such as https://example.org. Empty allows all: the data is
	// public, and a browser sends no credentials by itself.
	Origins []string
	// PingEvery is the ping interval of each WebSocket (30 s). One that is silent for 2.5 intervals is closed.
	PingEvery time.Duration
	// StallAfter is how long a client may stop reading before it is disconnected (60 s).
	StallAfter time.Duration
	// Drain is the period over which a stopping node asks its connections to go elsewhere (20 s). It is shorter with
	// few connections.
	Drain time.Duration
}

func (c *LiveConfig) faults() []error {
	var faults []error
	for _, d := range []struct {
		name  string
		value time.Duration
	}{{"live-ping-every", c.PingEvery}, {"live-stall-after", c.StallAfter}, {"live-drain", c.Drain}} {
		if d.value < 0 {
			faults = append(faults, fmt.Errorf("%s: %v is negative", d.name, d.value))
		}
	}
	for _, o := range c.Origins {
		if !validOrigin(o) {
			faults = append(faults, fmt.Errorf("live-origins: %q is not an origin such as https://example.org", o))
		}
	}
	return faults
}

func (c *LiveConfig) defaults() {
	c.Connections = cmp.Or(c.Connections, openFiles()/5*4)
	c.PerKey = cmp.Or(c.PerKey, 10_000)
	c.Stores = cmp.Or(c.Stores, 1000)
	c.Messages = cmp.Or(c.Messages, 10)
	c.PingEvery = cmp.Or(c.PingEvery, 30*time.Second)
	c.StallAfter = cmp.Or(c.StallAfter, time.Minute)
	c.Drain = cmp.Or(c.Drain, 20*time.Second)
}

// LiveRegion is a place where live connections may go.
type LiveRegion struct {
	Name string `json:"name" doc:"The region's name"`
	URL  string `json:"url" doc:"Its base URL"`
}

// Elsewhere lists the regions that live clients may go to when this node stops, best first. It leaves out this node,
// but may name another node of this region. near is the location that a client asked about, or nil if unknown. It must
// not block.
type Elsewhere interface {
	Elsewhere(near *geo.Point) []LiveRegion
}

// liveHub sends every change of a queue to the store's followers. The catalog notifies it once a change is readable.
// The hub reads the value from the catalog at the moment of sending. So it sends only what is in memory, and a
// connection never sees a queue go back in time. A slow connection gets only the newest value.
//
// The work is spread over shards, and each shard owns some of the connections. The lock order is a shard's lock first,
// then the hub's.
type liveHub struct {
	cfg       LiveConfig
	catalog   *Catalog
	details   *detailsCache
	elsewhere Elsewhere
	token     func() string // the token of memory's position
	region    string
	now       func() time.Time
	// catchUp waits briefly for memory to reach a token. After a timeout the current state is used, and the rest
	// follows as changes.
	catchUp func(replication.Token)
	log     *slog.Logger
	metrics *liveMetrics
	shards  []*liveShard
	wake    chan struct{} // capacity 1; signals that there is something to publish
	ended   chan struct{} // closed when Run is about to return; connections then end
	talks   sync.WaitGroup

	mu        sync.Mutex
	topics    map[shortline.StoreID]*liveTopic // stores that somebody follows; guarded by mu
	pending   []*liveTopic                     // changed, not published; each once; guarded by mu
	moves     []storeMove                      // not published; guarded by mu
	allMoved  bool                             // moves has overflowed; guarded by mu
	lastAreas time.Time                        // when areas were last checked; guarded by mu
	open      int                              // connections; guarded by mu
	areas     int                              // connections that follow an area; guarded by mu
	byAddress map[netip.Addr]int               // guarded by mu
	byKey     map[shortline.KeyID]int          // guarded by mu
	running   bool                             // guarded by mu
	next      int                              // shard of the next connection; guarded by mu
}

// maxMoves is how many store moves are tracked individually. Beyond it, every area is refreshed.
const maxMoves = 16

func newLiveHub(s *Server, elsewhere Elsewhere, r prometheus.Registerer) *liveHub {
	h := &liveHub{
		cfg: s.cfg.Live, catalog: s.catalog, elsewhere: elsewhere, token: s.appliedToken, region: s.cfg.Region,
		now: s.now, log: s.log,
		catchUp: func(t replication.Token) { _ = s.satisfy(context.Background(), t, true) },
		wake:    make(chan struct{}, 1), ended: make(chan struct{}), topics: map[shortline.StoreID]*liveTopic{},
		byAddress: map[netip.Addr]int{}, byKey: map[shortline.KeyID]int{}, details: s.details,
	}
	h.shards = make([]*liveShard, max(2, runtime.GOMAXPROCS(0)))
	for i := range h.shards {
		h.shards[i] = &liveShard{hub: h, number: i, wake: make(chan struct{}, 1)}
	}
	h.metrics = newLiveMetrics(r, h)
	h.catalog.live.Store(h)
	return h
}

// Run publishes until ctx ends, then closes the remaining connections. It returns nil when all their goroutines have
// ended.
func (h *liveHub) Run(ctx context.Context) error {
	h.mu.Lock()
	h.running = true
	h.mu.Unlock()
	var group errgroup.Group
	for _, s := range h.shards {
		group.Go(func() error { s.run(ctx); return nil })
	}
	group.Go(func() error { h.publish(ctx); return nil })
	group.Go(func() error { h.sweep(ctx); return nil })
	group.Go(func() error { return every(ctx, ageEvery, func(ctx context.Context) { h.age(ctx) }) })
	err := group.Wait()
	h.mu.Lock()
	h.running = false
	h.mu.Unlock()
	close(h.ended)
	for _, s := range h.shards {
		for _, c := range s.all() {
			c.end(endShutdown)
		}
	}
	h.talks.Wait()
	return err
}

// replaced is called when the catalog installs a new state. Every followed store may have changed.
func (h *liveHub) replaced() {
	h.mu.Lock()
	for _, t := range h.topics {
		h.addPending(t)
	}
	h.allMoved = h.areas > 0
	h.mu.Unlock()
	h.poke()
}

// changed is called with the changes of one Apply call. It does not keep c.
func (h *liveHub) changed(c *liveChanges) {
	if len(c.stores) == 0 {
		return
	}
	h.mu.Lock()
	for _, id := range c.stores {
		if t := h.topics[id]; t != nil {
			h.addPending(t)
		}
	}
	if h.areas > 0 {
		if len(h.moves)+len(c.moves) > maxMoves {
			h.allMoved = true
		}
		if h.allMoved {
			h.moves = nil
		} else {
			h.moves = append(h.moves, c.moves...)
		}
	}
	some := len(h.pending) > 0 || len(h.moves) > 0 || h.allMoved
	h.mu.Unlock()
	if some {
		h.poke()
	}
}

func (h *liveHub) addPending(t *liveTopic) {
	if !t.pending {
		t.pending = true
		h.pending = append(h.pending, t)
	}
}

func (h *liveHub) poke() {
	select {
	case h.wake <- struct{}{}:
	default:
	}
}

// publish marks changes in their followers' mailboxes until ctx ends.
func (h *liveHub) publish(ctx context.Context) {
	var topics []*liveTopic
	again := time.NewTimer(time.Hour)
	defer again.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-h.wake:
		case <-again.C:
		}
		h.mu.Lock()
		topics, h.pending = h.pending, topics[:0]
		for _, t := range topics {
			t.pending = false
		}
		moves, all, wait := h.takeMoves(time.Now())
		h.mu.Unlock()
		if wait > 0 {
			again.Reset(wait)
		}
		for _, s := range h.shards {
			s.mark(topics, moves, all)
		}
		clear(topics)
	}
}

// areaCost is the approximate time to search one area.
const areaCost = 4 * time.Microsecond

// takeMoves returns the moves to check areas against. It throttles these checks, because stores may arrive by the
// thousand. wait says when to call again.
func (h *liveHub) takeMoves(now time.Time) (moves []storeMove, all bool, wait time.Duration) {
	if len(h.moves) == 0 && !h.allMoved {
		return nil, false, 0
	}
	pause := 20*time.Millisecond + time.Duration(h.areas)*areaCost*10
	if wait = pause - now.Sub(h.lastAreas); wait > 0 {
		return nil, false, wait
	}
	moves, all = h.moves, h.allMoved
	h.moves, h.allMoved, h.lastAreas = nil, false, now
	return moves, all, 0
}

// admit counts a connection against the limits, or returns why it cannot. The connection counts until it ends.
func (h *liveHub) admit(c *liveConn) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case !h.running:
		return &apiError{kind: kindNotReady, detail: "this node is starting or stopping; connect to another one",
			retryAfter: time.Second}
	case h.cfg.Connections > 0 && h.open >= h.cfg.Connections:
		return &apiError{
			kind: kindNotReady,
			detail: fmt.Sprintf("this node has %d live connections, which is all that it takes; connect to another one",
				h.open),
			retryAfter: 5 * time.Second,
		}
	case h.limitsAddress(c.address) && h.byAddress[c.address] >= h.perAddress():
		return tooMany("this address has %d live connections, which is the limit", h.perAddress())
	case c.key != "" && h.cfg.PerKey > 0 && h.byKey[c.key] >= h.cfg.PerKey:
		return tooMany("this API key has %d live connections, which is the limit", h.cfg.PerKey)
	}
	h.open++
	h.byAddress[c.address]++
	if c.key != "" {
		h.byKey[c.key]++
	}
	c.shard = h.shards[h.next%len(h.shards)]
	h.next++
	return nil
}

func tooMany(format string, args ...any) error {
	return &apiError{kind: kindTooManyConnections, detail: fmt.Sprintf(format, args...), retryAfter: 5 * time.Second}
}

func (h *liveHub) perAddress() int {
	if h.cfg.PerAddress == 0 {
		return 1000
	}
	return h.cfg.PerAddress
}

func (h *liveHub) limitsAddress(a netip.Addr) bool {
	return h.cfg.PerAddress > 0 || h.cfg.PerAddress == 0 && !a.IsLoopback()
}

// leave undoes admit.
func (h *liveHub) leave(c *liveConn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.open--
	if h.byAddress[c.address]--; h.byAddress[c.address] == 0 {
		delete(h.byAddress, c.address)
	}
	if c.key != "" {
		if h.byKey[c.key]--; h.byKey[c.key] == 0 {
			delete(h.byKey, c.key)
		}
	}
}

func (h *liveHub) connections() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.open
}

// drainRate is the minimum number of connections per second that are asked to leave.
const drainRate = 1000

// drain gradually asks every connection to go elsewhere and waits for them to leave. It closes the rest with code 1001.
// It returns when none is left or ctx ends.
func (h *liveHub) drain(ctx context.Context) error {
	n := h.connections()
	if n == 0 {
		return nil
	}
	spread := min(h.cfg.Drain, time.Duration(n)*time.Second/drainRate)
	within := max(time.Second, spread/10).Round(time.Second)
	h.log.Info("asking live connections to go elsewhere", "connections", n, "spread", spread)
	if err := h.move(ctx, spread, within); err != nil {
		return err
	}
	if h.emptied(ctx, within+2*time.Second) {
		return nil
	}
	for _, s := range h.shards {
		for _, c := range s.all() {
			c.close(closeGoingAway, "this node is stopping", endDrained)
		}
	}
	if !h.emptied(ctx, 3*time.Second) && ctx.Err() == nil {
		return errors.New("some live connections did not end in time")
	}
	return ctx.Err()
}

// move sends the reconnect message to every current connection, in random order, spread over time.
func (h *liveHub) move(ctx context.Context, spread, within time.Duration) error {
	var all []*liveConn
	for _, s := range h.shards {
		all = append(all, s.all()...)
	}
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	const steps = 50
	for chunk := range slices.Chunk(all, max(1, (len(all)+steps-1)/steps)) {
		for _, c := range chunk {
			c.sendReconnect(within)
		}
		if len(chunk) == len(all) {
			break
		}
		if err := pause(ctx, spread*time.Duration(len(chunk))/time.Duration(len(all))); err != nil {
			return err
		}
	}
	return nil
}

// emptied waits until no connection is left. It returns false on timeout.
func (h *liveHub) emptied(ctx context.Context, limit time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for h.connections() > 0 {
		if pause(ctx, 20*time.Millisecond) != nil {
			return false
		}
	}
	return true
}

func pause(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-t.C:
		return nil
	}
}

// MoveLive gradually asks every live connection of this node to go elsewhere, to drain a region. Connections that stay
// are still served. It returns when all have been asked.
func (s *Server) MoveLive(ctx context.Context, spread time.Duration) error {
	return s.live.move(ctx, spread, max(time.Second, spread/10))
}
