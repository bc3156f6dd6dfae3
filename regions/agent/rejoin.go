package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/shortline/shortline/internal/durable"
	"github.com/shortline/shortline/regions"
)

// job is a running rejoin. While it exists, only it touches the server.
type job struct {
	what    rejoin
	cancel  chan struct{}
	once    sync.Once
	done    chan struct{}
	unready int // failed starts in examine; only the worker touches it

	mu  sync.Mutex
	now regions.RejoinStatus // guarded by mu
}

// end cancels the job and waits until it has ended.
func (j *job) end(ctx context.Context) error {
	j.once.Do(func() { close(j.cancel) })
	select {
	case <-j.done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("end the rejoin that is under way: %w", context.Cause(ctx))
	}
}

func (j *job) progress() *regions.RejoinStatus {
	j.mu.Lock()
	defer j.mu.Unlock()
	now := j.now
	return &now
}

func (j *job) step(step string, done, total int64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.now.Step, j.now.Done, j.now.Total = step, done, total
}

func (j *job) saved(file string, lost int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.now.Exported, j.now.Lost = file, lost
}

// beginRejoin saves the rejoin and hands it to the worker. The caller holds busy, and no job is running.
func (a *Agent) beginRejoin(what rejoin) error {
	m := a.mem().get()
	// A standby of the same primary in the same epoch got all of its data from there.
	what.Spare = what.Spare ||
		what.Epoch != 0 && m.Role == regions.RoleStandby && m.Upstream == what.Primary && m.Epoch == what.Epoch
	if old := m.Rejoin; old != nil {
		// Keep the previous rejoin's progress. A half-rewound folder has nothing more to save.
		what.Rewinding, what.Saved, what.Exported, what.Lost = old.Rewinding, old.Saved, old.Exported, old.Lost
		what.Copy = what.Copy || old.Copy
		if old.Primary == what.Primary && old.Epoch == what.Epoch { // otherwise the folder has another history
			what.Rewound, what.Spare = old.Rewound, old.Spare
		}
	}
	err := a.mem().update(func(r *remembered) {
		r.Role, r.Upstream, r.Confirmed, r.Rejoin = regions.RoleStandby, "", false, &what
	})
	if err != nil {
		return err
	}
	j := &job{what: what, cancel: make(chan struct{}), done: make(chan struct{})}
	j.step("begin", 0, 0)
	j.saved(what.Exported, what.Lost)
	a.job.Store(j)
	a.jobs <- j // never blocks, because there is one job at a time
	return nil
}

// work runs each rejoin until it is done or cancelled.
func (a *Agent) work(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case j := <-a.jobs:
			a.rejoin(ctx, j)
		}
	}
}

// rejoin retries with backoff until it succeeds.
func (a *Agent) rejoin(ctx context.Context, j *job) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watched := make(chan struct{})
	a.tasks.Go(func() {
		defer close(watched)
		select {
		case <-j.cancel:
			cancel(errors.New("another command came"))
		case <-ctx.Done():
		}
	})
	began, pause := time.Now(), time.Second
	for {
		err := a.rejoinOnce(ctx, j)
		outcome := "done"
		if err != nil {
			outcome = "failed"
		}
		a.metrics.rejoins.WithLabelValues(outcome).Inc()
		a.trouble.set(err)
		if err == nil {
			a.cfg.Log.Info("rejoined", "primary", a.mem().get().Upstream, "epoch", a.mem().get().Epoch,
				"took", time.Since(began))
			break
		}
		if ctx.Err() != nil {
			break
		}
		if errors.Is(err, errNoPrimary) {
			pause = time.Second // this retry is cheap
		}
		a.cfg.Log.Warn("rejoin", "primary", j.what.Primary, "epoch", j.what.Epoch, "again_in", pause, "err", err)
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
		pause = min(2*pause, 30*time.Second)
	}
	cancel(nil)
	<-watched
	a.job.Store(nil)
	close(j.done)
}

