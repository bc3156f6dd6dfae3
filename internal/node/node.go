// Package node wires one node, and starts and stops its parts in order.
//
// It promises that acknowledged writes are committed before the node ends, and that the node stops if any part dies. It
// connects packages without knowing their rules. It must not know how the settings were read.
package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"
	"golang.org/x/sync/errgroup"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/edge"
	"github.com/shortline/shortline/edge/forward"
	"github.com/shortline/shortline/geo"
	"github.com/shortline/shortline/regions/agent"
	"github.com/shortline/shortline/regions/dnsserver"
	"github.com/shortline/shortline/regions/gossip"
	"github.com/shortline/shortline/replication"
	"github.com/shortline/shortline/replication/rediscache"
)

// Node is one node. With --witness it is a voter without stores.
type Node struct {
	cfg      *Config
	log      *slog.Logger
	registry *prometheus.Registry
	tracing  trace.TracerProvider // nil: off

	// The parts of a running node, wired.
	store   replication.Store
	feed    *replication.Feed
	batcher *replication.Batcher
	server  *edge.Server
	streets *edge.Streets // nil: none

	control       wiring
	router        *forward.Router
	forwarder     *forward.Forwarder     // nil where there is no other region
	peer          *forward.Peer          // nil: none listens
	peerListener  net.Listener           // for peer
	plainListener net.Listener           // of --http-listen; nil: none
	cache         *rediscache.Cache      // nil: none
	redisSays     atomic.Pointer[string] // the last health check of Redis, as text for people
	deployment    atomic.Pointer[string] // id of the database; "" if embedded or never reached

	gossip   *gossip.Gossip                     // nil: this node knows of no other
	geoIP    *geo.GeoIP                         // nil: none
	findAddr func(netip.Addr) (geo.Point, bool) // of geoIP
	dns      *dnsserver.Server                  // nil: none
	rate     rateMeter
	adminURL string
	keyed    atomic.Bool // the first admin key exists, or is not needed
}

// New creates a node from settings that have passed Validate. It opens nothing.
func New(cfg *Config) (*Node, error) {
	log, registry, err := cfg.Log.Open(cfg.Stderr, cfg.Edge.Version, cfg.Edge.Region, cfg.name())
	if err != nil {
		return nil, err
	}
	registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "shortline_node_disk_free_bytes", Help: "Space left for the node on the disk of its data folder."},
		func() float64 { return float64(agent.FreeBytes(cfg.Data)) }))
	return &Node{cfg: cfg, log: log, registry: registry}, nil
}

