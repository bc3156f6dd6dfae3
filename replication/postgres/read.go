package postgres

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/replication"
)

// Each read is one statement, and so sees one state of the database, however many tables it reads.
const (
	sqlXMin = "pg_snapshot_xmin(pg_current_snapshot())"
	sqlXMax = "pg_snapshot_xmax(pg_current_snapshot())"

	// sqlHead reads the head from the statement's snapshot. The LSN is read later, so it is an upper bound of what the
	// snapshot shows. On a primary it is the insert position. On a standby it is the received position, because the
	// replay position advances only after a commit becomes visible. The last replayed commit may also be newer than the
	// snapshot.
	sqlHead = `SELECT epoch, pruned_xid, pruned_id, ` + sqlHorizon + ` AS horizon, ` + sqlXMax + ` AS xmax,
		` + sqlXMin + ` AS oldest, ` + sqlBound + ` AS lsn,
		(extract(epoch FROM pg_postmaster_start_time()) * 1000000)::int8 AS server,
		pg_is_in_recovery() AS follows, ` + sqlReplayed + ` AS replayed
		FROM control WHERE one`

	// sqlPage joins the head to every change, and returns it even without changes. No new change can ever appear
	// between the cursor and the horizon.
	sqlPage = `WITH h AS MATERIALIZED (` + sqlHead + `)
		SELECT h.*, ` + sqlWaiting + `, ch.* FROM h
		LEFT JOIN (SELECT xid, id, epoch, kind, rev, committed_at, subject,
			length, observed_at, queue_rev, hash, body, learned_s, notes
		FROM changes WHERE (xid, id) > ($1, $2) AND xid < (SELECT horizon FROM h)
		ORDER BY xid, id LIMIT $3) ch ON true ORDER BY ch.xid, ch.id`
	sqlWaiting = "CASE WHEN horizon < xmax THEN EXISTS (SELECT FROM changes WHERE xid >= h.horizon) ELSE false END"

	sqlRow = `SELECT s.id, s.rev, s.deleted, s.body, q.rev, q.length, q.observed_at, q.served, q.busy_ms, l.body
		FROM stores s JOIN queues q ON q.store = s.id LEFT JOIN lines l ON l.store = s.id `
	// Every table needs the lower bound. Otherwise a merge join rereads all queues before the chunk.
	sqlSnapshot = sqlRow + "AND l.store > $1 WHERE s.id > $1 AND q.store > $1 ORDER BY s.id LIMIT $2"
	sqlRows     = sqlRow + "WHERE NOT s.deleted AND s.id = ANY($1)"

	sqlKeys = "SELECT id, rev, hash, body FROM keys ORDER BY id"

	sqlReadRollups = `SELECT hour, samples, sum, sumsq, min, max FROM rollups
		WHERE store = $1 AND hour >= $2 AND hour < $3
		UNION ALL
		SELECT hour, samples, sum, sumsq, min, max FROM queues
		WHERE store = $1 AND hour >= $2 AND hour < $3 AND samples > 0
		ORDER BY hour`
)

// sqlUsualPage ignores floors. The server pays for subqueries even when it does not run them.
var sqlUsualPage = strings.NewReplacer(
	sqlHorizon, sqlXMin, "(SELECT horizon FROM h)", sqlXMin, sqlWaiting, "false",
).Replace(sqlPage)

var errNoControl = errors.New("the control row is missing; the database is damaged, restore a backup")

// read runs a query on the replica and passes its rows to scan. It retries if the standby cancelled the query in a
// recovery conflict, so scan must be able to start over.
func (s *Store) read(ctx context.Context, doing, sql string, args []any, scan func(rows pgx.Rows) error) error {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.ReadTimeout)
	defer cancel()
	for attempt := 1; ; attempt++ {
		if err := s.ready(ctx, replica, doing); err != nil {
			return err
		}
		rows, err := s.reads.Query(ctx, sql, args...)
		if err == nil {
			err = scan(rows)
			rows.Close()
			if failed := rows.Err(); failed != nil {
				err = failed
			}
		}
		if err == nil {
			return nil
		}
		s.redial.failed(err)
		if attempt == attempts || sqlState(err) != stateSerialization {
			return s.explain(doing, err)
		}
	}
}

