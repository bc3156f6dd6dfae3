package control

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/shortline/shortline/internal/peer"
	"github.com/shortline/shortline/internal/pki"
	"github.com/shortline/shortline/regions"
)

// Config says which node of which cluster this is.
type Config struct {
	// Cluster is the deployment's name. Data and nodes of other deployments are refused.
	Cluster string
	Region  regions.ID
	Node    string // the node's name, for logs and the lease
	// Voters has the address of each region's control port. Every voter lists the same regions.
	Voters map[regions.ID]string
	// Voter says that this node is its region's voter. The others follow.
	Voter bool
	// Dir is the folder for the control state. It is created if it is missing.
	Dir string
	// ClusterKeys are the secrets that all nodes have.
	ClusterKeys peer.Keys
	// Identity, if set, enables mutual TLS on every connection. Peers without a certificate are refused. A voter's
	// certificate must name its region.
	Identity *pki.Identity

	// Heartbeat is how long a voter waits without a leader before it asks for votes (1 s). Election is how long it asks
	// (1 s). LeaderLease is how long a leader continues without a majority (0.5 s). With shorter times, normal
	// distances and busy machines look like failures.
	Heartbeat, Election, LeaderLease time.Duration
	// SnapshotEvery is how many entries of the log a snapshot covers (4096).
	SnapshotEvery uint64

	Clock      func() time.Duration  // nil: Boottime
	Log        *slog.Logger          // nil: none
	Registerer prometheus.Registerer // nil: none
}

func (c Config) withDefaults() Config {
	c.Heartbeat = cmp.Or(c.Heartbeat, time.Second)
	c.Election = cmp.Or(c.Election, c.Heartbeat)
	c.LeaderLease = cmp.Or(c.LeaderLease, c.Heartbeat/2)
	c.SnapshotEvery = cmp.Or(c.SnapshotEvery, 4096)
	if c.Clock == nil {
		c.Clock = Boottime
	}
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	c.Registerer = cmp.Or[prometheus.Registerer](c.Registerer, prometheus.NewRegistry())
	return c
}

// Validate reports every fault.
func (c Config) Validate() error {
	var faults []error
	if c.Cluster == "" || c.Node == "" || c.Dir == "" {
		faults = append(faults, errors.New("control needs the names of the cluster and of the node, and a folder"))
	}
	if _, err := regions.ParseID(string(c.Region)); err != nil {
		faults = append(faults, err)
	}
	if err := c.ClusterKeys.Check(); err != nil {
		faults = append(faults, err)
	}
	if len(c.Voters) == 0 {
		faults = append(faults, errors.New("control needs the addresses of the voters"))
	}
	if _, ok := c.Voters[c.Region]; c.Voter && !ok {
		faults = append(faults,
			fmt.Errorf("this node is to be the voter of %s, and none of the voters is of that region", c.Region))
	}
	for _, id := range sorted(c.Voters) {
		if _, err := regions.ParseID(string(id)); err != nil {
			faults = append(faults, err)
		}
		if _, _, err := net.SplitHostPort(c.Voters[id]); err != nil {
			faults = append(faults,
				fmt.Errorf("the voter %s has the address %q, which is not one such as 10.0.0.5:8083", id, c.Voters[id]))
		}
	}
	return errors.Join(faults...)
}

// sorted returns a map's regions in order, so that iteration is deterministic.
func sorted[V any](m map[regions.ID]V) []regions.ID {
	ids := make([]regions.ID, 0, len(m))
	for id := range m {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return ids
}
