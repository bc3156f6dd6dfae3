package storetest

import (
	"math"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/replication"
)

func wait(id shortline.StoreID, s int) replication.Item {
	return queue(shortline.QueueUpdate{ID: id, WaitS: &s})
}

func withdraw(id shortline.StoreID) replication.Item {
	return queue(shortline.QueueUpdate{ID: id, Withdraw: true})
}

func closeUntil(id shortline.StoreID, t time.Time) replication.Item {
	return queue(shortline.QueueUpdate{ID: id, ClosedUntil: &t})
}

func usual(id shortline.StoreID, text string, at time.Time) replication.Item {
	return replication.Item{Usual: &shortline.UsualUpdate{ID: id, Usual: []byte(text), At: at}}
}

// slow returns a store without a service time.
func slow(id shortline.StoreID) *shortline.Store {
	s := place(id, "Store "+string(id))
	s.ServiceS = 0
	return s
}

// replayed builds a replica from the feed alone, and checks that it equals the database.
func (r *rig) replayed(start replication.Cursor, token replication.Token) *replica {
	r.Helper()
	m := newReplica()
	m.apply(r.feed(start, token, 10))
	expectRows(r, "the feed replayed", m.rows(), r.all(10))
	return m
}

// checkWithdrawn checks that a line is unknown after its last report is withdrawn. A withdrawal does not affect the
// learned pace.
func checkWithdrawn(r *rig) {
	start := r.here()
	r.items(put(place("a", "A")), length("a", 5))
	res := r.item(withdraw("a"))
	if q := res.Queue; q == nil || !q.Applied || q.Clamped || q.Queue.Length != shortline.Withdrawn ||
		q.Queue.Rev != 2 {
		r.Fatalf("a withdrawal made %+v", res)
	}
	expect(r, "length after a withdrawal", r.mustRow("a").Queue.Length, shortline.Withdrawn)
	expect(r, "length of somebody who counts on", r.item(delta("a", 2)).Queue.Queue.Length, 2)
	r.items(withdraw("a"), delta("a", -2))
	r.commit(write(length("a", 3)), write(withdraw("a")))
	hour := r.clock.now().UTC().Truncate(time.Hour)
	if got := r.rollups("a", hour, hour.Add(time.Hour)); len(got) != 1 || got[0].Samples != 4 || got[0].Sum != 5+2+0+3 {
		r.Errorf("the samples are %+v, want 4, none of them of a withdrawal", got)
	}
	old := r.clock.now().Add(-time.Minute)
	expect(r, "reason of a withdrawal of long ago",
		r.item(queue(shortline.QueueUpdate{ID: "a", Withdraw: true, ObservedAt: old})).Queue.Reason,
		shortline.ReasonOlder)
	r.item(put(slow("b")))
	expect(r, "rev of a withdrawal of what was never reported", r.item(withdraw("b")).Queue.Queue.Rev, 1)
	r.reopen()
	_, token := r.commit(write(put(place("z", "Z"))))
	r.replayed(start, token)
}

