package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/shortline/shortline/replication"
)

var (
	_ replication.Leader   = (*Store)(nil)
	_ replication.Splitter = (*Store)(nil)
	_ replication.Lagger   = (*Store)(nil)
	_ replication.Witness  = (*Store)(nil)
	_ replication.Newest   = (*Store)(nil)
	_ replication.Awaiter  = (*Store)(nil)
	_ replication.Follower = (*Store)(nil)
)

// PrimaryHead implements replication.Leader, because the replica may lack the newest transactions. It fails if the
// primary is read-only. Such a primary may have been restored from an older copy, and another region may be about to
// take over.
func (s *Store) PrimaryHead(ctx context.Context) (head replication.Head, err error) {
	const doing = "read the primary's head"
	if err := s.ready(ctx, primary, doing); err != nil {
		return head, err
	}
	ctx, cancel := context.WithTimeout(ctx, s.cfg.ReadTimeout)
	defer cancel()
	var row headRow
	var fenced bool
	const sql = "SELECT h.*, current_setting('default_transaction_read_only') = 'on' FROM (" + sqlHead + ") h"
	if err := s.writes.QueryRow(ctx, s.plain(sql)).Scan(append(row.columns(), &fenced)...); err != nil {
		return replication.Head{}, s.explain(doing, err)
	}
	if fenced {
		return replication.Head{}, fmt.Errorf("%s: %w: it is read-only", doing, replication.ErrNotPrimary)
	}
	s.raise(ctx, &row, true) // the caller waits for everything committed so far
	return row.Head, nil
}

// Lag implements replication.Lagger. It returns the bytes of WAL that the replica has received but not replayed, or 0
// on a primary.
func (s *Store) Lag(ctx context.Context) (bytes uint64, err error) {
	if s.noLog.Load() {
		return 0, errNoLog
	}
	const sql = `SELECT CASE WHEN pg_is_in_recovery()
		THEN greatest(coalesce(pg_wal_lsn_diff(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()), 0), 0)::int8
		ELSE 0 END`
	err = s.read(ctx, "read the replica's lag", sql, nil, func(rows pgx.Rows) error {
		if !rows.Next() {
			return rows.Err()
		}
		return rows.Scan(&bytes)
	})
	return bytes, err
}

// Await implements replication.Awaiter. On a primary, the position is the WAL position. On a standby it is the sum of
// the received and replayed positions, because a reader may be waiting for either.
//
// The server checks every 5 ms within one statement. A statement for each check would cost twenty times as much. A call
// holds a connection, so it fails if there is only one for reads.
func (s *Store) Await(ctx context.Context, before uint64, d time.Duration) (at uint64, err error) {
	if s.noLog.Load() {
		return 0, errNoLog
	}
	if s.cfg.ReadConns < 2 {
		return 0, errors.New("wait for the log: other reads need the only connection")
	}
	const look = 5 * time.Millisecond
	const sql = `SELECT coalesce((SELECT at FROM (SELECT CASE WHEN n = 0 OR pg_sleep($3)::text = ''
		THEN (CASE WHEN pg_is_in_recovery()
		THEN coalesce(pg_last_wal_receive_lsn() - '0/0', 0) + coalesce(pg_last_wal_replay_lsn() - '0/0', 0)
		ELSE pg_current_wal_insert_lsn() - '0/0' END)::int8 END AS at
		FROM generate_series(0, $2::int) AS n OFFSET 0) seen WHERE at <> $1 LIMIT 1), $1)`
	err = s.read(ctx, "wait for the log", sql, []any{int64(before), int(d / look), look.Seconds()},
		func(rows pgx.Rows) error {
			if !rows.Next() {
				return rows.Err()
			}
			return rows.Scan(&at)
		})
	return at, err
}

// Newest implements replication.Newest with one lookup in the primary key.
func (s *Store) Newest(ctx context.Context) (t replication.Token, err error) {
	const sql = "SELECT c.epoch, c.xid, h.lsn FROM (" + sqlHead +
		") h, LATERAL (SELECT epoch, xid FROM changes ORDER BY xid DESC, id DESC LIMIT 1) c"
	err = s.read(ctx, "read the newest change", s.plain(sql), nil, func(rows pgx.Rows) error {
		if rows.Next() {
			return rows.Scan(&t.Epoch, &t.XID, &t.LSN)
		}
		return rows.Err()
	})
	if err != nil || t.Epoch != 0 {
		return t, err
	}
	head, err := s.Head(ctx) // all changes are pruned
	return replication.Token{Epoch: head.Epoch, XID: head.XMax - 1, LSN: head.LSN}, err
}

// Wrote implements replication.Witness. It asks the replica. A replica in a later epoch has everything that survived
// from older ones.
func (s *Store) Wrote(ctx context.Context, epoch, xid uint64) (wrote bool, err error) {
	const sql = "SELECT EXISTS (SELECT FROM changes WHERE xid = $1 AND epoch = $2)"
	err = s.read(ctx, "look for a transaction", sql, []any{xid, int64(epoch)}, func(rows pgx.Rows) error {
		if !rows.Next() {
			return rows.Err()
		}
		return rows.Scan(&wrote)
	})
	return wrote, err
}

// Deployment returns the id that was created with the database. It returns "" and an error until the replica has been
// reached.
func (s *Store) Deployment(ctx context.Context) (id string, err error) {
	err = s.read(ctx, "read the id of the deployment", "SELECT deployment::text FROM control WHERE one", nil,
		func(rows pgx.Rows) error {
			if !rows.Next() {
				return errors.Join(rows.Err(), errNoControl)
			}
			return rows.Scan(&id)
		})
	return id, err
}
