package shortline

import (
	"math"
	"time"
)

// Flow estimates the pace of a line from its reports. It is stored with the queue, and Seen advances it with every
// applied update. The result does not depend on how updates are batched into transactions. The zero value has no data.
//
// Reports only sample the length, so arrivals hide departures. Counting only the decreases misses between a half and
// four fifths of the people served. Let people arrive at rate a and leave at rate m. Then the length minus (a-m)t is a
// martingale whose square grows by a+m a second. This holds whether it is sampled at fixed times, at each event, or
// when it has changed. So for a step x during a busy time t, the mean of (x²-x)/2 is m·t, the number served. (A further
// term, (a-m)²t²/2, is small for short steps.) Steps of one person count exactly: 1 for a departure, 0 for an arrival.
// A step counts only if it begins with two or more people, so that the line rarely runs empty during it.
//
// TestFlow measures the error by simulation:
//   - If each person is reported, or the length every 10 to 30 s, the error is within 40 %, and mostly within 10 %.
//   - With one report a minute and very regular service, the estimate is up to 45 % too long.
//   - The error is larger if few people are served fast and reports are minutes apart, because a line that was empty
//     between two reports looks busy.
type Flow struct {
	// Served is the estimated number of people served. BusyMS is the time that this took, in milliseconds.
	Served, BusyMS int64
}

const (
	// flowGap is the longest step that counts. Anything may have happened during a longer one.
	flowGap = 8 * time.Minute
	// flowStep is the largest change in length that counts. A larger one is a recount.
	flowStep = 12
	// flowLeast is how many people must wait when a step begins.
	flowLeast = 2
	// flowMemory is the number of people served at which the past data is halved. That takes a day or a few.
	flowMemory = 1000
	// flowEvidence is how many people must be served before a pace is reported. It is also the weight of the prior:
	// that many people are assumed to have taken DefaultServiceS.
	flowEvidence = 20
	// These bound the reported service time, in seconds.
	leastServiceS, mostServiceS = 1, 3600
)

// Seen returns the flow after the applied update u, which changed the queue from before to after.
func (f Flow) Seen(u *QueueUpdate, before, after *Queue) Flow {
	t := after.UpdatedAt.Sub(before.UpdatedAt)
	x := int64(after.Length - before.Length)
	if u.Delta != nil && t > flowGap { // a sender of deltas would have reported any event in the gap
		t, x = flowGap, 0
	}
	if before.Length < flowLeast || t < 0 || t > flowGap || x > flowStep || x < -flowStep {
		return f
	}
	if u.Delta != nil { // the sender counts arrivals and departures
		f.Served += max(0, -x)
	} else {
		f.Served += (x*x - x) / 2
	}
	f.BusyMS += t.Milliseconds()
	if f.Served >= flowMemory {
		f.Served, f.BusyMS = f.Served/2, f.BusyMS/2
	}
	return f
}

// ServiceS returns the mean seconds to serve one person, rounded to a hundredth. It is 0 until there is enough data.
func (f Flow) ServiceS() float64 {
	if f.Served < flowEvidence {
		return 0
	}
	s := (float64(f.BusyMS)/1000 + flowEvidence*DefaultServiceS) / float64(f.Served+flowEvidence)
	return math.Round(min(max(s, leastServiceS), mostServiceS)*100) / 100
}
