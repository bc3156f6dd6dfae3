// Package rediscache caches store details in Redis, in front of a node's database. Redis may be standalone or a
// cluster.
//
// It promises that Redis only makes reads cheaper. An answer is never older than the node's memory was at the time of
// the request, whatever Redis holds, loses, refuses or delays. A read fails only if the database fails. Three
// independent safeguards ensure this:
//
//   - A value names its deployment, lineage and rev. A reader uses it only if all three fit. So a change that never
//     reaches Redis does no harm. Nodes that have the change ignore the old value, and other nodes get an answer that
//     matches their own memory.
//   - Redis replaces a value only with one of a greater (lineage, rev). So a late fill cannot overwrite a change.
//   - If a node read a row before a change, it does not write that row to Redis after the change.
//
// The package must not know what serves the stores or how changes travel. It gets both through Config and Apply.
package rediscache

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/replication"
)

// Cache is a replication.Details that looks in Redis first. Its methods may be called from several goroutines.
type Cache struct {
	cfg     Config
	client  *redis.ClusterClient
	next    replication.Details
	loader  *replication.Loader
	queue   chan job
	pending atomic.Int64 // jobs in the queue or being written
	lineage atomic.Uint64
	usable  atomic.Bool           // Redis has been checked
	fault   atomic.Pointer[error] // the last reason why it is not usable
	served  atomic.Int64          // slots that had a server at the last Check
	owner   string
	metrics *metrics
	log     *slog.Logger

	// mu makes checking landings and adding to the queue one atomic step: see Apply. No I/O happens under it.
	mu       sync.Mutex
	landings map[shortline.StoreID]*landing // guarded by mu

	breakers breakers

	// late, if set, takes jobs in place of Redis; tests deliver them in another order.
	late func(jobs []job)
}

var _ replication.Details = (*Cache)(nil)

// New connects to Redis, checks it, and returns a Cache in front of next. It starts nothing, and no store is written to
// Redis until Run is called. An error says what to do. It wraps ErrUnreachable if Redis did not answer and the Config
// is not Patient.
func New(ctx context.Context, cfg Config, next replication.Details) (*Cache, error) {
	cfg = cfg.withDefaults()
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("set up the Redis cache: %w", err)
	}
	c := &Cache{
		cfg: cfg, next: next, queue: make(chan job, cfg.Queue), owner: cfg.owner(), log: cfg.Log,
		landings: map[shortline.StoreID]*landing{},
	}
	c.lineage.Store(cfg.Lineage)
	c.served.Store(slots)
	c.metrics = newMetrics(c)
	c.breakers = breakers{cfg: cfg.breaker(), log: cfg.Log, nodes: map[string]*breaker{}}
	c.loader = replication.NewLoader(source{c}, replication.LoaderConfig{Timeout: cfg.NextTimeout})
	c.client = newClient(cfg, &c.breakers)
	switch err := c.prepare(ctx); {
	case err == nil:
	case cfg.Patient && (errors.Is(err, ErrUnreachable) || errors.Is(err, errNoDatabase)):
		cfg.Log.Warn("Redis is not used yet; details come from the database until it is", "err", err)
	default:
		_ = c.client.Close()
		return nil, err
	}
	if cfg.Registerer != nil {
		c.metrics.register(cfg.Registerer)
	}
	return c, nil
}

// errNoDatabase means that the database's id is not known yet.
var errNoDatabase = errors.New("the database has not told which one it is")

// prepare checks that Redis can be used and is ours.
func (c *Cache) prepare(ctx context.Context) (err error) {
	defer func() { c.fault.Store(&err) }()
	if c.cfg.Database == "" && c.cfg.DatabaseOf != nil {
		id, err := c.cfg.DatabaseOf(ctx)
		if _, bad := shortline.ParseStoreID(string(id)); err != nil || bad != nil {
			return fmt.Errorf("%w: %w", errNoDatabase, errors.Join(err, bad))
		}
		c.cfg.Database = id
		c.owner = c.cfg.owner() // nobody reads it before usable is set
	}
	err = check(ctx, c.cfg)
	if err == nil {
		err = c.mark(ctx)
	}
	c.usable.Store(err == nil)
	if err == nil {
		c.trySpending(ctx)
	}
	return err
}

