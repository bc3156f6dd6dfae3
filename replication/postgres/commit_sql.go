package postgres

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
	"github.com/shortline/shortline/replication"
)

// These are the statements of the first round trip. Each sees what was committed before it began, so a read after a
// lock is up to date.
//
// Locks are taken in one order: the epoch, then rows of queues and keys by id. A new row cannot be locked. If two
// transactions insert the same row, the second waits in its INSERT, fails and retries. This cannot deadlock: an INSERT
// waits only for a transaction that has all its other locks, and inserts follow the order of tables and ids below. The
// same applies to idempotency rows, which are read after the stores are locked and are written last.
const (
	sqlBegin     = "BEGIN ISOLATION LEVEL READ COMMITTED" // not READ WRITE, which would bypass a fence
	sqlLockEpoch = "SELECT pg_advisory_xact_lock_shared($1)"
	sqlControl   = "SELECT epoch FROM control WHERE one"
	sqlLockRows  = `SELECT store, live, service_s, rev, length, observed_at, hour, samples, sum, sumsq, min, max,
		served, busy_ms FROM queues WHERE store = ANY($1) ORDER BY store FOR UPDATE`
	sqlStores   = "SELECT id, rev, body FROM stores WHERE id = ANY($1)"
	sqlLockKeys = "SELECT id, rev, hash, body FROM keys WHERE id = ANY($1) ORDER BY id FOR UPDATE"
	// The lock on a store's row in queues also guards its notes.
	sqlNotes   = "SELECT store, body FROM lines WHERE store = ANY($1)"
	sqlAnswers = `SELECT i.Scope, i.key, i.body_hash, i.answer, i.at, i.expires
		FROM unnest($1::bytea[], $2::bytea[]) AS u(scope, key)
		JOIN idempotency i ON i.Scope = u.Scope AND i.key = u.key`
)

