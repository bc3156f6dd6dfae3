package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/shortline/shortline/regions"
)

func (a *Agent) mem() *memory { return a.memory.Load() }

// command carries out what an order asks for, and returns the status after it.
func (a *Agent) command(
	ctx context.Context, name string, o regions.Order, do func(context.Context) error,
) (s regions.DatabaseStatus, err error) {
	err = a.carryOut(ctx, name, o, func(ctx context.Context) error {
		if err := do(ctx); err != nil {
			return err
		}
		s, err = a.freshStatus(ctx)
		s.Order = o // it may not be on disk yet
		return err
	})
	return s, err
}

// carryOut runs a command while it holds busy. It refuses if a newer order was seen or a rejoin is running.
func (a *Agent) carryOut(
	ctx context.Context, name string, o regions.Order, do func(context.Context) error,
) (err error) {
	began := time.Now()
	if err = a.lock(ctx); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	defer a.unlock()
	kept, err := a.mem().admitAhead(o)
	if err == nil && a.mem().get().Rejoin != nil {
		err = regions.ErrRejoining
	}
	if err == nil {
		err = do(ctx)
	}
	err = errors.Join(err, kept())
	a.metrics.command(name, time.Since(began), err)
	if err != nil {
		a.cfg.Log.Warn("command", "command", name, "order", o, "took", time.Since(began), "err", err)
		return fmt.Errorf("%s: %w", name, err)
	}
	a.cfg.Log.Info("command", "command", name, "order", o, "took", time.Since(began))
	return nil
}

// recovering tells whether the server is a standby. It skips the query for a known primary, which cannot become a
// standby without a restart.
func (a *Agent) recovering(ctx context.Context) (standby bool, err error) {
	if server := a.server.Load(); server.running() && server == a.leads.Load() {
		return false, nil
	}
	err = a.ask(ctx, "SELECT pg_is_in_recovery()", nil, &standby)
	return standby, err
}

// Detach implements regions.Database.
func (a *Agent) Detach(ctx context.Context, o regions.Order) (regions.DatabaseStatus, error) {
	return a.command(ctx, "detach", o, func(ctx context.Context) error {
		standby, err := a.recovering(ctx)
		if err != nil {
			return err
		}
		if !standby {
			return fmt.Errorf("it is a primary and receives from nobody: %w", regions.ErrWrongRole)
		}
		return a.detach(ctx)
	})
}

// receives is the SQL condition that a standby receives WAL. A waiting receiver does not count. After its upstream has
// ended the timeline, a receiver waits to be told what to request next. Without an upstream it waits forever.
const receives = "EXISTS (SELECT FROM pg_stat_wal_receiver WHERE status IS DISTINCT FROM 'waiting')"

// detach stops a standby from receiving WAL. When it returns, the position is final, even after a restart.
func (a *Agent) detach(ctx context.Context) error {
	a.attached = attachment{}
	if a.mem().get().Upstream != "" {
		if err := a.mem().update(func(r *remembered) { r.Upstream = "" }); err != nil {
			return err
		}
	}
	conn, err := a.connect(ctx)
	if err != nil {
		return err
	}
	defer conn.done()
	var receiving, set bool
	look := func(ctx context.Context) error {
		return conn.QueryRow(ctx, "SELECT "+receives+", current_setting('primary_conninfo') <> ''").
			Scan(&receiving, &set)
	}
	if err := look(ctx); err != nil {
		return err
	}
	// This session may see the empty setting while the process that starts receivers still has the old one. That
	// process ends its receiver when it reads the new setting. So a receiver that disappears is proof. If there was no
	// receiver, check several times to give the process time.
	looks, seen := 5, 0
	if receiving {
		looks = 1
	}
	if _, err := a.change(ctx, conn, []setting{{conninfo, ""}}); err != nil {
		return err
	}
	err = poll(ctx, "nothing is received any more", 2*time.Millisecond, func(ctx context.Context) (bool, error) {
		if err := look(ctx); err != nil {
			return false, err
		}
		if receiving || set {
			seen = 0
			return false, nil
		}
		seen++
		return seen >= looks, nil
	})
	if err == nil {
		a.detached = conn.server
	}
	return err
}

// ReadOnly implements regions.Database. Lifting confirms a primary that was fenced at its start.
func (a *Agent) ReadOnly(ctx context.Context, o regions.Order, on bool) (regions.DatabaseStatus, error) {
	return a.command(ctx, "read-only", o, func(ctx context.Context) error {
		standby, err := a.recovering(ctx)
		if err != nil {
			return err
		}
		if standby {
			return fmt.Errorf("it is a standby: %w", regions.ErrWrongRole)
		}
		if !on {
			return a.confirm(ctx)
		}
		if err := a.set(ctx, setting{readOnly, "on"}); err != nil {
			return err
		}
		return a.endSessions(ctx)
	})
}

