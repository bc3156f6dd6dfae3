package agent

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/shortline/shortline/regions"
)

const (
	keepEvery  = 50 * time.Millisecond
	sweepEvery = 10 * time.Second
	minBackoff = 200 * time.Millisecond
	maxBackoff = 10 * time.Second
)

// Run runs the server until ctx ends. It then stops the server cleanly and returns nil. Any other end is an error. An
// error during startup leaves the server as it is.
func (a *Agent) Run(ctx context.Context) error {
	unlock, err := a.prepare(ctx)
	if err != nil {
		return fmt.Errorf("database agent of %s: %w", a.cfg.Region, err)
	}
	defer unlock()
	watch, stopWatching := context.WithCancel(context.WithoutCancel(ctx))
	defer a.tasks.Wait()
	defer stopWatching()
	if p := a.adopt(watch); p != nil {
		a.server.Store(p)
		a.cfg.Log.Info("server adopted", "pid", p.PID, "safe", p.safe)
	}
	if err := a.resume(ctx); err != nil {
		return fmt.Errorf("database agent of %s: %w", a.cfg.Region, err)
	}
	a.unlock()
	g, gctx := errgroup.WithContext(ctx)
	g.Go(func() error { return a.keep(gctx) })
	g.Go(func() error { return a.work(gctx) })
	g.Go(func() error { return a.tail(gctx) })
	g.Go(func() error { return a.doubt(gctx) })
	err = g.Wait()
	if lockErr := a.lock(context.WithoutCancel(ctx)); lockErr != nil { // held forever, so no command follows
		return lockErr
	}
	a.letGo()
	stopErr := a.stop(context.WithoutCancel(ctx), a.cfg.StopTimeout)
	a.cfg.Log.Info("server stopped", "err", stopErr)
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		err = nil
	}
	return errors.Join(err, stopErr)
}

// prepare creates the folders, locks out a second agent, and reads the saved state.
func (a *Agent) prepare(ctx context.Context) (unlock func(), err error) {
	if err := os.MkdirAll(a.cfg.Dir, 0o755); err != nil {
		return nil, err
	}
	for _, dir := range []*string{&a.cfg.Dir, &a.cfg.Data} {
		if *dir, err = filepath.Abs(*dir); err != nil {
			return nil, err
		}
	}
	release, err := a.lockFolder()
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			release()
		}
	}()
	if err := errors.Join(a.tools.folder(a.sockets()), a.tools.Reaches(a.cfg.Dir), a.writePassFile()); err != nil {
		return nil, err
	}
	m, err := openMemory(filepath.Join(a.cfg.Dir, "agent.json"), a.cfg.Region)
	if err != nil {
		return nil, err
	}
	a.memory.Store(m)
	if err := a.fillData(ctx); err != nil {
		return nil, err
	}
	return release, nil
}

// lockFolder takes the lock that an agent, or an upgrade, holds while it runs.
func (a *Agent) lockFolder() (unlock func(), err error) {
	lock, err := os.OpenFile(filepath.Join(a.cfg.Dir, "agent.lock"), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		_ = lock.Close()
		return nil, fmt.Errorf("the folder %s is another agent's, which is running: stop it, or name another folder",
			a.cfg.Dir)
	}
	return func() { _ = lock.Close() }, nil
}

