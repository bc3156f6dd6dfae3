package agent

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/shortline/shortline/regions"
)

// Follow implements regions.Database. If no rewind is needed, the change is in effect when it returns. A fork of 0
// rebuilds the server, unless it already follows that primary in that epoch.
func (a *Agent) Follow(
	ctx context.Context, o regions.Order, primary regions.ID, fork regions.LSN,
) (regions.DatabaseStatus, error) {
	return a.followAs(ctx, o, primary, fork, nil)
}

// FollowKnown implements regions.Introducer.
func (a *Agent) FollowKnown(
	ctx context.Context, o regions.Order, primary regions.ID, fork regions.LSN, u regions.Upstream,
) (s regions.DatabaseStatus, err error) {
	h, err := parseHistory(u.History)
	if err != nil {
		return s, fmt.Errorf("follow %s: %w", primary, err)
	}
	known := &upstream{system: u.System, epoch: u.Epoch, timeline: u.Timeline, history: h, text: u.History,
		lineage: u.Lineage, received: u.Received,
		slot: slices.Contains(u.Slots, a.cfg.Region)}
	return a.followAs(ctx, o, primary, fork, known)
}

// describe returns what standbys need to know to follow this primary.
func (a *Agent) describe(ctx context.Context) (d regions.Upstream, err error) {
	conn, err := a.connect(ctx)
	if err != nil {
		return d, err
	}
	defer conn.done()
	u, err := readUpstream(ctx, conn.Conn)
	if err != nil {
		return d, err
	}
	d = regions.Upstream{
		System: u.system, Epoch: u.epoch, Timeline: u.timeline, Received: u.received, Lineage: u.lineage,
	}
	if d.History, err = a.historyFile(u.timeline); err != nil {
		return d, err
	}
	for id := range a.cfg.Peers {
		if slices.Contains(u.slots, regionSlot(id)) {
			d.Slots = append(d.Slots, id)
		}
	}
	return d, nil
}

// attachment records which upstream a server was told to follow.
type attachment struct {
	server  *process
	primary regions.ID
	epoch   uint64
	at      time.Time
	from    regions.LSN // its position then; 0 if that was not read
	ahead   bool        // attached by LineUp, and not again since the upstream's promotion
}

// attachTime is how long an attached standby is left alone to connect. Over a slow link the receiver takes seconds.
// Repeated commands would otherwise restart it forever.
const attachTime = 10 * time.Second

// LineUp implements regions.Introducer.
func (a *Agent) LineUp(ctx context.Context, o regions.Order, behind regions.ID) (regions.DatabaseStatus, error) {
	return a.command(ctx, "line-up", o, func(ctx context.Context) error {
		standby, err := a.recovering(ctx)
		switch {
		case err != nil:
			return err
		case !standby:
			return fmt.Errorf("it is a primary and receives from nobody: %w", regions.ErrWrongRole)
		case behind == a.cfg.Region || a.cfg.Peers[behind] == "":
			return fmt.Errorf("%s is no peer of this region's server", behind)
		case a.attached.ahead && a.attached.server == a.server.Load() && a.attached.primary == behind:
			return nil
		}
		if err := a.detach(ctx); err != nil {
			return err
		}
		// The slot exists, because every server keeps one for each peer (see sweepSlots). The epoch is 0, because this
		// standby may have more WAL than its upstream.
		if err := a.attach(ctx, nil, behind, 0); err != nil {
			return err
		}
		a.attached.ahead = true
		return nil
	})
}

// followAs implements Follow. known describes the primary. If it is nil, the primary is queried.
func (a *Agent) followAs(
	ctx context.Context, o regions.Order, primary regions.ID, fork regions.LSN, known *upstream,
) (s regions.DatabaseStatus, err error) {
	began := time.Now()
	if err = a.lock(ctx); err != nil {
		return s, fmt.Errorf("follow %s: %w", primary, err)
	}
	defer a.unlock()
	err = a.follow(ctx, o, primary, fork, known)
	a.metrics.command("follow", time.Since(began), err)
	if err != nil {
		a.cfg.Log.Warn("command", "command", "follow", "order", o, "primary", primary, "err", err)
		return s, fmt.Errorf("follow %s: %w", primary, err)
	}
	a.cfg.Log.Info("command", "command", "follow", "order", o, "primary", primary, "known", known != nil,
		"took", time.Since(began))
	return a.freshStatus(ctx)
}

