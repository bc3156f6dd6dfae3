// Package replication connects a database to the memory that a node serves from. It contains:
//
//   - the contract that every database adapter implements
//   - the batcher, which groups many clients' writes into few transactions
//   - the feed, which brings every change to every node
//   - tokens, which keep a session from going backwards
//   - the loader that fills caches of store details
//
// It promises that an acknowledged write is durable, and that an unknown outcome is reported as unknown. Memory follows
// the database, and only the rev decides which state is newer. The package knows nothing of any particular database, of
// HTTP, or of who is primary.
package replication

import (
	"context"
	"errors"
	"time"

	"github.com/shortline/shortline"
)

// These are the errors of writes. A store describes other failures in its own words.
var (
	// ErrOverloaded means that the write queue is full. Nothing was written, so retry later.
	ErrOverloaded = errors.New("too many writes are waiting")
	// ErrOutcomeUnknown means that the write may or may not have been committed. Only its idempotency key can tell.
	ErrOutcomeUnknown = errors.New("the outcome of the write is unknown")
	// ErrIdempotencyMismatch means that an idempotency key was reused for a different request.
	ErrIdempotencyMismatch = errors.New("this Idempotency-Key was used before with another request body")
	// ErrClosed means that the batcher or store has been shut down. Nothing was written.
	ErrClosed = errors.New("shutting down")
	// ErrNotPrimary means that the database takes no writes now, or that this node must not acknowledge them. The
	// database is not the primary, or is fenced, in another epoch or unreachable. Nothing was written, so retry here or
	// elsewhere.
	ErrNotPrimary = errors.New("this region does not take writes at the moment")
	// ErrPruned means that the feed no longer reaches back to the requested cursor. The reader must resync.
	ErrPruned = errors.New("the change feed is pruned past the cursor")
)

// Write is one client's request. Its items are applied in order, in one transaction. Each has its own result. An item
// that is not found or not applied does not stop the others.
type Write struct {
	Items       []Item
	Idempotency *Idempotency // nil: none
}

// Item is one thing to write; exactly one field besides If is set. Its value has passed Validate and, for a store,
// Normalize.
type Item struct {
	Queue  *shortline.QueueUpdate
	Put    *shortline.Store
	Delete shortline.StoreID
	// Key creates the key. If the id exists, it replaces everything but the hash, as far as shortline.Key.Follow
	// allows. Its Rev is ignored.
	Key *shortline.Key
	// Use records when a key was used, if that is later than the stored time. It changes nothing else.
	Use *shortline.KeyUse
	// Usual records what is usual at a store, if that is newer than the stored value. It changes nothing else.
	Usual *shortline.UsualUpdate
	// If is the optional condition of a Put or a Delete.
	If *Condition
}

// Idempotency makes a Write safe to send again.
type Idempotency struct {
	// Scope keeps keys of different API keys, methods and paths apart.
	Scope string
	Key   string
	// BodyHash is the hash of the request body. The same scope and key with another hash gets ErrIdempotencyMismatch.
	BodyHash [32]byte
	// TTL is the minimum time for which the answer is kept.
	TTL time.Duration
}

// Status is the outcome of an Item.
type Status uint8

// The statuses. They are stored with idempotency rows; never renumber them.
const (
	StatusCreated   Status = 1 // the store or key is new, or new again after a delete
	StatusUpdated   Status = 2 // the store or key existed and has changed
	StatusUnchanged Status = 3 // the store or key was the same: nothing was written, and Rev is the old one
	StatusDeleted   Status = 4
	StatusNotFound  Status = 5 // no such store, for Queue, Delete and Usual, or no such key, for Use
	StatusQueue     Status = 6 // the queue update was processed; ItemResult.Queue has the outcome
	StatusUnmet     Status = 7 // Item.If does not hold: nothing was written
)

