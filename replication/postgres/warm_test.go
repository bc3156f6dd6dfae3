package postgres

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/shortline/shortline/replication"
)

// A node outside the primary region keeps connections with all statements for reports prepared. It replaces those that
// the server closes. A node that acknowledges writes leaves its connections alone.
func TestWarm(t *testing.T) {
	p := sharedServer(t)
	name := newDatabase(t, p)
	var leads atomic.Bool
	gate := replication.GateFunc(func() (uint64, error) {
		if leads.Load() {
			return 0, nil
		}
		return 0, errors.New("another region is primary")
	})
	s := openStore(t, Config{Write: p.DSN(owner, name), Roams: true, Gate: gate, WriteConns: 1})
	leads.Store(true)
	commitAll(t, openStore(t, Config{Write: p.DSN(owner, name)}), put("x", "X"))
	ctx := deadline(t)
	statements := func() (pid int32, n int) {
		t.Helper()
		check(t,
			s.writes.QueryRow(ctx, "SELECT pg_backend_pid(), (SELECT count(*) FROM pg_prepared_statements)").Scan(&pid,
				&n))
		return pid, n
	}
	first, none := statements()
	s.warm(ctx)
	if _, n := statements(); n != none {
		t.Errorf("a node that acknowledges writes had the server read %d statements", n-none)
	}

	leads.Store(false)
	s.warm(ctx)
	_, before := statements()
	leads.Store(true)
	w := write(length("x", 3))
	w[0].Idempotency = &replication.Idempotency{Scope: "s", Key: "k", TTL: time.Hour}
	_, _, err := s.Commit(ctx, w)
	check(t, err)
	if pid, after := statements(); after != before || pid != first {
		t.Errorf("a report made the server read %d more statements", after-before)
	}

	leads.Store(false)
	exec(t, connect(t, p, name), fmt.Sprintf("SELECT pg_terminate_backend(%d)", first))
	s.warm(ctx) // finds it closed, and makes another one
	if pid, n := statements(); pid == first || n < len(ofReports) {
		t.Errorf("connection %d with %d statements came after %d", pid, n, first)
	}
}
