package regions

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// VerbName is what an operator asks for.
type VerbName string

// The verbs.
const (
	VerbDrain      VerbName = "drain"
	VerbUndrain    VerbName = "undrain"
	VerbSwitchover VerbName = "switchover"
	VerbFailover   VerbName = "failover"
	VerbPause      VerbName = "pause"
	VerbResume     VerbName = "resume"
	VerbAck        VerbName = "ack"
	VerbRebuild    VerbName = "rebuild"
)

// Verb is one request of an operator.
type Verb struct {
	Verb          VerbName `json:"verb"`
	Region        ID       `json:"region,omitempty"` // of drain, undrain and rebuild
	To            ID       `json:"to,omitempty"`     // of switchover and failover
	By            string   `json:"by"`
	Reason        string   `json:"reason,omitempty"`
	DryRun        bool     `json:"dry_run,omitempty"`
	Force         []Rule   `json:"force,omitempty"`
	Confirm       string   `json:"confirm,omitempty"` // the region's name, required for a forced verb
	AllowDataLoss bool     `json:"allow_data_loss,omitempty"`
}

// Names is the region that the verb is about, "" for the whole deployment.
func (v Verb) Names() ID {
	if v.To != "" {
		return v.To
	}
	return v.Region
}

// Outcome is the result of a Verb, or of its dry run.
type Outcome struct {
	Verb     VerbName `json:"verb" doc:"What was asked for"`
	Region   ID       `json:"region,omitempty" doc:"The region that it is about"`
	DryRun   bool     `json:"dry_run" doc:"It was a dry run, and nothing changed"`
	Accepted bool     `json:"accepted" doc:"It is done or under way; with dry_run, it would be"`
	// Epoch identifies the operation that began. The history will record its end.
	Epoch    uint64          `json:"epoch,omitempty" doc:"The epoch of the operation that began"`
	Blockers []*RefusedError `json:"blockers" doc:"The rules that refuse it"`
	// Overridden are the rules that it breaks by force.
	Overridden []Rule `json:"overridden,omitempty" doc:"The rules that it breaks by force"`
	Plan       Plan   `json:"plan" doc:"What it does, and what that costs"`
}

// Plan is what a verb costs.
type Plan struct {
	PauseS       float64  `json:"pause_s" doc:"Seconds that writes are expected to wait"`
	BytesAtRisk  int64    `json:"bytes_at_risk" doc:"Bytes of log with acknowledged writes that could be lost"`
	WritesAtRisk int64    `json:"writes_at_risk" doc:"About how many writes those are"`
	BehindBytes  int64    `json:"behind_bytes" doc:"Bytes of log that the target is behind"`
	Steps        []string `json:"steps" doc:"What happens, in order"`
	// CapacityUsed is the share of the remaining capacity that would be in use afterwards. It is nil if that is
	// unknown, or if the verb removes no capacity.
	CapacityUsed *float64   `json:"capacity_used,omitempty" doc:"Share of the remaining capacity in use afterwards"`
	Durability   Durability `json:"durability_after" doc:"How safe writes are afterwards"`
}

