package regions

import (
	"fmt"
	"slices"
	"time"
)

// Doing is the kind of a controller's next action.
type Doing string

// The kinds of action. Those from SetNames on maintain the sync set and the standbys.
const (
	Nothing  Doing = ""
	Begin    Doing = "begin"    // commit Intent
	Resume   Doing = "resume"   // continue the running operation
	CallOff  Doing = "call-off" // Abort
	Reopened Doing = "reopen"   // Reopen

	SetNames   Doing = "set-names"  // tell the primary whom to wait for
	DoGrow     Doing = "grow"       // commit, then SetNames
	DoNarrow   Doing = "narrow"     // commit, then SetNames, then DoShrink
	DoShrink   Doing = "shrink"     // once each remaining member has all that was flushed
	DoDegrade  Doing = "degrade"    // commit, then SetNames
	DoWhole    Doing = "whole"      // once each member has all that was flushed
	DoFollow   Doing = "follow"     // make Region a standby of the primary
	DoRebuilt  Doing = "rebuilt"    // note that its copy is done
	DoDrained  Doing = "drained"    // its clients have had time to leave
	DoWritable Doing = "lift-fence" // the primary was left read-only
	DoLineUp   Doing = "line-up"    // make Region follow Behind while the primary may still return
)

// Action is one thing to do, with its reason. If a failover is needed but barred, Blocked lists the rules.
type Action struct {
	Do       Doing
	Region   ID
	Behind   ID
	Why      string
	Evidence []string
	Intent   *Intent
	Blocked  []*RefusedError
	// Else lists the actions to try, in order, if this one must wait. So no region delays the others.
	Else []Action
}

// Decide returns a controller's next action. It is pure: the same situation and time give the same action. now is the
// wall-clock time, to compare with the times in the state.
func Decide(s Situation, p Policy, now time.Time) Action {
	p = p.WithDefaults()
	switch {
	case s.Led <= 0 || s.State.ClusterID == "" || len(s.State.Databases()) < 2:
		return Action{}
	case s.State.Operation != nil:
		return s.underWay(p)
	}
	suspicion := s.Suspicion(p)
	if len(suspicion) > 0 {
		return s.failover(p, suspicion, now)
	}
	if primary := s.Sights[s.State.Primary]; primary.Answers() && primary.Status.Role == RolePrimary {
		return s.keep(p, now)
	}
	return s.lining(p)
}

// lining lines up a standby behind the likely successor of a silent primary. Every write would otherwise wait for that
// connection after the promotion.
//
// It acts once no write can be acknowledged: nobody streams from the primary, or its lease has expired. (Standbys take
// 3 s to notice that a primary is cut off.) If the primary answers again, the standby is called back. The successor
// confirms writes meanwhile.
func (s Situation) lining(p Policy) Action {
	best, ok := s.best()
	if head, _ := s.LinedUp(s.answered()); head != "" { // keep the head, or they would wait for each other
		best = head
	}
	primary := s.Sights[s.State.Primary]
	slow := primary.Gone == 0 && max(primary.Silent, primary.Failing) < p.Suspect/5
	if !ok || slow || s.State.Durability.Mode != Quorum || s.State.mayLead(best, nil) != nil {
		return Action{}
	}
	next := Action{}
	for _, id := range s.answered() {
		switch st := s.Sights[id].Status; {
		case st.Upstream != s.State.Primary:
		case st.Streaming && s.Renewed < p.SuspectGone:
			return Action{}
		case id != best && next.Do == Nothing:
			next = Action{Do: DoLineUp, Region: id, Behind: best,
				Why: fmt.Sprintf("%s does not answer, and can acknowledge nothing", s.State.Primary)}
		}
	}
	return next
}

// failover begins a failover if no rule bars it.
func (s Situation) failover(p Policy, suspicion []string, now time.Time) Action {
	ask := Ask{Kind: Failover, Automatic: true}
	blocked := s.Blockers(ask, p)
	if why := s.State.MayAct(now); why != nil {
		blocked = append(blocked, why)
	}
	if len(s.State.Sync) == 0 && s.State.Durability.Mode == Async {
		blocked = append(blocked, refuse(RuleMembersSilent, "no standby follows %s", s.State.Primary))
	}
	if len(blocked) > 0 {
		return Action{Why: "a failover is barred", Evidence: suspicion, Blocked: blocked}
	}
	in := s.Intent(ask, suspicion)
	return Action{Do: Begin, Why: suspicion[0], Evidence: in.Evidence, Intent: in}
}

