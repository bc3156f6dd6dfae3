package replication_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/shortline/shortline/replication"
)

// standby is a copy of a primary as of its last replay.
type standby struct {
	*database
	primary *database
	last    time.Time // guarded by mu: of the last commit that was replayed
	mute    bool      // the mutant: it hides that it is a standby
}

func newStandby() *standby {
	s := &standby{database: newDatabase(), primary: newDatabase(), last: time.Now()}
	s.primary.begin().put("s", "old").commit()
	s.replay()
	return s
}

// write commits at the primary.
func (s *standby) write(name string) { s.primary.begin().put("s", name).commit() }

func (s *standby) replay() {
	s.rewind(s.primary.save())
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last = s.changes[len(s.changes)-1].At
}

func (s *standby) Standing(context.Context) (replication.Standing, error) {
	if s.mute {
		return replication.Standing{}, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return replication.Standing{Follows: true, Replayed: s.last}, nil
}

func (s *standby) Changes(ctx context.Context, after replication.Cursor, limit int) (replication.Page, error) {
	page, err := s.database.Changes(ctx, after, limit)
	page.Standing, _ = s.Standing(ctx)
	return page, err
}

func (s *standby) PrimaryHead(ctx context.Context) (replication.Head, error) {
	return s.primary.Head(ctx)
}

// Memory is as old as the last proof that its database was up to date, whatever has stalled.
func TestFeedTellsTheAgeOfAStandby(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newStandby()
		time.Sleep(time.Hour) // nothing was written for long before the node started
		registry := prometheus.NewRegistry()
		f := startFeedOn(t, db.database, db, replication.FeedConfig{Registerer: registry})
		age := func() time.Duration { synctest.Wait(); return time.Since(f.Applied().At) }
		between := func(when string, low, high time.Duration) {
			t.Helper()
			if got := age(); got < low || got > high {
				t.Errorf("%s memory is said to be %v old, want %v to %v", when, got, low, high)
			}
		}
		between("right after the start", 0, 0)

		asked := db.primary.count("head")
		for range 600 {
			time.Sleep(370 * time.Millisecond)
			between("while nothing happens", 0, time.Second)
		}
		if asked = db.primary.count("head") - asked; asked > 223 {
			t.Errorf("the primary was asked %d times in 222 idle seconds", asked)
		}

		lost := 0 // every second answer is lost
		db.primary.setBefore(func(context.Context, string) error {
			if lost++; lost%2 == 0 {
				return errors.New("it took too long")
			}
			return nil
		})
		for range 100 {
			time.Sleep(370 * time.Millisecond)
			between("while answers are lost", 0, 1200*time.Millisecond)
		}
		db.primary.setBefore(nil)

		asked = db.primary.count("head")
		for i := range 100 {
			db.write(fmt.Sprint(i))
			db.replay()
			time.Sleep(100 * time.Millisecond)
			between("while commits come", 0, 400*time.Millisecond)
		}
		if asked = db.primary.count("head") - asked; asked > 0 {
			t.Errorf("the primary was asked %d times though its log tells", asked)
		}

		time.Sleep(time.Second)
		db.write("not replayed")
		time.Sleep(20 * time.Second)
		between("while nothing is replayed", 20*time.Second, 22*time.Second)
		if lag := gathered(t, registry, "shortline_feed_lag_seconds"); lag < 20 {
			t.Errorf("the metric says %v s", lag)
		}
		db.replay()
		time.Sleep(2 * time.Second)
		between("when it is replayed again", 0, time.Second)

		db.primary.setBefore(func(context.Context, string) error { return errors.New("no route to host") })
		time.Sleep(20 * time.Second)
		between("while the primary is gone", 19*time.Second, 21*time.Second)
		db.primary.setBefore(nil)
		time.Sleep(2 * time.Second)
		between("when the primary is back", 0, time.Second)
	})
}

// This shows what the test above would see if the feed did not know that the database is a standby.
func TestFeedAgeMutant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newStandby()
		db.mute = true
		f := startFeedOn(t, db.database, db, replication.FeedConfig{})
		db.write("not replayed")
		time.Sleep(20 * time.Second)
		synctest.Wait()
		if age := time.Since(f.Applied().At); age > time.Second {
			t.Errorf("memory is said to be %v old: the test above cannot fail", age)
		}
	})
}

// Without the lease, a region cannot know whether another region is acknowledging writes.
func TestFeedGrowsOldWithoutTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var epoch atomic.Uint64
		var lapsed atomic.Bool
		epoch.Store(1)
		gate := replication.GateFunc(func() (uint64, error) {
			if lapsed.Load() {
				return 0, replication.ErrNotPrimary
			}
			return epoch.Load(), nil
		})
		f := startFeed(t, newDatabase(), replication.FeedConfig{Gate: gate})
		look := func(when string, old bool) {
			t.Helper()
			time.Sleep(10 * time.Second)
			synctest.Wait()
			if age := time.Since(f.Applied().At); (age > time.Second) != old {
				t.Errorf("%s memory is said to be %v old", when, age)
			}
		}
		look("with the lease", false)
		lapsed.Store(true)
		look("without the lease", true)
		lapsed.Store(false)
		look("with the lease again", false)
		epoch.Store(2)
		look("with the lease of an epoch that the database has not come to", true)
	})
}