// Statements of the second round trip.
const (
	sqlUpdateQueues = `UPDATE queues q SET live = u.live, service_s = u.service_s, rev = u.rev,
		length = CASE WHEN u.reported THEN u.length END, observed_at = CASE WHEN u.reported THEN u.observed_at END,
		hour = u.hour, samples = u.samples, sum = u.sum, sumsq = u.sumsq, min = u.min, max = u.max,
		served = u.served, busy_ms = u.busy_ms FROM ` + unnestQueues + ` WHERE q.store = u.store`
	sqlInsertQueues = `INSERT INTO queues (store, live, service_s, rev, length, observed_at,
		hour, samples, sum, sumsq, min, max, served, busy_ms)
		SELECT store, live, service_s, rev, CASE WHEN reported THEN length END, CASE WHEN reported THEN observed_at END,
		hour, samples, sum, sumsq, min, max, served, busy_ms FROM ` + unnestQueues
	unnestQueues = `unnest($1::text[], $2::bool[], $3::float8[], $4::int8[], $5::bool[], $6::int4[],
		$7::timestamptz[], $8::timestamptz[],
		$9::int8[], $10::int8[], $11::int8[], $12::int8[], $13::int8[], $14::int8[], $15::int8[])
		AS u(store, live, service_s, rev, reported, length, observed_at,
		hour, samples, sum, sumsq, min, max, served, busy_ms)`

	sqlUpdateStores = `UPDATE stores s SET rev = u.rev, deleted = u.deleted, cell = NULLIF(u.cell, 0), body = u.body
		FROM ` + unnestStores + ` WHERE s.id = u.id`
	sqlInsertStores = `INSERT INTO stores (id, rev, deleted, cell, body) ` +
		`SELECT id, rev, deleted, NULLIF(cell, 0), body FROM ` + unnestStores
	unnestStores = "unnest($1::text[], $2::int8[], $3::bool[], $4::int8[], $5::text[]) " +
		"AS u(id, rev, deleted, cell, body)"

	sqlRollups = `INSERT INTO rollups AS r (store, hour, samples, sum, sumsq, min, max)
		SELECT * FROM unnest($1::text[], $2::timestamptz[], $3::int8[], $4::int8[], $5::int8[], $6::int8[], $7::int8[])
		ON CONFLICT (store, hour) DO UPDATE SET samples = r.Samples + excluded.samples, sum = r.Sum + excluded.sum,
		sumsq = r.SumSq + excluded.sumsq, min = least(r.Min, excluded.min), max = greatest(r.Max, excluded.max)`

	sqlUpdateKeys = `UPDATE keys k SET rev = u.rev, body = u.body
		FROM unnest($1::text[], $2::int8[], $3::bytea[], $4::text[]) AS u(id, rev, hash, body) WHERE k.ID = u.id`
	sqlInsertKeys = "INSERT INTO keys (id, rev, hash, body) " +
		"SELECT * FROM unnest($1::text[], $2::int8[], $3::bytea[], $4::text[])"

	sqlDropAnswers = "DELETE FROM idempotency i USING unnest($1::bytea[], $2::bytea[]) AS u(scope, key) " +
		"WHERE i.Scope = u.Scope AND i.key = u.key"
	sqlAddAnswers = `INSERT INTO idempotency (scope, key, body_hash, answer, at, expires)
		SELECT scope, key, body_hash, answer, $5, expires
		FROM unnest($1::bytea[], $2::bytea[], $3::bytea[], $4::text[], $6::timestamptz[])
		AS u(scope, key, body_hash, answer, expires)`

	sqlChanges = `INSERT INTO changes (` + changeColumns + `) SELECT ` + changeValues + ` FROM unnest(` +
		changeArrays + `)
		WITH ORDINALITY AS u(kind, rev, subject, length, observed_at, queue_rev, hash, body, learned_s, n)`
	changeColumns = "id, epoch, committed_at, kind, rev, subject, length, observed_at, queue_rev, hash, body, learned_s"
	changeValues  = `n, $1, $2, kind, rev, subject,
		CASE kind WHEN 3 THEN length END, CASE kind WHEN 3 THEN observed_at END,
		NULLIF(queue_rev, 0), NULLIF(hash, ''), NULLIF(body, ''), NULLIF(learned_s, 0)`
	changeArrays = "$3::int2[], $4::int8[], $5::text[], $6::int4[], $7::timestamptz[], $8::int8[], $9::bytea[], " +
		"$10::text[], $11::float8[]"

	// Only transactions with notes use these two.
	sqlNotedChanges = `INSERT INTO changes (` + changeColumns + `, notes) SELECT ` + changeValues +
		`, NULLIF(notes, '') FROM unnest(` + changeArrays + `, $12::text[])
		WITH ORDINALITY AS u(kind, rev, subject, length, observed_at, queue_rev, hash, body, learned_s, notes, n)`
	sqlSetNotes = `INSERT INTO lines (store, body) SELECT * FROM unnest($1::text[], $2::text[])
		ON CONFLICT (store) DO UPDATE SET body = excluded.body`

	sqlPosition = "SELECT pg_current_xact_id()::text::int8"
	// sqlNewest is for results that show other transactions' writes. The newest visible change, which may be our own,
	// is at least as new as the locked rows. It also has a change row, so it can be found after a failover.
	sqlNewest = `SELECT coalesce((SELECT xid::text::int8 FROM changes c ORDER BY c.xid DESC, c.id DESC LIMIT 1),
		pg_snapshot_xmax(pg_current_snapshot())::text::int8 - 1)`
	sqlCommit    = "COMMIT"
	sqlInsertLSN = "SELECT (pg_current_wal_insert_lsn() - '0/0')::int8"
)

