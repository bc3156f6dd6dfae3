package main

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/shortline/shortline"
)

// town is a simulation, so the true waits are known. Its shops lie on a plane. Each has one counter and one line,
// simulated event by event. Times are seconds since the first Monday, 00:00, on the town's clock.
type town struct {
	seed  uint64
	began time.Time
	shops []*townShop
	weeks int // people ask in the last week
}

const (
	townSeed  = 0x7075e
	dayS      = 24 * 3600.0
	weekS     = 7 * dayS
	townWidth = 6000.0 // metres
	// rateStepS is how long the arrival rate stays constant before it follows the daily rhythm.
	rateStepS = 300.0
	// A rush begins rushesHour times an hour and brings rushFactor times the people. It has rushPhases exponential
	// phases of rushPhaseS each, so eight rushes in ten last 9 to 43 minutes.
	rushesHour, rushFactor = 0.25, 2.3
	rushPhases, rushPhaseS = 3, 8 * 60.0
)

// The purposes of a town's random number generators.
const (
	forAskers uint64 = iota << 32
	forShops
	forLines
	forReports
)

// dayLevels are the relative levels of traffic that a day can have, with their shares of all days.
var dayLevels = [...]struct{ factor, share float64 }{{0.65, 0.25}, {1, 0.5}, {1.35, 0.25}}

// shopKind is a daily rhythm. It has peaks, and a list of opening hours from which each shop gets one.
type shopKind struct {
	name     string
	share    int // percentage of shops
	hours    []string
	peaks    []peak
	saturday float64 // arrivals relative to a working day
	sunday   float64
}

// peak is a bell curve over the hours of a day. Heights add up to the share of time that the counter is busy.
type peak struct{ hour, width, height float64 }

var shopKinds = []shopKind{
	{"bakery", 20,
		[]string{"Mo-Sa 06:30-18:00", "Mo-Su 07:00-17:00", "Tu-Su 06:00-14:00", "Mo-Fr 06:30-18:30; Sa,Su 07:00-13:00"},
		[]peak{{8, 1.2, 0.6}, {12.5, 1, 0.25}, {16, 1.5, 0.25}}, 1.15, 1.2},
	{"lunch", 20, []string{"Mo-Su 11:00-22:00", "Mo-Fr 10:30-15:30", "Mo-Sa 11:00-21:00", "We-Mo 11:30-23:00"},
		[]peak{{12.6, 0.8, 0.75}, {19, 1.3, 0.6}}, 0.9, 0.8},
	{"grocer", 25,
		[]string{"Mo-Sa 07:00-21:00", "Mo-Su 08:00-22:00", "Mo-Sa 08:00-20:00", "Mo-Fr 08:00-19:00; Sa 08:00-18:00"},
		[]peak{{11, 2.5, 0.4}, {17.7, 1.5, 0.65}}, 1.25, 0.9},
	{"office", 20, []string{"Mo-Fr 09:00-18:00", "Mo-Fr 08:30-17:00; Sa 09:00-13:00",
		"Mo,Tu,Th,Fr 08:00-16:00; We 08:00-12:00", "Mo-Sa 09:00-18:30"},
		[]peak{{10.5, 1.2, 0.6}, {12.5, 1, 0.3}, {16, 1.2, 0.55}}, 1.1, 1},
	{"late", 15, []string{"Mo-Su 17:00-03:00", "Tu-Su 18:00-04:00", "Mo-Su 05:00-01:00", "Mo-Su 12:00-02:00"},
		[]peak{{8, 1.5, 0.4}, {19.5, 1.8, 0.5}, {23.5, 1.5, 0.45}}, 1.3, 0.9},
}

// townShop holds a shop's true state and what it reports about itself.
type townShop struct {
	id       shortline.StoreID
	x, y     float64 // metres
	kind     *shopKind
	text     string // opening hours
	hours    *shortline.Hours
	paceS    float64 // mean time to serve one person
	patience float64 // the wait in seconds at which only 1/e of arrivals join the line
	givenS   float64 // the pace that the store states; 0: none
	busy     float64 // relative to other shops of its kind
	habit    reporting
	room     int // nobody joins a line of room-1 people
	openings []opening
}

// opening is the time from when a shop opens until it closes. The line begins empty. After closing nobody joins, but
// the people in line are still served.
type opening struct {
	from, to     float64
	comes, goes  []float64 // the times at which people joined and were served, in order
	rushes, busy int       // the number of rushes, and the day's level
}

// newTown builds a town and simulates its weeks.
func newTown(shops, weeks int, seed uint64) (*town, error) {
	t := &town{seed: seed, began: time.Date(2026, 1, 5, 0, 0, 0, 0, time.UTC), weeks: weeks}
	for i := range shops {
		s, err := newTownShop(i, rand.New(rand.NewPCG(seed, forShops+uint64(i))))
		if err != nil {
			return nil, err
		}
		t.shops = append(t.shops, s)
	}
	for i, s := range t.shops {
		r := rand.New(rand.NewPCG(seed, forLines+uint64(i)))
		for _, span := range s.spans(t.began, float64(weeks)*weekS) {
			s.openings = append(s.openings, s.live(r, span[0], span[1]))
		}
	}
	return t, nil
}

