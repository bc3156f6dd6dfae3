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

// redialAfter is the pause between two attempts to connect to a server that takes no connection.
const redialAfter = 200 * time.Millisecond

// redial keeps readers from trying a server that is starting all at once, over and over: each attempt costs it a process, and what it
// has to do to be there takes the longer.
type redial struct {
	last atomic.Pointer[refusal] // nil: the last attempt succeeded, or was not made for a reader
}

// refusal is an attempt that failed, or may be about to, and why one did.
type refusal struct {
	at  time.Time
	err error
}

// guard makes a pool connect only when it is time to.
func (r *redial) guard(pc *pgxpool.Config) {
	pc.BeforeConnect = func(context.Context, *pgx.ConnConfig) error {
		last := r.last.Load()
		if last == nil || time.Since(last.at) >= redialAfter &&
			r.last.CompareAndSwap(last, &refusal{time.Now(), last.err}) {
			return nil
		}
		return last.err
	}
	pc.AfterConnect = func(context.Context, *pgx.Conn) error {
		r.last.Store(nil)
		return nil
	}
}

// failed is told how a read has failed.
func (r *redial) failed(err error) {
	if errors.As(err, new(*pgconn.ConnectError)) {
		r.last.CompareAndSwap(nil, &refusal{time.Now(), err})
	}
}
