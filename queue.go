package shortline

import (
	"math"
	"time"
)

const (
	// MaxQueueLength is the greatest length that a queue can have; a greater result is clamped to it.
	MaxQueueLength = 1_000_000
	// Withdrawn is the length of a queue whose last report was withdrawn, so its real length is unknown. Nodes that do
	// not know this value treat it as the longest queue, and so send nobody there.
	Withdrawn = MaxQueueLength + 1
	// MaxReportedWaitS is the longest wait that can be reported, in seconds.
	MaxReportedWaitS = 24 * 60 * 60
)

// DefaultServiceS is the mean seconds to serve one person at a store that has no given or learned service time.
const DefaultServiceS = 60

// Queue is the live state of one store's line.
type Queue struct {
	// Length is the number of people waiting, 0 to MaxQueueLength, or Withdrawn.
	Length int
	// UpdatedAt is when the length was observed, in whole milliseconds UTC.
	UpdatedAt time.Time
	// Rev grows by one with every change of the row, under the row's lock. The greater one is newer.
	Rev uint64
	// LearnedS is the mean seconds to serve one person, learned from the reports so far (see Flow). 0 means unknown.
	LearnedS float64 `json:",omitempty"`
}

// QueueUpdate asks to change one store's queue. Exactly one of Length, Delta, WaitS, Withdraw and ClosedUntil is set.
type QueueUpdate struct {
	ID     StoreID
	Length *int
	Delta  *int
	// WaitS is the wait of somebody who joins now, in seconds. It is for stores that do not count people.
	WaitS *int
	// Withdraw takes the last report back.
	Withdraw bool
	// ClosedUntil closes the store until that time. A past time reopens it. It does not affect the length.
	ClosedUntil *time.Time
	// ObservedAt is when the store observed the line. Zero means the time of the commit.
	ObservedAt time.Time
}

// MaxClockSkew is how far in the future an observation may be and still be applied.
const MaxClockSkew = 5 * time.Second

// Reasons for which an update is not applied.
const (
	ReasonOlder  = "observed_at is older than what is stored"
	ReasonFuture = "observed_at is in the future; check the clock of the sender"
)

// QueueResult is the outcome of a QueueUpdate, with the current queue.
type QueueResult struct {
	Queue   Queue  `json:"queue"`
	Applied bool   `json:"applied"`
	Reason  string `json:"reason,omitempty"`  // why it was not applied
	Clamped bool   `json:"clamped,omitempty"` // the length was clamped to the range 0 to MaxQueueLength
	// Notes holds the line's notes, without Usual, after an update with WaitS or ClosedUntil. Other updates do not read
	// the notes.
	Notes *LineNotes `json:"notes,omitempty"`
}

// Apply computes the result of u on the stored queue, which is nil if it was never reported. now is the time of the
// commit. These rules are implemented only here:
//   - An absolute length or a withdrawal that was observed before the stored length is not applied.
//   - An observation more than MaxClockSkew in the future is not applied.
//   - Any other delta applies to the stored length, and never moves the time of observation back.
//
// If u is applied, the returned queue has the next Rev. The caller must first convert a wait to a length, and must
// handle ClosedUntil itself, since that does not change the queue.
func (u QueueUpdate) Apply(now time.Time, stored *Queue) QueueResult {
	now = now.UTC().Truncate(time.Millisecond)
	var q Queue
	if stored != nil {
		q = *stored
	}
	at := u.ObservedAt.UTC().Truncate(time.Millisecond)
	if u.ObservedAt.IsZero() {
		at = now
	}
	if at.After(now.Add(MaxClockSkew)) {
		return QueueResult{Queue: q, Reason: ReasonFuture}
	}
	length := q.Length
	if length == Withdrawn {
		length = 0 // a delta starts from an empty line, as if nothing had been reported
	}
	switch {
	case u.Delta != nil:
		length += *u.Delta
		if at.Before(q.UpdatedAt) {
			at = q.UpdatedAt
		}
	case !u.ObservedAt.IsZero() && at.Before(q.UpdatedAt):
		return QueueResult{Queue: q, Reason: ReasonOlder}
	case u.Withdraw:
		return QueueResult{Applied: true, Queue: Queue{Length: Withdrawn, UpdatedAt: at, Rev: q.Rev + 1}}
	default:
		length = *u.Length
	}
	res := QueueResult{Applied: true}
	res.Queue = Queue{Length: min(max(length, 0), MaxQueueLength), UpdatedAt: at, Rev: q.Rev + 1}
	res.Clamped = res.Queue.Length != length
	return res
}