// rejoinOnce makes one attempt to turn the server into a standby. The next attempt keeps its progress.
func (a *Agent) rejoinOnce(ctx context.Context, j *job) error {
	what := a.mem().get().Rejoin
	if what == nil {
		return nil
	}
	if what.Epoch == 0 { // no controller has named the primary
		if err := a.firstCopy(ctx); err != nil {
			return err
		}
		what = a.mem().get().Rejoin
	}
	u, err := a.look(ctx, what.Primary)
	if err == nil {
		epoch := cmp.Or(what.Epoch, u.epoch) // the first copy accepts any epoch
		err = a.suits(u, what.Primary, epoch)
	}
	if err != nil {
		return err
	}
	if _, err := a.toolsOf(u, what.Primary); err != nil {
		return err
	}
	a.cfg.reached("examine")
	way := wayCopy
	switch {
	case a.otherMajor(u): // nothing has to be saved: the whole folder is kept
	case what.Spare && what.Copy: // nothing has to be saved, and the server may not even start
	case !what.Rewinding && what.Epoch != 0:
		if way, err = a.examine(ctx, j, what, u); err != nil {
			return err
		}
		if what.Copy {
			way = wayCopy
		}
	case what.Copy, !what.Rewinding:
	case what.Rewound:
		way = wayAttach
	default:
		way = wayRewind
	}
	a.cfg.reached("stop")
	if err := a.stop(ctx, a.cfg.StopTimeout); err != nil {
		return err
	}
	switch way {
	case wayRewind:
		if err := a.rewind(ctx, j, what.Primary); err != nil {
			return a.failed(ctx, err)
		}
	case wayCopy:
		return a.copyAnew(ctx, j, what.Primary, u)
	}
	return a.startAsStandby(ctx, j, what, u)
}

// failed records that a rewind, or the start after it, has failed. Only the second failure falls back to a base backup,
// because that takes hours and a rewind takes seconds.
func (a *Agent) failed(ctx context.Context, cause error) error {
	if ctx.Err() != nil {
		return cause
	}
	if err := a.note(func(r *rejoin) { r.Copy, r.Failed = r.Copy || r.Failed, true }); err != nil {
		return err
	}
	return cause
}

// note changes the saved state of the rejoin.
func (a *Agent) note(change func(*rejoin)) error {
	return a.mem().update(func(m *remembered) {
		if m.Rejoin != nil {
			r := *m.Rejoin
			change(&r)
			m.Rejoin = &r
		}
	})
}

// unreadableAfter is how many starts must fail before a server counts as unable to start. A lingering process or a full
// disk also makes a start fail.
const unreadableAfter = 3

