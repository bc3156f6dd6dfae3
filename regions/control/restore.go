package control

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"

	"github.com/shortline/shortline/internal/durable"
	"github.com/shortline/shortline/regions"
)

// Backup returns the last state that a node saved in its folder, in the format that Restore reads. The node may be
// running or stopped. If it is running, the backup is at most a second behind the agreed state.
func Backup(dir string) ([]byte, View, error) {
	text, err := os.ReadFile(filepath.Join(dir, stateFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, View{}, fmt.Errorf("%s has no control state: no node that knows of any kept it there", dir)
	}
	if err != nil {
		return nil, View{}, fmt.Errorf("read the control state: %w", err)
	}
	k, err := readKept(bytes.NewReader(text))
	return text, View{State: k.State, Index: k.Index, Incarnation: k.Incarnation}, err
}

// RestoreConfig says how a control plane continues after it has permanently lost its majority.
type RestoreConfig struct {
	// Cluster is the deployment that the state must belong to. "" accepts any.
	Cluster string
	// Dir is the control folder of the voter that continues, and Region is its region. Its node must be stopped.
	Dir    string
	Region regions.ID
	// From is a backup file. "" means the folder's own state, including uncommitted entries.
	From string
	// Primary is the region to make primary. "" keeps the previous one. Epoch is a minimum for the new epoch.
	Primary regions.ID
	Epoch   uint64
	// Database says that the primary's database was restored from a backup as well: see regions.Restore.
	Database bool
	By, Why  string
	Now      time.Time
}

// Restore makes a folder's voter the only one, with the previous state in a new epoch. It moves the folder's old
// contents into a subfolder, and returns its path.
//
// The other voters' nodes must be stopped. Their control folders must be emptied before they restart, and they then
// join as new voters. Nodes and voters that still have the old state are refused.
func Restore(cfg RestoreConfig) (before, after View, aside string, err error) {
	log := raftLog(Config{}.withDefaults().Log)
	base, term, err := cfg.base(log)
	if err != nil {
		return before, after, "", err
	}
	before = View{State: base.State, Index: base.Index, Incarnation: base.Incarnation}
	cfg.Cluster = cmp.Or(cfg.Cluster, base.Cluster)
	switch {
	case base.State.ClusterID == "":
		return before, after, "", errors.New("there is no control state to go on from; name a backup")
	case base.Cluster != cfg.Cluster:
		return before, after, "", fmt.Errorf("the control state is that of the cluster %q, not of %q",
			base.Cluster, cfg.Cluster)
	}
	if _, ok := base.State.Regions[cfg.Region]; !ok {
		return before, after, "", fmt.Errorf("the control state knows of no region %s", cfg.Region)
	}
	next, why := regions.Apply(base.State,
		regions.Command{At: cfg.Now, By: cfg.By, Why: cfg.Why,
			Restore: &regions.Restore{Primary: cfg.Primary, Epoch: cfg.Epoch, Database: cfg.Database}})
	if why != nil {
		return before, after, "", why
	}
	base.Format, base.State, base.Incarnation = keptFormat, next, max(base.Incarnation, 1)+1
	base.Index++
	after = View{State: next, Index: base.Index, Incarnation: base.Incarnation}
	if aside, err = setAside(cfg.Dir, cfg.Now); err != nil {
		return before, after, aside, err
	}
	return before, after, aside, cfg.write(base, term+1, log)
}

// base finds the newest state to continue from. It also returns a term at least as high as any that the voter has seen.
func (cfg RestoreConfig) base(log hclogger) (kept, uint64, error) {
	c := raft.DefaultConfig()
	c.Logger = log
	var own kept
	var term uint64
	var whose voterState
	if _, err := readJSON(filepath.Join(cfg.Dir, voterFile), &whose); err != nil {
		return own, 0, fmt.Errorf("read whose voter this is: %w", err)
	}
	if _, err := os.Stat(filepath.Join(cfg.Dir, raftFile)); err == nil {
		store, snaps, err := openStores(cfg.Dir, c)
		if err != nil {
			return own, 0, err
		}
		defer func() { _ = store.Close() }()
		if own, term, err = replay(store, store, snaps, whose.Cluster); err != nil {
			return own, 0, err
		}
	}
	if cfg.From != "" {
		text, err := os.ReadFile(cfg.From)
		if err != nil {
			return own, 0, fmt.Errorf("read the backup: %w", err)
		}
		from, err := readKept(bytes.NewReader(text))
		from.Incarnation = max(from.Incarnation, own.Incarnation)
		from.Index = max(from.Index, own.Index)
		return from, term, err
	}
	text, known, err := Backup(cfg.Dir)
	if err == nil && known.newer(View{Index: own.Index + 1, Incarnation: own.Incarnation}) {
		own, err = readKept(bytes.NewReader(text))
		return own, term, err
	}
	return own, term, nil // there may be a log even without a state file
}

// replay reads a voter's snapshot and its whole log, as if all entries were committed.
func replay(
	logs raft.LogStore, stable raft.StableStore, snaps raft.SnapshotStore, cluster string,
) (kept, uint64, error) {
	l := &ledger{clock: Boottime, renewed: map[string]time.Duration{}, changed: func(kept, bool) {}}
	l.kept.Cluster = cluster
	var index, term uint64
	list, err := snaps.List()
	if err != nil {
		return kept{}, 0, fmt.Errorf("list the control snapshots: %w", err)
	}
	if len(list) > 0 {
		meta, r, err := snaps.Open(list[0].ID)
		if err != nil {
			return kept{}, 0, fmt.Errorf("open a control snapshot: %w", err)
		}
		if err := l.Restore(r); err != nil {
			return kept{}, 0, err
		}
		index, term = meta.Index, meta.Term
	}
	last, err := logs.LastIndex()
	if err != nil {
		return kept{}, 0, fmt.Errorf("read the control log: %w", err)
	}
	for i := index + 1; i <= last; i++ {
		var entry raft.Log
		if err := logs.GetLog(i, &entry); err != nil {
			return kept{}, 0, fmt.Errorf("read the control log at %d: %w", i, err)
		}
		term = max(term, entry.Term)
		_ = l.Apply(&entry) // what was refused then is refused now
	}
	if t, err := stable.GetUint64([]byte("CurrentTerm")); err == nil {
		term = max(term, t)
	}
	k := l.get()
	k.Index = max(k.Index, last, index)
	return k, term, nil
}

// setAside moves a control folder's contents into a new subfolder.
func setAside(dir string, now time.Time) (string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("read the control folder: %w", err)
	}
	aside := filepath.Join(dir, "before-restore-"+now.UTC().Format("20060102-150405"))
	if err := os.MkdirAll(aside, 0o700); err != nil {
		return "", fmt.Errorf("make a folder for what was there: %w", err)
	}
	for _, e := range entries {
		switch e.Name() {
		case stateFile, voterFile, raftFile, snapshotsDir:
			if err := os.Rename(filepath.Join(dir, e.Name()), filepath.Join(aside, e.Name())); err != nil {
				return aside, fmt.Errorf("set aside what was there: %w", err)
			}
		}
	}
	return aside, durable.SyncFolder(dir)
}

