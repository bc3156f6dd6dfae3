package node

import (
	"github.com/shortline/shortline/edge"
	"github.com/shortline/shortline/regions"
	"github.com/shortline/shortline/regions/failover"
)

// openDesk makes this node accept operator commands. A voter also accepts those that other nodes forward.
func (p *plane) openDesk() {
	leader := func() (addr, name string, ok bool) {
		id, _ := p.node.Leader()
		addr = p.cfg.ControlVoters[string(id)]
		return addr, string(id), addr != ""
	}
	p.desk = failover.NewDesk(p.controller, p.node, leader, p.client)
	if p.controller == nil {
		return
	}
	for path, h := range p.desk.Handlers(p.node.Verifier()) {
		p.node.Handle(path, h)
	}
}

// room reports how a region's load would fit into the other regions, according to gossip.
func (p *plane) room(id regions.ID) regions.Room {
	view := p.view.Load()
	if view == nil {
		return regions.Room{}
	}
	return (*view)().RoomWithout(id)
}

// unready reports why no node of a region could take writes, according to gossip.
func (p *plane) unready(id regions.ID) string {
	view := p.view.Load()
	if view == nil {
		return ""
	}
	return (*view)().Unready(id)
}

// operator returns the handler of operator commands, or nil without a control plane.
func (n *Node) operator() edge.Operator {
	p := n.control.plane
	if p == nil {
		return nil
	}
	if view := n.view(); view != nil {
		p.view.Store(&view)
	}
	return p.desk
}
