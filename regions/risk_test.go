package regions

import "testing"

// The expected pause is the usual pause of that kind of operation. Without any history it is an estimate.
func TestExpectedPauses(t *testing.T) {
	entry := func(kind OperationKind, automatic bool, ms float64) Entry {
		return Entry{Event: string(kind), Automatic: automatic, PauseMS: ms}
	}
	asked, own := []Entry{entry(Failover, false, 9000)}, []Entry{entry(Failover, true, 400)}
	for _, c := range []struct {
		name                       string
		history                    []Entry
		risk, failover, switchover float64
	}{
		{"none", []Entry{{Event: "drain"}, entry(Failover, true, 0)}, 3.5, 2.53, 0.5},
		{"one that nobody asked for", own, 2.9, 2.53, 0.5},
		{"one that was asked for", asked, 3.5, 9, 0.5},
		{"a switchover", []Entry{entry(Switchover, false, 200)}, 3.5, 2.53, 0.2},
		{"one was slow", []Entry{own[0], entry(Failover, true, 60_000), entry(Failover, true, 600)}, 3.1, 2.53, 0.5},
		{"writes had waited before",
			[]Entry{
				{Event: string(Failover), Automatic: true, PauseMS: 2400,
					Steps: []Mark{{Step: StepIntent, TookMS: 2000}, {Step: StepLease, TookMS: 400}}},
			}, 2.9, 2.53, 0.5},
		{"old ones do not count", []Entry{entry(Failover, true, 9000), entry(Failover, true, 9000),
			entry(Failover, true, 9000), own[0], own[0], own[0], own[0], own[0]}, 2.9, 2.53, 0.5},
	} {
		s := calm(t)
		s.State.History = c.history
		for what, is := range map[string][2]float64{
			"risk":       {s.Risk(Policy{}).PauseS, c.risk},
			"failover":   {s.Plan(Verb{Verb: VerbFailover, To: "b"}, Policy{}, Room{}).PauseS, c.failover},
			"switchover": {s.Plan(Verb{Verb: VerbSwitchover, To: "b"}, Policy{}, Room{}).PauseS, c.switchover},
		} {
			if is[0] < is[1]-0.005 || is[0] > is[1]+0.005 {
				t.Errorf("%s: the pause of a %s is %.3f s, want %.2f", c.name, what, is[0], is[1])
			}
		}
	}
}
