package regions

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/shortline/shortline/geo"
)

// Health is the condition that a node reports.
type Health string

// The kinds of health. Clients are sent only to Healthy nodes, if there are any.
const (
	Healthy   Health = "healthy"
	Starting  Health = "starting" // it has no snapshot yet
	Unhealthy Health = "unhealthy"
	Stopping  Health = "stopping"
)

// NodeStatus is what a node reports to the others.
type NodeStatus struct {
	Name   string // unique in the deployment
	Region ID
	Point  geo.Point // of the region
	Health Health
	Reason string // why it is not healthy, for people

	API     string       // base URL for clients
	Cluster string       // host:port for other nodes; empty: it does not listen for them
	Admin   string       // base URL of the admin port
	Addrs   []netip.Addr // for DNS
	Version string

	Load     float64 // requests a second
	Capacity float64 // requests a second that it is meant to handle; 0: not set
	Spill    float64 // share of the clients nearest to its region that should go elsewhere, see Spill

	Writes   bool          // its region takes writes, as far as it knows
	Lag      time.Duration // how far its memory may be behind the primary
	Epoch    uint64        // that its memory has reached
	Position LSN           // that its memory has reached

	Uncached float64 // the missing share of its region's cache of store details
}

// Node is one node as it is known here.
type Node struct {
	NodeStatus
	Alive    bool          // as far as gossip knows
	Flapping bool          // it came and went too often lately, and is not trusted yet
	Silent   bool          // it is alive but has not reported for a long time
	Heard    time.Time     // when it last reported
	RTT      time.Duration // estimated round trip from this node; 0: not known
	Skew     time.Duration // how far its clock is ahead of this node's
}

// Ready tells whether clients may be sent to the node.
func (n *Node) Ready() bool { return n.Alive && !n.Flapping && !n.Silent && n.Health == Healthy }

// Place is one region, as its nodes and the control plane describe it.
type Place struct {
	ID      ID
	Point   geo.Point
	State   RegionState // from the control plane; zero without one
	Primary bool
	Nodes   []Node // by name
	Ready   int    // how many of them clients may be sent to
	// Load is the used share of the ready nodes' capacity. It is 0 if no capacity is set.
	Load     float64
	Capacity float64 // requests a second, of the ready nodes
	Spill    float64
	RTT      time.Duration // the median of its nodes' known round trips; 0: not known
	Lag      time.Duration // the smallest lag among its ready nodes
}

// View is what one node knows of all regions at one moment. It is a hint and never decides who writes. It is immutable,
// so any goroutine may read it.
type View struct {
	Self   string // the node whose view it is
	Region ID     // and its region
	At     time.Time
	Epoch  uint64  // of the control plane; 0: not known
	Places []Place // by ID
}

// NewView builds a view, and takes ownership of nodes. state is the control plane's state. It is nil if there is no
// control plane, or if its state is not known yet.
func NewView(self string, region ID, nodes []Node, state *State, now time.Time) *View {
	slices.SortFunc(nodes, func(a, b Node) int {
		return cmp.Or(cmp.Compare(a.Region, b.Region), cmp.Compare(a.Name, b.Name))
	})
	v := &View{Self: self, Region: region, At: now}
	if state == nil {
		state = new(State)
	}
	v.Epoch = state.PrimaryEpoch
	for len(nodes) > 0 {
		n := 1
		for n < len(nodes) && nodes[n].Region == nodes[0].Region {
			n++
		}
		v.Places = append(v.Places, newPlace(nodes[:n:n], state))
		nodes = nodes[n:]
	}
	for id, r := range state.Regions {
		if i := slices.IndexFunc(v.Places, func(p Place) bool { return p.ID == id }); i >= 0 {
			v.Places[i].Point = r.Point // the control plane decides where a region is
			continue
		}
		v.Places = append(v.Places, Place{ID: id, Point: r.Point, State: r, Primary: state.Primary == id})
	}
	slices.SortFunc(v.Places, func(a, b Place) int { return cmp.Compare(a.ID, b.ID) })
	return v
}

// Alone is the view of a node that knows of no other.
func Alone(s NodeStatus, now time.Time) *View {
	s.Writes = true
	return NewView(s.Name, s.Region, []Node{{NodeStatus: s, Alive: true, Heard: now}}, nil, now)
}

