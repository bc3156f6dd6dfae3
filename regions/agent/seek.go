package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/shortline/shortline/regions"
)

// The flags from the first installation cannot decide what an empty data folder becomes. The primary may have moved
// since, and the region may have lost its disk. So the agent asks the other regions' servers first. It creates a new
// database only if nobody has one.

// seekTime bounds a round of queries to the peers. A machine that does not exist yet never answers.
const seekTime = 3 * time.Second

// neighbour is a reachable peer's server. known means that it has described itself. Otherwise err says why not.
type neighbour struct {
	id    regions.ID
	known bool
	err   error
	upstream
}

// seek queries all peers in parallel and returns the best one. That is the primary with the greatest epoch, or else a
// standby, or else a server that answers without describing itself. It returns nil if none answers.
func (a *Agent) seek(ctx context.Context) *neighbour {
	ctx, cancel := context.WithTimeout(ctx, seekTime)
	defer cancel()
	var mu sync.Mutex
	var there []*neighbour
	var all sync.WaitGroup
	for id := range a.cfg.Peers {
		all.Go(func() {
			if n := a.visit(ctx, id); n != nil {
				mu.Lock()
				defer mu.Unlock()
				there = append(there, n)
			}
		})
	}
	all.Wait()
	if len(there) == 0 {
		return nil
	}
	return slices.MaxFunc(there, func(m, n *neighbour) int {
		return cmp.Or(compareBool(m.leads(), n.leads()), compareBool(m.known, n.known), cmp.Compare(m.epoch, n.epoch),
			cmp.Compare(n.id, m.id))
	})
}

func (n *neighbour) leads() bool { return n != nil && n.known && !n.standby }

func compareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

// visit queries one peer. It returns nil if no server of ours is there.
func (a *Agent) visit(ctx context.Context, id regions.ID) *neighbour {
	conn, err := a.call(ctx, id)
	if err != nil {
		if state := sqlState(err); state == stateStarting || state == statePassword {
			return &neighbour{id: id, err: err}
		}
		return nil
	}
	defer hangUp(conn)
	u, err := a.readPeer(ctx, conn)
	if err == nil && u.standby {
		u.epoch, u.lineage, err = readLineage(ctx, conn)
	}
	return &neighbour{id, err == nil, err, u}
}

// errNoPrimary says that a first copy has to wait.
var errNoPrimary = errors.New(
	"no other region's server that answers is a primary: this one is copied once there is one")

// firstCopy finds the source for an empty folder. A server that runs here meanwhile was created by mistake.
func (a *Agent) firstCopy(ctx context.Context) error {
	if !a.isStandby() {
		if err := a.stop(ctx, a.cfg.StopTimeout); err != nil {
			return err
		}
	}
	n := a.seek(ctx)
	switch {
	case n != nil && !n.known:
		return fmt.Errorf("%w; %s does not say what it is: %w", errNoPrimary, n.id, n.err)
	case !n.leads():
		return errNoPrimary
	}
	return a.note(func(r *rejoin) { r.Primary = n.id })
}

// doubtEvery is how often an agent that created its database checks whether another region already had one.
const doubtEvery = 2 * time.Second

// doubt watches a database that was created here while all other servers were down. It becomes the deployment's
// database once another region's server shares it. If another server has an older history instead, this one was a
// mistake. Its folder is then kept aside and replaced with a copy.
func (a *Agent) doubt(ctx context.Context) error {
	for a.mem().get().Made && len(a.cfg.Peers) > 0 {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(doubtEvery):
		}
		n := a.seek(ctx)
		if n == nil || !n.known {
			continue
		}
		if n.system == a.mem().get().System {
			return a.mem().update(func(r *remembered) { r.Made = false })
		}
		if err := a.yield(ctx, n); err != nil {
			a.cfg.Log.Warn("another region has a database of another system", "peer", n.id, "err", err)
		}
	}
	return nil
}

// yield gives up a database that was created by mistake, if the other one is older.
func (a *Agent) yield(ctx context.Context, n *neighbour) error {
	if err := a.lock(ctx); err != nil {
		return err
	}
	defer a.unlock()
	if a.job.Load() != nil || !a.mem().get().Made {
		return nil
	}
	call, cancel := context.WithTimeout(ctx, seekTime)
	defer cancel()
	conn, err := a.connect(call)
	if err != nil {
		return err
	}
	epoch, mine, err := readLineage(call, conn.Conn)
	conn.done()
	if err != nil {
		return err
	}
	if !older(n.epoch, n.lineage, epoch, mine) {
		return errors.New("it is not older than the one that was made here: empty the folder of the one that is wrong")
	}
	a.cfg.Log.Warn("the database that was made here gives way to an older one; its folder is kept", "peer", n.id,
		"kept", a.cfg.Data+keptAside)
	if err := a.mem().update(func(r *remembered) {
		r.Made, r.System, r.Sync, r.Promoted = false, "", nil, nil
	}); err != nil {
		return err
	}
	return a.beginRejoin(rejoin{Primary: n.id, Copy: true, Saved: true, Exported: a.cfg.Data + keptAside})
}

// older tells whether a history has a greater epoch than another, or the same epoch and an earlier start.
func older(epoch uint64, l lineage, than uint64, other lineage) bool {
	if epoch != than || len(l) == 0 || len(other) == 0 {
		return epoch > than
	}
	at, ok := l.began()
	otherAt, otherOK := other.began()
	return ok && otherOK && at.Before(otherAt)
}

// began returns when a history's first epoch began.
func (l lineage) began() (at time.Time, ok bool) {
	text := l[slices.Min(epochsOf(l))].At
	for _, form := range []string{"2006-01-02 15:04:05.999999-07", "2006-01-02 15:04:05.999999-07:00"} {
		if at, err := time.Parse(form, text); err == nil {
			return at, true
		}
	}
	return at, false
}
