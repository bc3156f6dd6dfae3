package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

// maxSkew is the largest clock skew that causes no warning. Updates dated 5 s in the future are refused, and ages are
// reported in whole seconds.
const maxSkew = time.Second

// clockSkew returns how far this node's clock is ahead of the server's, and the margin of error. It uses the fastest of
// three queries.
func clockSkew(ctx context.Context, now func() time.Time, pool *pgxpool.Pool) (ahead, give time.Duration, err error) {
	give = time.Hour
	for range 3 {
		var theirs time.Time
		asked, began := now(), time.Now()
		if err := pool.QueryRow(ctx, "SELECT clock_timestamp()").Scan(&theirs); err != nil {
			return 0, 0, err
		}
		if half := time.Since(began) / 2; half < give {
			ahead, give = asked.Add(half).Sub(theirs), half
		}
	}
	return ahead, give, nil
}

// skewNote returns a one-line warning about clock skew, or "".
func skewNote(of side, ahead, give time.Duration) string {
	word, by := "ahead of", ahead
	if by < 0 {
		word, by = "behind", -by
	}
	if by-give <= maxSkew {
		return ""
	}
	return fmt.Sprintf("this node's clock is %v %s that of the %s: ages and the times of updates are off by that; "+
		"let both follow the same time servers (chrony, systemd-timesyncd)",
		by.Round(100*time.Millisecond), word, of)
}

// compareClocks warns if this node's clock differs from the server's. It ignores a failed query.
func (s *Store) compareClocks(ctx context.Context, of side, pool *pgxpool.Pool) {
	ahead, give, err := clockSkew(ctx, s.cfg.Now, pool)
	if err != nil {
		return
	}
	if note := skewNote(of, ahead, give); note != "" {
		s.cfg.Log.Warn(note, "ahead_seconds", ahead.Seconds())
	}
}
