package regions

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Situation is the whole input of a controller's decision: the agreed state and its own observations. It measures
// durations with its own clock, from events that it saw itself.
type Situation struct {
	State State
	// Term is the raft term in which this controller leads. Led is how long it has led, or 0 if it is not the leader.
	Term uint64
	Led  time.Duration
	// Renewed is how long ago it applied the last renewal of the lease in its own term. Without one it is Led.
	Renewed time.Duration
	// Lapsed is like Renewed, but counts renewals of any term. Decisions use Renewed, and reports use Lapsed.
	Lapsed time.Duration
	// Sights are its own observations of the databases.
	Sights map[ID]Sight
	// InHand is how long this controller has seen the operation at its current step.
	InHand time.Duration
}

// Sight is what is known of one database.
type Sight struct {
	Status DatabaseStatus // from the last response
	Known  bool           // it has responded at least once
	// Silent is how long its agent has not answered. It is 0 if the last request was answered.
	Silent time.Duration
	Err    string // from the last request
	// Gone is how long every request has failed with ErrGone.
	Gone time.Duration
	// Failing is how long its agent has reported that SQL fails, or has not answered at all.
	Failing time.Duration
	// Away is how long it has not streamed from the primary, and Steady how long it has. One of them is 0.
	Away, Steady time.Duration
	// Ahead is how long it has had more WAL than a read-only primary. Unmatched means that this is unknown, because the
	// primary has not answered since this database was first polled.
	Ahead     time.Duration
	Unmatched bool
	// Rebuild means that it is about to be rebuilt. It leaves the sync set first, and may not enter it.
	Rebuild bool
	// Unready is why no node of its region could take writes, by gossip. It is empty if one could, or nobody knows.
	Unready string
}

// Answers tells whether a working database answered the last request.
func (s Sight) Answers() bool { return s.Known && s.Silent == 0 && s.Failing == 0 }

// Policy holds a controller's timeouts and limits. The zero value works.
type Policy struct {
	// TTL is how long a lease lasts (1.5 s). Drift is how much two clocks may differ in speed (0.01).
	TTL   time.Duration
	Drift float64
	// These say how long a primary may go without a renewal before it is suspected:
	//
	//   - Suspect applies if its database does not answer either (2.5 s).
	//   - SuspectAlive applies if its database answers (5 s). An overloaded machine looks like that too.
	//   - SuspectGone applies if its agent is gone and all standbys have lost it (1.53 s, when the lease has expired).
	//     Slowness does not cause that.
	Suspect, SuspectAlive, SuspectGone time.Duration
	// Probe is how long SQL must fail from everywhere before a primary that still renews its lease is suspected (3 s).
	Probe time.Duration
	// Away is how long a standby may be away before it leaves the sync set (10 s). Steady is how long it must stream
	// before it enters (2 s).
	Away, Steady time.Duration
	// DegradeAfter is the time after which the last member leaves the sync set. A negative value means never. The
	// default is 15 s with a single standby region, and otherwise never.
	DegradeAfter time.Duration
	// Stall is the time after which a step counts as stuck (5 s). Retarget is the time after which a committed target
	// is abandoned (10 s).
	Stall, Retarget time.Duration
	// Rollback is how long a switchover may take to commit its target. Then it is called off (3 s).
	Rollback time.Duration
	// Drain is how long clients are given to leave a draining region (15 s).
	Drain time.Duration
	// MaxLag is how far a switchover's target may be behind at its start (16 MiB).
	MaxLag int64
}

// WithDefaults fills in what is not set.
func (p Policy) WithDefaults() Policy {
	p.TTL = cmp.Or(p.TTL, 1500*time.Millisecond)
	p.Suspect = cmp.Or(p.Suspect, max(p.LeaseWait(), 2500*time.Millisecond))
	p.SuspectGone = cmp.Or(p.SuspectGone, p.LeaseWait())
	p.SuspectAlive = cmp.Or(p.SuspectAlive, 2*p.Suspect)
	p.Probe = cmp.Or(p.Probe, 3*time.Second)
	p.Away = cmp.Or(p.Away, 10*time.Second)
	p.Steady = cmp.Or(p.Steady, 2*time.Second)
	p.Stall = cmp.Or(p.Stall, 5*time.Second)
	p.Rollback = cmp.Or(p.Rollback, 3*time.Second)
	p.Retarget = cmp.Or(p.Retarget, 10*time.Second)
	p.Drain = cmp.Or(p.Drain, 15*time.Second)
	p.Drift = cmp.Or(p.Drift, 0.01)
	p.MaxLag = cmp.Or(p.MaxLag, 16<<20)
	return p
}

