package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/shortline/shortline/internal/launch"
	"github.com/shortline/shortline/regions"
)

// UpgradeConfig says which database Upgrade moves to which version. Dir and To are required.
type UpgradeConfig struct {
	// Dir, Data and Database are those of the agent's Config.
	Dir, Data, Database string
	// To is the new major version. Both versions must be in PATH or in the usual places.
	To int
	// Check only finds out whether the upgrade can be done. The agent may run meanwhile.
	Check bool
	// SQL is run in the upgraded database as the superuser, before anybody else can connect.
	SQL string
}

// upgrade is a run of Upgrade. Its agents do not run: each stands for a folder and the programs that fit it.
type upgrade struct {
	UpgradeConfig
	old, next *Agent
	was       controlData // of the old folder, before the upgrade
}

// Upgrade moves the data folder of a stopped primary to a newer major version of PostgreSQL, with pg_upgrade. It
// returns where the old folder is kept. The new one is built beside it, and takes its place only after it has been
// started once: until then a failure or a crash leaves the database as it was.
//
// Epoch, timeline, log positions and transaction numbers go on. To nodes and to the control plane it is a restart.
func Upgrade(ctx context.Context, cfg UpgradeConfig) (kept string, err error) {
	u, err := newUpgrade(cfg)
	if err != nil {
		return "", err
	}
	if !cfg.Check {
		unlock, err := u.old.lockFolder()
		if err != nil {
			return "", fmt.Errorf("the agent must be stopped first (systemctl stop shortline-db): %w", err)
		}
		defer unlock()
	}
	if err := u.admit(ctx); err != nil {
		return "", err
	}
	if err := u.build(ctx); err != nil || cfg.Check {
		return "", errors.Join(err, u.discard())
	}
	kept = retired(u.Data)
	return kept, u.old.swap(u.Data, u.next.cfg.Data, kept)
}

func newUpgrade(cfg UpgradeConfig) (u *upgrade, err error) {
	cfg.Data = cmp.Or(cfg.Data, filepath.Join(cfg.Dir, "data"))
	for _, dir := range []*string{&cfg.Dir, &cfg.Data} {
		if *dir, err = filepath.Abs(*dir); err != nil {
			return nil, err
		}
	}
	var known remembered
	text, err := os.ReadFile(filepath.Join(cfg.Dir, "agent.json"))
	if err == nil {
		err = json.Unmarshal(text, &known)
	}
	if err != nil {
		return nil, fmt.Errorf("%s is not the folder of a database agent (--db-dir): %w", cfg.Dir, err)
	}
	if from := launch.DataVersion(cfg.Data); from >= cfg.To {
		return nil, fmt.Errorf("%s is of PostgreSQL %d already: an upgrade goes to a newer version", cfg.Data, from)
	}
	m := new(memory) // without a file: only the agent writes that
	m.now.Store(&known)
	programs, err := launch.FindPostgres("")
	if err == nil {
		programs, err = programs.Of(cfg.To)
	}
	if err != nil {
		return nil, err
	}
	over := func(data string) *Agent {
		a := &Agent{tools: tools{programs}, metrics: newMetrics(nil)}
		// The port only names a socket in the agent's folder.
		a.cfg = Config{
			Region: known.Region, Dir: cfg.Dir, Data: data, Database: cfg.Database, Listen: ":50433", Bound: true,
		}
		a.cfg.defaults()
		a.memory.Store(m)
		return a
	}
	fresh := cfg.Data + ".new" // see recoverSwap
	if cfg.Check {
		fresh = cfg.Data + ".check"
	}
	return &upgrade{UpgradeConfig: cfg, old: over(cfg.Data), next: over(fresh)}, nil
}

// admit refuses a folder that must not be upgraded, or not now.
func (u *upgrade) admit(ctx context.Context) (err error) {
	if u.was, err = u.old.control(ctx); err != nil {
		return err
	}
	m := u.old.mem().get()
	need, free := folderBytes(u.Data)-folderBytes(filepath.Join(u.Data, "pg_wal"))+noRoom,
		FreeBytes(filepath.Dir(u.Data))
	switch {
	case u.old.isStandby() || m.Role != regions.RolePrimary:
		return fmt.Errorf("%s is a standby: upgrade the primary, and the standbys follow by themselves", m.Region)
	case !m.Confirmed || m.System != u.was.system:
		return fmt.Errorf("%s is not known to be the primary: run its agent until it takes writes", m.Region)
	case !u.Check && u.was.state != "shut down":
		return errors.New("PostgreSQL still runs, or was not shut down cleanly: start the agent and stop it again")
	case free >= 0 && free < need:
		return fmt.Errorf("the disk of %s needs room for a second copy: %d MiB, and %d are free",
			u.Data, need>>20, free>>20)
	}
	return nil
}

// build makes the new folder.
func (u *upgrade) build(ctx context.Context) error {
	if err := u.discard(); err != nil { // left by a run that was killed
		return err
	}
	if err := u.next.initdb(ctx, u.next.cfg.Data, u.was.segment, u.was.checksums); err != nil {
		return err
	}
	if err := u.pgUpgrade(ctx); err != nil {
		return err
	}
	if err := u.carrySettings(ctx); err != nil || u.Check {
		return err
	}
	if err := u.continueHistory(ctx); err != nil {
		return err
	}
	return u.try(ctx)
}