// examine starts the server privately, saves the writes that only it has, and chooses how it rejoins.
func (a *Agent) examine(ctx context.Context, j *job, what *rejoin, u upstream) (way, error) {
	j.step("export", 0, 0)
	p := a.server.Load()
	if p.running() && !p.safe && !a.isStandby() {
		if err := a.stop(ctx, a.cfg.StopTimeout); err != nil {
			return 0, err
		}
	}
	if !a.server.Load().running() {
		if left := descendants(0, a.cfg.Data); len(left) > 0 && p != nil {
			if err := a.kill(p); err != nil {
				return 0, err
			}
		}
		if err := a.start(true); err != nil {
			return 0, err
		}
	}
	start, cancel := context.WithTimeout(ctx, 10*time.Minute) // for crash recovery
	err := a.ready(start)
	cancel()
	if err != nil {
		if j.unready++; j.unready < unreadableAfter {
			return 0, fmt.Errorf("start the server to save what only it has: %w", err)
		}
		return wayCopy, a.unreadable(err)
	}
	if a.isStandby() {
		if err := a.detach(ctx); err != nil {
			return 0, err
		}
	}
	me, err := a.self(ctx)
	if err != nil {
		return 0, err
	}
	how, left, why := chooseWay(me, u)
	a.cfg.Log.Info("rejoin", "primary", what.Primary, "way", how.String(), "why", why)
	fork := cmp.Or(left, what.Fork)
	if how == wayAttach && left != 0 && what.Copy { // all it has is from before the fork
		if err := a.note(func(r *rejoin) { r.Saved, r.Spare = true, true }); err != nil {
			return 0, err
		}
	} else if (how != wayAttach || what.Copy) && !what.Saved && left < me.position {
		// Only in this case may it have unsaved writes that the primary's history lacks.
		if err := a.export(ctx, j, me, fork, u); err != nil {
			return 0, fmt.Errorf("save what only this server has: %w", err)
		}
	}
	if next := map[way]regions.LSN{wayAttach: me.position, wayRewind: left}[how]; next != 0 &&
		a.thrownAway(ctx, what.Primary, next) {
		a.cfg.Log.Info("rejoin", "primary", what.Primary, "way", wayCopy.String(),
			"why", fmt.Sprintf("%s has thrown away the log after %s", what.Primary, next))
		return wayCopy, nil
	}
	if how == wayAttach && me.primary { // it is not ahead of the primary, but would be after a clean shutdown
		how = wayRewind
	}
	return how, nil
}

// thrownAway connects to a peer and calls logGone.
func (a *Agent) thrownAway(ctx context.Context, peer regions.ID, at regions.LSN) bool {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	conn, err := a.call(ctx, peer)
	if err != nil {
		return false
	}
	defer hangUp(conn)
	return logGone(ctx, conn, at)
}

// keptAside is the suffix of a replaced data folder that may still hold data for an operator.
const keptAside = ".unread"

// unreadable handles a server that cannot start. Unless its data is already saved, copyAnew keeps its folder for an
// operator.
func (a *Agent) unreadable(cause error) error {
	if now := a.mem().get().Rejoin; now.Saved || now.Spare {
		return a.note(func(r *rejoin) { r.Copy = true })
	}
	kept := a.cfg.Data + keptAside
	a.cfg.Log.Error("the server cannot be started to save what only it has; its folder is kept",
		"err", cause, "kept", kept)
	if err := os.RemoveAll(kept); err != nil { // left by an earlier failure
		return err
	}
	return a.note(func(r *rejoin) { r.Saved, r.Copy, r.Exported = true, true, kept })
}

// rewind undoes the changes that the primary does not have. The server must be down.
func (a *Agent) rewind(ctx context.Context, j *job, primary regions.ID) error {
	c, err := a.control(ctx)
	if err != nil {
		return err
	}
	if c.state != "shut down" && c.state != "shut down in recovery" {
		return fmt.Errorf("the data folder is %q: a rewind needs a clean end", c.state)
	}
	if err := a.checkpointAt(ctx, primary); err != nil {
		return err
	}
	j.step("rewind", 0, 0)
	if err := a.note(func(r *rejoin) { r.Rewinding = true }); err != nil {
		return err
	}
	a.cfg.reached("rewind")
	source := a.source(primary) + ` options='-c statement_timeout=0 -c idle_in_transaction_session_timeout=0'`
	cmd := a.fitting().Command("pg_rewind",
		a.unsynced([]string{"--target-pgdata=" + a.cfg.Data, "--source-server=" + source, "--no-ensure-shutdown",
			"--progress"})...)
	if _, err = a.tools.run(ctx, cmd, j.follow("rewind")); err != nil {
		return err
	}
	a.cfg.reached("rewound")
	return a.note(func(r *rejoin) { r.Rewound = true })
}

// follow reads the progress from a program's output.
func (j *job) follow(step string) func(string) {
	return func(line string) {
		if m := progressLine.FindStringSubmatch(line); m != nil {
			done, _ := strconv.ParseInt(m[1], 10, 64)
			total, _ := strconv.ParseInt(m[2], 10, 64)
			j.step(step, done<<10, total<<10)
		}
	}
}

