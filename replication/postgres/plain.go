package postgres

import (
	"context"
	"errors"
	"strings"

	"github.com/jackc/pgx/v5/pgxpool"
)

// Some managed servers, such as Aurora, keep no log that they would speak of: its functions answer errors there. A position of the log is only a help,
// and is 0 then: a token that nobody knows is told lost by the number of its transaction alone.
const (
	sqlBound = `coalesce((CASE WHEN pg_is_in_recovery() THEN greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())
		ELSE pg_current_wal_insert_lsn() END - '0/0')::int8, 0)`
	sqlReplayed = "pg_last_xact_replay_timestamp()"
)

// plain is a statement as the server can run it.
func (s *Store) plain(sql string) string {
	if !s.noLog.Load() {
		return sql
	}
	return strings.NewReplacer(sqlBound, "0::int8", sqlReplayed, "NULL::timestamptz").Replace(sql)
}

var errNoLog = errors.New("the server does not tell the position of its log")

// hidesLog tells whether an error says that a function is not supported, not allowed or not there.
func hidesLog(err error) bool {
	state := sqlState(err)
	return state == "0A000" || state == "42501" || state == "42883"
}

// tryLog finds out whether the server speaks of its log.
func (s *Store) tryLog(ctx context.Context, of side, pool *pgxpool.Pool) {
	_, err := pool.Exec(ctx, "SELECT "+sqlBound+", "+sqlReplayed)
	if hidesLog(err) {
		s.cfg.Log.Info("the server does not tell the position of its log: Shortline does without",
			"server", of, "err", err)
		s.noLog.Store(true)
	}
}
