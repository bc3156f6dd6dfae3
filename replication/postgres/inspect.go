package postgres

import (
	"context"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
)

// Facts are what a server reports about itself, for diagnosis.
type Facts struct {
	Addr     string // "host:port"
	Version  int    // as server_version_num: 150008
	Standby  bool
	Paused   bool          // the standby's replay is paused
	Ahead    time.Duration // how far its clock is ahead of ours, accurate to half a round trip
	Settings map[string]string
	// Conns is the current number of connections.
	Conns int
	// OldestWrite is the age of Shortline's oldest open write transaction, which blocks the feed of all nodes. It is 0
	// if none is open, or if the role cannot see it (the read-only role cannot).
	OldestWrite time.Duration
	// Slots maps each inactive replication slot to the bytes of WAL that it retains.
	Slots map[string]int64
	// Schema is the version of Shortline's schema, or 0 if it is missing or hidden.
	Schema, WantSchema int64
}

// inspected lists the settings in Facts.Settings.
var inspected = []string{
	"synchronous_commit", "fsync", "full_page_writes", "wal_level", "wal_log_hints", "data_checksums",
	"max_connections", "superuser_reserved_connections", "max_slot_wal_keep_size", "shared_buffers", "hot_standby",
	"default_transaction_read_only",
}

// Inspect collects a server's Facts. dsn may name any of Shortline's roles. Facts that the role cannot see are left
// out.
func Inspect(ctx context.Context, dsn string) (f Facts, err error) {
	pc, err := parse("server", dsn, Config{ConnectTimeout: 5 * time.Second})
	if err != nil {
		return f, err
	}
	cc := pc.ConnConfig
	f.Addr = net.JoinHostPort(cc.Host, strconv.Itoa(int(cc.Port)))
	conn, err := pgx.ConnectConfig(ctx, cc)
	if err != nil {
		return f, explain("connect to the server at "+f.Addr, err)
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	if other, err := pgx.ConnectConfig(ctx, cc); err == nil { // only if the server accepts a second connection
		err = keepsSessions(ctx, conn.PgConn(), other.PgConn())
		_ = other.Close(context.WithoutCancel(ctx))
		if err != nil {
			return f, explain("connect to the server at "+f.Addr, err)
		}
	}
	var now time.Time
	asked := time.Now()
	err = conn.QueryRow(ctx,
		"SELECT clock_timestamp(), current_setting('server_version_num')::int, pg_is_in_recovery()").
		Scan(&now, &f.Version, &f.Standby)
	if err != nil {
		return f, explain("ask the server at "+f.Addr, err)
	}
	f.Ahead = now.Sub(asked.Add(time.Since(asked) / 2))
	if f.Standby {
		err = conn.QueryRow(ctx, "SELECT pg_get_wal_replay_pause_state() = 'paused'").Scan(&f.Paused)
		if err != nil && !hidesLog(err) {
			return f, explain("ask the server at "+f.Addr, err)
		}
	}
	f.Settings, f.Slots, f.WantSchema = map[string]string{}, map[string]int64{}, schemaVersion()
	var name, value string
	rows, err := conn.Query(ctx, "SELECT name, current_setting(name) FROM pg_settings WHERE name = ANY($1)", inspected)
	if err != nil {
		return f, explain("read the settings of "+f.Addr, err)
	}
	if _, err = pgx.ForEachRow(rows, []any{&name, &value}, func() error {
		f.Settings[name] = value
		return nil
	}); err != nil {
		return f, explain("read the settings of "+f.Addr, err)
	}
	var oldest float64
	// Count sessions with a database and a role as clients, because backend_type is hidden for other roles.
	err = conn.QueryRow(ctx,
		`SELECT count(*), coalesce(max(extract(epoch FROM now() - xact_start)) FILTER (WHERE `+isWriter+`), 0)::float8
		FROM pg_stat_activity a WHERE datid IS NOT NULL AND usesysid IS NOT NULL`, lockEpoch).Scan(&f.Conns, &oldest)
	if err != nil {
		return f, explain("look at the sessions of "+f.Addr, err)
	}
	f.OldestWrite = time.Duration(oldest * float64(time.Second))
	var held int64
	rows, err = conn.Query(ctx,
		`SELECT slot_name, coalesce((CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn()
		ELSE pg_current_wal_lsn() END) - restart_lsn, 0)::int8
		FROM pg_replication_slots WHERE NOT active AND restart_lsn IS NOT NULL`)
	if err == nil {
		_, err = pgx.ForEachRow(rows, []any{&name, &held}, func() error { f.Slots[name] = held; return nil })
	}
	if err != nil && !hidesLog(err) {
		return f, explain("look at the replication slots of "+f.Addr, err)
	}
	// A missing or hidden schema is reported as 0.
	f.Schema, _ = readVersion(ctx, conn)
	return f, nil
}

// AddrOf returns the address in a DSN. It returns "" for an invalid DSN or a Unix socket.
func AddrOf(dsn string) string {
	pc, err := parse("server", dsn, Config{})
	if err != nil || strings.HasPrefix(pc.ConnConfig.Host, "/") {
		return ""
	}
	return net.JoinHostPort(pc.ConnConfig.Host, strconv.Itoa(int(pc.ConnConfig.Port)))
}