// confirm lets a primary take writes. Each commit then waits for any one of the named standbys.
func (a *Agent) confirm(ctx context.Context) error {
	if err := a.names(ctx, a.mem().get().Sync, 0); err != nil {
		return err
	}
	if err := a.set(ctx, setting{readOnly, ""}); err != nil {
		return err
	}
	return a.mem().update(func(r *remembered) { r.Confirmed = true })
}

// endSessions ends the sessions whose transaction began before the fence, because they may write. The server signalled
// the fence to all other sessions before it accepted a new connection. They see it before their next transaction.
//
// Nodes' read-only sessions stay, because they are following the last changes. Superusers' sessions stay, because the
// agent has no right to end them.
func (a *Agent) endSessions(ctx context.Context) error {
	conn, err := a.connect(ctx)
	if err != nil {
		return err
	}
	defer conn.done()
	// List the sessions only once, or new readers would keep this busy.
	var old []int32
	const which = `backend_type = 'client backend' AND pid <> pg_backend_pid() AND usename <> $1
		AND application_name IS DISTINCT FROM nullif($2, '')
		AND usename NOT IN (SELECT rolname FROM pg_roles WHERE rolsuper)`
	if err := conn.QueryRow(ctx,
		`SELECT coalesce(array_agg(pid), '{}') FROM pg_stat_activity WHERE xact_start IS NOT NULL AND `+which,
		RoleAgent, a.cfg.Readers).Scan(&old); err != nil {
		return err
	}
	if len(old) == 0 {
		return nil
	}
	return poll(ctx, "older sessions have ended", 2*time.Millisecond, func(ctx context.Context) (bool, error) {
		var left int
		err := conn.QueryRow(ctx,
			`SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE pid = ANY($3) AND `+which, RoleAgent,
			a.cfg.Readers, old).Scan(&left)
		return left == 0, err
	})
}

// SetSync implements regions.Database.
func (a *Agent) SetSync(ctx context.Context, o regions.Order, sync []regions.ID) (regions.DatabaseStatus, error) {
	return a.command(ctx, "set-sync", o, func(ctx context.Context) error {
		for _, id := range sync {
			if a.cfg.Peers[id] == "" {
				return fmt.Errorf("%s is no peer of this region's server", id)
			}
		}
		sync = slices.Clone(sync)
		if err := a.mem().update(func(r *remembered) { r.Sync = sync }); err != nil {
			return err
		}
		return a.names(ctx, sync, 0)
	})
}

// names sets the standbys that commits wait for, and returns once every server process has the setting. A WAL sender
// proves that by the priority that it gives its standby. Senders that are not past the fork are skipped. A promotion
// has just ended their timeline, and they show no priority until they move to the next.
func (a *Agent) names(ctx context.Context, sync []regions.ID, fork regions.LSN) error {
	text := syncSetting(sync)
	if err := a.set(ctx, setting{syncNames, text}); err != nil {
		return err
	}
	names := make([]string, len(sync))
	for i, id := range sync {
		names[i] = string(id)
	}
	conn, err := a.connect(ctx)
	if err != nil {
		return err
	}
	defer conn.done()
	return poll(ctx, "the senders of the log have the names", 2*time.Millisecond,
		func(ctx context.Context) (bool, error) {
			var ok bool
			err := conn.QueryRow(ctx,
				`SELECT pg_is_in_recovery()
					OR coalesce(bool_and((sync_priority > 0) = (application_name = ANY($1))), true)
			FROM pg_stat_replication WHERE state = 'streaming' AND sent_lsn - '0/0' > $2::numeric`, names, int64(fork)).
				Scan(&ok)
			return ok, err
		})
}

// Checkpoint implements regions.Database.
func (a *Agent) Checkpoint(ctx context.Context, o regions.Order) error {
	return a.carryOut(ctx, "checkpoint", o, func(ctx context.Context) error { return a.do(ctx, "CHECKPOINT") })
}

// Promote implements regions.Database.
func (a *Agent) Promote(ctx context.Context, o regions.Order, epoch uint64) (p regions.Promotion, err error) {
	err = a.carryOut(ctx, "promote", o, func(ctx context.Context) error {
		if epoch != o.Epoch {
			return fmt.Errorf("an order of epoch %d cannot promote for epoch %d", o.Epoch, epoch)
		}
		if p, err = a.promote(ctx, epoch); err != nil {
			return err
		}
		if u, err := a.describe(ctx); err == nil {
			p.Upstream = &u
		} else {
			a.cfg.Log.Info("this primary was not described; its standbys ask it", "epoch", epoch, "err", err)
		}
		return nil
	})
	return p, err
}