// Cluster is the whole deployment as the control leader sees it, or as far as another node can tell.
type Cluster struct {
	Cluster       string          `json:"cluster" doc:"The deployment's name"`
	ClusterID     string          `json:"cluster_id" doc:"A random id, made when it was set up"`
	Epoch         uint64          `json:"epoch" doc:"The newest epoch that began"`
	Primary       ID              `json:"primary" doc:"The region that takes writes"`
	PrimaryEpoch  uint64          `json:"primary_epoch" doc:"The epoch in which it does"`
	Leader        string          `json:"leader" doc:"The node that leads the control plane; empty if unknown"`
	Complete      bool            `json:"complete" doc:"false: it lacks what only the leader sees"`
	Durability    Durability      `json:"durability" doc:"How safe acknowledged writes are"`
	Sync          []ID            `json:"sync" doc:"The standbys that confirm writes"`
	Paused        *Note           `json:"paused,omitempty" doc:"Who paused automatic failover"`
	Operation     *Operation      `json:"operation,omitempty" doc:"The change of primary that is under way"`
	LastAutomatic *Automatic      `json:"last_automatic,omitempty" doc:"The last automatic failover"`
	LeaseS        *float64        `json:"lease_age_s,omitempty" doc:"Seconds since the primary renewed its lease"`
	Risk          *Risk           `json:"risk,omitempty" doc:"What a failure of the primary would cost now"`
	Blocked       []*RefusedError `json:"blocked" doc:"The rules that bar a failover that is needed now"`
	Stopped       *Stopped        `json:"stopped,omitempty" doc:"Why no write is taken, if none is"`
	Regions       []ClusterRegion `json:"regions" doc:"Every region"`
	At            time.Time       `json:"at" doc:"When this was observed"`
}

// ClusterRegion is one region of a Cluster.
type ClusterRegion struct {
	Name     ID              `json:"name" doc:"The region's name"`
	Role     string          `json:"role" doc:"primary, standby or witness"`
	State    Duty            `json:"state" doc:"active, draining or drained"`
	Held     bool            `json:"held" doc:"It came back from a failure; undrain lets it be primary again"`
	Rebuild  bool            `json:"rebuild" doc:"Its database must be copied anew"`
	Why      string          `json:"why,omitempty" doc:"Why it is in this state"`
	Sync     bool            `json:"sync" doc:"It confirms writes"`
	Database *DatabaseStatus `json:"database,omitempty" doc:"What its database last said"`
	Silent   float64         `json:"silent_s" doc:"Seconds since its agent last answered"`
	Err      string          `json:"err,omitempty" doc:"What went wrong when its agent was asked"`
	LagBytes *int64          `json:"lag_bytes,omitempty" doc:"Bytes of log that it is behind the primary"`
	Next     string          `json:"next,omitempty" doc:"What to do, where it is not well"`
}

// Explanation says why a region can or cannot be primary now.
type Explanation struct {
	Region     ID      `json:"region" doc:"The region's name"`
	Can        bool    `json:"can_be_primary" doc:"A switchover to it would be accepted now"`
	Summary    string  `json:"summary" doc:"The result in words"`
	Switchover []Check `json:"switchover" doc:"The rules for a switchover to it"`
	Failover   []Check `json:"failover" doc:"The rules for a failover to it"`
	Drain      []Check `json:"drain" doc:"The rules for draining it"`
	// Stopped is about the whole deployment, Next about the region.
	Stopped *Stopped `json:"stopped,omitempty" doc:"Why no write is taken, if none is"`
	Next    string   `json:"next,omitempty" doc:"What to do about the region"`
}

// Check is one rule with what was found.
type Check struct {
	Rule      Rule   `json:"rule" doc:"The rule's name"`
	OK        bool   `json:"ok" doc:"The rule is met"`
	Forceable bool   `json:"forceable" doc:"An operator may override it with force"`
	Detail    string `json:"detail,omitempty" doc:"Why it is not met"`
}

// Room is how a region's load fits into the others. The zero value says that it is not known.
type Room struct {
	Bears, Room float64 // requests a second: the region's load, and the others' spare capacity
	Used        float64 // the share of the others' capacity in use with this load; 0 if there are no others
	Known       bool
}

// Leaves returns the region whose clients the others must serve after the verb, or "". The source of a switchover stays
// in service.
func (s Situation) Leaves(v Verb) ID {
	switch v.Verb {
	case VerbDrain:
		return v.Region
	case VerbFailover:
		return s.State.Primary
	}
	return ""
}

