package agent

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/shortline/shortline/internal/launch"
	"github.com/shortline/shortline/regions"
	"github.com/shortline/shortline/replication"
	"github.com/shortline/shortline/replication/postgres"
)

// A target that was promoted and abandoned is rebuilt. It has the same timeline number as its replacement, and may have
// the same fork.
func TestAbandonedTarget(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 3)
	a, b, c := w.ids[0], w.ids[1], w.ids[2]
	cfg := w.cfg[b]
	cfg.BeginEpoch = func(context.Context, *pgx.Conn, uint64, uint64) error { return errors.New("cut off") }
	w.cfg[b] = cfg
	w.startAll()
	ctx := deadline(t)
	for _, id := range []regions.ID{b, c} {
		_, err := w.all[id].Detach(ctx, w.order(2, 1))
		check(t, err)
	}
	if _, err := w.all[b].Promote(ctx, w.order(2, 1), 2); err == nil {
		t.Fatal("the promotion was not cut off")
	}
	w.exec(b, "INSERT INTO public.t VALUES (666)")
	p, err := w.all[c].Promote(ctx, w.order(3, 2), 3)
	check(t, err)
	check(t, w.tryAs(c, "shortline_writer", "INSERT INTO public.t VALUES (1)"))
	_, err = w.all[b].Follow(ctx, w.order(3, 2), c, p.Fork)
	check(t, err)
	w.await(b, "streaming from c", func(s regions.DatabaseStatus) bool { return streams(s) && s.Upstream == c })
	eventually(t, "the copy has what counts", func() bool {
		return w.query(b, "SELECT string_agg(i::text, ',') FROM public.t") == "1"
	})
	// A repeated command does not restart the copy.
	s, err := w.all[b].Follow(ctx, w.order(3, 2), c, 0)
	if check(t, err); s.Role != regions.RoleStandby {
		t.Errorf("asked again: %+v", s)
	}
	_ = a
}

// A standby returns after the primary has removed the WAL that it needs. So does a replaced primary. Both are copied
// afresh.
func TestLogThrownAway(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 3)
	w.startAll()
	a, b, c := w.ids[0], w.ids[1], w.ids[2]
	ctx := deadline(t)
	forget := func(id regions.ID) { // removes all but the newest WAL
		w.exec(id, "ALTER SYSTEM SET max_slot_wal_keep_size = '4MB'")
		w.exec(id, "ALTER SYSTEM SET wal_keep_size = 0")
		w.exec(id, "SELECT pg_reload_conf()")
		file := w.query(id, "SELECT pg_walfile_name(pg_current_wal_lsn())")
		for range 6 {
			w.exec(id,
				"SELECT count(pg_logical_emit_message(false, 'x', repeat('x', 1000000))) FROM generate_series(1, 5)")
			w.exec(id, "SELECT pg_switch_wal()")
		}
		for end := time.Now().Add(time.Minute); w.query(id, "SELECT count(*)::text FROM pg_ls_waldir() WHERE name = '"+
			file+"'") != "0"; time.Sleep(50 * time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("%s keeps its log", id)
			}
			w.exec(id, "CHECKPOINT")
		}
	}
	copied := func(id, primary regions.ID, o regions.Order, fork regions.LSN) {
		t.Helper()
		written, err := strconv.ParseUint(w.query(primary, "SELECT (pg_current_wal_flush_lsn() - '0/0')::int8"), 10, 64)
		check(t, err)
		for end := time.Now().Add(40 * time.Second); ; time.Sleep(time.Second) { // as a controller does
			_, err := w.all[id].Follow(ctx, o, primary, fork)
			s := w.await(id, "there", func(regions.DatabaseStatus) bool { return true })
			// A standby that requests removed WAL also streams for a moment.
			if err == nil && streams(s) && s.Upstream == primary && s.Position >= regions.LSN(written) {
				return
			}
			if time.Now().After(end) {
				t.Fatalf("%s is still not a copy of %s: %+v, %v", id, primary, s, err)
			}
		}
	}
	w.stop(b)
	forget(a)
	w.start(b)
	copied(b, a, w.order(1, 1), 1)

	w.stop(a)
	for _, id := range []regions.ID{b, c} {
		_, err := w.all[id].Detach(ctx, w.order(2, 1))
		check(t, err)
	}
	p, err := w.all[c].Promote(ctx, w.order(2, 1), 2)
	check(t, err)
	forget(c)
	w.start(a)
	copied(a, c, w.order(2, 1), p.Fork)
}

