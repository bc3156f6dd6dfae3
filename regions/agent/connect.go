package agent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/shortline/shortline/internal/launch"
	"github.com/shortline/shortline/regions"
)

// Conditions that PostgreSQL reports as SQLSTATEs.
const (
	stateNoDatabase = "3D000"
	stateNoTable    = "42P01"
	stateNoRights   = "42501"
	stateNoRole     = "28000"
	statePassword   = "28P01"
	stateStarting   = "57P03" // or shutting down
)

func sqlState(err error) string {
	var pg *pgconn.PgError
	if errors.As(err, &pg) {
		return pg.Code
	}
	return ""
}

// localDSN is how to reach this server as a role, through the socket.
func (a *Agent) localDSN(role, database string) string {
	_, port, _ := splitAddr(a.cfg.Listen)
	return fmt.Sprintf(
		"host=%s port=%s user=%s dbname=%s sslmode=disable application_name=shortline-db connect_timeout=5",
		launch.QuoteConninfo(a.sockets()), port, role, database)
}

// dial opens a new connection. ctx must have a deadline, because a frozen server accepts connections and never answers.
func dial(ctx context.Context, dsn string) (*pgx.Conn, error) {
	cfg, err := pgx.ParseConfig(dsn)
	if err != nil {
		return nil, errors.New("the address of the server cannot be read") // the error would repeat the password
	}
	cfg.DefaultQueryExecMode = pgx.QueryExecModeExec // one round trip for each query
	return pgx.ConnectConfig(ctx, cfg)
}

// hangUp closes a connection whose server may be frozen.
func hangUp(conn *pgx.Conn) {
	ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
	defer cancel()
	_ = conn.Close(ctx)
}

// session is a connection to this server for a command. One session is kept between commands. On a busy machine the
// server takes longer to fork than to answer, and a failover command sends about ten queries.
type session struct {
	*pgx.Conn
	agent  *Agent
	server *process  // that it is connected to
	used   time.Time // when it was last used
}

// surelyThere is how long after its last use a session is reused without a ping. One command uses it several times.
const surelyThere = time.Second

// connect returns a session with this server in the agent's role. It reuses the kept session if that still answers. The
// caller calls done. A working session does not prove that the server accepts new connections. Call open to check that.
func (a *Agent) connect(ctx context.Context) (*session, error) {
	if s := a.kept.Swap(nil); s.answers(ctx) {
		return s, nil
	}
	return a.begin(ctx)
}

// begin returns a fresh session.
func (a *Agent) begin(ctx context.Context) (*session, error) {
	server := a.server.Load()
	conn, err := a.open(ctx)
	if err != nil {
		return nil, err
	}
	return &session{Conn: conn, agent: a, server: server}, nil
}

// answers tells whether the session exists and works. It closes a session that does not work.
func (s *session) answers(ctx context.Context) bool {
	if s == nil {
		return false
	}
	if s.server == s.agent.server.Load() && (time.Since(s.used) < surelyThere || s.Ping(ctx) == nil) {
		return true
	}
	hangUp(s.Conn)
	return false
}

// done gives the session back.
func (s *session) done() {
	s.used = time.Now()
	if s.IsClosed() || s.PgConn().TxStatus() != 'I' || s.PgConn().IsBusy() || !s.agent.kept.CompareAndSwap(nil, s) {
		hangUp(s.Conn)
	}
}

// letGo closes the sessions that are kept for commands and status requests.
func (a *Agent) letGo() {
	a.kept.Swap(nil).end()
	a.cache.letGo()
}

// end closes a session, if there is one.
func (s *session) end() {
	if s != nil {
		hangUp(s.Conn)
	}
}

// knock returns nil if this server accepts a connection. It requests encryption and then disconnects. The server
// answers that before authentication, and logs nothing. See "SSLRequest" in the documentation of PostgreSQL's protocol.
func (a *Agent) knock(ctx context.Context) error {
	_, port, _ := splitAddr(a.cfg.Listen)
	conn, err := (&net.Dialer{}).DialContext(ctx, "unix", filepath.Join(a.sockets(), ".s.PGSQL."+port))
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	until, _ := ctx.Deadline() // the zero time means no deadline for conn too
	request, err := (&pgproto3.SSLRequest{}).Encode(nil)
	if err = errors.Join(err, conn.SetDeadline(until)); err != nil {
		return err
	}
	if _, err := conn.Write(request); err != nil {
		return err
	}
	if _, err := io.ReadFull(conn, request[:1]); err != nil {
		return fmt.Errorf("the server takes no new connections: %w", err)
	}
	return nil
}

// open makes a new connection to this server in the agent's role. It does not try while the lock file says that the
// server is not ready, because each attempt would cost a process.
func (a *Agent) open(ctx context.Context) (*pgx.Conn, error) {
	if lines, err := launch.LockFile(a.cfg.Data); err == nil && len(lines) > 7 && lines[7] != "ready" {
		return nil, fmt.Errorf("the server takes no connections yet: it is %q", lines[7])
	}
	conn, err := dial(ctx, a.localDSN(RoleAgent, a.cfg.Database))
	switch sqlState(err) {
	case stateNoDatabase:
		return dial(ctx, a.localDSN(RoleAgent, superuser))
	case stateNoRole:
		return nil, fmt.Errorf("the role %s is not there; make it with the agent's grants.sql: %w", RoleAgent, err)
	}
	return conn, err
}

