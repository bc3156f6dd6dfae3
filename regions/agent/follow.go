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

// Follow implements regions.Database. What needs no rewind is in force when it returns. With a fork of 0 the server
// is built anew, unless it follows that primary in that epoch already.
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

// describe tells what others have to know to follow this server, a primary.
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

// attachment is whom a server was told to follow.
type attachment struct {
	server  *process
	primary regions.ID
	epoch   uint64
	at      time.Time
	from    regions.LSN // where it was then; 0 where nobody looked
	ahead   bool        // by LineUp, and not since that is a primary
}

// attachTime is how long a standby that was attached is left to find its primary. Over a slow link the receiver takes seconds, and whoever
// asks for the same again meanwhile would begin that anew, for ever.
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
		// Every server keeps a slot for each other, see sweepSlots. It is a standby of no epoch: it may have more than that one.
		if err := a.attach(ctx, nil, behind, 0); err != nil {
			return err
		}
		a.attached.ahead = true
		return nil
	})
}

// followAs is Follow of a primary that is known, or that has to be asked (nil).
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

// admitBehind admits an order to follow a primary, if that can be.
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
	var here regions.DatabaseStatus // read while the other server is asked: a new primary's first write may wait for this
	var unread error
	var reading sync.WaitGroup
	defer reading.Wait()
	reading.Go(func() { here, unread = a.freshStatus(call) })
	var conn *pgx.Conn // nil: nothing has to be asked there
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
	// A fork of 0 comes again until the copy that it asked for is seen to stream.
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

// arrives tells whether the server was started a moment ago to follow that primary. It need not be started again for that.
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

// tryAttach makes a standby that runs, has the status s, and nothing that the primary has not, follow it. done is false where it takes
// more, as it does where that was tried and the primary has thrown away the log that comes next.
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
	if !final && s.Upstream == primary && !s.Streaming { // it may have begun to since
		if s, err = a.freshStatus(ctx); err != nil {
			return false, err
		}
	}
	vain := last.server == server && last.primary == primary && last.epoch == epoch && last.from == s.Position &&
		s.Upstream == primary && !s.Streaming
	if !final && !(s.Upstream == primary && s.Streaming && s.Timeline == u.timeline) { // else its position moves, but never past the primary's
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

// logGone tells whether a primary has thrown away the log that comes after a position: whoever is there asks for it for ever. Where that cannot be
// told, it is taken to be there.
func logGone(ctx context.Context, conn *pgx.Conn, at regions.LSN) (gone bool) {
	// The name of a file begins with the timeline and ends with its place in the log.
	err := conn.QueryRow(ctx,
		`SELECT pg_current_wal_flush_lsn() > $1::text::pg_lsn AND NOT EXISTS (SELECT FROM pg_ls_dir('pg_wal', false, false) AS name
		WHERE length(name) = 24 AND right(name, 16) = right(pg_walfile_name($1::text::pg_lsn + 1), 16))`, at.String()).
		Scan(&gone)
	return err == nil && gone
}

// stay leaves a standby that lined up behind its primary as it is: over the connection that it has, it is told that the timeline has ended.
// done is false where it has more than that primary.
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

// foretell has a standby know its new primary's timeline before it connects. Without that it asks for its own timeline there, is told that it
// has ended, and asks for the history: three round trips more, for which every write waits.
func (a *Agent) foretell(ctx context.Context, me self, u upstream) error {
	said := a.logSize()
	if given, err := a.giveHistory(me, u); !given || err != nil {
		return err
	}
	if err := a.do(ctx, "SELECT pg_reload_conf()"); err != nil { // which has it look for more log, and for timelines where there is none
		return err
	}
	// It reads the settings as they are by then: were it told already whom to follow, it would connect without looking. That it has looked it
	// says in its log only; if that is not heard in time, all is as it was.
	ctx, cancel := context.WithTimeout(ctx, foretellTime)
	defer cancel()
	news := fmt.Sprintf("new target timeline is %d\n", u.timeline)
	heard := poll(ctx, "the server knows the timeline", 2*time.Millisecond, func(context.Context) (bool, error) {
		return strings.Contains(a.logSince(said), news), nil
	})
	a.cfg.Log.Debug("foretold", "timeline", u.timeline, "err", heard)
	return nil
}

// giveHistory puts the history of its new primary's timeline where the server looks for it, unless it is there. The server has to have all of
// its own timeline: had it less, and were it promoted before it had the rest, its history would say that it left that timeline later than it did.
func (a *Agent) giveHistory(me self, u upstream) (given bool, err error) {
	end, on := u.history.endOf(me.timeline)
	path := a.historyPath(u.timeline)
	if !on || me.position < end || u.timeline != me.timeline+1 {
		return false, nil
	}
	if _, err := os.Stat(path); err == nil {
		return false, nil
	}
	const whole = "pg_wal/shortline.history" // and the server's own, before it can come upon it
	if err := a.writeData(whole, u.text); err != nil {
		return false, err
	}
	return true, os.Rename(filepath.Join(a.cfg.Data, whole), path)
}

// foretellTime is how long a standby may take to learn of a timeline. Connecting without that takes three round trips more.
const foretellTime = 200 * time.Millisecond

// self tells what this server, which runs, has.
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

// selfOf is self of a server whose status is known.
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
	// A standby may know of a timeline that left its own before the end of its log. It has nothing of that one, then.
	if h, err := a.ownHistory(s.timeline); err != nil || len(h) == 0 || s.position <= h[len(h)-1].end {
		return s, nil // it is on the timeline that it says
	}
	err = conn.QueryRow(ctx, `SELECT greatest((SELECT timeline_id FROM pg_control_checkpoint()),
		(SELECT coalesce(max(('x' || left(name, 8))::bit(32)::int), 0) FROM pg_ls_waldir() WHERE length(name) = 24))`).
		Scan(&s.timeline)
	return s, err
}

// attach tells a standby whom to follow; conn is one to that server, nil where that has the slot.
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
	// Whoever starts the receiver reads them by itself; no new session has to have them.
	_, err = a.change(ctx, own, []setting{{slotName, regionSlot(a.cfg.Region)}, {conninfo, a.conninfo(primary)}})
	return err
}

// makeSlot makes this region's slot at a peer's server, anew where it has lost its log.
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

// ensureSlot makes a slot that keeps the log from now on, unless there is one that still can.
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

// slack is how much log a standby keeps for others that may follow it after a promotion and be behind it, in bytes.
const slack = 256 << 20

// sweepSlots keeps a slot for each peer here, and none for a region that was removed. On a standby nobody reads from them, so
// they are moved on behind its position; on a primary those move that are used.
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
		WHERE pg_is_in_recovery() AND slot_type = 'physical' AND NOT active AND restart_lsn IS NOT NULL AND pg_last_wal_replay_lsn() - restart_lsn > $1::numeric`, int64(slack))
	return errors.Join(append(faults, err)...)
}

// dropSlots ends the slots of regions that are no peers any more. One that is still in use stays until the next time.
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
