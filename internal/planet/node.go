package planet

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/shortline/shortline/internal/pki"
	"github.com/shortline/shortline/regions"
)

// Node is one `shortline serve`. Its methods may be called from several goroutines.
type Node struct {
	program
	region  *Region
	dir     string
	api     *reservation
	admin   *reservation
	cluster *reservation
	gossip  *reservation
	control *reservation // nil if the node is not a voter
}

// nodeStop is how long a node may take to end before it is killed: it lets requests finish for 3 s.
const nodeStop = 15 * time.Second

func (p *Planet) newNode(r *Region, number int) (*Node, error) {
	n := &Node{region: r, dir: filepath.Join(p.dir, string(r.ID), fmt.Sprintf("node-%d", number))}
	n.command, n.limit = n.serve, nodeStop
	ports, err := n.prepare(p, r.ID, fmt.Sprintf("%s-%d", r.ID, number), 5)
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(filepath.Dir(n.dir), 0o755); err != nil { // the servers' user must be able to enter it
		return nil, err
	}
	if err := os.MkdirAll(n.dir, 0o700); err != nil {
		return nil, err
	}
	n.api, n.admin, n.cluster, n.gossip = ports[0], ports[1], ports[2], ports[3]
	if number == 1 {
		n.control = ports[4]
	}
	// All nodes get the same key. The first to start stores it.
	return n, os.WriteFile(filepath.Join(n.dir, "admin.key"), []byte(p.key+"\n"), 0o600)
}

// Name returns the node's name: its region and its number.
func (n *Node) Name() string { return n.name }

// API is the base URL of the public port. Like Admin, it stays the same across restarts.
func (n *Node) API() string { return "http://" + n.api.addr() }

// Admin is the base URL of the admin port.
func (n *Node) Admin() string { return "http://" + n.admin.addr() }

// Internal returns the addresses at which the node listens for its peers. The keys are the flags: cluster-listen,
// gossip-listen and, for a voter, control-listen.
func (n *Node) Internal() map[string]string {
	all := map[string]string{"cluster-listen": n.cluster.addr(), "gossip-listen": n.gossip.addr()}
	if n.control != nil {
		all["control-listen"] = n.control.addr()
	}
	return all
}

// serve is the command that starts the node.
func (n *Node) serve() (*exec.Cmd, error) {
	settings, err := n.planet.nodeSettings(n)
	if err != nil {
		return nil, err
	}
	cmd := n.planet.command(settings.args, settings.env...)
	cmd.Dir = n.dir
	return cmd, nil
}

// nodeSettings are a node's flags and environment. Secrets go into the environment, which other users cannot read.
type nodeSettings struct{ args, env []string }

// nodeSettings is the one place that knows the flags of `shortline serve`.
func (p *Planet) nodeSettings(n *Node) (nodeSettings, error) {
	if n.region.ID == witnessID {
		return p.witnessSettings(n)
	}
	home, db := p.Region(p.first()), n.region.Postgres
	s := nodeSettings{
		args: []string{"serve", "--region", string(n.region.ID), "--data", n.dir, "--node-name", n.name,
			"--listen", n.api.addr(), "--admin-listen", n.admin.addr(),
			"--cluster-listen", n.cluster.addr(), "--gossip-listen", n.gossip.addr(),
			"--region-point", fmt.Sprintf("%g,%g", n.region.At.Lat, n.region.At.Lng),
			"--redis", strings.Join(n.region.Redis.Addrs(), ","), "--shutdown-timeout", "3s"},
		env: []string{"SHORTLINE_POSTGRES=" + db.DSN("shortline_writer", database),
			"SHORTLINE_POSTGRES_OWNER=" + db.DSN("shortline_owner", database)},
	}
	identity, err := p.identity(n.region.ID, n.name)
	if err != nil {
		return nodeSettings{}, err
	}
	s.args = append(s.args, identity...)
	var seeds []string
	for _, r := range p.Regions() {
		seeds = append(seeds, r.Nodes[0].gossip.addr())
	}
	s.args = append(s.args, "--join", strings.Join(seeds, ","))
	if err := p.manyRegions(n, &s); err != nil {
		return nodeSettings{}, err
	}
	if p.network != nil { // only loopback is exempt from these limits, and callers come from elsewhere
		s.args = append(s.args, "--rate-limit-address", "-1", "--max-connections-per-address", "-1")
	}
	s.args = append(append(s.args, p.o.NodeArgs...), p.o.RegionArgs[n.region.ID]...)
	if p.o.Demo && n == home.Nodes[0] {
		s.args = append(s.args, "--demo")
	}
	return s, nil
}

