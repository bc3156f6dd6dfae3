package node

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/shortline/shortline/replication"
	"github.com/shortline/shortline/replication/postgres"
	"github.com/shortline/shortline/replication/sqlite"
)

func (c *Config) validateStore(f *faults) {
	f.when(c.Data == "", "--data is empty; name a folder")
	f.when(c.Postgres == "" && (c.PostgresReplica != "" || c.PostgresOwner != ""),
		"--postgres-replica and --postgres-owner need --postgres, the DSN of the primary")
	f.when(c.PostgresConns < 1 || c.PostgresConns > 1000,
		"--postgres-conns %d is not between 1 and 1000", c.PostgresConns)
	f.when(c.CommitsInFlight < 1 || c.CommitsInFlight > 64,
		"--commits-in-flight %d is not between 1 and 64", c.CommitsInFlight)
}

// firstPatience is how long a node in a multi-region deployment waits for a database that it has never reached. Then it
// starts without the database, and the other regions answer its reads.
const firstPatience = 3 * time.Second

// openPatiently calls open. With several regions it retries for a minute, because a standby is empty until the
// primary's node has created the schema. It logs each new error at once, since other errors may be permanent.
func (n *Node) openPatiently(ctx context.Context) (store replication.Store, inFlight int, err error) {
	if n.cfg.Postgres != "" && sqlite.Holds(n.cfg.Data) {
		n.log.Warn("the data folder has a database of its own, with its stores and keys, which --postgres "+
			"does not use; to copy it into PostgreSQL stop the node and run: shortline migrate", "data", n.cfg.Data)
	}
	said := map[string]bool{}
	for began := time.Now(); ; {
		several := n.control.plane != nil
		store, inFlight, err = n.open(ctx, n.cfg.seenBefore() || several && time.Since(began) > firstPatience)
		if err == nil || !several || time.Since(began) > time.Minute || ctx.Err() != nil {
			return store, inFlight, err
		}
		level := slog.LevelWarn
		if said[err.Error()] {
			level = slog.LevelDebug
		}
		said[err.Error()] = true
		n.log.Log(ctx, level, "the database is not ready for this node yet", "err", err)
		sleep(ctx, 250*time.Millisecond)
	}
}

// open opens the database. If patient is set, it succeeds even while the database is down. inFlight is how many commits
// the database takes at once.
func (n *Node) open(ctx context.Context, patient bool) (store replication.Store, inFlight int, err error) {
	c := n.cfg
	if c.Postgres == "" {
		store, err := sqlite.Open(ctx, sqlite.Config{Dir: c.Data, Log: n.log})
		return store, 1, err
	}
	if err := os.MkdirAll(c.Data, 0o700); err != nil {
		return nil, 0, fmt.Errorf("make the data folder: %w; name another with --data", err)
	}
	pg, err := postgres.Open(ctx, postgres.Config{
		Write: c.Postgres, Read: c.PostgresReplica, Owner: c.PostgresOwner, WriteConns: c.PostgresConns,
		ReadConns: c.PostgresConns, Gate: n.control.gate, Quorum: n.control.quorum,
		Begun: func() bool { return n.control.plane != nil && n.control.plane.state() != nil },
		Roams: n.control.ownDatabase, Patient: patient, Log: n.log})
	if err != nil {
		return nil, 0, err
	}
	return pg, min(c.CommitsInFlight, c.PostgresConns), nil
}

// seenBefore reports whether the node has ever reached its database. A single-region node may start without the
// database only then, because the first start must verify the setup.
func (c *Config) seenBefore() bool {
	_, err := os.Stat(filepath.Join(c.Data, deploymentFile))
	return err == nil
}