// write sets up the folder for the only voter. It writes voterFile last, because nothing else counts without it.
func (cfg RestoreConfig) write(k kept, term uint64, log hclogger) error {
	c := raft.DefaultConfig()
	c.Logger = log
	store, snaps, err := openStores(cfg.Dir, c)
	if err != nil {
		return err
	}
	defer func() { _ = store.Close() }()
	if err := store.SetUint64([]byte("CurrentTerm"), term); err != nil {
		return fmt.Errorf("write the term: %w", err)
	}
	_, nowhere := raft.NewInmemTransport("")
	sole := raft.Configuration{
		Servers: []raft.Server{
			{ID: raft.ServerID(cfg.Region), Address: raft.ServerAddress(cfg.Region), Suffrage: raft.Voter},
		},
	}
	sink, err := snaps.Create(raft.SnapshotVersionMax, k.Index, term, sole, 1, nowhere)
	if err != nil {
		return fmt.Errorf("write the control state: %w", err)
	}
	if err := snapshot(k).Persist(sink); err != nil {
		return fmt.Errorf("write the control state: %w", err)
	}
	return errors.Join(writeJSON(filepath.Join(cfg.Dir, stateFile), k),
		writeJSON(filepath.Join(cfg.Dir, voterFile), voterState{Cluster: cfg.Cluster, Region: cfg.Region}))
}
