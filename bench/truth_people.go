package main

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/shortline/shortline"
)

// asker is somebody who asks where the line is shortest, and goes there at once.
type asker struct {
	at     float64
	among  reporting // only shops that report this way; reportings means all shops
	x, y   float64   // metres
	radius float64
	near   []choice // within the radius, nearest first
	sent   int      // index in near of the shop that a node recommends
}

// choice is a shop within an asker's radius.
type choice struct {
	shop  int
	open  bool
	waitS float64 // the true wait now; if closed, the time until it opens, up to mostClosedS
	ageS  float64 // of the newest report; negative: none
	paceS float64 // seconds per person as a node knows it; 0: unknown
	told  []estimate
}

// estimate is a predicted wait, in seconds.
type estimate struct {
	mean, low, high float64
	known           bool
}

const (
	mostClosedS = 3600.0
	// meanWaitS is the mean wait in an open shop.
	meanWaitS = 250.0
	// These bound the number of shops within an asker's radius.
	leastNear, mostNear = 3, 15
)

// asking is the relative number of people who ask in each hour of the day.
var asking = [24]float64{2, 1, 1, 0.5, 0.5, 1, 3, 6, 8, 8, 9, 10, 12, 11, 8, 8, 9, 12, 12, 10, 8, 6, 4, 3}

// ask draws people who ask in the last week, among the given shops. People who find no open shop do not count.
func (t *town) ask(n int, among reporting, r *rand.Rand) (all []asker) {
	total := 0.0
	for _, w := range asking {
		total += w
	}
	for range n {
		hour, u := 0, r.Float64()*total
		for ; u > asking[hour]; hour++ {
			u -= asking[hour]
		}
		by := t.shops[r.IntN(len(t.shops))]
		a := asker{
			at: float64(t.weeks-1)*weekS + float64(r.IntN(7))*dayS + (float64(hour)+r.Float64())*3600, among: among,
			x: by.x + 300*r.NormFloat64(), y: by.y + 300*r.NormFloat64(),
		}
		t.look(&a, leastNear+r.IntN(mostNear-leastNear+1))
		for i := range a.near {
			t.shops[a.near[i].shop].truth(a.at, &a.near[i])
		}
		if slices.ContainsFunc(a.near, func(c choice) bool { return c.open }) {
			all = append(all, a)
		}
	}
	return all
}

// look finds the nearest shops and a radius that contains them.
func (t *town) look(a *asker, most int) {
	type hit struct {
		shop     int
		distance float64
	}
	var hits []hit
	for i, s := range t.shops {
		if a.among == reportings || s.habit == a.among {
			hits = append(hits, hit{i, math.Hypot(s.x-a.x, s.y-a.y)})
		}
	}
	slices.SortFunc(hits, func(a, b hit) int { return cmp.Compare(a.distance, b.distance) })
	most = min(most, len(hits))
	for _, h := range hits[:most] {
		a.near = append(a.near, choice{shop: h.shop})
		a.radius = h.distance + 1
	}
	if most < len(hits) {
		a.radius = (hits[most-1].distance + hits[most].distance) / 2
	}
}

// truth fills in a shop's true state at a time.
func (s *townShop) truth(at float64, c *choice) {
	c.waitS = mostClosedS
	i := s.at(at)
	if i == len(s.openings) {
		return
	}
	o := &s.openings[i]
	if at < o.from {
		c.waitS = min(mostClosedS, o.from-at)
		return
	}
	c.open = true
	_, c.waitS = o.line(at)
}

// rule is a way to answer. It sends the asker to the shop with the shortest expected wait. The nearest shop wins a tie.
type rule struct {
	name     string
	by       int // index of a contender, or byDistance or byNode
	openNow  bool
	strangeS float64 // the wait assumed for shops without an estimate
}

const (
	byDistance = -1 - iota
	byNode     // in the node's order
)

// send returns the shop to which the rule sends the asker.
func (r *rule) send(a *asker) *choice {
	if r.by == byNode {
		return &a.near[a.sent]
	}
	var best *choice
	key := 0.0
	for i := range a.near {
		c := &a.near[i]
		if r.openNow && !c.open {
			continue
		}
		k := r.strangeS
		if r.by >= 0 && c.told[r.by].known {
			k = c.told[r.by].mean
		}
		if best == nil || k < key {
			best, key = c, k
		}
	}
	return best
}

// regrets is a rule's score.
type regrets struct {
	asked, closed int
	sumS          float64 // how much longer people waited than at the best open shop
}

func (r *regrets) add(a *asker, sent *choice) {
	best := math.Inf(1)
	for _, c := range a.near {
		if c.open {
			best = min(best, c.waitS)
		}
	}
	r.asked++
	r.sumS += sent.waitS - best
	if !sent.open {
		r.closed++
	}
}

// minutes returns the mean regret.
func (r *regrets) minutes() float64 { return r.sumS / float64(r.asked) / 60 }

// nodePace returns the seconds per person that a shop states, or else those learned from its reports. 0 means unknown.
func nodePace(s *townShop, report *shortline.Queue) float64 {
	if s.givenS > 0 || report == nil {
		return s.givenS
	}
	return report.LearnedS
}
