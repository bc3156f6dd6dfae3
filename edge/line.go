package edge

import (
	"encoding/binary"
	"math"
	"strconv"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
	"github.com/shortline/shortline/insight"
)

// line is a store's expected line at some time. Searches, single queues, live updates, maps and sums all use it. It
// depends only on data from the feed and on the time, in steps, so every node gives the same result.
type line struct {
	insight.Expected
	waitS    int     // seconds until somebody who joins is served
	serviceS float64 // seconds per person
	paced    bool    // serviceS is known, not a guess
	opening  *opening
	// late means that the store closes before the wait ends.
	late bool
}

// roundS is the step to which estimated waits are rounded, in seconds.
const roundS = 15

func (l *line) known() bool { return l.Basis != insight.Nothing }

// line returns the line at t, which may be in the future. o is the store's opening at t. A closed store has no line.
func (sl *slot) line(a *attrs, q liveQueue, o *opening, t time.Time) line {
	l := line{opening: o}
	if o.state == shortline.Closed {
		return l
	}
	l.serviceS, l.paced = q.serviceS(a), a.serviceS > 0 || q.learned > 0
	var report *insight.Report
	if q.known() {
		report = &insight.Report{Length: float64(q.length()), At: q.updatedAt()}
		if q.waitS > 0 {
			report.Length = float64(q.waitS) / l.serviceS
		}
	}
	habit := sl.usual()
	l.Expected = habit.Expect(report, t, a.waitClock())
	if !l.known() {
		return l
	}
	wait := l.Length * l.serviceS
	if l.Var > 0 { // Round an estimate. Seconds would be false precision, and similar waits then rank by distance.
		wait = math.Round(wait/roundS) * roundS
	}
	l.waitS = seconds(wait)
	l.late = !o.closesAt.IsZero() && o.closesAt.Sub(t) < time.Duration(l.waitS)*time.Second
	return l
}

// bounds returns the 10th and 90th percentile of the wait, in seconds. Ranking does not need them.
func (l *line) bounds() (lowS, highS int) {
	_, low, high := l.Wait(l.serviceS, l.paced)
	return min(l.waitS, seconds(low)), max(l.waitS, seconds(high))
}

// tellsSame reports whether two lines look the same in responses.
func (l *line) tellsSame(o *line) bool {
	return l.waitS == o.waitS && l.Var == o.Var && l.Basis == o.Basis && l.late == o.late &&
		l.opening.all == o.opening.all
}

// near reports whether two lines are too similar to be worth an update: the waits differ by less than a minute or a
// fifth.
func (l *line) near(o *line) bool {
	apart := max(l.waitS-o.waitS, o.waitS-l.waitS)
	return l.known() == o.known() && l.late == o.late && l.opening.state == o.opening.state &&
		(apart < 60 || 5*apart < l.waitS)
}

// basisText names the basis of a wait in responses.
var basisText = [...]string{
	insight.UsualAlone: "usual", insight.ReportUsual: "report_and_usual", insight.ReportAlone: "report",
}

// appendReportedWait writes the reported wait, if the store reported one instead of a length.
func appendReportedWait(b []byte, q liveQueue) []byte {
	if q.waitS > 0 {
		b = strconv.AppendInt(append(b, `,"reported_wait_s":`...), int64(q.waitS), 10)
	}
	return b
}

// appendWait writes the members of a known wait.
func (l *line) appendWait(b []byte) []byte {
	low, high := l.bounds()
	b = strconv.AppendInt(append(b, `,"wait_s":`...), int64(l.waitS), 10)
	b = strconv.AppendInt(append(b, `,"wait_low_s":`...), int64(low), 10)
	b = strconv.AppendInt(append(b, `,"wait_high_s":`...), int64(high), 10)
	b = append(append(append(b, `,"basis":"`...), basisText[l.Basis]...), '"')
	if l.late {
		b = append(b, `,"closes_first":true`...)
	}
	return b
}

