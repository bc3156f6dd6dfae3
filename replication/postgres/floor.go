package postgres

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
)

// The feed ends below the oldest open transaction, and the server counts the transactions of all its databases. A
// nightly import in another database would therefore stall every line. So while a transaction stays open, nodes at the
// primary write a floor: an xid below which every writer of changes has ended.
//
// A floor is correct for these reasons:
//
//  1. Every writer of changes takes the epoch lock (shared or exclusive) before it gets its xid.
//  2. The server releases that lock only after all sessions see the transaction as ended.
//  3. A node that computes a floor takes a snapshot first, and then lists the holders of the lock.
//  4. A writer with an xid below the snapshot's xmax had that xid by then, so it had taken the lock. Now it is either
//     in the list, with its xid, or it has ended.
//  5. So the minimum of xmax and the listed xids is a floor.
//
// In the WAL, a floor's row comes after all the commits that it covers. So a standby that shows the row also shows
// those commits. A floor stays valid after a failover, because a promoted standby continues above all xids in its WAL.
//
// A floor in its own transaction costs each write a second trip to the standbys. Two rules make that rare:
//
//   - A commit with xid n writes the floor n+1 itself, if no holder of the lock has a smaller xid. It checks after it
//     got n, so the argument above holds. A reader that sees the row also sees that n has ended.
//   - The horizon steps up from the floor over consecutive xids whose changes are visible, since those have ended. This
//     covers commits that overlap.
const (
	sqlNewestFloor = "(SELECT below FROM floors ORDER BY below DESC LIMIT 1)"

	// sqlHorizon is where the feed ends. It takes at most 32 steps from the floor.
	sqlHorizon = `CASE WHEN ` + sqlXMin + ` = ` + sqlXMax + ` THEN ` + sqlXMin + ` ELSE coalesce((
		SELECT (SELECT n::text::xid8
			FROM generate_series(below::text::int8, below::text::int8 + 32) WITH ORDINALITY AS steps(n, step)
			WHERE step > 32 OR (SELECT id FROM changes WHERE xid = n::text::xid8 LIMIT 1) IS NULL ORDER BY step LIMIT 1)
		FROM ` + sqlNewestFloor + ` AS f WHERE below > ` + sqlXMin + `), ` + sqlXMin + `) END`

	// isWriter is true if the session a writes for Shortline: it holds or awaits the lock $1 in this database.
	isWriter = `a.pid IN (SELECT l.pid FROM pg_locks l WHERE l.locktype = 'advisory' AND l.objsubid = 1
			AND l.classid = ($1::int8 >> 32)::oid AND l.objid = ($1::int8 & 4294967295)::oid
			AND l.database = (SELECT oid FROM pg_database WHERE datname = current_database()))`

	// sqlFloor writes a floor only if that moves the horizon. A session's xid has only 32 bits, so it is widened to the
	// value nearest to xmax.
	sqlFloor = `INSERT INTO floors (below)
		SELECT floor FROM (SELECT least(xmax,
			(SELECT min(xmax - (xmax - a.backend_xid::text::int8 + 6442450944) % 4294967296 + 2147483648)
			FROM pg_stat_activity a WHERE ` + isWriter + `))::text::xid8 AS floor, horizon
			FROM (SELECT ` + sqlXMax + `::text::int8 AS xmax, ` + sqlHorizon + ` AS horizon) AS h) AS f
		WHERE floor > horizon ON CONFLICT DO NOTHING`

	// sqlOwnFloor is the last write of a commit. age counts back from the transaction's own number.
	sqlOwnFloor = `INSERT INTO floors (below) SELECT (pg_current_xact_id()::text::int8 + 1)::text::xid8
		WHERE NOT EXISTS (SELECT FROM pg_stat_get_activity(NULL) a WHERE age(a.backend_xid) > 0 AND ` + isWriter + `)
		ON CONFLICT DO NOTHING`
)

const (
	// floorAfter is how long one transaction must stay the oldest before a node tries a floor. Most transactions that
	// block the feed are our own, or short.
	floorAfter = 10 * time.Millisecond
	// floorEvery is how long the horizon may stand still while no change waits behind it. Memory ages by that much.
	floorEvery = 250 * time.Millisecond
)

