package edge

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/klauspost/compress/gzhttp"
	"github.com/labstack/echo/v4"
	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"
	"golang.org/x/sync/errgroup"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
	"github.com/shortline/shortline/insight"
	"github.com/shortline/shortline/regions"
	"github.com/shortline/shortline/replication"
)

// Config configures a Server. Its zero value works. Defaults are in parentheses.
type Config struct {
	// Region is the name of the region that this node is in ("local").
	Region string
	// Version is the program's version, for the OpenAPI document.
	Version string
	// WriteHold bounds how long a write may wait to become durable (10 s).
	WriteHold time.Duration
	// SessionWait bounds how long a read waits for its token or for strong consistency (2 s). While the primary is
	// moving and cannot be reached, reads wait as long as writes are held.
	SessionWait time.Duration
	// ReadLimit bounds one nearby search (2 s).
	ReadLimit time.Duration
	// RequireKeyForReads makes reads require a key with the read scope.
	RequireKeyForReads bool
	// NoPublicAdmin removes /admin/v1/ from the public port.
	NoPublicAdmin bool
	// DetailsBytes bounds the store details kept in memory (256 MiB).
	DetailsBytes int
	// HeaderTimeout bounds the time to read a request's headers (10 s). BodyTimeout bounds the time to read the whole
	// request (30 s), except for imports.
	HeaderTimeout, BodyTimeout time.Duration
	// ShutdownTimeout is how long requests in flight may take to finish when the node stops (10 s).
	ShutdownTimeout time.Duration
	// Connections bounds the open connections of the public port (three quarters of the open file limit).
	// ConnectionsPerAddress bounds those from one address (1000), except loopback and trusted proxies. A negative value
	// means no limit.
	Connections, ConnectionsPerAddress int
	// RateAddress is the mean number of requests per second allowed for one address (100). RateKey is the same for one
	// API key (1000). A burst may use ten seconds' worth. Loopback addresses are not counted. A negative value means no
	// limit.
	RateAddress, RateKey float64
	// KeyUses is how often the node records which API keys were used (1 min).
	KeyUses time.Duration
	// Live bounds live updates.
	Live LiveConfig
	// Steer says where the node is and how it steers clients to other regions.
	Steer SteerConfig
	// RelayKeys are secrets that all nodes share. The first signs relayed reads, and all are accepted. Without them,
	// such reads count against the rate limit of the relaying node.
	RelayKeys []string
}

// Validate reports every fault of c at once.
func (c *Config) Validate() error {
	var faults []error
	for _, d := range []struct {
		name  string
		value time.Duration
	}{
		{"write-hold", c.WriteHold}, {"session-wait", c.SessionWait}, {"read-limit", c.ReadLimit},
		{"shutdown-timeout", c.ShutdownTimeout}, {"header-timeout", c.HeaderTimeout}, {"body-timeout", c.BodyTimeout},
		{"key-uses", c.KeyUses},
	} {
		if d.value < 0 {
			faults = append(faults, fmt.Errorf("%s: %v is negative", d.name, d.value))
		}
	}
	if _, err := shortline.ParseStoreID(c.Region); c.Region != "" && err != nil {
		faults = append(faults, fmt.Errorf("region: %q must be 1 to 64 letters, digits, '-', '_' or '.'", c.Region))
	}
	for name, perSecond := range map[string]float64{"rate-limit-address": c.RateAddress, "rate-limit-key": c.RateKey} {
		if !(perSecond > -1e9 && perSecond < 1e9) {
			faults = append(faults, fmt.Errorf("%s: %v is not a number of requests a second", name, perSecond))
		}
	}
	if c.DetailsBytes < 0 {
		faults = append(faults, fmt.Errorf("details-cache: %d is negative", c.DetailsBytes))
	}
	if err := c.Steer.validate(); err != nil {
		faults = append(faults, err)
	}
	return errors.Join(append(faults, c.Live.faults()...)...)
}

