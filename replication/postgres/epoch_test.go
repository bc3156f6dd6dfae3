package postgres

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/internal/planet"
	"github.com/shortline/shortline/replication"
)

// lease is a gate that closes after a set number of checks.
type lease struct {
	epoch uint64
	left  atomic.Int64
}

func (l *lease) Check() (uint64, error) {
	if l.left.Add(-1) < 0 {
		return 0, fmt.Errorf("%w: the lease has run out", replication.ErrNotPrimary)
	}
	return l.epoch, nil
}

// If the lease ends before COMMIT, nothing is written. If it ends afterwards, the outcome is unknown, whatever is
// stored.
func TestGate(t *testing.T) {
	p := sharedServer(t)
	gate := &lease{epoch: 1}
	gate.left.Store(100)
	s := openStore(t, Config{Write: p.DSN(owner, newDatabase(t, p)), Gate: gate})
	for i, c := range []struct {
		name   string
		epoch  uint64
		checks int64
		want   error // nil: acknowledged
		stored bool
	}{
		{"held", 1, 3, nil, true},
		{"held, in any epoch", 0, 3, nil, true},
		{"none", 1, 0, replication.ErrNotPrimary, false},
		{"ends before COMMIT", 1, 1, replication.ErrNotPrimary, false},
		{"ends before the answer", 1, 2, replication.ErrOutcomeUnknown, true},
		{"is of the next epoch", 2, 3, replication.ErrNotPrimary, false},
	} {
		stored, reported := shortline.StoreID(fmt.Sprintf("s%d", i)), shortline.StoreID(fmt.Sprintf("r%d", i))
		for _, item := range []replication.Item{put(stored, "X"), length(reported, 2)} {
			t.Run(fmt.Sprintf("%s, report %t", c.name, item.Queue != nil), func(t *testing.T) {
				id := stored
				if item.Queue != nil { // the node remembers the queue's row
					id = reported
					gate.epoch = 1
					gate.left.Store(100)
					commitAll(t, s, put(id, "X"), length(id, 1))
					trust(s)
				}
				gate.epoch = c.epoch
				gate.left.Store(c.checks)
				_, _, err := s.Commit(context.Background(), write(item))
				if !errors.Is(err, c.want) ||
					errors.Is(err, replication.ErrNotPrimary) != (c.want == replication.ErrNotPrimary) {
					t.Errorf("Commit: %v, want %v", err, c.want)
				}
				rows, err := s.Rows(deadline(t), []shortline.StoreID{id})
				check(t, err)
				if stored := len(rows) > 0 && (item.Queue == nil || rows[0].Queue.Length == 2); stored != c.stored {
					t.Errorf("the store is %+v", rows)
				}
			})
		}
	}
}

