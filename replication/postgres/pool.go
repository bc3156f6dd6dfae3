package postgres

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// side says which of the two servers a pool connects to.
type side string

const (
	primary side = "primary"
	replica side = "replica"
)

// ReaderName is the application_name of read-only sessions, unless the DSN sets another. A fence need not end these
// sessions.
const ReaderName = "shortline-reader"

// schema holds all of Shortline's tables. Sessions search no other schema.
const schema = "shortline"

// newPool creates a pool without connecting. r throttles reconnects to the replica.
func newPool(of side, dsn string, cfg Config, r *redial) (*pgxpool.Pool, error) {
	pc, err := parse(of, dsn, cfg)
	if err != nil {
		return nil, err
	}
	limit, conns := cfg.ReadTimeout, cfg.ReadConns
	if of == primary {
		limit, conns = cfg.CommitTimeout, cfg.WriteConns
	}
	// An open transaction blocks the feed. So the server must end ours if this process dies or is cut off.
	milliseconds := strconv.FormatInt(max(limit.Milliseconds(), 1), 10)
	settings := map[string]string{
		"statement_timeout": milliseconds, "lock_timeout": milliseconds, "idle_in_transaction_session_timeout": "10s",
		"search_path":    schema,
		"jit":            "off", // compiling costs a hundred times what any statement here does
		"enable_seqscan": "off", "plan_cache_mode": "force_generic_plan",
	}
	if of == primary {
		// Every statement of a commit finds rows by key. A plan made for a small table must not scan it after it has
		// grown. One generic plan is enough: planning again for each array costs a sixth of a small commit.
		maps.Copy(settings, map[string]string{"enable_hashjoin": "off", "enable_mergejoin": "off"})
		pc.ConnConfig.OnNotice = noteWarning
		pc.BeforeConnect = neverCancel
	} else {
		// The feed polls up to a hundred times a second, so it uses a generic plan too. Planning for each cursor costs
		// four times as much as the query, and gives the same plan.
		r.guard(pc)
	}
	setUp(pc.ConnConfig, settings)
	pc.MaxConns = int32(min(conns, 1000))
	pc.MaxConnLifetime, pc.MaxConnLifetimeJitter = time.Hour, 10*time.Minute
	pool, err := pgxpool.NewWithConfig(context.Background(), pc)
	if err != nil {
		return nil, explain("make connections to the "+string(of), err)
	}
	return pool, nil
}

// ping opens connections, or tests existing ones.
func ping(ctx context.Context, of side, pool *pgxpool.Pool) error {
	err := pool.Ping(ctx)
	if err == nil && pool.Config().MaxConns > 1 {
		err = pool.AcquireFunc(ctx, func(one *pgxpool.Conn) error {
			return pool.AcquireFunc(ctx, func(other *pgxpool.Conn) error {
				return keepsSessions(ctx, one.Conn().PgConn(), other.Conn().PgConn())
			})
		})
	}
	if err != nil {
		cc := pool.Config().ConnConfig
		return explain(fmt.Sprintf("connect to the %s at %s:%d", of, cc.Host, cc.Port), err)
	}
	return nil
}

// parse reads a DSN. It hides the parser's error, which may contain a password.
func parse(of side, dsn string, cfg Config) (*pgxpool.Config, error) {
	pc, err := pgxpool.ParseConfig(dsn)
	if dsn == "" || err != nil {
		return nil, fmt.Errorf("the DSN of the %s is not one of PostgreSQL: "+
			"write postgres://role:password@host:5432/database, and special characters of the password as %%40", of)
	}
	pc.ConnConfig.ConnectTimeout = cfg.ConnectTimeout
	if pc.ConnConfig.RuntimeParams["application_name"] == "" {
		pc.ConnConfig.RuntimeParams["application_name"] = map[side]string{primary: "shortline", replica: ReaderName}[of]
	}
	return pc, nil
}

// neverCancel stops the driver from sending a cancel request when a deadline closes a connection. A COMMIT that is
// cancelled while it waits for a standby becomes visible without one. If left alone, it keeps waiting and stays
// invisible.
func neverCancel(_ context.Context, cc *connConfig) error {
	var connected atomic.Bool // once this is set, every dial is for a cancel request
	dial, after := cc.DialFunc, cc.AfterConnect
	cc.DialFunc = func(ctx context.Context, network, addr string) (net.Conn, error) {
		if connected.Load() {
			return nil, errors.New("commits are not cancelled")
		}
		return dial(ctx, network, addr)
	}
	cc.AfterConnect = func(ctx context.Context, conn *pgconn.PgConn) error {
		connected.Store(true)
		if after != nil {
			return after(ctx, conn)
		}
		return nil
	}
	return nil
}

// warningKey is the key under which a connection keeps its last warning.
const warningKey = "shortline.warning"

func noteWarning(conn *pgconn.PgConn, n *pgconn.Notice) {
	if n.SeverityUnlocalized == "WARNING" {
		conn.CustomData()[warningKey] = n
	}
}
