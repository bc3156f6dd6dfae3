package postgres

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/replication"
)

// recalls counts the transactions that used cached rows. The store must have a single connection.
func recalls(t *testing.T, s *Store) (n int) {
	t.Helper()
	check(t,
		s.writes.QueryRow(deadline(t), "SELECT coalesce(sum(generic_plans + custom_plans), "+
			"0) FROM pg_prepared_statements WHERE statement LIKE 'WITH written%'").Scan(&n))
	return n
}

// trust makes the next commit try the cache.
func trust(s *Store) { s.memory.read, s.memory.last = 0, time.Now().Add(time.Hour) }

// A node that writes alone reads a queue's row only once. It notices if another node or a change of the store modifies
// the row. No report is lost, and all answers and changes are the same as without the cache.
func TestRecall(t *testing.T) {
	p := sharedServer(t)
	name := newDatabase(t, p)
	cfg := Config{Write: p.DSN(owner, name), WriteConns: 1}
	mine, other := openStore(t, cfg), openStore(t, cfg)
	report := func(s *Store, item replication.Item) (replication.ItemResult, replication.Token) {
		t.Helper()
		res, token := commitAll(t, s, item)
		return res.Items[0], token
	}
	commitAll(t, mine, put("x", "X"))
	for want := 1; want <= 5; want++ {
		trust(mine)
		if res, _ := report(mine, delta("x", 1)); res.Queue.Queue.Length != want ||
			res.Queue.Queue.Rev != uint64(want) {
			t.Fatalf("report %d: %+v", want, res.Queue)
		}
	}
	if n := recalls(t, mine); n != 5 {
		t.Errorf("%d of 5 reports needed no read", n)
	}

	length := 5
	for range 6 { // the nodes take turns
		for _, s := range []*Store{other, mine} {
			length++
			s.memory.last = time.Now().Add(time.Hour)
			if res, _ := report(s, delta("x", 1)); res.Queue.Queue.Length != length {
				t.Fatalf("the queue is %+v, want %d", res.Queue, length)
			}
		}
	}
	if mine.memory.doubt == 0 {
		t.Error("a node does not mind that another one writes the same store")
	}
	trust(mine)

	report(mine, delta("x", 1))
	slow := put("x", "X")
	slow.Put.ServiceS = 77
	commitAll(t, other, slow)
	trust(mine)
	if res, _ := report(mine, delta("x", 1)); res.ServiceS != 77 {
		t.Errorf("after a change of the store: %+v", res)
	}
	commitAll(t, other, replication.Item{Delete: "x"})
	trust(mine)
	if res, _ := report(mine, delta("x", 1)); res.Status != replication.StatusNotFound {
		t.Errorf("after a delete: %+v", res)
	}
	commitAll(t, other, put("x", "X"))
	if res, _ := report(mine, delta("x", 3)); res.Queue.Queue.Length != 3 {
		t.Errorf("after it came back: %+v", res.Queue)
	}
	checkRevs(t, slices.DeleteFunc(page(t, mine, replication.Cursor{}).Changes, func(ch shortline.Change) bool {
		return ch.Subject != "x"
	}))
}

// A node with cached rows writes nothing in their epoch after it has ended.
func TestRecallEndsWithTheEpoch(t *testing.T) {
	p := sharedServer(t)
	cfg := Config{Write: p.DSN(owner, newDatabase(t, p)), WriteConns: 1}
	s := openStore(t, cfg)
	commitAll(t, s, put("x", "X"), length("x", 1))
	_, err := BeginEpoch(deadline(t), cfg.Write, Epoch{Number: 3, Fork: 4711})
	check(t, err)
	trust(s)
	if _, token := commitAll(t, s, delta("x", 1)); token.Epoch != 3 {
		t.Errorf("in the next epoch: %+v", token)
	}
}