// VerbBlockers returns all rules that a verb would break now, except those that it overrides.
func (s Situation) VerbBlockers(v Verb, p Policy, room Room) []*RefusedError {
	var all []*RefusedError
	for _, rule := range v.Force {
		if !rule.Forceable() {
			all = append(all, refuse(RuleInvalid, "the rule %q cannot be overridden; those that can: %s",
				rule, list(Forceables())))
		}
	}
	switch v.Verb {
	case VerbSwitchover, VerbFailover:
		if v.To == "" {
			return append(all, refuse(RuleInvalid, "say to which region"))
		}
		all = append(all, s.Blockers(v.ask(), p)...)
		if op := s.State.Operation; op != nil && v.AllowDataLoss && s.State.PrimaryEpoch != op.Epoch {
			// An operator may have to unblock a failover that would wait forever.
			all = slices.DeleteFunc(all, func(e *RefusedError) bool { return e.Rule == RuleOperation })
			if len(all) == 0 && !slices.Contains(op.Members, v.To) {
				all = append(all, refuse(RuleOperation,
					"a %s from %s is under way, and %s is not one of those that it can end with: %v",
					op.Kind, op.From, v.To, op.Members))
			}
		}
	case VerbDrain:
		all = append(all, s.drainBlockers(v, room)...)
	case VerbUndrain:
		if r, ok := s.State.Regions[v.Region]; !ok {
			all = append(all, refuse(RuleUnknownRegion, "there is no region %s", v.Region))
		} else if r.Witness {
			all = append(all, refuse(RuleWitness, "%s is a witness: it serves nobody", v.Region))
		} else if op := s.State.Operation; op != nil {
			all = append(all, refuse(RuleOperation, "a %s from %s is under way", op.Kind, op.From))
		}
	case VerbRebuild:
		if why := s.rebuildBlocker(v.Region); why != nil {
			all = append(all, why)
		}
	case VerbPause, VerbResume, VerbAck:
	default:
		all = append(all, refuse(RuleInvalid, "there is no verb %q", v.Verb))
	}
	if (len(v.Force) > 0 || v.AllowDataLoss) && !v.DryRun && len(all) == 0 && v.Confirm != string(v.Names()) {
		all = append(all,
			refuse(RuleConfirm, "what is forced needs the region's name %q typed out as confirm", v.Names()))
	}
	return all
}

func (v Verb) ask() Ask {
	kind := Switchover
	if v.Verb == VerbFailover {
		kind = Failover
	}
	return Ask{Kind: kind, To: v.To, AllowLoss: v.AllowDataLoss && kind == Failover, Force: v.Force}
}

func (s Situation) drainBlockers(v Verb, room Room) []*RefusedError {
	var all []*RefusedError
	r, ok := s.State.Regions[v.Region]
	switch {
	case !ok:
		return append(all, refuse(RuleUnknownRegion, "there is no region %s", v.Region))
	case r.Witness:
		return append(all, refuse(RuleWitness, "%s is a witness: it serves nobody", v.Region))
	case len(s.State.Databases()) == 1:
		return append(all, refuse(RuleSingleRegion, "%s is the only region", v.Region))
	case r.Duty != Active:
		return nil
	}
	if op := s.State.Operation; op != nil {
		all = append(all, refuse(RuleOperation, "a %s from %s is under way", op.Kind, op.From))
	}
	if why := s.State.mayDrain(v.Region); why != nil {
		all = append(all, why)
	}
	if room.Known && room.Bears > room.Room && !slices.Contains(v.Force, RuleCapacity) {
		all = append(all, refuse(RuleCapacity, "%s bears %.0f requests a second, the others have room for %.0f",
			v.Region, room.Bears, room.Room))
	}
	return all
}

