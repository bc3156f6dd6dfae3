package agent

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/shortline/shortline/regions"
)

// A standby replaces the primary, and the third server follows.
func TestFailover(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 3)
	w.startAll()
	a, b, c := w.ids[0], w.ids[1], w.ids[2]
	ctx := deadline(t)

	s, err := w.all[a].SetSync(ctx, w.order(1, 1), []regions.ID{b, c})
	check(t, err)
	if len(s.Sync) != 2 || s.Timeline != 1 || s.Epoch != 1 || s.System == "" || s.PID == 0 {
		t.Errorf("status of the primary: %+v", s)
	}
	w.exec(a, "INSERT INTO public.t SELECT generate_series(1, 1000)")
	w.await(a, "both stream", func(s regions.DatabaseStatus) bool {
		return s.Standbys[b] >= s.Position && s.Standbys[c] >= s.Position
	})

	idle, err := dial(ctx, w.all[a].localDSN("shortline_writer", "shortline"))
	check(t, err)
	defer hangUp(idle)
	writing, err := dial(ctx, w.all[a].localDSN("shortline_writer", "shortline"))
	check(t, err)
	defer hangUp(writing)
	reading, err := dial(ctx, w.all[a].localDSN("shortline_writer", "shortline")+" application_name=reader")
	check(t, err)
	defer hangUp(reading)
	for _, sql := range []string{"BEGIN", "SELECT 1"} {
		_, err = writing.Exec(ctx, sql)
		check(t, err)
		_, err = reading.Exec(ctx, sql)
		check(t, err)
	}
	s, err = w.all[a].ReadOnly(ctx, w.order(2, 1), true)
	check(t, err)
	if !s.ReadOnly || s.Fenced {
		t.Errorf("status of a fenced primary: %+v", s)
	}
	if _, err := idle.Exec(ctx, "INSERT INTO public.t VALUES (5001)"); sqlState(err) != "25006" {
		t.Errorf("a write past the fence in a session from before: %v", err)
	}
	if _, err := writing.Exec(ctx, "INSERT INTO public.t VALUES (5002)"); err == nil {
		t.Error("a transaction from before the fence goes on")
	}
	if _, err := reading.Exec(ctx, "SELECT 1"); err != nil {
		t.Errorf("a reader was sent away by the fence: %v", err)
	}
	if err := w.tryAs(a, "shortline_writer", "INSERT INTO public.t VALUES (5000)"); sqlState(err) != "25006" {
		t.Errorf("a write past the fence: %v", err)
	}
	for _, id := range []regions.ID{c, b} {
		began := time.Now()
		s, err := w.all[id].Detach(ctx, w.order(2, 1))
		check(t, err)
		t.Logf("detach took %v", time.Since(began))
		if s.Upstream != "" || s.Streaming || s.Position == 0 || s.Epoch != 1 {
			t.Errorf("status of a detached standby: %+v", s)
		}
	}
	if _, err := w.all[a].Promote(ctx, w.order(2, 1), 3); err == nil {
		t.Error("an order promoted for an epoch that is not its own")
	}
	_, err = w.all[b].SetSync(ctx, w.order(2, 1), []regions.ID{c})
	check(t, err)
	began := time.Now()
	p, err := w.all[b].Promote(ctx, w.order(2, 1), 2)
	check(t, err)
	t.Logf("promote took %v", time.Since(began))
	if p.Epoch != 2 || p.Timeline != 2 || p.Fork == 0 {
		t.Errorf("promotion: %+v", p)
	}
	again, err := w.all[b].Promote(ctx, w.order(2, 1), 2)
	check(t, err)
	if again.Upstream = p.Upstream; again != p {
		t.Errorf("promoted again: %+v, then %+v", p, again)
	}
	if s := w.await(b, "primary", isPrimary); s.Epoch != 2 || s.Timeline != 2 || len(s.Sync) != 1 || s.ReadOnly {
		t.Errorf("status of the new primary: %+v", s)
	}
	began = time.Now()
	_, err = w.all[c].Follow(ctx, w.order(2, 1), b, p.Fork)
	check(t, err)
	w.await(c, "streaming from b", func(s regions.DatabaseStatus) bool { return streams(s) && s.Upstream == b })
	t.Logf("follow took %v", time.Since(began))
	check(t, w.tryAs(b, "shortline_writer", "INSERT INTO public.t VALUES (1001)"))
	if got := w.query(b, "SELECT count(*) FROM public.t"); got != "1001" {
		t.Errorf("%s rows", got)
	}
	if _, err := w.all[c].Follow(ctx, w.order(1, 9), a, 0); !errors.Is(err, regions.ErrOldOrder) {
		t.Errorf("an older order: %v", err)
	}
	if _, err := w.all[c].Follow(ctx, w.order(3, 1), a, 0); err == nil {
		t.Error("it followed the primary of an older epoch")
	}

	// The old primary has a little more, and comes back by a rewind.
	w.exec(a, "SELECT pg_switch_wal()")
	_, err = w.all[a].Follow(ctx, w.order(3, 1), b, p.Fork)
	if err == nil {
		t.Error("it followed a primary that has not begun the order's epoch")
	}
}

