package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/shortline/shortline/internal/node"
	"github.com/shortline/shortline/internal/peer"
	"github.com/shortline/shortline/regions"
	"github.com/shortline/shortline/regions/agent"
	"github.com/shortline/shortline/replication/postgres"
)

const dbHelp = `Run a region's database agent beside its PostgreSQL (15 or newer).

The agent starts the server, restarts it after a crash, and stops it cleanly on
SIGTERM. It carries out the control plane's commands, such as detach, promote
and follow. After a failover it makes the old primary a standby. It first saves
the writes that only this server has in DIR/lost, for "shortline import-lost".

An empty data folder needs one of these flags:
  --db-init            create a database, with roles for Shortline and the agent
  --db-init-from R     copy region R's database, and follow it
You can keep them after the first start: they leave existing data alone. Once
another region (--db-peer) has a database, an empty folder becomes a copy of the
current primary.

A former primary starts fenced: it takes no writes until the control plane
confirms its role. With one region and no control plane, use --db-alone.

If the agent dies, the server keeps running and the next agent adopts it. With
--db-bound the server stops too.

If a managed service, Patroni or an operator runs PostgreSQL, use --db-driver
exec. See docs/operations/exec-driver.md.

--db-dir and --db-data must survive a reboot. The disk needs room for two copies
of the database, because a rebuild keeps the old one until the new is complete.

Give secrets as environment variables, such as SHORTLINE_DB_PASSWORD: other
users can read a command line.`

// dbSettings are the flags of db.
type dbSettings struct {
	cfg               agent.Config
	region            string
	peers             map[string]string
	from, sqlFile     string
	listen, metrics   string
	clusterKeys       []string
	deployment        string
	identity          node.Identity
	log               node.Log
	driver, writerDSN string
	command           []string
}

func newDBCommand(a *app) *cobra.Command { return dbCommand(a, new(dbSettings)) }

// dbCommand is the command with its flags bound to s.
func dbCommand(a *app, s *dbSettings) *cobra.Command {
	cmd := &cobra.Command{
		Use: "db", Short: "run the agent that manages a region's PostgreSQL", Long: dbHelp,
		Args: cobra.NoArgs,
		Example: `  shortline db --region us-east --db-init \
    --postgres-listen 10.1.0.5:5432 --db-peer eu-west=10.2.0.5:5432
  shortline db --region eu-west --db-init-from us-east \
    --postgres-listen 10.2.0.5:5432 --db-peer us-east=10.1.0.5:5432`,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.db(cmd.Context(), s) },
	}
	f := cmd.Flags()
	f.StringVar(&s.region, "region", "local", "`name` of this region")
	f.StringVar(&s.cfg.Dir, "db-dir", "shortline-db",
		"`folder` for the agent's state, the server's log and lost writes")
	f.StringVar(&s.cfg.Data, "db-data", "", "PostgreSQL's data `folder` (default: data in --db-dir)")
	f.StringVar(&s.cfg.Bin, "postgres-bin", "",
		"`folder` of PostgreSQL's programs (default: the data's version, the primary's, or the newest)")
	f.StringVar(&s.cfg.Listen, "postgres-listen", "127.0.0.1:5432", "`address` of PostgreSQL")
	f.StringVar(&s.listen, "agent-listen", "127.0.0.1:8083", "`address` for the control plane's commands")
	f.StringVar(&s.metrics, "agent-metrics-listen", "", "`address` of /metrics, /livez and /readyz")
	clusterFlags(f, &s.clusterKeys, &s.identity)
	f.StringVar(&s.deployment, "deployment", "shortline", "deployment `name`, checked against --cluster-tls-cert")
	insecureFlag(f, &s.identity)
	f.StringToStringVar(&s.peers, "db-peer", nil, "`region=address` of each other PostgreSQL, as reached from here")
	f.StringVar(&s.cfg.Password, "db-password", "",
		"replication `password`, the same in all regions; prefer the environment or a file")
	f.StringVar(&s.cfg.PasswordFile, "db-password-file", "",
		"one-line `file` instead of --db-password; reloaded on change")
	f.StringVar(&s.cfg.SSLMode, "db-sslmode", "prefer", "libpq's TLS `mode` for other regions")
	f.StringVar(&s.cfg.Database, "db-name", "shortline", "database `name`")
	f.StringToStringVar(&s.cfg.Settings, "db-setting", nil, "`name=value` for PostgreSQL; repeatable")
	f.BoolVar(&s.cfg.Init.Primary, "db-init", false, "create a database if the data folder is empty")
	f.StringVar(&s.from, "db-init-from", "", "copy this `region` if the data folder is empty")
	f.StringVar(&s.sqlFile, "db-init-sql", "",
		"SQL `file` with roles and passwords, run once as superuser (default: grants.sql)")
	f.BoolVar(&s.cfg.Alone, "db-alone", false, "one region without a control plane: start the primary unfenced")
	f.BoolVar(&s.cfg.Bound, "db-bound", false, "stop the server if the agent dies (Linux)")
	f.DurationVar(&s.cfg.StopTimeout, "db-stop-timeout", 30*time.Second,
		"time for a clean stop of the server, before a forced one")
	f.StringVar(&s.driver, "db-driver", "sql", "sql runs PostgreSQL; exec calls --db-command")
	f.StringArrayVar(&s.command, "db-command", nil, "`program` of the exec driver; repeat to add arguments")
	f.StringVar(&s.writerDSN, "db-writer-dsn", "",
		"shortline_writer's `DSN` in this region, for the exec driver; prefer the environment")
	f.StringVar(&s.log.Level, "log-level", "info", "debug (a node logs every request), info, warn or error")
	f.StringVar(&s.log.Format, "log-format", "text", "text or json")
	cmd.AddCommand(newDBUpgradeCommand(a))
	return cmd
}