// rebuildBlocker tells why a region's database cannot be rebuilt now.
func (s Situation) rebuildBlocker(id ID) *RefusedError {
	r, ok := s.State.Regions[id]
	primary, sight := s.Sights[s.State.Primary], s.Sights[id]
	others := func(other ID) bool { return other != id && s.Sights[other].Answers() && s.Sights[other].Steady > 0 }
	switch op := s.State.Operation; {
	case !ok:
		return refuse(RuleUnknownRegion, "there is no region %s", id)
	case r.Witness:
		return refuse(RuleWitness, "%s is a witness: it has no database", id)
	case len(s.State.Databases()) == 1:
		return refuse(RuleSingleRegion, "%s is the only region: there is nothing to copy; a backup can be restored", id)
	case id == s.State.Primary:
		return refuse(RuleIsPrimary,
			"%s is primary, which the others are copies of; switch over to another region first", id)
	case op != nil:
		return refuse(RuleOperation, "a %s from %s is under way", op.Kind, op.From)
	case !primary.Answers() || primary.Status.Role != RolePrimary:
		return refuse(RuleSourceSilent,
			"the database of %s does not answer%s: there is nobody to copy, and %s may have what is needed",
			s.State.Primary, because(primary.Err), id)
	case !sight.Known || sight.Silent > 0:
		return refuse(RuleMembersSilent,
			"the database agent of %s does not answer%s; start it: systemctl start shortline-db",
			id, because(sight.Err))
	case slices.Contains(s.State.Sync, id) && !slices.ContainsFunc(s.State.Sync, others):
		return refuse(RuleDegraded, "no other standby has all acknowledged writes: bring one back, "+
			"or have writes confirmed by none meanwhile: "+
			"shortline region drain %s, then rebuild and undrain it", id)
	}
	return nil
}

// Overrides are the forced rules that a verb really breaks.
func (s Situation) Overrides(v Verb, p Policy, room Room) []Rule {
	bare := v
	bare.Force, bare.DryRun = nil, true
	var broken []Rule
	for _, why := range s.VerbBlockers(bare, p, room) {
		if slices.Contains(v.Force, why.Rule) && !slices.Contains(broken, why.Rule) {
			broken = append(broken, why.Rule)
		}
	}
	return broken
}

// Plan says what a verb would cost.
func (s Situation) Plan(v Verb, p Policy, room Room) Plan {
	p = p.WithDefaults()
	plan := Plan{Durability: s.State.Durability, Steps: []string{}}
	after := func(remaining int, why string) {
		if remaining == 0 && plan.Durability.Mode == Quorum {
			plan.Durability = Durability{Mode: Degraded, Why: why}
		}
	}
	switch v.Verb {
	case VerbSwitchover:
		plan.PauseS, plan.BehindBytes = s.usualPause(Switchover, false, 0.5), s.lag(v.To)
		plan.Steps = []string{"the nodes of " + string(s.State.Primary) + " surrender the lease",
			string(s.State.Primary) + " becomes read-only", string(v.To) + " catches up",
			"all standbys are detached", string(v.To) + " is committed and promoted", "the others follow it"}
		after(len(without(s.State.Sync, v.To)), "until "+string(s.State.Primary)+" follows")
	case VerbFailover:
		plan.PauseS, plan.BehindBytes =
			s.usualPause(Failover, false, (p.LeaseWait()+time.Second).Seconds()), s.lag(v.To)
		plan.Steps = []string{
			"the lease of " + string(s.State.Primary) + " is waited out",
			"all standbys are detached, " + string(v.To) + " once it has what the others have",
			string(v.To) + " is committed and promoted", "the others follow it",
		}
		if s.State.Durability.Mode != Quorum || v.AllowDataLoss {
			plan.BytesAtRisk = plan.BehindBytes
			plan.WritesAtRisk = (plan.BytesAtRisk + bytesAWrite - 1) / bytesAWrite
		}
		after(len(without(s.State.Sync, v.To)), "until another region follows")
	case VerbDrain:
		plan.Steps = []string{"its clients are sent elsewhere for " + p.Drain.String(), "it leaves the sync set",
			"it is drained"}
		after(len(without(s.State.Sync, v.Region)), string(v.Region)+" was the last that confirmed writes")
	case VerbUndrain:
		plan.Steps = []string{
			string(v.Region) + " serves clients, confirms writes once it has everything, and may become primary",
		}
	case VerbRebuild:
		plan.Steps = []string{"it confirms no writes until it is a standby again",
			"writes that only its database has are saved in the lost folder of its agent",
			"its database is copied from " + string(s.State.Primary) +
				"; the old one is removed after that, or before it where the disk has no room for both"}
	case VerbPause:
		plan.Steps = []string{"no failover happens by itself until: shortline region resume"}
	case VerbResume:
		plan.Steps = []string{"failovers happen by themselves again"}
	case VerbAck:
		plan.Steps = []string{s.State.acknowledges()}
	}
	if room.Known && room.Used > 0 && s.Leaves(v) != "" {
		plan.CapacityUsed = &room.Used
	}
	return plan
}

