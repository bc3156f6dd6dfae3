package planet

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/shortline/shortline/internal/durable"
	"github.com/shortline/shortline/regions"
)

// Database is a region's PostgreSQL with its agent, `shortline db`. Kill, Pause, Stop and Start act on both. KillServer
// and PauseServer act only on PostgreSQL. It is safe for concurrent use.
type Database struct {
	program // the agent; PostgreSQL is a descendant
	region  *Region
	dir     string
	addr    *reservation
	agent   *reservation
	metrics *reservation
	mounted bool // dir is a file system
}

// databaseStop is how long an agent may take to stop its server before both are killed.
const databaseStop = 40 * time.Second

func (p *Planet) newDatabase(r *Region) (*Database, error) {
	d := &Database{region: r, dir: filepath.Join(p.files, string(r.ID), "db")}
	d.command, d.limit = d.agentCommand, databaseStop
	if err := os.MkdirAll(filepath.Dir(d.dir), 0o755); err != nil {
		return nil, err
	}
	ports, err := d.prepare(p, r.ID, string(r.ID)+"-db", 3)
	if err != nil {
		return nil, err
	}
	d.addr, d.agent, d.metrics = ports[0], ports[1], ports[2]
	if err := d.SetReplicationPassword(p.password); err != nil {
		return nil, err
	}
	return d, d.mount(p.o.DatabaseBytes)
}

// mount mounts a file system of the given size on the folder. It does nothing for 0.
func (d *Database) mount(bytes int64) error {
	if bytes == 0 {
		return nil
	}
	if err := os.Mkdir(d.dir, 0o755); err != nil {
		return err
	}
	d.guard.mounted(d.dir)
	out, err := exec.Command("mount", "-t", "tmpfs", "-o", fmt.Sprintf("size=%d,mode=755", bytes), "tmpfs", d.dir).
		CombinedOutput()
	if err != nil {
		return fmt.Errorf("mount a file system on %s: %w: %s", d.dir, err, strings.TrimSpace(string(out)))
	}
	d.mounted = true
	return nil
}

func (d *Database) unmount() error {
	if !d.mounted {
		return nil
	}
	d.mounted = false
	if out, err := exec.Command("umount", "-l", d.dir).CombinedOutput(); err != nil {
		return fmt.Errorf("unmount %s: %w: %s", d.dir, err, strings.TrimSpace(string(out)))
	}
	return nil
}

// fillerFile uses up the free space of a database's file system.
const fillerFile = "filler"

// Fill keeps the database's file system full until Clear. It requires Options.DatabaseBytes.
func (d *Database) Fill() error {
	if !d.mounted {
		return errors.New("the database has no file system of its own: see Options.DatabaseBytes")
	}
	f, err := os.Create(filepath.Join(d.dir, fillerFile))
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	for block := make([]byte, 1<<20); len(block) > 0; block = block[:len(block)/2] { // to the last byte
		for err = nil; err == nil; {
			_, err = f.Write(block)
		}
		if !errors.Is(err, syscall.ENOSPC) {
			return err
		}
	}
	return nil
}

// Clear ends Fill.
func (d *Database) Clear() error { return os.Remove(filepath.Join(d.dir, fillerFile)) }

// Lost returns the files in which the agent saved data that only this server had.
func (d *Database) Lost() ([]string, error) { return filepath.Glob(filepath.Join(d.dir, "lost", "*")) }

// agentCommand returns the command that starts the agent. The agent is ready when its server answers.
func (d *Database) agentCommand() (*exec.Cmd, error) {
	args, err := d.planet.databaseArgs(d)
	if err != nil {
		return nil, err
	}
	cmd := d.planet.command(args, "SHORTLINE_DB_PASSWORD="+d.planet.password,
		"SHORTLINE_DB_PASSWORD_FILE="+d.passwordFile())
	cmd.Dir = filepath.Dir(d.dir)
	return cmd, nil
}

// passwordFile is where this region's agent reads the replication password.
func (d *Database) passwordFile() string {
	return filepath.Join(filepath.Dir(d.dir), "replication.password")
}

// SetReplicationPassword sets the replication password of this region's agent. It does not change the password that
// servers require.
func (d *Database) SetReplicationPassword(password string) error {
	return durable.WriteFile(d.passwordFile(), []byte(password+"\n"))
}

// databaseArgs is the one place that knows the flags of `shortline db`.
func (p *Planet) databaseArgs(d *Database) ([]string, error) {
	args := []string{"db", "--region", string(d.region.ID), "--db-dir", d.dir, "--db-bound",
		"--db-sslmode", "disable", // these servers have no TLS, and asking costs each connection a round trip
		"--postgres-listen", d.addr.addr(), "--agent-listen", d.agent.addr(),
		"--agent-metrics-listen", d.metrics.addr(), "--db-init-sql", p.schemaFile()}
	identity, err := p.identity(d.region.ID, d.name)
	if err != nil {
		return nil, err
	}
	args = append(args, identity...)
	if d.region.ID == p.first() {
		args = append(args, "--db-init")
	} else {
		args = append(args, "--db-init-from", string(p.first()))
	}
	all := p.Regions()
	if len(all) == 1 {
		args = append(args, "--db-alone")
	}
	for _, other := range all {
		if other == d.region {
			continue
		}
		addr, err := p.links.via(d.region.ID, other.ID, other.Postgres.addr.addr())
		if err != nil {
			return nil, err
		}
		args = append(args, "--db-peer", string(other.ID)+"="+addr)
	}
	if p.o.NoFsync {
		args = append(args, "--db-setting", "fsync=off")
	}
	return args, nil
}

