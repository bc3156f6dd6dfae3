package agent

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/shortline/shortline/regions"
)

// Rebuild implements regions.Rebuilder.
func (a *Agent) Rebuild(
	ctx context.Context, o regions.Order, primary regions.ID,
) (s regions.DatabaseStatus, err error) {
	began := time.Now()
	if err = a.lock(ctx); err != nil {
		return s, fmt.Errorf("rebuild: %w", err)
	}
	defer a.unlock()
	err = a.rebuild(ctx, o, primary)
	a.metrics.command("rebuild", time.Since(began), err)
	a.cfg.Log.Info("command", "command", "rebuild", "order", o, "primary", primary,
		"took", time.Since(began), "err", err)
	if err != nil {
		return s, fmt.Errorf("rebuild: %w", err)
	}
	return a.freshStatus(ctx)
}

func (a *Agent) rebuild(ctx context.Context, o regions.Order, primary regions.ID) error {
	if err := a.admitBehind(primary, o); err != nil {
		return err
	}
	if j := a.job.Load(); j != nil {
		if now := a.mem().get().Rejoin; now != nil && (now.Copy || now.Rewound) && now.Primary == primary {
			return nil // already in progress
		}
		if err := j.end(ctx); err != nil {
			return err
		}
	}
	u, err := a.look(ctx, primary)
	if err != nil {
		return err
	}
	if err := a.suits(u, primary, o.Epoch); err != nil {
		return err
	}
	a.trouble.set(nil)
	return a.beginRejoin(rejoin{Primary: primary, Epoch: o.Epoch, Copy: true})
}

// makeRoom removes the data folder before the copy, if the disk cannot hold both and the primary has all of its data. A
// folder of another major version always stays.
func (a *Agent) makeRoom(u upstream) error {
	free := FreeBytes(filepath.Dir(a.cfg.Data))
	if !a.mem().get().Rejoin.Spare || a.otherMajor(u) || free < 0 || folderBytes(a.cfg.Data) < free-noRoom {
		return nil
	}
	a.cfg.Log.Info("the disk has no room for two copies: the old one is removed first, for the primary has all of it",
		"data", a.cfg.Data, "free", free)
	if err := a.note(func(r *rejoin) { r.Rewinding = true }); err != nil { // the folder is unusable from here on
		return err
	}
	return os.RemoveAll(a.cfg.Data)
}

// folderBytes returns the total size of the files that it can see in a folder.
func folderBytes(dir string) (sum int64) {
	_ = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err != nil {
			return nil // the server removes files meanwhile
		}
		if info, err := d.Info(); err == nil && info.Mode().IsRegular() {
			sum += info.Size()
		}
		return nil
	})
	return sum
}
