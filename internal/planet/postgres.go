package planet

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/shortline/shortline/internal/launch"
)

// Roles that every Postgres has.
const (
	// Superuser logs in through the unix socket only, which only this user (and root) can reach.
	Superuser = "postgres"
	// ReplicationRole may replicate, and nothing else.
	ReplicationRole = "replicator"
)

// PostgresConfig sets up a Postgres. The zero value works.
type PostgresConfig struct {
	// Name prefixes each line of output and appears in the process list. The default is "postgres". A standby uses its
	// own name.
	Name string
	// Dir is made by StartPostgres, or must be empty, and is removed by Stop ("": a temporary folder).
	Dir string
	// NoFsync speeds up commits. They may then be lost if the machine crashes.
	NoFsync bool
	// Settings go to postgresql.conf and override the package's defaults. ALTER SYSTEM overrides both. Port, addresses
	// and sockets cannot be set.
	Settings map[string]string
	// Roles are created with LOGIN and Password, and no other rights. A standby has its primary's roles.
	Roles []string
	// Init is called once at creation, connected as the superuser to the database postgres. Standbys do not call it.
	Init func(ctx context.Context, conn *pgx.Conn) error
	// Password is the TCP password of all roles ("": a random one). A standby has its primary's password.
	Password string
	// Output gets every line that the server prints, prefixed, in one Write per line. Nil discards them. It must be
	// safe for concurrent use if several servers share it.
	Output io.Writer
	// Timeout bounds a start, even if the context allows longer. The default is 1 minute.
	Timeout time.Duration
}

// Postgres is a PostgreSQL server on loopback. It is safe for concurrent use.
//
// Restart starts it again after StopFast or Kill. Stop is final.
type Postgres struct {
	server
	cfg      PostgresConfig
	tools    launch.Postgres
	dir      string
	sockets  string
	port     int
	password string
	cleaned  sync.Once
}

// StartPostgres makes a database cluster (UTF8, collation C) and starts it. It returns when the server takes SQL.
func StartPostgres(ctx context.Context, cfg PostgresConfig) (_ *Postgres, err error) {
	cfg.Name = cmp.Or(cfg.Name, "postgres")
	p, err := newPostgres(cfg, cmp.Or(cfg.Password, rand.Text()))
	if err != nil {
		return nil, fmt.Errorf("start PostgreSQL %s: %w", cfg.Name, err)
	}
	ctx, cancel := within(ctx, p.cfg.Timeout)
	defer cancel()
	err = p.initdb(ctx)
	if err == nil {
		err = p.first(ctx)
	}
	if err == nil {
		err = p.populate(ctx)
	}
	if err != nil {
		p.abandon()
		return nil, fmt.Errorf("start PostgreSQL %s: %w", cfg.Name, err)
	}
	return p, nil
}

// Standby creates a streaming standby of p, with name as its application_name. It creates the replication slot
// SlotName(name) on p if needed, and the slot outlives the standby. It returns when the standby accepts queries, which
// may be before it streams (see WaitStreaming). Several standbys may be created at once.
func (p *Postgres) Standby(ctx context.Context, name string, cfg PostgresConfig) (_ *Postgres, err error) {
	cfg.Name = name
	s, err := newPostgres(cfg, p.password)
	if err != nil {
		return nil, fmt.Errorf("start PostgreSQL standby %s: %w", name, err)
	}
	ctx, cancel := within(ctx, s.cfg.Timeout)
	defer cancel()
	err = p.CreateSlot(ctx, name)
	if err == nil {
		err = s.backup(ctx, p)
	}
	if err == nil {
		err = s.first(ctx)
	}
	if err != nil {
		s.abandon()
		return nil, fmt.Errorf("start PostgreSQL standby %s: %w", name, err)
	}
	return s, nil
}

