package postgres

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/shortline/shortline/replication"
)

// errUnchecked is a server's fault until its first check.
var errUnchecked = errors.New("it has not been asked yet")

// preparePause is the time between two attempts to reach a server that could not be used at the start.
const preparePause = time.Second

// fault says why a server cannot be used yet, or nil.
func (s *Store) fault(of side) error {
	if err := s.faults[of].Load(); err != nil {
		return *err
	}
	return nil
}

// silence is how long a patient Open waits for a server that does not answer.
const silence = 2 * time.Second

// answers pings with a short timeout, so that a patient Open does not wait long for a server that it can do without.
// prepare would return the same error, only later.
func (s *Store) answers(ctx context.Context, of side) error {
	if !s.cfg.Patient {
		return nil
	}
	pool := s.writes
	if of == replica {
		pool = s.reads
	}
	ctx, cancel := context.WithTimeout(ctx, min(silence, s.cfg.ConnectTimeout))
	defer cancel()
	return ping(ctx, of, pool)
}

// prepare checks one server and notes whether it can be used.
func (s *Store) prepare(ctx context.Context, of side) error {
	var err error
	if of == primary {
		err = s.checkPrimary(ctx)
	} else {
		err = s.step(ctx, s.checkReplica)
	}
	if err != nil {
		s.faults[of].Store(&err)
		return err
	}
	s.faults[of].Store(nil)
	return nil
}

// Run retries the servers that Open could not use, and logs each new reason for a failure. It also keeps connections
// ready in case the region becomes primary. It returns nil when ctx ends.
func (s *Store) Run(ctx context.Context) error {
	said := map[side]string{}
	ticker := time.NewTicker(preparePause)
	defer ticker.Stop()
	var warmed time.Time
	for {
		for _, of := range []side{primary, replica} {
			if s.fault(of) == nil {
				continue
			}
			err := s.prepare(ctx, of)
			switch {
			case ctx.Err() != nil:
				return nil
			case err == nil:
				s.cfg.Log.Info("a server that could not be used can be now", "server", of)
			case err.Error() != said[of]:
				said[of] = err.Error()
				s.cfg.Log.Warn("a server cannot be used yet", "server", of, "err", err)
			}
		}
		if time.Since(warmed) >= warmEvery {
			s.warm(ctx)
			warmed = time.Now()
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return nil
		}
	}
}

// ready is like usable, and also checks one server's fault. The primary's fault wraps ErrNotPrimary, so that writes are
// held meanwhile.
func (s *Store) ready(ctx context.Context, of side, doing string) error {
	if err := s.usable(ctx, doing); err != nil {
		return err
	}
	err := s.fault(of)
	switch {
	case err == nil:
		return nil
	case of == primary:
		return fmt.Errorf("%s: %w: %w", doing, replication.ErrNotPrimary, err)
	}
	return fmt.Errorf("%s: the replica cannot be used yet: %w", doing, err)
}

// unreachable reports whether a server is down or not ready yet, so that err may go away by itself. A wrong password or
// database name will not.
func unreachable(err error) bool {
	if errors.As(err, new(behindError)) || errors.Is(err, errEmpty) {
		return true
	}
	switch sqlState(err) {
	case "":
		return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, io.EOF) ||
			errors.Is(err, io.ErrUnexpectedEOF) ||
			errors.As(err, new(net.Error)) || errors.As(err, new(*pgconn.ConnectError))
	case "57P01", "57P02", "57P03", "53300":
		return true
	}
	return false
}
