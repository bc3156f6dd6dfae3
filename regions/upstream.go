package regions

import "context"

// Upstream is what a standby has to know of a primary to follow it.
type Upstream struct {
	System   string `json:"system"` // PostgreSQL's system identifier
	Epoch    uint64 `json:"epoch"`  // of the control row; 0 with an empty Lineage where there is none
	Timeline uint32 `json:"timeline"`
	// History is PostgreSQL's history file of the earlier timelines. It is empty on the first timeline.
	History string `json:"history"`
	// Received is how far it had received WAL before its promotion. It is 0 if the server no longer knows.
	Received LSN `json:"received"`
	// Lineage tells how each epoch began.
	Lineage map[uint64]Beginning `json:"lineage"`
	// Slots are the regions for which it keeps the log.
	Slots []ID `json:"slots"`
}

// Beginning is how an epoch began in a history; it is the same row in every server of that history.
type Beginning struct {
	XID string `json:"xid"`
	At  string `json:"at"`
}

// Introducer is a Database that can follow a primary without querying it first. Those queries take about ten round
// trips before streaming begins. The link may be slow, and every write waits meanwhile.
type Introducer interface {
	// FollowKnown is like Follow, but takes the description that the primary gave at its promotion.
	FollowKnown(ctx context.Context, o Order, primary ID, fork LSN, u Upstream) (DatabaseStatus, error)
	// LineUp makes a standby leave the primary and follow the standby that will be promoted. As after Detach, it then
	// confirms no write of the old primary. But its position still advances to that of its new upstream. It may not
	// stream yet when LineUp returns.
	LineUp(ctx context.Context, o Order, behind ID) (DatabaseStatus, error)
}