// Run runs the node until ctx ends. It first opens what can fail, so that a wrong address fails fast. It closes
// everything in reverse order.
func (n *Node) Run(ctx context.Context) (err error) {
	c := n.cfg
	defer TakeHangups(n.log)()
	if c.Witness {
		return n.runWitness(ctx)
	}
	if c.Map != "" {
		if n.streets, err = edge.OpenStreets(c.Map); err != nil {
			return fmt.Errorf("--map: %w", err)
		}
		defer func() { _ = n.streets.Close() }()
	}
	public, err := Listen("listen", c.Listen)
	if err != nil {
		return err
	}
	defer func() { _ = public.Close() }() // in case Run returns before the server owns the listener
	admin, err := Listen("admin-listen", c.AdminListen)
	if err != nil {
		return err
	}
	defer func() { _ = admin.Close() }()
	n.adminURL = "http://" + c.advertised(admin.Addr())
	c.Edge.Steer.URLGuessed = c.Edge.Steer.URL == "" && len(c.PublicTLS.Domains) == 0
	c.Edge.Steer.URL = cmp.Or(c.Edge.Steer.URL, c.PublicTLS.base(c.advertised(public.Addr())))
	id, err := c.Identity.Load(c.Deployment, c.Edge.Region, n.log, n.registry)
	if err != nil {
		return err
	}
	stopTracing, err := n.openTracing(ctx)
	if err != nil {
		return err
	}
	defer stopTracing()
	if n.control, err = n.wire(id); err != nil {
		return err
	}
	if p := n.control.plane; p != nil {
		p.start(ctx)
		defer p.close()
	}
	store, inFlight, err := n.openPatiently(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	if c, ok := store.(prometheus.Collector); ok {
		n.registry.MustRegister(c)
	}
	n.store = store
	if err := n.build(ctx, inFlight); err != nil {
		return err
	}
	if n.cache != nil {
		defer func() { _ = n.cache.Close() }()
	}
	if n.peer != nil {
		if n.peerListener, err = Listen("cluster-listen", c.ClusterListen); err != nil {
			return err
		}
		defer func() { _ = n.peerListener.Close() }()
	}
	if c.PublicTLS.HTTP != "" {
		if n.plainListener, err = Listen("http-listen", c.PublicTLS.HTTP); err != nil {
			return err
		}
		defer func() { _ = n.plainListener.Close() }()
	}
	return n.serve(ctx, public, admin)
}

// build makes the parts around the store.
func (n *Node) build(ctx context.Context, inFlight int) error {
	c := n.cfg
	catalog := &edge.Catalog{PreloadBytes: preloadBytes(c.Edge.DetailsBytes, debug.SetMemoryLimit(-1))}
	public, err := c.PublicTLS.load(c.Data, n.log, n.registry)
	if err != nil {
		return err
	}
	head, err := n.newHead()
	if err != nil {
		return err
	}
	if err := n.identify(ctx); err != nil {
		return err
	}
	if n.cache, err = n.newCache(ctx, catalog); err != nil {
		return err
	}
	var target replication.Target = catalog
	var details replication.Details = n.store
	if n.cache != nil {
		target, details = tap{catalog, func(changes []shortline.Change) { n.cache.Apply(ctx, changes) }}, n.cache
	}
	poll := time.Duration(0) // the feed's default
	if c.Postgres == "" {
		poll = 250 * time.Millisecond // only this node writes to the database, and it notifies the feed
	}
	forkOf := n.control.forkOf
	// Without a control plane, a new epoch means that the database is a copy. Log positions of earlier epochs do not
	// prove that the copy has a write.
	if forkOf == nil && c.Postgres != "" {
		forkOf = func(uint64) (uint64, bool) { return 0, true }
	}
	n.feed = replication.NewFeed(n.store, target, replication.FeedConfig{
		Lineage: n.control.lineage, ForkOf: forkOf, PrimaryHead: head.Get, Gate: n.control.gate, Fallback: n.fallback(),
		MinPoll: poll, MaxPoll: poll, Log: n.log, Registerer: n.registry})
	n.batcher = replication.NewBatcher(n.store, replication.BatcherConfig{
		InFlight: inFlight, Log: n.log, Registerer: n.registry, Committed: func(replication.Token) { n.feed.Hint() }})
	for _, part := range []func() error{n.newWriter, n.newPeer, n.newGossip, n.openGeoIP, n.newDNS} {
		if err := part(); err != nil {
			return err
		}
	}
	past, err := n.past()
	if err != nil {
		return err
	}
	n.server, err = edge.New(c.Edge, edge.Deps{
		Catalog: catalog, Feed: n.feed, Writer: n.router, Details: details, Stores: n.store, Rollups: past,
		View: n.view(), GeoIP: n.findAddr, Notes: n.notes(), Checks: n.checks(), Prepared: n.keyed.Load,
		Operator: n.operator(), Rates: n.rates(), TLS: public, Audit: n.auditor(),
		Log: n.log, Metrics: n.registry, Tracing: n.tracing, Streets: n.streets})
	return err
}

// serve starts the parts and stops them in order. To stop, it refuses new requests and lets running ones finish. Then
// it commits their writes, and then it stops the feed. If any part dies, the node stops.
func (n *Node) serve(ctx context.Context, public, admin net.Listener) error {
	group, alive := errgroup.WithContext(ctx)
	batching, stopBatching := context.WithCancel(context.WithoutCancel(ctx))
	following, stopFollowing := context.WithCancel(context.WithoutCancel(ctx))
	defer stopFollowing()
	defer stopBatching()
	var users sync.WaitGroup // the parts that may write
	use := func(part func() error) {
		users.Add(1)
		group.Go(func() error {
			defer users.Done()
			return part()
		})
	}

	group.Go(func() error { return n.feed.Run(following) })
	group.Go(func() error {
		defer stopFollowing()
		return n.batcher.Run(batching)
	})
	serving, stopForwarding := context.WithCancel(context.WithoutCancel(ctx))
	defer stopForwarding()
	use(func() error {
		defer stopForwarding()
		return n.server.Run(alive, public, admin)
	})
	use(func() error { return n.router.Run(serving) })
	if n.forwarder != nil {
		use(func() error { return n.forwarder.Run(serving) })
	}
	if n.peer != nil {
		use(func() error { return n.peer.Run(alive, n.peerListener) })
	}
	if n.plainListener != nil {
		use(func() error {
			return n.cfg.PublicTLS.servePlain(alive, n.plainListener, n.cfg.Edge.Steer.URL, n.log)
		})
	}
	if n.gossip != nil {
		use(func() error { return n.gossiping(alive, serving) })
		use(func() error { return n.moveLive(alive) })
	}
	if n.dns != nil {
		use(func() error { return n.dns.Run(alive) })
	}
	if n.geoIP != nil {
		use(func() error { return n.geoIP.Run(alive) })
	}
	if n.cache != nil {
		group.Go(func() error { return n.cache.Run(following) })
		group.Go(func() error { return n.hearRedis(following) })
		if n.control.plane != nil {
			group.Go(func() error { return n.followLineage(following) })
		}
	}
	if _, ok := n.store.(deployed); ok {
		use(func() error { return n.keepSnapshot(alive) })
	}
	if d, ok := n.control.directory.(*directory); ok {
		group.Go(func() error { return d.run(following) })
	}
	if n.control.plane != nil { // the lease outlives the writers
		group.Go(func() error { return n.control.plane.wait(following) })
	}
	if store, ok := n.store.(interface{ Run(context.Context) error }); ok {
		group.Go(func() error { return store.Run(following) })
	}
	use(func() error { return n.prune(alive) })
	use(func() error { return n.announce(alive, public.Addr(), admin.Addr()) })
	group.Go(func() error {
		users.Wait()
		stopBatching()
		return nil
	})
	err := group.Wait()
	n.log.Info("stopped")
	return err
}

// announce waits until the node can answer, loads the demo stores if configured, and reports ready. Then it runs the
// simulator, if there is one.
func (n *Node) announce(ctx context.Context, public, admin net.Addr) error {
	if err := n.feed.Wait(ctx, replication.Token{}); err != nil {
		return nil // stopped before the first snapshot was in service
	}
	debug.FreeOSMemory() // reading the snapshot left as much garbage as there is memory in use
	if n.control.plane != nil {
		n.control.plane.known(ctx)
	}
	_, err := os.Stat(filepath.Join(n.cfg.Data, AdminKeyFile))
	n.keyed.Store(err == nil) // a restarted node need not wait for its database
	if err := n.firstKey(ctx); err != nil || ctx.Err() != nil {
		return err
	}
	n.keyed.Store(true)
	if n.cfg.Demo {
		if err := n.loadDemo(ctx); err != nil || ctx.Err() != nil {
			return err
		}
	}
	url := n.cfg.PublicTLS.base(dialable(public))
	n.log.Info("ready", "api", url, "admin", "http://"+dialable(admin), "data", n.cfg.Data, "region", n.cfg.Edge.Region)
	if err := n.cfg.Ready(url); err != nil || !n.cfg.Simulate {
		return err
	}
	return n.runSimulator(ctx)
}

// prune periodically deletes old changes and expired idempotency keys.
func (n *Node) prune(ctx context.Context) error {
	for sleep(ctx, 5*time.Minute) {
		now := time.Now()
		err := n.store.Prune(ctx, now.Add(-n.cfg.FeedRetention), now)
		switch {
		case err == nil || ctx.Err() != nil:
		case errors.Is(err, replication.ErrNotPrimary): // a node of the primary region prunes
			n.log.Debug("nothing was pruned from here", "err", err)
		default:
			n.log.Error("pruning of old changes", "err", err)
		}
	}
	return nil
}
