package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/replication"
)

// ErrEpochPast means that the database is already in a later epoch than the requested one.
var ErrEpochPast = errors.New("the database is in a later epoch")

// Epoch describes a new epoch.
type Epoch struct {
	Number uint64
	// Fork is the WAL position at which the server was promoted. This epoch keeps the previous epoch's history up to
	// there. It is replication.NoFork if the epoch keeps everything.
	Fork uint64
	// At is when the epoch begins (default now).
	At time.Time
}

// EpochAt returns an epoch that forked at the given WAL position. A fork of 0 means no fork.
func EpochAt(number, fork uint64) Epoch {
	fork = cmp.Or(fork, replication.NoFork)
	return Epoch{Number: number, Fork: fork}
}

// BeginEpoch makes e the database's epoch and writes a change row for it. The DSN must point to a primary and have the
// rights of shortline_writer. BeginEpoch waits for all earlier write transactions. Later ones belong to the new epoch.
//
// It returns the token of the epoch's first change. If e has already begun, it only returns that token. If a later
// epoch has begun, the error wraps ErrEpochPast.
//
// It does not wait for a standby, because the new primary may have none yet. This is safe: the epoch's first
// acknowledged write comes later in the WAL, so a standby that has that write also has the epoch. The database must
// accept writes, but a fence left by a switchover (default_transaction_read_only) does not stop BeginEpoch.
func BeginEpoch(ctx context.Context, dsn string, e Epoch) (replication.Token, error) {
	pc, err := parse(primary, dsn, Config{}.withDefaults())
	if err != nil {
		return replication.Token{}, err
	}
	pc.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeExec // each statement is run once
	conn, err := pgx.ConnectConfig(ctx, pc.ConnConfig)
	if err != nil {
		return replication.Token{}, explain(fmt.Sprintf("begin epoch %d", e.Number), err)
	}
	defer hangUp(conn)
	return e.begin(ctx, conn)
}

// BeginEpochOver is BeginEpoch for EpochAt(epoch, fork) on an existing connection. The connection must use
// pgx.QueryExecModeExec, because the search path is set in the same batch as the statements that need it.
func BeginEpochOver(ctx context.Context, conn *pgx.Conn, epoch, fork uint64) error {
	_, err := EpochAt(epoch, fork).begin(ctx, conn)
	return err
}

func (e Epoch) begin(ctx context.Context, conn *pgx.Conn) (token replication.Token, err error) {
	if e.At.IsZero() {
		e.At = time.Now()
	}
	token, err = e.write(ctx, conn)
	rollBack(ctx, conn)
	if err != nil {
		return replication.Token{}, explain(fmt.Sprintf("begin epoch %d", e.Number), err)
	}
	return token, nil
}

// write uses only two round trips, because every write waits for it. If it writes nothing, it leaves the transaction
// open.
func (e *Epoch) write(ctx context.Context, conn *pgx.Conn) (token replication.Token, err error) {
	var now uint64
	var q pgx.Batch
	q.Queue("BEGIN ISOLATION LEVEL READ COMMITTED READ WRITE")
	q.Queue("SET LOCAL synchronous_commit = local")
	q.Queue("SET LOCAL search_path = " + schema)
	q.Queue("SELECT pg_advisory_xact_lock($1)", lockEpoch)
	q.Queue(sqlControl).QueryRow(func(row pgx.Row) error { return row.Scan(&now) })
	switch err := conn.SendBatch(ctx, &q).Close(); {
	case errors.Is(err, pgx.ErrNoRows):
		return token, errNoControl
	case err != nil:
		return token, err
	}
	token.Epoch = e.Number
	switch {
	case now > e.Number:
		return token, fmt.Errorf("%w: %d", ErrEpochPast, now)
	case now == e.Number:
		return token,
			conn.QueryRow(ctx, "SELECT xid::text::int8, ("+sqlInsertLSN+") FROM epochs WHERE epoch = $1", int64(now)).
				Scan(&token.XID, &token.LSN)
	}
	var fork any // NoFork does not fit in a bigint
	if e.Fork != replication.NoFork {
		fork = int64(e.Fork)
	}
	q = pgx.Batch{}
	q.Queue("INSERT INTO epochs (epoch, fork, began_at) VALUES ($1, '0/0'::pg_lsn + $2::int8::numeric, $3)",
		int64(e.Number), fork, e.At)
	q.Queue("UPDATE control SET epoch = $1", int64(e.Number))
	q.Queue(`INSERT INTO changes (id, epoch, committed_at, kind, rev, subject) `+
		`VALUES (1, $1::int8, $2, $3, $1::int8, '') RETURNING xid::text::int8`,
		int64(e.Number), e.At, int16(shortline.EpochBegun),
	).QueryRow(func(row pgx.Row) error { return row.Scan(&token.XID) })
	q.Queue(sqlCommit)
	q.Queue(sqlInsertLSN).QueryRow(func(row pgx.Row) error { return row.Scan(&token.LSN) })
	return token, conn.SendBatch(ctx, &q).Close()
}