// plan starts a plan with the given stores.
func (c *commit) plan(stores map[shortline.StoreID]*replication.PlanStore) {
	c.b = replication.Plan{
		Rollups: map[replication.RollupID]*replication.Sums{}, Stores: stores,
		Keys: map[shortline.KeyID]*replication.PlanKey{}, Answers: map[replication.AnswerID]*replication.PlanAnswer{},
	}
}

// storesByID returns the plan's stores in lock order.
func (c *commit) storesByID() []*replication.PlanStore {
	return slices.SortedFunc(maps.Values(c.b.Stores), func(r, o *replication.PlanStore) int {
		return cmp.Compare(r.ID, o.ID)
	})
}

// load begins the transaction, then locks and reads the wanted rows.
func (c *commit) load(ctx context.Context, w *wanted) error {
	c.plan(map[shortline.StoreID]*replication.PlanStore{})
	var q pgx.Batch
	q.Queue(sqlBegin)
	q.Queue(sqlLockEpoch, lockEpoch)
	q.Queue(sqlControl).QueryRow(func(row pgx.Row) error {
		err := row.Scan(&c.epoch)
		if errors.Is(err, pgx.ErrNoRows) {
			err = errNoControl
		}
		return err
	})
	if len(w.stores) > 0 {
		q.Queue(sqlLockRows, sorted(w.stores)).Query(c.scanQueues)
	}
	if len(w.bodies) > 0 {
		q.Queue(sqlStores, sorted(w.bodies)).Query(c.scanStores)
	}
	if len(w.notes) > 0 {
		q.Queue(sqlNotes, sorted(w.notes)).Query(c.scanNotes)
	}
	if len(w.keys) > 0 {
		q.Queue(sqlLockKeys, sorted(w.keys)).Query(c.scanKeys)
	}
	if len(w.answers) > 0 {
		scopes, keys := w.answerColumns()
		q.Queue(sqlAnswers, scopes, keys).Query(c.scanAnswers)
	}
	return c.conn.SendBatch(ctx, &q).Close()
}

// wanted lists the rows that some writes touch.
type wanted struct {
	stores, bodies, notes map[shortline.StoreID]bool // bodies, notes: also read the tables stores and lines
	keys                  map[shortline.KeyID]bool
	answers               map[replication.AnswerID]bool
}

func wantedBy(writes []replication.Write) *wanted {
	w := &wanted{map[shortline.StoreID]bool{}, map[shortline.StoreID]bool{}, map[shortline.StoreID]bool{},
		map[shortline.KeyID]bool{}, map[replication.AnswerID]bool{}}
	for i := range writes {
		if k := writes[i].Idempotency; k != nil {
			w.answers[replication.AnswerID{Scope: k.Scope, Key: k.Key}] = true
		}
		for _, it := range writes[i].Items {
			if id := it.NotesOf(); id != "" {
				w.notes[id] = true
			}
			switch {
			case it.Queue != nil:
				w.stores[it.Queue.ID] = true
			case it.Usual != nil:
				w.stores[it.Usual.ID] = true
			case it.Put != nil:
				w.stores[it.Put.ID], w.bodies[it.Put.ID] = true, true
			case it.Delete != "":
				w.stores[it.Delete], w.bodies[it.Delete] = true, true
			case it.Use != nil:
				w.keys[it.Use.ID] = true
			default:
				w.keys[it.Key.ID] = true
			}
		}
	}
	return w
}

func sorted[T ~string](ids map[T]bool) []string {
	out := make([]string, 0, len(ids))
	for id := range ids {
		out = append(out, string(id))
	}
	slices.Sort(out)
	return out
}

func (w *wanted) answerColumns() (scopes, keys [][]byte) {
	for id := range w.answers {
		scopes, keys = append(scopes, []byte(id.Scope)), append(keys, []byte(id.Key))
	}
	return scopes, keys
}