// fillData handles an empty data folder as Config.Init says. It inspects a folder that is not empty.
func (a *Agent) fillData(ctx context.Context) error {
	a.recoverSwap()
	entries, err := os.ReadDir(a.cfg.Data)
	if err != nil && !os.IsNotExist(err) {
		return err
	}
	m := a.mem().get()
	if len(entries) == 0 {
		if m.Rejoin != nil {
			return nil
		}
		var other *neighbour // nil: no reachable peer has a database
		if a.cfg.Init.Primary || a.cfg.Init.From != "" {
			other = a.seek(ctx)
		}
		switch {
		case other.leads() && (m.System == "" || other.continues(m.System)):
			return a.copyFirst(other.id)
		case m.System != "":
			return fmt.Errorf("the data folder %s is empty, but the agent remembers a database: bring it back, "+
				"or remove %s to begin anew", a.cfg.Data, a.mem().path)
		case other != nil:
			return a.copyFirst(other.id)
		case a.cfg.Init.Primary:
			return a.create(ctx)
		case a.cfg.Init.From != "":
			return a.copyFirst(a.cfg.Init.From)
		}
		return fmt.Errorf("the data folder %s is empty: say whether it becomes a new primary or a copy of another "+
			"region's server", a.cfg.Data)
	}
	c, err := a.control(ctx)
	if err != nil && m.Rejoin == nil {
		return err
	}
	if err != nil {
		return nil // the rejoin repairs it
	}
	if m.System != "" && m.System != c.system && m.System != a.ownAncestor().System {
		return fmt.Errorf("the data folder %s belongs to the database system %s, and the agent's memory to %s: "+
			"bring the right folder, or remove %s", a.cfg.Data, c.system, m.System, a.mem().path)
	}
	if m.Role == "" {
		return a.learn(c.system)
	}
	return a.mem().update(func(r *remembered) { r.System = c.system })
}

// copyFirst schedules a copy of the primary into the empty data folder. peer is only a guess at the primary.
func (a *Agent) copyFirst(peer regions.ID) error {
	a.cfg.Log.Info("the data folder is empty and becomes a copy", "peer", peer)
	return a.mem().update(func(r *remembered) {
		r.Role, r.Upstream, r.Confirmed, r.Rejoin = regions.RoleStandby, "", false,
			&rejoin{Primary: peer, Copy: true, Saved: true}
	})
}

// learn adopts a server that no agent has run before.
func (a *Agent) learn(system string) error {
	auto, err := os.ReadFile(filepath.Join(a.cfg.Data, autoConf))
	if err != nil && !os.IsNotExist(err) {
		return err
	}
	names := ""
	for line := range strings.Lines(string(auto)) {
		if name, value, _ := strings.Cut(line, "="); strings.TrimSpace(name) == syncNames {
			names = strings.ReplaceAll(strings.Trim(strings.TrimSpace(value), "'"), "''", "'")
		}
	}
	sync, ok := parseSync(names)
	if !ok {
		return fmt.Errorf(
			"synchronous_standby_names is %q; this agent knows ANY 1 (…) of regions: set it so, or reset it", names)
	}
	return a.mem().update(func(r *remembered) {
		r.System, r.Role, r.Sync = system, regions.RolePrimary, sync
		if a.isStandby() {
			r.Role = regions.RoleStandby
		}
	})
}

// resume continues interrupted work, before commands are accepted.
func (a *Agent) resume(ctx context.Context) error {
	m := a.mem().get()
	p := a.server.Load()
	switch {
	case m.Rejoin != nil:
		return a.beginRejoin(*m.Rejoin)
	case p.running() && p.safe:
		return a.stop(ctx, a.cfg.StopTimeout) // a leftover; keep restarts it normally
	}
	return nil
}

