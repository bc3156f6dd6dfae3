package postgres

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/pressly/goose/v3"
)

//go:embed migrations/*.sql
var migrations embed.FS

// These are the database's advisory locks. Every commit holds lockEpoch shared, and a change of epoch holds it
// exclusively.
const (
	lockEpoch   int64 = 0x73686c6e<<32 | 1
	lockMigrate int64 = 0x73686c6e<<32 | 2
	lockPrune   int64 = 0x73686c6e<<32 | 3
)

// migrateTimeout bounds a migration: one that rewrites a large table takes minutes.
const migrateTimeout = time.Hour

// schemaVersion is the version that this program knows: the number of the last migration.
func schemaVersion() int64 {
	files, err := fs.Glob(migrations, "migrations/*.sql")
	if err != nil || len(files) == 0 {
		return 0
	}
	number, _, _ := strings.Cut(path.Base(slices.Max(files)), "_")
	n, _ := strconv.ParseInt(number, 10, 64) // a test checks the names
	return n
}

// newerError reports a schema that is newer than this program.
func newerError(version int64) error {
	return fmt.Errorf("the database was written by a newer shortline (schema %d, this one knows %d): "+
		"upgrade the binary or use another database; nothing was changed", version, schemaVersion())
}

// Migrate upgrades the schema to this program's version. The DSN's role must own the schema. If several processes call
// it at once, one migrates and the others wait. A failed migration is rolled back.
func Migrate(ctx context.Context, dsn string) error {
	return migrate(ctx, dsn, Config{}.withDefaults())
}

func migrate(ctx context.Context, dsn string, cfg Config) error {
	pc, err := parse("primary for its owner", dsn, cfg)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, migrateTimeout)
	defer cancel()
	// A dedicated session holds the lock and does nothing else, so the lock ends with this process.
	conn, err := pgx.ConnectConfig(ctx, pc.ConnConfig.Copy())
	if err != nil {
		return explain("connect to the primary as its owner", err)
	}
	defer hangUp(conn)
	if _, err := conn.Exec(ctx, "SELECT pg_advisory_lock($1)", lockMigrate); err != nil {
		return explain("wait for the migration of another node", err)
	}
	version, err := readVersion(ctx, conn)
	switch {
	case err != nil:
		return err
	case version > schemaVersion():
		return newerError(version)
	case version == schemaVersion():
		return nil
	}
	if version == 0 {
		if err := ensureSchema(ctx, conn); err != nil {
			return explain("make the schema", err)
		}
	}
	cc := pc.ConnConfig.Copy()
	// Some migrations need the current time.
	setUp(cc, map[string]string{"shortline.now": cfg.Now().UTC().Format(time.RFC3339Nano)})
	if err := up(ctx, cc, schemaVersion(), cfg.Log); err != nil {
		return explain(fmt.Sprintf("migrate from schema %d to %d", version, schemaVersion()), err)
	}
	return nil
}

// ensureSchema checks before it creates the schema. CREATE SCHEMA IF NOT EXISTS needs rights on the database even if
// the schema exists.
func ensureSchema(ctx context.Context, conn *pgx.Conn) error {
	var there bool
	err := conn.QueryRow(ctx, "SELECT EXISTS (SELECT FROM pg_namespace WHERE nspname = $1)", schema).Scan(&there)
	if err == nil && !there {
		_, err = conn.Exec(ctx, "CREATE SCHEMA "+schema)
	}
	return err
}

// up applies the missing migrations up to version.
func up(ctx context.Context, cc *pgx.ConnConfig, version int64, log *slog.Logger) error {
	files, err := fs.Sub(migrations, "migrations")
	if err != nil {
		return err
	}
	db := stdlib.OpenDB(*cc)
	p, err := goose.NewProvider(goose.DialectPostgres, db, files, goose.WithTableName(schema+".migrations"),
		goose.WithDisableGlobalRegistry(true))
	if err != nil {
		return errors.Join(err, db.Close())
	}
	results, err := p.UpTo(ctx, version)
	for _, r := range results {
		log.Info("schema migrated", "version", r.Source.Version, "took", r.Duration)
	}
	return errors.Join(err, p.Close())
}

// querier is what a pool and a connection have in common.
type querier interface {
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

// readVersion returns the schema's version, or 0 if there is no schema.
func readVersion(ctx context.Context, q querier) (version int64, err error) {
	var there bool
	err = q.QueryRow(ctx, "SELECT EXISTS (SELECT FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace "+
		"WHERE n.nspname = $1 AND c.relname = 'migrations')", schema).Scan(&there)
	if err == nil && there {
		err = q.QueryRow(ctx, "SELECT coalesce(max(version_id), 0) FROM "+schema+".migrations WHERE is_applied").
			Scan(&version)
	}
	if err != nil {
		return 0, explain("read the version of the schema", err)
	}
	return version, nil
}

// hangUp closes a connection, even if the server does not answer.
func hangUp(conn *pgx.Conn) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = conn.Close(ctx) // its locks end with it in any case
}