// admitBehind admits an order to follow a primary, which must be a known peer.
func (a *Agent) admitBehind(primary regions.ID, o regions.Order) error {
	switch {
	case primary == a.cfg.Region:
		return fmt.Errorf("a server cannot follow itself: %w", regions.ErrWrongRole)
	case a.cfg.Peers[primary] == "":
		return fmt.Errorf("the address of the server of %s is not known here", primary)
	}
	return a.mem().admit(o)
}

func (a *Agent) follow(
	ctx context.Context, o regions.Order, primary regions.ID, fork regions.LSN, known *upstream,
) error {
	if err := a.admitBehind(primary, o); err != nil {
		return err
	}
	if j := a.job.Load(); j != nil {
		if now := a.mem().get().Rejoin; now != nil && now.Primary == primary &&
			(now.Epoch == o.Epoch || now.Epoch == 0) {
			return nil
		}
		if err := j.end(ctx); err != nil {
			return err
		}
	}
	if to := a.attached; !to.ahead && to.server == a.server.Load() && to.primary == primary && to.epoch == o.Epoch &&
		time.Since(to.at) < attachTime {
		return nil
	}
	call, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	// Read our own status while the other server is queried. A new primary's first write may be waiting for this.
	var here regions.DatabaseStatus
	var unread error
	var reading sync.WaitGroup
	defer reading.Wait()
	reading.Go(func() { here, unread = a.freshStatus(call) })
	var conn *pgx.Conn // nil: the primary need not be queried
	var u upstream
	var err error
	if known != nil {
		u = *known
	}
	if !u.slot {
		if conn, err = a.call(call, primary); err != nil {
			return err
		}
		defer hangUp(conn)
	}
	if known == nil {
		if u, err = a.lookOver(call, conn, primary); err != nil {
			return err
		}
	}
	if err := a.suits(u, primary, o.Epoch); err != nil {
		return err
	}
	if a.foreign(u) {
		return a.followUpgraded(call, u, primary, o.Epoch)
	}
	// The controller repeats a fork of 0 until it sees the copy stream.
	if m := a.mem().get(); m.Rejoin == nil && (fork != 0 || m.Upstream == primary && m.Epoch == o.Epoch) {
		if reading.Wait(); unread != nil {
			return unread
		}
		if a.arrives(here, m, primary, o.Epoch) {
			return nil
		}
		done, err := a.tryAttach(ctx, here, conn, u, primary, o.Epoch)
		if err != nil || done {
			return err
		}
	}
	return a.beginRejoin(rejoin{Primary: primary, Epoch: o.Epoch, Fork: fork, Copy: fork == 0})
}

// arrives tells whether the server was just started to follow that primary. It then needs no restart.
func (a *Agent) arrives(s regions.DatabaseStatus, m *remembered, primary regions.ID, epoch uint64) bool {
	server := a.server.Load()
	return server.running() && !server.safe &&
		(s.Role == regions.RoleStarting || s.Role == regions.RoleDown && time.Since(server.began) < attachTime) &&
		a.isStandby() && m.Role == regions.RoleStandby && m.Upstream == primary && m.Epoch == epoch
}