// underWay continues the operation, unless it is stuck and there is a way out.
func (s Situation) underWay(p Policy) Action {
	op := s.State.Operation
	if s.State.PrimaryEpoch == op.Epoch {
		return Action{Do: Resume, Why: "standbys are to follow " + string(op.Target)}
	}
	if !op.Decided() {
		return s.undecided(op, p)
	}
	target := s.Sights[op.Target]
	patience := p.Retarget
	if op.From != op.Target && s.sourceWorks(op) {
		patience = min(patience, p.Rollback) // the old primary can take over again
	}
	if target.Silent < patience && target.Failing < patience || s.InHand < patience {
		return Action{Do: Resume, Why: "the target is " + string(op.Target)}
	}
	evidence := []string{fmt.Sprintf("%s has not answered for %v%s",
		op.Target, max(target.Silent, target.Failing).Round(time.Second), because(target.Err))}
	switch {
	case op.Kind == Reinstate && s.State.Durability.Mode == Degraded && !op.AllowLoss:
		return Action{
			Do: Resume, Evidence: evidence,
			Blocked: []*RefusedError{
				refuse(RuleDegraded, "only %s is known to have all writes, and it does not answer", op.Target),
			},
		}
	case s.replaceable(op):
		return Action{Do: Reopened, Why: evidence[0], Evidence: evidence}
	}
	return Action{
		Do: Resume, Evidence: evidence,
		Blocked: []*RefusedError{
			refuse(RuleMembersSilent, "nobody answers who is known to hold what %s does", op.Target),
		},
	}
}

// undecided handles an operation that has no target yet and can still be called off.
func (s Situation) undecided(op *Operation, p Policy) Action {
	stuck := s.InHand >= p.Patience(op.Kind)
	switch {
	case !stuck:
		return Action{Do: Resume, Why: "the operation goes on"}
	case s.sourceWorks(op):
		return Action{Do: CallOff, Why: fmt.Sprintf("it was stuck after the step %q for %v, and %s answers",
			op.Step, s.InHand.Round(time.Second), op.From)}
	case op.Kind == Switchover && s.State.Durability.Mode != Degraded && s.allReady(s.State.Sync):
		return Action{Do: Reopened, Why: string(op.From) + " died during the switchover",
			Evidence: []string{"its agent: " + s.Sights[op.From].Err}}
	}
	return Action{Do: Resume, Why: "it waits for the members, or for " + string(op.From)}
}

// sourceWorks tells whether the old primary could continue as if the operation had never begun.
func (s Situation) sourceWorks(op *Operation) bool {
	from := s.Sights[op.From]
	return from.Answers() && from.Status.Role == RolePrimary && s.remembers() == ""
}

func (s Situation) allReady(ids []ID) bool {
	return !slices.ContainsFunc(ids, func(id ID) bool { return s.Sights[id].Silent > 0 || s.Sights[id].Failing > 0 })
}

// replaceable tells whether another region can replace a committed target that is silent.
func (s Situation) replaceable(op *Operation) bool {
	if op.Kind == Reinstate { // as in a first failover, all members must answer
		return len(s.State.Sync) > 0 && s.allReady(s.State.Sync)
	}
	if s.sourceWorks(op) {
		return true
	}
	for _, id := range op.Members {
		if id != op.Target && !slices.Contains(op.Abandoned, id) && s.Sights[id].Answers() && s.holds(op, id) {
			return true
		}
	}
	return op.AllowLoss
}

// holds tells whether a member has all that the committed target had.
func (s Situation) holds(op *Operation, id ID) bool {
	st := s.Sights[id].Status
	return st.Role == RoleStandby && (st.Epoch == s.State.PrimaryEpoch && st.Position >= op.Position ||
		st.Epoch > s.State.PrimaryEpoch && st.Epoch <= op.Epoch)
}

