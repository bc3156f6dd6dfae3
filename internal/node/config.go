package node

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"time"

	"github.com/shortline/shortline/edge"
	"github.com/shortline/shortline/regions"
	"github.com/shortline/shortline/regions/dnsserver"
	"github.com/shortline/shortline/regions/failover"
)

// Config holds a node's settings. Its fields are named after the flags of "shortline serve", and the help explains
// them. The caller must supply the flags' defaults. Errors name those flags.
type Config struct {
	Edge                     edge.Config // Validate completes it
	Listen, AdminListen      string
	PublicTLS                PublicTLS
	PublicAdmin              bool
	FeedRetention            time.Duration
	Log                      Log
	AuditLog, OTLPEndpoint   string
	OTLPSample               float64
	Demo, DemoPast, Simulate bool
	SimulateRate             float64

	// Stores, queues and keys are in PostgreSQL if its DSN is set, and otherwise in a file in Data.
	Data                                     string
	Postgres, PostgresReplica, PostgresOwner string // DSNs
	PostgresConns, CommitsInFlight           int
	LocalSnapshot                            bool
	Redis                                    Redis

	// How nodes of one deployment find each other and work together.
	Deployment, NodeName, ClusterListen          string
	ClusterKeys, ForwardTo                       []string
	Identity                                     Identity
	GossipListen, GossipAdvertise, GossipKeyFile string
	GossipKeys, Join                             []string

	// Map is the PMTiles file of the street map, or "" for none.
	Map string

	// How clients are routed to the nearest region.
	RegionPoint, GeoIP        string
	Capacity, SteerMargin     float64 // requests a second, kilometres
	TrustProxies, PublicAddrs []string
	DNS                       dnsserver.Config

	// How several regions agree on which of them takes writes.
	ControlListen, Practice            string
	ControlVoters, DBAgents, Places    map[string]string
	LeaseTTL, LeaseEvery, DegradeAfter time.Duration
	Async, Witness                     bool

	// Stderr gets the log.
	Stderr io.Writer
	// AdminKey shows the first admin key of a deployment. No later call reveals the key again.
	AdminKey func(secret string) error
	// Ready is called once the node answers at the URL. A witness passes its address instead.
	Ready func(url string) error
	// Controller replaces the controller's dependencies, so that tests can freeze it at its steps. It is nil in
	// production.
	Controller func(failover.Deps) failover.Deps
}

// Validate reports all faults in one line, before anything starts. It also completes Edge, so call it before New.
func (c *Config) Validate() error {
	c.Edge.NoPublicAdmin = !c.PublicAdmin
	var f faults
	if c.Witness { // a witness has no clients and no gossip, even if it shares settings with nodes
		c.Edge.Steer = edge.SteerConfig{}
	} else {
		c.completePlace(&f)
		f = append(f, CheckMap(c.Map))
	}
	f = append(f, c.Edge.Validate())
	for _, addr := range []struct{ flag, value string }{
		{"listen", c.Listen}, {"admin-listen", c.AdminListen}, {"http-listen", c.PublicTLS.HTTP},
	} {
		f.when(!isAddress(addr.value) && (addr.value != "" || addr.flag != "http-listen"),
			"--%s %q is not an address such as 127.0.0.1:8080 or :8080", addr.flag, addr.value)
	}
	c.PublicTLS.validate(&f)
	c.validateStore(&f)
	c.validateCluster(&f)
	c.validateRegions(&f)
	c.validateTracing(&f)
	secret := len(c.GossipKeys) > 0 || c.GossipKeyFile != "" || len(c.ClusterKeys) > 0
	f = append(f, c.Identity.refuseOpen("gossip-listen", c.GossipListen, secret,
		"anybody who reaches it could take part: give --cluster-key or --gossip-key"))
	f.when(len(c.Redis.Addrs) > 0 && c.Postgres == "" && !c.Witness, "--redis needs --postgres: a node with the "+
		"embedded store is the only one of its data, and has all details on its own disk; leave --redis out")
	f.when(c.Edge.DetailsBytes < 32<<20, "--details-cache %v is less than 32MiB", Size(c.Edge.DetailsBytes))
	f.when(c.FeedRetention < time.Hour, "--feed-retention %v is less than 1h", c.FeedRetention)
	f.when(!(c.SimulateRate > 0 && c.SimulateRate <= 100_000),
		"--simulate-rate %v is not between 0 and 100000", c.SimulateRate)
	if err := errors.Join(append(f, c.Log.Validate())...); err != nil {
		return errors.New(strings.ReplaceAll(err.Error(), "\n", "; "))
	}
	return nil
}

// faults collects errors in the settings. Nil entries are ignored.
type faults []error

// when adds a fault if bad is true.
func (f *faults) when(bad bool, format string, args ...any) {
	if bad {
		*f = append(*f, fmt.Errorf(format, args...))
	}
}

func isAddress(s string) bool {
	_, _, err := net.SplitHostPort(s)
	return err == nil
}

func (c *Config) region() regions.ID { return regions.ID(c.Edge.Region) }

// name returns this node's name. It is unique in the deployment and stable across restarts.
func (c *Config) name() string {
	if c.NodeName != "" {
		return c.NodeName
	}
	host, port, _ := net.SplitHostPort(cmp.Or(c.ClusterListen, c.ControlListen))
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
		if name, err := os.Hostname(); err == nil {
			host = name
		}
	}
	if port == "" { // a single node
		return c.Edge.Region + "/" + host
	}
	return c.Edge.Region + "/" + net.JoinHostPort(host, port)
}

// Size is a number of bytes with the units KiB, MiB and GiB.
type Size int

// String uses the largest unit that divides the size.
func (b Size) String() string {
	for _, u := range byteUnits {
		if b >= u.size && b%u.size == 0 {
			return fmt.Sprintf("%d%s", b/u.size, u.name)
		}
	}
	return fmt.Sprintf("%d", int(b))
}

// Set reads a number with a unit; part of flag.Value.
func (b *Size) Set(text string) error {
	number, unit := text, Size(1)
	for _, u := range byteUnits {
		if rest, ok := strings.CutSuffix(text, u.name); ok {
			number, unit = rest, u.size
			break
		}
	}
	var n int
	if _, err := fmt.Sscanf(number+"\n", "%d\n", &n); err != nil || n < 0 || n > 1<<40/int(unit) {
		return errors.New("must be a number of bytes such as 256MiB or 1GiB")
	}
	*b = Size(n) * unit
	return nil
}

// Type names the kind of value in the help; part of flag.Value.
func (*Size) Type() string { return "size" }

var byteUnits = []struct {
	name string
	size Size
}{{"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}}

// CheckMap tells what is wrong with the file of --map, if one is named.
func CheckMap(name string) error {
	if name == "" {
		return nil
	}
	streets, err := edge.OpenStreets(name)
	if err != nil {
		return fmt.Errorf("--map: %w", err)
	}
	return streets.Close()
}
