package regions

import (
	"maps"
	"slices"
	"time"

	"github.com/shortline/shortline/geo"
)

// State is what the control plane agrees on. Every node follows it, and only Apply changes it. A returned State is
// immutable, so many goroutines may read it. Do not write to anything that it refers to.
type State struct {
	Cluster   string `json:"cluster"`    // its name, chosen by the operator
	ClusterID string `json:"cluster_id"` // chosen at random at bootstrap; "" before that

	// Epoch is the newest epoch. Primary takes writes in PrimaryEpoch, while it holds that epoch's lease. The two
	// epochs differ during an operation.
	Epoch        uint64 `json:"epoch"`
	Primary      ID     `json:"primary"`
	PrimaryEpoch uint64 `json:"primary_epoch"`
	// Attempt counts the changes that make earlier commands to databases stale. It is never reset.
	Attempt uint32 `json:"attempt"`

	// Lineage has an entry for every epoch that had a primary, oldest first. Generation grows with each fork at which a
	// reader may have been ahead; caches put it into their keys.
	Lineage    []Fork `json:"lineage"`
	Generation uint64 `json:"generation"`

	Lease   Lease              `json:"lease"`
	Regions map[ID]RegionState `json:"regions"`

	// Sync is the sync set, sorted. Any member may have confirmed an acknowledged write, so a failover needs an answer
	// from each. Names are the standbys that the primary is told to wait for. They are always a subset of Sync, and a
	// smaller one while the set shrinks.
	Sync       []ID       `json:"sync"`
	Names      []ID       `json:"names"`
	Durability Durability `json:"durability"`

	Paused    *Note      `json:"paused,omitempty"` // who paused the automation, nil while it is on
	Operation *Operation `json:"operation,omitempty"`
	// LastAutomatic is the latest automatic failover. Its Acknowledged field says that an operator knows of it.
	LastAutomatic *Automatic `json:"last_automatic,omitempty"`
	// AbortedAt is when an operation was last called off.
	AbortedAt time.Time `json:"aborted_at,omitzero"`
	// History is what happened, oldest first, at most maxHistory entries.
	History []Entry `json:"history"`
	Entries uint64  `json:"entries"` // how many there ever were
}

// maxHistory bounds State.History, and maxLineage bounds State.Lineage. The oldest entries are dropped.
const (
	maxHistory = 300
	maxLineage = 1000
)

// Fork is where an epoch left the previous history.
type Fork struct {
	Epoch    uint64    `json:"epoch"`
	Region   ID        `json:"region"` // its primary
	Fork     LSN       `json:"fork"`
	Timeline uint32    `json:"timeline"`
	Same     bool      `json:"same,omitempty"` // nothing forked: the same server continued
	At       time.Time `json:"at"`
}

// Lease is the agreed part of the right to acknowledge writes. It has no expiry time. The holder and the waiting
// controller each measure that with their own clock.
type Lease struct {
	Region   ID     `json:"region"`
	Epoch    uint64 `json:"epoch"`
	Renewals uint64 `json:"renewals"` // in this epoch, by any node
	// Holders are the nodes that renewed and did not surrender since, with the number of their last renewal.
	Holders map[string]uint64 `json:"holders,omitempty"`
	// TTLMS is the longest TTL that any renewal of this epoch asked for.
	TTLMS int64 `json:"ttl_ms,omitempty"`
}

// Duty says whether a region is in service.
type Duty string

// The duties.
const (
	Active   Duty = "active"
	Draining Duty = "draining" // its clients are being sent elsewhere
	Drained  Duty = "drained"  // it serves nobody and confirms no write
)

// RegionState is the agreed state of one region.
type RegionState struct {
	Point   geo.Point `json:"point"`
	Agent   string    `json:"agent,omitempty"` // where its database agent listens
	Witness bool      `json:"witness,omitempty"`
	Duty    Duty      `json:"state"`
	// Held means that it came back from a failure. It serves reads, but cannot become primary until it is undrained.
	Held bool `json:"held,omitempty"`
	// Rebuild means that its database's history was abandoned. Only a fresh copy of the primary makes it a standby.
	Rebuild bool      `json:"rebuild,omitempty"`
	Why     string    `json:"why,omitempty"`
	Since   time.Time `json:"since"`
}

// DurabilityMode says what an acknowledged write survives.
type DurabilityMode string

// The modes.
const (
	Quorum   DurabilityMode = "quorum"   // the loss of a region: a standby confirmed it
	Degraded DurabilityMode = "degraded" // no standby has to confirm at the moment; bars automatic failover
	Async    DurabilityMode = "async"    // the operator chose that no standby ever has to confirm
)