// Follow leaves a standby alone that is already starting behind that primary.
func TestFollowWhileItStarts(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 2)
	w.startAll()
	a, b := w.ids[0], w.ids[1]
	w.stop(b)
	check(t, os.Chmod(w.dir, 0o777))
	starts, gate := filepath.Join(w.dir, "starts"), filepath.Join(w.dir, "gate")
	w.start(b, func(c *Config) {
		c.Bin = wrapped(t,
			"postgres",
			fmt.Sprintf(
				`case "$*" in *cluster_name=*) echo started >>%s;
until [ -e %s ] || [ ! -d %s ]; do sleep 0.05; done ;; esac
exec $REAL "$@"`, starts, gate, w.dir))
	})
	eventually(t, "the server starts", func() bool { _, err := os.Stat(starts); return err == nil })
	_, err := w.all[b].Follow(deadline(t), w.order(1, 1), a, 1)
	check(t, err)
	check(t, os.WriteFile(gate, nil, 0o600))
	w.await(b, "streaming from a", func(s regions.DatabaseStatus) bool { return streams(s) && s.Upstream == a })
	if text, err := os.ReadFile(starts); err != nil || string(text) != "started\n" {
		t.Errorf("its starts: %q, %v", text, err)
	}
}

// wrapped makes a folder of PostgreSQL's programs in which a shell script replaces one. REAL in the script is the real
// program.
func wrapped(t *testing.T, program, script string) string {
	t.Helper()
	real, err := launch.FindPostgres("")
	check(t, err)
	dir := t.TempDir()
	entries, err := os.ReadDir(real.Bin)
	check(t, err)
	for _, e := range entries {
		if e.Name() != program {
			check(t, os.Symlink(filepath.Join(real.Bin, e.Name()), filepath.Join(dir, e.Name())))
		}
	}
	writeScript(t, filepath.Join(dir, program), "#!/bin/sh\nREAL="+filepath.Join(real.Bin, program)+"\n"+script)
	for d := dir; d != "/"; d = filepath.Dir(d) { // the server's user runs it
		_ = os.Chmod(d, 0o755|os.ModeSticky&fileMode(d))
		if d == os.TempDir() || filepath.Dir(d) == os.TempDir() {
			break
		}
	}
	return dir
}

func fileMode(path string) os.FileMode {
	info, err := os.Stat(path)
	if err != nil {
		return 0
	}
	return info.Mode()
}

// The next agent resumes a rewind that was killed together with its agent.
func TestInterruptedRewind(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 2)
	w.startAll()
	a, b := w.ids[0], w.ids[1]
	p := diverge(w, func(*postgres.Store) {
		w.exec(a, "INSERT INTO public.t SELECT i, repeat('x', 500) FROM generate_series(1, 30000) i; "+
			"CREATE TABLE public.more AS TABLE public.t")
	})
	w.exec(b, "INSERT INTO public.t SELECT i, repeat('y', 500) FROM generate_series(1, 30000) i")
	w.stop(a)
	m, err := openMemory(filepath.Join(w.cfg[a].Dir, "agent.json"), a)
	check(t, err)
	check(t, m.update(func(r *remembered) {
		r.Order, r.Role, r.Rejoin = w.order(2, 1), regions.RoleStandby, &rejoin{Primary: b, Epoch: 2, Fork: p.Fork}
	}))
	flag := filepath.Join(w.dir, "killed")
	check(t, os.Chmod(w.dir, 0o777))
	bin := wrapped(t, "pg_rewind", "$REAL \"$@\" & P=$!\nsleep 0.1\nkill -9 $P\nwait $P\ntouch "+flag+"\nsleep 100\n")
	self, err := os.Executable()
	check(t, err)
	cmd := exec.Command(self)
	cmd.Env = append(os.Environ(), "SHORTLINE_TEST_BIN="+bin,
		"SHORTLINE_TEST_AGENT="+strings.Join([]string{string(a), w.cfg[a].Dir, w.cfg[a].Listen, string(b), w.addr[b]},
			" "))
	cmd.Stderr = os.Stderr
	check(t, cmd.Start())
	eventually(t, "the rewind is killed", func() bool { _, err := os.Stat(flag); return err == nil })
	check(t, cmd.Process.Kill())
	_ = cmd.Wait()
	w.start(a)
	s := w.await(a, "streaming from b", func(s regions.DatabaseStatus) bool { return streams(s) && s.Upstream == b })
	if s.Epoch < 1 || s.Timeline != 2 {
		t.Errorf("status: %+v", s)
	}
	eventually(t, "the rows of the new primary", func() bool {
		return w.query(a, "SELECT count(*) || min(pad) FROM public.t WHERE pad <> ''") == "30000"+
			strings.Repeat("y", 500)
	})
}

