package insight

import (
	"math"
	"math/bits"
	"time"

	"github.com/shortline/shortline"
)

// Basis says what an expectation is based on.
type Basis uint8

// The bases, from least to most informed.
const (
	Nothing     Basis = iota // nothing sensible can be said
	UsualAlone               // the usual length at this hour; a report at most shows how busy the day is
	ReportUsual              // an ageing report, blended with the usual length
	ReportAlone              // a report that is fresh, or is the only information
)

// Expected is the estimated length of a line at some time, as a mean and a variance.
type Expected struct {
	Length, Var float64
	// Usual is the usual length at this hour. Seen is false if this hour never had a report.
	Usual float64
	Seen  bool
	Basis Basis
}

// Report is a line's latest report: its length, and when it was observed.
type Report struct {
	Length float64
	At     time.Time
}

// These constants of Expect were tuned on the simulated towns of `go run ./bench -parts truth`.
const (
	// freshFor is how long a report is used unchanged.
	freshFor = time.Minute
	// A deviation from the usual length halves after halfLife × (usual length + 1), so long lines recover slowly. But
	// no more than Habit.kept may be left after an hour, so that time is capped at leastHalf + Habit.kept × keptHalf.
	halfLife            = 5 * time.Minute
	leastHalf, keptHalf = 10 * time.Minute, time.Hour
	// fewPeople stops one extra person in a normally empty hour from marking the day as busy.
	fewPeople = 0.5
	// strangeHours slows the decay by this factor in an hour that never had a report. There, an old report is better
	// evidence than the other hours. The variance grows at the normal rate.
	strangeHours = 8
	// scatter is a line's variance relative to the geometric distribution that random arrivals give.
	scatter = 0.75
	// If a store reports every event, silence means no change for up to quietGaps times the usual gap between events.
	quietGaps = 4
	// leastLeft is the share of a report's deviation that must be left for the report to count in the Basis.
	leastLeft = 0.05
	// strangeLength is the assumed usual length of a store without a habit. Its reports expire after reportFor.
	strangeLength = 2
	reportFor     = 2 * time.Hour
)

// steps are the report ages at which an expectation changes. It is constant in between. So subscribers get only a few
// updates, and nodes agree even if their clocks differ slightly.
var steps = func() (ages [26]time.Duration) {
	for i, age := 0, freshFor; i < len(ages); i, age = i+1, age*4/3 {
		ages[i] = age
	}
	return ages
}()

// aDay is the age beyond which all reports are equally old. Yesterday's report does not show how busy today is.
var aDay = float64(steps[len(steps)-1])

// firstStep[n] is the step that contains the smallest age with n bits.
var firstStep = func() (first [65]uint8) {
	for n := range first {
		for i, from := range steps {
			if n > 0 && uint64(from) <= 1<<(n-1) {
				first[n] = uint8(i)
			}
		}
	}
	return first
}()

// step returns the middle of the step that contains age, and the start of the next step (0 if there is none).
func step(age time.Duration) (middle, next time.Duration) {
	if age < freshFor {
		return 0, freshFor
	}
	for i := int(firstStep[bits.Len64(uint64(age))]); i < len(steps)-1; i++ {
		if to := steps[i+1]; age < to {
			return (steps[i] + to) / 2, to
		}
	}
	return steps[len(steps)-1], 0
}

// NextStep returns the age at which a report of the given age enters its next step, or 0 if there is none.
func (h *Habit) NextStep(age time.Duration) time.Duration {
	quiet := time.Duration(0)
	if h.Known() {
		quiet = h.quiet()
	}
	if _, next := step(age - quiet); next > 0 {
		return next + quiet
	}
	return 0
}

// Expect estimates a line at time t, for a store in zone loc. h may be nil or zero if the store has no habit. r is nil
// if there is no report.
//
// As the report ages, the estimate moves from the reported length to the usual length for such a day, and its variance
// grows. A day counts as busy if the report was above the usual length for its own hour.
func (h *Habit) Expect(r *Report, t time.Time, loc *time.Location) Expected {
	now := wallAt(t, loc)
	if r == nil {
		var e Expected
		if e.Usual, e.Seen = h.Usual(now.slot()); e.Seen {
			e.Length, e.Var, e.Basis = e.Usual, scatter*(e.Usual+e.Usual*e.Usual), UsualAlone
		}
		return e
	}
	age := time.Duration(t.UnixNano() - r.At.UnixNano()) // like Sub, without its slow overflow check
	return h.expect(r.Length, age, now.slot(), (now - wall(age/time.Second)).slot())
}

// expect is Expect for the slot s. The report has the given age and was made in the slot then.
func (h *Habit) expect(length float64, age time.Duration, s, then Slot) (e Expected) {
	if !h.Known() {
		return strange(length, age)
	}
	e.Usual, e.Seen = h.Usual(s)
	if age, _ = step(age - h.quiet()); age == 0 {
		e.Length, e.Basis = length, ReportAlone
		return e
	}
	kept := h.kept()
	half := min(float64(halfLife)*(1+e.Usual), float64(leastHalf)+kept*float64(keptHalf))
	left, today := halved(float64(age)/half), e.Usual
	e.Var = (1 - left) * scatter
	if !e.Seen {
		left = halved(float64(age) / (half * strangeHours))
	}
	kept *= 1 - float64(age)/aDay
	if before, seen := h.seen(then); seen {
		today += today * kept * (length - before) / (before + fewPeople)
	}
	e.Length, e.Basis = today+left*(length-today), ReportUsual
	e.Var *= e.Length + e.Length*e.Length
	if e.Seen && left < leastLeft { // the report now only shows how busy the day is
		e.Basis = UsualAlone
	}
	return e
}

// strange estimates a line from a report alone, for a store without a habit.
func strange(length float64, age time.Duration) (e Expected) {
	if age > reportFor {
		return e
	}
	e.Length, e.Basis = length, ReportAlone
	if age, _ = step(age); age > 0 {
		left := halved(float64(age) / (float64(halfLife) * (1 + strangeLength)))
		e.Length = strangeLength + left*(length-strangeLength)
		e.Var = (1 - left) * scatter * (e.Length + e.Length*e.Length)
	}
	return e
}

// halved is about 2^-n, in a third of the time that math.Exp2 takes: 0.51 for 1, 0.09 for 4.
func halved(n float64) float64 {
	d := 1 + n*math.Ln2/8
	d *= d
	d *= d
	return 1 / (d * d)
}

// Wait returns the seconds until a person who joins is served: the mean, and the 10 % and 90 % quantiles. serviceS is
// the time to serve one person. paced is false if serviceS is only a guess.
//
// With L people waiting, the wait is a sum of L exponential service times with mean s. Its mean is E[L]·s and its
// variance is (E[L] + Var[L])·s². The quantiles come from the matching gamma distribution, by Wilson and Hilferty as in
// shortline.Wait. A low quantile below one service time becomes 0, because the line is then empty that often.
func (e Expected) Wait(serviceS float64, paced bool) (mean, low, high float64) {
	if serviceS <= 0 {
		serviceS = shortline.DefaultServiceS
	}
	if e.Length <= 0 {
		return 0, 0, 0
	}
	if !paced && e.Var > 0 {
		e.Var += e.Length * e.Length / 2
	}
	mean = e.Length * serviceS
	shape := e.Length * e.Length / (e.Length + e.Var)
	middle, half := 1-1/(9*shape), z90/(3*math.Sqrt(shape))
	l, r := max(0, middle-half), max(0, middle+half)
	if low = mean * l * l * l; low < serviceS {
		low = 0
	}
	return mean, low, mean * r * r * r
}