func (c *commit) scanQueues(rows pgx.Rows) error {
	var length pgtype.Int4
	var at, hour pgtype.Timestamptz
	for rows.Next() {
		r := &replication.PlanStore{Stored: true}
		n := &r.Newest
		err := rows.Scan((*string)(&r.ID), &r.Live, &r.ServiceS, &r.Queue.Rev, &length, &at, &hour,
			&n.Samples, &n.Sum, &n.SumSq, &n.Min, &n.Max, &r.Flow.Served, &r.Flow.BusyMS)
		if err != nil {
			return fmt.Errorf("queues: %w", err)
		}
		r.Hour = hour.Time.UTC()
		if length.Valid && at.Valid {
			r.Queue.Length, r.Queue.UpdatedAt = int(length.Int32), at.Time.UTC()
		} else {
			r.QueueGone = r.Queue.Rev > 0
		}
		c.b.Stores[r.ID] = r
	}
	return rows.Err()
}

func (c *commit) scanStores(rows pgx.Rows) error {
	for rows.Next() {
		var id, body string
		var rev uint64
		if err := rows.Scan(&id, &rev, &body); err != nil {
			return fmt.Errorf("stores: %w", err)
		}
		// Ignore a store that was created after we locked the rows. Our INSERT of it would fail, and we would retry.
		if r := c.b.Stores[shortline.StoreID(id)]; r != nil {
			r.Rev, r.Body = rev, body
		}
	}
	return rows.Err()
}

func (c *commit) scanNotes(rows pgx.Rows) error {
	for rows.Next() {
		var id, body string
		if err := rows.Scan(&id, &body); err != nil {
			return fmt.Errorf("notes: %w", err)
		}
		if r := c.b.Stores[shortline.StoreID(id)]; r != nil {
			var err error
			if r.Notes, err = decodeNotes(id, &body); err != nil {
				return err
			}
		}
	}
	return rows.Err()
}

func (c *commit) scanKeys(rows pgx.Rows) error {
	for rows.Next() {
		var id string
		k := &replication.PlanKey{Stored: true}
		if err := rows.Scan(&id, &k.Rev, &k.Hash, &k.Body); err != nil {
			return fmt.Errorf("keys: %w", err)
		}
		c.b.Keys[shortline.KeyID(id)] = k
	}
	return rows.Err()
}

func (c *commit) scanAnswers(rows pgx.Rows) error {
	for rows.Next() {
		var scope, key, hash []byte
		var answer string
		r := &replication.PlanAnswer{Stored: true}
		if err := rows.Scan(&scope, &key, &hash, &answer, &r.At, &r.Expires); err != nil {
			return fmt.Errorf("idempotency keys: %w", err)
		}
		r.At = r.At.UTC()
		if len(hash) != len(r.Hash) {
			return fmt.Errorf("idempotency key %q: its hash has %d bytes", key, len(hash))
		}
		copy(r.Hash[:], hash)
		if err := json.Unmarshal([]byte(answer), &r.Items); err != nil {
			return fmt.Errorf("idempotency key %q: its answer: %w", key, err)
		}
		c.b.Answers[replication.AnswerID{Scope: string(scope), Key: string(key)}] = r
	}
	return rows.Err()
}

// queueWrites queues the statements for the changed rows only, in lock order.
func (c *commit) queueWrites(q *pgx.Batch) error {
	stores := c.storesByID()
	for _, stored := range []bool{true, false} {
		var queues queueColumns
		var bodies storeColumns
		for _, r := range stores {
			if r.Stored != stored {
				continue
			}
			if r.Dirty || r.QueueDirty {
				queues.add(r)
			}
			if r.Dirty {
				bodies.add(r)
			}
		}
		queues.queue(q, stored)
		bodies.queue(q, stored)
	}
	if err := queueNotes(q, stores); err != nil {
		return err
	}
	c.queueRollups(q)
	c.queueKeys(q)
	if err := c.queueAnswers(q); err != nil {
		return err
	}
	return c.queueChanges(q)
}