// onSmallDisk puts a region's folder on its own disk, which has no room for two copies. It returns the folder.
func (w *world) onSmallDisk(id regions.ID) (dir string) {
	w.t.Helper()
	dir = w.cfg[id].Dir
	check(w.t, os.MkdirAll(dir, 0o755))
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=160m,mode=755"); err != nil {
		fmt.Fprintf(os.Stderr, "SKIPPED %s: no right to mount: %v\n", w.t.Name(), err)
		w.t.Skip(err)
	}
	w.t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) })
	w.t.Cleanup(func() { w.stop(id) })
	return dir
}

// A copy that finds no room says so, and the old data stays.
func TestDiskFull(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 2)
	a, b := w.ids[0], w.ids[1]
	dir := w.onSmallDisk(b)
	w.startAll()
	filler := filepath.Join(dir, "filler")
	check(t, os.WriteFile(filler, make([]byte, max(0, FreeBytes(dir)-8<<20)), 0o600))
	w.await(b, "short of room", func(s regions.DatabaseStatus) bool {
		return strings.HasPrefix(s.Err, "the disk of "+filepath.Join(dir, "data")+" is full (")
	})
	// Ask like a controller whose state says that this server's history was abandoned.
	check(t, w.all[b].mem().update(func(r *remembered) { r.Epoch = 0 }))
	s, err := w.all[b].Follow(deadline(t), w.order(1, 1), a, 0)
	check(t, err)
	if s.Role != regions.RoleRejoin {
		t.Errorf("status: %+v", s)
	}
	s = w.await(b, "out of room", func(s regions.DatabaseStatus) bool {
		return strings.Contains(s.Err, "too little room")
	})
	t.Log(s.Err)
	if _, err := os.Stat(filepath.Join(dir, "data", "PG_VERSION")); err != nil {
		t.Errorf("the old data: %v", err)
	}
	check(t, os.Remove(filler))
	w.await(b, "streaming", func(s regions.DatabaseStatus) bool { return streams(s) && s.Err == "" })
}

// copied waits until a region's server is a copy of b's, made after the folder was marked.
func (w *world) copied(id, b regions.ID) {
	w.t.Helper()
	w.await(id, "streaming from b", func(s regions.DatabaseStatus) bool { return streams(s) && s.Upstream == b })
	if _, err := os.Stat(filepath.Join(w.cfg[id].Dir, "data", "mark")); !errors.Is(err, os.ErrNotExist) {
		w.t.Errorf("the folder of %s is not a copy: %v", id, err)
	}
}

// A rebuild on request saves the writes that only this server has. A standby without such writes leaves no file of lost
// writes.
func TestRebuild(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 3)
	w.startAll()
	a, b, c := w.ids[0], w.ids[1], w.ids[2]
	ctx := deadline(t)
	diverge(w, func(s *postgres.Store) { // c gets all of it, and is told to follow b, which has less
		_, _, err := s.Commit(ctx, []replication.Write{keyed("k", "/v1/stores/s1/queue", delta("s1", 4))})
		check(t, err)
		position := w.await(a, "primary", isPrimary).Position
		w.await(c, "caught up", func(s regions.DatabaseStatus) bool { return s.Position >= position })
		_, err = w.all[c].LineUp(ctx, w.order(2, 1), b)
		check(t, err)
	})
	for _, id := range []regions.ID{a, c} {
		check(t, os.WriteFile(filepath.Join(w.cfg[id].Dir, "data", "mark"), nil, 0o600))
		_, err := w.all[id].Rebuild(ctx, w.order(2, 1), b)
		check(t, err)
		w.copied(id, b)
		if _, txs := w.lostAt(id); len(txs) != 1 {
			t.Errorf("%s has saved %d transactions", id, len(txs))
		}
		check(t, os.RemoveAll(filepath.Join(w.cfg[id].Dir, "lost")))
	}
	// Now both are standbys on a timeline that began with a promotion.
	check(t, os.WriteFile(filepath.Join(w.cfg[c].Dir, "data", "mark"), nil, 0o600))
	_, err := w.all[c].Rebuild(ctx, w.order(2, 1), b)
	check(t, err)
	w.copied(c, b)
	if files, _ := filepath.Glob(filepath.Join(w.cfg[c].Dir, "lost", "*")); len(files) > 0 {
		t.Errorf("what the primary has counts as lost: %v", files)
	}
	if _, err := w.all[c].Rebuild(ctx, w.order(1, 1), a); !errors.Is(err, regions.ErrOldOrder) {
		t.Errorf("an old order: %v", err)
	}
}

