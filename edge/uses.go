package edge

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/replication"
)

const (
	// useStep is the precision of a key's last use. A key causes one write an hour, whatever the number of requests and
	// nodes.
	useStep = time.Hour
	// maxUses is how many go into one write, and usePause the time between two writes. All tills use their keys in
	// the first minute of an hour, and reports must not wait behind that.
	maxUses, usePause = 50, 50 * time.Millisecond
)

// keyUses collects which API keys were used and stores that with the keys. A request pays only a check of the key, and
// a lock until that hour's use is stored. There is at most one entry per key. Unwritten uses are lost when the node
// stops.
type keyUses struct {
	mu sync.Mutex
	at map[shortline.KeyID]time.Time // guarded by mu; hours not stored yet
}

// note records a use. key is the version from the feed.
func (u *keyUses) note(key *shortline.Key, now time.Time) {
	hour := now.UTC().Truncate(useStep)
	if key.LastUsedAt != nil && !key.LastUsedAt.Before(hour) {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.at == nil {
		u.at = map[shortline.KeyID]time.Time{}
	}
	u.at[key.ID] = hour
}

// run writes the uses periodically until ctx ends.
func (u *keyUses) run(ctx context.Context, interval time.Duration, w replication.Writer, log *slog.Logger) error {
	return every(ctx, interval, func(ctx context.Context) {
		if err := u.write(ctx, w); err != nil && ctx.Err() == nil {
			log.Debug("when API keys were used could not be kept; it will be tried again", "err", err)
		}
	})
}

// write stores the uses. After a failure they stay for a retry.
func (u *keyUses) write(ctx context.Context, w replication.Writer) error {
	u.mu.Lock()
	at := u.at
	u.at = nil
	u.mu.Unlock()
	for ids := range slices.Chunk(slices.Sorted(maps.Keys(at)), maxUses) {
		var write replication.Write
		for _, id := range ids {
			write.Items = append(write.Items, replication.Item{Use: &shortline.KeyUse{ID: id, At: at[id]}})
		}
		if _, _, err := w.Submit(ctx, write); err != nil {
			u.mu.Lock()
			defer u.mu.Unlock()
			for id, hour := range u.at { // noted meanwhile
				at[id] = hour
			}
			u.at = at // writing a use twice is harmless
			return err
		}
		if len(ids) == maxUses {
			_ = pause(ctx, usePause) // if ctx has ended, the next write fails
		}
	}
	return nil
}
