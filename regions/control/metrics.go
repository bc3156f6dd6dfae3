package control

import (
	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/shortline/shortline/internal/gauge"
	"github.com/shortline/shortline/regions"
)

type metrics struct {
	commit  prometheus.Histogram
	refused prometheus.Counter
}

func newMetrics(n *Node) *metrics {
	m := &metrics{
		commit: prometheus.NewHistogram(prometheus.HistogramOpts{Name: "shortline_control_commit_seconds",
			Help:    "How long it took, at the leader, until a change of the control state was agreed on.",
			Buckets: []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5}}),
		refused: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "shortline_control_refused_connections_total",
			Help: "Connections to the control port that were refused: without the cluster key, or of another cluster.",
		}),
	}
	read := func(name, help string, get func() float64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, get)
	}
	n.cfg.Registerer.MustRegister(m.commit, m.refused,
		read("shortline_control_leader", "1 while this node is the control leader.", func() float64 {
			if _, ok := n.Leading(); ok {
				return 1
			}
			return 0
		}),
		read("shortline_control_term", "Raft's term, as this node knows it.", func() float64 {
			_, term := n.Leader()
			return float64(term)
		}),
		read("shortline_control_index",
			"The latest change of the control state that this node knows, renewals of the lease not counted.",
			func() float64 { return float64(n.View().Index) }),
		read("shortline_control_age_seconds",
			"How long ago what this node knows of the control state was surely up to date; -1: never.", func() float64 {
				if age, ok := n.Age(); ok {
					return age.Seconds()
				}
				return -1
			}),
		read("shortline_control_voters",
			"Regions that have a vote, as far as it is known here; 0 at a node that is no voter.", func() float64 {
				return float64(n.votes())
			}),
		gauge.New(n.tellState, descEpoch, descDegraded, descSync, descOperation, descPaused, descUnacked, descPrimary,
			descDuty, descHeld))
	return m
}

// votes counts the members that have a vote.
func (n *Node) votes() (all int) {
	l := n.life.Load()
	if l == nil {
		return 0
	}
	f := l.raft.GetConfiguration()
	if f.Error() != nil {
		return 0
	}
	for _, s := range f.Configuration().Servers {
		if s.Suffrage == raft.Voter {
			all++
		}
	}
	return all
}

// Gauges of the agreed state. of_region is the region that a gauge describes, not the reporting node's region.
var (
	descEpoch = gauge.Desc("shortline_control_epoch",
		"The newest epoch, as far as it is known here; 0: nothing is known.")
	descDegraded = gauge.Desc("shortline_control_degraded",
		"1 while no standby has to confirm writes although one should, as far as it is known here.")
	descSync      = gauge.Desc("shortline_control_sync_members", "Members of the sync set, as far as it is known here.")
	descOperation = gauge.Desc("shortline_control_operation", "1 while a change of the primary is under way.")
	descPaused    = gauge.Desc("shortline_control_paused", "1 while the automation is paused.")
	descUnacked   = gauge.Desc("shortline_control_failover_unacknowledged",
		"1 while nobody has acknowledged the latest automatic failover; none happens within an hour of it until then.")
	descPrimary = gauge.Desc("shortline_region_primary",
		"1 for the region that takes writes, as far as it is known here.", "of_region")
	descDuty = gauge.Desc("shortline_region_state",
		"1 for the state that a region is in: active, draining or drained.", "of_region", "state")
	descHeld = gauge.Desc("shortline_region_held",
		"1 for a region that came back from a failure and becomes primary only once somebody undrained it.",
		"of_region")
)

// tellState reports the agreed state at each scrape, on every node that follows it.
func (n *Node) tellState(out gauge.Out) {
	s := n.State()
	out.Set(descEpoch, float64(s.Epoch))
	out.Flag(descDegraded, s.Durability.Mode == regions.Degraded)
	out.Set(descSync, float64(len(s.Sync)))
	out.Flag(descOperation, s.Operation != nil)
	out.Flag(descPaused, s.Paused != nil)
	out.Flag(descUnacked, s.LastAutomatic != nil && s.LastAutomatic.Acknowledged == nil)
	for id, r := range s.Regions {
		if r.Witness {
			continue
		}
		out.Flag(descPrimary, id == s.Primary, string(id))
		for _, duty := range []regions.Duty{regions.Active, regions.Draining, regions.Drained} {
			out.Flag(descDuty, r.Duty == duty, string(id), string(duty))
		}
		out.Flag(descHeld, r.Held, string(id))
	}
}
