package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
	"github.com/shortline/shortline/internal/launch"
	"github.com/shortline/shortline/internal/planet"
)

// nearestSQL is the query that the PostGIS manual recommends: the GiST index serves both the bound and the order. The
// order always uses the sphere. The last argument of ST_DWithin chooses the ellipsoid or the sphere for the bound.
const nearestSQL = `SELECT id, geog <-> ST_SetSRID(ST_MakePoint($1, $2), 4326)::geography AS distance FROM stores
WHERE ST_DWithin(geog, ST_SetSRID(ST_MakePoint($1, $2), 4326)::geography, $3, %t)
ORDER BY geog <-> ST_SetSRID(ST_MakePoint($1, $2), 4326)::geography LIMIT $4`

type postgis struct {
	server  *planet.Postgres
	conn    *pgx.Conn
	backend int
}

// startPostGIS creates a new database, which is queried through a Unix socket.
func startPostGIS(ctx context.Context, b *bench) (_ engine, err error) {
	if _, err := launch.FindPostgres(""); err != nil {
		return nil, &skipped{why: err.Error()}
	}
	e := &postgis{}
	defer func() {
		if err != nil {
			e.stop()
		}
	}()
	e.server, err = planet.StartPostgres(ctx,
		planet.PostgresConfig{Name: "postgis", NoFsync: true, Settings: map[string]string{
			"shared_buffers": "1GB", "maintenance_work_mem": "512MB", "max_wal_size": "8GB", "jit": "off",
			"autovacuum": "off", "max_parallel_workers_per_gather": "0", "random_page_cost": "1.1"}})
	if err != nil {
		return nil, err
	}
	if e.conn, err = e.server.Connect(ctx, planet.Superuser, planet.Superuser); err != nil {
		return nil, err
	}
	return e, e.load(ctx, b)
}

func (e *postgis) load(ctx context.Context, b *bench) error {
	if _, err := e.conn.Exec(ctx, "CREATE EXTENSION postgis"); err != nil {
		return &skipped{why: fmt.Sprintf("PostGIS is not installed beside this PostgreSQL (%v)", err)}
	}
	if _, err := e.conn.Exec(ctx, "CREATE UNLOGGED TABLE places (id text, lng float8, lat float8)"); err != nil {
		return fmt.Errorf("load PostGIS: %w", err)
	}
	points := b.data.points
	_, err := e.conn.CopyFrom(ctx, pgx.Identifier{"places"}, []string{"id", "lng", "lat"},
		pgx.CopyFromSlice(len(points), func(i int) ([]any, error) {
			return []any{string(storeID(i)), points[i].Lng, points[i].Lat}, nil
		}))
	if err != nil {
		return fmt.Errorf("load PostGIS: %w", err)
	}
	for _, sql := range []string{
		"CREATE TABLE stores AS SELECT id, ST_SetSRID(ST_MakePoint(lng, lat), 4326)::geography AS geog FROM places",
		"DROP TABLE places",
		"CREATE INDEX ON stores USING gist (geog)",
		"VACUUM ANALYZE stores",
	} {
		if _, err := e.conn.Exec(ctx, sql); err != nil {
			return fmt.Errorf("load PostGIS: %s: %w", sql, err)
		}
	}
	var postgres, lib string
	if err := e.conn.QueryRow(ctx, "SELECT pg_backend_pid(), current_setting('server_version'), postgis_lib_version()").
		Scan(&e.backend, &postgres, &lib); err != nil {
		return fmt.Errorf("ask PostgreSQL for its version: %w", err)
	}
	b.machine.add("PostgreSQL " + postgres + " with PostGIS " + lib)
	return nil
}

func (e *postgis) variants() []variant {
	by := func(ellipsoid bool) func(context.Context, []question) ([][]answer, error) {
		sql := fmt.Sprintf(nearestSQL, ellipsoid)
		return func(ctx context.Context, qs []question) ([][]answer, error) { return e.ask(ctx, sql, qs) }
	}
	return []variant{{"PostGIS KNN, sphere", by(false)}, {"PostGIS KNN, ellipsoid (its default)", by(true)}}
}

// ask prepares the statement once.
func (e *postgis) ask(ctx context.Context, sql string, qs []question) ([][]answer, error) {
	batch := new(pgx.Batch)
	for _, q := range qs {
		batch.Queue(sql, q.at.Lng, q.at.Lat, float64(q.within), q.k)
	}
	results := e.conn.SendBatch(ctx, batch)
	out := make([][]answer, len(qs))
	for i := range qs {
		rows, err := results.Query()
		if err != nil {
			return nil, errors.Join(fmt.Errorf("ask PostGIS: %w", err), results.Close())
		}
		for rows.Next() {
			var id string
			var distance float64
			if err := rows.Scan(&id, &distance); err != nil {
				return nil, errors.Join(fmt.Errorf("ask PostGIS: %w", err), results.Close())
			}
			n, _ := storeNumber(shortline.StoreID(id))
			out[i] = append(out[i], answer{geo.Ref(n), geo.Metres(distance)})
		}
		if err := rows.Err(); err != nil {
			return nil, errors.Join(fmt.Errorf("ask PostGIS: %w", err), results.Close())
		}
	}
	return out, results.Close()
}

// pid returns the backend of the one connection. The other processes (checkpointer, writer) are idle during reads.
func (e *postgis) pid() int { return e.backend }

func (e *postgis) stop() {
	if e.conn != nil {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		_ = e.conn.Close(ctx)
		cancel()
	}
	if e.server != nil {
		_ = e.server.Stop()
	}
}