// ItemResult is the answer to one Item.
type ItemResult struct {
	Status Status `json:"status"`
	Rev    uint64 `json:"rev,omitempty"` // of the store or key row, for stores and keys
	// Queue is set with StatusQueue.
	Queue *shortline.QueueResult `json:"queue,omitempty"`
	// ServiceS is the mean time to serve one person, in seconds. It is set with StatusQueue. It is the store's own
	// value, or else the learned one, or else 0.
	ServiceS float64 `json:"service_s,omitempty"`
}

// Result is the answer to one Write. If Err is set, nothing of the Write was applied. Otherwise Items has a result for
// each item.
type Result struct {
	Items []ItemResult
	// At is when the transaction took place; a replay has the time of the original.
	At time.Time
	// Replayed marks the stored answer of an earlier request with the same idempotency key.
	Replayed bool
	// Err is ErrIdempotencyMismatch, or nil.
	Err error
}

// Token is a position in history: what transaction XID committed in epoch Epoch. A client can require a node to have
// reached it. Tokens are ordered by (Epoch, XID).
type Token struct {
	Epoch uint64
	XID   uint64
	LSN   uint64 // an upper bound of the WAL position; 0 if the database has none
}

// Less reports whether t is before o.
func (t Token) Less(o Token) bool {
	return t.Epoch < o.Epoch || t.Epoch == o.Epoch && t.XID < o.XID
}

// Cursor is a position in the change feed, which is ordered by (XID, ID). A reader has seen everything at or before its
// cursor.
type Cursor struct{ XID, ID uint64 }

// Head is a database's current position.
type Head struct {
	Epoch uint64
	// Horizon is the XID below which all changes are visible and no more will appear. A node whose cursor has passed
	// these changes satisfies every token with XID < Horizon.
	Horizon uint64
	// XMax is greater than the XID of every transaction committed so far. Once a reader's horizon reaches it, the
	// reader has everything that was committed when this Head was read.
	XMax uint64
	LSN  uint64
	// Server identifies one run of the database server, from start to stop. It is 0 if unknown. Visible data is never
	// lost within a run, because a rewind needs a stop.
	Server uint64
}

// end returns the token that covers everything below the horizon.
func (h Head) end() Token { return Token{Epoch: h.Epoch, XID: h.Horizon - 1, LSN: h.LSN} }

// Row is a store with its live queue, which is nil if none was reported. In a snapshot, a Row may be a tombstone.
type Row struct {
	Store shortline.Store // a tombstone has only the ID
	Rev   uint64
	Queue *shortline.Queue
	// Deleted marks a tombstone.
	Deleted bool
	// QueueRev is the rev of the queue or of its tombstone. Readers use it to reject late changes. It is 0 if there
	// never was a queue. Only snapshots must set it.
	QueueRev uint64
	// Notes are the line's notes, or nil. A tombstone keeps them. Readers merge them: see shortline.Change.Notes.
	// Caches may omit them.
	Notes *shortline.LineNotes
}

// Page is a range of the change feed.
type Page struct {
	// Changes are in feed order, all after the cursor asked for and below Head.Horizon.
	Changes []shortline.Change
	// Head was read in the same snapshot as Changes. The page reaches Head.Horizon only if More is false.
	Head Head
	More bool
	// Standing describes the database at some moment after the read began.
	Standing
}

// Standing says whether a database is a standby. A standby cannot tell by itself whether it is up to date.
type Standing struct {
	Follows bool
	// Replayed is the time of the last replayed commit, by the primary's clock. The standby has all earlier commits. It
	// is zero if unknown.
	Replayed time.Time
}

// Follower is a Source whose database may be a standby.
type Follower interface {
	Standing(ctx context.Context) (Standing, error)
}

// Rollup is shortline.Rollup, which insight reads too.
type Rollup = shortline.Rollup

