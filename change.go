package shortline

import "time"

// ChangeKind says what a Change is about.
type ChangeKind uint8

// The kinds of change. Their numbers are stored; never renumber them.
const (
	StorePut     ChangeKind = 1 // Store holds the whole store
	StoreDeleted ChangeKind = 2 // the store and its queue are gone; Rev and Queue.Rev are their tombstones' revs
	QueueSet     ChangeKind = 3 // Queue holds the whole live state
	KeyPut       ChangeKind = 4 // Key holds the whole API key, without its secret
	EpochBegun   ChangeKind = 5 // the first change of an epoch
)

// Change is the absolute state of one row after one commit. Only Rev orders the changes of a row: a reader applies a
// change only if its Rev is greater than the rev that the reader holds.
type Change struct {
	// XID and ID are the position in the feed: the transaction's number, and the row's number within the feed.
	XID, ID uint64
	Epoch   uint64
	Kind    ChangeKind
	Rev     uint64
	// Subject is the store's or key's id.
	Subject string
	At      time.Time // when it was committed, for measuring lag

	Store *Store // StorePut
	Queue *Queue // QueueSet; also StoreDeleted if the store had a queue, with only Rev set
	Key   *Key   // KeyPut
	// Notes may be set with QueueSet. If only the notes are new, Rev is 0 and Queue is empty, so a reader that does not
	// know about notes skips the change.
	//
	// A reader merges them into the store's notes (LineNotes.Merge) regardless of Rev. It keeps the notes of a deleted
	// store, as it keeps the revs. If the store was closed, notes that reopen it follow its StoreDeleted. The reader
	// needs those to reject older notes, which would close the next store with that id.
	Notes *LineNotes
}
