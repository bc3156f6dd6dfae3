package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/shortline/shortline"
)

// The feed goes by the numbers of transactions, which are those of one server. A database that was brought elsewhere as rows, by pg_dump or by logical
// replication, has the numbers of the old server in its rows: they say nothing here, and where they are ahead no reader would ever become ready. Such a
// copy is a deployment of its own from then on. What nodes, Redis and sessions know of the old one may be newer than the copy, and is not taken for it.
const (
	// sqlOrigin is another one in each copy that was made of rows. Standbys, and copies of the server's files, share it.
	sqlOrigin = "(SELECT system_identifier FROM pg_control_system()) || '/' || 'shortline.control'::regclass::oid"

	// sqlForeign tells whether the origin was noted, whether it is this one, and whether numbers are ahead of the server's.
	sqlForeign = `SELECT origin IS NOT NULL, coalesce(origin = ` + sqlOrigin + `, false), greatest(pruned_xid,
		(SELECT xid FROM shortline.changes ORDER BY xid DESC LIMIT 1), (SELECT below FROM shortline.floors ORDER BY below DESC LIMIT 1))
		>= pg_snapshot_xmax(pg_current_snapshot()) FROM shortline.control`
)

// KeepDeployment is SQL for the owner of a database that pg_upgrade has moved. Transaction numbers go on there, so it
// is no copy, and sessions of clients stay valid. It does nothing to a schema that notes no origin yet.
const KeepDeployment = `DO $$ BEGIN UPDATE shortline.control SET origin = ` + sqlOrigin + `;
	EXCEPTION WHEN invalid_schema_name OR undefined_table OR undefined_column THEN NULL; END $$`

// settle makes a database that was copied from another server one of this server. A server that does not say which it is, is taken as it is.
func (s *Store) settle(ctx context.Context) error {
	foreign, own, err := s.foreign(ctx, s.writes)
	if err != nil {
		s.cfg.Log.Debug("the server does not tell which it is", "err", err)
		return nil
	}
	if own && !foreign {
		return nil
	}
	pc, err := parse("primary for its owner", s.cfg.Owner, s.cfg)
	if err != nil {
		return err
	}
	conn, err := pgx.ConnectConfig(ctx, pc.ConnConfig)
	if err != nil {
		return explain("connect to the primary as its owner", err)
	}
	defer hangUp(conn)
	err = pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, "SELECT pg_advisory_xact_lock($1)", lockEpoch); err != nil {
			return err
		}
		if foreign, _, err = s.foreign(ctx, tx); err != nil { // another node may have been quicker
			return err
		}
		if foreign {
			if err := s.beginAnew(ctx, tx); err != nil {
				return err
			}
		}
		_, err := tx.Exec(ctx, "UPDATE shortline.control SET origin = "+sqlOrigin)
		return err
	})
	if sqlState(err) == "25006" { // it is fenced: whoever opens it next looks again
		return nil
	}
	if err != nil {
		return explain("note which server has the database", err)
	}
	if foreign {
		s.cfg.Log.Warn("the database was copied from another server, so it is a deployment of its own from now on: " +
			"sessions of clients begin anew")
	}
	return nil
}

// foreign tells whether the rows are of another server, and whether it is noted that they are of this one.
func (s *Store) foreign(ctx context.Context, q querier) (foreign, own bool, err error) {
	var noted, ahead bool
	err = q.QueryRow(ctx, sqlForeign).Scan(&noted, &own, &ahead)
	// With several regions the control plane says which history counts, and only what cannot be read is mended here.
	return ahead || noted && !own && !s.cfg.Roams, own, err
}

// beginAnew leaves the rows as they are, and the feed empty.
func (s *Store) beginAnew(ctx context.Context, tx pgx.Tx) error {
	now := s.cfg.Now().UTC().Truncate(time.Millisecond)
	q := new(pgx.Batch)
	q.Queue("TRUNCATE shortline.changes, shortline.floors")
	q.Queue("UPDATE shortline.control SET pruned_xid = pg_current_xact_id(), pruned_id = 0")
	if !s.cfg.Roams {
		q.Queue("UPDATE shortline.control SET epoch = epoch + 1, deployment = gen_random_uuid()")
		q.Queue("INSERT INTO shortline.epochs (epoch, fork, began_at) SELECT epoch, '0/0', $1 FROM shortline.control",
			now)
	}
	q.Queue(`INSERT INTO shortline.changes (id, epoch, committed_at, kind, rev, subject) SELECT 1, epoch, $1, $2, `+
		`epoch, '' FROM shortline.control`,
		now, int16(shortline.EpochBegun))
	return tx.SendBatch(ctx, q).Close()
}
