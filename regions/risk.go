package regions

// Risk is what would happen if the primary region failed now.
type Risk struct {
	To ID `json:"to,omitempty" doc:"The region that would most likely take over"`
	// Bytes is how much WAL with acknowledged writes would be lost. It is 0 in quorum mode. Writes estimates the number
	// of those writes.
	Bytes  int64 `json:"bytes" doc:"Bytes of log with acknowledged writes that would be lost"`
	Writes int64 `json:"writes" doc:"About how many writes those are"`
	// Behind is how many bytes To is behind, confirmed or not.
	Behind int64 `json:"behind_bytes" doc:"Bytes of log that this region is behind"`
	// PauseS estimates how long writes would wait. It is 0 (unknown) if an operator is needed.
	PauseS float64 `json:"pause_s" doc:"Seconds that writes would wait; 0 where an operator is needed"`
	// Barred is the rule that would prevent an automatic failover, or "". Why explains it.
	Barred Rule   `json:"barred,omitempty" doc:"The rule that would bar an automatic failover"`
	Why    string `json:"why,omitempty" doc:"That rule in words"`
}

// bytesAWrite is the rough size of a write in the WAL: a queue, a change, an idempotency row and their index entries.
const bytesAWrite = 600

// Risk estimates the risk. The pause has two parts. The first lasts until the primary is suspected, and the lease has
// expired by then. The second is what past failovers took from there, or one second.
func (s Situation) Risk(p Policy) Risk {
	p = p.WithDefaults()
	var r Risk
	if best, ok := s.best(); ok {
		r.To = best
	} else {
		for _, id := range s.answered() {
			if r.To == "" || s.better(id, r.To) {
				r.To = id
			}
		}
	}
	if r.To != "" {
		r.Behind = s.lag(r.To)
	}
	if s.State.Durability.Mode != Quorum {
		r.Bytes = r.Behind
		r.Writes = (r.Bytes + bytesAWrite - 1) / bytesAWrite
	}
	imagined := s
	imagined.Led = max(s.Led, p.Grace())
	imagined.Renewed = p.SuspectAlive
	for _, why := range imagined.Blockers(Ask{Kind: Failover, Automatic: true}, p) {
		r.Barred, r.Why = why.Rule, why.Detail
		return r
	}
	for _, rule := range []struct {
		rule Rule
		on   bool
		why  string
	}{{RulePaused, s.State.Paused != nil, "the automation is paused"},
		{RuleRecentFailover, s.State.LastAutomatic != nil && s.State.LastAutomatic.Acknowledged == nil,
			"the last automatic failover is not acknowledged"}} {
		if rule.on {
			r.Barred, r.Why = rule.rule, rule.why
			return r
		}
	}
	r.PauseS = p.Suspect.Seconds() + s.usualPause(Failover, true, 1)
	return r
}