// LeaseWait is how long a controller must wait to be sure that nobody holds the lease. It counts from the controller's
// own apply of the last renewal.
func (p Policy) LeaseWait() time.Duration {
	drift := cmp.Or(p.Drift, 0.01)
	return time.Duration(float64(p.TTL) * (1 + drift) / (1 - drift))
}

// For returns the policy with at least the lease's TTL. Other nodes may have other flags, and so longer leases.
func (p Policy) For(l Lease) Policy {
	p.TTL = max(p.TTL, time.Duration(l.TTLMS)*time.Millisecond)
	return p
}

// Grace is how long a new leader suspects nobody.
func (p Policy) Grace() time.Duration { return max(2*p.TTL, 3*time.Second) }

// Patience is how long an operation may stay without a target before it counts as stuck.
func (p Policy) Patience(kind OperationKind) time.Duration {
	if kind == Switchover {
		return p.Rollback
	}
	return p.Stall
}

// inLineage tells why a standby's position says nothing about the primary's history, or nil.
func (s Situation) inLineage(id ID) *RefusedError {
	st, f := s.Sights[id].Status, State.forkOf(s.State)
	primary := s.Sights[s.State.Primary]
	switch {
	case s.State.Regions[id].Rebuild:
		return refuse(RuleLineage, "the database of %s has to be copied anew first", id)
	case st.Role != RoleStandby:
		return refuse(RuleLineage, "the database of %s is no standby, it is %s", id, cmp.Or(st.Role, "unknown"))
	case st.Epoch != s.State.PrimaryEpoch:
		return refuse(RuleLineage, "%s has come to epoch %d, the primary's is %d", id, st.Epoch, s.State.PrimaryEpoch)
	case f.Timeline != 0 && st.Timeline != 0 && st.Timeline != f.Timeline:
		return refuse(RuleLineage, "%s is on timeline %d, the primary on %d", id, st.Timeline, f.Timeline)
	case primary.Known && primary.Status.System != "" && st.System != "" && st.System != primary.Status.System:
		return refuse(RuleLineage, "the database of %s is of another system", id)
	}
	return nil
}

func (s State) forkOf() Fork { f, _ := s.Fork(); return f }

// lag is how many bytes a standby is behind the primary's last known position.
func (s Situation) lag(id ID) int64 {
	primary := s.Sights[s.State.Primary].Status
	at := s.Sights[id].Status.Position
	if flushed, ok := primary.Standbys[id]; ok {
		at = max(at, flushed)
	}
	return max(0, int64(primary.Position)-int64(at))
}

// answered are the standbys that answer and share the primary's history, sorted.
func (s Situation) answered() []ID {
	var ids []ID
	for _, id := range s.State.Databases() {
		if id != s.State.Primary && s.Sights[id].Answers() && s.inLineage(id) == nil {
			ids = append(ids, id)
		}
	}
	return ids
}

// LinedUp returns the members that follow another member (the head), or are about to. head is "" if there are none.
func (s Situation) LinedUp(members []ID) (head ID, behind []ID) {
	for _, id := range members {
		if st := s.Sights[id].Status; st.Upstream != id && slices.Contains(members, st.Upstream) &&
			(head == "" || head == st.Upstream) {
			head, behind = st.Upstream, append(behind, id)
		}
	}
	return head, behind
}

