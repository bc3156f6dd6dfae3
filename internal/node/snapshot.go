package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/shortline/shortline/internal/durable"
	"github.com/shortline/shortline/replication"
)

// Files in the data folder of a node whose stores are in PostgreSQL.
const (
	snapshotFile   = "stores.snapshot" // all rows and keys, to start from while the database is down
	deploymentFile = "deployment.id"   // the id of the database that the snapshot came from
)

// deployed is a store that knows its database's id.
type deployed interface {
	Deployment(ctx context.Context) (string, error)
}

// identify sets n.deployment to the id of the node's database. If the database does not answer, it uses the saved id,
// or "" if there is none.
func (n *Node) identify(ctx context.Context) error {
	n.deployment.Store(new(""))
	store, ok := n.store.(deployed)
	if !ok {
		return nil
	}
	path := filepath.Join(n.cfg.Data, deploymentFile)
	kept, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("which database this is: %w", err)
	}
	known := strings.TrimSpace(string(kept))
	id, err := store.Deployment(ctx)
	if err != nil {
		n.deployment.Store(&known) // the parts that need the database report the error
		return nil
	}
	if id != known {
		if known != "" {
			n.log.Warn("this is another database than the data folder was used with before; "+
				"its local snapshot is not used", "before", known, "now", id)
		}
		if err := durable.WriteFile(path, []byte(id+"\n")); err != nil {
			return fmt.Errorf("note which database this is: %w", err)
		}
	}
	n.deployment.Store(&id)
	return nil
}

// fallback is the local snapshot to start from while the database is down.
func (n *Node) fallback() replication.Fallback {
	id := *n.deployment.Load()
	if !n.cfg.LocalSnapshot || id == "" {
		return nil
	}
	return replication.FileFallback(filepath.Join(n.cfg.Data, snapshotFile), id)
}

// keepSnapshot saves the local snapshot periodically until ctx ends. A node that has never reached its database first
// waits for the database's id.
func (n *Node) keepSnapshot(ctx context.Context) error {
	for *n.deployment.Load() == "" {
		if !sleep(ctx, time.Second) {
			return nil
		}
		if err := n.identify(ctx); err != nil {
			return err
		}
	}
	if !n.cfg.LocalSnapshot {
		return nil
	}
	return replication.NewSnapshotKeeper(n.store, replication.SnapshotKeeperConfig{
		Path: filepath.Join(n.cfg.Data, snapshotFile),
		Save: replication.SaveConfig{Deployment: *n.deployment.Load(), Lineage: n.control.lineage,
			AsOf: func() (at time.Time) {
				if a := n.feed.Applied(); a != nil {
					at = a.At
				}
				return at
			}},
		Log: n.log, Registerer: n.registry}).Run(ctx)
}