// newPostgres finds the programs and makes the folders and the guard. It starts no server.
func newPostgres(cfg PostgresConfig, password string) (_ *Postgres, err error) {
	if err := checkName(cfg.Name); err != nil {
		return nil, err
	}
	cfg.Timeout = cmp.Or(cfg.Timeout, defaultTimeout)
	p := &Postgres{cfg: cfg, password: password}
	p.name, p.death, p.out = cfg.Name, syscall.SIGQUIT, newOutput(cfg.Name, cfg.Output)
	if p.tools, err = launch.FindPostgres(""); err != nil {
		return nil, err
	}
	if p.dir, err = makeFolder(cfg.Dir); err != nil {
		return nil, err
	}
	if p.sockets, err = makeSocketFolder(); err != nil {
		p.removeFolders()
		return nil, err
	}
	if err := errors.Join(p.tools.Own(p.dir), p.tools.Own(p.sockets), p.tools.Reaches(p.dir),
		p.tools.Reaches(p.sockets)); err != nil {
		p.removeFolders()
		return nil, err
	}
	if p.guard, err = startGuard(p.sockets, p.dir); err != nil {
		p.removeFolders()
		return nil, err
	}
	return p, nil
}

// makeSocketFolder makes a folder whose path is short enough for a socket in it: the limit is 103 bytes on some
// systems.
func makeSocketFolder() (string, error) {
	base := os.TempDir()
	if len(base) > 70 {
		base = "/tmp"
	}
	return os.MkdirTemp(base, "shortline-pg-")
}

// first starts the server for the first time, on a port that it finds.
func (p *Postgres) first(ctx context.Context) error {
	return p.onPorts(home, 1, func() error {
		p.port = p.kept[0].port
		return p.start(ctx)
	})
}

// start starts the server on its port and returns when it accepts SQL. The settings that identify it go on the command
// line, so that base backups and rewinds cannot replace them with another server's.
func (p *Postgres) start(ctx context.Context) error {
	cmd := p.tools.Command("postgres", "-D", p.Data(),
		"-c", "port="+strconv.Itoa(p.port),
		"-c", "listen_addresses="+loopback,
		"-c", "unix_socket_directories="+p.sockets,
		"-c", "unix_socket_permissions=0700",
		"-c", "cluster_name="+p.name)
	proc, err := p.launch(cmd)
	if err != nil {
		return err
	}
	if err := await(ctx, proc.Exited, func(ctx context.Context) error { return p.accepts(ctx, proc.PID) }); err != nil {
		return fmt.Errorf("wait until %s takes SQL: %w%s", p.name, err, p.out.last())
	}
	return nil
}

// accepts probes the server with SQL, but only once its lock file says that it is ready. Each earlier attempt would add
// a line to the server's log.
func (p *Postgres) accepts(ctx context.Context, pid int) error {
	lock, err := launch.LockFile(p.Data())
	if err != nil {
		return err
	}
	if len(lock) < 8 || lock[0] != strconv.Itoa(pid) || lock[7] != "ready" && lock[7] != "standby" {
		return errors.New("it is starting")
	}
	return p.Probe(ctx)
}

// Probe returns nil if the server answers a query on a fresh connection within a second, and before ctx ends.
func (p *Postgres) Probe(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return p.Exec(ctx, Superuser, "SELECT 1")
}

// Addr is the server's TCP address. It stays the same over a restart.
func (p *Postgres) Addr() string { return address(p.port) }

// Data is the server's data folder.
func (p *Postgres) Data() string { return filepath.Join(p.dir, "data") }

// Password returns the TCP password of all roles.
func (p *Postgres) Password() string { return p.password }

// DSN is how to connect as a role to a database: through the unix socket for the superuser, else over TCP.
func (p *Postgres) DSN(role, database string) string {
	if role == Superuser {
		q := url.Values{"host": {p.sockets}, "port": {strconv.Itoa(p.port)}}
		return (&url.URL{Scheme: "postgres", User: url.User(role), Path: "/" + database, RawQuery: q.Encode()}).String()
	}
	return dsn(p.Addr(), role, p.password, database)
}

func dsn(addr, role, password, database string) string {
	u := url.URL{Scheme: "postgres", User: url.UserPassword(role, password), Host: addr, Path: "/" + database,
		RawQuery: "sslmode=disable"}
	return u.String()
}

// Conninfo is the primary_conninfo of a standby called name that follows p at its own address, or at via if that is
// set.
func (p *Postgres) Conninfo(name, via string) (string, error) {
	host, port, err := net.SplitHostPort(cmp.Or(via, p.Addr()))
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("host=%s port=%s user=%s password=%s application_name=%s sslmode=disable connect_timeout=2",
		launch.QuoteConninfo(host), port, ReplicationRole, launch.QuoteConninfo(p.password), name), nil
}

