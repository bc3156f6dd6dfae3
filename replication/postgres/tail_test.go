package postgres

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/replication"
)

// hand writes one queue, in transactions that get their xids early and end late. Some roll back, partly or wholly.
// Writes that will be rolled back have length 0, and all others have length 1.
type hand struct {
	store     shortline.StoreID
	conn      *pgx.Conn
	rng       *rand.Rand
	committed atomic.Uint64 // changes
	undone    atomic.Uint64
}

const sqlHand = `WITH q AS (UPDATE shortline.queues SET rev = rev + 1, length = $3, observed_at = now()
		WHERE store = $1 RETURNING rev)
	INSERT INTO shortline.changes (id, epoch, committed_at, kind, rev, subject, length, observed_at)
	SELECT $2, 1, now(), 3, rev, $1, $3, now() FROM q`

func (h *hand) transaction() (err error) {
	do := func(sql string, args ...any) {
		if err == nil && sql != "" {
			_, err = h.conn.Exec(context.Background(), sql, args...)
		}
	}
	do("BEGIN")
	do(sqlLockEpoch, lockEpoch)
	if h.rng.IntN(2) == 0 { // otherwise the first change assigns the xid, perhaps in a savepoint that rolls back
		do("SELECT pg_current_xact_id()")
	}
	end, kept, undone := "COMMIT", uint64(0), uint64(0)
	if h.rng.IntN(4) == 0 {
		end = "ROLLBACK"
	}
	for id := range 1 + h.rng.IntN(4) {
		time.Sleep(time.Duration(h.rng.IntN(3000)) * time.Microsecond)
		before, after, length := "SAVEPOINT s", "RELEASE s", 1
		switch h.rng.IntN(3) {
		case 0:
			before, after = "", ""
		case 1:
			after = "ROLLBACK TO s"
		}
		if end == "ROLLBACK" || after == "ROLLBACK TO s" {
			length = 0
			undone++
		} else {
			kept++
		}
		do(before)
		do(sqlHand, h.store, id+1, length)
		do(after)
	}
	if h.rng.IntN(2) == 0 {
		do("SET LOCAL search_path = " + schema)
		do(sqlOwnFloor, lockEpoch)
	}
	time.Sleep(time.Duration(h.rng.IntN(3000)) * time.Microsecond)
	do(end)
	if err == nil {
		h.committed.Add(kept)
		h.undone.Add(undone)
	}
	return err
}

// witness is a Target that checks each change against the earlier ones. A queue's revs must be 1, 2, 3, … in feed
// order, because only one hand writes it.
type witness struct {
	mu     sync.Mutex // guards the rest
	views  int
	given  map[replication.Cursor]bool // to this view
	revs   map[shortline.StoreID]uint64
	total  int
	faults []string
}

func (w *witness) Begin() replication.View {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.views++
	w.given, w.revs = map[replication.Cursor]bool{}, map[shortline.StoreID]uint64{}
	return w
}

func (w *witness) Load(rows []replication.Row) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, r := range rows {
		w.revs[r.Store.ID] = r.QueueRev
	}
}

func (w *witness) Apply(changes []shortline.Change) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, ch := range changes {
		if ch.Kind != shortline.QueueSet {
			continue
		}
		at, id := replication.Cursor{XID: ch.XID, ID: ch.ID}, shortline.StoreID(ch.Subject)
		switch {
		case w.given[at]:
			w.faults = append(w.faults, fmt.Sprintf("%+v came twice", at))
		case ch.Queue.Length == 0:
			w.faults = append(w.faults, fmt.Sprintf("%+v came, and was rolled back", at))
		case ch.Rev > w.revs[id]+1: // a smaller rev is fine if the snapshot had it
			w.faults = append(w.faults, fmt.Sprintf("rev %d of %s came after rev %d", ch.Rev, id, w.revs[id]))
		}
		w.given[at], w.revs[id] = true, max(w.revs[id], ch.Rev)
		w.total++
	}
}

func (w *witness) LoadKeys([]shortline.Key) {}
func (w *witness) Built()                   {}
func (w *witness) Install(replication.View) {}

