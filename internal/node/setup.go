package node

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/shortline/shortline/geo"
	"github.com/shortline/shortline/regions"
	"github.com/shortline/shortline/regions/agent"
)

// setUp proposes the first state if this node leads a control plane that has none. The databases' roles determine the
// primary region. setUp waits for every agent's answer, so that it notices two primaries. Afterwards it adds any region
// that only the settings name, as a drained region.
func (p *plane) setUp(ctx context.Context) error {
	for said := ""; ctx.Err() == nil; {
		if s := p.state(); s != nil {
			p.bringIn(ctx, s)
			sleep(ctx, 2*time.Second)
			continue
		}
		if _, ok := p.node.Leading(); ok && len(p.cfg.DBAgents) > 0 {
			b, err := p.firstState(ctx)
			if err == nil {
				err = p.propose(ctx, regions.Command{Why: "first start", Bootstrap: b})
			}
			if err != nil && err.Error() != said && ctx.Err() == nil {
				said = err.Error()
				p.log.Warn("the regions are not set up yet", "err", said)
			}
		}
		sleep(ctx, 200*time.Millisecond)
	}
	return nil
}

func (p *plane) propose(ctx context.Context, c regions.Command) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	c.At, c.By = time.Now().UTC(), p.cfg.name()
	return p.node.Propose(ctx, c)
}

// bringIn adds the regions that the settings name and the state lacks, if this node leads. An operator puts them into
// service once their nodes and databases run.
func (p *plane) bringIn(ctx context.Context, s *regions.State) {
	if _, leads := p.node.Leading(); !leads {
		return
	}
	for _, r := range p.cfg.named() {
		if _, known := s.Regions[r.ID]; known {
			continue
		}
		err := p.propose(ctx, regions.Command{
			Why: "named by --control-voters or --db-agents", Region: &regions.Change{Region: r.ID, Add: &r}})
		if err != nil {
			p.log.Warn("a region that is new is not brought in yet", "region", r.ID, "err", err)
		} else {
			p.log.Info("a region was brought in, drained; put it into service with shortline region undrain",
				"region", r.ID)
		}
	}
}

// named are the regions of the settings, in order of their names.
func (c *Config) named() []regions.Region {
	names := make([]string, 0, len(c.ControlVoters))
	for name := range c.ControlVoters {
		names = append(names, name)
	}
	for name := range c.DBAgents {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	all := make([]regions.Region, len(names))
	for i, name := range names {
		r := regions.Region{ID: regions.ID(name), Agent: c.DBAgents[name], Witness: c.DBAgents[name] == ""}
		r.Point, _ = regions.KnownPoint(r.ID)
		if at, ok := c.Places[name]; ok {
			r.Point, _ = parsePoint(at) // Validate has checked it
		}
		all[i] = r
	}
	return all
}

func (p *plane) firstState(ctx context.Context) (*regions.Bootstrap, error) {
	var id [8]byte
	_, _ = rand.Read(id[:]) // never returns an error
	b := &regions.Bootstrap{Cluster: p.cfg.Deployment, ClusterID: hex.EncodeToString(id[:]), Async: p.cfg.Async,
		Regions: p.cfg.named()}
	var faults []string
	for _, r := range b.Regions {
		name := r.ID
		if r.Witness {
			continue
		}
		call, cancel := context.WithTimeout(ctx, 2*time.Second)
		st, err := agent.NewClient(r.Agent, p.client).Status(call)
		cancel()
		switch {
		case err != nil:
			faults = append(faults, fmt.Sprintf("the agent of %s: %v", name, err))
		case st.Role == regions.RolePrimary && b.Primary != "":
			return nil, fmt.Errorf("the databases of %s and of %s are both primaries; make one a copy of the other",
				b.Primary, name)
		case st.Role == regions.RolePrimary:
			b.Primary, b.Epoch, b.Timeline, b.Position = r.ID, max(st.Epoch, 1), st.Timeline, st.Position
		case st.Role != regions.RoleStandby:
			faults = append(faults, fmt.Sprintf("the database of %s is %s", name, st.Role))
		}
	}
	if b.Primary == "" && len(faults) == 0 {
		faults = append(faults, "none of the databases is a primary")
	}
	if len(faults) > 0 {
		return nil, errors.New(strings.Join(faults, "; "))
	}
	return b, nil
}

func parsePoint(text string) (geo.Point, error) {
	var p geo.Point
	if n, err := fmt.Sscanf(text+"\n", "%g/%g\n", &p.Lat, &p.Lng); err != nil || n != 2 || !p.Valid() {
		return p, errors.New("is no place such as 39.04/-77.49")
	}
	return p, nil
}
