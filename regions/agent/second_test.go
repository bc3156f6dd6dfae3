package agent

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/shortline/shortline/internal/launch"
	"github.com/shortline/shortline/internal/planet"
	"github.com/shortline/shortline/regions"
	"github.com/shortline/shortline/replication"
	"github.com/shortline/shortline/replication/postgres"
)

// secondFault is an old primary that rejoins. Its agent runs in its own process, and reaches the new primary through a
// proxy. At one step of the rejoin, the agent writes the file "reached" and waits for the file "on". If the step is a
// PostgreSQL program, the program does that midway.
type secondFault struct {
	*world
	a, b regions.ID
	link *planet.Proxy
	env  []string
	cmd  *exec.Cmd // the agent of a
}

// faults are the failures to inject into a rejoin. needServer marks those that need the old primary's server to be
// running at that step.
var faults = map[string]struct {
	do         func(*secondFault)
	needServer bool
}{
	"its agent is killed":  {(*secondFault).restart, false},
	"its server is killed": {func(s *secondFault) { s.killServer(s.a) }, true},
	"the source is killed": {func(s *secondFault) { s.killServer(s.b) }, false},
	"the link is reset": {func(s *secondFault) {
		s.link.Cut()
		s.goOn()
		time.Sleep(2 * time.Second)
		s.link.Heal()
	}, false},
	"the link is silent": {func(s *secondFault) {
		s.link.Blackhole()
		s.goOn()
		time.Sleep(5 * time.Second) // longer than a WAL sender waits for its receiver
		s.link.Heal()
	}, false},
}

// rejoinSteps lists the steps at which faults are injected, for each kind of rejoin. The value says whether the old
// primary's server is running then.
var rejoinSteps = map[string]map[string]bool{
	"rewind": {"examine": true, "export": true, "exported": true, "stop": true, "rewind": false, "pg_rewind": false,
		"rewound": false, "start": false, "started": true, "ready": true},
	"copy": {"examine": true, "exported": true, "pg_basebackup": false, "copied": false, "swap": false,
		"swapped": false, "start": false, "started": true},
}

// A rejoin survives a second failure, and ends in a streaming standby without help. One file has the writes that only
// the old primary had. Its server never takes a write.
func TestSecondFault(t *testing.T) {
	t.Parallel()
	short := []string{
		"rewind/exported/its agent is killed", "rewind/rewound/its agent is killed",
		"rewind/started/its server is killed", "copy/swap/its agent is killed",
		"copy/pg_basebackup/the source is killed",
	}
	for way, steps := range rejoinSteps {
		for step, serverRuns := range steps {
			for fault, f := range faults {
				name := way + "/" + step + "/" + fault
				if f.needServer && !serverRuns || os.Getenv("SHORTLINE_TEST_LONG") != "1" &&
					!slices.Contains(short, name) {
					continue
				}
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					s := newSecondFault(t, way == "copy", step)
					f.do(s)
					s.goOn()
					s.settle()
				})
			}
		}
	}
}

// newSecondFault brings a rejoin to a step.
func newSecondFault(t *testing.T, anew bool, step string) *secondFault {
	t.Helper()
	w := newWorld(t, 2)
	s := &secondFault{world: w, a: w.ids[0], b: w.ids[1]}
	w.startAll()
	p := diverge(w, func(store *postgres.Store) {
		for i := range 3 {
			_, _, err := store.Commit(context.Background(),
				[]replication.Write{keyed(fmt.Sprint("k", i), "/v1/stores/s1/queue", delta("s1", 1))})
			check(t, err)
		}
		w.exec(s.a, "INSERT INTO public.t SELECT i, repeat('x', 500) FROM generate_series(1, 10000) i; "+
			"CREATE TABLE public.more AS TABLE public.t")
	})
	w.exec(s.b, "INSERT INTO public.t SELECT i, repeat('y', 500) FROM generate_series(1, 10000) i")
	_, _, err := w.store(s.b).Commit(deadline(t), []replication.Write{{Items: []replication.Item{delta("s1", 40)}}})
	check(t, err)
	s.link, err = planet.StartProxy(w.addr[s.b], 0)
	check(t, err)
	t.Cleanup(func() { check(t, s.link.Close()) })

	// An earlier agent has left the old primary's server running when the rejoin begins.
	w.stop(s.a)
	s.run()
	t.Cleanup(func() { s.goOn(); s.end(syscall.SIGTERM) })
	eventually(t, "the old primary's server answers", func() bool { return s.value(s.a, "SELECT 1") == "1" })
	s.end(syscall.SIGKILL)
	m, err := openMemory(filepath.Join(w.cfg[s.a].Dir, "agent.json"), s.a)
	check(t, err)
	check(t, m.update(func(r *remembered) {
		r.Order, r.Role, r.Rejoin = w.order(2, 1), regions.RoleStandby,
			&rejoin{Primary: s.b, Epoch: 2, Fork: p.Fork, Copy: anew}
	}))
	check(t, os.Chmod(w.dir, 0o777)) // PostgreSQL's programs run as the server's user
	reached := s.path("reached")
	s.env = []string{"SHORTLINE_TEST_STEP=" + step}
	if strings.HasPrefix(step, "pg_") {
		s.env = []string{"SHORTLINE_TEST_BIN=" + wrapped(t, step, fmt.Sprintf(`[ -e %[1]s ] ||
( sleep 0.1; kill -STOP $$; touch %[1]s;
	until [ -e %[2]s ] || [ ! -d %[3]s ]; do sleep 0.05; done; kill -CONT $$ ) >/dev/null 2>&1 &
exec $REAL "$@"`, reached, s.path("on"), w.dir))}
	}
	s.run()
	s.watch()
	eventually(t, "the rejoin is at "+step, func() bool { _, err := os.Stat(reached); return err == nil })
	return s
}

