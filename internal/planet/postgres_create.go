package planet

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/shortline/shortline/internal/launch"
)

// ownConf is the file in the data folder that has our settings; postgresql.conf includes it.
const ownConf = "planet.conf"

// access lets the superuser in through the socket alone, and everybody else with a password.
const access = `# type  database         user          address        method
local   all              postgres                     trust
local   replication      postgres                     trust
local   all              all                          scram-sha-256
host    all,replication  postgres      127.0.0.1/32   reject
host    replication      replicator    127.0.0.1/32   scram-sha-256
host    all              all           127.0.0.1/32   scram-sha-256
`

// initdb makes the data folder of a primary.
func (p *Postgres) initdb(ctx context.Context) error {
	// The files need no sync now, since they hold nothing older than this process. The first checkpoint that touches a
	// file syncs it.
	cmd := p.tools.Command("initdb", "-D", p.Data(), "-U", Superuser, "--encoding=UTF8", "--locale=C",
		"--auth-local=trust", "--auth-host=scram-sha-256", "--no-sync", "--no-instructions")
	if err := run(ctx, cmd, p.out); err != nil {
		return err
	}
	conf, err := os.OpenFile(filepath.Join(p.Data(), "postgresql.conf"), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(conf, "\ninclude '%s'\n", ownConf)
	if closeErr := conf.Close(); err == nil {
		err = closeErr
	}
	if err != nil {
		return err
	}
	if err := p.writeData("pg_hba.conf", access); err != nil {
		return err
	}
	return p.writeSettings()
}

// backup makes the data folder of a standby.
func (p *Postgres) backup(ctx context.Context, primary *Postgres) error {
	cmd := p.tools.Command("pg_basebackup", "-D", p.Data(), "-d", primary.DSN(Superuser, Superuser), "-X", "stream",
		"-S", SlotName(p.name), "--checkpoint=fast", "--no-sync", "--no-manifest", "--no-password")
	if err := run(ctx, cmd, p.out); err != nil {
		return err
	}
	conninfo, err := primary.Conninfo(p.name, "")
	if err != nil {
		return err
	}
	// These go into auto.conf, where ALTER SYSTEM can change them. They replace the primary's entries, which applied
	// only to it.
	auto := map[string]string{"primary_conninfo": conninfo, "primary_slot_name": SlotName(p.name)}
	if err := p.writeData("postgresql.auto.conf", launch.Lines(auto)); err != nil {
		return err
	}
	if err := p.writeData("standby.signal", ""); err != nil {
		return err
	}
	return p.writeSettings()
}

// writeSettings writes the settings of a small server, for a test or a planet.
func (p *Postgres) writeSettings() error {
	all := map[string]string{"shared_buffers": "32MB", "log_checkpoints": "off",
		"wal_keep_size": "64MB", "max_slot_wal_keep_size": "512MB", "max_wal_size": "512MB"}
	if p.cfg.NoFsync {
		all["fsync"], all["full_page_writes"] = "off", "off"
	}
	maps.Copy(all, p.cfg.Settings)
	return p.writeData(ownConf, launch.Settings(all))
}

// writeData writes a file in the data folder that the server may read and replace.
func (p *Postgres) writeData(name, text string) error {
	path := filepath.Join(p.Data(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		return err
	}
	return p.tools.Own(path)
}

// populate makes the roles and calls Init.
func (p *Postgres) populate(ctx context.Context) error {
	conn, err := p.Connect(ctx, Superuser, Superuser)
	if err != nil {
		return err
	}
	defer hangUp(conn)
	password := "PASSWORD '" + strings.ReplaceAll(p.password, "'", "''") + "'"
	sql := []string{"CREATE ROLE " + ReplicationRole + " REPLICATION LOGIN " + password}
	for _, role := range p.cfg.Roles {
		sql = append(sql, "CREATE ROLE "+pgx.Identifier{role}.Sanitize()+" LOGIN "+password)
	}
	for _, s := range sql {
		if _, err := conn.Exec(ctx, s); err != nil {
			return fmt.Errorf("make the roles: %w", err)
		}
	}
	if p.cfg.Init != nil {
		if err := p.cfg.Init(ctx, conn); err != nil {
			return fmt.Errorf("set up the database: %w", err)
		}
	}
	return nil
}

var nameForm = regexp.MustCompile(`^[a-z][a-z0-9_-]{0,50}$`)

// checkName refuses names that would need quoting in settings or slot names.
func checkName(name string) error {
	if !nameForm.MatchString(name) {
		return fmt.Errorf("the name %q is not of the form %s", name, nameForm)
	}
	return nil
}
