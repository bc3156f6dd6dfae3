package regions

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Stopped says that nobody can write.
type Stopped struct {
	Why  string  `json:"why" doc:"Why no write is taken"`
	ForS float64 `json:"for_s" doc:"For about how many seconds; 0 if not known"`
	Next string  `json:"next" doc:"What to do about it"`
}

// notable is how long a fault must last before it is reported. A broken connection comes back sooner.
const notable = time.Second

// Stopped tells why no write can be acknowledged now, and for how long, or returns nil. It checks what Suspicion
// checks, and also the standbys that confirm writes. It decides nothing.
func (s Situation) Stopped(p Policy) *Stopped {
	p = p.WithDefaults()
	id, primary := s.State.Primary, s.Sights[s.State.Primary]
	st, works := primary.Status, primary.Answers() && primary.Status.Role == RolePrimary
	var all []Stopped
	add := func(since time.Duration, next func() string, why string, args ...any) {
		all = append(all, Stopped{Why: fmt.Sprintf(why, args...), ForS: since.Seconds(), Next: next()})
	}
	takeOver := func() string { return s.takeOver(p) }
	lapsed := max(s.Renewed, s.Lapsed)
	if op := s.State.Operation; op != nil && s.State.PrimaryEpoch != op.Epoch {
		add(lapsed, func() string { return "wait for its end: shortline region watch" },
			"a %s from %s is under way", op.Kind, op.From)
		return &all[0]
	}
	if primary.Known && !works && primary.Failing >= notable && (primary.Silent == 0 || s.lost()) {
		add(primary.Failing, takeOver, "the database of %s does not work%s", id, because(primary.Err))
	}
	if lapsed >= p.For(s.State.Lease).LeaseWait() {
		next := takeOver
		if works {
			next = func() string {
				return "start the nodes of " + string(id) + " (systemctl start shortline), or " + s.takeOver(p)
			}
		}
		add(lapsed, next, "no node of %s renews its lease", id)
	}
	if away, ok := s.unconfirmed(); works && ok && away >= notable {
		absent := "none of " + joined(st.Sync) + " streams from it"
		if len(st.Sync) == 1 {
			absent = string(st.Sync[0]) + " does not stream from it"
		}
		add(away, func() string { return s.unblock(p) },
			"%s waits for a standby to confirm each write, and %s", id, absent)
	}
	if more := s.remembers(); works && more != "" {
		add(s.Sights[more].Ahead, takeOver, "the database of %s has lost some of its log, which %s has", id, more)
	}
	if works && (st.ReadOnly || st.Fenced) {
		next := func() string { return "wait: the control leader lifts that, or its log says why not" }
		if st.Epoch < s.State.PrimaryEpoch {
			next = func() string { return "shortline control restore --database-restored, if a backup was restored" }
		}
		add(0, next, "the database of %s is fenced", id)
	}
	if len(all) == 0 {
		return nil
	}
	for _, other := range all[1:] {
		all[0].ForS = max(all[0].ForS, other.ForS)
	}
	return &all[0]
}

// unconfirmed tells how long all standbys that the primary waits for have been away. ok is false if it waits for
// nobody, or if one of them streams.
func (s Situation) unconfirmed() (away time.Duration, ok bool) {
	names := s.Sights[s.State.Primary].Status.Sync
	for i, id := range names {
		if s.Sights[id].Steady > 0 {
			return 0, false
		}
		if a := s.Sights[id].Away; i == 0 || a < away {
			away = a
		}
	}
	return away, len(names) > 0
}

// unblock tells the operator how to resume writes when no standby confirms them.
func (s Situation) unblock(p Policy) string {
	if s.degradeAfter(p) >= 0 {
		return fmt.Sprintf("wait: after %v they go on without", s.degradeAfter(p))
	}
	back := "bring a standby back: systemctl start shortline-db"
	for _, id := range s.Sights[s.State.Primary].Status.Sync {
		if len(s.VerbBlockers(Verb{Verb: VerbDrain, Region: id, DryRun: true}, p, Room{})) == 0 {
			return back + "; or have writes confirmed by none: shortline region drain " + string(id)
		}
	}
	return back
}

// takeOver tells the operator how another region becomes primary.
func (s Situation) takeOver(p Policy) string {
	if s.Risk(p).Barred == "" {
		return "wait: another region takes over by itself"
	}
	ids := without(s.State.Databases(), s.State.Primary)
	if best, ok := s.best(); ok {
		ids = append([]ID{best}, without(ids, best)...)
	}
	for _, v := range []Verb{
		{}, {Force: []Rule{RuleHeld}}, {AllowDataLoss: true}, {AllowDataLoss: true, Force: []Rule{RuleHeld}},
	} {
		for _, id := range ids {
			v.Verb, v.To, v.DryRun = VerbFailover, id, true
			if len(s.VerbBlockers(v, p, Room{})) > 0 {
				continue
			}
			text := "shortline region failover --to " + string(id)
			if len(v.Force) > 0 {
				text += " --force held --reason WHY"
			}
			if v.AllowDataLoss {
				return fmt.Sprintf("bring the others back, or lose what only they have: %s --allow-data-loss", text)
			}
			return text
		}
	}
	return "bring " + string(s.State.Primary) + " back: systemctl start shortline-db shortline"
}

// next tells the operator what to do about an unhealthy region, or returns "".
func (s Situation) next(id ID) string {
	r, sight := s.State.Regions[id], s.Sights[id]
	undrain, then, rebuild := "shortline region undrain "+string(id), "", ""
	if s.rebuildBlocker(id) == nil {
		rebuild = ", or copy it anew: shortline region rebuild " + string(id)
	}
	if r.Held || r.Duty == Drained {
		then = ", then: " + undrain
	}
	switch st := sight.Status; {
	case r.Witness || s.Led < 2*notable:
		return ""
	case !sight.Known, sight.Silent >= notable:
		return "start its database agent: systemctl start shortline-db" + then
	case st.Role == RoleRejoin, r.Rebuild:
		return "wait until its database is a standby again" + then
	case st.Role == RoleStarting && sight.Failing < time.Minute:
		return "wait until PostgreSQL has started" + then
	case sight.Failing >= notable:
		return "see why PostgreSQL does not work: journalctl -u shortline-db" + rebuild + because(sight.Err)
	case id == s.State.Primary:
		return ""
	case st.Paused:
		return resume + then
	case sight.Away >= 2*notable:
		return "see why it does not follow: journalctl -u shortline-db" + rebuild + then + because(sight.Err)
	case r.Duty == Draining:
		return "wait until its clients have left"
	case then != "":
		return undrain
	}
	return ""
}

// resume is what to do about a standby whose replay is paused.
const resume = "let it replay again; while that is paused its nodes show the past, and it may fail to take over: " +
	"psql -h /var/lib/shortline-db/run -U postgres -c 'SELECT pg_wal_replay_resume()'"

func joined(ids []ID) string {
	text := make([]string, len(ids))
	for i, id := range ids {
		text[i] = string(id)
	}
	return strings.Join(text, ", ")
}

// waited returns how long writes had already been paused when the operation began.
func waited(marks []Mark) time.Duration {
	if i := slices.IndexFunc(marks, func(m Mark) bool { return m.Step == StepIntent }); i >= 0 {
		return time.Duration(marks[i].TookMS * float64(time.Millisecond))
	}
	return 0
}

// Since returns when the operation's pause began. If the primary had failed, that is before the operation began.
func (o *Operation) Since() time.Time { return o.Begun.Add(-waited(o.Marks)) }