// ChooseTarget picks the running operation's target from the answers of its detached members. A member that is missing
// from positions has not answered.
func ChooseTarget(s State, positions map[ID]DatabaseStatus) (*Target, *RefusedError) {
	op := s.Operation
	var candidates []ID
	covers := func(id ID) bool { return positions[id].Epoch > s.PrimaryEpoch }
	for _, id := range op.Members {
		st, answered := positions[id]
		needed := op.Floor == 0 && slices.Contains(s.Sync, id) && !op.AllowLoss
		switch {
		case slices.Contains(op.Abandoned, id), s.Regions[id].Rebuild:
		case !answered && needed:
			return nil, refuse(RuleMembersSilent, "%s may have confirmed writes and has not answered", id)
		case !answered:
		case linedUp(st, positions):
		case st.Role != RoleStandby || st.Streaming:
			if needed {
				return nil, refuse(RuleMembersSilent, "%s is not detached: it is %s", id, st.Role)
			}
		case st.Epoch != s.PrimaryEpoch && !(covers(id) && op.Floor > 0):
			if needed {
				return nil, refuse(RuleLineage, "%s has come to epoch %d, the old primary's was %d",
					id, st.Epoch, s.PrimaryEpoch)
			}
		default:
			candidates = append(candidates, id)
		}
	}
	if op.Kind == Switchover {
		candidates = slices.DeleteFunc(candidates, func(id ID) bool { return id != op.To })
	}
	// A standby that followed an abandoned target has all of its WAL and more. The others compare by position.
	slices.SortStableFunc(candidates, func(a, b ID) int {
		pa, pb := positions[a], positions[b]
		switch {
		case op.AllowLoss && (a == op.To) != (b == op.To): // it has caught up as far as it could
			return boolFirst(a == op.To)
		case covers(a) != covers(b):
			return boolFirst(covers(a))
		case pa.Position != pb.Position:
			return boolFirst(pa.Position > pb.Position)
		case (s.mayLead(a, op.Overridden) == nil) != (s.mayLead(b, op.Overridden) == nil):
			return boolFirst(s.mayLead(a, op.Overridden) == nil)
		case (a == op.To) != (b == op.To):
			return boolFirst(a == op.To)
		}
		return 0
	})
	if len(candidates) == 0 {
		return nil, refuse(RuleMembersSilent, "none of %v has answered that could become primary", op.Members)
	}
	best := candidates[0]
	t := &Target{Epoch: op.Epoch, Region: best, Position: positions[best].Position, Covers: covers(best)}
	if t.Position < op.Floor && !t.Covers && !op.AllowLoss {
		return nil, refuse(RuleDataLoss, "%s holds the log up to %v, a target before it held %v",
			best, t.Position, op.Floor)
	}
	t.Names = s.confirmersOf(op, best)
	return t, nil
}

// linedUp tells whether a standby follows a detached standby. It then confirms nothing to the old primary and has no
// more WAL than its upstream.
func linedUp(st DatabaseStatus, positions map[ID]DatabaseStatus) bool {
	up, ok := positions[st.Upstream]
	return ok && st.Role == RoleStandby && up.Role == RoleStandby && !up.Streaming && st.Epoch == up.Epoch &&
		st.Position <= up.Position
}

func boolFirst(first bool) int {
	if first {
		return -1
	}
	return 1
}

// Confirmers returns the standbys that would confirm writes if the running operation chose this target.
func Confirmers(s State, target ID) []ID {
	if s.Operation == nil || s.Durability.Mode == Async {
		return nil
	}
	return s.confirmersOf(s.Operation, target)
}

// confirmersOf returns the standbys that will confirm a new primary's writes: those that confirmed before and can
// follow it.
func (s State) confirmersOf(op *Operation, target ID) []ID {
	var names, held []ID
	for _, id := range op.Members {
		r := s.Regions[id]
		switch {
		case id == target, !slices.Contains(s.Sync, id), slices.Contains(op.Abandoned, id), r.Rebuild, r.Duty != Active:
		case r.Held:
			held = append(held, id)
		default:
			names = append(names, id)
		}
	}
	if len(names) == 0 {
		return held
	}
	return names
}