func (c *Config) defaults() {
	c.Region = cmp.Or(c.Region, "local")
	c.Version = cmp.Or(c.Version, "dev")
	c.WriteHold = cmp.Or(c.WriteHold, 10*time.Second)
	c.SessionWait = cmp.Or(c.SessionWait, 2*time.Second)
	c.ReadLimit = cmp.Or(c.ReadLimit, 2*time.Second)
	c.ShutdownTimeout = cmp.Or(c.ShutdownTimeout, 10*time.Second)
	c.HeaderTimeout = cmp.Or(c.HeaderTimeout, 10*time.Second)
	c.BodyTimeout = cmp.Or(c.BodyTimeout, 30*time.Second)
	c.KeyUses = cmp.Or(c.KeyUses, time.Minute)
	c.DetailsBytes = cmp.Or(c.DetailsBytes, 256<<20)
	c.Connections = cmp.Or(c.Connections, max(openFiles()/4*3, 16))
	c.ConnectionsPerAddress = cmp.Or(c.ConnectionsPerAddress, 1000)
	c.RateAddress = cmp.Or(c.RateAddress, 100)
	c.RateKey = cmp.Or(c.RateKey, 1000)
	c.Live.defaults()
}

// Follower keeps memory in sync with the database and reports its position. *replication.Feed implements it.
type Follower interface {
	Applied() *replication.Applied
	Covers() *replication.Applied
	Ahead(ctx context.Context) (replication.Token, error)
	Failure() string
	Wait(ctx context.Context, t replication.Token) error
	Latest(ctx context.Context, within time.Duration) error
	Settle(ctx context.Context, t replication.Token, within time.Duration) error
}

// Deps holds a Server's dependencies.
type Deps struct {
	Catalog *Catalog
	Feed    Follower
	Writer  replication.Writer
	Details replication.Details
	// Stores reads all stores in order, for lists. If nil, lists are built from memory and Details.
	Stores Lister
	// Rollups reads the history of stores, for stats and forecasts. If nil, there is no history.
	Rollups Rollups
	// Elsewhere says where live clients go when this node stops. If nil, they go to the regions of View, if set.
	Elsewhere Elsewhere
	// View returns the state of all regions. It must not block. If nil, there is no other node.
	View func() *regions.View
	// GeoIP locates an address. If nil, no address is located.
	GeoIP func(netip.Addr) (geo.Point, bool)
	// Streets is the street map of the pages. If nil, they show only coasts, borders and cities.
	Streets *Streets
	// Notes are shown by /readyz beside its checks, by name. The functions must not block.
	Notes map[string]func() string
	// Operator runs operators' commands. If nil, there is no control plane and no other region.
	Operator Operator
	// Rates shares rate limit counts with the region's other nodes. If nil, each node counts alone.
	Rates Sharer
	// TLS configures TLS on the public port. If nil, the port serves plain HTTP.
	TLS *tls.Config
	// Prepared reports whether the setup of a first start, such as the admin key, is done. Until then the node counts
	// as starting. If nil, the node is prepared.
	Prepared func() bool
	// Checks are extra readiness checks, by name. They must not block.
	Checks map[string]func() error
	Log    *slog.Logger
	// Audit gets an event for each change that an administrator requests, and for each refusal. If nil, there is no
	// audit log.
	Audit *slog.Logger
	// Metrics is the registry for the server's metrics. /metrics serves it.
	Metrics *prometheus.Registry
	// Tracing traces requests to the public port. If nil, tracing is off.
	Tracing trace.TracerProvider
	Now     func() time.Time // nil: time.Now
}

// Server is the HTTP node: a public handler and an admin handler over one catalog.
type Server struct {
	cfg      Config
	catalog  *Catalog
	feed     Follower
	writer   replication.Writer
	reports  atomic.Int64 // queue reports in flight
	store    replication.Details
	lister   Lister // may be nil
	details  *detailsCache
	rollups  Rollups
	more     map[string]func() error // extra readiness checks
	prepared func() bool             // may be nil
	scores   *insight.Scores
	sums     sums
	log      *slog.Logger
	now      func() time.Time
	metrics  *metrics
	live     *liveHub
	conns    *connections
	limiter  *limiter
	uses     keyUses
	tls      *tls.Config
	auditLog *slog.Logger
	// steering sends clients to other regions.
	steering *steering
	notes    map[string]func() string

	operator Operator
	listener string // address of the public port; Run sets it before it serves

	regionHeader []string
	tracing      bool
	public       http.Handler
	admin        *echo.Echo
	stopping     chan struct{}
	longSearches chan struct{} // semaphore for long searches
}