func queueNotes(q *pgx.Batch, stores []*replication.PlanStore) error {
	var ids, bodies []string
	for _, r := range stores {
		if !r.NotesDirty {
			continue
		}
		body, err := json.Marshal(r.Notes)
		if err != nil {
			return fmt.Errorf("the notes of store %s as JSON: %w", r.ID, err)
		}
		ids, bodies = append(ids, string(r.ID)), append(bodies, string(body))
	}
	if len(ids) > 0 {
		q.Queue(sqlSetNotes, ids, bodies)
	}
	return nil
}

// cellRes is the resolution of stores.cell: cells of some 5 km². No node reads the column.
// docs/design/search.md says why it stays.
const cellRes = 7

// cellOf returns the cell of a store that was put, or 0 for a deleted one.
func cellOf(r *replication.PlanStore) geo.Cell {
	if !r.Live {
		return 0
	}
	return geo.CellAt(r.Point, cellRes)
}

// choose returns update for existing rows, and insert for new ones.
func choose(stored bool, update, insert string) string {
	if stored {
		return update
	}
	return insert
}

type queueColumns struct {
	ids                                  []string
	live, reported                       []bool
	serviceS                             []float64
	revs, samples, sums, sumsq, min, max []int64
	served, busy                         []int64
	lengths                              []int32
	at, hours                            []time.Time
}

func (c *queueColumns) add(r *replication.PlanStore) {
	n := &r.Newest
	c.ids, c.live, c.serviceS = append(c.ids, string(r.ID)), append(c.live, r.Live), append(c.serviceS, r.ServiceS)
	c.revs, c.reported = append(c.revs, int64(r.Queue.Rev)), append(c.reported, r.Queue.Rev > 0 && !r.QueueGone)
	c.lengths, c.at = append(c.lengths, int32(r.Queue.Length)), append(c.at, r.Queue.UpdatedAt)
	c.hours, c.samples, c.sums = append(c.hours, r.Hour), append(c.samples, n.Samples), append(c.sums, n.Sum)
	c.sumsq, c.min, c.max = append(c.sumsq, n.SumSq), append(c.min, n.Min), append(c.max, n.Max)
	c.served, c.busy = append(c.served, r.Flow.Served), append(c.busy, r.Flow.BusyMS)
}

func (c *queueColumns) queue(q *pgx.Batch, stored bool) {
	if len(c.ids) > 0 {
		q.Queue(choose(stored, sqlUpdateQueues, sqlInsertQueues),
			c.ids, c.live, c.serviceS, c.revs, c.reported, c.lengths, c.at, c.hours,
			c.samples, c.sums, c.sumsq, c.min, c.max, c.served, c.busy)
	}
}

type storeColumns struct {
	ids, bodies []string
	revs, cells []int64
	deleted     []bool
}

func (c *storeColumns) add(r *replication.PlanStore) {
	c.ids, c.bodies, c.deleted = append(c.ids, string(r.ID)), append(c.bodies, r.Body), append(c.deleted, !r.Live)
	c.revs, c.cells = append(c.revs, int64(r.Rev)), append(c.cells, int64(cellOf(r)))
}

func (c *storeColumns) queue(q *pgx.Batch, stored bool) {
	if len(c.ids) > 0 {
		q.Queue(choose(stored, sqlUpdateStores, sqlInsertStores), c.ids, c.revs, c.deleted, c.cells, c.bodies)
	}
}

func (c *commit) queueRollups(q *pgx.Batch) {
	var ids []string
	var hours []time.Time
	var samples, sums, sumsq, lo, hi []int64
	for id, r := range c.b.Rollups {
		ids, hours = append(ids, string(id.Store)), append(hours, id.Hour)
		samples, sums, sumsq, lo, hi = append(samples, r.Samples), append(sums, r.Sum), append(sumsq, r.SumSq),
			append(lo, r.Min), append(hi, r.Max)
	}
	if len(ids) > 0 {
		q.Queue(sqlRollups, ids, hours, samples, sums, sumsq, lo, hi)
	}
}

