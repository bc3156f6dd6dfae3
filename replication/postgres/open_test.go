package postgres

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/internal/planet"
	"github.com/shortline/shortline/replication"
)

//go:embed grants.sql
var grants string

// Several nodes start at once on an empty database. One migrates, and all see the same epoch, which begins only once.
func TestConcurrentOpens(t *testing.T) {
	p := sharedServer(t)
	dsn := p.DSN(owner, newDatabase(t, p))
	stores := make([]*Store, 4)
	var wg sync.WaitGroup
	for i := range stores {
		wg.Go(func() {
			s, err := Open(context.Background(), Config{Write: dsn, ConnectTimeout: long})
			if err != nil {
				t.Error(err)
				return
			}
			t.Cleanup(func() { check(t, s.Close()) })
			stores[i] = s
		})
	}
	wg.Wait()
	if t.Failed() {
		return
	}
	for _, s := range stores {
		if got := page(t, s, replication.Cursor{}); len(got.Changes) != 1 || got.Head.Epoch != 1 {
			t.Errorf("the feed begins with %+v", got)
		}
	}
	check(t, Migrate(deadline(t), dsn)) // again
}

// Only a new deployment accepts an empty database. Later, an empty one is a stand-in for a lost one, and writes to it
// would be discarded with it.
func TestEmptyDatabaseOfAnOldDeployment(t *testing.T) {
	p := sharedServer(t)
	dsn := p.DSN(owner, newDatabase(t, p))
	begun := true
	open := func() error {
		s, err := Open(deadline(t), Config{Write: dsn, ConnectTimeout: long, Begun: func() bool { return begun }})
		if err == nil {
			check(t, s.Close())
		}
		return err
	}
	if err := open(); !errors.Is(err, errEmpty) {
		t.Errorf("an empty database is taken: %v", err)
	}
	begun = false
	check(t, open())
	begun = true
	check(t, open())
}

func TestMigrationNames(t *testing.T) {
	files, err := fs.Glob(migrations, "migrations/*")
	check(t, err)
	for _, f := range files {
		if !regexp.MustCompile(`^\d{5}_[a-z_]+\.sql$`).MatchString(path.Base(f)) {
			t.Errorf("the migration %s is not called like 00001_what.sql", f)
		}
	}
	if int(schemaVersion()) != len(files) {
		t.Errorf("there are %d migrations, and the last is %d", len(files), schemaVersion())
	}
}

// Every error of Open is one line, with the remedy and without a password.
func TestOpenRefuses(t *testing.T) {
	p := sharedServer(t)
	good := p.DSN(owner, newDatabase(t, p))
	check(t, Migrate(deadline(t), good))
	edit := func(f func(u *url.URL)) string {
		u, err := url.Parse(good)
		check(t, err)
		f(u)
		return u.String()
	}
	prepared := func(role string, sql ...string) string { // another database, or role
		name := newDatabase(t, p)
		dsn := p.DSN(owner, name)
		check(t, Migrate(deadline(t), dsn))
		conn := connect(t, p, name)
		for _, s := range sql {
			exec(t, conn, s)
		}
		return p.DSN(role, name)
	}
	silent, err := net.Listen("tcp", "127.0.0.1:0") // accepts connections and never answers
	check(t, err)
	defer silent.Close()
	free, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	closed := free.Addr().String()
	check(t, free.Close())
	exec(t, connect(t, p, planet.Superuser), "ALTER ROLE "+hasty+" SET synchronous_commit = local")
	other := prepared(owner)

	const secret = "hunter2/ä"
	for _, c := range []struct {
		name string
		cfg  Config
		want string
	}{
		{"no DSN", Config{}, "write postgres://role:password@host:5432/database"},
		{"not a DSN", Config{Write: "postgres://a:" + secret + "@[::1:5/x?sslmode=never"}, "is not one of PostgreSQL"},
		{"a DSN in words that is none", Config{Write: "host=a password='" + secret + "' sslmode=never"},
			"is not one of PostgreSQL"},
		{"wrong password", Config{Write: edit(func(u *url.URL) { u.User = url.UserPassword(owner, secret) })},
			"check the role and password"},
		{"no such database", Config{Write: edit(func(u *url.URL) { u.Path = "/nowhere" })}, "create the database"},
		{"nobody there", Config{Write: edit(func(u *url.URL) { u.Host = closed })}, "check that the server runs"},
		{"no answer", Config{Write: edit(func(u *url.URL) { u.Host = silent.Addr().String() }),
			ConnectTimeout: 300 * time.Millisecond}, "context deadline exceeded: check that the server runs"},
		{"no replica", Config{Write: good, Read: edit(func(u *url.URL) { u.Host = closed })},
			"connect to the replica at " + closed},
		{"newer",
			Config{
				Write: prepared(owner, "INSERT INTO shortline.migrations (version_id, is_applied) VALUES (99, true)"),
			}, "written by a newer shortline (schema 99"},
		{"no rights on the schema", Config{Write: prepared(hasty)}, "lacks rights"},
		{"too few rights",
			Config{Write: prepared(hasty, "GRANT USAGE ON SCHEMA shortline TO "+hasty,
				"GRANT SELECT ON ALL TABLES IN SCHEMA shortline TO "+hasty)},
			"lacks rights (DELETE on shortline.changes"},
		{"commits that wait for nobody", Config{Write: prepared(hasty), Quorum: func() bool { return true }},
			"ALTER ROLE " + hasty + " SET synchronous_commit = on"},
		{"another deployment", Config{Write: good, Read: other}, "different deployments"},
		{"may not migrate", Config{Write: p.DSN(hasty, newDatabase(t, p))}, "see grants.sql"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, err := Open(deadline(t), c.cfg)
			if err == nil {
				check(t, s.Close())
				t.Fatal("it opens")
			}
			text := err.Error()
			if !strings.Contains(text, c.want) || strings.ContainsAny(text, "\n\t") {
				t.Errorf("the error is %q, want one line with %q", text, c.want)
			}
			for _, s := range []string{shared.server.Password(), secret, url.PathEscape(secret)} {
				if strings.Contains(text, s) {
					t.Errorf("the error has a password: %q", text)
				}
			}
			t.Log(text)
		})
	}
}

