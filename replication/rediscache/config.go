package rediscache

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/redis/go-redis/v9/maintnotifications"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
)

// Config sets up a Cache. Addrs, Deployment and CellOf must be given.
type Config struct {
	// Addrs lists the host:port of a standalone Redis, or of some cluster nodes. The client discovers the others.
	Addrs              []string
	Username, Password string
	TLS                *tls.Config // nil: none

	// Deployment separates the keys of deployments that share a cluster: 1 to 64 of A-Z, a-z, 0-9, '-', '_' and '.'.
	Deployment shortline.StoreID
	// Database tells apart two deployments with the same name, for example by an id created with the database. It has
	// the same form as Deployment. It is optional.
	Database shortline.StoreID
	// DatabaseOf, if set, is asked for the id when Database is empty. It is retried until it succeeds, and Redis is not
	// used until then.
	DatabaseOf func(context.Context) (shortline.StoreID, error)
	// Lineage is the number of the history that next reads; see SetLineage.
	Lineage uint64

	// CellOf returns a store's cell. If it returns false, the store bypasses Redis. CellOf and MinRev must be fast and
	// safe for concurrent use, and must not call the Cache.
	CellOf func(shortline.StoreID) (geo.Cell, bool)
	// MinRev returns a store's rev in the node's memory. Older values in Redis are ignored. If it returns false, memory
	// has no such store, and the store bypasses Redis. Memory must follow the database that next reads.
	//
	// If MinRev is nil, a change that never reaches Redis leaves answers stale for up to TTL.
	MinRev func(shortline.StoreID) (rev uint64, ok bool)

	// TTL is how long a value lives, with 10% jitter (default 1 hour).
	TTL time.Duration
	// These timeouts bound a read of Redis (default 80 ms), a write (250 ms), the checks at the start (5 s), and a read
	// of next (2 s).
	ReadTimeout, WriteTimeout, StartTimeout, NextTimeout time.Duration
	// Queue is how many fills and changes may wait to be written (default 4,096). More are dropped.
	Queue int
	// PoolSize limits the connections to one node (default 16).
	PoolSize int
	// After Failures consecutive failures (default 5), a node is skipped for Pause at a time (default 1 s).
	Failures int
	Pause    time.Duration

	// Patient lets New succeed while Redis is unreachable or the database is unknown. Run then retries every Pause.
	// Until it has checked Redis, all reads go to next.
	Patient bool

	Log        *slog.Logger
	Registerer prometheus.Registerer
}

func (c Config) withDefaults() Config {
	c.TTL = cmp.Or(c.TTL, time.Hour)
	c.ReadTimeout = cmp.Or(c.ReadTimeout, 80*time.Millisecond)
	c.WriteTimeout = cmp.Or(c.WriteTimeout, 250*time.Millisecond)
	c.StartTimeout = cmp.Or(c.StartTimeout, 5*time.Second)
	c.NextTimeout = cmp.Or(c.NextTimeout, 2*time.Second)
	c.Pause = cmp.Or(c.Pause, time.Second)
	c.Queue = cmp.Or(c.Queue, 4096)
	c.PoolSize = cmp.Or(c.PoolSize, 16)
	c.Failures = cmp.Or(c.Failures, 5)
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	return c
}

// Validate reports every fault at once.
func (c Config) Validate() error {
	var faults []error
	if len(c.Addrs) == 0 {
		faults = append(faults, errors.New("no address of a Redis node is given: name one or more as host:port"))
	}
	if _, err := shortline.ParseStoreID(string(c.Deployment)); err != nil {
		faults = append(faults,
			fmt.Errorf("the deployment %q cannot stand in a key: use 1 to 64 of A-Z, a-z, 0-9, '-', '_' and '.'",
				c.Deployment))
	}
	if _, err := shortline.ParseStoreID(string(c.Database)); err != nil && c.Database != "" {
		faults = append(faults,
			fmt.Errorf("the database id %q cannot stand in a value: use at most 64 of A-Z, a-z, 0-9, '-', '_' and '.'",
				c.Database))
	}
	if c.CellOf == nil {
		faults = append(faults, errors.New("CellOf is not set: without it no store has a key"))
	}
	for name, d := range map[string]time.Duration{
		"TTL": c.TTL, "ReadTimeout": c.ReadTimeout, "WriteTimeout": c.WriteTimeout,
		"StartTimeout": c.StartTimeout, "NextTimeout": c.NextTimeout, "Pause": c.Pause,
	} {
		if d < 0 || d > 0 && d < time.Millisecond {
			faults = append(faults, fmt.Errorf("%s is %v: give 1 ms or more, or 0 for the default", name, d))
		}
	}
	for name, n := range map[string]int{"Queue": c.Queue, "PoolSize": c.PoolSize, "Failures": c.Failures} {
		if n < 0 {
			faults = append(faults, fmt.Errorf("%s is %d: give 1 or more, or 0 for the default", name, n))
		}
	}
	return errors.Join(faults...)
}

// owner is part of every value. So two deployments with the same name but different databases reject each other's
// values.
func (c Config) owner() string { return string(c.Deployment) + "/" + string(c.Database) }

func (c Config) breaker() breakerConfig { return breakerConfig{failures: c.Failures, pause: c.Pause} }

// noMaintenance turns off maintenance notifications, which only commercial Redis offers.
var noMaintenance = &maintnotifications.Config{Mode: maintnotifications.ModeDisabled}