// manyRegions adds the control plane's settings, with the addresses at which the node's region reaches the others.
func (p *Planet) manyRegions(n *Node, s *nodeSettings) error {
	all := p.Regions()
	if len(all) == 1 {
		return nil
	}
	voters, agents, places, reach := []string{}, []string{}, []string{}, []string{}
	via := func(to regions.ID, target string) (addr string, err error) {
		return p.links.via(n.region.ID, to, target)
	}
	for _, r := range all {
		places = append(places, fmt.Sprintf("%s=%g/%g", r.ID, r.At.Lat, r.At.Lng))
		voter, err := via(r.ID, r.Nodes[0].control.addr())
		if err != nil {
			return err
		}
		agent, err := via(r.ID, r.Postgres.agent.addr())
		if err != nil {
			return err
		}
		voters, agents = append(voters, string(r.ID)+"="+voter), append(agents, string(r.ID)+"="+agent)
		for _, other := range r.Nodes {
			if r == n.region {
				break
			}
			addr, err := via(r.ID, other.cluster.addr())
			if err != nil {
				return err
			}
			api, err := via(r.ID, other.api.addr())
			if err != nil {
				return err
			}
			reach = append(reach, other.cluster.addr()+"="+addr, other.api.addr()+"="+api)
		}
	}
	if w := p.witness; w != nil {
		addr, err := via(witnessID, w.control.addr())
		if err != nil {
			return err
		}
		voters = append(voters, string(witnessID)+"="+addr)
	}
	s.args = append(s.args, "--control-voters", strings.Join(voters, ","), "--db-agents", strings.Join(agents, ","),
		"--places", strings.Join(places, ","))
	if len(reach) > 0 {
		s.args = append(s.args, "--reach", strings.Join(reach, ","))
	}
	if n.control != nil {
		s.args = append(s.args, "--control-listen", n.control.addr())
	}
	if p.o.Async {
		s.args = append(s.args, "--async")
	}
	return nil
}

// witnessSettings returns the settings of a voter without data.
func (p *Planet) witnessSettings(n *Node) (nodeSettings, error) {
	s := nodeSettings{args: []string{"serve", "--witness", "--region", string(witnessID), "--data", n.dir,
		"--node-name", n.name, "--admin-listen", n.admin.addr()}}
	identity, err := p.identity(witnessID, n.name)
	if err != nil {
		return nodeSettings{}, err
	}
	s.args = append(s.args, identity...)
	return s, p.manyRegions(n, &s)
}

// command returns a shortline command with the environment that all processes share.
func (p *Planet) command(args []string, env ...string) *exec.Cmd {
	p.mu.Lock()
	defer p.mu.Unlock()
	cmd := exec.Command(p.o.Program, args...)
	cmd.Env = append(append(append(cleanEnv(), env...), "SHORTLINE_CLUSTER_KEY="+p.clusterKey,
		"SHORTLINE_CLUSTER_TLS_CRL="+filepath.Join(p.dir, "ca", pki.RevokedFile)), p.o.Env...)
	return cmd
}

// Change sets the program, the cluster key and extra environment for nodes and agents that start from now on. An empty
// program or clusterKey keeps the current one. clusterKey may list several keys, separated by commas.
func (p *Planet) Change(program, clusterKey string, env ...string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.o.Program, p.clusterKey = cmp.Or(program, p.o.Program), cmp.Or(clusterKey, p.clusterKey)
	p.o.Env = append(slices.Clone(p.o.Env), env...)
}

// cleanEnv returns the environment without Shortline's settings, so that the caller's settings do not affect nodes.
func cleanEnv() []string {
	return slices.DeleteFunc(os.Environ(), func(v string) bool {
		return strings.HasPrefix(v, "SHORTLINE_") || strings.HasPrefix(v, "PG") ||
			strings.HasPrefix(v, "NOTIFY_SOCKET=")
	})
}
