package edge

import (
	"context"
	"hash/crc32"
	"math/rand/v2"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
	"github.com/shortline/shortline/insight"
	"github.com/shortline/shortline/replication"
)

const (
	// habitEvery is how often a node looks for stores whose habits are due. A store is due once a day, or once an hour
	// if it had too little data.
	habitEvery = time.Minute
	// habitPause is the pause after each store. It limits a node to 50 stores a second, or a twentieth of a CPU.
	// firstHabitPause allows 200 a second for stores without a habit.
	habitPause, firstHabitPause = 20 * time.Millisecond, 5 * time.Millisecond
	// maxHabits is the most habits in one write.
	maxHabits = 100
)

// learnHabits computes the stores' usual lines until ctx ends. It writes them to the database, and the feed brings them
// to every node. The nodes of all regions share the work without coordination: each starts at a random store and skips
// those that are done.
func (s *Server) learnHabits(ctx context.Context) error {
	for s.catalog.current.Load() == nil && ctx.Err() == nil {
		_ = pause(ctx, time.Second)
	}
	for ctx.Err() == nil {
		if err := s.learnDue(ctx); err != nil && ctx.Err() == nil {
			s.log.Debug("what is usual at stores could not be learned; it will be tried again", "err", err)
		}
		_ = pause(ctx, habitEvery)
	}
	return nil
}

// learnDue goes over all stores once.
func (s *Server) learnDue(ctx context.Context) error {
	st := s.catalog.current.Load()
	if st == nil {
		return nil
	}
	size := len(*st.pages.Load()) * pageSize
	if size == 0 {
		return nil
	}
	var w replication.Write
	write := func() error {
		if len(w.Items) == 0 {
			return nil
		}
		_, _, err := s.writer.Submit(ctx, w)
		w.Items = nil
		return err
	}
	for i, from := 0, rand.IntN(size); i < size; i++ {
		sl := st.slot(geo.Ref((from + i) % size))
		rec := sl.record.Load()
		if rec == nil || rec.attrs == nil || sl.queue.Load() == 0 || !sl.habitDue(rec.id, s.now()) {
			continue
		}
		rest := habitPause
		if before := sl.usual(); !before.Known() {
			rest = firstHabitPause
		}
		u, err := s.learnHabit(ctx, sl, rec)
		if err != nil {
			return err
		}
		if u != nil {
			w.Items = append(w.Items, replication.Item{Usual: u})
		}
		if len(w.Items) == maxHabits {
			if err := write(); err != nil {
				return err
			}
		}
		_ = pause(ctx, rest)
	}
	return write()
}

// learnHabit returns nil if there is too little data.
func (s *Server) learnHabit(ctx context.Context, sl *slot, rec *record) (*shortline.UsualUpdate, error) {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.ReadLimit)
	defer cancel()
	now, before := s.now(), sl.habit[0].Load()
	rollups, err := s.rollups.Rollups(ctx, rec.id, now.Add(-insightPast), now)
	if err != nil {
		return nil, err
	}
	habit, ok := insight.NewHabit(rollups, rec.attrs.waitClock(), now)
	if !ok {
		sl.habit[0].CompareAndSwap(before, notYet(now)) // unless the feed has brought one meanwhile
		return nil, nil
	}
	return &shortline.UsualUpdate{ID: rec.id, Usual: habit[:], At: now}, nil
}

// notYet returns the first word of an unknown habit. It records the hour of the attempt.
func notYet(now time.Time) uint64 { return uint64(now.Unix()/3600%255+1) << 8 }

// habitDue reports whether the store's habit should be learned now. Each store has its own time of day.
func (sl *slot) habitDue(id shortline.StoreID, now time.Time) bool {
	habit := sl.usual()
	if !habit.Known() {
		return sl.habit[0].Load() != notYet(now)
	}
	turn := time.Duration(crc32.ChecksumIEEE([]byte(id))%(24*3600)) * time.Second
	return habit.Day() != insight.Day(now.Add(-turn)) && habit.Day() != insight.Day(now)
}
