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
	deploymentFile = "deployment.id"   // of which database that is
)

// deployed is a store that knows which database it is.
type deployed interface {
	Deployment(ctx context.Context) (string, error)
}

// identify sets deployment to the id of the node's database as it says now, else as it said last; "" where neither is known.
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
		n.deployment.Store(&known) // whoever needs the database says what is the matter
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

// keepSnapshot saves the local snapshot now and then until ctx ends. A node that has started without its database, and never reached
// it before, learns first which one it is.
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