// Committer writes to the database. Commit applies all writes in order, in one transaction. It returns a result for
// each write and a token that covers them all. The writes are as durable as the store is configured to make them.
//
// An error means that nothing was committed, unless it wraps ErrOutcomeUnknown. It wraps ErrNotPrimary if the writes
// are not at fault. They may then be held and retried, here or elsewhere.
//
// Commit is safe for concurrent use. Callers never pass a request's context, because a cancelled commit has an unknown
// outcome.
//
// Every implementation follows these rules:
//
//   - A row's rev grows by one with each change. That includes a delete, which leaves a tombstone.
//   - Every applied item writes one change with the row's whole new state.
//   - As an exception, updates of one queue in one transaction are folded, unless the store is deleted in between. They
//     make one change, with the final state and one rev. Each keeps its own result and sample.
//   - Deleting a store also deletes its queue. If the store comes back, the queue's rev continues.
//   - In the change for such a delete, Queue holds only the Rev of the queue's tombstone. Readers use it to reject late
//     QueueSet changes, whatever the store's rev.
//   - An applied queue update adds to the rollup of its hour and advances the queue's shortline.Flow. The learned pace
//     appears in the change and in every row that is read.
//   - A reported wait adds only to the rollup. A withdrawal affects neither the rollup nor the flow.
//   - A line's notes have their own ordering (shortline.LineNotes) and advance no rev. They travel in the transaction's
//     change of that queue. If the queue itself is unchanged, that change has rev 0.
type Committer interface {
	Commit(ctx context.Context, writes []Write) ([]Result, Token, error)
}

// Source is what the feed reads: a snapshot in keyed chunks, and the changes after a cursor.
type Source interface {
	Head(ctx context.Context) (Head, error)
	// Snapshot returns up to limit rows with id > after, in byte order of id. Fewer than limit means the end. It
	// includes tombstones, because a delete may lie below the reader's cursor and an older put of that store above it.
	Snapshot(ctx context.Context, after shortline.StoreID, limit int) ([]Row, error)
	// Keys returns every key, revoked ones too.
	Keys(ctx context.Context) ([]shortline.Key, error)
	// Changes returns up to limit changes after the cursor. If some were pruned, the error wraps ErrPruned.
	Changes(ctx context.Context, after Cursor, limit int) (Page, error)
}

// Splitter is a Source that can be read in parts. Splits returns up to n-1 ids, in byte order, that divide the stores
// into roughly equal parts. The result is an estimate and may be empty.
type Splitter interface {
	Splits(ctx context.Context, n int) ([]shortline.StoreID, error)
}

// Leader is a Source that reads from a standby and can ask the primary too.
type Leader interface {
	// PrimaryHead asks the primary for its position.
	PrimaryHead(ctx context.Context) (Head, error)
}

// Newest is a Source that can name its newest visible change.
type Newest interface {
	// Newest returns the token of the visible change with the greatest XID. The token's WAL bound is read after the
	// change. So the token covers everything that earlier reads have found.
	Newest(ctx context.Context) (Token, error)
}

// Witness is a Source that can tell whether its history contains a transaction of an older epoch. Wrote looks for a
// change row with (epoch, xid). It returns false if that row was pruned.
type Witness interface {
	Wrote(ctx context.Context, epoch, xid uint64) (bool, error)
}

// Details reads stores in full.
type Details interface {
	// Rows returns the requested stores that exist, in no particular order.
	Rows(ctx context.Context, ids []shortline.StoreID) ([]Row, error)
}

// Store is the whole contract. storetest.Run tests an adapter against it.
type Store interface {
	Committer
	Source
	Details
	// Rollups returns the hours of a store in [from, to) that have samples, in order of time.
	Rollups(ctx context.Context, id shortline.StoreID, from, to time.Time) ([]Rollup, error)
	// Prune deletes changes committed before changesBefore, and idempotency rows that have expired at now.
	// Source.Changes never skips a pruned change silently: an older cursor gets ErrPruned.
	Prune(ctx context.Context, changesBefore, now time.Time) error
	// Close waits for running operations. The store cannot be used afterwards.
	Close() error
}

// Writer makes writes durable; *Batcher is one.
type Writer interface {
	Submit(ctx context.Context, w Write) (Result, Token, error)
}
