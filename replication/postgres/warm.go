package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"
)

// warmConns is how many write connections a node keeps open while its region is not the primary. warmEvery is how often
// it checks them, because a server restart closes them.
const (
	warmConns = 4
	warmEvery = 5 * time.Second
)

// ofReports lists the statements that commit queue reports.
var ofReports = []string{
	sqlBegin, sqlLockEpoch, sqlControl, sqlLockRows, sqlAnswers, sqlUpdateQueues, sqlChanges, sqlAddAnswers,
	sqlPosition, sqlCommit, sqlInsertLSN, sqlLockEpochSoon, sqlRecalled,
}

// warm keeps connections ready in case the region becomes primary. On a busy server, connecting and preparing the
// statements takes longer than a commit, and every write would wait for it.
func (s *Store) warm(ctx context.Context) {
	if _, err := s.cfg.Gate.Check(); err == nil || !s.cfg.Roams || s.fault(primary) != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, s.cfg.ConnectTimeout)
	defer cancel()
	var good []*pgxpool.Conn
	defer func() {
		for _, c := range good {
			c.Release()
		}
	}()
	take := func(c *pgxpool.Conn) bool {
		if prepareReports(ctx, c.Conn()) != nil {
			c.Release()
			return false
		}
		good = append(good, c)
		return true
	}
	for _, c := range s.writes.AcquireAllIdle(ctx) {
		take(c)
	}
	for len(good) < min(warmConns, s.cfg.WriteConns) { // we hold all idle connections, so each of these is new
		if c, err := s.writes.Acquire(ctx); err != nil || !take(c) {
			return
		}
	}
}

// prepareReports pings a connection and prepares the statements on it. It closes the connection if that fails.
func prepareReports(ctx context.Context, conn *pgx.Conn) error {
	err := conn.Ping(ctx)
	if known := conn.PgConn().CustomData(); err == nil && known[plannedKey] == nil {
		err = plan(ctx, conn)
		known[plannedKey] = true
	}
	if err != nil {
		hangUp(conn)
	}
	return err
}

// plannedKey marks connections that have prepared the statements.
const plannedKey = "shortline planned"

// plan prepares the statements and runs EXPLAIN on those that allow it, since a standby cannot execute them. That makes
// the session load the tables' metadata, which takes longer than a commit.
func plan(ctx context.Context, conn *pgx.Conn) error {
	for _, sql := range ofReports {
		s, err := conn.Prepare(ctx, sql, sql)
		if err != nil {
			return err
		}
		if sql == sqlBegin || sql == sqlCommit {
			continue
		}
		args := []any{pgx.QueryExecModeDescribeExec} // do not cache this statement
		for _, oid := range s.ParamOIDs {
			var arg any
			if t, ok := conn.TypeMap().TypeForOID(oid); ok {
				if _, many := t.Codec.(*pgtype.ArrayCodec); many {
					arg = "{}" // NULL would leave nothing to be planned
				}
			}
			args = append(args, arg)
		}
		if _, err := conn.Exec(ctx, "EXPLAIN "+sql, args...); err != nil {
			return fmt.Errorf("plan %q: %w", sql, err)
		}
	}
	return nil
}