// checkpointAt prepares a peer's server as the source of a rewind. Until its first checkpoint, its control file names
// the previous timeline.
func (a *Agent) checkpointAt(ctx context.Context, peer regions.ID) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	conn, err := dial(ctx, a.conninfo(peer))
	if err == nil {
		defer hangUp(conn)
		_, err = conn.Exec(ctx, "CHECKPOINT")
	}
	if err != nil {
		return fmt.Errorf("checkpoint at %s: %w", peer, err)
	}
	return nil
}

// startAsStandby starts the stopped server as a standby of its primary. After a rewind or backup its files are the
// other server's.
func (a *Agent) startAsStandby(ctx context.Context, j *job, what *rejoin, u upstream) error {
	j.step("start", 0, 0)
	if err := a.makeSlot(ctx, what.Primary); err != nil {
		return err
	}
	if err := a.writeData(standbySignal, ""); err != nil {
		return err
	}
	if err := a.editAuto(map[string]string{readOnly: "off", syncNames: ""}); err != nil {
		return err
	}
	epoch := max(what.Epoch, u.epoch)
	err := a.mem().update(func(r *remembered) {
		r.Role, r.Epoch, r.Upstream, r.System = regions.RoleStandby, epoch, what.Primary, u.system
		if r.Promoted != nil && r.Promoted.Epoch >= epoch {
			r.Promoted = nil
		}
		if what.Copy || what.Rewinding {
			r.Promoted = nil // the folder now has the primary's history
		}
	})
	if err != nil {
		return err
	}
	a.cfg.reached("start")
	said := a.logSize()
	if err := a.start(false); err != nil {
		return err
	}
	a.cfg.reached("started")
	start, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	err = a.readyUnless(start, func() error {
		// The server logs this every five seconds. Once can be harmless, if it alternates with an archive. Three times
		// are not.
		if strings.Count(a.logSince(said), "has already been removed") < 3 {
			return nil
		}
		return errLogGone
	})
	switch {
	case errors.Is(err, errLogGone):
		return errors.Join(err, a.note(func(r *rejoin) { r.Copy = true }))
	case err != nil && !a.server.Load().running():
		return a.failed(ctx, err)
	case err != nil:
		return err
	}
	a.cfg.reached("ready")
	return a.mem().update(func(r *remembered) { r.Rejoin = nil })
}

var errLogGone = errors.New("the primary has thrown away log that this server needs: it is copied anew")