// keep restarts the server whenever it exits, and confirms a primary that is alone.
func (a *Agent) keep(ctx context.Context) error {
	tick := time.NewTicker(keepEvery)
	defer tick.Stop()
	var confirmedAt time.Time
	var password renewal
	for {
		password.do(a)
		if a.job.Load() == nil && a.mem().get().Rejoin == nil && a.lock(ctx) == nil {
			if a.job.Load() == nil {
				if err := a.outgrown(ctx); err != nil {
					a.cfg.Log.Info("look why nothing is replayed", "err", err)
				}
				a.revive(ctx)
				if time.Since(confirmedAt) > 200*time.Millisecond {
					confirmedAt = time.Now()
					a.confirmAlone(ctx)
				}
				a.sweep(ctx)
			}
			a.unlock()
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
	}
}

// revive starts a stopped server, and restarts one that is due for a restart. The caller holds busy.
func (a *Agent) revive(ctx context.Context) {
	p := a.server.Load()
	if p.running() && p == a.outdated.Load() {
		a.cfg.Log.Info("the server is restarted", "pid", p.PID)
		if err := a.stop(ctx, a.cfg.StopTimeout); err != nil {
			a.trouble.set(err)
			return
		}
		a.restartAt = time.Now() // this was not a crash
	}
	if p.running() {
		if a.backoff > minBackoff && time.Since(p.began) > time.Minute {
			a.backoff = minBackoff
			a.trouble.set(nil)
		}
		return
	}
	if p != nil && a.restartAt.IsZero() {
		err := fmt.Errorf("the server ended by itself: %s", a.lastLog())
		a.cfg.Log.Warn("server ended", "pid", p.PID, "err", err)
		a.trouble.set(err)
		a.backoff = min(max(2*a.backoff, minBackoff), maxBackoff)
		a.restartAt = time.Now().Add(a.backoff - minBackoff)
	}
	if time.Now().Before(a.restartAt) {
		return
	}
	a.restartAt = time.Time{}
	if len(descendants(0, a.cfg.Data)) > 0 && p != nil {
		_ = a.kill(p) // a killed server's leftovers would block the new one
	}
	if err := a.startFenced(); err != nil {
		a.cfg.Log.Error("server does not start", "err", err)
		a.trouble.set(err)
		a.outdated.Store(nil)
		a.backoff = min(max(2*a.backoff, minBackoff), maxBackoff)
		a.restartAt = time.Now().Add(a.backoff)
	}
}

// startFenced starts the server; a primary has to be confirmed.
func (a *Agent) startFenced() error {
	fresh := a.fresh
	a.fresh = false
	if a.mem().get().Confirmed && !fresh {
		if err := a.mem().update(func(r *remembered) { r.Confirmed = false }); err != nil {
			return err
		}
	}
	return a.start(false)
}

// confirmAlone lets a restarted primary take writes if there is no control plane to confirm it. The caller holds busy.
func (a *Agent) confirmAlone(ctx context.Context) {
	m := a.mem().get()
	if !a.cfg.Alone || m.Confirmed || !a.server.Load().running() || a.isStandby() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	s, err := a.freshStatus(ctx)
	if err == nil && s.Role != regions.RolePrimary {
		return // not yet
	}
	if err == nil {
		err = a.confirm(ctx)
	}
	a.cfg.Log.Info("primary confirmed", "epoch", s.Epoch, "err", err)
}

// sweep maintains the peers' slots periodically. The caller holds busy.
func (a *Agent) sweep(ctx context.Context) {
	if time.Since(a.sweptAt) < sweepEvery || !a.server.Load().running() ||
		len(a.cfg.Peers) == 0 && len(a.mem().get().Slots) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if a.probe(ctx) != nil {
		return
	}
	a.sweptAt = time.Now()
	if err := a.sweepSlots(ctx); err != nil {
		a.cfg.Log.Debug("look after the slots", "err", err)
	}
}

// tailMax is the size at which the server's log is truncated.
const tailMax = 32 << 20

// tail forwards the lines of the server's log, also for an adopted server, and keeps the file small.
func (a *Agent) tail(ctx context.Context) error {
	offset := a.logSize()
	lines := &lineWriter{line: a.cfg.Output}
	tick := time.NewTicker(200 * time.Millisecond)
	defer tick.Stop()
	for {
		offset = a.tailOnce(offset, lines)
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
	}
}

func (a *Agent) tailOnce(offset int64, lines *lineWriter) int64 {
	f, err := os.OpenFile(a.logPath(), os.O_RDWR, 0)
	if err != nil {
		return offset
	}
	defer func() { _ = f.Close() }()
	buf := make([]byte, 64<<10)
	for {
		n, err := f.ReadAt(buf, offset)
		_, _ = lines.Write(buf[:n])
		offset += int64(n)
		if err != nil || n == 0 {
			break
		}
	}
	if offset > tailMax && f.Truncate(0) == nil { // the server appends, so it continues at offset 0
		return 0
	}
	return offset
}
