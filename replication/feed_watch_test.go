package replication_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/shortline/shortline/replication"
)

// logged is an Awaiter whose WAL the test moves by hand. A commit that waits for a standby becomes visible some time
// after its record was written.
type logged struct {
	*database
	at     atomic.Uint64
	broken atomic.Bool
}

func (l *logged) Await(ctx context.Context, before uint64, d time.Duration) (uint64, error) {
	if err := l.read(ctx, "await"); err != nil {
		return 0, err
	}
	if l.broken.Load() {
		return 0, errors.New("no log here")
	}
	for end := time.Now().Add(d); l.at.Load() == before && time.Now().Before(end) && ctx.Err() == nil; {
		time.Sleep(5 * time.Millisecond)
	}
	return l.at.Load(), ctx.Err()
}

// seen commits and returns how long it takes until memory shows it.
func (f *feeding) seen(tx *transaction) time.Duration {
	f.t.Helper()
	token := tx.commit()
	began := time.Now()
	for synctest.Wait(); !f.Applied().Satisfies(token); synctest.Wait() {
		if time.Since(began) > time.Second {
			f.t.Fatal("a change is not there after a second")
		}
		time.Sleep(time.Millisecond)
	}
	return time.Since(began)
}

// An idle feed polls only four times a second, but still sees a change at once.
func TestFeedWaitsForTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := &logged{database: newDatabase()}
		db.at.Store(1)
		f := startFeedOn(t, db.database, db, replication.FeedConfig{})
		for _, silence := range []time.Duration{10 * time.Millisecond, 10 * time.Second, time.Hour} {
			time.Sleep(silence)
			db.at.Add(1)
			if behind := f.seen(db.begin().put("s", "new")); behind > 6*time.Millisecond {
				t.Errorf("a change after %v was there after %v", silence, behind)
			}
		}

		time.Sleep(10 * time.Second)
		polls, calls := db.count("changes"), db.count("await")
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if polls, calls = db.count("changes")-polls, db.count("await")-calls; polls > 41 || calls > 41 {
			t.Errorf("%d polls and %d calls in ten idle seconds, want 40 each", polls, calls)
		}

		// A commit that waits for a standby writes no more WAL when it completes.
		db.at.Add(1)
		tx := db.begin().put("s", "confirmed late")
		time.Sleep(300 * time.Millisecond)
		if behind := f.seen(tx); behind > 6*time.Millisecond {
			t.Errorf("a change that waited for a standby was there after %v", behind)
		}

		// A waiter is not delayed by the running Await call.
		time.Sleep(10*time.Second + 7*time.Millisecond)
		token := db.begin().put("s", "waited for").commit()
		f.poked()
		if !f.Applied().Satisfies(token) {
			t.Error("a poke had to wait")
		}
	})
}

// If the feed cannot wait for the WAL, it polls by the timer.
func TestFeedWithoutTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := &logged{database: newDatabase()}
		db.broken.Store(true)
		f := startFeedOn(t, db.database, db, replication.FeedConfig{})
		time.Sleep(time.Hour)
		if behind := f.seen(db.begin().put("s", "new")); behind > 51*time.Millisecond {
			t.Errorf("a change was there after %v", behind)
		}
		time.Sleep(time.Hour)
		calls := db.count("await")
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if calls = db.count("await") - calls; calls > 201 {
			t.Errorf("%d calls that failed in ten seconds", calls)
		}
	})
}
