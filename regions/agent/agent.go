// Package agent looks after one region's PostgreSQL: it starts it, keeps the role that it was commanded to have, starts it
// again after a crash, makes it a standby again after a failover, and saves what only it had before that.
//
// It promises that a command older than one that it has seen is refused, also after a restart; that a server which was
// primary does not take writes when it is started until somebody who knows says that it still is; and that nothing which
// only this server had is thrown away before it was written to a file. It knows PostgreSQL and what a controller may ask
// (regions.Database), and nothing of raft, gossip or the HTTP node. What it needs to know of Shortline's tables is the
// epoch of the control row and, for the export, the change feed.
package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/shortline/shortline/internal/gauge"
	"github.com/shortline/shortline/internal/launch"
	"github.com/shortline/shortline/regions"
)

// Config sets up an Agent. Region, Dir, Listen and Password are required; for all else zero works.
type Config struct {
	Region regions.ID
	// Dir is the agent's own folder: what it remembers, the server's log, lost writes. It is made where it is missing.
	Dir string
	// Data is the server's data folder (Dir/data). Its parent folder must have room for a second copy while the server is
	// built anew.
	Data string
	// Bin is the folder of PostgreSQL's programs ("": those that fit the data folder; for a new one the newest).
	Bin string
	// Listen is the address, host:port, at which the server takes connections.
	Listen string
	// Peers are the addresses at which this region reaches the other regions' servers.
	Peers map[regions.ID]string
	// Password is that of RoleReplicator, the same in all regions. SSLMode is that of connections to peers (prefer).
	Password, SSLMode string
	// PasswordFile, where it is named, has the password instead, in one line, and is read again when it changes.
	PasswordFile string
	// Database is the name of Shortline's (shortline).
	Database string
	// Settings go to shortline.conf and win over those that the agent chooses; ALTER SYSTEM wins over both.
	Settings map[string]string
	// Init says what to do with an empty data folder.
	Init Init
	// Bound ends the server when this process dies, however it does (Linux only). Without it the server goes on, and the next
	// agent takes it over.
	Bound bool
	// StopTimeout bounds a planned stop; then the server is stopped at once, and recovers when it starts (30 s).
	StopTimeout time.Duration
	// BeginEpoch writes an epoch into the control row of the database of the connection, which is a primary. fork is the log position where
	// the history forked, 0 where it did not. nil: there is no control row.
	BeginEpoch func(ctx context.Context, conn *pgx.Conn, epoch, fork uint64) error
	// Readers is the application_name of sessions that never write, which a fence leaves as they are; "": there are none.
	Readers string
	// Alone says that there is no other region and no control plane: a primary is one. Else it waits for a command to serve writes after a
	// start.
	Alone bool
	// Output gets the lines of the server's log (nil: they stay in Dir/postgres.log).
	Output func(line string)

	Log        *slog.Logger
	Registerer prometheus.Registerer

	// reached is called by a rejoin at each of its steps, so that tests can make something happen there (nil in service).
	reached func(step string)
}

// Init is what is to become of an empty data folder. The zero value makes that an error.
type Init struct {
	// Primary makes a new database. SQL is run in it as the superuser, once. SQLErr is why there is none: nothing is made then.
	Primary bool
	SQL     string
	SQLErr  error
	// From makes a copy of another region's: of whoever is primary, which need not be this one any more.
	From regions.ID
}

// Roles in the database that the agent uses; see grants.sql.
const (
	superuser      = "postgres"
	RoleAgent      = "shortline_agent"
	RoleReplicator = "shortline_replicator"
)

// Validate reports every fault at once.
func (c *Config) Validate() error {
	var faults []error
	if _, err := regions.ParseID(string(c.Region)); err != nil {
		faults = append(faults, err)
	}
	if c.Dir == "" {
		faults = append(faults, errors.New("the agent's folder is not named"))
	}
	if _, _, err := net.SplitHostPort(c.Listen); err != nil {
		faults = append(faults, fmt.Errorf("the server's address %q is not one such as 10.0.0.5:5432", c.Listen))
	}
	if c.Password == "" && c.PasswordFile == "" {
		faults = append(faults, errors.New("the password of replication is missing"))
	}
	for _, id := range slices.Sorted(maps.Keys(c.Peers)) {
		if _, _, err := net.SplitHostPort(c.Peers[id]); err != nil {
			faults = append(faults, fmt.Errorf("the address %q of %s is not one such as 10.0.0.5:5432",
				c.Peers[id], id))
		}
		if id == c.Region {
			faults = append(faults, fmt.Errorf("%s is this region and cannot be its own peer", id))
		}
	}
	if c.Init.Primary && c.Init.From != "" {
		faults = append(faults, errors.New("an empty data folder becomes a new primary or a copy, not both"))
	}
	if c.Init.From != "" && len(c.Peers) == 0 { // the region itself may have been removed since
		faults = append(faults,
			fmt.Errorf("the data folder is to be a copy of %s, and no other region's address is given", c.Init.From))
	}
	return errors.Join(faults...)
}