func (c *commit) queueKeys(q *pgx.Batch) {
	for _, stored := range []bool{true, false} {
		var ids, bodies []string
		var revs []int64
		var hashes [][]byte
		for _, id := range slices.Sorted(maps.Keys(c.b.Keys)) {
			if k := c.b.Keys[id]; k.Dirty && k.Stored == stored {
				ids, revs, hashes, bodies =
					append(ids, string(id)), append(revs, int64(k.Rev)), append(hashes, k.Hash), append(bodies, k.Body)
			}
		}
		if len(ids) > 0 {
			q.Queue(choose(stored, sqlUpdateKeys, sqlInsertKeys), ids, revs, hashes, bodies)
		}
	}
}

// queueAnswers inserts the new idempotency rows. If another transaction has added a key meanwhile, the INSERT fails and
// the next attempt finds that answer.
func (c *commit) queueAnswers(q *pgx.Batch) error {
	var scopes, keys, hashes, oldScopes, oldKeys [][]byte
	var answers []string
	var expires []time.Time
	ids := slices.SortedFunc(maps.Keys(c.b.Answers), func(a, b replication.AnswerID) int {
		return cmp.Or(cmp.Compare(a.Scope, b.Scope), cmp.Compare(a.Key, b.Key))
	})
	for _, id := range ids {
		a := c.b.Answers[id]
		if !a.Dirty {
			continue
		}
		answer, err := json.Marshal(a.Items)
		if err != nil {
			return fmt.Errorf("idempotency key %q: its answer: %w", id.Key, err)
		}
		scopes, keys, hashes = append(scopes, []byte(id.Scope)), append(keys, []byte(id.Key)), append(hashes, a.Hash[:])
		answers, expires = append(answers, string(answer)), append(expires, a.Expires)
		if a.Stored {
			oldScopes, oldKeys = append(oldScopes, []byte(id.Scope)), append(oldKeys, []byte(id.Key))
		}
	}
	if len(oldKeys) > 0 {
		q.Queue(sqlDropAnswers, oldScopes, oldKeys)
	}
	if len(keys) > 0 {
		q.Queue(sqlAddAnswers, scopes, keys, hashes, answers, c.b.Now, expires)
	}
	return nil
}

func (c *commit) queueChanges(q *pgx.Batch) error {
	n := len(c.b.Changes)
	if n == 0 {
		return nil
	}
	var notes []string // nil if no change has notes
	kinds, lengths, revs, queueRevs := make([]int16, n), make([]int32, n), make([]int64, n), make([]int64, n)
	subjects, bodies, hashes, at, learned :=
		make([]string, n), make([]string, n), make([][]byte, n), make([]time.Time, n), make([]float64, n)
	for i := range c.b.Changes {
		ch := &c.b.Changes[i]
		kinds[i], revs[i], subjects[i], bodies[i], hashes[i] =
			int16(ch.Kind), int64(ch.Rev), ch.Subject, ch.Body, ch.Hash
		lengths[i], at[i], queueRevs[i] = int32(ch.Queue.Length), ch.Queue.UpdatedAt, int64(ch.QueueRev)
		learned[i] = ch.Queue.LearnedS
		if ch.Notes == nil {
			continue
		}
		body, err := json.Marshal(ch.Notes)
		if err != nil {
			return fmt.Errorf("the notes of store %s as JSON: %w", ch.Subject, err)
		}
		if notes == nil {
			notes = make([]string, n)
		}
		notes[i] = string(body)
	}
	args := []any{int64(c.epoch), c.b.Now, kinds, revs, subjects, lengths, at, queueRevs, hashes, bodies, learned}
	if notes == nil {
		q.Queue(sqlChanges, args...)
	} else {
		q.Queue(sqlNotedChanges, append(args, notes)...)
	}
	return nil
}
