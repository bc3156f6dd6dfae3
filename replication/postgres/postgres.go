// Package postgres keeps all data in PostgreSQL 15 or newer. It is the store for regions: writes go to one primary, and
// each region reads from its own standby.
//
// It implements the contract of package replication, and promises:
//
//   - A successful Commit is as durable as synchronous_commit makes it.
//   - An error means that nothing was written, unless it wraps replication.ErrOutcomeUnknown.
//   - Rows are locked in one order, so commits never deadlock.
//   - The feed is ordered by (xid, id) and ends below our oldest open transaction. So no change ever appears behind a
//     reader.
//   - Reads work on a standby.
//   - A commit that waits for a standby is never cancelled. That would expose a write that no standby has.
//
// It knows nothing of HTTP or of who is primary. Config.Gate says whether a commit may be acknowledged, and in which
// epoch. It is checked before and after COMMIT.
//
// Other programs' transactions, in any database of the server, do not block the feed (see floor.go). Our own do, so the
// server ends them after 10 idle seconds. Connections must go to the server directly, or through a pooler in session
// mode.
//
// Prune deletes changes and idempotency rows, a few thousand in each transaction. Autovacuum frees their space for
// reuse. Rollups and tombstones stay.
package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/shortline/shortline/replication"
)

// Config sets up a Store. Only Write is required.
type Config struct {
	// Write is the DSN of the primary: "postgres://shortline_writer:…@host:5432/shortline".
	Write string
	// Read is the DSN of the local replica (default Write).
	Read string
	// Owner is the DSN, on the primary, of the role that may change the schema (default Write). It is used only to
	// upgrade an older schema (see Migrate), and to record the database's origin (see origin.go).
	Owner string
	// WriteConns and ReadConns limit the connections (default 8 each). Further callers wait.
	WriteConns, ReadConns int
	// ConnectTimeout bounds each new connection, and each step of Open except a migration (default 10 s).
	ConnectTimeout time.Duration
	// CommitTimeout bounds one Commit, whatever its context (default 15 s). A timeout after COMMIT was sent means an
	// unknown outcome.
	CommitTimeout time.Duration
	// ReadTimeout bounds each read and each step of Prune (default 15 s).
	ReadTimeout time.Duration
	// Quorum reports whether a standby must confirm commits. If so, the store refuses to write to a server whose
	// settings would not wait for one. It is called at every check of the server. Nil means false.
	Quorum func() bool
	// Begun reports whether the deployment has had a database before. If so, an empty database is the wrong one, and is
	// neither migrated nor used. Nil means unknown.
	Begun func() bool
	// Patient lets Open succeed while a server is unreachable. Calls that need the server fail until Run has reached
	// and checked it.
	Patient bool
	// Roams means that Write points to the region's own server, which is sometimes the primary and sometimes a standby.
	// Open then accepts either.
	Roams bool
	// Gate is checked before and after each COMMIT. If it is nil, writes may always be acknowledged, in any epoch.
	Gate replication.Gate
	// Log receives changes of state. By default they are discarded.
	Log *slog.Logger
	// Now is the clock that dates commits and expires idempotency keys (default time.Now).
	Now func() time.Time
}

func (c Config) withDefaults() Config {
	c.Read = cmp.Or(c.Read, c.Write)
	c.Owner = cmp.Or(c.Owner, c.Write)
	for _, n := range []*int{&c.WriteConns, &c.ReadConns} {
		if *n <= 0 {
			*n = 8
		}
	}
	for d, value := range map[*time.Duration]time.Duration{
		&c.ConnectTimeout: 10 * time.Second, &c.CommitTimeout: 15 * time.Second, &c.ReadTimeout: 15 * time.Second,
	} {
		if *d <= 0 {
			*d = value
		}
	}
	if c.Gate == nil {
		c.Gate = replication.GateFunc(func() (uint64, error) { return 0, nil })
	}
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	if c.Now == nil {
		c.Now = time.Now
	}
	return c
}

// Store is a replication.Store in PostgreSQL. All methods may be called from several goroutines.
type Store struct {
	cfg    Config
	writes *pgxpool.Pool
	reads  *pgxpool.Pool
	redial redial // to the replica
	closed atomic.Bool
	// faults says why each server cannot be used yet. Nil means that it passed its checks.
	faults map[side]*atomic.Pointer[error]

	memory memory // the cache of committed rows
	floors floors
	noLog  atomic.Bool // the servers hide their WAL position
}

var _ replication.Store = (*Store)(nil)

// Open connects to both servers, migrates a missing or older schema, and checks what writes and reads depend on. An
// error is one line. It names the remedy and never contains a password.
func Open(ctx context.Context, cfg Config) (_ *Store, err error) {
	s := &Store{cfg: cfg.withDefaults(), faults: map[side]*atomic.Pointer[error]{
		primary: new(atomic.Pointer[error]), replica: new(atomic.Pointer[error]),
	}}
	defer func() {
		if err != nil {
			s.release()
		}
	}()
	if s.writes, err = newPool(primary, s.cfg.Write, s.cfg, nil); err != nil {
		return nil, err
	}
	if s.reads, err = newPool(replica, s.cfg.Read, s.cfg, &s.redial); err != nil {
		return nil, err
	}
	s.faults[primary].Store(&errUnchecked)
	s.faults[replica].Store(&errUnchecked)
	for _, of := range []side{primary, replica} {
		err := s.answers(ctx, of)
		if err == nil {
			err = s.prepare(ctx, of)
		}
		switch {
		case err == nil:
		case s.cfg.Patient && unreachable(err):
			s.cfg.Log.Warn("a server cannot be used yet; it is tried until it can", "server", of, "err", err)
		default:
			return nil, err
		}
	}
	return s, nil
}

// step bounds a part of Open. A migration has a bound of its own.
func (s *Store) step(ctx context.Context, do func(ctx context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.ConnectTimeout)
	defer cancel()
	return do(ctx)
}

// Close waits for running operations and closes all connections. It may be called twice.
func (s *Store) Close() error {
	if !s.closed.Swap(true) {
		s.release()
	}
	return nil
}

func (s *Store) release() {
	for _, pool := range []*pgxpool.Pool{s.writes, s.reads} {
		if pool != nil {
			pool.Close()
		}
	}
}

// usable returns ErrClosed after Close, or the context's error if it has ended.
func (s *Store) usable(ctx context.Context, doing string) error {
	if s.closed.Load() {
		return fmt.Errorf("%s: %w", doing, replication.ErrClosed)
	}
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("%s: %w", doing, err)
	}
	return nil
}

// explain adds the operation to err, and the remedy if there is one.
func (s *Store) explain(doing string, err error) error {
	if s.closed.Load() && !errors.Is(err, replication.ErrOutcomeUnknown) {
		return fmt.Errorf("%s: %w (%w)", doing, replication.ErrClosed, err)
	}
	return explain(doing, err)
}