// checkWaits checks that a reported wait becomes a length by the store's pace. The wait is shown only for that rev of
// the queue.
func checkWaits(r *rig) {
	start := r.here()
	fast := place("fast", "Nobody is that fast")
	fast.ServiceS = 1e-300
	r.items(put(place("a", "A")), put(slow("b")), put(fast))
	for _, c := range []struct {
		id           shortline.StoreID
		wait, length int
	}{{"a", 425, 10}, {"a", 1, 1}, {"a", 0, 0}, {"a", 600, 14}, {"b", 600, 10}, {"b", 29, 1}, {"b", 91, 2},
		{"fast", 600, shortline.MaxQueueLength}} {
		res := r.item(wait(c.id, c.wait)).Queue
		if res == nil || !res.Applied || res.Queue.Length != c.length || res.Notes == nil ||
			res.Notes.WaitS != c.wait || res.Notes.WaitRev != res.Queue.Rev {
			r.Errorf("a wait of %d s at %s made %+v, want %d people and the wait", c.wait, c.id, res, c.length)
		}
		row := r.mustRow(c.id)
		expect(r, "length of the row", row.Queue.Length, c.length)
		expect(r, "wait of the row", notesOf(&row).WaitS, c.wait)
	}
	// In one transaction, the last wait wins.
	results, _ := r.commit(write(wait("a", 100)), write(wait("a", 200)))
	expect(r, "wait in the first answer", results[0].Items[0].Queue.Notes.WaitS, 100)
	row := r.mustRow("a")
	expect(r, "wait after two", notesOf(&row).WaitS, 200)
	older := 900
	late := r.item(queue(shortline.QueueUpdate{ID: "a", WaitS: &older, ObservedAt: r.clock.now().Add(-time.Hour)})).
		Queue
	if late.Applied || late.Notes == nil || late.Notes.WaitS != 200 {
		r.Errorf("an older wait made %+v, want what was there", late)
	}
	for _, then := range []replication.Item{length("a", 3), delta("a", 1), withdraw("a")} {
		for _, apart := range []bool{true, false} {
			if apart {
				r.item(wait("a", 300))
				r.item(then)
			} else {
				r.commit(write(wait("a", 300)), write(then))
			}
			row := r.mustRow("a")
			if n := notesOf(&row); n.WaitS != 0 || n.WaitRev != 0 {
				r.Errorf("the queue %+v has the wait that was told before it (apart: %t): %+v", row.Queue, apart, n)
			}
		}
	}
	r.commit(write(length("a", 3)), write(wait("a", 400)))
	_, token := r.commit(write(wait("b", 500)))
	if n := r.replayed(start, token).notes["a"]; n.WaitS != 400 {
		r.Errorf("a node has the notes %+v, want a wait of 400 s", n)
	}
}

// checkLinesFolded checks that a line's state and learned pace do not depend on how reports are folded into
// transactions. That includes waits and withdrawals.
func checkLinesFolded(r *rig) {
	r.items(put(slow("single")), put(slow("folded")))
	rng := rand.New(rand.NewPCG(5, 1))
	const steps = 120
	from := r.clock.now().Truncate(time.Millisecond).Add(-12 * time.Hour)
	at := from
	update := func(id shortline.StoreID, n, kind int) shortline.QueueUpdate {
		u := shortline.QueueUpdate{ID: id, ObservedAt: at}
		switch seconds, step := n*50, n%5-2; {
		case kind < 10:
			u.Length = &n
		case kind < 16:
			u.Delta = &step
		case kind < 18:
			u.WaitS = &seconds
		default:
			u.Withdraw = true
		}
		return u
	}
	var model *shortline.Queue
	var flow shortline.Flow
	var samples, sum int64
	var folded []replication.Write
	for i := range steps {
		n, kind := rng.IntN(9), rng.IntN(20)
		if at = at.Add(20 * time.Second); rng.IntN(9) == 0 {
			at = at.Add(20 * time.Minute) // nobody counted for a while
		}
		u := update("single", n, kind)
		counted := u
		if u.WaitS != nil {
			service := flow.ServiceS()
			if service == 0 {
				service = shortline.DefaultServiceS
			}
			people := int(math.Round(float64(*u.WaitS) / service))
			if *u.WaitS > 0 && people == 0 {
				people = 1
			}
			counted = shortline.QueueUpdate{ID: u.ID, Length: &people, ObservedAt: u.ObservedAt}
		}
		after := counted.Apply(r.clock.now(), model).Queue
		if model != nil && u.WaitS == nil && !u.Withdraw && model.Length != shortline.Withdrawn {
			flow = flow.Seen(&u, model, &after)
		}
		if !u.Withdraw {
			samples, sum = samples+1, sum+int64(after.Length)
		}
		after.LearnedS = flow.ServiceS()
		model = &after
		expectQueue(r, "the queue in an answer", &r.item(queue(u)).Queue.Queue, model)
		if folded = append(folded, write(queue(update("folded", n, kind)))); len(folded) == 7 || i == steps-1 {
			r.commit(folded...)
			folded = nil
		}
	}
	if model.LearnedS == 0 {
		r.Fatalf("this check is of no use: nothing is learned from %+v", flow)
	}
	for _, id := range []shortline.StoreID{"single", "folded"} {
		q := r.mustRow(id).Queue
		if q == nil || q.Length != model.Length || q.LearnedS != model.LearnedS {
			r.Errorf("the queue of %s is %+v, want %+v", id, q, model)
		}
		var got replication.Rollup
		for _, hour := range r.rollups(id, from.Add(-time.Hour), r.clock.now().Add(time.Hour)) {
			got.Samples, got.Sum = got.Samples+hour.Samples, got.Sum+hour.Sum
		}
		if int64(got.Samples) != samples || got.Sum != sum {
			r.Errorf("%s has %d samples with the sum %d, want %d and %d", id, got.Samples, got.Sum, samples, sum)
		}
	}
}