// acknowledges describes what VerbAck would do.
func (s State) acknowledges() string {
	last := s.LastAutomatic
	if last == nil {
		return "there is no failover to acknowledge: none has happened by itself"
	}
	what := fmt.Sprintf("the failover from %s to %s in epoch %d, on %s,",
		last.From, last.To, last.Epoch, last.At.UTC().Format("2006-01-02 15:04:05 UTC"))
	if last.Acknowledged != nil {
		return fmt.Sprintf("%s was acknowledged already, by %s", what, last.Acknowledged.By)
	}
	return what + " is acknowledged: another may happen by itself"
}

// usualPause returns the median pause of the last five operations of a kind, in seconds from their start. Automatic
// operations count separately, because they begin after the lease has expired.
func (s Situation) usualPause(kind OperationKind, automatic bool, otherwise float64) float64 {
	var last []float64
	for _, e := range slices.Backward(s.State.History) {
		if e.Event == string(kind) && e.Automatic == automatic && e.PauseMS > 0 && len(last) < 5 {
			last = append(last, max(e.PauseMS/1000-waited(e.Steps).Seconds(), 0.001))
		}
	}
	if len(last) == 0 {
		return otherwise
	}
	slices.Sort(last)
	return last[len(last)/2]
}

// Cluster is the deployment as this situation shows it.
func (s Situation) Cluster(p Policy, leader string, now time.Time) Cluster {
	st := s.State
	c := Cluster{Cluster: st.Cluster, ClusterID: st.ClusterID, Epoch: st.Epoch, Primary: st.Primary,
		PrimaryEpoch: st.PrimaryEpoch, Leader: leader, Complete: s.Led > 0,
		Durability: st.Durability, Sync: notNil(st.Sync), Paused: st.Paused, Operation: st.Operation,
		LastAutomatic: st.LastAutomatic, Blocked: []*RefusedError{}, Regions: []ClusterRegion{}, At: now}
	if s.Led > 0 {
		risk, age := s.Risk(p), s.Renewed.Seconds()
		c.Risk, c.LeaseS, c.Stopped = &risk, &age, s.Stopped(p)
	} else if leader == "" {
		c.Stopped = &Stopped{Why: "nobody who leads the control plane is known here",
			Next: "start the voters that are down; if most are lost for good: shortline control restore --help"}
	}
	var ids []ID
	for id := range st.Regions {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	for _, id := range ids {
		r, sight := st.Regions[id], s.Sights[id]
		out := ClusterRegion{Name: id, Role: "standby", State: r.Duty, Held: r.Held, Rebuild: r.Rebuild, Why: r.Why,
			Sync: slices.Contains(st.Sync, id), Silent: sight.Silent.Seconds(), Err: sight.Err}
		switch {
		case r.Witness:
			out.Role = "witness"
		case id == st.Primary:
			out.Role = "primary"
		}
		if sight.Known {
			status := sight.Status
			out.Database = &status
			if id != st.Primary && s.behind(id) {
				lag := s.lag(id)
				out.LagBytes = &lag
			}
		}
		if s.Led > 0 {
			out.Next = s.next(id)
		}
		c.Regions = append(c.Regions, out)
	}
	return c
}

// behind tells whether a standby's position shows its lag. It does not during a rejoin, or in another history.
func (s Situation) behind(id ID) bool {
	primary, st := s.Sights[s.State.Primary].Status, s.Sights[id].Status
	if primary.Position == 0 || st.Role != RoleStandby || st.Position == 0 {
		return false
	}
	_, streams := primary.Standbys[id]
	return streams || s.inLineage(id) == nil
}

func notNil(ids []ID) []ID {
	if ids == nil {
		return []ID{}
	}
	return ids
}

// checked are the rules that an explanation goes through, for a switchover, a failover and a drain.
var checked = map[VerbName][]Rule{
	VerbSwitchover: {RuleUnknownRegion, RuleWitness, RuleSingleRegion, RuleSameRegion, RuleOperation, RuleDrained,
		RuleHeld, RuleLineage, RuleMembersSilent, RuleSourceSilent, RuleNotCaughtUp},
	VerbFailover: {RuleUnknownRegion, RuleWitness, RuleSingleRegion, RuleSameRegion, RuleOperation, RuleDrained,
		RuleHeld, RuleLineage, RuleMembersSilent, RuleDegraded, RuleNotSuspected},
	VerbDrain: {RuleUnknownRegion, RuleWitness, RuleSingleRegion, RuleOperation, RuleLastRegion,
		RuleIsPrimary, RuleCapacity},
}

// Explain goes through every rule for a region.
func (s Situation) Explain(id ID, p Policy, room Room) Explanation {
	checks := func(verb VerbName) []Check {
		v := Verb{Verb: verb, To: id, DryRun: true}
		if verb == VerbDrain {
			v.To, v.Region = "", id
		}
		blockers := s.VerbBlockers(v, p, room)
		out := []Check{}
		for _, rule := range checked[verb] {
			c := Check{Rule: rule, OK: true, Forceable: rule.Forceable()}
			for _, why := range blockers {
				if why.Rule == rule {
					c.OK = false
					c.Detail = strings.TrimPrefix(c.Detail+"; "+why.Detail, "; ")
				}
			}
			out = append(out, c)
		}
		return out
	}
	e := Explanation{Region: id, Switchover: checks(VerbSwitchover), Failover: checks(VerbFailover),
		Drain: checks(VerbDrain), Stopped: s.Stopped(p), Next: s.next(id)}
	e.Can = !slices.ContainsFunc(e.Switchover, func(c Check) bool { return !c.OK })
	failover := func(lossy bool) bool {
		return len(s.VerbBlockers(Verb{Verb: VerbFailover, To: id, DryRun: true, AllowDataLoss: lossy}, p, room)) == 0
	}
	switch {
	case id == s.State.Primary:
		e.Summary = fmt.Sprintf("%s is primary in epoch %d", id, s.State.PrimaryEpoch)
	case e.Can:
		e.Summary = fmt.Sprintf("%s can become primary now: shortline region switchover --to %s", id, id)
	case failover(false):
		e.Summary = fmt.Sprintf("%s can become primary now, without %s: shortline region failover --to %s",
			id, s.State.Primary, id)
	case failover(true):
		why := obstacle(e.Failover)
		e.Summary = fmt.Sprintf("%s can become primary now only where writes may be lost: %s (rule %s); "+
			"shortline region failover --to %s --allow-data-loss", id, why.Detail, why.Rule, id)
	default:
		why := obstacle(e.Switchover)
		e.Summary = fmt.Sprintf("%s cannot become primary now: %s (rule %s)", id, why.Detail, why.Rule)
	}
	return e
}

// obstacle returns the most important failed check. It prefers one that cannot be overridden.
func obstacle(checks []Check) (worst Check) {
	for _, c := range checks {
		if !c.OK && (worst.Rule == "" || worst.Forceable && !c.Forceable) {
			worst = c
		}
	}
	return worst
}

func list(rules []Rule) string {
	text := make([]string, len(rules))
	for i, r := range rules {
		text[i] = string(r)
	}
	return strings.Join(text, ", ")
}