func (w *witness) found() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.faults
}

// has checks that the witness got everything that was committed before f caught up.
func (w *witness) has(t *testing.T, f *replication.Feed, hands []*hand) {
	t.Helper()
	want := map[shortline.StoreID]uint64{}
	for _, h := range hands {
		want[h.store] = 1 + h.committed.Load() // the first rev was there before
	}
	check(t, f.Latest(deadline(t), long))
	w.mu.Lock()
	defer w.mu.Unlock()
	for id, rev := range want {
		if w.revs[id] < rev {
			w.faults = append(w.faults, fmt.Sprintf("%s is at rev %d, and %d is committed", id, w.revs[id], rev))
		}
	}
}

// keepBusy leaves transactions open in another database of the server, some of them for long, until ctx ends.
func keepBusy(ctx context.Context, t *testing.T, conn *pgx.Conn) {
	for rng := rand.New(rand.NewPCG(13, 0)); ctx.Err() == nil; {
		for _, sql := range []string{
			"BEGIN", "SELECT pg_current_xact_id()", fmt.Sprintf("SELECT pg_sleep(%f)", rng.ExpFloat64()/20), "COMMIT",
		} {
			if _, err := conn.Exec(context.Background(), sql); err != nil {
				t.Errorf("another database: %v", err)
				return
			}
		}
	}
}

// Transactions commit out of xid order, roll back and undo savepoints, while transactions in another database stay
// open. Feeds follow them, resume after losing their sessions, and restart. Nothing is missed or repeated.
func TestFeedMissesNothing(t *testing.T) {
	limit := 3 * time.Second
	if os.Getenv("SHORTLINE_TEST_LONG") == "1" {
		limit = time.Minute
	}
	p := sharedServer(t)
	name := newDatabase(t, p)
	dsn := p.DSN(owner, name)
	s := openStore(t, Config{Write: dsn, Read: dsn + "&application_name=feed"})
	var hands []*hand
	var writing sync.WaitGroup
	defer writing.Wait()
	ctx, stop := context.WithTimeout(t.Context(), limit)
	defer stop()
	for i := range 8 {
		h := &hand{store: shortline.StoreID(fmt.Sprintf("s%d", i)), conn: connect(t, p, name),
			rng: rand.New(rand.NewPCG(11, uint64(i)))}
		commitAll(t, s, put(h.store, "S"), length(h.store, 1))
		hands = append(hands, h)
		writing.Go(func() {
			for ctx.Err() == nil {
				if err := h.transaction(); err != nil {
					t.Errorf("%s: %v", h.store, err)
					return
				}
			}
		})
	}
	writing.Go(func() { keepBusy(ctx, t, connect(t, p, newDatabase(t, p))) })
	w, admin, rng, feeds, lost := &witness{}, connect(t, p, name), rand.New(rand.NewPCG(12, 0)), 0, 0
	over := func() bool { return ctx.Err() != nil || len(w.found()) > 0 }
	for last := false; !last; feeds++ {
		f := replication.NewFeed(s, w, replication.FeedConfig{Chunk: 20})
		life, end := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- f.Run(life) }()
		for range 5 {
			if w.has(t, f, hands); over() {
				break
			}
			time.Sleep(time.Duration(rng.IntN(100)) * time.Millisecond)
			var n int
			check(t, admin.QueryRow(deadline(t), `SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity
				WHERE datname = $1 AND application_name = 'feed'`, name).Scan(&n))
			lost += n
		}
		if last = over(); last {
			stop()
			writing.Wait()
		}
		w.has(t, f, hands)
		end()
		check(t, <-done)
	}
	var committed, undone uint64
	for _, h := range hands {
		committed, undone = committed+h.committed.Load(), undone+h.undone.Load()
	}
	t.Logf("%d changes committed, %d undone; %d came to %d feeds, which lost %d sessions and read %d snapshots",
		committed, undone, w.total, feeds, lost, w.views)
	if faults := w.found(); len(faults) > 0 {
		t.Errorf("%d faults, the first: %s", len(faults), faults[0])
	}
}
