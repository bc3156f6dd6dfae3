package postgres

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/shortline/shortline/replication"
)

// others leaves a transaction open in another database of the server.
func others(t *testing.T, p host) *pgx.Conn {
	t.Helper()
	conn := connect(t, p, newDatabase(t, p))
	exec(t, conn, "BEGIN")
	exec(t, conn, "SELECT pg_current_xact_id()")
	return conn
}

// An open transaction in another database does not block the feed. One of ours does, and its changes appear in order.
func TestFloor(t *testing.T) {
	p := sharedServer(t)
	s := openStore(t, Config{Write: p.DSN(owner, newDatabase(t, p))})
	other := others(t, p)
	start := replication.Cursor{XID: head(t, s).Horizon}
	seen := func(id string) bool {
		for _, ch := range page(t, s, start).Changes {
			if ch.Subject == id {
				return true
			}
		}
		return false
	}
	commitAll(t, s, put("a", "A"))
	eventually(t, "the feed has a", func() bool { return seen("a") })

	ours := begin(t, s)
	_, later := commitAll(t, s, put("c", "C"))
	eventually(t, "all before ours is below the horizon", func() bool {
		_, err := s.PrimaryHead(deadline(t)) // this tries a floor
		check(t, err)
		return head(t, s).Horizon >= ours.xid
	})
	if h := head(t, s); h.Horizon != ours.xid || seen("c") {
		t.Errorf("the horizon is %d while transaction %d is open; c, of %d, is there: %t",
			h.Horizon, ours.xid, later.XID, seen("c"))
	}
	ours.commit(put("b", "B"))
	eventually(t, "the feed has b and c", func() bool { return seen("b") && seen("c") })

	exec(t, other, "ROLLBACK")
	check(t, s.Prune(deadline(t), s.cfg.Now(), s.cfg.Now()))
	if got := head(t, s); got.Horizon <= later.XID {
		t.Errorf("the horizon is %d after all has ended, want more than %d", got.Horizon, later.XID)
	}
}

// Once a floor is in use, commits show without another transaction, also when they overlap. Head writes no floor.
func TestCommitsCarryTheirFloor(t *testing.T) {
	p := sharedServer(t)
	s := openStore(t, Config{Write: p.DSN(owner, newDatabase(t, p))})
	others(t, p)
	start := replication.Cursor{XID: head(t, s).Horizon}
	commitAll(t, s, put("a", "A"))
	eventually(t, "a floor is in use", func() bool {
		page(t, s, start)
		return s.floors.inUse.Load()
	})
	if _, alone := commitAll(t, s, put("b", "B")); head(t, s).Horizon <= alone.XID {
		t.Fatal("a commit waits for a floor")
	}

	var second replication.Token
	eventually(t, "two commits have consecutive numbers", func() bool { // other tests use xids too
		first := begin(t, s)
		defer first.release()
		name := strconv.FormatUint(first.xid, 10)
		_, second = commitAll(t, s, put("d", name))
		if h := head(t, s); h.Horizon > first.xid {
			t.Fatalf("the horizon is %d while transaction %d is open", h.Horizon, first.xid)
		}
		first.c.floor = true
		first.commit(put("c", name))
		return second.XID == first.xid+1
	})
	if head(t, s).Horizon <= second.XID {
		t.Fatal("the second of two overlapping commits waits for a floor")
	}
	check(t, s.Prune(deadline(t), s.cfg.Now().Add(time.Hour), s.cfg.Now()))
	if head(t, s).Horizon <= second.XID {
		t.Error("pruning has moved the horizon back")
	}

	started := openStore(t, Config{Write: s.cfg.Write})
	from := replication.Cursor{XID: head(t, started).Horizon}
	if got := page(t, started, from).Head.Horizon; got < from.XID {
		t.Errorf("the horizon of a node that starts falls back from %d to %d", from.XID, got)
	}
}

// A node that writes to the primary and reads from a standby sees two oldest transactions. The standby's says nothing
// about the primary.
func TestFloorGoesByThePrimary(t *testing.T) {
	var f floors
	row := func(oldest uint64, follows bool) *headRow {
		return &headRow{Head: replication.Head{Horizon: oldest, XMax: 100}, oldest: oldest, follows: follows}
	}
	began := time.Now()
	if f.due(row(50, false), true, began) != nil || f.due(row(40, true), true, began.Add(floorAfter/2)) != nil {
		t.Error("a floor is looked for too soon, or at a standby")
	}
	if f.due(row(50, false), true, began.Add(floorAfter)) == nil {
		t.Error("what a standby tells has begun the wait anew")
	}
}

// Nobody reads from the primary or asks for its position. The node that wrote still raises the floor.
func TestFloorBehindAStandby(t *testing.T) {
	p, standby, name := startPair(t)
	s := openStore(t, Config{Write: p.DSN(owner, name), Read: standby.DSN(owner, name)})
	others(t, p)
	start := replication.Cursor{XID: head(t, s).Horizon}
	_, token := commitAll(t, s, put("a", "A"))
	eventually(t, "the standby's feed has a", func() bool {
		page(t, s, start)
		return head(t, s).Horizon > token.XID
	})
}

// This plays an hour of 200 writes a second in virtual time. The server is a model, but the real code decides when to
// try a floor.
func TestFloorForAnHour(t *testing.T) {
	free, _ := playHour(false)
	held, floors := playHour(true)
	p99 := func(all []time.Duration) time.Duration { return all[len(all)*99/100] }
	if len(held) < len(free)-10 {
		t.Fatalf("writes are held up: %d of %d writes became visible", len(held), len(free))
	}
	t.Logf("p99 %v, without the transaction %v; %d floors for %d writes", p99(held), p99(free), floors, len(held))
	if p99(held) > p99(free)*12/10 || floors > len(held) {
		t.Error("writes are held up, or floors are written in vain")
	}
}

// playHour returns how long each write took to become visible, sorted, and how many floors were written. With held,
// transaction 1 stays open. Writes take up to 8 ms and end out of order. The feed polls every 5 ms.
func playHour(held bool) (delays []time.Duration, written int) {
	type write struct {
		xid        uint64
		began, end time.Duration
	}
	var f floor
	var unseen []write
	rng, next, below := rand.New(rand.NewPCG(1, 1)), uint64(2), uint64(1)
	for at := time.Duration(0); at < time.Hour; at += time.Millisecond {
		if rng.IntN(5) == 0 {
			unseen = append(unseen, write{next, at, at + time.Duration(1+rng.IntN(8))*time.Millisecond})
			next++
		}
		if at%(5*time.Millisecond) != 0 {
			continue
		}
		if len(unseen) > 1000 { // the feed is stuck
			break
		}
		ours := next // our oldest open transaction
		if i := slices.IndexFunc(unseen, func(w write) bool { return w.end > at }); i >= 0 {
			ours = unseen[i].xid
		}
		row := headRow{Head: replication.Head{Horizon: ours, XMax: next}, oldest: ours}
		if held {
			row.Horizon, row.oldest = below, 1
		}
		row.waiting = slices.ContainsFunc(unseen, func(w write) bool { return w.end <= at && w.xid >= row.Horizon })
		if now := time.Unix(0, int64(at)); f.due(&row, false, now) {
			f.looked(ours > row.Horizon, now)
			if ours > row.Horizon {
				row.Horizon, below, written = ours, ours, written+1
			}
		}
		for len(unseen) > 0 && unseen[0].xid < row.Horizon {
			delays, unseen = append(delays, at-unseen[0].began), unseen[1:]
		}
	}
	slices.Sort(delays)
	return delays, written
}