// newPlace sums up the nodes of one region.
func newPlace(nodes []Node, state *State) Place {
	id := nodes[0].Region
	out := Place{ID: id, Point: nodes[0].Point, State: state.Regions[id], Primary: state.Primary == id, Nodes: nodes}
	var load, spill float64
	var alive int
	var rtts []time.Duration
	for i := range nodes {
		n := &nodes[i]
		if !n.Alive {
			continue
		}
		if alive++; alive == 1 {
			out.Point = n.Point
		}
		if state.Primary == "" && n.Writes {
			out.Primary = true
		}
		if n.RTT > 0 {
			rtts = append(rtts, n.RTT)
		}
		if n.Ready() {
			if out.Ready++; out.Ready == 1 || n.Lag < out.Lag {
				out.Lag = n.Lag
			}
			load, spill, out.Capacity = load+n.Load, spill+n.Spill, out.Capacity+n.Capacity
		}
	}
	if out.Ready > 0 {
		out.Spill = spill / float64(out.Ready)
	}
	if out.Capacity > 0 {
		out.Load = load / out.Capacity
	}
	if len(rtts) > 0 {
		slices.Sort(rtts)
		out.RTT = rtts[len(rtts)/2]
	}
	return out
}

// Place returns the region, nil where it is not known.
func (v *View) Place(id ID) *Place {
	i, ok := slices.BinarySearchFunc(v.Places, id, func(p Place, id ID) int { return cmp.Compare(p.ID, id) })
	if !ok {
		return nil
	}
	return &v.Places[i]
}

// Primary tells which region takes writes, according to the control plane or else the nodes. ok is false while there is
// none. It is only a hint: the lease decides who acknowledges a write.
func (v *View) Primary() (id ID, ok bool) {
	for i := range v.Places {
		if v.Places[i].Primary {
			return v.Places[i].ID, true
		}
	}
	return "", false
}

// Advice tells the operator what to do about a region, based on its nodes' reports, or returns "". The control plane
// covers its database.
func (v *View) Advice(id ID) string {
	p := v.Place(id)
	if p == nil || p.State.Witness {
		return ""
	}
	admin, missing := "", 0.0
	for i := range p.Nodes {
		if n := &p.Nodes[i]; n.Alive {
			admin, missing = n.Admin, max(missing, n.Uncached)
		}
	}
	switch {
	case !slices.ContainsFunc(p.Nodes, func(n Node) bool { return n.Alive }):
		return "start its nodes: systemctl start shortline"
	case p.Ready == 0:
		return "see why none of its nodes is ready: curl " + admin + "/readyz"
	case missing > 0:
		return fmt.Sprintf("%.0f %% of its Redis is missing, so PostgreSQL answers more reads; what to start is told "+
			"at its nodes by: shortline doctor", 100*missing)
	}
	return ""
}

// Listeners returns the nodes of a region that are alive and listen for other nodes, those that are ready first.
func (v *View) Listeners(id ID) []Node {
	p := v.Place(id)
	if p == nil {
		return nil
	}
	var ready, rest []Node
	for _, n := range p.Nodes {
		switch {
		case !n.Alive || n.Cluster == "":
		case n.Ready():
			ready = append(ready, n)
		default:
			rest = append(rest, n)
		}
	}
	return append(ready, rest...)
}

// Headroom returns how many more requests a second the other regions could take. limit is the share of their capacity
// that they may use.
func (v *View) Headroom(id ID, limit float64) float64 {
	var sum float64
	for i := range v.Places {
		if p := &v.Places[i]; p.ID != id && p.fault() == Fit {
			sum += max(0, limit-p.Load) * p.Capacity
		}
	}
	return sum
}

// Unready tells why no node of a region could take writes. It is empty if one could, or if none is known.
func (v *View) Unready(id ID) (why string) {
	p := v.Place(id)
	if p == nil {
		return ""
	}
	for i := range p.Nodes {
		switch n := &p.Nodes[i]; {
		case !n.Alive:
			why = cmp.Or(why, n.Name+" is down")
		case n.Health == Healthy:
			return ""
		default:
			why = fmt.Sprintf("%s is %s", n.Name, n.Health)
		}
	}
	return why
}

// RoomWithout tells how a region's load would fit into the others. That is unknown if one of them has no capacity set.
func (v *View) RoomWithout(id ID) Room {
	leaving := v.Place(id)
	if leaving == nil {
		return Room{}
	}
	out := Room{Bears: leaving.Load * leaving.Capacity, Room: v.Headroom(id, SpillLimit)}
	// A region that is down has no load, because its clients have already moved.
	out.Known = leaving.Ready == 0 || leaving.Capacity > 0
	used, capacity := out.Bears, 0.0
	for i := range v.Places {
		if p := &v.Places[i]; p.ID != id && p.fault() == Fit {
			out.Known = out.Known && p.Capacity > 0
			used, capacity = used+p.Load*p.Capacity, capacity+p.Capacity
		}
	}
	if capacity > 0 {
		out.Used = used / capacity
	}
	return out
}