// A server that was restored to a point in time keeps its recovery target, and its copies inherit it. They still
// follow.
func TestCopyOfARestoredServer(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 2)
	w.startAll()
	a, b := w.ids[0], w.ids[1]
	w.exec(a, "ALTER SYSTEM SET recovery_target_time = '"+time.Now().UTC().Format(time.DateTime)+"+00'")
	w.exec(a, "ALTER SYSTEM SET recovery_target_action = 'promote'")
	_, err := w.all[b].Rebuild(deadline(t), w.order(1, 1), a)
	check(t, err)
	w.await(b, "streaming", streams)
	w.exec(a, "INSERT INTO public.t VALUES (1)")
	eventually(t, "it has what was written since", func() bool {
		return w.query(b, "SELECT count(*) FROM public.t") == "1"
	})
	if s := w.await(b, "streaming", streams); s.Timeline != 1 {
		t.Errorf("it has a history of its own: %+v", s)
	}
}

// A restored server also keeps its restore_command. A copy does not use it, so its position is final after a detach.
// The primary's own WAL folder serves as the archive here.
func TestCopyReadsNoArchive(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 2)
	w.startAll()
	a, b := w.ids[0], w.ids[1]
	w.exec(a, "ALTER SYSTEM SET restore_command = 'cp "+filepath.Join(w.cfg[a].Dir, "data", "pg_wal")+"/%f %p'")
	_, err := w.all[b].Rebuild(deadline(t), w.order(1, 1), a)
	check(t, err)
	w.await(b, "streaming", streams)
	detached, err := w.all[b].Detach(deadline(t), w.order(2, 1))
	check(t, err)
	w.exec(a, "INSERT INTO public.t VALUES (1)")
	_, err = w.all[b].Promote(deadline(t), w.order(2, 1), 2)
	check(t, err)
	if rows := w.query(b, "SELECT count(*) FROM public.t"); rows != "0" {
		t.Errorf("it went on after the detach at %s, and has %s rows", detached.Position, rows)
	}
}

// If the disk cannot hold two copies, the old one is removed first, provided that the primary has all of it.
func TestRebuildWithoutRoom(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 2)
	a, b := w.ids[0], w.ids[1]
	dir := w.onSmallDisk(b)
	w.startAll()
	check(t, os.WriteFile(filepath.Join(dir, "data", "mark"), nil, 0o600))
	check(t, os.WriteFile(filepath.Join(dir, "filler"), make([]byte, max(0, FreeBytes(dir)-8<<20)), 0o600))
	_, err := w.all[b].Rebuild(deadline(t), w.order(1, 1), a)
	check(t, err)
	w.copied(b, a)
}

// TestRejoinTime measures how long an old primary with 100 MB of its own and 1 GB in all takes to come back. It is run
// by hand: SHORTLINE_TEST_REJOIN=1 go test -run TestRejoinTime -v -timeout 20m ./regions/agent
func TestRejoinTime(t *testing.T) {
	if os.Getenv("SHORTLINE_TEST_REJOIN") == "" {
		t.Skip("set SHORTLINE_TEST_REJOIN=1 to measure it")
	}
	w := newWorld(t, 2)
	for id, cfg := range w.cfg {
		cfg.Settings = map[string]string{"shared_buffers": "128MB", "max_wal_size": "1GB"}
		w.cfg[id] = cfg
	}
	w.startAll()
	a, b := w.ids[0], w.ids[1]
	w.exec(a, "SET statement_timeout = 0; INSERT INTO public.t SELECT i, repeat(md5(i::text), "+
		"28) FROM generate_series(1, 500000) i")
	w.exec(a, "INSERT INTO public.t SELECT i, repeat(md5(i::text), 28) FROM generate_series(500001, 1000000) i")
	w.exec(a, "CHECKPOINT")
	p := diverge(w, func(s *postgres.Store) {
		for i := range 20 {
			_, _, err := s.Commit(context.Background(),
				[]replication.Write{keyed(fmt.Sprint("k", i), "/v1/stores/s1/queue", delta("s1", 1))})
			check(t, err)
		}
		w.exec(a, "UPDATE public.t SET pad = repeat(md5(pad), 28) WHERE i <= 100000")
	})
	size := w.query(a, "SELECT pg_size_pretty(pg_database_size('shortline'))")
	diverged := w.query(a, "SELECT pg_size_pretty(pg_current_wal_flush_lsn() - '"+p.Fork.String()+"'::pg_lsn)")
	began := time.Now()
	_, err := w.all[a].Follow(deadline(t), w.order(2, 1), b, p.Fork)
	check(t, err)
	w.await(a, "streaming from b", func(s regions.DatabaseStatus) bool { return streams(s) && s.Upstream == b })
	h, txs := w.lostAt(a)
	t.Logf("database %s, %s of log past the fork: streams after %v, with %d transactions saved of %s",
		size, diverged, time.Since(began).Round(10*time.Millisecond), len(txs), h.Region)
}