// Durability is the mode with its reason.
type Durability struct {
	Mode  DurabilityMode `json:"mode" doc:"quorum: a standby confirms each write; degraded or async: none does"`
	Why   string         `json:"why,omitempty" doc:"Why it is so"`
	By    string         `json:"by,omitempty" doc:"Who decided it"`
	Since time.Time      `json:"since" doc:"When this mode began"`
}

// Note is who did something, when and why.
type Note struct {
	By  string    `json:"by" doc:"Who did it"`
	Why string    `json:"why,omitempty" doc:"The reason given"`
	At  time.Time `json:"at" doc:"When it was done"`
}

// Automatic records an automatic failover.
type Automatic struct {
	Epoch        uint64    `json:"epoch" doc:"The epoch that it began"`
	From         ID        `json:"from" doc:"The old primary"`
	To           ID        `json:"to" doc:"The new primary"`
	At           time.Time `json:"at" doc:"When it happened"`
	Acknowledged *Note     `json:"acknowledged,omitempty" doc:"Who acknowledged it"`
}

// OperationKind is how a primary gives way to another.
type OperationKind string

// The kinds.
const (
	Failover   OperationKind = "failover"   // from a primary that may be dead
	Switchover OperationKind = "switchover" // from one that takes part
	// Reinstate begins a new epoch at the same primary: after an operation was called off, or the control state
	// restored.
	Reinstate OperationKind = "reinstate"
)

// Step is how far an operation has come. Every step is idempotent. A controller repeats a step if it cannot know
// whether its predecessor did it.
type Step string

// The steps, in order. Only StepIntent, StepTarget and StepPrimary need a commit of their own.
const (
	StepIntent   Step = "intent"    // no lease of the old epoch can be renewed any more
	StepLease    Step = "lease"     // surrendered, or waited out
	StepReadOnly Step = "read-only" // switchover: the source takes no new writes
	StepCatchUp  Step = "catch-up"  // switchover: the target has all of the source's log
	StepDetach   Step = "detach"    // nobody receives from the old primary, positions are final
	StepTarget   Step = "target"    // the next primary is chosen, and there is no way back
	StepPromote  Step = "promote"   // the target's database is a primary and knows its epoch
	StepPrimary  Step = "primary"   // the region is primary: leases of the new epoch are given out
	StepFollow   Step = "follow"    // a standby that confirms writes streams from it
)

// Mark records a completed step and its share of the pause.
type Mark struct {
	Step   Step      `json:"step" doc:"The step's name"`
	At     time.Time `json:"at" doc:"When it was done"`
	TookMS float64   `json:"took_ms" doc:"How long it took, in milliseconds"`
	Note   string    `json:"note,omitempty" doc:"More about it, in words"`
}

// Operation is a running move of the primary.
type Operation struct {
	Kind  OperationKind `json:"kind" doc:"failover, switchover or reinstate"`
	Epoch uint64        `json:"epoch" doc:"The epoch that it begins"`
	From  ID            `json:"from" doc:"The old primary"`
	To    ID            `json:"to,omitempty" doc:"The region that was asked for; if none, log positions decide"`

	By         string    `json:"by" doc:"Who began it"`
	Why        string    `json:"why" doc:"The reason given"`
	Automatic  bool      `json:"automatic,omitempty" doc:"No operator asked for it"`
	AllowLoss  bool      `json:"allow_data_loss,omitempty" doc:"It may lose acknowledged writes"`
	Overridden []Rule    `json:"overridden,omitempty" doc:"The rules that it breaks by force"`
	Evidence   []string  `json:"evidence,omitempty" doc:"The observations that led to it"`
	Begun      time.Time `json:"begun" doc:"When it began"`

	// Members are the regions that get detached. The target has the greatest position among them.
	Members []ID `json:"members" nullable:"true" doc:"The standbys to choose from; may be null, as after a restore"`
	// Target never changes within the epoch once it is committed. Position is its WAL position. Names are the standbys
	// that confirm its writes.
	Target   ID   `json:"target,omitempty" doc:"The region that was chosen"`
	Position LSN  `json:"position,omitempty" doc:"How far the target's log goes"`
	Names    []ID `json:"names,omitempty" doc:"The standbys that will confirm its writes"`
	// Restored says that the target's database was restored from a backup: see Restore.
	Restored bool `json:"restored,omitempty" doc:"The target's database came from a backup"`
	// Floor is the least position that a target must have, because an abandoned target had it. Abandoned lists those
	// targets.
	Floor     LSN  `json:"floor,omitempty" doc:"The log position that a target must have reached"`
	Abandoned []ID `json:"abandoned,omitempty" doc:"Earlier targets that were given up"`

	Step  Step   `json:"step" doc:"The step that it has reached"`
	Marks []Mark `json:"marks" doc:"The steps so far"`
}