// Validate reports every fault of u as one *InvalidError, or nil.
func (u QueueUpdate) Validate() error {
	var f faults
	if d := storeIDFault(string(u.ID)); d != "" {
		f.add("id", "%s", d)
	}
	said := 0
	for _, there := range [...]bool{u.Length != nil, u.Delta != nil, u.WaitS != nil, u.Withdraw, u.ClosedUntil != nil} {
		if there {
			said++
		}
	}
	switch {
	case said == 0:
		f.add("length", "exactly one of length, delta, wait_s and closed_until is required, none is there")
	case said > 1:
		f.add("length", "exactly one of length, delta, wait_s and closed_until is required, more are there")
	case u.WaitS != nil && (*u.WaitS < 0 || *u.WaitS > MaxReportedWaitS):
		f.add("wait_s", "%d is not between 0 and %d", *u.WaitS, MaxReportedWaitS)
	// JSON cannot encode some of these years.
	case u.ClosedUntil != nil && (u.ClosedUntil.UTC().Year() < 1 || u.ClosedUntil.UTC().Year() > 2200):
		f.add("closed_until", "the year %d is not between 1 and 2200", u.ClosedUntil.UTC().Year())
	case u.ClosedUntil != nil && !u.ObservedAt.IsZero():
		f.add("observed_at", "says when a line was seen; it has no place beside closed_until")
	case u.Length != nil && (*u.Length < 0 || *u.Length > MaxQueueLength):
		f.add("length", "%d is not between 0 and %d", *u.Length, MaxQueueLength)
	case u.Delta != nil && (*u.Delta < -MaxQueueLength || *u.Delta > MaxQueueLength):
		f.add("delta", "%d is not between -%d and %d", *u.Delta, MaxQueueLength, MaxQueueLength)
	}
	if y := u.ObservedAt.Year(); !u.ObservedAt.IsZero() && (y < 1970 || y > 2200) {
		f.add("observed_at", "the year %d is not between 1970 and 2200", y)
	}
	return f.err()
}

// Wait returns the expected wait of somebody who joins a queue of length people now, and a high estimate. Nine of ten
// waits stay below the high estimate. Both are rounded to whole seconds.
//
// It assumes exponential service times with mean serviceS (0 means DefaultServiceS), so the wait is Erlang distributed.
// The 90 % quantile uses the Wilson-Hilferty approximation (Proc. Natl. Acad. Sci. 17, 1931), which is within 1 % for 2
// or more people.
func Wait(length int, serviceS float64) (expected, high int) {
	if length <= 0 {
		return 0, 0
	}
	if serviceS <= 0 {
		serviceS = DefaultServiceS
	}
	const z90 = 1.2815515655446004 // standard normal quantile of 0.9
	n := float64(length)
	g := 1 - 1/(9*n) + z90/(3*math.Sqrt(n))
	return int(math.Round(n * serviceS)), int(math.Round(n * serviceS * g * g * g))
}

// Rollup sums up the applied queue updates of one store in one hour (UTC, by time of observation).
type Rollup struct {
	Hour     time.Time
	Samples  int
	Sum      int64 // of the lengths
	SumSq    int64 // of their squares
	Min, Max int
}
