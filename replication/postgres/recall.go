package postgres

import (
	"errors"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/replication"
)

// memory has rows of queues as this process committed them last. The reports of a store mostly come through one node, so that what it
// remembers is what is stored, and a report need not be preceded by a read. Nothing rests on that: the statement that writes the rows looks
// whether it is so (sqlRecalled), and where it is not, the transaction is rolled back and begins anew with a read.
type memory struct {
	mu    sync.Mutex
	epoch uint64                         // guarded by mu, as is what follows: the one in which the rows were committed
	rows  map[shortline.StoreID]recalled // of stores that exist
	last  time.Time                      // when a transaction was committed
	doubt int                            // grows when a row was another one, up to maxDoubt, and shrinks when all were the same
	read  int                            // how many commits read first, whatever is remembered
}

// recalled is a row that was committed in a transaction that began after since.
type recalled struct {
	row   *replication.PlanStore
	since time.Time
}

const (
	maxRecalled = 50_000 // some 15 MB
	maxDoubt    = 10
	// recallWithin is how long after a commit nothing need be read. A transaction that is sent whole may have been committed where its connection breaks;
	// after a silence the read tells first whether the server is still there.
	recallWithin = 100 * time.Millisecond
)

// take hands over the rows of the stores, if it has all of them. since is when the connection was known to be open: it is to the server as that
// was then, and what was committed earlier may have been lost in a restore. epoch is the one to write in; 0: any. The rows belong to the caller, and
// are forgotten unless keep gets them back.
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

// keep remembers the rows of a transaction that began after since and was committed in an epoch.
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
			for other := range m.rows { // any
				delete(m.rows, other)
				break
			}
		}
		r.Stored, r.Dirty, r.QueueDirty, r.Body = true, false, false, ""
		r.Notes, r.NotesDirty = nil, false
		m.rows[id] = recalled{r, since}
	}
}

// forget is for when the server did not answer: it may not answer on other connections either.
func (m *memory) forget() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.rows = nil
}

// judge is told whether rows that were taken were those that are stored. Where several nodes write the same stores by turns they often are not,
// and each time costs a transaction: it pays as long as no more than a third of them are in vain.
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

// errOutdated says that nothing was written, because something has to be read first.
var errOutdated = errors.New("other rows are stored than those that were written last")

// sqlLockEpochSoon is sqlLockEpoch in a transaction that does not wait for others: whatever they hold is another row afterwards.
const sqlLockEpochSoon = "SELECT set_config('lock_timeout', '100ms', true), pg_advisory_xact_lock_shared($1)"

// sqlRecalled writes queues of which the rows are remembered, and their changes. It fails (stateNotNumber) where one is another row by now, or the
// epoch another one. Each change of a queue moves its rev on; what a report depends on beside that are the two columns that are compared too.
const sqlRecalled = `WITH written AS (UPDATE queues q SET rev = u.rev, length = u.length, observed_at = u.observed_at, hour = u.hour, samples = u.samples,
		sum = u.sum, sumsq = u.sumsq, min = u.min, max = u.max, served = u.served, busy_ms = u.busy_ms
		FROM unnest($3::text[], $4::float8[], $5::int8[], $6::int4[], $7::timestamptz[], $8::timestamptz[], $9::int8[], $10::int8[], $11::int8[],
		$12::int8[], $13::int8[], $14::int8[], $15::int8[], $16::float8[], $17::int8[])
		AS u(store, service_s, rev, length, observed_at, hour, samples, sum, sumsq, min, max, served, busy_ms, learned_s, n)
		WHERE q.store = u.store AND q.rev = u.rev - 1 AND q.live AND q.service_s = u.service_s
		RETURNING u.n, q.store, q.rev, q.length, q.observed_at, u.learned_s),
	told AS (INSERT INTO changes (id, epoch, committed_at, kind, rev, subject, length, observed_at, learned_s)
		SELECT n, $1, $2, 3, rev, store, length, observed_at, NULLIF(learned_s, 0) FROM written RETURNING id)
	SELECT CASE WHEN count(*) = cardinality($3) AND EXISTS (SELECT FROM control WHERE one AND epoch = $1) THEN 0
		ELSE (count(*) || ' rows are as this node remembers them, not all, or the epoch is over: it reads them and tries again')::int END FROM told`

// recall fills the plan from memory, and tells whether it could: it does so for reports alone. The connection has been open since the time given.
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

// openSince is a time since when the connection has been open.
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

// remember is told how store ended. It keeps the rows of a transaction that was committed. Where rows from memory kept one from it, the error becomes
// errOutdated.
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

// queueRecalled queues a whole transaction but for its COMMIT. All rows have been updated. An idempotency key is taken to be new; where it is not, its
// INSERT fails.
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
	q.Queue(sqlRecalled, int64(c.epoch), c.b.Now, u.ids, u.serviceS, u.revs, u.lengths, u.at, u.hours, u.samples,
		u.sums, u.sumsq, u.min, u.max,
		u.served, u.busy, learned, places)
	c.queueRollups(q)
	return c.queueAnswers(q)
}