// The roles of grants.sql have enough rights, and no more. The script needs no superuser, because managed services
// offer none.
func TestGrants(t *testing.T) {
	const master = "master"
	p := startServer(t, planet.PostgresConfig{Name: "grants", NoFsync: true, Roles: []string{master}})
	check(t, p.Exec(deadline(t), planet.Superuser, "ALTER ROLE master CREATEROLE"))
	check(t, p.Exec(deadline(t), planet.Superuser, "CREATE DATABASE managed OWNER master"))
	conn, err := pgx.Connect(deadline(t), p.DSN(master, "managed"))
	check(t, err)
	defer hangUp(conn)
	exec(t, conn, grants)
	dsn := map[string]string{}
	for _, role := range []string{"shortline_owner", "shortline_writer", "shortline_reader"} {
		check(t, p.Exec(deadline(t), planet.Superuser, "ALTER ROLE "+role+" PASSWORD '"+p.Password()+"'"))
		dsn[role] = p.DSN(role, "managed")
	}
	cfg := Config{Write: dsn["shortline_writer"], Read: dsn["shortline_reader"]}
	if _, err := Open(deadline(t), cfg); err == nil || !strings.Contains(err.Error(), "see grants.sql") {
		t.Errorf("the writer migrates: %v", err)
	}
	cfg.Owner = dsn["shortline_owner"]
	s := openStore(t, cfg)
	start := replication.Cursor{XID: head(t, s).Horizon}
	w := write(put("x", "X"), length("x", 1),
		replication.Item{Queue: &shortline.QueueUpdate{ID: "x", ClosedUntil: new(time.Unix(9e9, 0))}},
		replication.Item{Delete: "x"})
	w[0].Idempotency = &replication.Idempotency{Key: "k", TTL: time.Hour}
	_, _, err = s.Commit(deadline(t), w)
	check(t, err)
	if n := len(page(t, s, start).Changes); n != 4 { // the last one clears the closing
		t.Errorf("the feed has %d changes", n)
	}
	if _, err := s.Snapshot(deadline(t), "", 10); err != nil {
		t.Error(err)
	}
	if _, err := s.Keys(deadline(t)); err != nil {
		t.Error(err)
	}
	check(t, s.Prune(deadline(t), time.Now().Add(time.Hour), time.Now().Add(2*time.Hour)))
	for role, denied := range map[string][]string{
		"shortline_writer": {"TRUNCATE shortline.stores", "DROP TABLE shortline.keys", "CREATE TABLE shortline.t ()"},
		"shortline_reader": {"UPDATE shortline.control SET epoch = 9", "DELETE FROM shortline.changes",
			"INSERT INTO shortline.keys VALUES ('a', 1, '', '')"},
		"shortline_owner": {"CREATE ROLE more", "ALTER SYSTEM SET fsync = off"},
	} {
		conn, err := pgx.Connect(deadline(t), dsn[role])
		check(t, err)
		for _, sql := range denied {
			if _, err := conn.Exec(deadline(t), sql); sqlState(err) != "42501" {
				t.Errorf("%s: %s: %v", role, sql, err)
			}
		}
		hangUp(conn)
	}
}

