package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/shortline/shortline/replication"
)

// ErrNotEmpty says that a database has stores or keys already.
var ErrNotEmpty = errors.New("the database has stores or keys already: name an empty one")

// Fill imports another database's contents atomically, in one transaction. read supplies plans of new rows. No node may
// use the database yet, because these rows do not appear in the feed.
func (s *Store) Fill(ctx context.Context, read func(add func(*replication.Plan) error) error) error {
	const doing = "fill the database"
	if err := s.ready(ctx, primary, doing); err != nil {
		return err
	}
	err := pgx.BeginFunc(ctx, s.writes, func(tx pgx.Tx) error {
		var full bool
		if _, err := tx.Exec(ctx, "SELECT set_config('statement_timeout', '0', true), pg_advisory_xact_lock($1)",
			lockEpoch); err != nil {
			return err
		}
		if err := tx.QueryRow(ctx, "SELECT EXISTS (SELECT FROM stores) OR EXISTS (SELECT FROM keys)").
			Scan(&full); err != nil {
			return err
		}
		if full {
			return ErrNotEmpty
		}
		return read(func(p *replication.Plan) error {
			c, q := commit{b: *p}, new(pgx.Batch)
			if err := c.queueWrites(q); err != nil {
				return err
			}
			var scopes, keys [][]byte
			var at []time.Time
			for id, a := range p.Answers { // unlike in a commit, each answer has its own time
				scopes, keys, at = append(scopes, []byte(id.Scope)), append(keys, []byte(id.Key)), append(at, a.At)
			}
			q.Queue(`UPDATE idempotency i SET at = u.at
				FROM unnest($1::bytea[], $2::bytea[], $3::timestamptz[]) AS u(scope, key, at)
				WHERE i.scope = u.scope AND i.key = u.key`, scopes, keys, at)
			if err := tx.SendBatch(ctx, q).Close(); err != nil {
				return fmt.Errorf("%d stores: %w", len(p.Stores), err)
			}
			return nil
		})
	})
	if errors.Is(err, ErrNotEmpty) {
		return err
	}
	if err != nil {
		return s.explain(doing, err)
	}
	return nil
}