// copyAnew replaces the data folder by a copy of the primary's. The old one stays until the copy is complete.
func (a *Agent) copyAnew(ctx context.Context, j *job, primary regions.ID, u upstream) error {
	programs, err := a.toolsOf(u, primary)
	if err != nil {
		return err
	}
	if err := a.stop(ctx, a.cfg.StopTimeout); err != nil {
		return err
	}
	fresh := a.cfg.Data + ".new"
	if err := os.RemoveAll(fresh); err != nil {
		return err
	}
	if err := a.makeRoom(u); err != nil {
		return err
	}
	if err := a.tools.folder(fresh); err != nil {
		return err
	}
	if err := a.makeSlot(ctx, primary); err != nil {
		return err
	}
	j.step("basebackup", 0, 0)
	source := a.source(primary)
	cmd := programs.Command("pg_basebackup",
		a.unsynced([]string{"-D", fresh, "-d", source, "-X", "stream", "-S", regionSlot(a.cfg.Region),
			"--checkpoint=fast", "--no-password", "--progress", "--no-manifest"})...)
	if _, err := a.tools.run(ctx, cmd, j.follow("basebackup")); err != nil {
		_ = os.RemoveAll(fresh)
		if strings.Contains(err.Error(), syscall.ENOSPC.Error()) ||
			strings.Contains(err.Error(), "No space left on device") {
			dir := filepath.Dir(a.cfg.Data)
			return fmt.Errorf("copy the server of %s: the disk of %s has too little room (%d MiB are free): the copy "+
				"lies beside the old data, which stays until it is complete; make room, it goes on by itself: %w",
				primary, dir, FreeBytes(dir)>>20, err)
		}
		return fmt.Errorf("copy the server of %s: %w", primary, err)
	}
	a.cfg.reached("copied")
	data := a.cfg.Data
	old := data + ".old"
	if a.otherMajor(u) {
		old = retired(data)
		a.cfg.Log.Info("the data folder of the former version is kept", "kept", old)
	}
	if kept := data + keptAside; a.mem().get().Rejoin.Exported == kept {
		if _, err := os.Lstat(kept); os.IsNotExist(err) { // else this folder is a copy that did not start
			old = kept
		}
	}
	// A copy is a standby from the moment that it is the data folder.
	if err := durable.WriteFile(filepath.Join(fresh, standbySignal), nil); err != nil {
		return err
	}
	if err := a.tools.Own(filepath.Join(fresh, standbySignal)); err != nil {
		return err
	}
	if err := a.swap(data, fresh, old); err != nil {
		return err
	}
	if err := a.note(func(r *rejoin) { r.Rewinding, r.Rewound, r.Copy = true, true, false }); err != nil {
		return err
	}
	return a.startAsStandby(ctx, j, a.mem().get().Rejoin, u)
}

// swap replaces the data folder with the fresh one. recoverSwap handles an interrupted swap.
func (a *Agent) swap(data, fresh, old string) error {
	if err := os.RemoveAll(old); err != nil {
		return err
	}
	if err := durable.WriteFile(fresh+".complete", nil); err != nil {
		return err
	}
	if err := os.Rename(data, old); err != nil && !os.IsNotExist(err) {
		return err
	}
	a.cfg.reached("swap")
	if err := os.Rename(fresh, data); err != nil {
		return err
	}
	a.cfg.reached("swapped")
	if err := os.Remove(fresh + ".complete"); err != nil {
		return err
	}
	if err := durable.SyncFolder(filepath.Dir(data)); err != nil {
		return err
	}
	if old == data+".old" {
		return os.RemoveAll(old)
	}
	return nil
}

// recoverSwap puts a data folder in place after a crash interrupted swap.
func (a *Agent) recoverSwap() {
	data, fresh := a.cfg.Data, a.cfg.Data+".new"
	if _, err := os.Stat(data); err == nil {
		_ = os.Remove(fresh + ".complete")
		_ = os.RemoveAll(data + ".old")
		return
	}
	if _, err := os.Stat(fresh + ".complete"); err == nil {
		_ = os.Rename(fresh, data)
		_ = os.Remove(fresh + ".complete")
	} else if _, err := os.Stat(data + ".old"); err == nil {
		_ = os.Rename(data+".old", data)
	}
}

// noRoom is the number of free bytes below which a disk counts as full: two WAL segments of the usual 16 MB.
const noRoom = 32 << 20

// NoRoom returns a message with advice if a folder's disk is full. It returns "" if the disk is not full, or if that is
// unknown.
func NoRoom(dir string) string {
	free := FreeBytes(dir)
	if free < 0 || free >= noRoom {
		return ""
	}
	return fmt.Sprintf("the disk of %s is full (%d MiB are free): make room or enlarge it, never by removing files "+
		"from pg_wal; then it goes on by itself", dir, free>>20)
}

// FreeBytes returns the free space on a folder's disk, or -1 if that is unknown.
func FreeBytes(dir string) int64 {
	var st syscall.Statfs_t
	if err := syscall.Statfs(dir, &st); err != nil {
		return -1
	}
	return int64(st.Bavail) * int64(st.Bsize) //nolint:unconvert // the types differ between systems
}