// suits refuses a server that is not the primary of that epoch in this deployment.
func (a *Agent) suits(u upstream, primary regions.ID, epoch uint64) error {
	m := a.mem().get()
	switch {
	case m.System != "" && !u.continues(m.System):
		return fmt.Errorf("the server of %s belongs to another database system (%s, this one to %s): check its address",
			primary, u.system, m.System)
	case u.standby:
		return fmt.Errorf("the server of %s is a standby", primary)
	case u.lineage != nil && u.epoch < epoch:
		return fmt.Errorf("the server of %s is the primary of epoch %d and has not begun epoch %d",
			primary, u.epoch, epoch)
	case u.lineage != nil && u.epoch > epoch:
		return fmt.Errorf("the server of %s is in epoch %d already: %w", primary, u.epoch, regions.ErrOldOrder)
	}
	return nil
}

// tryAttach attaches a running standby with the status s, if it has nothing that the primary lacks. done is false if
// attaching is not enough. That includes the case where an earlier attempt failed and the primary has removed the next
// WAL.
func (a *Agent) tryAttach(
	ctx context.Context, s regions.DatabaseStatus, conn *pgx.Conn, u upstream, primary regions.ID, epoch uint64,
) (done bool, err error) {
	server, last := a.server.Load(), a.attached
	if !server.running() || !a.isStandby() || s.Role != regions.RoleStandby {
		return false, nil
	}
	if conn == nil && a.attached.ahead && a.attached.server == server && a.attached.primary == primary {
		if done, err := a.stay(ctx, s, u, primary, epoch); done || err != nil {
			return done, err
		}
	}
	final := a.detached == server && s.Upstream == "" && !s.Streaming
	if !final && s.Upstream == primary && !s.Streaming { // it may have started to stream since
		if s, err = a.freshStatus(ctx); err != nil {
			return false, err
		}
	}
	vain := last.server == server && last.primary == primary && last.epoch == epoch && last.from == s.Position &&
		s.Upstream == primary && !s.Streaming
	// Detach to get a final position. A standby that streams on the primary's timeline needs none: its position moves,
	// but never past the primary's.
	if !final && !(s.Upstream == primary && s.Streaming && s.Timeline == u.timeline) {
		if err := a.detach(ctx); err != nil {
			return false, err
		}
		if s, err = a.freshStatus(ctx); err != nil || s.Role != regions.RoleStandby {
			return false, err
		}
	}
	me, err := a.selfOf(ctx, s)
	if err != nil {
		return false, err
	}
	way, _, why := chooseWay(me, u)
	a.cfg.Log.Info("follow", "primary", primary, "way", way.String(), "why", why)
	if way != wayAttach || vain && conn != nil && logGone(ctx, conn, me.position) {
		return false, nil
	}
	if err := a.foretell(ctx, me, u); err != nil {
		return false, err
	}
	err = a.attach(ctx, conn, primary, epoch)
	a.attached.from = me.position
	return true, err
}

// logGone tells whether a primary has removed the WAL after a position. A standby at that position would request it
// forever. If the check fails, logGone returns false.
func logGone(ctx context.Context, conn *pgx.Conn, at regions.LSN) (gone bool) {
	// A WAL file's name begins with the timeline and ends with the position.
	err := conn.QueryRow(ctx,
		`SELECT pg_current_wal_flush_lsn() > $1::text::pg_lsn
		AND NOT EXISTS (SELECT FROM pg_ls_dir('pg_wal', false, false) AS name
		WHERE length(name) = 24 AND right(name, 16) = right(pg_walfile_name($1::text::pg_lsn + 1), 16))`, at.String()).
		Scan(&gone)
	return err == nil && gone
}

// stay keeps the connection of a standby that lined up behind its new primary. The standby learns over it that the
// timeline has ended. done is false if it has more WAL than the primary.
func (a *Agent) stay(
	ctx context.Context, s regions.DatabaseStatus, u upstream, primary regions.ID, epoch uint64,
) (done bool, err error) {
	me, err := a.selfOf(ctx, s)
	if err != nil {
		return false, err
	}
	if way, _, why := chooseWay(me, u); way != wayAttach {
		a.cfg.Log.Info("it lined up in vain", "primary", primary, "why", why)
		return false, nil
	}
	if _, err := a.giveHistory(me, u); err != nil {
		return false, err
	}
	if err := a.mem().update(func(r *remembered) { r.Epoch = epoch }); err != nil {
		return false, err
	}
	a.attached.epoch, a.attached.at, a.attached.ahead = epoch, time.Now(), false
	return true, nil
}

