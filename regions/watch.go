package regions

import (
	"errors"
	"time"
)

// Watch turns a controller's periodic observations into durations. It has no clock. Every call gets the time since some
// fixed moment, which must not run backwards. It is not safe for concurrent use.
type Watch struct {
	sights map[ID]*watched
	led    mark
	term   uint64
	step   mark
	doing  string // the operation and step that the step field times
}

type watched struct {
	status                DatabaseStatus
	known                 bool
	err                   string
	silent, failing, away mark
	steady, gone, ahead   mark
	others                map[ID]LSN // for a read-only primary: the others' positions before this response
}

// aheadFor is how long a standby must be ahead of the primary before it stays marked as ahead. The primary writes a
// little WAL by itself, which could hide the gap.
const aheadFor = time.Second

// mark records whether a condition holds, and since when.
type mark struct {
	since time.Duration
	on    bool
}

func (m *mark) set(on bool, now time.Duration) {
	if on && !m.on {
		m.since = now
	}
	m.on = on
}

// age is at least 1 ns while the condition holds, so 0 means that it does not hold.
func (m mark) age(now time.Duration) time.Duration {
	if !m.on {
		return 0
	}
	return max(1, now-m.since)
}

// Saw notes the answer of a database's agent, or that there was none.
func (w *Watch) Saw(id ID, st DatabaseStatus, err error, now time.Duration) {
	if w.sights == nil {
		w.sights = map[ID]*watched{}
	}
	d := w.sights[id]
	if d == nil {
		d = &watched{}
		w.sights[id] = d
	}
	d.silent.set(err != nil, now)
	d.gone.set(errors.Is(err, ErrGone), now)
	d.err = st.Err
	if err != nil {
		d.err = err.Error()
		d.failing.set(true, now)
		return
	}
	d.status, d.known, d.others = st, true, nil
	if st.Role == RolePrimary && st.ReadOnly {
		d.others = map[ID]LSN{}
		for other, o := range w.sights {
			d.others[other] = o.status.Position
		}
	}
	d.failing.set(st.Role != RolePrimary && st.Role != RoleStandby, now)
}

// Leads notes whether this controller leads, and in which term.
func (w *Watch) Leads(term uint64, leads bool, now time.Duration) {
	if term != w.term {
		w.led.on = false
	}
	if leads && !w.led.on {
		w.sights = nil // observations from an earlier term are stale
	}
	w.term = term
	w.led.set(leads, now)
}

// Term returns the raft term of the controller's latest observations.
func (w *Watch) Term() uint64 { return w.term }

// Situation puts together what is known. renewed is how long ago this controller applied the last renewal, in any term.
func (w *Watch) Situation(s State, renewed, now time.Duration) Situation {
	doing := ""
	if op := s.Operation; op != nil {
		doing = utoa(op.Epoch) + string(op.Step)
	}
	if doing != w.doing {
		w.doing, w.step = doing, mark{}
	}
	w.step.set(doing != "", now)
	out := Situation{State: s, Term: w.term, Led: w.led.age(now), Lapsed: renewed, InHand: w.step.age(now),
		Sights: make(map[ID]Sight, len(w.sights))}
	out.Renewed = min(renewed, out.Led)
	primary := w.sights[s.Primary]
	for _, id := range s.Databases() {
		d := w.sights[id]
		if d == nil {
			out.Sights[id] = Sight{Unmatched: id != s.Primary}
			continue
		}
		unmatched := false
		if id != s.Primary {
			streams := d.known && !d.silent.on && d.status.Streaming && d.status.Upstream == s.Primary
			if primary != nil && primary.known && !primary.failing.on {
				_, streams = primary.status.Standbys[id]
			}
			d.away.set(!streams, now)
			d.steady.set(streams, now)
			lacks := false
			if primary != nil && primary.others != nil && !primary.failing.on {
				had, matched := primary.others[id]
				lacks, unmatched = had > primary.status.Position || d.ahead.age(now) >= aheadFor, !matched
			}
			d.ahead.set(lacks, now)
		}
		out.Sights[id] = Sight{Status: d.status, Known: d.known, Err: d.err, Silent: d.silent.age(now),
			Gone: d.gone.age(now), Failing: d.failing.age(now),
			Away: d.away.age(now), Steady: d.steady.age(now), Ahead: d.ahead.age(now), Unmatched: unmatched}
	}
	return out
}