// floor decides when to try to write a floor.
type floor struct {
	mu      sync.Mutex
	oldest  uint64    // the oldest open transaction; mu guards this and the fields below
	since   time.Time // when it became the oldest
	horizon uint64
	moved   time.Time // when the horizon last moved
	foreign bool      // a floor has helped, so the oldest transaction is not ours
	next    time.Time // the earliest time for the next attempt
	pause   time.Duration
}

// due takes a server's head and reports whether to try a floor now. urgent means that a caller is waiting for
// everything committed so far.
func (f *floor) due(row *headRow, urgent bool, now time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if row.Horizon != f.horizon {
		f.horizon, f.moved = row.Horizon, now
	}
	if row.oldest != f.oldest {
		f.oldest, f.since, f.foreign, f.next, f.pause = row.oldest, now, false, time.Time{}, floorAfter/2
	}
	if row.Horizon >= row.XMax || now.Sub(f.since) < floorAfter || now.Before(f.next) {
		return false
	}
	return urgent || row.waiting || now.Sub(f.moved) >= floorEvery
}

// looked records whether a floor was written. If not, the open transaction is probably ours and will end soon.
func (f *floor) looked(written bool, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.foreign = f.foreign || written
	if !f.foreign {
		f.pause = min(2*f.pause, floorEvery/5)
		f.next = now.Add(f.pause)
	}
}

// floors tracks a node's two servers separately, because a standby shows the transactions of another moment.
type floors struct {
	primary, standby floor
	committed        atomic.Uint64 // the transaction that this node committed last
	inUse            atomic.Bool   // the horizon of the last page stood on a floor, so commits write their own
	oldest           atomic.Uint64 // the oldest open transaction of the last page
	stuck            atomic.Bool   // the previous page had the same oldest, so polls use floors
}

// polled is called with the head of each page.
func (f *floors) polled(row *headRow) {
	same, onFloor := f.oldest.Swap(row.oldest) == row.oldest, row.Horizon > row.oldest
	f.inUse.Store(onFloor)
	f.stuck.Store(onFloor || same && row.oldest < row.XMax)
}

// due returns the floor that is due for an attempt, or nil. A node that reads from a standby writes floors only for its
// own commits, because a node without commits may be far from the primary.
func (f *floors) due(row *headRow, urgent bool, now time.Time) *floor {
	switch {
	case !row.follows && f.primary.due(row, urgent, now):
		return &f.primary
	case row.follows && f.standby.due(row, urgent, now) && row.waiting && f.committed.Load() >= row.Horizon:
		return &f.standby
	}
	return nil
}

// raise writes a floor if one is due and would move the horizon. Errors are harmless, because the feed continues when
// the open transaction ends.
func (s *Store) raise(ctx context.Context, row *headRow, urgent bool) (written bool) {
	floor := s.floors.due(row, urgent, time.Now())
	if floor == nil || s.fault(primary) != nil {
		return false
	}
	if _, err := s.cfg.Gate.Check(); err != nil {
		return false
	}
	defer func() { floor.looked(written, time.Now()) }()
	conn, err := s.writes.Acquire(ctx)
	if err != nil {
		return false
	}
	defer conn.Release()
	defer rollBack(ctx, conn.Conn())
	var q pgx.Batch
	q.Queue(sqlBegin)
	// A floor covers only ended transactions, which a confirming standby already has. So it need not wait.
	q.Queue("SET LOCAL synchronous_commit = local")
	q.Queue(sqlFloor, lockEpoch)
	q.Queue(sqlCommit)
	answers := conn.SendBatch(ctx, &q)
	for range 2 {
		_, err = answers.Exec()
	}
	if err == nil {
		tag, failed := answers.Exec()
		written, err = tag.RowsAffected() > 0, failed
	}
	if closed := answers.Close(); err != nil || closed != nil {
		s.cfg.Log.Debug("no floor could be written for the feed", "err", err)
		return false
	}
	return written
}