// foretell gives a standby its new primary's timeline before it connects. Otherwise it requests its old timeline,
// learns that this has ended, and requests the history. Every write would wait for those three extra round trips.
func (a *Agent) foretell(ctx context.Context, me self, u upstream) error {
	said := a.logSize()
	if given, err := a.giveHistory(me, u); !given || err != nil {
		return err
	}
	// A reload makes the server look for more WAL. If there is none, it looks for new timelines.
	if err := a.do(ctx, "SELECT pg_reload_conf()"); err != nil {
		return err
	}
	// Wait until it has looked. If it found the new upstream in its settings, it would connect without looking. Only
	// its log shows that it has looked. A timeout only loses the speed-up.
	ctx, cancel := context.WithTimeout(ctx, foretellTime)
	defer cancel()
	news := fmt.Sprintf("new target timeline is %d\n", u.timeline)
	heard := poll(ctx, "the server knows the timeline", 2*time.Millisecond, func(context.Context) (bool, error) {
		return strings.Contains(a.logSince(said), news), nil
	})
	a.cfg.Log.Debug("foretold", "timeline", u.timeline, "err", heard)
	return nil
}

// giveHistory installs the history file of the new primary's timeline, unless it exists. The server must have all of
// its own timeline. If it were promoted while it lacked a part, its history would record too late a fork.
func (a *Agent) giveHistory(me self, u upstream) (given bool, err error) {
	end, on := u.history.endOf(me.timeline)
	path := a.historyPath(u.timeline)
	if !on || me.position < end || u.timeline != me.timeline+1 {
		return false, nil
	}
	if _, err := os.Stat(path); err == nil {
		return false, nil
	}
	const whole = "pg_wal/shortline.history" // complete it and set its owner before the server can find it
	if err := a.writeData(whole, u.text); err != nil {
		return false, err
	}
	return true, os.Rename(filepath.Join(a.cfg.Data, whole), path)
}

// foretellTime is how long a standby may take to learn of a timeline. Connecting without that takes three round trips
// more.
const foretellTime = 200 * time.Millisecond

// self describes the history and position of this running server.
func (a *Agent) self(ctx context.Context) (s self, err error) {
	now := regions.DatabaseStatus{}
	conn, err := a.connect(ctx)
	if err != nil {
		return s, err
	}
	err = a.querySelf(ctx, conn.Conn, &now)
	conn.done()
	if err != nil {
		return s, err
	}
	return a.selfOf(ctx, now)
}

// selfOf is like self, but uses a status that was already read.
func (a *Agent) selfOf(ctx context.Context, now regions.DatabaseStatus) (s self, err error) {
	conn, err := a.connect(ctx)
	if err != nil {
		return s, err
	}
	defer conn.done()
	s = self{primary: now.Role == regions.RolePrimary, timeline: now.Timeline, position: now.Position,
		promoted: a.mem().get().Promoted}
	if s.epoch, s.lineage, err = readLineage(ctx, conn.Conn); err != nil || s.primary {
		return s, err
	}
	// A standby may know of a timeline that forked before the end of its own WAL. It then has nothing of that timeline.
	if h, err := a.ownHistory(s.timeline); err != nil || len(h) == 0 || s.position <= h[len(h)-1].end {
		return s, nil // the reported timeline is right
	}
	err = conn.QueryRow(ctx, `SELECT greatest((SELECT timeline_id FROM pg_control_checkpoint()),
		(SELECT coalesce(max(('x' || left(name, 8))::bit(32)::int), 0) FROM pg_ls_waldir() WHERE length(name) = 24))`).
		Scan(&s.timeline)
	return s, err
}

