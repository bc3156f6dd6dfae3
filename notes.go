package shortline

import "time"

// LineNotes holds what is known about a store's line besides its length. Each part has its own time or rev, and Merge
// keeps the newer one. So notes may arrive in any order, or twice.
type LineNotes struct {
	// Usual is the store's usual line, encoded by package insight. UsualAt is when it was computed.
	Usual   []byte    `json:"usual,omitempty"`
	UsualAt time.Time `json:"usual_at,omitzero"`
	// ClosedUntil closes the store until that time, regardless of its hours. ClosedAt is when the store reported this.
	// A past time has no effect, and the zero time reopens the store. A deleted store also gets the zero time, so that
	// an old note cannot close the next store with its id.
	ClosedUntil time.Time `json:"closed_until,omitzero"`
	ClosedAt    time.Time `json:"closed_at,omitzero"`
	// WaitS is the wait that was reported instead of a length, in seconds. It is valid only while the queue's rev is
	// WaitRev.
	WaitS   int    `json:"wait_s,omitempty"`
	WaitRev uint64 `json:"wait_rev,omitempty"`
}

// Merge returns the newer of each part of n and o.
func (n LineNotes) Merge(o *LineNotes) LineNotes {
	if o.UsualAt.After(n.UsualAt) {
		n.Usual, n.UsualAt = o.Usual, o.UsualAt
	}
	if o.ClosedAt.After(n.ClosedAt) {
		n.ClosedUntil, n.ClosedAt = o.ClosedUntil, o.ClosedAt
	}
	if o.WaitRev > n.WaitRev {
		n.WaitS, n.WaitRev = o.WaitS, o.WaitRev
	}
	return n
}

// MaxUsualBytes is the maximum size of LineNotes.Usual.
const MaxUsualBytes = 1 << 10

// UsualUpdate sets a store's LineNotes.Usual. At is when it was computed.
type UsualUpdate struct {
	ID    StoreID
	Usual []byte
	At    time.Time
}

// Validate reports every fault of u as one *InvalidError, or nil.
func (u *UsualUpdate) Validate() error {
	var f faults
	if d := storeIDFault(string(u.ID)); d != "" {
		f.add("id", "%s", d)
	}
	if len(u.Usual) > MaxUsualBytes {
		f.add("usual", "has %d bytes; at most %d are allowed", len(u.Usual), MaxUsualBytes)
	}
	if y := u.At.UTC().Year(); y < 1970 || y > 2200 {
		f.add("at", "the year %d is not between 1970 and 2200", y)
	}
	return f.err()
}
