package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/shortline/shortline"
)

// The feed is ordered by xids, and xids belong to one server. A logical copy (pg_dump or logical replication) still has
// the old server's xids in its rows. They mean nothing on the new server. If they are ahead of it, no reader would ever
// become ready.
//
// So such a copy becomes a new deployment. Nodes, Redis and sessions may know a newer state of the old deployment, and
// must not mistake it for the copy's.
const (
	// sqlOrigin differs in every logical copy. Standbys and copies of the server's files share it.
	sqlOrigin = "(SELECT system_identifier FROM pg_control_system()) || '/' || 'shortline.control'::regclass::oid"

	// sqlForeign returns whether an origin is recorded, whether it is this one, and whether stored xids are ahead of
	// the server's.
	sqlForeign = `SELECT origin IS NOT NULL, coalesce(origin = ` + sqlOrigin + `, false), greatest(pruned_xid,
		(SELECT xid FROM shortline.changes ORDER BY xid DESC LIMIT 1),
		(SELECT below FROM shortline.floors ORDER BY below DESC LIMIT 1))
		>= pg_snapshot_xmax(pg_current_snapshot()) FROM shortline.control`
)

// KeepDeployment is SQL that the owner runs after pg_upgrade. Xids continue there, so the database is not a copy and
// clients' sessions stay valid. It does nothing if the schema has no origin column yet.
const KeepDeployment = `DO $$ BEGIN UPDATE shortline.control SET origin = ` + sqlOrigin + `;
	EXCEPTION WHEN invalid_schema_name OR undefined_table OR undefined_column THEN NULL; END $$`

// settle adopts a database that was copied from another server. If the server hides its identity, settle changes
// nothing.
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
	if sqlState(err) == "25006" { // the database is fenced; the next Open checks again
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

// foreign reports whether the rows come from another server, and whether this server is their recorded origin.
func (s *Store) foreign(ctx context.Context, q querier) (foreign, own bool, err error) {
	var noted, ahead bool
	err = q.QueryRow(ctx, sqlForeign).Scan(&noted, &own, &ahead)
	// With several regions, the control plane decides which history counts. Only an unreadable feed is repaired then.
	return ahead || noted && !own && !s.cfg.Roams, own, err
}

// beginAnew empties the feed and keeps all other rows.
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
	q.Queue(`INSERT INTO shortline.changes (id, epoch, committed_at, kind, rev, subject) `+
		`SELECT 1, epoch, $1, $2, epoch, '' FROM shortline.control`,
		now, int16(shortline.EpochBegun))
	return tx.SendBatch(ctx, q).Close()
}