// A dying primary leaves its standbys with a partial record, because WAL is sent by the page. The standby that is not
// promoted follows at once, without a rewind.
func TestFollowsPastAnUnfinishedRecord(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 3)
	w.startAll()
	a, b, c := w.ids[0], w.ids[1], w.ids[2]
	w.await(a, "both stream", func(s regions.DatabaseStatus) bool { return s.Standbys[b] > 0 && s.Standbys[c] > 0 })
	const slow = "the machine is so slow that the record was ended before the standbys were detached"
	var begun func(regions.DatabaseStatus) bool
	began := time.Now()
	for missed := true; missed; { // retry until both are caught with only the partial record
		if time.Since(began) > time.Minute {
			t.Skip(slow)
		}
		// Nobody waits for this record, so it is written gradually, up to the last full page.
		w.exec(a, "SELECT pg_logical_emit_message(false, 'test', repeat('x', 100000))")
		end, err := strconv.ParseUint(w.query(a, "SELECT pg_current_wal_insert_lsn() - '0/0'"), 10, 64)
		check(t, err)
		start := end - 100000
		begun = func(s regions.DatabaseStatus) bool {
			at := uint64(s.Position)
			return streams(s) && at > start && at < end && at%8192 == 0
		}
		missed = start>>20 != end>>20 // a standby that ends in another MiB than the fork is rewound
		for _, id := range []regions.ID{b, c} {
			s := w.await(id, "has the beginning of the record", func(s regions.DatabaseStatus) bool {
				return begun(s) || uint64(s.Position) >= end
			})
			missed = missed || !begun(s)
		}
	}
	ctx := deadline(t)
	var at [2]regions.LSN
	for i, id := range []regions.ID{b, c} {
		s, err := w.all[id].Detach(ctx, w.order(2, 1))
		check(t, err)
		if at[i], s.Streaming = s.Position, true; s.Role == regions.RoleStandby && !begun(s) {
			t.Skip(slow)
		}
	}
	if at[1] > at[0] { // choose as a controller does
		b, c = c, b
	}
	p, err := w.all[b].Promote(ctx, w.order(2, 1), 2)
	check(t, err)
	before, err := w.all[c].Status(ctx)
	check(t, err)
	if before.Position <= p.Fork || before.PID == 0 {
		t.Fatalf("%s has the log up to %v, the fork is at %v: no record is unfinished", c, before.Position, p.Fork)
	}
	_, err = w.all[c].Follow(ctx, w.order(2, 1), b, p.Fork)
	check(t, err)
	s := w.await(c, "streaming from b", func(s regions.DatabaseStatus) bool {
		return streams(s) && s.Upstream == b && s.Timeline == 2
	})
	if s.PID != before.PID {
		t.Error("its server was started anew")
	}
	w.exec(b, "CREATE TABLE public.after AS SELECT generate_series(1, 100) AS n")
	w.await(c, "has the new history", func(regions.DatabaseStatus) bool {
		return w.query(c, "SELECT coalesce(to_regclass('public.after')::text, '')") != "" &&
			w.query(c, "SELECT count(*) FROM public.after") == "100"
	})
}

