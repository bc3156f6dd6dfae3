package regions

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Order ranks the commands to a database. They come from many controllers, and only the latest controller counts. An
// agent saves the highest Order that it has seen on disk, and refuses lower ones.
type Order struct {
	Epoch   uint64 `json:"epoch" doc:"The epoch of the command"`
	Attempt uint32 `json:"attempt" doc:"Grows whenever older commands must stop counting"`
	Term    uint64 `json:"term" doc:"The term of the control leader that gave it"`
}

// Less tells whether o is older than p.
func (o Order) Less(p Order) bool {
	if o.Epoch != p.Epoch {
		return o.Epoch < p.Epoch
	}
	if o.Attempt != p.Attempt {
		return o.Attempt < p.Attempt
	}
	return o.Term < p.Term
}

// String is for logs.
func (o Order) String() string { return fmt.Sprintf("%d.%d.%d", o.Epoch, o.Attempt, o.Term) }

// Role is what a database server is at the moment.
type Role string

// The roles.
const (
	RolePrimary  Role = "primary"
	RoleStandby  Role = "standby"
	RoleStarting Role = "starting" // it does not answer yet
	RoleRejoin   Role = "rejoin"   // it is being rewound or copied
	RoleDown     Role = "down"
)

// DatabaseStatus is an agent's report on its database. Positions compare only between servers with the same Epoch and
// Timeline.
type DatabaseStatus struct {
	Region ID     `json:"region" doc:"The region's name"`
	Order  Order  `json:"order" doc:"The highest command seen"`
	Role   Role   `json:"role" doc:"primary, standby, starting, rejoin or down"`
	System string `json:"system" doc:"PostgreSQL's system identifier; servers of one history share it"`
	// Epoch is the epoch in the control row, as replayed here.
	Epoch    uint64 `json:"epoch" doc:"The newest epoch that it has replayed"`
	Timeline uint32 `json:"timeline" doc:"PostgreSQL's timeline"`
	// Position is a primary's flushed position. On a standby it is the greater of the received and the replayed
	// position.
	Position LSN `json:"position" doc:"How far its log goes, in bytes"`
	// Upstream is the region that it is set to stream from, or "" if it is detached. Streaming means that it does
	// stream.
	Upstream  ID   `json:"upstream,omitempty" doc:"The region that it is told to follow"`
	Streaming bool `json:"streaming,omitempty" doc:"It receives the log of that region"`
	// Paused says that this standby replays nothing of what it receives.
	Paused bool `json:"paused,omitempty" doc:"It replays nothing of what it receives"`
	// ReadOnly says that a primary is fenced: new transactions cannot write.
	ReadOnly bool `json:"read_only,omitempty" doc:"New transactions on this primary cannot write"`
	// Fenced means that this primary has started and its role is not confirmed yet. New transactions cannot write, and
	// no commit is acknowledged. SetSync followed by ReadOnly(false), in its epoch or a later one, confirms the role.
	// The agent can also confirm it from the control state.
	Fenced bool `json:"fenced,omitempty" doc:"It started as primary and is not confirmed yet"`
	// Sync lists the standbys of which any one must confirm a commit, as now in effect. On a standby it would apply
	// after a promotion. If it is empty, commits wait for nobody.
	Sync []ID `json:"sync,omitempty" doc:"The standbys of which one must confirm each commit"`
	// Standbys are those that stream from this primary, with the position that each has flushed.
	Standbys map[ID]LSN `json:"standbys,omitempty" doc:"The position that each standby has flushed, by region"`
	// Rejoin tells how far a rejoin has come.
	Rejoin *RejoinStatus `json:"rejoin,omitempty" doc:"How far a rewind or copy has come"`
	PID    int           `json:"pid,omitempty" doc:"The server's process, where the agent runs it"`
	Err    string        `json:"err,omitempty" doc:"What is wrong, in words"`
	At     time.Time     `json:"at" doc:"When this was observed"`
}

