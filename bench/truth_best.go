package main

import "math"

// belief is the best that can be known of a shop's line from its reports: the exact chances of each length, of a rush and of how busy the day
// is, for somebody who knows how its reports come about, and the shop's true rates in all hours that it ever reports. Of the others its reports say nothing; they
// are taken to be as those. No rule can do better with them.
//
// Between reports the chances move as those of the Markov chain that the shop is (uniformization: of a number of possible events that is
// Poisson distributed, each may change something or not). A report then rules out what does not go with it.
type belief struct {
	shop *townShop
	at   float64
	// now[h*room+n] is the chance of n people in the hidden state h, which is a day's level and how many parts are left of a rush. From n = top on
	// there is nothing in now, nor in next and sum, which are used for a step.
	now, next, sum []float64
	top            int
	joins          []float64 // as now: people who join, for each who comes on an ordinary day
	silent         float64   // from when on the shop never reports on this day
	rate           float64   // at which people come then, as far as anybody can know
}

const (
	rushStates   = rushPhases + 1
	hiddenStates = len(dayLevels) * rushStates
	// leastChance is what may be left out of a step.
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

// forward brings the chances to a time within the same opening.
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

// step moves the chances on by a time in which people come at one rate.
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
			break // what is left is rounding
		}
	}
	b.now, b.sum = b.sum, b.now
	b.cut()
}

// gather adds the chances as they are now to sum.
func (b *belief) gather(weight float64) {
	for lo := 0; lo < len(b.now); lo += b.shop.room {
		now, sum := b.now[lo:lo+b.top], b.sum[lo:lo+b.top]
		for n, p := range now {
			sum[n] += weight * p
		}
	}
}

// cut leaves out the longest lines while hardly anything is there.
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

// event is one possible event: with the chances of one comer and of one being served.
func (b *belief) event(come, serve, all float64) {
	room := b.shop.room
	b.top = min(b.top+1, room)
	begins, ends := rushesHour/3600/all, 1/rushPhaseS/all
	for h := range hiddenStates {
		lo := h * room
		// A rush begins with all of its parts and loses one after the other.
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
		next[0] += serve * now[0] // nobody is served where nobody waits
		for n, p := range now[1:] {
			next[n] += serve * p
		}
	}
	b.now, b.next = b.next, b.now
}

// see takes a report of the time to which the chances were brought.
func (b *belief) see(people int) {
	total := 0.0
	for n := range b.top {
		chance := b.shop.habit.chance(n, people)
		for i := n; i < len(b.now); i += b.shop.room {
			b.now[i] *= chance
			total += b.now[i]
		}
	}
	if total == 0 { // it was left out as next to impossible
		b.certain(min(people, b.shop.room-1))
		return
	}
	for i := range b.now {
		b.now[i] /= total
	}
}

// certain says that the line is so long.
func (b *belief) certain(people int) {
	clear(b.now)
	clear(b.next)
	clear(b.sum)
	b.now[people], b.top = 1, people+1
}

// lengths are the chances of each length.
func (b *belief) lengths() []float64 {
	out := make([]float64, b.shop.room)
	for h := range hiddenStates {
		for n := range b.top {
			out[n] += b.now[h*b.shop.room+n]
		}
	}
	return out
}

// waitOf is the wait that lengths of these chances mean: the mean, and the 10 % and 90 % quantiles.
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

// waitWithin is the chance that a wait ends within a time: no more people wait than would be served in it, a number that is Poisson distributed.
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
