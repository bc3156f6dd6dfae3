package main

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/replication"
)

// reporting is how a shop reports its line.
type reporting int

const (
	everyEvent reporting = iota
	everyQuarter
	oftenForgotten
	morningsOnly
	neverAny
	wrongByFew
	reportings // the number of kinds
)

// reportingShares is the percentage of shops with each kind of reporting.
var reportingShares = [reportings]struct {
	name  string
	share int
}{
	everyEvent:     {"each event", 20},
	everyQuarter:   {"every 15 minutes", 20},
	oftenForgotten: {"every 15 minutes, forgotten for hours", 20},
	morningsOnly:   {"only in the morning", 12},
	neverAny:       {"never", 8},
	wrongByFew:     {"every 15 minutes, wrong by a few", 20},
}

const (
	reportEveryS = 900.0
	// A forgetful shop reports for rememberedS and then forgets for forgottenS, on average.
	forgottenS, rememberedS = 3 * 3600.0, 2 * 3600.0
	// morningS is how long after opening a mornings-only shop reports.
	morningS = 3 * 3600.0
)

// miscounts are the probabilities, in sixteenths, of counting errors from -3 to +3. A count is never negative.
var miscounts = [...]float64{1, 2, 3, 4, 3, 2, 1}

func drawReporting(r *rand.Rand) reporting {
	n := r.IntN(100)
	for h := range reportings {
		if n -= reportingShares[h].share; n < 0 {
			return h
		}
	}
	return everyEvent
}

// miscounted returns the reported length of a line of n people.
func miscounted(r *rand.Rand, n int) int {
	u := r.Float64() * 16
	for i, chance := range miscounts {
		if u -= chance; u < 0 {
			return max(0, n+i-len(miscounts)/2)
		}
	}
	return n
}

// report is a length that a shop reports, with its time.
type report struct {
	at     float64
	people int
}

// reports returns the reports of an opening, in order.
func (s *townShop) reports(r *rand.Rand, o *opening) (all []report) {
	switch s.habit {
	case neverAny:
		return nil
	case everyEvent:
		i, k := 0, 0
		for i < len(o.comes) || k < len(o.goes) && o.goes[k] < o.to {
			at := 0.0
			if i < len(o.comes) && o.comes[i] < o.goes[k] {
				at = o.comes[i]
				i++
			} else {
				at = o.goes[k]
				k++
			}
			all = append(all, report{at, i - k})
		}
		return all
	}
	remembers, until := true, o.from+r.ExpFloat64()*rememberedS
	for at := o.from + reportEveryS*r.Float64(); at < o.to; at += reportEveryS {
		if s.habit == oftenForgotten {
			for until < at {
				remembers = !remembers
				if remembers {
					until += r.ExpFloat64() * rememberedS
				} else {
					until += r.ExpFloat64() * forgottenS
				}
			}
			if !remembers {
				continue
			}
		}
		if s.habit == morningsOnly && at > o.from+morningS {
			break
		}
		people, _ := o.line(at)
		if s.habit == wrongByFew {
			people = miscounted(r, people)
		}
		all = append(all, report{at, people})
	}
	return all
}

// ledger is the data that a node derives from one store's reports.
type ledger struct {
	shop    *townShop
	rollups []shortline.Rollup
	queues  []shortline.Queue // of the week in which people ask, and the last queue before it
	reports [][]report        // of each opening of that week
}

// keep applies all of a shop's reports as the databases do, each in its own transaction.
func (t *town) keep(i int) (*ledger, error) {
	s := t.shops[i]
	l := &ledger{shop: s, reports: make([][]report, len(s.openings))}
	row := &replication.PlanStore{ID: s.id, Stored: true, Live: true, ServiceS: s.givenS}
	stores := map[shortline.StoreID]*replication.PlanStore{s.id: row}
	rollups := map[replication.RollupID]*replication.Sums{}
	r := rand.New(rand.NewPCG(t.seed, forReports+uint64(i)))
	asking := t.time(float64(t.weeks-1) * weekS)
	for k := range s.openings {
		reports := s.reports(r, &s.openings[k])
		for _, report := range reports {
			at := t.time(report.at)
			plan := replication.Plan{Now: at, Stores: stores, Rollups: rollups}
			update := &shortline.QueueUpdate{ID: s.id, Length: &report.people}
			if _, err := plan.Apply(&replication.Write{Items: []replication.Item{{Queue: update}}}); err != nil {
				return nil, err
			}
			if len(l.queues) > 0 && at.Before(asking) {
				l.queues = l.queues[:0]
			}
			l.queues = append(l.queues, row.Queue)
		}
		if s.openings[k].to > float64(t.weeks-1)*weekS {
			l.reports[k] = reports
		}
	}
	add := func(hour time.Time, sums replication.Sums) {
		l.rollups = append(l.rollups, shortline.Rollup{
			Hour: hour, Samples: int(sums.Samples), Sum: sums.Sum, SumSq: sums.SumSq, Min: int(sums.Min),
			Max: int(sums.Max),
		})
	}
	for id, sums := range rollups {
		add(id.Hour, *sums)
	}
	if row.Newest.Samples > 0 {
		add(row.Hour, row.Newest)
	}
	slices.SortFunc(l.rollups, func(a, b shortline.Rollup) int { return a.Hour.Compare(b.Hour) })
	return l, nil
}

// report returns the newest report that a node knows at a time, or nil.
func (l *ledger) report(at time.Time) *shortline.Queue {
	i, found := slices.BinarySearchFunc(l.queues, at, func(q shortline.Queue, at time.Time) int {
		return cmp.Compare(q.UpdatedAt.UnixMilli(), at.UnixMilli())
	})
	if found {
		i++
	}
	if i == 0 {
		return nil
	}
	return &l.queues[i-1]
}

// chance returns the probability that a line of n is reported with the length people.
func (h reporting) chance(n, people int) (p float64) {
	if h != wrongByFew {
		if n == people {
			return 1
		}
		return 0
	}
	for i, chance := range miscounts {
		if max(0, n+i-len(miscounts)/2) == people {
			p += chance / 16
		}
	}
	return p
}