// complete fills in the agent's configuration and reports every fault of the settings at once.
func (s *dbSettings) complete() error {
	var faults []error
	s.cfg.Region, s.cfg.Init.From, s.cfg.Peers = regions.ID(s.region), regions.ID(s.from), map[regions.ID]string{}
	for id, addr := range s.peers {
		s.cfg.Peers[regions.ID(id)] = addr
	}
	s.cfg.Init.SQL = postgres.Grants()
	if s.sqlFile != "" {
		text, err := os.ReadFile(s.sqlFile)
		if err != nil {
			err = fmt.Errorf("--db-init-sql: %w", err)
			if _, first := os.Stat(s.cfg.Dir); first != nil {
				faults = append(faults, err)
			}
		}
		s.cfg.Init.SQL, s.cfg.Init.SQLErr = string(text), err // a file with passwords may be gone after the first start
	}
	switch {
	case s.driver == "exec" && len(s.command) == 0:
		faults = append(faults, errors.New("--db-driver exec needs --db-command"))
	case s.driver == "exec" && s.writerDSN == "":
		faults = append(faults, errors.New("--db-driver exec needs --db-writer-dsn"))
	case s.driver != "sql" && s.driver != "exec":
		faults = append(faults, fmt.Errorf("--db-driver %q is not sql or exec", s.driver))
	}
	if s.driver == "sql" {
		faults = append(faults, s.cfg.Validate())
	}
	return joinFaults(append(faults, peer.Keys(s.clusterKeys).Check(), s.identity.Validate(),
		s.identity.RefusePlain("agent-listen", s.listen), s.log.Validate())...)
}

// driver is one of the two ways to command a database.
type driver struct {
	regions.Database
	run   func(context.Context) error
	where string // for the ready line
}

// open makes the driver; it starts nothing.
func (s *dbSettings) open(stderr io.Writer, log *slog.Logger, registry *prometheus.Registry) (driver, error) {
	if s.driver == "exec" {
		db, err := agent.NewExec(agent.ExecConfig{Region: s.cfg.Region, Dir: s.cfg.Dir, Command: s.command, Log: log,
			BeginEpoch: func(ctx context.Context, epoch uint64, fork regions.LSN) error {
				_, err := postgres.BeginEpoch(ctx, s.writerDSN, postgres.EpochAt(epoch, uint64(fork)))
				return err
			}})
		return driver{db, func(ctx context.Context) error { <-ctx.Done(); return nil }, s.listen}, err
	}
	s.cfg.Log, s.cfg.Registerer, s.cfg.BeginEpoch, s.cfg.Readers = log, registry, postgres.BeginEpochOver,
		postgres.ReaderName
	s.cfg.Output = func(line string) { _, _ = fmt.Fprintln(stderr, "postgres | "+line) }
	db, err := agent.New(s.cfg)
	if err != nil {
		return driver{}, err
	}
	return driver{db, db.Run, s.cfg.Listen}, nil
}

// db runs the agent until ctx ends, and then stops the server.
func (a *app) db(ctx context.Context, s *dbSettings) error {
	if err := s.complete(); err != nil {
		return &usageError{err: err, command: "shortline db"}
	}
	log, registry, err := s.log.Open(a.stderr, a.version, s.region, s.region+"-db")
	if err != nil {
		return err
	}
	verifier, err := peer.NewVerifier(s.clusterKeys, nil)
	if err != nil {
		return err
	}
	id, err := s.identity.Load(s.deployment, s.region, log, registry)
	if err != nil {
		return err
	}
	db, err := s.open(a.stderr, log, registry)
	if err != nil {
		return err
	}
	data := ""
	if s.driver == "sql" {
		data = s.cfg.Dir
	}
	registry.MustRegister(agent.StatusCollector(db, data))
	commands, err := node.Listen("agent-listen", s.listen)
	if err != nil {
		return err
	}
	defer func() { _ = commands.Close() }()
	group, alive := errgroup.WithContext(ctx)
	if s.metrics != "" {
		l, err := node.Listen("agent-metrics-listen", s.metrics)
		if err != nil {
			return err
		}
		node.ServeUntil(alive, group, &http.Server{Handler: dbAdmin(db, registry), ReadHeaderTimeout: 5 * time.Second},
			l)
	}
	node.ServeUntil(alive, group, peer.NewServer(agent.Handler(db.Database, verifier), agent.SlowestAnswer, log),
		peer.Listen(commands, id))
	defer node.TakeHangups(log)()
	group.Go(func() error { return db.run(alive) })
	group.Go(func() error { return a.announceDB(alive, db, s, log) })
	return group.Wait()
}

// dbAdmin serves the agent's metrics and health. It is ready while the server is a primary or a standby.
func dbAdmin(db regions.Database, registry *prometheus.Registry) http.Handler {
	return node.Monitoring(registry, func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), 2*time.Second)
		defer cancel()
		s, err := db.Status(ctx)
		if err != nil || s.Role != regions.RolePrimary && s.Role != regions.RoleStandby {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		_, _ = fmt.Fprintf(w, "%s %s\n", s.Role, s.Err)
	})
}

// announceDB prints the ready line once the server answers.
func (a *app) announceDB(ctx context.Context, db driver, s *dbSettings, log *slog.Logger) error {
	for {
		status, err := db.Status(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if err == nil && (status.Role == regions.RolePrimary || status.Role == regions.RoleStandby) {
			log.Info("ready", "region", s.region, "role", status.Role, "postgres", db.where, "agent", s.listen)
			_, err := fmt.Fprintln(a.stdout, "ready "+db.where)
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(100 * time.Millisecond):
		}
	}
}
