package regions

import (
	"encoding/json"
	"time"
)

// Command is one agreed change of the State. It says who asks, when (by the asker's clock) and why, and holds exactly
// one change. The result depends only on the State and the command.
type Command struct {
	At  time.Time `json:"at"`
	By  string    `json:"by,omitempty"` // "operator" with a name, or the leader node
	Why string    `json:"why,omitempty"`
	// Force are the rules that an operator overrides.
	Force []Rule `json:"force,omitempty"`

	Bootstrap   *Bootstrap   `json:"bootstrap,omitempty"`
	Renew       *Renew       `json:"renew,omitempty"`
	Surrender   *Surrender   `json:"surrender,omitempty"`
	Intent      *Intent      `json:"intent,omitempty"`
	Marks       *Marks       `json:"marks,omitempty"`
	Target      *Target      `json:"target,omitempty"`
	Abort       *Abort       `json:"abort,omitempty"`
	Reopen      *Reopen      `json:"reopen,omitempty"`
	NewPrimary  *NewPrimary  `json:"new_primary,omitempty"`
	Finish      *Finish      `json:"finish,omitempty"`
	Sync        *SyncChange  `json:"sync,omitempty"`
	Region      *Change      `json:"region,omitempty"`
	Automation  *Automation  `json:"automation,omitempty"`
	Acknowledge *Acknowledge `json:"acknowledge,omitempty"`
	Remark      *Remark      `json:"remark,omitempty"`
	Restore     *Restore     `json:"restore,omitempty"`
}

// Bootstrap sets up a cluster. It is accepted once. A repeat is refused with RuleBootstrapped if it has the same
// ClusterID, and otherwise with RuleCluster.
type Bootstrap struct {
	Cluster   string   `json:"cluster"`
	ClusterID string   `json:"cluster_id"`
	Regions   []Region `json:"regions"`
	Primary   ID       `json:"primary"`
	Epoch     uint64   `json:"epoch"` // of the control row
	Timeline  uint32   `json:"timeline"`
	Position  LSN      `json:"position"`
	Async     bool     `json:"async,omitempty"`
}

// Renew requests an epoch's lease for a node. The node notes the time before it asks.
type Renew struct {
	Region ID     `json:"region"`
	Epoch  uint64 `json:"epoch"`
	Node   string `json:"node"`
	// TTLMS is how long the lease lasts, at most MaxLeaseTTL. A controller that waits for its end must not rely on its
	// own flags.
	TTLMS int64 `json:"ttl_ms,omitempty"`
}

// MaxLeaseTTL bounds how long a lease lasts, and with that how long a failover waits.
const MaxLeaseTTL = 30 * time.Second

// Surrender gives back a node's lease. After this request the node acknowledges no write of that epoch.
type Surrender struct {
	Region ID     `json:"region"`
	Epoch  uint64 `json:"epoch"`
	Node   string `json:"node"`
}

// Intent begins an operation. From then on no lease of the old epoch is renewed.
type Intent struct {
	Kind      OperationKind `json:"kind"`
	Epoch     uint64        `json:"epoch"` // State.Epoch + 1
	From      ID            `json:"from"`
	To        ID            `json:"to,omitempty"`
	Automatic bool          `json:"automatic,omitempty"`
	AllowLoss bool          `json:"allow_data_loss,omitempty"`
	// Members are the standbys that have just answered and share the primary's history: the sync set and possibly
	// others.
	Members  []ID     `json:"members"`
	Evidence []string `json:"evidence,omitempty"`
	// WaitedMS is how long writes had already been paused.
	WaitedMS float64 `json:"waited_ms,omitempty"`
}

// Marks records steps that are done.
type Marks struct {
	Epoch uint64 `json:"epoch"`
	Marks []Mark `json:"marks"`
}

