package postgres

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
)

// The feed ends below the oldest transaction that is open, and the server counts those of all its databases: a nightly import elsewhere would hold
// up every line. So while one stays open, nodes at the primary write down a floor: a number below which every transaction that writes changes has
// ended.
//
// Each of these takes the epoch's lock (shared, or alone) before it gets its number, and the server gives the lock free after the transaction has
// ended for all. Who looks for the floor takes a snapshot first. Whatever transaction of ours has a number below its xmax had that by then, and so
// the lock before: it is among those that hold the lock now, with its number, or it has ended. The least of xmax and of these numbers is the floor.
//
// The row that says so comes after all that it speaks of in the log, so a standby that shows the row shows that, too. What is true once stays true:
// a promoted standby goes on above all numbers that its log has.
//
// A floor in a transaction of its own costs each write a second trip to the standbys. Two rules make that rare:
//
//   - A commit with number n writes the floor n+1 itself, if no holder of the lock has a smaller number. It looks after
//     it got n, so the argument above holds. Whoever sees the row also sees that n has ended.
//   - The horizon steps up from the floor over consecutive numbers whose changes are visible, since those have ended.
//     This covers commits that overlap.
const (
	sqlNewestFloor = "(SELECT below FROM floors ORDER BY below DESC LIMIT 1)"

	// sqlHorizon is where the feed ends. It takes at most 32 steps from the floor.
	sqlHorizon = `CASE WHEN ` + sqlXMin + ` = ` + sqlXMax + ` THEN ` + sqlXMin + ` ELSE coalesce((
		SELECT (SELECT n::text::xid8
			FROM generate_series(below::text::int8, below::text::int8 + 32) WITH ORDINALITY AS steps(n, step)
			WHERE step > 32 OR (SELECT id FROM changes WHERE xid = n::text::xid8 LIMIT 1) IS NULL ORDER BY step LIMIT 1)
		FROM ` + sqlNewestFloor + ` AS f WHERE below > ` + sqlXMin + `), ` + sqlXMin + `) END`

	// isWriter is for a session a that writes for Shortline: it holds the lock $1 in this database, or waits for it.
	isWriter = `a.pid IN (SELECT l.pid FROM pg_locks l WHERE l.locktype = 'advisory' AND l.objsubid = 1 AND l.classid = ($1::int8 >> 32)::oid
			AND l.objid = ($1::int8 & 4294967295)::oid AND l.database = (SELECT oid FROM pg_database WHERE datname = current_database()))`

	// sqlFloor writes nothing where that would not move the horizon. The numbers of sessions have 32 bits, and lie around xmax.
	sqlFloor = `INSERT INTO floors (below)
		SELECT floor FROM (SELECT least(xmax, (SELECT min(xmax - (xmax - a.backend_xid::text::int8 + 6442450944) % 4294967296 + 2147483648)
			FROM pg_stat_activity a WHERE ` + isWriter + `))::text::xid8 AS floor, horizon
			FROM (SELECT ` + sqlXMax + `::text::int8 AS xmax, ` + sqlHorizon + ` AS horizon) AS h) AS f
		WHERE floor > horizon ON CONFLICT DO NOTHING`

	// sqlOwnFloor is the last write of a commit. age counts back from the transaction's own number.
	sqlOwnFloor = `INSERT INTO floors (below) SELECT (pg_current_xact_id()::text::int8 + 1)::text::xid8
		WHERE NOT EXISTS (SELECT FROM pg_stat_get_activity(NULL) a WHERE age(a.backend_xid) > 0 AND ` + isWriter + `)
		ON CONFLICT DO NOTHING`
)

const (
	// floorAfter is how long the same transaction has to be the oldest one before a floor is looked for: most that hold the feed are ours, or short.
	floorAfter = 10 * time.Millisecond
	// floorEvery is how long the horizon may stand still while nothing waits behind it: memory is as old as that.
	floorEvery = 250 * time.Millisecond
)

// floor decides when to look for one.
type floor struct {
	mu      sync.Mutex
	oldest  uint64    // guarded by mu, as is what follows: the transaction that has been the oldest
	since   time.Time // since when
	horizon uint64
	moved   time.Time // when the horizon did
	foreign bool      // a floor has helped since then, so the oldest is none of ours
	next    time.Time // not before
	pause   time.Duration
}

// due is told what was read from a server, and tells whether to look for a floor now. urgent says that somebody waits for all that is there.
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

// looked is told whether a floor was written. Where none was, what is open is probably ours, and ends.
func (f *floor) looked(written bool, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.foreign = f.foreign || written
	if !f.foreign {
		f.pause = min(2*f.pause, floorEvery/5)
		f.next = now.Add(f.pause)
	}
}

// floors keeps the two servers of a node apart: a standby's transactions are those of another moment.
type floors struct {
	primary, standby floor
	committed        atomic.Uint64 // the transaction that this node committed last
	inUse            atomic.Bool   // the horizon of the last page stood on a floor, so commits write their own
	oldest           atomic.Uint64 // the oldest open transaction of the last page
	stuck            atomic.Bool   // it was that of the page before, too, so polls look at floors
}

// polled is told the head of each page.
func (f *floors) polled(row *headRow) {
	same, onFloor := f.oldest.Swap(row.oldest) == row.oldest, row.Horizon > row.oldest
	f.inUse.Store(onFloor)
	f.stuck.Store(onFloor || same && row.oldest < row.XMax)
}

// due returns the floor that is to be looked for now, or nil. A node that reads from a standby cares for its own commits
// only. Others may be far from the primary.
func (f *floors) due(row *headRow, urgent bool, now time.Time) *floor {
	switch {
	case !row.follows && f.primary.due(row, urgent, now):
		return &f.primary
	case row.follows && f.standby.due(row, urgent, now) && row.waiting && f.committed.Load() >= row.Horizon:
		return &f.standby
	}
	return nil
}

// raise writes a floor if it is time to and there is one that helps. What goes wrong is no fault: the feed goes on when the transaction ends.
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
	q.Queue("SET LOCAL synchronous_commit = local") // it speaks of what has ended, which a standby that confirms has, too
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