func newTownShop(i int, r *rand.Rand) (*townShop, error) {
	s := &townShop{id: storeID(i), kind: &shopKinds[0], busy: 0.8 + 0.8*r.Float64()}
	for n, k := r.IntN(100), 0; n >= shopKinds[k].share; k++ {
		n -= shopKinds[k].share
		s.kind = &shopKinds[k+1]
	}
	// A third of the shops are in the centre, and the others anywhere.
	s.x, s.y = townWidth*r.Float64(), townWidth*r.Float64()
	if r.IntN(3) == 0 {
		s.x, s.y = townWidth/2+400*r.NormFloat64(), townWidth/2+400*r.NormFloat64()
	}
	s.paceS, s.patience = 20*math.Pow(15, r.Float64()), 900*math.Pow(4, r.Float64())
	if r.IntN(2) == 0 {
		s.givenS = max(10, 10*math.Round(s.paceS*(0.85+0.3*r.Float64())/10)) // a rough human estimate
	}
	s.habit = drawReporting(r)
	s.room = s.places()
	s.text = s.kind.hours[r.IntN(len(s.kind.hours))]
	var err error
	if s.hours, err = shortline.ParseHours(s.text); err != nil {
		return nil, fmt.Errorf("hours of a %s: %w", s.kind.name, err)
	}
	return s, nil
}

// places returns the shop's longest possible line plus one. In a rush, the line grows until people join no faster than
// they are served. places adds a margin to that length.
func (s *townShop) places() int {
	people := s.patience / s.paceS
	return int(people*math.Log(2*rushFactor) + 6*math.Sqrt(people) + 6)
}

func (t *town) time(at float64) time.Time {
	return t.began.Add(time.Duration(at * float64(time.Second))).Truncate(time.Millisecond)
}

// spans returns the openings that begin within the given number of seconds.
func (s *townShop) spans(began time.Time, within float64) (all [][2]float64) {
	state := s.hours.StateAt(began, nil)
	for at := began; at.Sub(began).Seconds() < within; {
		next, to, ok := s.hours.NextChange(at, nil, 8*24*time.Hour)
		if !ok {
			return all
		}
		if state == shortline.Open && at.After(began) {
			all = append(all, [2]float64{at.Sub(began).Seconds(), next.Sub(began).Seconds()})
		}
		at, state = next, to
	}
	return all
}

// comers returns the arrivals per second at a time on an ordinary day, and the time at which that rate ends.
func (s *townShop) comers(at float64) (rate, until float64) {
	step := math.Floor(at/rateStepS) * rateStepS
	middle := step + rateStepS/2
	hour, share := math.Mod(middle/3600, 24), 0.25
	for _, p := range s.kind.peaks {
		gap := math.Abs(hour - p.hour)
		gap = min(gap, 24-gap) / p.width
		share += p.height * math.Exp(-gap*gap/2)
	}
	switch int(middle/dayS) % 7 {
	case 5:
		share *= s.kind.saturday
	case 6:
		share *= s.kind.sunday
	}
	return s.busy * share / s.paceS, step + rateStepS
}

// joins returns the share of arrivals who join a line of n people.
func (s *townShop) joins(n int) float64 {
	if n >= s.room-1 {
		return 0
	}
	return math.Exp(-float64(n) * s.paceS / s.patience)
}

// live simulates an opening, event by event.
func (s *townShop) live(r *rand.Rand, from, to float64) opening {
	o := opening{from: from, to: to}
	for u := r.Float64(); u > dayLevels[o.busy].share && o.busy < len(dayLevels)-1; o.busy++ {
		u -= dayLevels[o.busy].share
	}
	line, rush, at := 0, 0, from // rush counts the remaining phases of a rush
	for at < to {
		rate, until := s.comers(at)
		until = min(until, to)
		join := rate * dayLevels[o.busy].factor * s.joins(line)
		change := rushesHour / 3600
		if rush > 0 {
			join *= rushFactor
			change = 1 / rushPhaseS
		}
		serve := 0.0
		if line > 0 {
			serve = 1 / s.paceS
		}
		at += r.ExpFloat64() / (join + serve + change)
		if at >= until { // no event in this step; the process is memoryless, so draw again
			at = until
			continue
		}
		switch u := r.Float64() * (join + serve + change); {
		case u < join:
			line++
			o.comes = append(o.comes, at)
		case u < join+serve:
			line--
			o.goes = append(o.goes, at)
		case rush > 0:
			rush--
		default:
			rush = rushPhases
			o.rushes++
		}
	}
	for ; line > 0; line-- {
		at += r.ExpFloat64() * s.paceS
		o.goes = append(o.goes, at)
	}
	return o
}

// at returns the index of the opening that contains a time, or else of the next opening.
func (s *townShop) at(at float64) int {
	i, _ := slices.BinarySearchFunc(s.openings, at, func(o opening, at float64) int {
		if o.to <= at {
			return -1
		}
		return 1
	})
	return i
}

// line returns the number of people in line at a time within the opening, and the time until the last is served.
func (o *opening) line(at float64) (people int, waitS float64) {
	come, _ := slices.BinarySearch(o.comes, at)
	gone, _ := slices.BinarySearch(o.goes, at)
	if come == gone {
		return 0, 0
	}
	return come - gone, o.goes[come-1] - at
}