// probe returns nil if the server takes a connection and answers a query.
func (a *Agent) probe(ctx context.Context) error {
	conn, err := a.open(ctx)
	if err != nil {
		return err
	}
	defer hangUp(conn)
	_, err = conn.Exec(ctx, "SELECT 1")
	return err
}

// do runs statements on this server.
func (a *Agent) do(ctx context.Context, statements ...string) error {
	conn, err := a.connect(ctx)
	if err != nil {
		return err
	}
	defer conn.done()
	for _, sql := range statements {
		if _, err := conn.Exec(ctx, sql); err != nil {
			return err
		}
	}
	return nil
}

// ask reads one row from this server.
func (a *Agent) ask(ctx context.Context, sql string, args []any, into ...any) error {
	conn, err := a.connect(ctx)
	if err != nil {
		return err
	}
	defer conn.done()
	return conn.QueryRow(ctx, sql, args...).Scan(into...)
}

// set changes settings persistently and reloads the server. "" means the default if the setting has one, and otherwise
// empty. When set returns, a new session has the values. A value that is already in the file and in effect costs one
// query. A fence is always written.
func (a *Agent) set(ctx context.Context, values ...setting) error {
	conn, err := a.connect(ctx)
	if err != nil {
		return err
	}
	defer conn.done()
	if done, err := a.change(ctx, conn, values); done || err != nil {
		return err
	}
	// The server reloads, and signals all its sessions, before it accepts another connection.
	told := make(chan error, 1)
	go func() { told <- a.knock(ctx) }()
	err = poll(ctx, "the settings are in force", 3*time.Millisecond, func(ctx context.Context) (bool, error) {
		return inForce(ctx, conn.Conn, values)
	})
	return errors.Join(err, <-told)
}

// change writes the settings that differ, and tells the server to reload. done means that none differed.
func (a *Agent) change(ctx context.Context, conn *session, values []setting) (done bool, err error) {
	if a.persists(values) {
		if ok, err := inForce(ctx, conn.Conn, values); ok && err == nil {
			return true, nil
		}
	}
	// Send all in one round trip. Each statement is its own transaction, as ALTER SYSTEM requires.
	p := conn.PgConn().StartPipeline(ctx)
	send := func(sql string) {
		p.SendQueryParams(sql, nil, nil, nil, nil)
		p.SendPipelineSync()
	}
	for _, v := range values {
		switch {
		case a.persists([]setting{v}):
		case v.value == "" && v.name == readOnly:
			send("ALTER SYSTEM RESET " + v.name)
		default:
			send("ALTER SYSTEM SET " + v.name + " = " + quoteLiteral(v.value))
		}
	}
	send("SELECT pg_reload_conf()")
	if err := errors.Join(p.Flush(), p.Close()); err != nil {
		return false, fmt.Errorf("change the settings %v: %w", values, err)
	}
	return false, nil
}

// persists tells whether ALTER SYSTEM's file already has the values. It always returns false for a fence.
func (a *Agent) persists(values []setting) bool {
	text, err := os.ReadFile(filepath.Join(a.cfg.Data, autoConf))
	if err != nil {
		return false
	}
	has := map[string]string{}
	for line := range strings.Lines(string(text)) {
		if name, value, ok := strings.Cut(line, "="); ok {
			has[strings.TrimSpace(name)] = strings.TrimSpace(value)
		}
	}
	for _, v := range values {
		value, there := has[v.name]
		switch {
		case v.name == readOnly && (v.value != "" || there && value != "'off'"):
			return false
		case v.name != readOnly && value != launch.QuoteSetting(v.value):
			return false
		}
	}
	return true
}

// inForce tells whether a session has the values.
func inForce(ctx context.Context, conn *pgx.Conn, values []setting) (bool, error) {
	for _, v := range values {
		var now string
		if err := conn.QueryRow(ctx, "SELECT current_setting($1)", v.name).Scan(&now); err != nil {
			return false, err
		}
		want := v.value
		if v.name == readOnly && want == "" {
			want = "off"
		}
		if now != want {
			return false, nil
		}
	}
	return true, nil
}

type setting struct{ name, value string }

// upstream is what a peer's server reports about itself.
type upstream struct {
	system   string
	standby  bool
	epoch    uint64
	timeline uint32
	history  history
	text     string // the contents of the history file
	lineage  lineage
	received regions.LSN // how far it had received WAL before its promotion; 0: no longer known
	slot     bool        // it is known to keep WAL for this region
	slots    []string    // the slots that still keep WAL
	major    int         // its major version; 0 if it was not asked
	ancestor ancestor    // see readPeer
}

// look asks a peer's server what it is.
func (a *Agent) look(ctx context.Context, peer regions.ID) (upstream, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	conn, err := a.call(ctx, peer)
	if err != nil {
		return upstream{}, err
	}
	defer hangUp(conn)
	return a.lookOver(ctx, conn, peer)
}

