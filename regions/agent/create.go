package agent

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/shortline/shortline/internal/durable"
	"github.com/shortline/shortline/regions"
)

//go:embed grants.sql
var grants string

// Grants returns the SQL that creates the agent's two roles with minimal rights. The file says how to run it.
func Grants() string { return grants }

// controlData is what pg_controldata reports about a data folder.
type controlData struct {
	system   string
	state    string // "shut down", "in production", …
	timeline uint32
	needs    map[string]int // the minimum limits for a standby of this history; see needed

	checkpoint regions.LSN // where the last one begins
	segment    uint64      // the size of a WAL segment in bytes
	checksums  bool
}

func (a *Agent) control(ctx context.Context) (c controlData, err error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	programs, err := a.tools.For(a.cfg.Data)
	if err != nil {
		return c, fmt.Errorf("the folder %s needs the version that made it: %w", a.cfg.Data, err)
	}
	out, err := a.tools.run(ctx, programs.Command("pg_controldata", "-D", a.cfg.Data), nil)
	if err != nil {
		return c, fmt.Errorf("the folder %s has no database that can be read: %w", a.cfg.Data, err)
	}
	c.needs = map[string]int{}
	for line := range strings.Lines(out) {
		name, value, _ := strings.Cut(line, ":")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		if setting := needed[name]; setting != "" {
			if c.needs[setting], err = strconv.Atoi(value); err != nil {
				return c, fmt.Errorf("read the %s of %s: %w", name, a.cfg.Data, err)
			}
		}
		switch name {
		case "Database system identifier":
			c.system = value
		case "Database cluster state":
			c.state = value
		case "Latest checkpoint's TimeLineID":
			timeline, _ := strconv.ParseUint(value, 10, 32)
			c.timeline = uint32(timeline)
		case "Latest checkpoint location":
			c.checkpoint, _ = regions.ParseLSN(value)
		case "Bytes per WAL segment":
			c.segment, _ = strconv.ParseUint(value, 10, 64)
		case "Data page checksum version":
			c.checksums = value != "0"
		}
	}
	return c, nil
}

// segmentBytes is the size of a WAL segment. A promotion copies the last segment. That takes 30 ms with the usual 16
// MB, and 10 ms with this size.
const segmentBytes = 4 << 20

// initdb makes a folder with an empty database system.
func (a *Agent) initdb(ctx context.Context, dir string, segment uint64, checksums bool) error {
	if err := a.tools.folder(dir); err != nil {
		return err
	}
	args := []string{"-D", dir, "-U", superuser, "--encoding=UTF8", "--locale=C", "--data-checksums",
		"--no-instructions",
		fmt.Sprintf("--wal-segsize=%d", segment>>20), "--auth-local=trust", "--auth-host=scram-sha-256"}
	_, err := a.tools.run(ctx, a.tools.Command("initdb", a.unsynced(args)...), nil)
	if err == nil && !checksums { // initdb has no option for this that all versions know
		_, err = a.tools.run(ctx, a.tools.Command("pg_checksums", "--disable", "-D", dir), nil)
	}
	return err
}

// bare strips the comments from initdb's configuration file. Each process rereads its 800 lines whenever a setting
// changes, and the comments take half of that time.
func bare(conf string) string {
	text := "# What initdb has chosen; the settings for Shortline are in " + ownConf +
		", and postgresql.conf.sample of the installation explains all there are.\n"
	for line := range strings.Lines(conf) {
		if set, _, _ := strings.Cut(line, "#"); strings.TrimSpace(set) != "" {
			text += strings.TrimSpace(set) + "\n"
		}
	}
	return text
}

// create makes a new database for the empty data folder. It builds it next to the folder and moves it there when it is
// complete. So a crash leaves nothing half made.
func (a *Agent) create(ctx context.Context) (err error) {
	if a.cfg.Init.SQLErr != nil {
		return fmt.Errorf("make a new database: %w", a.cfg.Init.SQLErr)
	}
	fresh := a.cfg.Data + ".new"
	if err := os.RemoveAll(fresh); err != nil {
		return err
	}
	a.cfg.Log.Info("making a new database", "data", a.cfg.Data)
	if err := a.initdb(ctx, fresh, segmentBytes, true); err != nil {
		return err
	}
	data := a.cfg.Data
	a.cfg.Data = fresh
	defer func() { a.cfg.Data = data }()
	if err := a.writeData("pg_hba.conf", access); err != nil {
		return err
	}
	conf, err := os.ReadFile(filepath.Join(fresh, "postgresql.conf"))
	if err != nil {
		return err
	}
	if err := a.writeData("postgresql.conf", bare(string(conf))); err != nil {
		return err
	}
	if err := a.start(true); err != nil {
		return err
	}
	err = a.populate(ctx)
	err = errors.Join(err, a.stop(ctx, a.cfg.StopTimeout))
	a.server.Store(nil)
	if err != nil {
		return fmt.Errorf("make a new database: %w", err)
	}
	if other := a.seek(ctx); other != nil { // another region started at the same time
		a.cfg.Data = data
		return errors.Join(os.RemoveAll(fresh), a.copyFirst(other.id))
	}
	c, err := a.control(ctx)
	if err != nil {
		return err
	}
	if err := os.Remove(data); err != nil && !os.IsNotExist(err) {
		return err
	}
	if err := os.Rename(fresh, data); err != nil {
		return err
	}
	if err := durable.SyncFolder(filepath.Dir(data)); err != nil {
		return err
	}
	a.fresh = true
	return a.mem().update(func(r *remembered) {
		r.System, r.Role, r.Confirmed, r.Made = c.system, regions.RolePrimary, true, true
	})
}

// populate makes the database and the roles, as the superuser.
func (a *Agent) populate(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	asSuper := func(database, sql string) error { return a.asSuperuser(ctx, database, sql) }
	err := poll(ctx, "the new server takes SQL", 20*time.Millisecond, func(context.Context) (bool, error) {
		if !a.server.Load().running() {
			return false, fmt.Errorf("it ended: %s", a.lastLog())
		}
		return asSuper(superuser, "SELECT 1") == nil, nil
	})
	if err != nil {
		return err
	}
	if err := asSuper(superuser, "CREATE DATABASE "+quoteIdentifier(a.cfg.Database)); err != nil {
		return err
	}
	if err := asSuper(a.cfg.Database, a.cfg.Init.SQL); err != nil {
		return fmt.Errorf("run the given SQL: %w", err)
	}
	password, err := a.password()
	if err != nil {
		return err
	}
	if err := asSuper(a.cfg.Database,
		grants+fmt.Sprintf("\nALTER ROLE %s PASSWORD %s;", RoleReplicator, quoteLiteral(password))); err != nil {
		return fmt.Errorf("make the agent's roles: %w", err)
	}
	return nil
}

// asSuperuser runs SQL on a server that was started so that nobody else can write.
func (a *Agent) asSuperuser(ctx context.Context, database, sql string) error {
	const options = " options='-c default_transaction_read_only=off -c synchronous_commit=local'"
	conn, err := dial(ctx, a.localDSN(superuser, database)+options)
	if err != nil {
		return err
	}
	defer hangUp(conn)
	_, err = conn.PgConn().Exec(ctx, sql).ReadAll()
	return err
}

func quoteIdentifier(s string) string { return `"` + strings.ReplaceAll(s, `"`, `""`) + `"` }
