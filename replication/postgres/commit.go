package postgres

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/shortline/shortline/replication"
)

// attempts bounds how often a commit is tried when it conflicts with others. A conflicting attempt writes nothing.
const attempts = 8

// Commit implements replication.Committer in two round trips. The first begins the transaction, and locks and reads the
// rows that the writes touch. The second writes the results and commits. The first is skipped if the rows are cached
// (see memory). If the context ends before COMMIT is sent, nothing is written. After that, the context is ignored.
//
// The token holds the transaction's xid. A reader that has seen this transaction has also seen everything it read,
// because that was committed earlier. If a result shows another transaction's write, the token names the newest change
// instead.
func (s *Store) Commit(
	ctx context.Context, writes []replication.Write,
) ([]replication.Result, replication.Token, error) {
	const doing = "commit"
	for i := range writes {
		for j := range writes[i].Items {
			if !writes[i].Items[j].OneField() {
				return nil, replication.Token{},
					fmt.Errorf("%s: item %d of write %d has not exactly one of queue, put, delete and key", doing, j, i)
			}
		}
	}
	// Detach from the caller's context. If it ended during COMMIT, the outcome would be needlessly unknown.
	own, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.cfg.CommitTimeout)
	defer cancel()
	for attempt := 1; ; attempt++ {
		if err := s.ready(ctx, primary, doing); err != nil {
			return nil, replication.Token{}, err
		}
		epoch, err := s.cfg.Gate.Check()
		if err != nil {
			return nil, replication.Token{}, fmt.Errorf("%s: %w", doing, err)
		}
		results, token, err := s.once(ctx, own, writes, attempt == 1, epoch)
		if err == nil {
			s.floors.committed.Store(token.XID)
			return results, token, nil
		}
		if errors.Is(err, errOutdated) {
			continue
		}
		if attempt == attempts || !inTheWay(err) {
			err = s.explain(doing, err)
			if unavailable(err) {
				err = fmt.Errorf("%w: %w", replication.ErrNotPrimary, err)
			}
			return nil, replication.Token{}, err
		}
		pause := rand.N(time.Duration(attempt) * 5 * time.Millisecond)
		s.cfg.Log.Debug("commit begins anew", "attempt", attempt, "pause", pause, "err", err)
		time.Sleep(pause)
	}
}

// inTheWay reports whether the commit failed in a conflict, such as another transaction inserting the same row first. A
// retry cannot conflict with that transaction again.
func inTheWay(err error) bool {
	if errors.Is(err, replication.ErrOutcomeUnknown) {
		return false
	}
	state := sqlState(err)
	return state == stateUnique || state == stateSerialization || state == stateDeadlock
}

// once makes one attempt to commit. It honours caller until COMMIT is sent, and ctx bounds everything. With recall, it
// uses the cached rows of this epoch (0: any) instead of reading them, and may return errOutdated.
func (s *Store) once(
	caller, ctx context.Context, writes []replication.Write, recall bool, epoch uint64,
) (_ []replication.Result, _ replication.Token, err error) {
	conn, err := s.writes.Acquire(ctx)
	if err != nil {
		return nil, replication.Token{}, err
	}
	defer conn.Release() // closes a connection that is not idle
	c := commit{conn: conn.Conn(), results: make([]replication.Result, len(writes)), noLog: s.noLog.Load()}
	c.floor = s.floors.inUse.Load()
	defer func() {
		if err != nil {
			rollBack(ctx, c.conn)
		}
	}()
	open, w := openSince(c.conn), wantedBy(writes)
	c.since = time.Now()
	if !recall || !c.recall(&s.memory, w, open, epoch) {
		if err := c.load(ctx, w); err != nil {
			return nil, replication.Token{}, err
		}
	}
	// Take the time after the rows are known, so that a store's times follow its revs.
	c.b.Now = s.cfg.Now().UTC().Truncate(time.Millisecond)
	for i := range writes {
		if c.results[i], err = c.b.Apply(&writes[i]); err != nil {
			return nil, replication.Token{}, fmt.Errorf("write %d: %w", i, err)
		}
	}
	if c.recalled && c.showsOthers() { // other transactions' writes must be read
		return nil, replication.Token{}, errOutdated
	}
	if err := caller.Err(); err != nil {
		return nil, replication.Token{}, err
	}
	if err := s.gate(c.epoch); err != nil {
		return nil, replication.Token{}, err
	}
	token, err := c.store(ctx)
	if err = c.remember(&s.memory, err); err != nil {
		return nil, replication.Token{}, err
	}
	if late := s.gate(c.epoch); late != nil {
		return nil, replication.Token{}, fmt.Errorf("%w: it was committed too late to be acknowledged: %v",
			replication.ErrOutcomeUnknown, late)
	}
	return c.results, token, nil
}

