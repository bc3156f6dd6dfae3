package planet

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"sync"

	"github.com/shortline/shortline/regions"
)

// Traffic is a kind of traffic between two regions.
type Traffic uint8

// The kinds of traffic that Drop can block.
const (
	Everything   Traffic = iota // all packets, on any port
	DatabaseLink                // to and from PostgreSQL
	ButDatabase                 // everything but that
)

// network has a network namespace for each region, and a middle one that routes between them and this process. Routing
// rules in the middle drop packets, so the regions notice only silence.
//
// The namespaces have no names. They disappear, with their links and rules, once this process and all that it started
// have ended.
type network struct {
	subnet string // its first three numbers, and a dot
	link   string // to the middle; "" until it is there
	middle *namespace
	sites  map[regions.ID]*site

	mu      sync.Mutex
	dropped []string // guarded by mu: the rules that drop, as ip names them
}

// site is where the processes of a region run.
type site struct {
	space *namespace // nil: this process's namespace
	host  string     // the address of all its servers
	block string     // its exclusive address block; "" on loopback
}

// home is the site of servers that need no network of their own.
var home = &site{host: loopback}

var errNotSeparated = errors.New("the regions have no networks of their own: see Options.Separate")

// Separable returns nil if each region of a planet can have a network of its own here; else it says what that needs.
func Separable() error {
	n, err := newNetwork(nil)
	if err == nil {
		err = n.middle.ip("rule add pref 10 from 198.18.0.1 to 198.18.0.2 ipproto tcp dport 1 blackhole")
	}
	n.close()
	if err != nil {
		return fmt.Errorf("regions cannot be separated here, which takes root on Linux and iproute2 "+
			"(apt-get install iproute2): %w", err)
	}
	return nil
}

// NeedSeparable is like Need, for tests that give each region its own network. If that is impossible, it always skips
// the test and never fails it.
func NeedSeparable(t TB) {
	t.Helper()
	Need(t)
	need(t, Separable(), false, os.Stderr)
}

// newNetwork creates the regions' networks. The caller must close the result even after an error.
func newNetwork(ids []regions.ID) (n *network, err error) {
	n = &network{sites: map[regions.ID]*site{}}
	if n.middle, err = newNamespace(); err != nil {
		return n, err
	}
	if err := n.middle.inside(func() error {
		return os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0)
	}); err != nil {
		return n, err
	}
	if err := n.connect(); err != nil {
		return n, err
	}
	for i, id := range ids {
		s := &site{host: fmt.Sprintf("%s%d", n.subnet, 16*i+18), block: fmt.Sprintf("%s%d/28", n.subnet, 16*i+16)}
		n.sites[id] = s
		if s.space, err = newNamespace(); err != nil {
			return n, err
		}
		gate := fmt.Sprintf("%s%d", n.subnet, 16*i+17)
		err := n.middle.ip(fmt.Sprintf("link add region%d type veth peer name middle netns /proc/self/fd/3\n"+
			"addr add %s/28 dev region%d\nlink set dev region%d up", i, gate, i, i), s.space)
		if err == nil {
			err = s.space.ip(fmt.Sprintf("addr add %s/28 dev middle\nlink set dev middle up\nroute add default via %s",
				s.host, gate))
		}
		if err != nil {
			return n, fmt.Errorf("connect region %s: %w", id, err)
		}
	}
	return n, nil
}

// connect picks a free subnet in the range for network tests (RFC 2544), and routes it from this machine to the middle.
func (n *network) connect() (err error) {
	for range 20 {
		n.subnet = fmt.Sprintf("198.%d.%d.", 18+rand.IntN(2), rand.IntN(256))
		link := fmt.Sprintf("slp%08x", rand.Uint32())
		if err := (*namespace)(nil).ip("link add "+link+" type veth peer name outside netns /proc/self/fd/3",
			n.middle); err != nil {
			return err
		}
		n.link = link
		err = (*namespace)(nil).ip(fmt.Sprintf("addr add %[2]s2/28 dev %[1]s\nlink set dev %[1]s up", link, n.subnet))
		if err == nil {
			err = n.middle.ip(fmt.Sprintf("addr add %s1/28 dev outside\nlink set dev outside up", n.subnet))
		}
		if err != nil {
			return err
		}
		// Adding the route fails if the subnet is in use.
		if err = (*namespace)(nil).ip(fmt.Sprintf("route add %[1]s0/24 via %[1]s1", n.subnet)); err == nil {
			return nil
		}
		if err := n.unlink(); err != nil {
			return err
		}
	}
	return err
}