// keep maintains the sync set and the standbys while the primary works. It makes one move at a time, the most urgent
// first. A move that must wait for a region yields to the next.
func (s Situation) keep(p Policy, now time.Time) Action {
	primary := s.Sights[s.State.Primary].Status
	unmatched := func(id ID) bool { return s.Sights[id].Unmatched }
	if primary.ReadOnly && (s.remembers() != "" || slices.ContainsFunc(s.State.Sync, unmatched)) {
		return Action{Why: "the primary stays read-only until it is known that it has all of its log"}
	}
	if primary.ReadOnly && primary.Epoch < s.State.PrimaryEpoch {
		return Action{Why: "the primary stays read-only",
			Blocked: []*RefusedError{refuse(RuleStaleEpoch,
				"the database of %s is of epoch %d and the control plane in epoch %d: "+
					"a backup was restored; begin a new epoch with shortline control restore --database-restored",
				s.State.Primary, primary.Epoch, s.State.PrimaryEpoch)}}
	}
	if primary.ReadOnly {
		return Action{
			Do: DoWritable, Region: s.State.Primary, Why: "no operation is under way and the primary is read-only",
		}
	}
	var moves []Action
	for _, next := range []func(Policy, DatabaseStatus) []Action{
		s.shrinking, s.losing, s.naming, s.following, s.growing,
	} {
		moves = append(moves, next(p, primary)...)
	}
	for _, id := range s.State.Databases() {
		if r := s.State.Regions[id]; r.Duty == Draining && now.Sub(r.Since) >= p.Drain &&
			!slices.Contains(s.State.Sync, id) {
			moves = append(moves,
				Action{Do: DoDrained, Region: id, Why: fmt.Sprintf("its clients had %v to leave", p.Drain)})
		}
	}
	if len(moves) == 0 {
		return Action{}
	}
	first := moves[0]
	first.Else = moves[1:]
	return first
}

// shrinking completes the removal that Narrow began.
func (s Situation) shrinking(p Policy, primary DatabaseStatus) []Action {
	for _, id := range s.State.Sync {
		switch {
		case slices.Contains(s.State.Names, id) || s.State.Durability.Mode == Async:
		case !s.leaving(id, p):
			return []Action{{Do: DoGrow, Region: id, Why: "it is back before it was out of the sync set"}}
		case !slices.Equal(primary.Sync, s.State.Names):
			return []Action{{Do: SetNames, Why: "the primary still waits for " + string(id)}}
		case s.stream(s.State.Names): // else they cannot show that they have everything
			return []Action{{Do: DoShrink, Region: id, Why: "the primary does not wait for it any more"}}
		}
	}
	return nil
}

// stream tells whether all of these standbys stream from the primary.
func (s Situation) stream(ids []ID) bool {
	return !slices.ContainsFunc(ids, func(id ID) bool { return s.Sights[id].Steady == 0 })
}

// leaving tells whether a member has to leave the sync set.
func (s Situation) leaving(id ID, p Policy) bool {
	r := s.State.Regions[id]
	// A held region gives its place to a region that could become primary.
	relieved := r.Held && slices.ContainsFunc(s.State.Names, func(other ID) bool {
		return other != id && !s.State.Regions[other].Held
	})
	return r.Duty != Active || r.Rebuild || s.Sights[id].Rebuild || relieved || s.Sights[id].Away >= p.Away
}

// losing removes a member that is away, is drained or has another history.
func (s Situation) losing(p Policy, _ DatabaseStatus) []Action {
	members := s.State.Names // a member that is not named is already leaving
	if s.State.Durability.Mode == Async {
		members = s.State.Sync
	}
	for _, id := range members {
		if !s.leaving(id, p) {
			continue
		}
		r, sight := s.State.Regions[id], s.Sights[id]
		why := fmt.Sprintf("%s has not streamed from %s for %v", id, s.State.Primary, sight.Away.Round(time.Second))
		asked := r.Duty != Active
		switch {
		case asked:
			why = fmt.Sprintf("%s is %s", id, r.Duty)
		case sight.Rebuild:
			why = fmt.Sprintf("the database of %s is to be copied anew", id)
		case r.Held:
			why = "others confirm writes now that could become primary"
		}
		switch {
		case s.State.Durability.Mode == Async:
			return []Action{{Do: DoShrink, Region: id, Why: why}}
		case len(members) > 1:
			return []Action{{Do: DoNarrow, Region: id, Why: why}}
		case asked, s.asked(), s.degradeAfter(p) >= 0 && sight.Away >= s.degradeAfter(p):
			return []Action{{Do: DoDegrade, Region: id, Why: why + ", and nobody else could confirm writes"}}
		}
		if held := s.relief(p); held != "" {
			return []Action{
				{Do: DoDegrade, Region: id,
					Why: fmt.Sprintf("%s, and %s does, which came back from a failure and takes its place", why, held)},
			}
		}
	}
	return nil
}

// asked tells whether an operator has drained a region that is still leaving the sync set. If so, the last member
// leaves without waiting for DegradeAfter. The operator was told that no standby would confirm writes (see unblock).
func (s Situation) asked() bool {
	return slices.ContainsFunc(s.State.Sync, func(id ID) bool {
		return !slices.Contains(s.State.Names, id) && s.State.Regions[id].Duty != Active
	})
}