// startPair starts a primary with a standby, and returns the name of a database that both have.
func startPair(t *testing.T) (p, standby *planet.Postgres, name string) {
	t.Helper()
	p = startServer(t, planet.PostgresConfig{Name: "primary", NoFsync: true})
	standby, err := p.Standby(deadline(t), "local", planet.PostgresConfig{NoFsync: true})
	check(t, err)
	t.Cleanup(func() { check(t, standby.Stop()) })
	check(t, p.WaitStreaming(deadline(t), "local"))
	name = newDatabase(t, p)
	eventually(t, "the standby has the database", func() bool {
		conn, err := standby.Connect(deadline(t), planet.Superuser, name)
		if err == nil {
			hangUp(conn)
		}
		return err == nil
	})
	return p, standby, name
}

// A node reads its writes from its standby, in order. The token says when they have arrived.
func TestStandby(t *testing.T) {
	p, standby, name := startPair(t)
	s := openStore(t, Config{Write: p.DSN(owner, name), Read: standby.DSN(owner, name)})
	onPrimary := openStore(t, Config{Write: p.DSN(owner, name)})

	if _, err := Open(deadline(t), Config{Write: standby.DSN(owner, name)}); err == nil ||
		!strings.Contains(err.Error(), "let it point to the primary") {
		t.Errorf("writes to a standby: %v", err)
	}
	start := replication.Cursor{XID: head(t, s).Horizon}
	hold := begin(t, s) // seen from the standby, too
	_, token := commitAll(t, s, put("x", "X"), length("x", 1))
	eventually(t, "the standby has received the commit", func() bool { return head(t, s).LSN >= token.LSN })
	eventually(t, "the commit is visible on the standby", func() bool {
		rows, err := s.Snapshot(deadline(t), "", 10)
		check(t, err)
		return len(rows) == 1
	})
	if got := page(t, s, start); len(got.Changes) != 0 || got.Head.Horizon != hold.xid {
		t.Errorf("with transaction %d open the standby shows %+v", hold.xid, got)
	}
	hold.commit(delta("x", 1))
	var seen []replication.Cursor
	cursor := start
	for i := range 200 {
		_, token = commitAll(t, s, delta("x", i%3-1))
		got := page(t, s, cursor)
		for _, ch := range got.Changes {
			cursor = replication.Cursor{XID: ch.XID, ID: ch.ID}
			seen = append(seen, cursor)
		}
	}
	eventually(t, "the horizon passes the last token", func() bool {
		got := page(t, s, cursor)
		for _, ch := range got.Changes {
			cursor = replication.Cursor{XID: ch.XID, ID: ch.ID}
			seen = append(seen, cursor)
		}
		return got.Head.Horizon > token.XID
	})
	var want []replication.Cursor
	for _, ch := range page(t, onPrimary, start).Changes {
		want = append(want, replication.Cursor{XID: ch.XID, ID: ch.ID})
	}
	if !slices.Equal(seen, want) || len(want) != 203 {
		t.Errorf("the standby showed %d changes, the primary %d", len(seen), len(want))
	}

	// A standby reports up to when it is complete, even if it has replayed nothing since its start. A primary is always
	// complete.
	standing := func() replication.Standing {
		st, err := s.Standing(deadline(t))
		check(t, err)
		return st
	}
	written := time.Now()
	_, token = commitAll(t, onPrimary, delta("x", 1))
	eventually(t, "the standby says that it has a commit", func() bool {
		got := page(t, s, cursor)
		return got.Follows && got.Head.Horizon > token.XID && !got.Replayed.Before(written)
	})
	last := standing()
	if !last.Follows || last.Replayed.Before(written) || last.Replayed.After(time.Now()) {
		t.Errorf("the standby says %+v after a commit at %v", last, written)
	}
	check(t, standby.Restart(deadline(t)))
	eventually(t, "the standby is back", func() bool { _, err := s.Standing(deadline(t)); return err == nil })
	if st := standing(); !st.Follows || st.Replayed.IsZero() || st.Replayed.After(last.Replayed) {
		t.Errorf("after a restart the standby says %+v, and said %+v", st, last)
	}
	if st, err := onPrimary.Standing(deadline(t)); err != nil || st != (replication.Standing{}) ||
		page(t, onPrimary, cursor).Standing != st {
		t.Errorf("the primary says %+v, %v", st, err)
	}

	// A store with only one read connection cannot spare it for Await.
	if _, err := openStore(t, Config{Write: p.DSN(owner, name), ReadConns: 1}).Await(deadline(t), 0,
		time.Minute); err == nil {
		t.Error("the only connection for reads waits for the log")
	}

	// Both servers report when their WAL moves and when it does not.
	for name, s := range map[string]*Store{"standby": s, "primary": onPrimary} {
		await := func(before uint64, d time.Duration) uint64 {
			at, err := s.Await(deadline(t), before, d)
			check(t, err)
			return at
		}
		at := await(0, time.Minute)
		eventually(t, "nothing is written to the log of the "+name, func() bool {
			before := at
			at = await(before, 20*time.Millisecond)
			return at == before
		})
		moved := make(chan uint64)
		go func() { moved <- await(at, 4*time.Second) }()
		commitAll(t, onPrimary, delta("x", 1))
		if now := <-moved; now == at {
			t.Errorf("the %s has not seen a commit in its log", name)
		}
	}
}