// attach tells a standby which server to follow. conn is a connection to that server, or nil if it already has the
// slot.
func (a *Agent) attach(ctx context.Context, conn *pgx.Conn, primary regions.ID, epoch uint64) error {
	if conn != nil {
		if err := ensureSlot(ctx, conn, regionSlot(a.cfg.Region)); err != nil {
			return fmt.Errorf("make a slot at %s: %w", primary, err)
		}
	}
	if err := a.mem().update(func(r *remembered) {
		r.Role, r.Epoch, r.Upstream, r.Rejoin = regions.RoleStandby, epoch, primary, nil
	}); err != nil {
		return err
	}
	own, err := a.connect(ctx)
	if err != nil {
		return err
	}
	defer own.done()
	a.detached = nil
	a.attached = attachment{server: a.server.Load(), primary: primary, epoch: epoch, at: time.Now()}
	// The process that starts the receiver reads the settings itself. There is no need to wait until new sessions have
	// them.
	_, err = a.change(ctx, own, []setting{{slotName, regionSlot(a.cfg.Region)}, {conninfo, a.conninfo(primary)}})
	return err
}

// makeSlot creates this region's slot at a peer's server. It replaces a slot that has lost its WAL.
func (a *Agent) makeSlot(ctx context.Context, peer regions.ID) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	conn, err := dial(ctx, a.conninfo(peer))
	if err != nil {
		return fmt.Errorf("make a slot at %s: %w", peer, err)
	}
	defer hangUp(conn)
	if err := ensureSlot(ctx, conn, regionSlot(a.cfg.Region)); err != nil {
		return fmt.Errorf("make a slot at %s: %w", peer, err)
	}
	return nil
}

// ensureSlot creates a slot that keeps WAL from now on, unless a usable one exists.
func ensureSlot(ctx context.Context, conn *pgx.Conn, name string) error {
	if _, err := conn.Exec(ctx, "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name "+
		"= $1 AND wal_status = 'lost' AND NOT active", name); err != nil {
		return err
	}
	_, err := conn.Exec(ctx, `SELECT pg_create_physical_replication_slot($1::name, true)
		WHERE NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = $1::name)`, name)
	if sqlState(err) == "42710" { // somebody else was quicker
		err = nil
	}
	return err
}

// slack is how many bytes of WAL a standby keeps for peers that may be behind it when it is promoted.
const slack = 256 << 20

// sweepSlots keeps a slot for each peer, and drops those of removed regions. Nobody reads from a standby's slots, so it
// advances them behind the standby's position. A primary's slots advance when they are used.
func (a *Agent) sweepSlots(ctx context.Context) error {
	conn, err := a.connect(ctx)
	if err != nil {
		return err
	}
	defer conn.done()
	faults := []error{a.dropSlots(ctx, conn.Conn)}
	for id := range a.cfg.Peers {
		faults = append(faults, ensureSlot(ctx, conn.Conn, regionSlot(id)))
	}
	_, err = conn.Exec(ctx,
		`SELECT pg_replication_slot_advance(slot_name, pg_last_wal_replay_lsn() - $1::numeric) FROM pg_replication_slots
		WHERE pg_is_in_recovery() AND slot_type = 'physical' AND NOT active AND restart_lsn IS NOT NULL
			AND pg_last_wal_replay_lsn() - restart_lsn > $1::numeric`, int64(slack))
	return errors.Join(append(faults, err)...)
}

// dropSlots drops the slots of regions that are no longer peers. A slot that is still in use stays until the next
// sweep.
func (a *Agent) dropSlots(ctx context.Context, conn *pgx.Conn) error {
	var faults []error
	kept := slices.Sorted(maps.Keys(a.cfg.Peers))
	for _, id := range a.mem().get().Slots {
		if a.cfg.Peers[id] != "" {
			continue
		}
		_, err := conn.Exec(ctx,
			"SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = $1", regionSlot(id))
		if err != nil {
			faults, kept = append(faults, err), append(kept, id)
		}
	}
	return errors.Join(append(faults, a.mem().update(func(r *remembered) { r.Slots = kept }))...)
}