// Kill ends the agent and PostgreSQL with SIGKILL, as a crash of their machine would, and waits until they are gone.
func (d *Database) Kill() {
	pid := d.ServerPID()
	d.program.Kill()
	// PostgreSQL is not our child. The process that inherits it reaps it a moment later.
	for deadline := time.Now().Add(5 * time.Second); pid != 0 && syscall.Kill(pid, 0) == nil &&
		time.Now().Before(deadline); {
		time.Sleep(time.Millisecond)
	}
}

// Addr is the server's TCP address. Like Agent, it stays the same across restarts.
func (d *Database) Addr() string { return d.addr.addr() }

// Agent is the address at which the agent takes commands.
func (d *Database) Agent() string { return d.agent.addr() }

// Admin is the base URL of the agent's metrics and readiness check.
func (d *Database) Admin() string { return "http://" + d.metrics.addr() }

// Data is the server's data folder.
func (d *Database) Data() string { return filepath.Join(d.dir, "data") }

// DSN is how to connect over TCP as one of the roles of Shortline, or as the operator, who may do everything.
func (d *Database) DSN(role, database string) string {
	return dsn(d.Addr(), role, d.planet.password, database)
}

func (d *Database) connect(ctx context.Context, database string) (*pgx.Conn, error) {
	return pgx.Connect(ctx, d.DSN(operatorRole, database))
}

// Rows runs a query as the operator and returns the rows as text. NULL is "".
func (d *Database) Rows(ctx context.Context, database, sql string) ([][]string, error) {
	conn, err := d.connect(ctx, database)
	if err != nil {
		return nil, err
	}
	defer hangUp(conn)
	return textRows(ctx, conn, sql)
}

// Hold runs SQL as the operator in a transaction that stays open. Calling release or ending ctx rolls it back.
func (d *Database) Hold(ctx context.Context, database, sql string) (release func(), err error) {
	conn, err := d.connect(ctx, database)
	if err != nil {
		return nil, err
	}
	return hold(ctx, conn, sql)
}

// ServerPID returns PostgreSQL's process id, or 0 if it is not running. The id changes when the agent restarts it after
// a crash.
func (d *Database) ServerPID() int {
	text, err := os.ReadFile(filepath.Join(d.Data(), "postmaster.pid"))
	if err != nil {
		return 0
	}
	line, _, _ := strings.Cut(string(text), "\n")
	pid, err := strconv.Atoi(strings.TrimSpace(line))
	if err != nil || pid <= 0 || syscall.Kill(pid, 0) != nil {
		return 0
	}
	return pid
}

// KillServer ends PostgreSQL alone with SIGKILL; the agent starts it again.
func (d *Database) KillServer() error { return d.signalServer(syscall.SIGKILL) }

// PauseServer freezes only the postmaster, until ResumeServer. New connections are accepted but get no answer.
func (d *Database) PauseServer() error { return d.signalServer(syscall.SIGSTOP) }

// ResumeServer ends PauseServer.
func (d *Database) ResumeServer() error { return d.signalServer(syscall.SIGCONT) }

// FreezeServer freezes all of PostgreSQL's processes, but not the agent, until ThawServer.
func (d *Database) FreezeServer() error {
	_, err := freeze(d.serverTree)
	return err
}

// ThawServer ends FreezeServer. The agent may have ended the server meanwhile.
func (d *Database) ThawServer() error {
	err := thaw(d.serverTree)
	if errors.Is(err, errNoServer) {
		return nil
	}
	return err
}

var errNoServer = errors.New("its server does not run")

func (d *Database) serverTree() ([]entry, error) {
	pid := d.ServerPID()
	if pid == 0 {
		return nil, fmt.Errorf("%s: %w", d.region.ID, errNoServer)
	}
	return treeOf(pid)
}

func (d *Database) signalServer(s syscall.Signal) error {
	pid := d.ServerPID()
	if pid == 0 {
		return fmt.Errorf("%v to the server of %s: it does not run", s, d.region.ID)
	}
	return syscall.Kill(pid, s)
}

// await waits until the region's database takes SQL from the role.
func (d *Database) await(ctx context.Context, role string) error {
	return await(ctx, d.Exited(), func(ctx context.Context) error {
		conn, err := pgx.Connect(ctx, d.DSN(role, database))
		if err != nil {
			return err
		}
		hangUp(conn)
		return nil
	})
}

// schemaFile is the file with the SQL that sets up a new database.
func (p *Planet) schemaFile() string { return filepath.Join(p.dir, "roles.sql") }

// newWitness makes a voter without data, for two regions.
func (p *Planet) newWitness() (*Node, error) {
	n := &Node{region: &Region{ID: witnessID}, dir: filepath.Join(p.dir, string(witnessID))}
	n.command, n.limit = n.serve, nodeStop
	ports, err := n.prepare(p, witnessID, string(witnessID), 2)
	if err != nil {
		return nil, err
	}
	n.control, n.admin = ports[0], ports[1]
	return n, os.MkdirAll(n.dir, 0o700)
}

// witnessID is the name of the region that has a vote and nothing else.
const witnessID regions.ID = "witness"