// gate checks whether a transaction may be acknowledged now, given its epoch from the control row. The error wraps
// replication.ErrNotPrimary.
func (s *Store) gate(epoch uint64) error {
	allowed, err := s.cfg.Gate.Check()
	if err == nil && allowed != 0 && allowed != epoch {
		err = fmt.Errorf("%w: the database is in epoch %d, and writes may be acknowledged in epoch %d",
			replication.ErrNotPrimary, epoch, allowed)
	}
	return err
}

// commit does the I/O for one batch, in one transaction.
type commit struct {
	conn    *pgx.Conn
	b       replication.Plan
	results []replication.Result
	epoch   uint64
	noLog   bool // see plain
	floor   bool // it writes a floor; see sqlOwnFloor

	since    time.Time // a time before the transaction began
	recalled bool      // the rows are from memory
}

// rollBack ends an open transaction to release its locks. If that fails, it closes the connection, which also releases
// them.
func rollBack(ctx context.Context, conn *pgx.Conn) {
	if conn.IsClosed() || conn.PgConn().TxStatus() == 'I' {
		return
	}
	if _, err := conn.Exec(ctx, "ROLLBACK"); err != nil {
		hangUp(conn)
	}
}

// stage is the known progress of the second round trip.
type stage uint8

const (
	writing stage = iota
	committing
	committed
)

// store writes what the batch changed and commits, in one round trip. If a statement fails, the server reports it and
// skips the COMMIT. With recalled rows, the same round trip also begins the transaction.
func (c *commit) store(ctx context.Context) (replication.Token, error) {
	var q pgx.Batch
	queue := c.queueWrites
	if c.recalled {
		queue = c.queueRecalled
	}
	if err := queue(&q); err != nil {
		return replication.Token{}, err
	}
	if c.floor && len(c.b.Changes) > 0 {
		q.Queue(sqlOwnFloor, lockEpoch)
	}
	at := writing
	token := replication.Token{Epoch: c.epoch}
	position := sqlPosition
	if len(c.b.Changes) == 0 || c.showsOthers() {
		position = sqlNewest
	}
	q.Queue(position).QueryRow(func(row pgx.Row) error {
		if err := row.Scan(&token.XID); err != nil {
			return err
		}
		at = committing
		return nil
	})
	q.Queue(sqlCommit).Exec(func(tag pgconn.CommandTag) error {
		if tag.String() != "COMMIT" {
			return fmt.Errorf("COMMIT was answered with %s", tag)
		}
		at = committed
		return nil
	})
	// Read the WAL position after the commit, so that it lies past the commit record.
	if c.noLog {
		token.LSN = math.MaxInt64 // a bound for any position
	} else {
		q.Queue(sqlInsertLSN).QueryRow(func(row pgx.Row) error { return row.Scan(&token.LSN) })
	}

	warnings := c.conn.PgConn().CustomData()
	delete(warnings, warningKey)
	err := c.conn.SendBatch(ctx, &q).Close()
	if err != nil && at == committed {
		token.LSN, err = math.MaxInt64, nil // only the position is missing, and MaxInt64 is a valid bound
	}
	if err != nil {
		return replication.Token{}, outcome(at, err)
	}
	if n, ok := warnings[warningKey].(*pgconn.Notice); ok {
		return replication.Token{}, fmt.Errorf("%w: %s (%s)", replication.ErrOutcomeUnknown, n.Message, n.Code)
	}
	return token, nil
}

// showsOthers reports whether a result shows another transaction's write. That transaction may have a greater xid, if
// this one waited for it after getting its own.
func (c *commit) showsOthers() bool {
	for i := range c.results {
		for _, it := range c.results[i].Items {
			if it.Status == replication.StatusUnchanged || it.Status == replication.StatusNotFound ||
				it.Status == replication.StatusUnmet ||
				it.Queue != nil && (!it.Queue.Applied || it.Queue.Notes != nil) {
				return true
			}
		}
		if c.results[i].Replayed || c.results[i].Err != nil {
			return true
		}
	}
	return false
}

// outcome classifies an error of the second round trip. If the server rejected a statement before COMMIT, nothing was
// committed. If it did not answer, or COMMIT itself failed, the outcome is unknown.
func outcome(at stage, err error) error {
	if at == writing && sqlState(err) != "" {
		return err
	}
	return fmt.Errorf("%w: %w", replication.ErrOutcomeUnknown, err)
}