// checkClosedUntil checks that a temporary closing is kept beside the queue. The later of two notes wins, whatever the
// clocks say.
func checkClosedUntil(r *rig) {
	start := r.here()
	r.items(put(place("a", "A")), put(place("b", "B")), length("b", 4))
	until := r.clock.now().Add(2 * time.Hour).In(time.FixedZone("", 3600))
	for id, want := range map[shortline.StoreID]shortline.Queue{"a": {}, "b": *r.mustRow("b").Queue} {
		res := r.item(closeUntil(id, until))
		if res.Status != replication.StatusQueue || res.Queue == nil || !res.Queue.Applied || res.Queue.Notes == nil {
			r.Fatalf("the answer is %+v", res)
		}
		expectQueue(r, "the queue of a store that closes", &res.Queue.Queue, &want)
		sameMoment(r, "until when it is closed", res.Queue.Notes.ClosedUntil, until)
	}
	expect(r, "queue of a store that only closed", r.mustRow("a").Queue, nil)
	expect(r, "status of a store that is not there", r.item(closeUntil("nowhere", until)).Status,
		replication.StatusNotFound)
	closed := func(what string, want time.Time) {
		r.Helper()
		row := r.mustRow("b")
		sameMoment(r, what, notesOf(&row).ClosedUntil, want)
		expect(r, what+": rev of the queue", row.Queue.Rev, 1)
	}
	r.item(closeUntil("b", until.Add(time.Hour)))
	closed("another note within a millisecond", until.Add(time.Hour))
	r.commit(write(closeUntil("b", until)), write(closeUntil("b", until.Add(3*time.Hour))),
		write(closeUntil("b", until.Add(2*time.Hour))))
	closed("the last of a transaction", until.Add(2*time.Hour))
	r.clock.advance(-time.Hour)
	r.item(closeUntil("b", until))
	closed("a note by a node whose clock is behind", until)
	w := replication.Write{Items: []replication.Item{closeUntil("b", r.clock.now()), wait("b", 90)},
		Idempotency: keyed("s", "k", 1, 24*time.Hour)}
	first, _ := r.commit(w)
	r.reopen()
	again, token := r.commit(w)
	sameAnswer(r, "the request again", again[0], first[0])
	if n := r.replayed(start, token).notes["b"]; n.ClosedUntil.IsZero() || n.ClosedUntil.After(r.clock.now()) ||
		n.WaitS != 90 {
		r.Errorf("a node has the notes %+v, want that the store takes people again, and the wait", n)
	}
}

// checkClosedStoreReturns checks that deleting a store ends its closing, even for a node that replays the closing
// later.
func checkClosedStoreReturns(r *rig) {
	start := r.here()
	until := r.clock.now().Add(5 * time.Hour)
	for _, steps := range [][]replication.Write{
		{write(put(place("a", "A")), length("a", 2)), write(closeUntil("a", until)), write(del("a")),
			write(put(place("a", "A")))},
		{write(wait("a", 60), closeUntil("a", until), del("a"), put(place("a", "Again")))},
		{write(closeUntil("a", until)), write(del("a"), put(place("a", "A"))), write(length("a", 1))},
	} {
		cursor := r.here()
		var token replication.Token
		for _, w := range steps {
			_, token = r.commit(w)
		}
		row := r.mustRow("a")
		if n := notesOf(&row); !n.ClosedUntil.IsZero() || n.WaitS != 0 {
			r.Errorf("a store that came back has the notes of the one before it: %+v", n)
		}
		late := newReplica() // it loads the final state before the changes that led there
		late.load(r.all(10))
		late.apply(r.feed(cursor, token, 10))
		expectRows(r, "snapshot and tail", late.rows(), r.all(10))
		r.replayed(start, token)
	}
	r.items(closeUntil("a", until))
	_, token := r.commit(write(del("a")))
	r.replayed(start, token) // tombstones have notes too
}

