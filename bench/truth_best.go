package main

import "math"

// belief is the best that can be known about a shop's line from its reports. It holds the exact probabilities of each
// length, of a rush, and of how busy the day is. It knows how the reports are made, and the shop's true rates in all
// hours in which the shop ever reports. The reports say nothing about the other hours, so it assumes the mean rate of
// the reported ones. No rule can do better with the same reports.
//
// The shop is a Markov chain. Between reports the probabilities evolve by uniformization: the number of possible events
// is Poisson distributed, and each event may or may not change the state. A report then rules out the states that
// contradict it.
type belief struct {
	shop *townShop
	at   float64
	// now[h*room+n] is the probability of n people in hidden state h. A hidden state is the day's level and the
	// remaining phases of a rush. next and sum are scratch space for a step. All three are zero for n >= top.
	now, next, sum []float64
	top            int
	joins          []float64 // indexed like now: people who join, per arrival on an ordinary day
	silent         float64   // when the shop stops reporting for the day
	rate           float64   // the assumed arrival rate after that
}

const (
	rushStates   = rushPhases + 1
	hiddenStates = len(dayLevels) * rushStates
	// leastChance is the probability that a step may ignore.
	leastChance = 1e-8
)

func newBelief(s *townShop) *belief {
	n := hiddenStates * s.room
	b := &belief{shop: s, now: make([]float64, n), next: make([]float64, n), sum: make([]float64, n),
		joins: make([]float64, n)}
	for h := range hiddenStates {
		factor := dayLevels[h/rushStates].factor
		if h%rushStates > 0 {
			factor *= rushFactor
		}
		for n := range s.room {
			b.joins[h*s.room+n] = factor * s.joins(n)
		}
	}
	return b
}

// open begins a day: nobody is there, and there is no rush.
func (b *belief) open(at float64) {
	b.at, b.silent = at, math.Inf(1)
	if b.shop.habit == morningsOnly {
		b.silent, b.rate = at+morningS, 0
		for t := at; t < b.silent; t += rateStepS {
			rate, _ := b.shop.comers(t)
			b.rate += rate * rateStepS / morningS
		}
	}
	b.certain(0)
	b.now[0] = 0
	for level, l := range dayLevels {
		b.now[level*rushStates*b.shop.room] = l.share
	}
}

// forward advances the probabilities to a time within the same opening.
func (b *belief) forward(to float64) {
	for b.at < to {
		rate, until := b.shop.comers(b.at)
		until = min(until, to)
		if b.at >= b.silent {
			rate = b.rate
		}
		b.step(rate, until-b.at)
		b.at = until
	}
}

// step advances the probabilities over an interval with a constant arrival rate.
func (b *belief) step(rate, seconds float64) {
	serve := 1 / b.shop.paceS
	busiest := dayLevels[len(dayLevels)-1].factor * rushFactor
	all := rate*busiest + serve + 1/rushPhaseS // events a second, at most
	mean := all * seconds
	weight := math.Exp(-mean)
	left := 1 - weight
	clear(b.sum)
	b.gather(weight)
	for k := 1.0; left > leastChance; k++ {
		b.event(rate/all, serve/all, all)
		weight *= mean / k
		left -= weight
		b.gather(weight)
		if weight < leastChance/1000 && k > mean {
			break // the rest is rounding error
		}
	}
	b.now, b.sum = b.sum, b.now
	b.cut()
}

// gather adds the current probabilities, weighted, to sum.
func (b *belief) gather(weight float64) {
	for lo := 0; lo < len(b.now); lo += b.shop.room {
		now, sum := b.now[lo:lo+b.top], b.sum[lo:lo+b.top]
		for n, p := range now {
			sum[n] += weight * p
		}
	}
}

// cut drops the longest lines while their probability is negligible.
func (b *belief) cut() {
	for rest := 0.0; b.top > 1; b.top-- {
		for i := b.top - 1; i < len(b.now); i += b.shop.room {
			rest += b.now[i]
		}
		if rest > leastChance {
			return
		}
		for i := b.top - 1; i < len(b.now); i += b.shop.room {
			b.now[i], b.next[i], b.sum[i] = 0, 0, 0
		}
	}
}

// event applies one possible event, given the probabilities of an arrival and of a service.
func (b *belief) event(come, serve, all float64) {
	room := b.shop.room
	b.top = min(b.top+1, room)
	begins, ends := rushesHour/3600/all, 1/rushPhaseS/all
	for h := range hiddenStates {
		lo := h * room
		// A rush begins with all its phases and counts them down.
		from, into, out := lo+room, ends, ends
		switch h % rushStates {
		case 0:
			out = begins
		case rushPhases:
			from, into = lo-rushPhases*room, begins
		}
		now, next, joins, before := b.now[lo:lo+b.top], b.next[lo:lo+b.top], b.joins[lo:lo+b.top],
			b.now[from:from+b.top]
		joined := 0.0
		for n, p := range now {
			join := come * joins[n] * p
			next[n] = (1-out-serve)*p + into*before[n] + joined - join
			joined = join
		}
		next[0] += serve * now[0] // nobody is served from an empty line
		for n, p := range now[1:] {
			next[n] += serve * p
		}
	}
	b.now, b.next = b.next, b.now
}

// see applies a report. The probabilities must have been advanced to its time.
func (b *belief) see(people int) {
	total := 0.0
	for n := range b.top {
		chance := b.shop.habit.chance(n, people)
		for i := n; i < len(b.now); i += b.shop.room {
			b.now[i] *= chance
			total += b.now[i]
		}
	}
	if total == 0 { // this length was dropped as nearly impossible
		b.certain(min(people, b.shop.room-1))
		return
	}
	for i := range b.now {
		b.now[i] /= total
	}
}

// certain sets the line to a known length.
func (b *belief) certain(people int) {
	clear(b.now)
	clear(b.next)
	clear(b.sum)
	b.now[people], b.top = 1, people+1
}

// lengths returns the probability of each length.
func (b *belief) lengths() []float64 {
	out := make([]float64, b.shop.room)
	for h := range hiddenStates {
		for n := range b.top {
			out[n] += b.now[h*b.shop.room+n]
		}
	}
	return out
}

// waitOf turns the probabilities of lengths into a wait: the mean, and the 10 % and 90 % quantiles.
func waitOf(lengths []float64, paceS float64) estimate {
	e := estimate{known: true}
	for n, p := range lengths {
		e.mean += p * float64(n) * paceS
	}
	e.low, e.high = waitQuantile(lengths, paceS, 0.1), waitQuantile(lengths, paceS, 0.9)
	return e
}

// waitQuantile is the time within which a share of waits ends.
func waitQuantile(lengths []float64, paceS, share float64) float64 {
	if lengths[0] >= share {
		return 0
	}
	low, high := 0.0, 4*float64(len(lengths))*paceS
	for range 24 {
		if middle := (low + high) / 2; waitWithin(lengths, paceS, middle) < share {
			low = middle
		} else {
			high = middle
		}
	}
	return high
}

// waitWithin returns the probability that a wait ends within a time. It does if no more people wait than can be served
// in that time. That number is Poisson distributed.
func waitWithin(lengths []float64, paceS, seconds float64) (p float64) {
	served := seconds / paceS
	chance, shorter, rest := math.Exp(-served), 0.0, 1.0
	for n, l := range lengths {
		if n > 0 {
			chance *= served / float64(n)
		}
		shorter += l
		rest -= chance
		p += chance * shorter
	}
	return p + max(0, rest)
}