// Suspicion returns the reasons to think that the primary is dead, or nil. It never relies on gossip.
func (s Situation) Suspicion(p Policy) []string {
	p = p.WithDefaults()
	primary := s.Sights[s.State.Primary]
	var why []string
	silent := !primary.Answers() || primary.Status.Role != RolePrimary
	if s.Renewed >= p.SuspectAlive || silent && s.Renewed >= p.Suspect || s.gone(p) && s.Renewed >= p.SuspectGone {
		why = append(why, fmt.Sprintf("the lease of %s was not renewed for %v",
			s.State.Primary, s.Renewed.Round(10*time.Millisecond)))
	}
	if s.probesFail(p) {
		why = append(why, fmt.Sprintf("the database of %s has not answered for %v, and nobody streams from it",
			s.State.Primary, primary.Failing.Round(10*time.Millisecond)))
	}
	if id := s.remembers(); id != "" && s.Sights[id].Ahead >= aheadFor {
		why = append(why, fmt.Sprintf("the database of %s has the log up to %v only, and %s has it up to %v: "+
			"it was put back to an older copy, or its disk has lost some",
			s.State.Primary, primary.Status.Position, id, s.Sights[id].Status.Position))
	}
	if len(why) > 0 && primary.Err != "" {
		why = append(why, "its agent: "+primary.Err)
	}
	return why
}

// remembers returns a member of the sync set that has more WAL than a restarted, still read-only primary, or "". A
// primary that lacks WAL which it once sent may have lost acknowledged writes.
func (s Situation) remembers() ID {
	for _, id := range s.State.Sync {
		if s.Sights[id].Ahead > 0 && s.inLineage(id) == nil {
			return id
		}
	}
	return ""
}

// probesFail tells whether SQL fails at the primary from its own region, and its standbys have lost it as well.
func (s Situation) probesFail(p Policy) bool {
	return s.Sights[s.State.Primary].Failing >= p.Probe && s.lost()
}

// gone tells whether the primary's agent refuses connections, and the standbys have lost the primary too.
func (s Situation) gone(p Policy) bool {
	return s.Sights[s.State.Primary].Gone >= p.Suspect/5 && s.lost()
}

// lost tells whether standbys answer, and none of them streams from the primary.
func (s Situation) lost() bool {
	peers := 0
	for _, id := range s.State.Databases() {
		sight := s.Sights[id]
		if id == s.State.Primary || !sight.Answers() {
			continue
		}
		if sight.Status.Streaming && sight.Status.Upstream == s.State.Primary {
			return false
		}
		peers++
	}
	return peers > 0
}

// Ask is a request to move the primary.
type Ask struct {
	Kind      OperationKind
	To        ID // "": whichever is best
	Automatic bool
	AllowLoss bool
	Force     []Rule
}

// Blockers returns all rules that an operation would break now, except those that it overrides.
func (s Situation) Blockers(a Ask, p Policy) []*RefusedError {
	p = p.WithDefaults()
	var all []*RefusedError
	add := func(why *RefusedError) {
		if why != nil && !slices.Contains(a.Force, why.Rule) &&
			!slices.ContainsFunc(all, func(o *RefusedError) bool { return *o == *why }) {
			all = append(all, why)
		}
	}
	if len(s.State.Databases()) < 2 {
		add(refuse(RuleSingleRegion, "%s is the only region with a database", s.State.Primary))
		return all
	}
	if op := s.State.Operation; op != nil {
		add(refuse(RuleOperation, "a %s from %s is under way", op.Kind, op.From))
	}
	if a.To != "" {
		if a.To == s.State.Primary {
			add(refuse(RuleSameRegion, "%s is primary already", a.To))
			return all
		}
		if why := s.State.mayLead(a.To, a.Force); why != nil {
			add(why)
			if why.Rule == RuleUnknownRegion || why.Rule == RuleWitness {
				return all
			}
		}
		add(s.ready(a.To))
	} else if len(s.answered()) == 0 {
		add(refuse(RuleMembersSilent, "no standby answers that shares the primary's history"))
	}
	if !a.AllowLoss {
		s.lossBlockers(a, add)
	}
	switch {
	case a.Kind == Switchover:
		s.switchoverBlockers(a, p, add)
	case a.Automatic:
		s.automaticBlockers(p, add)
	case len(s.Suspicion(p)) == 0 && s.Sights[s.State.Primary].Answers():
		add(refuse(RuleNotSuspected, "%s works; a switchover moves the primary without any risk", s.State.Primary))
	}
	return all
}