// relief returns a held region that could confirm writes if the sync set were empty, or "". A held region confirms only
// if nobody else does. So it replaces a last member that is away.
func (s Situation) relief(p Policy) ID {
	for _, id := range s.State.Databases() {
		if s.State.Regions[id].Held && !slices.Contains(s.State.Sync, id) && s.able(id, p) &&
			s.Sights[id].Steady >= p.Steady {
			return id
		}
	}
	return ""
}

// able tells whether a standby could confirm writes if it keeps streaming.
func (s Situation) able(id ID, p Policy) bool {
	sight, r := s.Sights[id], s.State.Regions[id]
	return id != s.State.Primary && r.Duty == Active && !r.Rebuild && !sight.Rebuild && sight.Answers() &&
		sight.Steady > 0 && s.inLineage(id) == nil && s.lag(id) <= p.MaxLag
}

// degradeAfter returns how long the last member may be away before it leaves. A negative value means forever.
func (s Situation) degradeAfter(p Policy) time.Duration {
	switch {
	case p.DegradeAfter != 0:
		return p.DegradeAfter
	case len(s.State.Databases()) == 2:
		return 15 * time.Second
	}
	return -1
}

// naming makes the primary wait for the agreed names, and ends the degraded mode.
func (s Situation) naming(p Policy, primary DatabaseStatus) []Action {
	if !slices.Equal(primary.Sync, s.State.Names) {
		able := func(id ID) bool { return s.able(id, p) }
		if len(s.State.Names) == 0 && s.State.Durability.Mode == Degraded &&
			slices.ContainsFunc(s.State.Databases(), able) {
			return nil // a standby will join soon, so let no write pass unconfirmed until then
		}
		return []Action{
			{Do: SetNames, Why: fmt.Sprintf("the primary waits for %v, agreed is %v", primary.Sync, s.State.Names)},
		}
	}
	if s.State.Durability.Mode != Degraded || len(s.State.Names) == 0 || !slices.Equal(s.State.Names, s.State.Sync) ||
		!s.stream(s.State.Names) {
		return nil
	}
	return []Action{{Do: DoWhole, Why: "every write is confirmed by a standby again"}}
}

// following attaches the databases that are not standbys of this primary.
func (s Situation) following(_ Policy, primary DatabaseStatus) (moves []Action) {
	for _, id := range s.State.Databases() {
		sight, r := s.Sights[id], s.State.Regions[id]
		if id == s.State.Primary || !sight.Known || sight.Silent > 0 {
			continue
		}
		st := sight.Status
		_, streams := primary.Standbys[id]
		attached := st.Role == RoleStandby && st.Upstream == s.State.Primary && (streams || st.Streaming)
		switch {
		case st.Role == RoleStarting,
			st.Role == RoleRejoin && (st.Order.Epoch == 0 || st.Order.Epoch >= s.State.PrimaryEpoch): // in progress
		case r.Rebuild && attached && st.Epoch == s.State.PrimaryEpoch:
			moves = append(moves, Action{Do: DoRebuilt, Region: id, Why: "it is a copy of the primary"})
		case r.Rebuild && attached:
			// A restored snapshot keeps its timeline, so standbys of the lost history stream from it. They replay
			// nothing.
			moves = append(moves, Action{Do: DoFollow, Region: id, Why: "it streams, but its history was abandoned"})
		case !attached && sight.Away >= time.Second:
			moves = append(moves, Action{Do: DoFollow, Region: id,
				Why: fmt.Sprintf("it is %s of %q and has not streamed from %s for %v",
					st.Role, st.Upstream, s.State.Primary, sight.Away.Round(time.Second))})
		}
	}
	return moves
}

// growing adds a standby that streams steadily and has nearly caught up.
func (s Situation) growing(p Policy, _ DatabaseStatus) []Action {
	for _, id := range s.State.Databases() {
		steady := s.Sights[id].Steady
		if slices.Contains(s.State.Sync, id) || steady < p.Steady || !s.able(id, p) ||
			s.State.Regions[id].Held && len(s.State.Sync) > 0 {
			continue
		}
		return []Action{
			{Do: DoGrow, Region: id,
				Why: fmt.Sprintf("it has streamed from %s for %v", s.State.Primary, steady.Round(time.Second))},
		}
	}
	return nil
}
