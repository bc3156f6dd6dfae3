package postgres

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// redialAfter is the pause between two attempts to reach a server that refuses connections.
const redialAfter = 200 * time.Millisecond

// redial keeps readers from flooding a starting server with connection attempts. Each attempt costs the server a
// process and slows its start.
type redial struct {
	last atomic.Pointer[refusal] // nil: the last attempt succeeded, or was not made for a reader
}

// refusal holds the time of the last attempt, which may still be running, and the error of a failed one.
type refusal struct {
	at  time.Time
	err error
}

// guard limits a pool to one attempt per redialAfter while the server refuses connections.
func (r *redial) guard(pc *pgxpool.Config) {
	pc.BeforeConnect = func(context.Context, *pgx.ConnConfig) error {
		last := r.last.Load()
		if last == nil ||
			time.Since(last.at) >= redialAfter && r.last.CompareAndSwap(last, &refusal{time.Now(), last.err}) {
			return nil
		}
		return last.err
	}
	pc.AfterConnect = func(context.Context, *pgx.Conn) error {
		r.last.Store(nil)
		return nil
	}
}

// failed is called with the error of a failed read.
func (r *redial) failed(err error) {
	if errors.As(err, new(*pgconn.ConnectError)) {
		r.last.CompareAndSwap(nil, &refusal{time.Now(), err})
	}
}