// seek retries until Redis is usable or ctx ends. If Redis answers but is unusable, it logs each new reason.
func (c *Cache) seek(ctx context.Context) {
	ticker := time.NewTicker(c.cfg.Pause)
	defer ticker.Stop()
	for said := ""; !c.usable.Load(); {
		err := c.prepare(ctx)
		switch {
		case err == nil:
			c.log.Info("Redis answers; details are cached in it from now on")
			return
		case ctx.Err() == nil && err.Error() != said && !errors.Is(err, ErrUnreachable) &&
			!errors.Is(err, errNoDatabase):
			said = err.Error()
			c.log.Error("Redis answers and cannot be used; details come from the database", "err", err)
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

// Check asks every master. It returns an error that says what is missing, or nil.
func (c *Cache) Check(ctx context.Context) error {
	if !c.usable.Load() {
		c.served.Store(0)
		return *c.fault.Load()
	}
	var mu sync.Mutex
	var fault error // guarded by mu: the last one
	served := -1    // guarded by mu: the lowest count that a master reports
	err := c.client.ForEachMaster(ctx, func(ctx context.Context, node *redis.Client) error {
		text, err := node.ClusterInfo(ctx).Result()
		state, n := clusterState(text)
		if noCluster(err) {
			state, n, err = "ok", slots, nil
		}
		mu.Lock()
		defer mu.Unlock()
		switch {
		case err != nil:
			fault = fmt.Errorf("ask the Redis at %s: %w", node.Options().Addr, err)
			return nil // the other masters can still report
		case state != "ok" && fault == nil:
			fault = fmt.Errorf("the state of the cluster is %q, says the Redis at %s", state, node.Options().Addr)
		}
		if served < 0 || n < served {
			served = n
		}
		return nil
	})
	fault = cmp.Or(fault, err)
	c.served.Store(int64(max(served, 0)))
	if served >= 0 && served < slots {
		return fmt.Errorf("%d of %d slots have no server: %w", slots-served, slots, cmp.Or(fault, errUnserved))
	}
	return fault
}

// errUnserved means that the cluster runs without some of its slots.
var errUnserved = errors.New("the cluster goes on without")

// slots is the number of hash slots in a Redis Cluster.
const slots = 16384

// clusterState reads the answer to CLUSTER INFO: the state, and how many slots have a server.
func clusterState(text string) (state string, served int) {
	fields := infoFields(text)
	served, _ = strconv.Atoi(fields["cluster_slots_ok"])
	return fields["cluster_state"], served
}

// Missing returns the fraction of slots that had no server at the last Check.
func (c *Cache) Missing() float64 { return 1 - float64(c.served.Load())/slots }

// SetLineage turns values of older lineages into misses. Call it only when the database behind next follows the new
// history, because later reads are labelled with this lineage. A smaller number than the current one is ignored.
func (c *Cache) SetLineage(n uint64) {
	for {
		old := c.lineage.Load()
		if n <= old || c.lineage.CompareAndSwap(old, n) {
			return
		}
	}
}

// Close closes the connections. Rows keeps answering from next.
func (c *Cache) Close() error { return c.client.Close() }

// newClient creates a client with short timeouts. A cache that is slower than the database is useless.
func newClient(cfg Config, b *breakers) *redis.ClusterClient {
	slowest := max(cfg.ReadTimeout, cfg.WriteTimeout)
	return redis.NewClusterClient(&redis.ClusterOptions{
		Addrs: cfg.Addrs, Username: cfg.Username, Password: cfg.Password, TLSConfig: cfg.TLS,
		// The context bounds each call. These timeouts bound the client's background work.
		ContextTimeoutEnabled: true,
		DialTimeout:           slowest, ReadTimeout: slowest, WriteTimeout: slowest, PoolTimeout: slowest,
		DialerRetries: 1, MinRetryBackoff: time.Millisecond, MaxRetryBackoff: 8 * time.Millisecond,
		// After a failover, the client keeps calling the dead node until it reloads the cluster's state.
		ClusterStateReloadInterval: time.Second,
		PoolSize:                   cfg.PoolSize,
		DisableIdentity:            true, DisableRoutingPolicies: true,
		MaintNotificationsConfig: noMaintenance,
		NewClient: func(opt *redis.Options) *redis.Client {
			client := redis.NewClient(opt)
			client.AddHook(hook{breaker: b.of(opt.Addr)})
			return client
		},
	})
}
