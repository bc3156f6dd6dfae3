package postgres

import (
	"errors"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/replication"
)

// memory caches queue rows as this process last committed them. A store's reports mostly come through one node. So the
// cache is usually current, and a report needs no read first.
//
// Correctness does not depend on the cache. sqlRecalled checks the rows as it writes them. If one is stale, the
// transaction rolls back and is retried with a read.
type memory struct {
	mu    sync.Mutex
	epoch uint64                         // the epoch of the rows; mu guards this and the fields below
	rows  map[shortline.StoreID]recalled // only stores that exist
	last  time.Time                      // the time of the last commit
	doubt int                            // grows after a stale row, up to maxDoubt; shrinks after a success
	read  int                            // how many of the next commits bypass the cache
}

// recalled is a cached row. Its transaction began after since.
type recalled struct {
	row   *replication.PlanStore
	since time.Time
}

const (
	maxRecalled = 50_000 // some 15 MB
	maxDoubt    = 10
	// recallWithin is how long after a commit the cache may be used. If a transaction is sent whole and its connection
	// breaks, the outcome is unknown. So after an idle spell, a read first shows whether the server is still there.
	recallWithin = 100 * time.Millisecond
)

// take removes and returns the stores' rows, if all of them are cached. The caller owns them until it passes them to
// keep. epoch is the epoch to write in (0: any).
//
// since is when the connection was known to be open. Older rows are not used, because the server may have lost them in
// a restore before the connection was made.
func (m *memory) take(
	ids map[shortline.StoreID]bool, since time.Time, epoch uint64,
) (map[shortline.StoreID]*replication.PlanStore, uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.read > 0 {
		m.read--
		return nil, 0
	}
	if epoch != 0 && epoch != m.epoch || time.Since(m.last) > recallWithin {
		return nil, 0
	}
	for id := range ids {
		if r, ok := m.rows[id]; !ok || r.since.Before(since) {
			return nil, 0
		}
	}
	rows := make(map[shortline.StoreID]*replication.PlanStore, len(ids))
	for id := range ids {
		rows[id] = m.rows[id].row
		delete(m.rows, id)
	}
	return rows, m.epoch
}

// keep caches the rows of a transaction that began after since and committed in the given epoch.
func (m *memory) keep(rows map[shortline.StoreID]*replication.PlanStore, since time.Time, epoch uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.last = time.Now()
	if m.rows == nil || m.epoch != epoch {
		m.rows, m.epoch = make(map[shortline.StoreID]recalled), epoch
	}
	for id, r := range rows {
		if !r.Live {
			delete(m.rows, id)
			continue
		}
		if len(m.rows) >= maxRecalled {
			for other := range m.rows { // evict any row
				delete(m.rows, other)
				break
			}
		}
		r.Stored, r.Dirty, r.QueueDirty, r.Body = true, false, false, ""
		r.Notes, r.NotesDirty = nil, false
		m.rows[id] = recalled{r, since}
	}
}

// forget clears the cache after the server did not answer. Other connections may be dead too.
func (m *memory) forget() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.rows = nil
}

// judge records whether the taken rows were current. They are often stale if several nodes take turns on the same
// stores, and each miss wastes a transaction. The cache pays off while at most a third of the attempts miss.
func (m *memory) judge(same bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if same {
		m.doubt = max(m.doubt-1, 0)
		return
	}
	m.doubt = min(m.doubt+2, maxDoubt)
	m.read = 1<<m.doubt - 1
}

// errOutdated means that nothing was written, because the rows must be read first.
var errOutdated = errors.New("other rows are stored than those that were written last")

// sqlLockEpochSoon is sqlLockEpoch with a short lock timeout. Waiting is pointless, because the holder of a row's lock
// will make our cached copy stale.
const sqlLockEpochSoon = "SELECT set_config('lock_timeout', '100ms', true), pg_advisory_xact_lock_shared($1)"