// Connect connects as DSN says. The caller closes the connection.
func (p *Postgres) Connect(ctx context.Context, role, database string) (*pgx.Conn, error) {
	return pgx.Connect(ctx, p.DSN(role, database))
}

// Exec runs SQL as the superuser on a fresh connection. Without arguments it may be several statements, which are one
// transaction unless they say otherwise.
func (p *Postgres) Exec(ctx context.Context, database, sql string, args ...any) error {
	conn, err := p.Connect(ctx, Superuser, database)
	if err != nil {
		return err
	}
	defer hangUp(conn)
	if len(args) == 0 {
		_, err = conn.PgConn().Exec(ctx, sql).ReadAll()
	} else {
		_, err = conn.Exec(ctx, sql, args...)
	}
	return err
}

// hangUp closes a connection whose server may be frozen.
func hangUp(conn *pgx.Conn) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = conn.Close(ctx)
}

// CreateSlot creates a standby's physical replication slot if it does not exist. The slot reserves WAL at once.
func (p *Postgres) CreateSlot(ctx context.Context, name string) error {
	err := p.Exec(ctx, Superuser, `SELECT pg_create_physical_replication_slot($1, true)
		WHERE NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = $1)`, SlotName(name))
	if err != nil {
		return fmt.Errorf("make the replication slot for %s on %s: %w", name, p.name, err)
	}
	return nil
}

// SlotName returns the slot name for a standby. It replaces dashes, which slots do not allow, with underscores.
func SlotName(name string) string { return strings.ReplaceAll(name, "-", "_") }

// WaitStreaming blocks until standbys of these names stream from p, or ctx ends.
func (p *Postgres) WaitStreaming(ctx context.Context, names ...string) error {
	err := await(ctx, p.Exited(), func(ctx context.Context) error {
		var missing []string
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		conn, err := p.Connect(ctx, Superuser, Superuser)
		if err != nil {
			return err
		}
		defer hangUp(conn)
		err = conn.QueryRow(ctx, `SELECT coalesce(array_agg(name), '{}') FROM unnest($1::text[]) AS name
			WHERE NOT EXISTS (SELECT FROM pg_stat_replication WHERE application_name = name AND state = 'streaming')`,
			names).Scan(&missing)
		if err == nil && len(missing) > 0 {
			err = fmt.Errorf("%s does not stream", strings.Join(missing, ", "))
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("wait for the standbys of %s: %w", p.name, err)
	}
	return nil
}

// Restart stops the server if it runs, fast, and starts it on the same port. It returns when the server takes SQL.
func (p *Postgres) Restart(ctx context.Context) error {
	ctx, cancel := within(ctx, p.cfg.Timeout)
	defer cancel()
	if err := p.StopFast(); err != nil {
		return err
	}
	return p.start(ctx)
}

// StopFast shuts the server down: transactions are rolled back, standbys get all WAL, a checkpoint is written.
func (p *Postgres) StopFast() error { return p.end(syscall.SIGINT, 30*time.Second) }

// Kill ends the server and all its processes with SIGKILL, as a crash of its machine would, and waits until they are
// gone. It does nothing to a server that does not run.
func (p *Postgres) Kill() {
	ran := p.Running()
	p.server.Kill()
	if !ran {
		return
	}
	// System V shared memory outlives its processes. The segment is small, but the number of segments is limited.
	if lock, err := launch.LockFile(p.Data()); err == nil && len(lock) > 6 {
		if ids := strings.Fields(lock[6]); len(ids) == 2 {
			_ = exec.Command("ipcrm", "-m", ids[1]).Run()
		}
	}
}

// Stop shuts the server down fast and removes its folders. Nothing can be done with it afterwards.
// It may be called again.
func (p *Postgres) Stop() error {
	err := p.StopFast()
	return errors.Join(err, p.cleanUp())
}

// abandon is Stop for a server that has not come up.
func (p *Postgres) abandon() {
	p.Kill()
	_ = p.cleanUp()
}

func (p *Postgres) cleanUp() error {
	var err error
	p.cleaned.Do(func() {
		err = p.removeFolders()
		releaseAll(p.kept)
		p.guard.dismiss()
	})
	return err
}

func (p *Postgres) removeFolders() error {
	return errors.Join(os.RemoveAll(p.dir), os.RemoveAll(p.sockets))
}