func (a *Agent) promote(ctx context.Context, epoch uint64) (p regions.Promotion, err error) {
	standby, err := a.promotable(ctx)
	if err != nil {
		return p, err
	}
	if standby {
		// Record the promotion first, so that its result is never mistaken for an agreed history.
		err := a.mem().update(func(r *remembered) {
			r.Role, r.Epoch, r.Upstream, r.Promoted = regions.RolePrimary, epoch, "", &regions.Promotion{Epoch: epoch}
		})
		if err != nil {
			return p, err
		}
		if err := a.leaveRecovery(ctx); err != nil {
			return p, err
		}
	}
	m := a.mem().get()
	forked := m.Promoted != nil && m.Promoted.Epoch == epoch
	if p, err = a.placeOf(ctx, epoch); err != nil {
		return p, err
	}
	if !forked {
		var last regions.LSN // the same server continues, but still reports the fork of its last epoch
		if m.Promoted != nil {
			last = p.Fork
		}
		p.Fork = last
	}
	// Save in the background. The caller hears nothing until all is done.
	told := p
	kept := a.mem().updateAhead(func(r *remembered) {
		r.Role, r.Epoch, r.Upstream, r.Confirmed = regions.RolePrimary, epoch, "", true
		if forked {
			r.Promoted = &told
		}
	})
	defer func() { err = errors.Join(err, kept()) }()
	if a.cfg.BeginEpoch != nil {
		fork := p.Fork
		if !forked {
			fork = 0
		}
		if err := a.beginEpoch(ctx, epoch, fork); err != nil {
			return p, err
		}
	}
	if err := a.names(ctx, m.Sync, p.Fork); err != nil {
		return p, err
	}
	if !standby { // else leaveRecovery has taken the fence off
		if err := a.set(ctx, setting{readOnly, ""}); err != nil {
			return p, err
		}
	}
	a.trouble.set(nil)
	return p, nil
}

// beginEpoch writes an epoch into the control row.
func (a *Agent) beginEpoch(ctx context.Context, epoch uint64, fork regions.LSN) error {
	conn, err := a.connect(ctx)
	if err != nil {
		return err
	}
	defer conn.done()
	return a.cfg.BeginEpoch(ctx, conn.Conn, epoch, uint64(fork))
}

// promotable tells whether the server is a standby. It refuses a standby that still receives WAL, or whose promotion
// would stop before the end of its WAL.
func (a *Agent) promotable(ctx context.Context) (standby bool, err error) {
	var receiving, attached, paused bool
	var target string
	err = a.ask(ctx, `SELECT pg_is_in_recovery(), `+receives+`, current_setting('primary_conninfo') <> '',
		CASE WHEN pg_is_in_recovery() THEN pg_is_wal_replay_paused() ELSE false END,
		concat(current_setting('recovery_target'), current_setting('recovery_target_lsn'),
			current_setting('recovery_target_name'),
			current_setting('recovery_target_time'), current_setting('recovery_target_xid'))`,
		nil, &standby, &receiving, &attached, &paused, &target)
	switch {
	case err != nil || !standby:
		return false, err
	case receiving || attached:
		return false, fmt.Errorf("it still follows %s; detach it first: %w",
			a.mem().get().Upstream, regions.ErrWrongRole)
	case target != "":
		return false, fmt.Errorf(
			"a recovery target (%s) is set, which would end its history early; reset recovery_target*", target)
	case paused:
		return true, a.do(ctx, "SELECT pg_wal_replay_resume()")
	}
	return true, nil
}

// leaveRecovery makes a standby a primary. It first lifts any fence from an earlier switchover, because backups copy
// that setting.
func (a *Agent) leaveRecovery(ctx context.Context) error {
	if err := a.set(ctx, setting{readOnly, ""}); err != nil {
		return err
	}
	conn, err := a.connect(ctx)
	if err != nil {
		return err
	}
	defer conn.done()
	var asked bool
	if err := conn.QueryRow(ctx, "SELECT pg_promote(false)").Scan(&asked); err != nil {
		return err
	}
	if !asked {
		return errors.New("the server cannot be told to leave recovery")
	}
	return poll(ctx, "it has left recovery", 2*time.Millisecond, func(ctx context.Context) (bool, error) {
		var standby bool
		err := conn.QueryRow(ctx, "SELECT pg_is_in_recovery()").Scan(&standby)
		return !standby, err
	})
}

// placeOf returns a primary's timeline, and where it left the previous one.
func (a *Agent) placeOf(ctx context.Context, epoch uint64) (regions.Promotion, error) {
	p := regions.Promotion{Epoch: epoch}
	err := a.ask(ctx, "SELECT ('x' || left(pg_walfile_name(pg_current_wal_flush_lsn()), 8))::bit(32)::int",
		nil, &p.Timeline)
	if err != nil {
		return p, err
	}
	h, err := a.ownHistory(p.Timeline)
	if err != nil {
		return p, err
	}
	if len(h) > 0 {
		p.Fork = h[len(h)-1].end
	}
	return p, nil
}
