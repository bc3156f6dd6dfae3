// Package sqlite keeps all data of one node in one SQLite file. It suits a town, a laptop or a demo, and needs no
// installation.
//
// It implements the contract of package replication on a local disk, and promises:
//
//   - A successful Commit survives a power failure (WAL mode, with an fsync for every commit).
//   - Reads never wait for the writer.
//   - Only one process uses a folder at a time.
//   - A file that the package does not understand is refused and left unchanged.
//
// It knows nothing of HTTP or other regions. There is one writer, transactions are numbered in commit order, and LSN is
// always 0.
//
// Pruned changes leave free pages, which later changes reuse. If more than a quarter of the file is free, Prune returns
// space to the file system in small steps. Rollups and the tombstones of deleted stores stay forever.
package sqlite

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/shortline/shortline/replication"
)

// Config sets up a Store. Its zero value works.
type Config struct {
	// Dir is the data folder (default "shortline-data"). If it is missing, it is created for its owner only.
	Dir string
	// Log receives changes of state. By default they are discarded.
	Log *slog.Logger
	// Now is the clock that dates commits and expires idempotency keys (default time.Now).
	Now func() time.Time
}

// These sizes were measured or derived once, and need no setting.
const (
	dbName   = "shortline.db"
	lockName = "lock"

	// writerCacheKiB holds the inner pages of every index at a million stores, and the leaves that queues touch.
	writerCacheKiB = 64 << 10
	// readerCacheKiB is small, because the operating system's page cache backs it.
	readerCacheKiB = 8 << 10
	// checkpointPages is the WAL size in pages (8 MiB) at which a commit runs a checkpoint.
	checkpointPages = 2048
	// walLimit bounds the WAL on disk. The WAL exceeds it only during a very long read.
	walLimit = 64 << 20
	// pruneChunk is how many rows one transaction of Prune deletes. A commit waits for at most one such transaction.
	pruneChunk = 5000
	// busyTimeout is how long to wait while another program, such as the sqlite3 shell, holds the file's lock.
	busyTimeout = 5 * time.Second
)

// Store is a replication.Store in one SQLite file. All methods may be called from several goroutines.
type Store struct {
	dir  string
	log  *slog.Logger
	now  func() time.Time
	lock *os.File

	closed atomic.Bool
	// turn is the writer's lock. It is a channel, so that a context can cancel the wait. Waiters are served in order of
	// arrival.
	turn    chan struct{}
	w       *writer // guarded by turn; nil after Close
	walNext int64   // guarded by turn; a WAL above this size is truncated

	readers *sql.DB
	read    reads
}

var _ replication.Store = (*Store)(nil)

// Open opens the data folder, creates or migrates its contents, and locks out other processes until Close. An error
// names the remedy. The folder is then unchanged, unless the error mentions a migration.
func Open(ctx context.Context, cfg Config) (*Store, error) {
	cfg.Dir = cmp.Or(cfg.Dir, "shortline-data")
	cfg.Log = cmp.Or(cfg.Log, slog.New(slog.DiscardHandler))
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	dir, err := filepath.Abs(cfg.Dir)
	if err != nil {
		return nil, fmt.Errorf("data folder %s: %w", cfg.Dir, err)
	}
	lock, err := lockFolder(dir)
	if err != nil {
		return nil, err
	}
	s := &Store{dir: dir, log: cfg.Log, now: cfg.Now, lock: lock, turn: make(chan struct{}, 1), walNext: walLimit}
	if err := s.open(ctx); err != nil {
		return nil, errors.Join(err, s.release())
	}
	return s, nil
}

func (s *Store) open(ctx context.Context) error {
	path := filepath.Join(s.dir, dbName)
	version, err := inspect(path)
	if err != nil && remedy(err, s.dir) != "" {
		return s.explain("open "+path, err)
	}
	if err != nil {
		return err // the error already names the file
	}
	if s.w, err = openWriter(path); err != nil {
		return s.explain("open "+path, err)
	}
	if err := s.w.migrate(version, s.now()); err != nil {
		return s.explain("prepare "+path, err)
	}
	s.readers = sql.OpenDB(readConnector{path})
	n := max(4, 2*runtime.GOMAXPROCS(0))
	s.readers.SetMaxOpenConns(n)
	s.readers.SetMaxIdleConns(n)
	if err := s.read.prepare(ctx, s.readers); err != nil {
		return s.explain("read "+path, err)
	}
	head, err := s.Head(ctx)
	if err != nil {
		return err
	}
	s.log.Info("data folder opened", "dir", s.dir, "schema", len(migrations), "created", version == 0,
		"epoch", head.Epoch, "horizon", head.Horizon)
	return nil
}

// Close waits for running operations, checkpoints the WAL and unlocks the folder. It may be called twice.
func (s *Store) Close() error {
	if s.closed.Swap(true) {
		return nil
	}
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	if err := s.w.exec("PRAGMA optimize"); err != nil {
		s.log.Warn("statistics were not renewed", "err", err)
	}
	return s.release()
}

// release closes whatever is open. The writer's connection closes last, and so empties the WAL.
func (s *Store) release() error {
	var errs []error
	if s.readers != nil {
		errs = append(errs, s.readers.Close())
	}
	if s.w != nil {
		errs = append(errs, s.w.close())
		s.w = nil
	}
	errs = append(errs, unlockFolder(s.lock))
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("close %s: %w", s.dir, err)
	}
	return nil
}

// acquire takes the writer's lock. Release it with <-s.turn. After an error (ctx's or ErrClosed), the lock is not held.
func (s *Store) acquire(ctx context.Context) error {
	select {
	case s.turn <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	if s.closed.Load() {
		<-s.turn
		return replication.ErrClosed
	}
	if err := ctx.Err(); err != nil {
		<-s.turn
		return err
	}
	return nil
}

// boundLog truncates the WAL if continuous reads have let it grow past its limit. It waits at most 100 ms for the
// readers. If that is not enough, it retries when the WAL has grown by another walLimit.
func (s *Store) boundLog() {
	info, err := os.Stat(filepath.Join(s.dir, dbName+"-wal"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.log.Warn("the size of the log is not known", "err", err)
	}
	if err != nil || info.Size() <= s.walNext {
		if err == nil && info.Size() <= walLimit {
			s.walNext = walLimit
		}
		return
	}
	s.walNext = info.Size() + walLimit
	if err := s.w.truncateLog(); err != nil {
		s.log.Warn("the log grows, because a read goes on for very long", "bytes", info.Size(), "err", err)
	}
}
