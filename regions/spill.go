package regions

import (
	"math"
	"time"
)

// SpillLimit is the share of a region's capacity above which clients are sent elsewhere.
const SpillLimit = 0.8

const (
	// spillFelt is how long clients take to follow a new share. DNS answers live for half a minute.
	spillFelt = 30 * time.Second
	// spillPace is how long the share takes to move most of the way to its target. It exceeds spillFelt, so that a
	// change shows its effect before the next one.
	spillPace = 60 * time.Second
	// spillSlack is how far the share may be from its target without being changed.
	spillSlack = 0.01
	// spillMost is the greatest share. Some clients must stay, to show whether the load is still there.
	spillMost = 0.95
)

// Spill computes, at one node, the share of its region's nearest clients that should go elsewhere. All nodes of a
// region publish their result and start from the mean, so they agree. Spill has no clock: the caller says how much time
// has passed.
type Spill struct {
	felt float64 // an estimate of the share that clients follow by now
	have bool
}

// Step returns the share to publish. load is the used fraction of the region's capacity. share is the mean that its
// nodes publish. room is what the other regions could take, as a fraction of this region's capacity.
func (s *Spill) Step(load, share, room float64, passed time.Duration) float64 {
	if !s.have {
		s.felt, s.have = share, true
	}
	s.felt += (share - s.felt) * (1 - math.Exp(-float64(passed)/float64(spillFelt)))
	if load <= 0 && share == 0 {
		return 0
	}
	wish := load / (1 - min(s.felt, spillMost)) // the load if no client were sent away
	right := 0.0
	if wish > SpillLimit {
		right = 1 - SpillLimit/wish
		right = min(right, s.felt+room/wish, spillMost) // do not send clients to regions that are full
	}
	step := right - share
	if math.Abs(step) < spillSlack && right != 0 {
		return share
	}
	next := share + step*(1-math.Exp(-float64(passed)/float64(spillPace)))
	if next < spillSlack/2 && right == 0 {
		return 0
	}
	return min(max(next, 0), spillMost)
}
