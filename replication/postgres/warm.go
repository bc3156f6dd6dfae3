package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"
)

// warmConns is how many connections for writes a node keeps open where its region is not the primary. warmEvery is how often they are
// looked at: a server that was started again has closed them.
const (
	warmConns = 4
	warmEvery = 5 * time.Second
)

// ofReports are the statements by which reports of queues are committed.
var ofReports = []string{sqlBegin, sqlLockEpoch, sqlControl, sqlLockRows, sqlAnswers, sqlUpdateQueues, sqlChanges,
	sqlAddAnswers, sqlPosition, sqlCommit, sqlInsertLSN,
	sqlLockEpochSoon, sqlRecalled}

// warm keeps connections ready for the moment at which the region becomes primary: a busy server takes longer to make one, and to read these
// statements, than to commit, and every write would wait for it.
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
	for len(good) < min(warmConns, s.cfg.WriteConns) { // those that were idle are held, so each is a new one
		if c, err := s.writes.Acquire(ctx); err != nil || !take(c) {
			return
		}
	}
}

// prepareReports looks whether a connection answers, and has the server know the statements. One on which that fails is closed.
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

// plannedKey marks connections on which the statements are known.
const plannedKey = "shortline planned"

// plan prepares the statements and has the server plan those that it can explain. For that it reads what it has to know of the tables, which
// takes longer than a commit; a standby would not run them.
func plan(ctx context.Context, conn *pgx.Conn) error {
	for _, sql := range ofReports {
		s, err := conn.Prepare(ctx, sql, sql)
		if err != nil {
			return err
		}
		if sql == sqlBegin || sql == sqlCommit {
			continue
		}
		args := []any{pgx.QueryExecModeDescribeExec} // it is not kept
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