// unlink takes the link to the middle away.
func (n *network) unlink() error {
	if n.link == "" {
		return nil
	}
	link := n.link
	n.link = ""
	return (*namespace)(nil).ip("link del " + link)
}

// site returns where a region's processes run. Without a network, that is home.
func (n *network) site(id regions.ID) *site {
	if n == nil {
		return home
	}
	return n.sites[id]
}

// drop blocks traffic from one region to another. ports are the two regions' PostgreSQL ports.
func (n *network) drop(from, to regions.ID, what Traffic, ports [2]int) error {
	way := fmt.Sprintf("from %s to %s", n.sites[from].block, n.sites[to].block)
	links := []string{
		fmt.Sprintf("%s ipproto tcp sport %d", way, ports[0]), fmt.Sprintf("%s ipproto tcp dport %d", way, ports[1]),
	}
	var rules []string
	switch what {
	case Everything:
		rules = []string{"pref 10 " + way + " blackhole"}
	case DatabaseLink:
		rules = []string{"pref 11 " + links[0] + " blackhole", "pref 11 " + links[1] + " blackhole"}
	case ButDatabase:
		rules = []string{"pref 12 " + links[0] + " lookup main", "pref 12 " + links[1] + " lookup main",
			"pref 13 " + way + " blackhole"}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, r := range rules {
		if err := n.middle.ip("rule add " + r); err != nil {
			return fmt.Errorf("drop what goes from %s to %s: %w", from, to, err)
		}
		n.dropped = append(n.dropped, r)
	}
	return nil
}

// heal ends all drops.
func (n *network) heal() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.dropped) == 0 {
		return nil
	}
	err := n.middle.ip("rule del " + strings.Join(n.dropped, "\nrule del "))
	n.dropped = nil
	return err
}

// lose randomly drops the given share of UDP packets between regions, from now on.
func (n *network) lose(share float64) error {
	err := n.middle.run("nft", fmt.Sprintf(`table ip planet {
	chain lost {
		type filter hook forward priority 0
		meta l4proto udp numgen random mod 1000000 <= %.0f drop
	}
}`, share*1e6-1), []string{"-f", "-"})
	if err != nil {
		return fmt.Errorf("lose packets, which takes nftables (scripts/setup nft): %w", err)
	}
	return nil
}

// close releases the namespaces. It removes the link at once, because a busy kernel may take minutes to destroy a
// namespace.
func (n *network) close() {
	if n == nil {
		return
	}
	_ = n.unlink() // on failure, the link disappears with the middle
	for _, s := range n.sites {
		s.space.close()
	}
	n.middle.close()
}

// namespace is a network namespace; nil is this process' own.
type namespace struct{ file *os.File }

func (n *namespace) close() {
	if n != nil {
		_ = n.file.Close()
	}
}

// ip runs commands of the program ip in the namespace, one per line. They can refer to the other namespaces as
// /proc/self/fd/3 and so on.
func (n *namespace) ip(commands string, others ...*namespace) error {
	return n.run("ip", commands+"\n", []string{"-batch", "-"}, others...)
}

// run runs a program in the namespace with something on its standard input.
func (n *namespace) run(program, input string, args []string, others ...*namespace) error {
	var said bytes.Buffer
	cmd := exec.Command(program, args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(input), &said, &said
	for _, o := range others {
		cmd.ExtraFiles = append(cmd.ExtraFiles, o.file)
	}
	if err := n.inside(cmd.Run); err != nil {
		return fmt.Errorf("%s: %w: %s", program, err, strings.TrimSpace(said.String()))
	}
	return nil
}