// ready tells why a region's database could not be promoted.
func (s Situation) ready(id ID) *RefusedError {
	switch sight := s.Sights[id]; {
	case sight.Known && sight.Silent == 0 && sight.Status.Role == RoleRejoin:
		return refuse(RuleMembersSilent, "the database of %s is being made a standby again; wait until it is one", id)
	case !sight.Answers():
		return refuse(RuleMembersSilent, "the database of %s does not answer%s", id, because(sight.Err))
	}
	return s.inLineage(id)
}

func because(err string) string {
	if err == "" {
		return ""
	}
	return ": " + err
}

func (s Situation) lossBlockers(a Ask, add func(*RefusedError)) {
	for _, id := range s.State.Sync {
		if why := s.ready(id); why != nil {
			add(refuse(RuleMembersSilent, "%s may have confirmed writes, and: %s", id, why.Detail))
		}
	}
	if a.Kind == Failover && s.State.Durability.Mode == Degraded {
		add(refuse(RuleDegraded, "no standby has to confirm writes (%s): a failover could lose some",
			s.State.Durability.Why))
	}
}

func (s Situation) switchoverBlockers(a Ask, p Policy, add func(*RefusedError)) {
	primary := s.Sights[s.State.Primary]
	if !primary.Answers() || primary.Status.Role != RolePrimary {
		add(refuse(RuleSourceSilent, "the database of %s does not take part%s; that would be a failover",
			s.State.Primary, because(primary.Err)))
		return
	}
	if a.To == "" || s.inLineage(a.To) != nil {
		return
	}
	if _, ok := primary.Status.Standbys[a.To]; !ok {
		add(refuse(RuleNotCaughtUp, "%s does not stream from %s", a.To, s.State.Primary))
	} else if s.Sights[a.To].Status.Paused {
		add(refuse(RuleNotCaughtUp, "the replay of %s is paused, and it would have to go on first", a.To))
	} else if lag := s.lag(a.To); lag > p.MaxLag {
		add(refuse(RuleNotCaughtUp, "%s is %d bytes behind, more than %d", a.To, lag, p.MaxLag))
	} else if why := s.Sights[a.To].Unready; why != "" {
		add(refuse(RuleNotCaughtUp, "no node of %s could take writes: %s", a.To, why))
	}
}

func (s Situation) automaticBlockers(p Policy, add func(*RefusedError)) {
	if s.Led < p.Grace() {
		add(refuse(RuleLeaderGrace, "this controller has led for %v only; it suspects nobody before %v",
			s.Led.Round(time.Millisecond), p.Grace()))
	}
	if len(s.Suspicion(p)) == 0 {
		add(refuse(RuleNotSuspected, "%s works as far as can be seen", s.State.Primary))
	}
	// The candidate with the greatest position must be allowed to become primary.
	if best, ok := s.best(); ok {
		add(s.State.mayLead(best, nil))
	}
}

// best is the member of the sync set, or in async mode the standby, with the greatest position.
func (s Situation) best() (ID, bool) {
	var best ID
	for _, id := range s.State.Sync {
		if !s.Sights[id].Answers() || s.inLineage(id) != nil {
			continue
		}
		if best == "" || s.better(id, best) {
			best = id
		}
	}
	return best, best != ""
}

// better prefers the greater position, then a region that may become primary.
func (s Situation) better(a, b ID) bool {
	pa, pb := s.Sights[a].Status.Position, s.Sights[b].Status.Position
	if pa != pb {
		return pa > pb
	}
	return s.State.mayLead(a, nil) == nil && s.State.mayLead(b, nil) != nil
}

// Intent returns the command that begins the operation. Call it after Blockers has found nothing.
func (s Situation) Intent(a Ask, evidence []string) *Intent {
	in := &Intent{Kind: a.Kind, Epoch: s.State.Epoch + 1, From: s.State.Primary, To: a.To, Automatic: a.Automatic,
		AllowLoss: a.AllowLoss, Evidence: evidence}
	for _, id := range s.answered() {
		if a.Kind == Switchover || a.AllowLoss || id == a.To || slices.Contains(s.State.Sync, id) {
			in.Members = append(in.Members, id)
		}
		st := s.Sights[id].Status
		in.Evidence = append(in.Evidence,
			fmt.Sprintf("%s answers: epoch %d, timeline %d, %v", id, st.Epoch, st.Timeline, st.Position))
	}
	return in
}