// A database with an older schema, such as a released one, is migrated and keeps its data.
func TestOpenMigratesAnOldDatabase(t *testing.T) {
	p := sharedServer(t)
	for version, more := range map[int64][]string{
		2: nil,
		3: {"UPDATE shortline.queues SET served = 100, busy_ms = 4000000",
			"UPDATE shortline.changes SET learned_s = 43.33 WHERE kind = 3"},
	} {
		t.Run(fmt.Sprint("schema ", version), func(t *testing.T) {
			name := newDatabase(t, p)
			dsn := p.DSN(owner, name)
			conn, err := pgx.Connect(deadline(t), dsn)
			check(t, err)
			defer hangUp(conn)
			check(t, ensureSchema(deadline(t), conn))
			cc := conn.Config().Copy()
			cc.RuntimeParams["shortline.now"] = "2026-11-23T09:00:00Z"
			check(t, up(deadline(t), cc, version, slog.New(slog.DiscardHandler)))
			for _, sql := range append([]string{
				`INSERT INTO shortline.stores VALUES ('a', 3, false, 1, '{"id":"a","name":"A","lat":1,"lng":2}'), ` +
					`('gone', 2, true, NULL, '')`,
				`INSERT INTO shortline.queues (store, live, service_s, rev, length, observed_at,
					hour, samples, sum, sumsq, min, max)
				VALUES ('a', true, 0, 7, 4, '2026-11-23T09:10:00Z', '2026-11-23T09:00:00Z', 1, 4, 16, 4, 4),
					('gone', false, 0, 5, NULL, NULL, '2026-11-23T09:00:00Z', 0, 0, 0, 0, 0)`,
				`INSERT INTO shortline.changes (id, epoch, committed_at, kind, rev, subject, length, ` +
					`observed_at) VALUES (1, 1, '2026-11-23T09:10:00Z', 3, 7, 'a', 4, '2026-11-23T09:10:00Z')`,
				`INSERT INTO shortline.idempotency VALUES ('s', 'k', decode(repeat('00', 32), 'hex'),
				'[{"status":6,"queue":{"queue":{"Length":4,"UpdatedAt":"2026-11-23T09:10:00Z","Rev":7},"applied":true},"service_s":30}]', '2026-11-23T09:10:00Z', '2200-01-01')`,
			}, more...) {
				exec(t, conn, sql)
			}
			s := openStore(t, Config{Write: dsn})
			learned := 0.0
			if version > 2 {
				learned = 43.33
			}
			rows, err := s.Snapshot(deadline(t), "", 10)
			check(t, err)
			want := shortline.Queue{
				Length: 4, UpdatedAt: time.Date(2026, 11, 23, 9, 10, 0, 0, time.UTC), Rev: 7, LearnedS: learned,
			}
			if len(rows) != 2 || *rows[0].Queue != want || rows[0].Notes != nil || !rows[1].Deleted ||
				rows[1].QueueRev != 5 {
				t.Errorf("the rows are %+v", rows)
			}
			got := page(t, s, replication.Cursor{}).Changes
			if len(got) != 2 || *got[1].Queue != want || got[1].Notes != nil {
				t.Errorf("the feed has %+v", got)
			}
			w := write(length("a", 3))
			w[0].Idempotency = &replication.Idempotency{Scope: "s", Key: "k", TTL: time.Hour}
			results, _, err := s.Commit(deadline(t), w)
			check(t, err)
			if q := results[0].Items[0].Queue; !results[0].Replayed || q.Queue.Length != 4 || !q.Applied ||
				q.Notes != nil {
				t.Errorf("a request of before is answered with %+v", results[0])
			}
			until := time.Now().Add(time.Hour)
			res, _ := commitAll(t, s, length("a", 3),
				replication.Item{Queue: &shortline.QueueUpdate{ID: "a", ClosedUntil: &until}})
			if q := res.Items[1].Queue; q.Queue.Rev != 8 || q.Queue.Length != 3 || q.Notes == nil {
				t.Errorf("updates make %+v", q)
			}
		})
	}
}