// sqlRecalled writes cached queues and their changes. It fails with stateNotNumber if a row or the epoch has changed.
// Every change of a queue advances its rev. A report also depends on live and service_s, so these are compared too.
const sqlRecalled = `WITH written AS (UPDATE queues q SET rev = u.rev, length = u.length, observed_at = u.observed_at,
			hour = u.hour, samples = u.samples,
		sum = u.sum, sumsq = u.sumsq, min = u.min, max = u.max, served = u.served, busy_ms = u.busy_ms
		FROM unnest($3::text[], $4::float8[], $5::int8[], $6::int4[], $7::timestamptz[], $8::timestamptz[],
			$9::int8[], $10::int8[], $11::int8[],
		$12::int8[], $13::int8[], $14::int8[], $15::int8[], $16::float8[], $17::int8[])
		AS u(store, service_s, rev, length, observed_at,
			hour, samples, sum, sumsq, min, max, served, busy_ms, learned_s, n)
		WHERE q.store = u.store AND q.rev = u.rev - 1 AND q.live AND q.service_s = u.service_s
		RETURNING u.n, q.store, q.rev, q.length, q.observed_at, u.learned_s),
	told AS (INSERT INTO changes (id, epoch, committed_at, kind, rev, subject, length, observed_at, learned_s)
		SELECT n, $1, $2, 3, rev, store, length, observed_at, NULLIF(learned_s, 0) FROM written RETURNING id)
	SELECT CASE WHEN count(*) = cardinality($3) AND EXISTS (SELECT FROM control WHERE one AND epoch = $1) THEN 0
		ELSE (count(*) ||
			' rows are as this node remembers them, not all, or the epoch is over: it reads them and tries again')::int
		END FROM told`

// recall fills the plan from the cache and reports whether it could. It handles only reports. open is the result of
// openSince.
func (c *commit) recall(m *memory, w *wanted, open time.Time, epoch uint64) bool {
	if len(w.bodies) > 0 || len(w.notes) > 0 || len(w.keys) > 0 {
		return false
	}
	rows, in := m.take(w.stores, open, epoch)
	if rows == nil {
		return false
	}
	c.recalled, c.epoch = true, in
	c.plan(rows)
	return true
}

// openSince returns the earliest time at which the connection was known to be open.
func openSince(conn *pgx.Conn) time.Time {
	const key = "shortline.since"
	data := conn.PgConn().CustomData()
	since, ok := data[key].(time.Time)
	if !ok {
		since = time.Now()
		data[key] = since
	}
	return since
}

// remember takes the error of store. After a commit, it caches the rows. If using the cache made the transaction fail,
// it returns errOutdated.
func (c *commit) remember(m *memory, err error) error {
	state := sqlState(err)
	switch {
	case err == nil:
		m.keep(c.b.Stores, c.since, c.epoch)
		if c.recalled {
			m.judge(true)
		}
	case state == "":
		m.forget()
	case !c.recalled || errors.Is(err, replication.ErrOutcomeUnknown):
	case state == stateNotNumber:
		m.judge(false)
		return errOutdated
	case state == stateLockTimeout, inTheWay(err):
		return errOutdated
	}
	return err
}

// queueRecalled queues a whole transaction except its COMMIT. The plan must have updated all its rows. Idempotency keys
// are assumed to be new. If one is not, its INSERT fails.
func (c *commit) queueRecalled(q *pgx.Batch) error {
	q.Queue(sqlBegin)
	q.Queue(sqlLockEpochSoon, lockEpoch)
	var u queueColumns
	learned, places := make([]float64, 0, len(c.b.Stores)), make([]int64, 0, len(c.b.Stores))
	place := make(map[string]int64, len(c.b.Changes))
	for i := range c.b.Changes {
		place[c.b.Changes[i].Subject] = int64(i + 1)
	}
	for _, r := range c.storesByID() {
		u.add(r)
		learned, places = append(learned, r.Queue.LearnedS), append(places, place[string(r.ID)])
	}
	q.Queue(sqlRecalled, int64(c.epoch), c.b.Now, u.ids, u.serviceS, u.revs, u.lengths, u.at, u.hours,
		u.samples, u.sums, u.sumsq, u.min, u.max, u.served, u.busy, learned, places)
	c.queueRollups(q)
	return c.queueAnswers(q)
}