// Head implements replication.Source. XMax is greater than the number of every transaction that has ended.
func (s *Store) Head(ctx context.Context) (replication.Head, error) {
	var row headRow
	err := s.read(ctx, "read the head", s.plain(sqlHead), nil, func(rows pgx.Rows) error {
		if !rows.Next() {
			return errors.Join(rows.Err(), errNoControl)
		}
		return rows.Scan(row.columns()...)
	})
	return row.Head, err
}

// headRow is the result of sqlHead.
type headRow struct {
	replication.Head
	pruned   replication.Cursor
	oldest   uint64 // the oldest open transaction in any database of the server; XMax if none is open
	follows  bool
	replayed *time.Time // nil if no commit was replayed since the server started
	waiting  bool       // changes are visible at or above the horizon; only pages set this
}

// columns returns the scan targets.
func (r *headRow) columns() []any {
	return []any{&r.Epoch, &r.pruned.XID, &r.pruned.ID, &r.Horizon, &r.XMax, &r.oldest, &r.LSN, &r.Server,
		&r.follows, &r.replayed}
}

func (r *headRow) standing() (s replication.Standing) {
	if s.Follows = r.follows; r.follows && r.replayed != nil {
		s.Replayed = *r.replayed
	}
	return s
}

// Standing implements replication.Follower. If the server has replayed no commit since its start, the time of the last
// change is used.
func (s *Store) Standing(ctx context.Context) (replication.Standing, error) {
	const sql = `SELECT pg_is_in_recovery(), coalesce(pg_last_xact_replay_timestamp(),
		(SELECT committed_at FROM changes ORDER BY xid DESC, id DESC LIMIT 1), (SELECT max(began_at) FROM epochs))`
	var row headRow
	err := s.read(ctx, "read whether the database follows another", s.plain(sql), nil, func(rows pgx.Rows) error {
		if !rows.Next() {
			return rows.Err()
		}
		return rows.Scan(&row.follows, &row.replayed)
	})
	return row.standing(), err
}

// Snapshot implements replication.Source.
func (s *Store) Snapshot(ctx context.Context, after shortline.StoreID, limit int) ([]replication.Row, error) {
	return s.rows(ctx, "read a snapshot", sqlSnapshot, max(limit, 0), string(after), max(limit, 0))
}