// discard removes the new folder. pg_upgrade leaves its server running when it is killed.
func (u *upgrade) discard() error {
	for _, pid := range descendants(0, u.next.cfg.Data) {
		_ = syscall.Kill(pid, syscall.SIGKILL)
	}
	u.next.endOrphans()
	return os.RemoveAll(u.next.cfg.Data)
}

// pgUpgrade copies the files. Links would be quicker, and would leave no old folder to go back to.
func (u *upgrade) pgUpgrade(ctx context.Context) error {
	t, fresh := u.next.tools, u.next.cfg.Data
	if err := t.folder(u.old.sockets()); err != nil {
		return err
	}
	cmd := t.Command("pg_upgrade", "--old-bindir", u.old.fitting().Bin, "--old-datadir", u.Data,
		"--new-bindir", t.Bin, "--new-datadir", fresh, "--username", superuser, "--socketdir", u.old.sockets())
	if u.Check {
		cmd.Args = append(cmd.Args, "--check")
	}
	cmd.Dir = fresh
	said, err := t.run(ctx, cmd, nil)
	if err == nil {
		// This script would remove the folder under the old name, which the new one is about to take.
		return os.RemoveAll(filepath.Join(fresh, "delete_old_cluster.sh"))
	}
	logs, kept := filepath.Join(fresh, "pg_upgrade_output.d"), u.Data+".upgrade-logs"
	if os.RemoveAll(kept) == nil && os.Rename(logs, kept) == nil {
		said = strings.ReplaceAll(said, logs, kept)
	}
	return fmt.Errorf("%w\n%s", err, strings.TrimSpace(said))
}

// notCarried are the files at the top of a data folder that belong to one server alone.
var notCarried = []string{"PG_VERSION", "postmaster.pid", "postmaster.opts", "backup_label.old", "backup_manifest"}

// carrySettings copies settings, access rules and certificates, and asks the new version whether it takes the settings.
func (u *upgrade) carrySettings(ctx context.Context) error {
	if err := u.carry(".", func(name string) bool { return !slices.Contains(notCarried, name) }); err != nil {
		return err
	}
	if _, err := u.next.byFile(ctx, "port"); err != nil {
		return fmt.Errorf("PostgreSQL %d refuses the settings; change them first: %w", u.To, err)
	}
	return nil
}

// carry copies the wanted files of a subfolder from the old data folder to the new.
func (u *upgrade) carry(dir string, wanted func(name string) bool) error {
	entries, err := os.ReadDir(filepath.Join(u.Data, dir))
	if err != nil {
		return err
	}
	for _, e := range entries {
		name := filepath.Join(dir, e.Name())
		if info, err := os.Stat(filepath.Join(u.Data, name)); err != nil || !info.Mode().IsRegular() ||
			!wanted(e.Name()) {
			continue
		}
		text, err := os.ReadFile(filepath.Join(u.Data, name))
		if err == nil {
			err = u.next.writeData(name, string(text))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkpointBytes is larger than the last WAL record of a clean shutdown. It is smaller than that record plus one write
// of a node.
const checkpointBytes = 192

// continueHistory puts the new folder on the timeline of the old, and names that as its ancestor. pg_upgrade starts
// over at timeline 1, and the control plane would promote no standby that is not on the timeline of its epoch.
func (u *upgrade) continueHistory(ctx context.Context) error {
	now, err := u.next.control(ctx)
	if err != nil {
		return err
	}
	// Without --force it refuses a folder whose log is still needed. It never moves the position back.
	first := segmentName(u.was.timeline, max(now.checkpoint, u.was.checkpoint)+regions.LSN(now.segment), now.segment)
	t := u.next.tools
	if _, err := t.run(ctx,
		t.Command("pg_resetwal", "--next-wal-file", first, "-D", u.next.cfg.Data), nil); err != nil {
		return err
	}
	if err := u.carry("pg_wal", func(name string) bool { return strings.HasSuffix(name, ".history") }); err != nil {
		return err
	}
	text, err := json.Marshal(ancestor{u.was.system, u.was.timeline, u.was.checkpoint + checkpointBytes})
	if err != nil {
		return err
	}
	return u.next.writeData(ancestorFile, string(text)+"\n")
}

// try starts the new server privately with the old settings, and collects planner statistics.
func (u *upgrade) try(ctx context.Context) error {
	a := u.next
	own, err := os.ReadFile(filepath.Join(a.cfg.Data, ownConf))
	if err != nil {
		return err
	}
	a.cfg.Settings = settingsIn(string(own))
	a.cfg.Settings["archive_mode"] = "off" // the archive belongs to the old server; the agent restores the setting
	if err := a.start(true); err != nil {
		return err
	}
	if err = a.ready(ctx); err == nil {
		err = a.asSuperuser(ctx, a.cfg.Database, "ANALYZE; "+u.SQL)
	}
	if err = errors.Join(err, a.stop(context.WithoutCancel(ctx), a.cfg.StopTimeout)); err != nil {
		return fmt.Errorf("try the upgraded database: %w", err)
	}
	a.tasks.Wait()
	return nil
}
