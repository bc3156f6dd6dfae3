package gossip

import (
	"math"
	"time"
)

const (
	// flapLimit is the count of recent deaths above which a node is flapping. Below flapCalm it is trusted again.
	flapLimit = 2.5
	flapCalm  = 1.0
	// flapHalf is the half-life of that count.
	flapHalf = time.Minute
	flapMost = 8
)

// damper keeps a flapping node out of use. It counts every death, and the count decays. After three quick deaths, the
// node must stay up for about 90 s to be trusted again.
type damper struct {
	count    float64
	at       time.Time
	flapping bool
}

// died counts a death.
func (d *damper) died(now time.Time) {
	d.decay(now)
	d.count = min(d.count+1, flapMost)
	if d.count > flapLimit {
		d.flapping = true
	}
}

// forgive takes back a death that was counted by mistake.
func (d *damper) forgive() {
	d.count = max(d.count-1, 0)
	d.flapping = d.flapping && d.count > flapLimit
}

// suppressed tells whether the node flaps.
func (d *damper) suppressed(now time.Time) bool {
	d.decay(now)
	if d.count < flapCalm {
		d.flapping = false
	}
	return d.flapping
}

func (d *damper) decay(now time.Time) {
	if passed := now.Sub(d.at); passed > 0 {
		d.count *= math.Exp2(-float64(passed) / float64(flapHalf))
	}
	d.at = now
}