func TestBeginEpoch(t *testing.T) {
	p := sharedServer(t)
	name := newDatabase(t, p)
	dsn := p.DSN(owner, name)
	s := openStore(t, Config{Write: dsn})
	_, before := commitAll(t, s, put("x", "X"))
	watch := connect(t, p, name)

	open := begin(t, s) // a commit that has read the old epoch
	check(t, open.c.load(deadline(t), wantedBy(write(length("x", 1)))))
	type begun struct {
		token replication.Token
		err   error
	}
	done := make(chan begun, 1)
	go func() {
		token, err := BeginEpoch(context.Background(), dsn, Epoch{Number: 5, Fork: 4711})
		done <- begun{token, err}
	}()
	eventually(t, "the new epoch waits for the commit", func() bool {
		return waits(t, watch, name, "Lock", "advisory") != 0
	})
	exec(t, open.conn, "COMMIT")
	first := <-done
	check(t, first.err)
	if first.token.Epoch != 5 || !before.Less(first.token) || first.token.XID <= before.XID || first.token.LSN == 0 {
		t.Errorf("the epoch's first token is %+v, the one before it %+v", first.token, before)
	}
	changes := page(t, s, replication.Cursor{XID: before.XID + 1}).Changes
	if len(changes) != 1 || changes[0].Kind != shortline.EpochBegun || changes[0].Epoch != 5 ||
		changes[0].XID != first.token.XID {
		t.Errorf("the feed has %+v", changes)
	}
	again, err := BeginEpoch(deadline(t), dsn, Epoch{Number: 5})
	if err != nil || again.XID != first.token.XID {
		t.Errorf("begun again: %+v, %v", again, err)
	}
	if _, err := BeginEpoch(deadline(t), dsn, Epoch{Number: 4}); !errors.Is(err, ErrEpochPast) {
		t.Errorf("an earlier epoch: %v", err)
	}
	if _, token := commitAll(t, s, delta("x", 1)); token.Epoch != 5 {
		t.Errorf("a later commit has %+v", token)
	}
	var forks int
	check(t,
		watch.QueryRow(deadline(t),
			"SELECT count(*) FROM shortline.epochs WHERE epoch = 1 AND fork IS NULL OR epoch = 5 AND fork = '0/1267'").
			Scan(&forks))
	if forks != 2 {
		t.Errorf("%d of 2 forks are recorded", forks)
	}
	// The fence that a switchover left does not stop BeginEpoch.
	exec(t, watch, "ALTER DATABASE "+name+" SET default_transaction_read_only = on")
	if _, err := BeginEpoch(deadline(t), dsn, Epoch{Number: 6, Fork: replication.NoFork}); err != nil {
		t.Errorf("in a database that is fenced: %v", err)
	}
}

// A refused write gets ErrNotPrimary if nothing was written and the write is not at fault.
func TestNotPrimary(t *testing.T) {
	p := startServer(t, planet.PostgresConfig{Name: "notprimary", NoFsync: true})
	name := newDatabase(t, p)
	s := openStore(t,
		Config{Write: p.DSN(owner, name), ConnectTimeout: 5 * time.Second, CommitTimeout: 5 * time.Second})
	commitAll(t, s, put("x", "X"))
	refuses := func(when string) {
		t.Helper()
		_, _, err := s.Commit(context.Background(), write(length("x", 1)))
		if !errors.Is(err, replication.ErrNotPrimary) || errors.Is(err, replication.ErrOutcomeUnknown) {
			t.Errorf("%s: %v", when, err)
		}
	}
	admin := connect(t, p, name)
	exec(t, admin, "ALTER DATABASE "+name+" SET default_transaction_read_only = on")
	exec(t, admin, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = $1", owner)
	refuses("fenced")
	// The first attempt may get a terminated connection.
	eventually(t, "fenced, it does not tell how far it is", func() bool {
		head, err := s.PrimaryHead(deadline(t))
		if err == nil {
			t.Fatalf("fenced, it tells how far it is: %+v", head)
		}
		return errors.Is(err, replication.ErrNotPrimary)
	})
	exec(t, admin, "ALTER DATABASE "+name+" RESET default_transaction_read_only")
	exec(t, admin, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = $1", owner)
	eventually(t, "writes are taken again", func() bool {
		_, _, err := s.Commit(context.Background(), write(length("x", 2)))
		return err == nil
	})
	exec(t, admin, "BEGIN")
	exec(t, admin, "SELECT FROM shortline.queues FOR UPDATE")
	refuses("while another transaction holds the row for too long")
	exec(t, admin, "ROLLBACK")
	exec(t, admin, "ALTER TABLE shortline.stores ADD CHECK (id <> 'y')")
	if _, _, err := s.Commit(context.Background(), write(put("y", "Y"))); err == nil ||
		errors.Is(err, replication.ErrNotPrimary) {
		t.Errorf("a write that is at fault itself: %v", err)
	}
	p.Kill()
	for i := range 3 { // a connection of the pool, then a new one
		refuses(fmt.Sprint("killed, ", i))
	}
	check(t, p.Restart(deadline(t)))
	rows, err := s.Rows(deadline(t), []shortline.StoreID{"x"})
	if err != nil || len(rows) != 1 || rows[0].Queue.Length != 2 {
		t.Errorf("in the end the store is %+v, %v", rows, err)
	}
}