// RejoinStatus is the progress of making a server a standby again.
type RejoinStatus struct {
	Step  string `json:"step" doc:"export, rewind, basebackup, start or catch-up"`
	Done  int64  `json:"done_bytes,omitempty" doc:"Bytes copied so far"`
	Total int64  `json:"total_bytes,omitempty" doc:"Bytes to copy, if known"`
	// Exported is the file with the transactions that only this server had; empty: there were none.
	Exported string `json:"exported,omitempty" doc:"The file with the transactions that only this server had"`
	Lost     int    `json:"lost_writes,omitempty" doc:"How many writes only this server had"`
}

// Promotion tells where a new epoch left the previous history.
type Promotion struct {
	Epoch uint64 `json:"epoch"`
	// Fork is that position. It is 0 if the same server continues and nothing forked.
	Fork     LSN    `json:"fork"`
	Timeline uint32 `json:"timeline"`
	// Upstream is what standbys need to follow the new primary, if the database reports it. The state never stores it.
	Upstream *Upstream `json:"upstream,omitempty"`
}

// Errors of a Database, for every driver.
var (
	ErrOldOrder  = errors.New("a newer command was seen")
	ErrWrongRole = errors.New("the database has another role")
	ErrRejoining = errors.New("the database is being made a standby again")
	// ErrNoCommand means that the agent's version does not know the command.
	ErrNoCommand = errors.New("the agent does not know this command")
	// ErrGone means that connections to the agent are refused or closed at once. Its machine is up, but the agent is
	// not.
	ErrGone = errors.New("nobody listens there")
)

// Database is the controller's interface to one region's database server. An agent or the operator's own commands
// implement it.
//
// Every command is idempotent, so the next controller may repeat it. A command is refused if a higher Order was seen.
// It returns once it has taken effect, with the new status. Contexts must have deadlines.
type Database interface {
	Status(ctx context.Context) (DatabaseStatus, error)
	// Detach stops a standby from receiving WAL. Its position is final when Detach returns.
	Detach(ctx context.Context, o Order) (DatabaseStatus, error)
	// ReadOnly fences a live primary for a switchover (on), or lifts the fence. No transaction begins to write, and
	// those that had begun are ended before it returns. It does not stop a session that overrides the setting. The
	// lease and Detach do.
	ReadOnly(ctx context.Context, o Order, on bool) (DatabaseStatus, error)
	// SetSync names the standbys of which any one must confirm each commit, and waits until that is in effect. With no
	// names, commits wait for nobody. It also works on a standby that is about to be promoted.
	SetSync(ctx context.Context, o Order, sync []ID) (DatabaseStatus, error)
	// Promote makes a detached standby the primary of an epoch. It writes the epoch into the control row without
	// waiting for standbys, because they follow only later. Other commits still wait for them. A server that is already
	// a primary gets the epoch and may write again. Its Promotion has the fork of its last epoch, or 0.
	Promote(ctx context.Context, o Order, epoch uint64) (Promotion, error)
	// Follow makes the server a standby of the primary of epoch o.Epoch, in another region. It changes the upstream,
	// rewinds or takes a base backup, as needed. It first exports the writes that only this server has.
	//
	// fork is where the primary's epoch left the previous history. 0 means that this server's history was abandoned and
	// needs a base backup. Follow returns when the work has begun. Status tells when the server streams.
	Follow(ctx context.Context, o Order, primary ID, fork LSN) (DatabaseStatus, error)
	// Checkpoint prepares a new primary as the source of a rewind.
	Checkpoint(ctx context.Context, o Order) error
}

// Rebuilder is a Database that can be copied afresh, even if its agent sees nothing wrong.
type Rebuilder interface {
	// Rebuild replaces a standby with a new copy of the primary of epoch o.Epoch. It first exports the writes that only
	// this server has. It returns when the work has begun, and Status tells the progress. ErrNoCommand means that
	// nothing was done.
	Rebuild(ctx context.Context, o Order, primary ID) (DatabaseStatus, error)
}