// call connects to a peer's server for both SQL and replication commands. A WAL sender accepts both when it is
// connected to a database.
func (a *Agent) call(ctx context.Context, peer regions.ID) (*pgx.Conn, error) {
	cfg, err := pgx.ParseConfig(a.conninfo(peer) + " replication=database")
	if err != nil {
		// Do not wrap the error, which would show the password.
		return nil, fmt.Errorf("the address of the server of %s cannot be read", peer)
	}
	cfg.DefaultQueryExecMode = pgx.QueryExecModeSimpleProtocol // a WAL sender knows no other
	conn, err := pgx.ConnectConfig(ctx, cfg)
	if err != nil {
		return nil, fmt.Errorf("ask the server of %s: %w", peer, err)
	}
	return conn, nil
}

// lookOver is like look, but uses a connection from call.
func (a *Agent) lookOver(ctx context.Context, conn *pgx.Conn, peer regions.ID) (u upstream, err error) {
	u, err = a.readPeer(ctx, conn)
	if err == nil && !u.standby {
		u.text, err = askHistory(ctx, conn, u.timeline)
	}
	if err == nil {
		u.history, err = parseHistory(u.text)
	}
	if err != nil {
		return u, fmt.Errorf("ask the server of %s: %w", peer, err)
	}
	return u, nil
}

// readUpstream reads the parts of an upstream that SQL provides.
func readUpstream(ctx context.Context, conn *pgx.Conn) (u upstream, err error) {
	u.major = launch.Major(conn.PgConn().ParameterStatus("server_version"))
	err = conn.QueryRow(ctx, `SELECT pg_is_in_recovery(), (SELECT system_identifier::text FROM pg_control_system()),
		CASE WHEN pg_is_in_recovery() THEN 0
			ELSE ('x' || left(pg_walfile_name(pg_current_wal_flush_lsn()), 8))::bit(32)::int END,
		(coalesce(pg_last_wal_receive_lsn(), '0/0') - '0/0')::int8,
		(SELECT coalesce(array_agg(slot_name::text), '{}') FROM pg_replication_slots WHERE wal_status <> 'lost')`).
		Scan(&u.standby, &u.system, &u.timeline, &u.received, &u.slots)
	if err == nil && !u.standby {
		u.epoch, u.lineage, err = readLineage(ctx, conn)
	}
	return u, err
}

// askHistory reads the history of a timeline over a connection made by call.
func askHistory(ctx context.Context, conn *pgx.Conn, timeline uint32) (string, error) {
	if timeline <= 1 {
		return "", nil // the first has none
	}
	results, err := conn.PgConn().Exec(ctx, fmt.Sprintf("TIMELINE_HISTORY %d", timeline)).ReadAll()
	if err != nil {
		return "", fmt.Errorf("read the history of timeline %d: %w", timeline, err)
	}
	if len(results) != 1 || len(results[0].Rows) != 1 || len(results[0].Rows[0]) != 2 {
		return "", fmt.Errorf("read the history of timeline %d: an answer of another form", timeline)
	}
	return string(results[0].Rows[0][1]), nil
}

// ownHistory reads the history of a timeline from this server's folder.
func (a *Agent) ownHistory(timeline uint32) (history, error) {
	text, err := a.historyFile(timeline)
	if err != nil {
		return nil, err
	}
	return parseHistory(text)
}

func (a *Agent) historyFile(timeline uint32) (string, error) {
	if timeline <= 1 {
		return "", nil // the first has none
	}
	text, err := os.ReadFile(a.historyPath(timeline))
	if err != nil {
		return "", fmt.Errorf("read the history of timeline %d: %w", timeline, err)
	}
	return string(text), nil
}

func (a *Agent) historyPath(timeline uint32) string {
	return filepath.Join(a.cfg.Data, "pg_wal", fmt.Sprintf("%08X.history", timeline))
}

// lineage records how each of a server's epochs began.
type lineage map[uint64]regions.Beginning

// readLineage reads the control row's epoch, and how each epoch began. It returns zero values if the tables do not
// exist.
func readLineage(ctx context.Context, conn *pgx.Conn) (epoch uint64, l lineage, err error) {
	var epochs []byte
	err = conn.QueryRow(ctx,
		`SELECT epoch,
			(SELECT coalesce(json_object_agg(epoch, json_build_object('xid', xid::text, 'at', began_at::text)), '{}')
				FROM shortline.epochs)::text
		FROM shortline.control WHERE one`).Scan(&epoch, &epochs)
	if sqlState(err) == stateNoTable { // perhaps only epochs is missing, as before schema version 2
		epochs, err = nil, conn.QueryRow(ctx, "SELECT epoch FROM shortline.control WHERE one").Scan(&epoch)
	}
	switch {
	case sqlState(err) == stateNoTable || errors.Is(err, pgx.ErrNoRows):
		return 0, nil, nil
	case err != nil:
		return 0, nil, fmt.Errorf("read the control row: %w", err)
	case epochs == nil:
		return epoch, nil, nil
	}
	return epoch, l, json.Unmarshal(epochs, &l)
}
