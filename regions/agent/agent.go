// Package agent runs one region's PostgreSQL. It starts the server, keeps it in its commanded role, and restarts it
// after a crash. After a failover it saves the writes that only this server has, and then makes it a standby.
//
// It promises:
//
//   - A command older than one that it has seen is refused, also after a restart.
//   - A former primary takes no writes after a start until its role is confirmed.
//   - Writes that only this server has are saved to a file before they are discarded.
//
// It knows PostgreSQL and the controller's commands (regions.Database). It knows nothing of raft, gossip or the HTTP
// node. Of Shortline's tables it needs the control row's epoch and, for the export, the change feed.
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

// Config sets up an Agent. Region, Dir, Listen and Password are required. The zero value works for all other fields.
type Config struct {
	Region regions.ID
	// Dir is the agent's own folder, for its saved state, the server's log and lost writes. It is created if it is
	// missing.
	Dir string
	// Data is the server's data folder (Dir/data). Its parent must have room for a second copy during a rebuild.
	Data string
	// Bin is the folder of PostgreSQL's programs. "" picks the version of the data folder, or the newest for a new
	// folder.
	Bin string
	// Listen is the address, host:port, at which the server takes connections.
	Listen string
	// Peers are the addresses at which this region reaches the other regions' servers.
	Peers map[regions.ID]string
	// Password is RoleReplicator's password, the same in all regions. SSLMode applies to connections to peers (prefer).
	Password, SSLMode string
	// PasswordFile, if set, holds the password instead, on one line. It is reread when it changes.
	PasswordFile string
	// Database is the name of Shortline's database (shortline).
	Database string
	// Settings go to shortline.conf and override the agent's defaults. ALTER SYSTEM overrides both.
	Settings map[string]string
	// Init says what to do with an empty data folder.
	Init Init
	// Bound ends the server when this process dies for any reason (Linux only). Otherwise the server keeps running, and
	// the next agent adopts it.
	Bound bool
	// StopTimeout bounds a planned stop (30 s). After that the server is stopped immediately, and recovers at its next
	// start.
	StopTimeout time.Duration
	// BeginEpoch writes an epoch into the control row, over a connection to the primary. fork is the WAL position where
	// the history forked, or 0. BeginEpoch is nil if there is no control row.
	BeginEpoch func(ctx context.Context, conn *pgx.Conn, epoch, fork uint64) error
	// Readers is the application_name of sessions that never write. A fence leaves them alone. "" means that there are
	// none.
	Readers string
	// Alone means that there is no other region and no control plane, so a primary confirms itself. Otherwise it takes
	// writes after a start only when commanded to.
	Alone bool
	// Output gets the lines of the server's log (nil: they stay in Dir/postgres.log).
	Output func(line string)

	Log        *slog.Logger
	Registerer prometheus.Registerer

	// reached is called at each step of a rejoin, so that tests can inject faults. It is nil in production.
	reached func(step string)
}

// Init says what to do with an empty data folder. With the zero value, an empty folder is an error.
type Init struct {
	// Primary creates a new database. SQL is run in it once, as the superuser. SQLErr says why the SQL is missing, and
	// prevents the creation.
	Primary bool
	SQL     string
	SQLErr  error
	// From copies another region's database. The source is the current primary, which may no longer be the named
	// region.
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
	if c.Init.From != "" && len(c.Peers) == 0 { // the named region itself may have been removed since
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

// Agent runs one server and implements regions.Database. Its methods are safe for concurrent use, and commands run one
// at a time. They fail while Run is not running.
type Agent struct {
	cfg     Config
	tools   tools
	metrics *metrics

	// busy must be held to change the server or the saved state. It is held from New until Run has prepared.
	busy   chan struct{}
	memory atomic.Pointer[memory] // nil until Run has prepared
	server atomic.Pointer[process]
	trouble
	// folders are checked for free space, the data folder first. cfg.Data may point elsewhere for a while.
	folders []string
	cache   statusCache
	kept    atomic.Pointer[session] // between commands, or nil
	leads   atomic.Pointer[process] // the server that was last seen as a primary
	// outdated is the server that is due for a restart, or was restarted last.
	outdated atomic.Pointer[process]

	jobs chan *job
	job  atomic.Pointer[job] // the running rejoin, or nil; only it may touch the server
	// restartAt and backoff say when to restart a server that has exited. Both are guarded by busy.
	restartAt time.Time
	backoff   time.Duration
	sweptAt   time.Time  // guarded by busy: the last sweep of slots
	detached  *process   // guarded by busy: the server that was detached and has not been attached since
	attached  attachment // guarded by busy: the last attachment, unless detached since
	fresh     bool       // guarded by busy: the database was just created, so no other can be primary
	weighedAt time.Time  // guarded by busy: see outgrown

	tasks sync.WaitGroup // the goroutines that wait for processes
}

// trouble is the last error, for operators.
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

// poll calls ready until it returns true, it fails, or ctx ends. The error says what poll waited for.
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