func (s *secondFault) path(name string) string { return filepath.Join(s.dir, name) }

// run starts the agent of the old primary.
func (s *secondFault) run() {
	s.t.Helper()
	self, err := os.Executable()
	check(s.t, err)
	cfg := s.cfg[s.a]
	s.cmd = exec.Command(self)
	s.cmd.Env = append(
		append(os.Environ(),
			"SHORTLINE_TEST_AGENT="+strings.Join([]string{string(s.a), cfg.Dir, cfg.Listen, string(s.b), s.link.Addr()},
				" ")), s.env...)
	s.cmd.Stderr = os.Stderr
	check(s.t, s.cmd.Start())
}

// end stops the agent with a signal.
func (s *secondFault) end(how syscall.Signal) {
	check(s.t, s.cmd.Process.Signal(how))
	_ = s.cmd.Wait()
}

func (s *secondFault) restart() { s.end(syscall.SIGKILL); s.run() }

// goOn lets the step end.
func (s *secondFault) goOn() { check(s.t, os.WriteFile(s.path("on"), nil, 0o644)) }

func (s *secondFault) killServer(id regions.ID) {
	s.t.Helper()
	eventually(s.t, "there is a server to kill", func() bool {
		lines, err := launch.LockFile(filepath.Join(s.cfg[id].Dir, "data"))
		if err != nil {
			return false
		}
		pid, err := strconv.Atoi(lines[0])
		return err == nil && syscall.Kill(pid, syscall.SIGKILL) == nil
	})
}

// value returns the result of a query at a region's server, or "".
func (s *secondFault) value(id regions.ID, sql string) (text string) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	conn, err := dial(ctx, (&Agent{cfg: s.cfg[id]}).localDSN(superuser, "shortline"))
	if err != nil {
		return ""
	}
	defer hangUp(conn)
	_ = conn.QueryRow(ctx, "SELECT ("+sql+")::text").Scan(&text)
	return text
}

// watch keeps writing to the old primary, overriding the read-only default. No write may be acknowledged.
func (s *secondFault) watch() {
	ctx, cancel := context.WithCancel(context.Background())
	var writes sync.WaitGroup
	writes.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
			call, done := context.WithTimeout(ctx, time.Second)
			if conn, err := dial(call, s.dsn(s.a, "shortline_writer")); err == nil {
				if _, err = conn.PgConn().Exec(call, "BEGIN READ WRITE; INSERT INTO public.t VALUES (-1); COMMIT").
					ReadAll(); err == nil {
					s.t.Error("the old primary has acknowledged a write")
					cancel()
				}
				hangUp(conn)
			}
			done()
		}
	})
	s.t.Cleanup(func() { cancel(); writes.Wait() })
}

// settle waits until the old primary streams. It then compares both servers with each other and with the saved writes.
func (s *secondFault) settle() {
	s.t.Helper()
	end := time.Now().Add(2 * time.Minute) // a base backup is retried with backoff
	for s.value(s.a,
		"SELECT pg_is_in_recovery() AND EXISTS (SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming')") !=
		"true" {
		if time.Sleep(20 * time.Millisecond); time.Now().After(end) {
			text, _ := os.ReadFile(filepath.Join(s.cfg[s.a].Dir, "agent.json"))
			s.t.Fatalf("the old primary does not stream; its agent remembers %s", text)
		}
	}
	eventually(s.t, "the agent has ended the rejoin", func() bool {
		m, err := openMemory(filepath.Join(s.cfg[s.a].Dir, "agent.json"), s.a)
		return err == nil && m.get().Rejoin == nil && m.get().Upstream == s.b
	})
	eventually(s.t, "the new primary takes writes", func() bool { // if it was killed, confirm it like a controller
		_, _ = s.all[s.b].ReadOnly(deadline(s.t), s.order(2, 1), false)
		return s.tryAs(s.b, "shortline_writer", "INSERT INTO public.t VALUES (20000)") == nil
	})
	const all = "SELECT (SELECT count(*) || ' ' || sum(i) || ' ' || sum(hashtext(pad)) FROM public.t) || ' ' || " +
		"(SELECT string_agg(store || length, ',' ORDER BY store) FROM shortline.queues)"
	eventually(s.t, "both have the same", func() bool {
		v := s.value(s.a, all)
		return v != "" && v == s.value(s.b, all)
	})
	if got := s.value(s.a, all); !strings.HasPrefix(got, "10001 50025000 ") || !strings.HasSuffix(got, " s143") {
		s.t.Errorf("the new primary's writes: %s", got)
	}
	h, txs := s.lostAt(s.a)
	if h.Epoch != 1 || len(txs) != 3 {
		s.t.Errorf("saved: %+v, %d transactions", h, len(txs))
	}
}