// until returns when the line may next change without a new report.
func (sl *slot) until(a *attrs, q liveQueue, l *line, now time.Time) time.Time {
	_, offset := now.In(a.waitClock()).Zone()
	until := now.Add(time.Duration(3600-(now.Unix()+int64(offset))%3600) * time.Second)
	habit := sl.usual()
	if next := habit.NextStep(now.Sub(q.updatedAt())); q.known() && next > 0 && q.updatedAt().Add(next).Before(until) {
		until = q.updatedAt().Add(next)
	}
	if o := l.opening; o.until > 0 && o.until < until.Unix() {
		until = time.Unix(o.until, 0)
	}
	return until
}

// usual reads the store's habit. During an update a reader may see a mix of two habits, which are a day apart.
func (sl *slot) usual() (h insight.Habit) {
	for word := range sl.habit {
		binary.LittleEndian.PutUint64(h[8*word:], sl.habit[word].Load())
	}
	return h
}

func (sl *slot) setHabit(h insight.Habit) {
	for word := range sl.habit {
		sl.habit[word].Store(binary.LittleEndian.Uint64(h[8*word:]))
	}
}

// setNotes stores the notes and reports whether subscribers need an update. Set the queue that came with them first.
func (sl *slot) setNotes(n *shortline.LineNotes) bool {
	if len(n.Usual) == len(insight.Habit{}) {
		sl.setHabit(insight.Habit(n.Usual))
	}
	var old notes
	if kept := sl.notes.Load(); kept != nil {
		old = *kept
	}
	next := old
	if n.ClosedAt.After(old.closedAt) {
		next.closedAt, next.closedUntil = n.ClosedAt, n.ClosedUntil
	}
	if n.WaitRev == sl.queueRev {
		next.waitS = uint32(n.WaitS)
	}
	sl.putNotes(next)
	return next != old
}

func (sl *slot) putNotes(n notes) {
	if n == (notes{}) {
		sl.notes.Store(nil)
		return
	}
	sl.notes.Store(&n)
}

// opening returns the store's current opening. A reported closing overrides the hours.
func (sl *slot) opening(a *attrs, now time.Time) *opening {
	if n := sl.notes.Load(); n != nil && now.Before(n.closedUntil) {
		return a.closedUntil(n.closedUntil)
	}
	return a.schedule.opening(now)
}

// openingAt computes the opening at any time, without the cache.
func (sl *slot) openingAt(a *attrs, t time.Time) *opening {
	if n := sl.notes.Load(); n != nil && t.Before(n.closedUntil) {
		return a.closedUntil(n.closedUntil)
	}
	return a.schedule.openingAt(t)
}

// closedUntil returns the opening of a store that is closed until t. After t it opens as soon as its hours allow.
func (a *attrs) closedUntil(t time.Time) *opening {
	opens := t.In(a.waitClock())
	if next := a.schedule.openingAt(t); next.state == shortline.Closed {
		opens = next.opensAt
	}
	o := newOpening(shortline.Closed, opens, time.Time{})
	o.until = t.Unix()
	return o
}

// Sort keys for a ranking by wait. Known waits come first, then unknown waits, then stores that close before a customer
// would be served. Closed stores come last, by opening time.
const (
	keyUnknown = 1e9 * (iota + 1)
	keyLate
	keyClosed
	keyNever = 4e9
)

// way returns the seconds of travel that count in the ranking.
func (q *nearbyQuery) way(distance geo.Metres) float64 {
	if q.rank == byFastest {
		return float64(distance) / q.speed
	}
	return 0
}

// rankKey returns a store's first sort key. Distance and id break ties.
func (q *nearbyQuery) rankKey(f *found, now time.Time) float64 {
	t, way := q.when(now), q.way(f.distance)
	l := f.slot.line(f.record.attrs, f.queue, q.opening(f.slot, f.record.attrs, now), t)
	o := l.opening
	switch {
	case o.state == shortline.Closed && o.opensAt.IsZero():
		return keyNever
	case o.state == shortline.Closed:
		return keyClosed + max(0, o.opensAt.Sub(t).Seconds())
	case !o.closesAt.IsZero() && o.closesAt.Sub(t).Seconds() < way+float64(l.waitS):
		return keyLate + way
	case !l.known():
		return keyUnknown
	}
	return float64(l.waitS) + way
}