// New makes a Server. It starts nothing; see Run.
func New(cfg Config, deps Deps) (*Server, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.defaults()
	s := &Server{
		cfg: cfg, catalog: deps.Catalog, feed: deps.Feed, writer: deps.Writer, store: deps.Details, lister: deps.Stores,
		rollups: cmp.Or[Rollups](deps.Rollups, noPast{}), more: deps.Checks, prepared: deps.Prepared, now: deps.Now,
		log: cmp.Or(deps.Log, slog.New(slog.DiscardHandler)), scores: new(insight.Scores),
		regionHeader: []string{cfg.Region}, stopping: make(chan struct{}),
		longSearches: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2)),
	}
	if s.now == nil {
		s.now = time.Now
	}
	s.operator = cmp.Or[Operator](deps.Operator, alone{regions.ID(cfg.Region), s.now})
	registry := cmp.Or(deps.Metrics, prometheus.NewRegistry())
	s.metrics = newMetrics(registry, s.catalog)
	registry.MustRegister(accuracyMetrics{s.scores, s.now})
	s.details = newDetailsCache(s.catalog, deps.Details, cfg.DetailsBytes, registry)
	s.steering, s.notes = newSteering(s, &deps, registry), deps.Notes
	var err error
	if s.steering.signs, err = newRelaySigns(cfg.RelayKeys, s.now); err != nil {
		return nil, err
	}
	if deps.Elsewhere == nil && deps.View != nil {
		deps.Elsewhere = s.steering
	}
	s.conns, s.tls, s.auditLog = newConnections(&s.cfg, s.steering.trusts, registry), deps.TLS, deps.Audit
	s.limiter = newLimiter(&s.cfg, deps.Rates, s.now, registry)
	s.live = newLiveHub(s, deps.Elsewhere, registry)

	e := s.newEcho(crossOrigin, s.limitRate, s.steer)
	routes := append(s.publicRoutes(), s.regionRoutes()...)
	routes = append(routes, s.tillKeyRoutes()...)
	routes = append(routes, s.tillRoutes()...)
	routes = append(routes, s.manageRoutes()...)
	s.register(e, routes)
	if !cfg.NoPublicAdmin {
		admin := s.adminRoutes(s.require(shortline.ScopeAdmin))
		s.register(e, admin)
		routes = append(routes, admin...)
	}
	s.register(e, s.documentRoutes(routes))
	pages, err := s.consoleRoutes()
	if err != nil {
		return nil, err
	}
	s.register(e, pages)
	streets, err := streetRoutes(deps.Streets)
	if err != nil {
		return nil, err
	}
	s.register(e, streets)
	compress, err := gzhttp.NewWrapper(gzhttp.MinSize(1024), gzhttp.SuffixETag("-gzip"))
	if err != nil {
		return nil, fmt.Errorf("set up compression: %w", err)
	}
	s.tracing = deps.Tracing != nil
	traced := s.tracedEdge(e, deps.Tracing)
	compressed := compress(traced)
	s.public = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// Programs usually ask for no compression, so they skip the wrapper. Live updates always skip it, because they
		// are small and must go out at once.
		switch {
		case strings.HasPrefix(r.URL.Path, "/v1/live"):
			e.ServeHTTP(w, r)
		case len(r.Header["Accept-Encoding"]) == 0, strings.HasPrefix(r.URL.Path, "/streets/"): // precompressed
			traced.ServeHTTP(w, r)
		default:
			compressed.ServeHTTP(w, r)
		}
	})
	s.admin = s.newEcho()
	s.adminPort(s.admin, registry)
	return s, nil
}

// newEcho makes a router with the middleware that every answer passes through.
func (s *Server) newEcho(more ...echo.MiddlewareFunc) *echo.Echo {
	e := echo.New()
	e.HideBanner, e.HidePort = true, true
	e.IPExtractor = func(r *http.Request) string {
		addr, _ := s.steering.client(r)
		return addr.String()
	}
	// The chain is built once. echo would build it again for every request.
	chain := func(c echo.Context) error { return c.Handler()(c) }
	for _, wrap := range slices.Backward(more) {
		chain = wrap(chain)
	}
	chain = s.observe(s.secure(chain))
	e.Use(func(echo.HandlerFunc) echo.HandlerFunc { return chain })
	e.HTTPErrorHandler = func(err error, c echo.Context) {
		if !c.Response().Committed {
			_ = writeProblem(c.Response(), c.Request(), asAPIError(err))
		}
	}
	return e
}

