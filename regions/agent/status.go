package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/shortline/shortline/internal/launch"
	"github.com/shortline/shortline/regions"
)

// staleness is how long Status caches its result. askWithin is the timeout of a status query. knockEvery is how often
// the agent checks that the server accepts connections.
const (
	staleness  = 20 * time.Millisecond
	askWithin  = time.Second
	knockEvery = time.Second
)

// statusCache holds the last status, and allows one query at a time.
type statusCache struct {
	asking  sync.Mutex
	over    *session   // guarded by asking: the session of the last query, or nil
	knock   chan error // guarded by asking: gets the result of a knock; nil: none is running
	knocked time.Time  // guarded by asking: when the server last accepted a connection
	mu      sync.Mutex
	last    regions.DatabaseStatus // guarded by mu
}

// sqlStatus reads everything in one row, in recovery or not.
const sqlStatus = `SELECT pg_is_in_recovery(),
	(SELECT system_identifier::text FROM pg_control_system()),
	((CASE WHEN pg_is_in_recovery()
		THEN greatest(coalesce(pg_last_wal_receive_lsn(), '0/0'), coalesce(pg_last_wal_replay_lsn(), '0/0'))
		ELSE pg_current_wal_flush_lsn() END) - '0/0')::int8,
	CASE WHEN pg_is_in_recovery() THEN greatest((SELECT timeline_id FROM pg_control_checkpoint()),
			coalesce((SELECT received_tli FROM pg_stat_wal_receiver), 0),
			(SELECT coalesce(max(('x' || left(name, 8))::bit(32)::int), 0)
				FROM pg_ls_waldir() WHERE name LIKE '%.history'))
		ELSE ('x' || left(pg_walfile_name(pg_current_wal_flush_lsn()), 8))::bit(32)::int END,
	current_setting('default_transaction_read_only') = 'on',
	current_setting('synchronous_standby_names'),
	current_setting('primary_conninfo') <> '',
	coalesce((SELECT status = 'streaming' FROM pg_stat_wal_receiver), false),
	CASE WHEN pg_is_in_recovery() THEN pg_get_wal_replay_pause_state() = 'paused' ELSE false END,
	(SELECT coalesce(json_object_agg(application_name, (flush_lsn - '0/0')::int8), '{}')::text FROM pg_stat_replication
		WHERE state = 'streaming' AND flush_lsn IS NOT NULL AND application_name = ANY($1))`

// Status implements regions.Database. The result is at most 20 ms old. A server that does not answer within a second is
// reported as down or starting, with a nil error.
func (a *Agent) Status(ctx context.Context) (regions.DatabaseStatus, error) {
	if a.mem() == nil {
		return regions.DatabaseStatus{
			Region: a.cfg.Region, Role: regions.RoleStarting, At: time.Now(), Err: "the agent is starting",
		}, nil
	}
	a.cache.asking.Lock()
	defer a.cache.asking.Unlock()
	a.cache.mu.Lock()
	last := a.cache.last
	a.cache.mu.Unlock()
	if time.Since(last.At) < staleness && last.Order == a.mem().get().Order {
		return last, nil
	}
	return a.probeStatus(ctx)
}

// probeStatus asks the server now. The caller holds asking.
func (a *Agent) probeStatus(ctx context.Context) (regions.DatabaseStatus, error) {
	s := a.readStatus(ctx)
	if err := ctx.Err(); err != nil {
		return s, fmt.Errorf("read the status: %w", context.Cause(ctx))
	}
	if full := cmp.Or(NoRoom(a.folders[0]), NoRoom(a.folders[1])); full != "" {
		s.Err = strings.TrimSuffix(full+"; "+s.Err, "; ")
	}
	a.cache.mu.Lock()
	defer a.cache.mu.Unlock()
	a.cache.last = s
	return s, nil
}

// again returns the session of the last status query. A frozen server answers on old connections but accepts no new
// ones. So again also knocks every second. A full new session would cost the server far more than all the queries.
// Nobody waits for the knock while the old session answers.
func (a *Agent) again(ctx context.Context) (*session, error) {
	c := &a.cache
	last := c.over
	c.over = nil
	select {
	case err := <-c.knock:
		c.knock, c.knocked = nil, time.Now()
		if err != nil {
			last.end()
			return nil, err
		}
	default:
	}
	if !last.answers(ctx) {
		var err error
		if last, err = a.begin(ctx); err != nil {
			return nil, err
		}
		c.knocked = time.Now()
	}
	if time.Since(c.knocked) > knockEvery && c.knock == nil {
		knock := make(chan error, 1)
		c.knock = knock
		a.tasks.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), askWithin)
			defer cancel()
			knock <- a.knock(ctx)
		})
	}
	c.over = last
	return last, nil
}

