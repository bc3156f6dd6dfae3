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

// ErrEpochPast says that the database is in a later epoch than the one that was to begin.
var ErrEpochPast = errors.New("the database is in a later epoch")

// Epoch is one that begins.
type Epoch struct {
	Number uint64
	// Fork is the log position up to which the history of the epoch before belongs to this one: where the server was
	// promoted. replication.NoFork where all of it does.
	Fork uint64
	// At dates it (now).
	At time.Time
}

// EpochAt is an epoch whose history left that of the one before at a log position; 0: it did not.
func EpochAt(number, fork uint64) Epoch {
	fork = cmp.Or(fork, replication.NoFork)
	return Epoch{Number: number, Fork: fork}
}

// BeginEpoch makes e the epoch of the database of the DSN, which must be a primary, with a change row of its own. It waits for
// every write transaction that began before; those that begin later are of the new epoch. It needs the rights of
// shortline_writer. The token is that of the epoch's first change; an epoch that has begun already is not begun again, and
// its token comes back. The error wraps ErrEpochPast where a later one has.
//
// It does not wait for a standby, because the new primary may have none yet: the first acknowledged write of the epoch comes
// after it in the log, so a standby that has that has this. The database must take writes; a fence that was left by a
// switchover (default_transaction_read_only) does not stop it.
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

// BeginEpochOver is BeginEpoch of EpochAt over a connection that there is, in pgx.QueryExecModeExec: the schema is named on the way.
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

// write takes two round trips: every write waits for it. A transaction is left open where it wrote nothing.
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
	var fork any // a bigint has no room for NoFork
	if e.Fork != replication.NoFork {
		fork = int64(e.Fork)
	}
	q = pgx.Batch{}
	q.Queue("INSERT INTO epochs (epoch, fork, began_at) VALUES ($1, '0/0'::pg_lsn + $2::int8::numeric, $3)",
		int64(e.Number), fork, e.At)
	q.Queue("UPDATE control SET epoch = $1", int64(e.Number))
	q.Queue(`INSERT INTO changes (id, epoch, committed_at, kind, rev, subject) VALUES (1, $1::int8, $2, $3, $1::int8, `+
		`'') RETURNING xid::text::int8`,
		int64(e.Number), e.At, int16(shortline.EpochBegun)).QueryRow(func(row pgx.Row) error {
		return row.Scan(&token.XID)
	})
	q.Queue(sqlCommit)
	q.Queue(sqlInsertLSN).QueryRow(func(row pgx.Row) error { return row.Scan(&token.LSN) })
	return token, conn.SendBatch(ctx, &q).Close()
}