// Decided tells whether a target is committed. After that there is no way back.
func (o *Operation) Decided() bool { return o.Target != "" }

// covered tells whether some target had every acknowledged write. Floor or Position then says where those writes end.
func (o *Operation) covered() bool { return o.Floor > 0 || o.Decided() && o.Kind != Reinstate }

// Entry is one event of the history.
type Entry struct {
	N          uint64    `json:"n" doc:"The entry's number"`
	At         time.Time `json:"at" doc:"When it happened"`
	Event      string    `json:"event" doc:"What happened, such as failover, switchover, drain or sync-set"`
	By         string    `json:"by" doc:"Who did it"`
	Why        string    `json:"why,omitempty" doc:"The reason given"`
	Epoch      uint64    `json:"epoch" doc:"The epoch at that time"`
	Region     ID        `json:"region,omitempty" doc:"The region that it is about"`
	From       ID        `json:"from,omitempty" doc:"The old primary"`
	To         ID        `json:"to,omitempty" doc:"The new primary"`
	Automatic  bool      `json:"automatic,omitempty" doc:"No operator asked for it"`
	Evidence   []string  `json:"evidence,omitempty" doc:"The observations that led to it"`
	Overridden []Rule    `json:"overridden,omitempty" doc:"The rules that it broke by force"`
	// PauseMS is how long no write could be acknowledged. Steps breaks that down. The intent's share is the time before
	// the operation began.
	PauseMS float64 `json:"pause_ms,omitempty" doc:"Milliseconds in which no write was acknowledged"`
	Steps   []Mark  `json:"steps,omitempty" doc:"The steps that it took"`
}

// Order returns the order that the raft leader of a term now sends with its commands to databases.
func (s State) Order(term uint64) Order { return Order{Epoch: s.Epoch, Attempt: s.Attempt, Term: term} }

// Fork returns the lineage of the primary's epoch.
func (s State) Fork() (Fork, bool) {
	if len(s.Lineage) == 0 {
		return Fork{}, false
	}
	return s.Lineage[len(s.Lineage)-1], true
}

// Databases returns the regions that have a database, sorted.
func (s State) Databases() []ID {
	var ids []ID
	for id, r := range s.Regions {
		if !r.Witness {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// TakesWrites tells whether the region's nodes may request an epoch's lease. The region must be primary, and no
// operation may be moving the primary away.
func (s State) TakesWrites(region ID, epoch uint64) bool {
	return s.Primary == region && s.PrimaryEpoch == epoch && epoch != 0 && s.Epoch == s.PrimaryEpoch
}

// Coming returns the epoch in which a region is about to become primary, as the committed target. Otherwise it returns
// 0.
func (s State) Coming(region ID) uint64 {
	if op := s.Operation; op != nil && op.Target == region && region != "" && s.PrimaryEpoch != op.Epoch {
		return op.Epoch
	}
	return 0
}

// Single returns the state of a single region without a control plane. That region is always primary.
func Single(cluster string, region ID, at geo.Point, epoch uint64, now time.Time) State {
	return State{
		Cluster: cluster, ClusterID: cluster, Epoch: epoch, Primary: region, PrimaryEpoch: epoch,
		Lease:      Lease{Region: region, Epoch: epoch},
		Regions:    map[ID]RegionState{region: {Point: at, Duty: Active, Since: now}},
		Durability: Durability{Mode: Degraded, Why: "there is no other region", Since: now},
		Lineage:    []Fork{{Epoch: epoch, Region: region, At: now}},
	}
}

// withRegion returns the state with one region changed.
func (s State) withRegion(id ID, change func(*RegionState)) State {
	s.Regions = maps.Clone(s.Regions)
	r := s.Regions[id]
	change(&r)
	s.Regions[id] = r
	return s
}

// note returns the state with one more entry in its history.
func (s State) note(e Entry) State {
	s.Entries++
	e.N = s.Entries
	from := max(0, len(s.History)+1-maxHistory)
	s.History = append(slices.Clone(s.History[from:]), e)
	return s
}