// Notes are written even if the queue's row is cached. Later reports still need no read.
func TestRecallKeepsNotes(t *testing.T) {
	p := sharedServer(t)
	s := openStore(t, Config{Write: p.DSN(owner, newDatabase(t, p)), WriteConns: 1})
	until := time.Now().Add(time.Hour).UTC().Truncate(time.Millisecond)
	commitAll(t, s, put("x", "X"), length("x", 1))
	for _, u := range []shortline.QueueUpdate{{ID: "x", ClosedUntil: &until}, {ID: "x", WaitS: new(600)}} {
		trust(s)
		commitAll(t, s, replication.Item{Queue: &u})
	}
	notes := func() shortline.LineNotes {
		t.Helper()
		rows, err := s.Rows(deadline(t), []shortline.StoreID{"x"})
		check(t, err)
		if len(rows) != 1 || rows[0].Notes == nil {
			t.Fatalf("the rows are %+v", rows)
		}
		return *rows[0].Notes
	}
	if n := notes(); !n.ClosedUntil.Equal(until) || n.WaitS != 600 || n.WaitRev != 2 {
		t.Errorf("the notes are %+v", n)
	}
	before := recalls(t, s)
	trust(s)
	if res, _ := commitAll(t, s, delta("x", 1)); res.Items[0].Queue.Queue.Length != 11 || recalls(t, s) != before+1 {
		t.Errorf("a report after them: %+v, with %d rows from memory", res.Items[0].Queue, recalls(t, s)-before)
	}
	if n := notes(); !n.ClosedUntil.Equal(until) || n.WaitRev != 2 {
		t.Errorf("the notes after a report are %+v", n)
	}
}

// An idempotency key works even if nothing is read before the write.
func TestRecallKeepsKeys(t *testing.T) {
	p := sharedServer(t)
	s := openStore(t, Config{Write: p.DSN(owner, newDatabase(t, p)), WriteConns: 1})
	commitAll(t, s, put("x", "X"), length("x", 1))
	w := write(delta("x", 1))
	w[0].Idempotency = &replication.Idempotency{Scope: "s", Key: "k", TTL: time.Hour}
	for _, replayed := range []bool{false, true} {
		trust(s)
		results, _, err := s.Commit(context.Background(), w)
		check(t, err)
		if got := results[0]; got.Replayed != replayed || got.Items[0].Queue.Queue.Length != 2 {
			t.Errorf("replayed: %t, %+v", got.Replayed, got.Items[0].Queue)
		}
		if !replayed && recalls(t, s) != 1 {
			t.Error("the request was preceded by a read")
		}
	}
}

func TestMemory(t *testing.T) {
	ids := func(ids ...shortline.StoreID) map[shortline.StoreID]bool {
		set := map[shortline.StoreID]bool{}
		for _, id := range ids {
			set[id] = true
		}
		return set
	}
	rows := func(ids ...shortline.StoreID) map[shortline.StoreID]*replication.PlanStore {
		rows := map[shortline.StoreID]*replication.PlanStore{}
		for _, id := range ids {
			rows[id] = &replication.PlanStore{ID: id, Live: true}
		}
		return rows
	}
	now := time.Now()
	for _, c := range []struct {
		name  string
		ask   map[shortline.StoreID]bool
		since time.Time
		epoch uint64
		want  bool
	}{
		{"all", ids("a", "b"), now, 7, true},
		{"in any epoch", ids("a"), now, 0, true},
		{"one is not there", ids("a", "c"), now, 7, false},
		{"another epoch", ids("a"), now, 8, false},
		{"on a connection that is younger", ids("a"), now.Add(1), 7, false},
	} {
		var m memory
		m.keep(rows("a", "b"), now, 7)
		m.last = now.Add(time.Hour)
		got, epoch := m.take(c.ask, c.since, c.epoch)
		if (got != nil) != c.want || c.want && epoch != 7 {
			t.Errorf("%s: %v, epoch %d", c.name, got, epoch)
		}
		if again, _ := m.take(c.ask, c.since, c.epoch); again != nil {
			t.Errorf("%s: handed over twice: %v", c.name, again)
		}
	}

	var m memory
	for i := range maxRecalled + 10 {
		m.keep(rows(shortline.StoreID(fmt.Sprint(i))), now, 7)
	}
	if n := len(m.rows); n != maxRecalled {
		t.Errorf("%d rows are remembered, want %d", n, maxRecalled)
	}
	m.keep(rows("a"), now, 8)
	if n := len(m.rows); n != 1 {
		t.Errorf("in the next epoch %d rows are remembered", n)
	}

	// If the cache always misses, it is rarely tried. If it always hits, nothing is read any more.
	tries := func(n int, same bool) (tried int) {
		for range n {
			m.keep(rows("a"), now, 8)
			m.last = now.Add(time.Hour)
			if got, _ := m.take(ids("a"), now, 8); got != nil {
				tried++
				m.judge(same)
			}
		}
		return tried
	}
	if n := tries(10_000, false); n < 10 || n > 20 {
		t.Errorf("%d of 10,000 were tried in vain", n)
	}
	tries(1<<maxDoubt, true)
	if n := tries(100, true); n != 100 {
		t.Errorf("only %d of 100 were tried after a while of success", n)
	}
}