// letGo closes the session.
func (c *statusCache) letGo() {
	c.asking.Lock()
	defer c.asking.Unlock()
	c.over.end()
	if c.knock != nil {
		<-c.knock
	}
	c.over, c.knock = nil, nil
}

// freshStatus queries the server now, at the end of a command. It uses the session that has the query prepared.
func (a *Agent) freshStatus(ctx context.Context) (regions.DatabaseStatus, error) {
	a.cache.asking.Lock()
	defer a.cache.asking.Unlock()
	return a.probeStatus(ctx)
}

func (a *Agent) readStatus(ctx context.Context) regions.DatabaseStatus {
	m := a.mem().get()
	s := regions.DatabaseStatus{Region: a.cfg.Region, Order: m.Order, System: m.System, Epoch: 0, At: time.Now(),
		Err: a.trouble.get()}
	p := a.server.Load()
	if p.running() {
		s.PID = p.PID
	}
	if j := a.job.Load(); j != nil {
		s.Role, s.Rejoin = regions.RoleRejoin, j.progress()
		return s
	}
	if m.Rejoin != nil {
		s.Role, s.Rejoin = regions.RoleRejoin,
			&regions.RejoinStatus{Step: "wait", Exported: m.Rejoin.Exported, Lost: m.Rejoin.Lost}
		return s
	}
	if p != nil && p == a.outdated.Load() {
		s.Role, s.Err = regions.RoleStarting, "the server is being restarted"
		return s
	}
	if !p.running() {
		s.Role, s.Err = regions.RoleDown, cmp.Or(s.Err, "the server does not run")
		return s
	}
	if p.safe { // it belongs to a database being created, or is left over from one; it stops before it serves anybody
		s.Role, s.Err = regions.RoleStarting, "the database is being prepared"
		return s
	}
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	conn, err := a.again(ctx)
	if err == nil {
		err = a.querySelf(ctx, conn.Conn, &s)
	}
	if err != nil {
		s.Role, s.Err = regions.RoleDown, "the server does not answer: "+err.Error()
		if time.Since(p.began) < 5*time.Minute && a.isStarting() {
			s.Role = regions.RoleStarting
		}
		return s
	}
	if s.Role == regions.RolePrimary {
		a.leads.Store(p)
		s.Fenced = !m.Confirmed
		s.Upstream = ""
	}
	return s
}

// isStarting tells whether the server's lock file says that it does not take connections yet.
func (a *Agent) isStarting() bool {
	lines, err := launch.LockFile(a.cfg.Data)
	return err != nil || len(lines) < 8 || lines[7] != "ready" && lines[7] != "standby"
}

// querySelf fills in what the server reports.
func (a *Agent) querySelf(ctx context.Context, conn *pgx.Conn, s *regions.DatabaseStatus) error {
	var standby, attached bool
	var names, flushed string
	peers := make([]string, 0, len(a.cfg.Peers))
	for id := range a.cfg.Peers {
		peers = append(peers, string(id))
	}
	// The query is prepared once for each session. It runs often, and planning takes seven times as long as executing.
	err := conn.QueryRow(ctx, sqlStatus, pgx.QueryExecModeCacheStatement, peers).
		Scan(&standby, &s.System, &s.Position, &s.Timeline, &s.ReadOnly, &names, &attached, &s.Streaming,
			&s.Paused, &flushed)
	if err != nil {
		return err
	}
	err = conn.QueryRow(ctx, "SELECT epoch FROM shortline.control WHERE one", pgx.QueryExecModeCacheStatement).
		Scan(&s.Epoch)
	if err != nil && sqlState(err) != stateNoTable && err != pgx.ErrNoRows {
		return fmt.Errorf("read the control row: %w", err)
	}
	s.Role = regions.RolePrimary
	if standby {
		s.Role, s.ReadOnly = regions.RoleStandby, false
		if attached {
			s.Upstream = a.mem().get().Upstream
		}
		s.Sync, _ = parseSync(names)
		return nil
	}
	var ok bool
	if s.Sync, ok = parseSync(names); !ok {
		s.Sync = nil
		if names != nobody {
			s.Err = fmt.Sprintf("synchronous_standby_names is %q, which this agent did not set", names)
		}
	}
	return json.Unmarshal([]byte(flushed), &s.Standbys)
}