// A standby uses the primary's description instead of querying it, and refuses the same cases.
func TestFollowsAsDescribed(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 3)
	w.startAll()
	a, b, c := w.ids[0], w.ids[1], w.ids[2]
	ctx := deadline(t)
	w.await(a, "both stream", func(s regions.DatabaseStatus) bool { return s.Standbys[b] > 0 && s.Standbys[c] > 0 })
	var at [2]regions.LSN
	for i, id := range []regions.ID{b, c} {
		names := []regions.ID{a}
		_, err := w.all[id].SetSync(ctx, w.order(2, 1), names)
		check(t, err)
		s, err := w.all[id].Detach(ctx, w.order(2, 1))
		check(t, err)
		if at[i] = s.Position; !slices.Equal(s.Sync, names) {
			t.Errorf("%s would wait for %v as a primary, not for %v", id, s.Sync, names)
		}
	}
	if at[1] > at[0] { // choose as a controller does
		b, c = c, b
	}
	p, err := w.all[b].Promote(ctx, w.order(2, 1), 2)
	check(t, err)
	if p.Upstream == nil {
		t.Fatal("the new primary says nothing of itself")
	}
	u := *p.Upstream
	if u.Epoch != 2 || u.Timeline != 2 || len(u.Lineage) != 2 || u.History == "" || u.System == "" ||
		!slices.Contains(u.Slots, c) {
		t.Errorf("the new primary says of itself: %+v", u)
	}
	for name, change := range map[string]func(*regions.Upstream){
		"another system":            func(u *regions.Upstream) { u.System = "1" },
		"the epoch before":          func(u *regions.Upstream) { u.Epoch = 1 },
		"a later epoch":             func(u *regions.Upstream) { u.Epoch = 3 },
		"a history that is no file": func(u *regions.Upstream) { u.History = "one two" },
	} {
		other := u
		change(&other)
		if _, err := w.all[c].FollowKnown(ctx, w.order(2, 1), b, p.Fork, other); err == nil {
			t.Errorf("it followed a primary of %s", name)
		}
	}
	before, err := w.all[c].Status(ctx)
	check(t, err)
	if before.Upstream != "" || before.Rejoin != nil {
		t.Fatalf("after refusals: %+v", before)
	}
	h, err := parseHistory(u.History)
	check(t, err)
	next, path := upstream{timeline: u.Timeline, history: h, text: u.History}, w.all[c].historyPath(u.Timeline)
	// It learns of the new timeline before it connects, unless it lacks a part of its own.
	for _, behind := range []bool{true, false} {
		me := self{timeline: 1, position: p.Fork}
		if behind {
			me.position--
		}
		check(t, w.all[c].foretell(ctx, me, next))
		text, err := os.ReadFile(path)
		if behind != errors.Is(err, os.ErrNotExist) || !behind && string(text) != u.History {
			t.Errorf("behind %v: the history is %q, %v", behind, text, err)
		}
	}
	eventually(t, "the server's log says that it knows the timeline", func() bool {
		return strings.Contains(w.all[c].logSince(0), "new target timeline is 2\n")
	})
	_, err = w.all[c].FollowKnown(ctx, w.order(2, 1), b, p.Fork, u)
	check(t, err)
	// A repeated command before it streams does not restart the attempt. Over a slow link it would never finish.
	attached := func() time.Time {
		check(t, w.all[c].lock(ctx))
		defer w.all[c].unlock()
		return w.all[c].attached.at
	}
	first := attached()
	_, err = w.all[c].Follow(ctx, w.order(2, 2), b, p.Fork)
	check(t, err)
	if again := attached(); first.IsZero() || !again.Equal(first) {
		t.Errorf("attached at %v, and again at %v", first, again)
	}
	s := w.await(c, "streaming from b", func(s regions.DatabaseStatus) bool {
		return streams(s) && s.Upstream == b && s.Timeline == 2
	})
	if s.PID != before.PID {
		t.Error("its server was started anew")
	}
	// The old primary has no known slot there, so it creates one. It also needs a rewind.
	u.Slots = nil
	_, err = w.all[a].FollowKnown(ctx, w.order(2, 1), b, p.Fork, u)
	check(t, err)
	w.await(a, "streaming from b", func(s regions.DatabaseStatus) bool { return streams(s) && s.Upstream == b })
}