// checkUsual checks that only a newer value replaces what is usual at a store, and that no rev advances.
func checkUsual(r *rig) {
	start := r.here()
	at := r.clock.now()
	r.items(put(place("a", "A")), length("a", 1), put(place("gone", "Gone")), del("gone"))
	for _, c := range []struct {
		what string
		item replication.Item
		want replication.Status
		kept string
	}{
		{"the first", usual("a", "one", at), replication.StatusUpdated, "one"},
		{"one of the same time", usual("a", "two", at), replication.StatusUnchanged, "one"},
		{"an older one", usual("a", "two", at.Add(-time.Hour)), replication.StatusUnchanged, "one"},
		{"a newer one", usual("a", "two\x00\xff", at.Add(time.Second)), replication.StatusUpdated, "two\x00\xff"},
		{"one of no store", usual("nowhere", "x", at), replication.StatusNotFound, "two\x00\xff"},
		{"one of a deleted store", usual("gone", "x", at), replication.StatusNotFound, "two\x00\xff"},
	} {
		res := r.item(c.item)
		expect(r, c.what+": status", res.Status, c.want)
		expect(r, c.what+": rev", res.Rev, 0)
		row := r.mustRow("a")
		expect(r, c.what+": what is kept", string(notesOf(&row).Usual), c.kept)
		expect(r, c.what+": rev of the queue", row.Queue.Rev, 1)
	}
	res := r.item(closeUntil("a", at.Add(time.Hour)))
	expect(r, "what is usual, in an answer", string(res.Queue.Notes.Usual), "")
	r.items(length("a", 2), wait("a", 50), put(place("a", "A again")))
	row := r.mustRow("a")
	expect(r, "what is usual after all that", string(notesOf(&row).Usual), "two\x00\xff")
	_, token := r.commit(write(usual("a", "three", at.Add(time.Minute)), usual("a", "four", at.Add(time.Hour))))
	m := r.replayed(start, token)
	expect(r, "what is usual, at a node", string(m.notes["a"].Usual), "four")
}

// checkNotesStorm checks that concurrent notes and reports for the same stores do not overwrite each other. A node that
// starts midway gets them all.
func checkNotesStorm(r *rig) {
	const stores, goroutines, commits = 5, 4, 40
	start := r.here()
	base := r.clock.now()
	for i := range stores {
		r.item(put(place(storeID("s", i), "S")))
	}
	cursor := r.here()
	early := newReplica()
	var wg sync.WaitGroup
	for g := range goroutines {
		rng := rand.New(rand.NewPCG(9, uint64(g)))
		wg.Go(func() {
			for i := range commits {
				id := storeID("s", rng.IntN(stores))
				var it replication.Item
				switch n := rng.IntN(12); {
				case n == 0:
					it = del(id)
				case n < 3:
					it = put(place(id, "S"))
				case n < 5:
					it = wait(id, rng.IntN(900))
				case n < 7:
					it = closeUntil(id, base.Add(time.Duration(i)*time.Minute))
				case n < 10:
					it = usual(id, "of the day", base.Add(time.Duration(i*goroutines+g)*time.Second))
				default:
					it = length(id, rng.IntN(20))
				}
				if _, _, err := r.Commit(r.ctx, []replication.Write{write(it)}); err != nil {
					r.Errorf("Commit: %v", err)
					return
				}
			}
		})
	}
	early.load(r.all(2))
	wg.Wait()
	_, token := r.commit(write(put(place("z", "Z"))))
	changes := r.feed(cursor, token, 1000)
	r.checkRevs(r.feed(start, token, 1000))
	early.apply(changes)
	expectRows(r, "snapshot and tail", early.rows(), r.all(10))
	r.replayed(start, token)
	newest := map[shortline.StoreID]time.Time{}
	for _, c := range changes {
		if id := shortline.StoreID(c.Subject); c.Notes != nil && c.Notes.UsualAt.After(newest[id]) {
			newest[id] = c.Notes.UsualAt
		}
	}
	for _, row := range r.all(10) {
		if at := notesOf(&row).UsualAt; !at.Equal(newest[row.Store.ID]) {
			r.Errorf("store %s has what was usual at %v, want that of %v", row.Store.ID, at, newest[row.Store.ID])
		}
	}
}
