package postgres

import (
	"context"
	"errors"
	"strings"

	"github.com/jackc/pgx/v5/pgxpool"
)

// Some managed servers, such as Aurora, do not expose a WAL, and their WAL functions fail. The WAL position is
// optional, so reads then report 0. The xid alone decides whether an unknown token is lost.
const (
	sqlBound = `coalesce((CASE WHEN pg_is_in_recovery()
		THEN greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())
		ELSE pg_current_wal_insert_lsn() END - '0/0')::int8, 0)`
	sqlReplayed = "pg_last_xact_replay_timestamp()"
)

// plain removes the WAL functions from a statement if the server lacks them.
func (s *Store) plain(sql string) string {
	if !s.noLog.Load() {
		return sql
	}
	return strings.NewReplacer(sqlBound, "0::int8", sqlReplayed, "NULL::timestamptz").Replace(sql)
}

var errNoLog = errors.New("the server does not tell the position of its log")

// hidesLog reports whether err means that a function is unsupported, forbidden or missing.
func hidesLog(err error) bool {
	state := sqlState(err)
	return state == "0A000" || state == "42501" || state == "42883"
}

// tryLog checks whether the server exposes its WAL position.
func (s *Store) tryLog(ctx context.Context, of side, pool *pgxpool.Pool) {
	_, err := pool.Exec(ctx, "SELECT "+sqlBound+", "+sqlReplayed)
	if hidesLog(err) {
		s.cfg.Log.Info("the server does not tell the position of its log: Shortline does without",
			"server", of, "err", err)
		s.noLog.Store(true)
	}
}