// route is one API endpoint with its OpenAPI description.
type route struct {
	method, path string // path in echo's syntax: /v1/stores/:id
	handler      echo.HandlerFunc
	doc          operation
}

func (s *Server) register(e *echo.Echo, routes []route) {
	for _, r := range routes {
		e.Add(r.method, r.path, r.handler)
		if r.method == http.MethodGet {
			e.HEAD(r.path, r.handler)
		}
	}
}

// Handler returns the handler of the public port.
func (s *Server) Handler() http.Handler { return s.public }

// Run serves both ports until ctx ends. Then it asks live clients to go elsewhere, lets requests in flight finish, and
// returns nil. It closes the listeners. An admin listener on a loopback address grants the admin scope to anyone who
// reaches it.
func (s *Server) Run(ctx context.Context, public, admin net.Listener) error {
	s.listener = public.Addr().String()
	servers := []*http.Server{s.httpServer(s.public), s.httpServer(s.adminGuard(admin.Addr()))}
	servers[0].ConnState = s.conns.changed
	listeners := []net.Listener{boundedListener{lazyListener{public}, s.conns}, lazyListener{admin}}
	if s.tls != nil {
		listeners[0] = tls.NewListener(listeners[0], s.tls)
	}
	group, ctx := errgroup.WithContext(ctx)
	for i, l := range listeners {
		group.Go(func() error {
			if err := servers[i].Serve(l); !errors.Is(err, http.ErrServerClosed) {
				return fmt.Errorf("serve %s: %w", l.Addr(), err)
			}
			return nil
		})
	}
	group.Go(func() error { return every(ctx, scoreEvery, s.scoreOne) })
	group.Go(func() error { return s.limiter.run(ctx) })
	group.Go(func() error { return s.uses.run(ctx, s.cfg.KeyUses, s.writer, s.log) })
	group.Go(func() error { return s.learnHabits(ctx) })
	living, stopLive := context.WithCancel(context.WithoutCancel(ctx))
	group.Go(func() error { return s.live.Run(living) })
	group.Go(func() error {
		defer stopLive()
		<-ctx.Done()
		close(s.stopping)
		if err := s.live.drain(living); err != nil { // other requests are still served meanwhile
			s.log.Warn("live connections were cut off", "err", err)
		}
		stop, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.cfg.ShutdownTimeout)
		defer cancel()
		for _, server := range servers {
			if err := server.Shutdown(stop); err != nil {
				s.log.Warn("some requests did not finish in time and were cut off", "err", err)
				_ = server.Close()
			}
		}
		return nil
	})
	return group.Wait()
}

// every calls do at that interval until ctx ends.
func every(ctx context.Context, interval time.Duration, do func(context.Context)) error {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
			do(ctx)
		}
	}
}

// httpServer sets header limits and timeouts, so that a slow or silent client holds only a connection.
func (s *Server) httpServer(h http.Handler) *http.Server {
	return &http.Server{
		Handler:           h,
		ReadHeaderTimeout: s.cfg.HeaderTimeout,
		ReadTimeout:       s.cfg.BodyTimeout, // imports extend it while rows arrive
		WriteTimeout:      60 * time.Second,
		IdleTimeout:       2 * time.Minute,
		MaxHeaderBytes:    16 << 10,
		HTTP2: &http.HTTP2Config{MaxConcurrentStreams: 100, MaxReceiveBufferPerConnection: 1 << 20,
			MaxReceiveBufferPerStream: 256 << 10, SendPingTimeout: time.Minute},
		ErrorLog: slog.NewLogLogger(s.log.Handler(), slog.LevelDebug),
	}
}

// state returns the state in service, or a not-ready error if there is none yet.
func (s *Server) state() (*state, error) {
	if st := s.catalog.current.Load(); st != nil {
		return st, nil
	}
	return nil, &apiError{
		kind: kindNotReady, detail: "this node is still loading its first snapshot", retryAfter: time.Second,
	}
}

// mediaType is the Content-Type of a request without its parameters, in lower case.
func mediaType(r *http.Request) string {
	kind, _, _ := strings.Cut(r.Header.Get("Content-Type"), ";")
	return strings.ToLower(strings.TrimSpace(kind))
}