// Splits implements replication.Splitter with ANALYZE's histogram. It returns none if ANALYZE has not run.
func (s *Store) Splits(ctx context.Context, n int) (splits []shortline.StoreID, err error) {
	const sql = `SELECT unnest(histogram_bounds::text::text[]) FROM pg_stats WHERE schemaname = '` + schema +
		`' AND tablename = 'stores' AND attname = 'id'`
	var bounds []shortline.StoreID
	err = s.read(ctx, "look for parts of a snapshot", sql, nil, func(rows pgx.Rows) error {
		bounds = nil
		for rows.Next() {
			var id string
			if err := rows.Scan(&id); err != nil {
				return err
			}
			bounds = append(bounds, shortline.StoreID(id))
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	for i := 1; i < n && len(bounds) > n; i++ {
		splits = append(splits, bounds[i*(len(bounds)-1)/n])
	}
	return splits, nil
}

// Rows implements replication.Details.
func (s *Store) Rows(ctx context.Context, ids []shortline.StoreID) ([]replication.Row, error) {
	text := make([]string, 0, len(ids))
	for _, id := range ids {
		// No store has an invalid id, and the server rejects some bytes.
		if _, err := shortline.ParseStoreID(string(id)); err == nil {
			text = append(text, string(id))
		}
	}
	if len(text) == 0 {
		return nil, s.usable(ctx, "read stores")
	}
	return s.rows(ctx, "read stores", sqlRows, len(text), text)
}

func (s *Store) rows(ctx context.Context, doing, sql string, atMost int, args ...any) ([]replication.Row, error) {
	var out []replication.Row
	err := s.read(ctx, doing, sql, args, func(rows pgx.Rows) error {
		out = make([]replication.Row, 0, min(atMost, 1000))
		for rows.Next() {
			row, err := scanRow(rows)
			if err != nil {
				return err
			}
			out = append(out, row)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

func scanRow(rows pgx.Rows) (r replication.Row, err error) {
	var id, body string
	var length *int32
	var at *time.Time
	var flow shortline.Flow
	var notes *string
	if err := rows.Scan(&id, &r.Rev, &r.Deleted, &body, &r.QueueRev, &length, &at, &flow.Served, &flow.BusyMS,
		&notes); err != nil {
		return r, fmt.Errorf("store %q: %w", id, err)
	}
	if r.Notes, err = decodeNotes(id, notes); err != nil {
		return r, err
	}
	r.Store.ID = shortline.StoreID(id)
	if !r.Deleted {
		if r.Store, err = shortline.DecodeStored(r.Store.ID, body); err != nil {
			return r, err
		}
	}
	if length != nil && at != nil { // else never reported, or deleted with the store
		r.Queue = &shortline.Queue{
			Length: int(*length), UpdatedAt: at.UTC(), Rev: r.QueueRev, LearnedS: flow.ServiceS(),
		}
	}
	return r, nil
}

func decodeNotes(store string, body *string) (*shortline.LineNotes, error) {
	if body == nil {
		return nil, nil
	}
	n := &shortline.LineNotes{}
	if err := json.Unmarshal([]byte(*body), n); err != nil {
		return nil, fmt.Errorf("store %s: its notes are damaged: %w", store, err)
	}
	return n, nil
}

func decodeKey(id string, rev uint64, hash []byte, body string) (shortline.Key, error) {
	var k shortline.Key
	if len(hash) != len(k.Hash) {
		return k, fmt.Errorf("key %s: its hash has %d bytes", id, len(hash))
	}
	if err := json.Unmarshal([]byte(body), &k); err != nil {
		return k, fmt.Errorf("key %s: its body is damaged: %w", id, err)
	}
	if string(k.ID) != id {
		return k, fmt.Errorf("key %s: its body is that of key %q", id, k.ID)
	}
	k.Rev = rev
	copy(k.Hash[:], hash)
	return k, nil
}

// Keys implements replication.Source.
func (s *Store) Keys(ctx context.Context) ([]shortline.Key, error) {
	var keys []shortline.Key
	err := s.read(ctx, "read keys", sqlKeys, nil, func(rows pgx.Rows) error {
		keys = nil
		for rows.Next() {
			var id, body string
			var rev uint64
			var hash []byte
			if err := rows.Scan(&id, &rev, &hash, &body); err != nil {
				return err
			}
			k, err := decodeKey(id, rev, hash, body)
			if err != nil {
				return err
			}
			keys = append(keys, k)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return keys, nil
}

// Changes implements replication.Source.
func (s *Store) Changes(ctx context.Context, after replication.Cursor, limit int) (replication.Page, error) {
	sql := sqlUsualPage
	if s.floors.stuck.Load() {
		sql = sqlPage
	}
	page, head, err := s.page(ctx, sql, after, limit)
	if err == nil && sql != sqlPage && head.Horizon < after.XID { // a floor brought the reader this far
		page, head, err = s.page(ctx, sqlPage, after, limit)
	}
	if err == nil && !page.More && s.raise(ctx, head, false) {
		page, _, err = s.page(ctx, sqlPage, after, limit)
	}
	return page, err
}

func (s *Store) page(
	ctx context.Context, sql string, after replication.Cursor, limit int,
) (page replication.Page, head *headRow, err error) {
	limit = max(limit, 1)
	err = s.read(ctx, "read changes", s.plain(sql), []any{after.XID, int64(after.ID), limit + 1},
		func(rows pgx.Rows) error {
			page = replication.Page{}
			row := newChangeRow()
			head = &row.first
			for rows.Next() {
				ch, err := row.scan(rows)
				page.Head, page.Standing = head.Head, head.standing()
				pruned := head.pruned
				switch {
				case err != nil:
					return err
				case after.XID < pruned.XID || after.XID == pruned.XID && after.ID < pruned.ID:
					return fmt.Errorf("%w: asked for what comes after (%d, %d), kept is what comes after (%d, %d)",
						replication.ErrPruned, after.XID, after.ID, pruned.XID, pruned.ID)
				case ch == nil: // no change, only the head
				case len(page.Changes) == limit:
					page.More = true
				default:
					page.Changes = append(page.Changes, *ch)
				}
			}
			if rows.Err() == nil && page.Head.Epoch == 0 {
				return errNoControl
			}
			return nil
		})
	if err != nil {
		return replication.Page{}, nil, err
	}
	s.floors.polled(head)
	return page, head, nil
}

// changeRow is a row of the feed. One is used for all rows of a page, so that scanning allocates little.
type changeRow struct {
	first               headRow // from the first row; all rows have the same head
	xid                 pgtype.Uint64
	id, epoch, rev      pgtype.Int8
	queueRev            pgtype.Int8
	kind                pgtype.Int2
	length              pgtype.Int4
	committed, observed pgtype.Timestamptz
	subject, body       pgtype.Text
	hash                []byte
	learned             pgtype.Float8
	notes               *string

	whole, rest []any // scan targets; rest skips the head
}

func newChangeRow() *changeRow {
	r := &changeRow{}
	own := []any{&r.xid, &r.id, &r.epoch, &r.kind, &r.rev, &r.committed, &r.subject, &r.length, &r.observed,
		&r.queueRev, &r.hash, &r.body, &r.learned, &r.notes}
	r.whole = append(append(r.first.columns(), &r.first.waiting), own...)
	r.rest = append(make([]any, len(r.whole)-len(own)), own...)
	return r
}

// scan reads the head and the row's change, if it has one.
func (r *changeRow) scan(rows pgx.Rows) (*shortline.Change, error) {
	into := r.rest
	if r.first.Epoch == 0 {
		into = r.whole
	}
	if err := rows.Scan(into...); err != nil || !r.xid.Valid {
		return nil, err
	}
	ch := &shortline.Change{
		XID: r.xid.Uint64, ID: uint64(r.id.Int64), Epoch: uint64(r.epoch.Int64),
		Kind: shortline.ChangeKind(r.kind.Int16), Rev: uint64(r.rev.Int64), Subject: r.subject.String,
		At: r.committed.Time.UTC(),
	}
	switch ch.Kind {
	case shortline.QueueSet:
		if !r.length.Valid || !r.observed.Valid {
			return nil, fmt.Errorf("change (%d, %d) of the queue of store %s has no queue", ch.XID, ch.ID, ch.Subject)
		}
		ch.Queue = &shortline.Queue{
			Length: int(r.length.Int32), UpdatedAt: r.observed.Time.UTC(), Rev: ch.Rev, LearnedS: r.learned.Float64,
		}
		if ch.Rev == 0 {
			ch.Queue = &shortline.Queue{} // the change has only notes
		}
		var err error
		if ch.Notes, err = decodeNotes(ch.Subject, r.notes); err != nil {
			return nil, fmt.Errorf("change (%d, %d): %w", ch.XID, ch.ID, err)
		}
	case shortline.StorePut:
		st, err := shortline.DecodeStored(shortline.StoreID(ch.Subject), r.body.String)
		if err != nil {
			return nil, fmt.Errorf("change (%d, %d): %w", ch.XID, ch.ID, err)
		}
		ch.Store = &st
	case shortline.StoreDeleted:
		if r.queueRev.Valid {
			ch.Queue = &shortline.Queue{Rev: uint64(r.queueRev.Int64)}
		}
	case shortline.KeyPut:
		k, err := decodeKey(ch.Subject, ch.Rev, r.hash, r.body.String)
		if err != nil {
			return nil, fmt.Errorf("change (%d, %d): %w", ch.XID, ch.ID, err)
		}
		ch.Key = &k
	case shortline.EpochBegun:
	default:
		return nil, fmt.Errorf("change (%d, %d) has kind %d, which this version does not know", ch.XID, ch.ID, ch.Kind)
	}
	return ch, nil
}

// Rollups implements replication.Store. A deleted store keeps its rollups.
func (s *Store) Rollups(ctx context.Context, id shortline.StoreID, from, to time.Time) ([]replication.Rollup, error) {
	var out []replication.Rollup
	err := s.read(ctx, "read rollups", sqlReadRollups, []any{string(id), ceilHour(from), ceilHour(to)},
		func(rows pgx.Rows) error {
			out = nil
			for rows.Next() {
				var u replication.Rollup
				if err := rows.Scan(&u.Hour, &u.Samples, &u.Sum, &u.SumSq, &u.Min, &u.Max); err != nil {
					return fmt.Errorf("store %s: %w", id, err)
				}
				u.Hour = u.Hour.UTC()
				out = append(out, u)
			}
			return nil
		})
	if err != nil {
		return nil, err
	}
	return out, nil
}

// ceilHour is the first hour that begins at t or later.
func ceilHour(t time.Time) time.Time {
	h := t.UTC().Truncate(time.Hour)
	if h.Before(t) {
		h = h.Add(time.Hour)
	}
	return h
}