func (c *Config) defaults() {
	c.Data = cmp.Or(c.Data, filepath.Join(c.Dir, "data"))
	c.SSLMode, c.Database = cmp.Or(c.SSLMode, "prefer"), cmp.Or(c.Database, "shortline")
	c.StopTimeout = cmp.Or(c.StopTimeout, 30*time.Second)
	if c.reached == nil {
		c.reached = func(string) {}
	}
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	c.Log = c.Log.With("region", c.Region)
}

// Agent looks after one server. Its methods are those of regions.Database and may be called from several goroutines; one
// command is carried out at a time. They fail while Run is not running.
type Agent struct {
	cfg     Config
	tools   tools
	metrics *metrics

	// busy is held by whoever changes the server or what is remembered of it. It is taken until Run has prepared.
	busy   chan struct{}
	memory atomic.Pointer[memory] // nil until Run has prepared
	server atomic.Pointer[process]
	trouble
	// folders are those that need room, the data folder first; cfg.Data may be another one for a while.
	folders []string
	cache   statusCache
	kept    atomic.Pointer[session] // between commands, or nil
	leads   atomic.Pointer[process] // the server that was seen as a primary last
	// outdated is the server that is to be restarted, or was last.
	outdated atomic.Pointer[process]

	jobs chan *job
	job  atomic.Pointer[job] // the rejoin under way, or nil; only it may touch the server then
	// restartAt and backoff are when a server that has ended is started again, guarded by busy.
	restartAt time.Time
	backoff   time.Duration
	sweptAt   time.Time  // guarded by busy: slots
	detached  *process   // guarded by busy: the server that was detached and has not been attached since
	attached  attachment // guarded by busy: the last, unless it was detached since
	fresh     bool       // guarded by busy: the database was made just now, and nobody else can have become primary
	weighedAt time.Time  // guarded by busy: see outgrown

	tasks sync.WaitGroup // joins the waiters of processes
}

// trouble is what went wrong last, for people.
type trouble struct {
	mu   sync.Mutex
	text string // guarded by mu
}

func (t *trouble) set(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.text = ""
	if err != nil {
		t.text = err.Error()
	}
}

func (t *trouble) get() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.text
}

// New makes an Agent; it starts nothing. The error names every fault of the configuration, or what this machine lacks.
func New(cfg Config) (*Agent, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.defaults()
	programs, err := launch.FindPostgres(cfg.Bin)
	if err != nil {
		return nil, fmt.Errorf("%w, or name its folder", err)
	}
	a := &Agent{cfg: cfg, tools: tools{programs}, folders: []string{cfg.Data, cfg.Dir}, busy: make(chan struct{}, 1),
		jobs: make(chan *job, 1)}
	a.busy <- struct{}{}
	a.metrics = newMetrics(cfg.Registerer)
	if cfg.Registerer != nil {
		cfg.Registerer.MustRegister(gauge.New(a.tellArchiving, descArchived, descFailures, descBackup))
	}
	return a, nil
}

// lock waits until no other command is being carried out. The caller unlocks.
func (a *Agent) lock(ctx context.Context) error {
	select {
	case a.busy <- struct{}{}:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("wait for another command: %w", context.Cause(ctx))
	}
}

func (a *Agent) unlock() { <-a.busy }

// poll calls ready until it says so, fails or ctx ends; then the error has what it waited for.
func poll(ctx context.Context, what string, every time.Duration, ready func(context.Context) (bool, error)) error {
	for {
		ok, err := ready(ctx)
		if err != nil && ctx.Err() == nil {
			return fmt.Errorf("wait until %s: %w", what, err)
		}
		if ok && err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("wait until %s: %w", what, context.Cause(ctx))
		case <-time.After(every):
		}
	}
}