// Target commits the next primary, its position after detaching, and the standbys that will confirm its writes.
type Target struct {
	Epoch    uint64 `json:"epoch"`
	Region   ID     `json:"region"`
	Position LSN    `json:"position"`
	Names    []ID   `json:"names"`
	// Covers means that the target has all that an earlier target had. Its epoch proves this, not its position.
	Covers bool   `json:"covers,omitempty"`
	Marks  []Mark `json:"marks,omitempty"`
}

// Abort calls off an operation that has no target. The old primary continues in a new epoch.
type Abort struct {
	Epoch uint64 `json:"epoch"` // of the operation
}

// Reopen abandons a committed target that is not primary yet. The members are asked again in a new epoch, and the next
// target must have at least as much WAL. The abandoned database must be rebuilt. Reopen also turns a switchover whose
// source died into a failover.
type Reopen struct {
	Epoch     uint64 `json:"epoch"` // of the operation
	AllowLoss bool   `json:"allow_data_loss,omitempty"`
	// To is the member that the operator wants, with AllowLoss. Older voters ignore it, which does not affect whether
	// any command is accepted.
	To       ID       `json:"to,omitempty"`
	Evidence []string `json:"evidence,omitempty"`
}

// NewPrimary says that the target's database is promoted and has its epoch.
type NewPrimary struct {
	Promotion
	Region ID     `json:"region"`
	Marks  []Mark `json:"marks,omitempty"`
}

// Finish ends an operation.
type Finish struct {
	Epoch   uint64  `json:"epoch"`
	PauseMS float64 `json:"pause_ms"`
	Marks   []Mark  `json:"marks,omitempty"`
}

// SyncChange is one move of the sync set. Attempt is State.Attempt as the proposer saw it. A move with a stale Attempt
// is refused.
type SyncChange struct {
	Move     SyncMove `json:"move"`
	Region   ID       `json:"region,omitempty"`
	Attempt  uint32   `json:"attempt"`
	Evidence []string `json:"evidence,omitempty"`
}

// SyncMove is what a SyncChange does.
type SyncMove string

// The moves.
const (
	// Grow adds a streaming standby. The names at the primary are set afterwards.
	Grow SyncMove = "grow"
	// Narrow removes a standby from the names. Shrink then removes it from the set. Before Shrink, the primary must
	// wait only for the others, and each of them must have all that was flushed by then.
	Narrow SyncMove = "narrow"
	Shrink SyncMove = "shrink"
	// Degrade empties the set, before the primary is told to wait for nobody.
	Degrade SyncMove = "degrade"
	// Whole ends the degraded mode. The names are in effect, and every member has all that was flushed by then.
	Whole SyncMove = "whole"
)

// Change moves a region in or out of service, or adds one.
type Change struct {
	Region ID   `json:"region"`
	To     Duty `json:"to,omitempty"`
	// Rebuilt says that its database is a copy of the primary again.
	Rebuilt bool `json:"rebuilt,omitempty"`
	// Add adds a region, which starts drained.
	Add *Region `json:"add,omitempty"`
}

// Automation pauses or resumes automatic failover.
type Automation struct {
	Paused bool `json:"paused"`
}

// Acknowledge records that an operator knows of the last automatic failover. This allows the next one.
type Acknowledge struct{}

// Remark puts something into the history and changes nothing else.
type Remark struct {
	Event    string   `json:"event"`
	Region   ID       `json:"region,omitempty"`
	Evidence []string `json:"evidence,omitempty"`
}

// Restore begins a new epoch at the given primary region. The epoch is greater than any that the databases may have
// seen. `control restore` applies it to a backup of the state. A running control plane never does.
type Restore struct {
	Primary ID     `json:"primary,omitempty"` // "": the backup's primary
	Epoch   uint64 `json:"epoch,omitempty"`   // a minimum; 0: the epoch after the backup's
	// Database means that the primary's database was also restored from a backup. A write of an earlier epoch then
	// counts only if that database has it.
	Database bool `json:"database,omitempty"`
}

// MarshalBinary encodes the command for the raft log.
func (c Command) MarshalBinary() ([]byte, error) { return json.Marshal(c) }
