package replication

// Gate represents the primary region's lease: it says whether writes may be acknowledged now. With several regions, a
// Committer checks it three times: before it touches anything, right before COMMIT, and between COMMIT and the answer.
// A committed write that may no longer be acknowledged gets ErrOutcomeUnknown.
type Gate interface {
	// Check returns the epoch in which writes may be acknowledged now. Zero means the database's current epoch. An
	// error wraps ErrNotPrimary and gives the reason. Check is called for every transaction and must not block.
	Check() (epoch uint64, err error)
}

// GateFunc adapts a function to Gate.
type GateFunc func() (epoch uint64, err error)

// Check implements Gate.
func (f GateFunc) Check() (epoch uint64, err error) { return f() }