// An agent does not report ready while it creates its database. A client that believed it would lose its connection.
func TestNotReadyWhileTheDatabaseIsMade(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1)
	id := w.ids[0]
	w.start(id)
	var early string
	eventually(t, "it is a primary", func() bool {
		s, err := w.all[id].Status(deadline(t))
		if err != nil || s.Role != regions.RolePrimary {
			return false
		}
		if _, err := os.Stat(filepath.Join(w.cfg[id].Dir, "data", "PG_VERSION")); err != nil {
			early = err.Error()
		}
		return true
	})
	if early != "" {
		t.Errorf("it says that it is a primary before its data is in its place: %s", early)
	}

	a := w.all[id].Agent
	check(t, a.lock(deadline(t)))
	p := a.server.Load()
	a.server.Store(&process{Process: p.Process, began: p.began, safe: true}) // as it is while roles are made
	s, err := a.probeStatus(deadline(t))
	a.server.Store(p)
	a.unlock()
	if check(t, err); s.Role != regions.RoleStarting {
		t.Errorf("a server that only the agent reaches is told of as %s", s.Role)
	}
}

// A standby that lined up behind the next primary keeps its connection through the promotion.
func TestLinesUp(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 3)
	w.startAll()
	a, b, c := w.ids[0], w.ids[1], w.ids[2]
	ctx := deadline(t)
	w.await(a, "both stream", func(s regions.DatabaseStatus) bool { return s.Standbys[b] > 0 && s.Standbys[c] > 0 })
	if _, err := w.all[a].LineUp(ctx, w.order(1, 1), b); !errors.Is(err, regions.ErrWrongRole) {
		t.Errorf("a primary lines up: %v", err)
	}
	_, err := w.all[b].SetSync(ctx, w.order(1, 1), []regions.ID{c})
	check(t, err)
	for range 2 { // the second time it stays as it is
		_, err = w.all[c].LineUp(ctx, w.order(1, 1), b)
		check(t, err)
	}
	w.await(c, "streaming from b", func(s regions.DatabaseStatus) bool {
		return streams(s) && s.Upstream == b && s.Role == regions.RoleStandby
	})
	w.await(a, "c has left", func(s regions.DatabaseStatus) bool { _, there := s.Standbys[c]; return !there })
	w.exec(a, "CREATE TABLE before AS SELECT generate_series(1, 100) AS n")
	// A WAL sender shows no priority while its server is a standby.
	_, err = w.all[b].SetSync(ctx, w.order(1, 1), []regions.ID{c})
	check(t, err)
	eventually(t, "c has what b was sent", func() bool {
		return w.query(c, "SELECT coalesce(to_regclass('public.before')::text, '')") != ""
	})
	const receiver = "SELECT coalesce(max(pid), 0)::text FROM pg_stat_wal_receiver"
	first := w.query(c, receiver)

	_, err = w.all[a].ReadOnly(ctx, w.order(2, 1), true)
	check(t, err)
	_, err = w.all[b].Detach(ctx, w.order(2, 1))
	check(t, err)
	p, err := w.all[b].Promote(ctx, w.order(2, 1), 2)
	check(t, err)
	_, err = w.all[c].FollowKnown(ctx, w.order(2, 1), b, p.Fork, *p.Upstream)
	check(t, err)
	w.await(b, "a write is confirmed", func(s regions.DatabaseStatus) bool { return s.Standbys[c] > p.Fork })
	w.await(c, "on the new timeline", func(s regions.DatabaseStatus) bool {
		return streams(s) && s.Upstream == b && s.Timeline == 2
	})
	if now := w.query(c, receiver); first == "0" || now != first {
		t.Errorf("the receiver %s was replaced by %s", first, now)
	}
	w.exec(b, "CREATE TABLE after AS SELECT 1 AS n")
	eventually(t, "c has what b wrote", func() bool {
		return w.query(c, "SELECT coalesce(to_regclass('public.after')::text, '')") != ""
	})
}
