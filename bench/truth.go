package main

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/insight"
)

// truthSize is how many towns there are, how large they are, and how many people ask in each.
type truthSize struct{ towns, shops, weeks, asked int }

// truthResults holds the results of all towns together.
type truthResults struct {
	truthSize
	contenders []contender
	rules      []rule
	regrets    [reportings + 1][]regrets // by kind of reporting (last: all shops), then by rule
	byAge      [len(truthAges)][]gaps    // by age, then by contender
	byReport   [reportings][]gaps
}

// contender is a named estimator. The last three contenders have no estimator: one is a node, and two know the truth
// about the shops (see belief).
type contender struct {
	name string
	estimator
}

const (
	lastOpen     = "the last report of open shops"
	nodeAnswer   = "a node, `sort=wait`"
	bestPossible = "the best possible"
	bestPaced    = "… with the paces that nodes are told, and shops that never report last"
	// ranged is the first contender that gives a meaningful range.
	ranged = 2
)

// contenders returns the estimators that the report compares. To try a new one, add it at the end. habits wraps
// insight.Habit.
func contenders() []contender {
	return []contender{
		{"the last report", lastReport{}},
		{"the usual alone", &habits{usualAlone: true, known: map[int]*insight.Habit{}}},
	}
}

func (b *bench) measureTruth(ctx context.Context) (err error) {
	b.truth, err = b.compareTruth(ctx, truthSize{towns: 3, shops: 200, weeks: 7, asked: 15_000}, contenders())
	return err
}

// compareTruth simulates towns and the people who ask in them.
func (b *bench) compareTruth(ctx context.Context, size truthSize, all []contender) (*truthResults, error) {
	res := newTruthResults(size, all)
	for n := range size.towns {
		b.say("truth: %d weeks of %d shops, town %d of %d", size.weeks, size.shops, n+1, size.towns)
		t, err := newTown(size.shops, size.weeks, townSeed+uint64(n))
		if err != nil {
			return nil, err
		}
		askers, visits := t.askAll(size.asked, len(res.contenders))
		ledgers := make([]*ledger, len(t.shops))
		for i := range t.shops {
			if ledgers[i], err = t.keep(i); err != nil {
				return nil, fmt.Errorf("shop %d: %w", i, err)
			}
			t.answer(i, ledgers[i], visits[i], all)
			if err := ctx.Err(); err != nil {
				return nil, err
			}
		}
		node, err := newTruthNode(t, ledgers)
		if err != nil {
			return nil, err
		}
		for i := range askers {
			if err := node.answer(&askers[i], len(all)); err != nil {
				return nil, err
			}
		}
		res.judge(askers, t.shops)
	}
	return res, nil
}

// visit is a choice with the time at which somebody faces it.
type visit struct {
	at float64
	*choice
}

// askAll draws n people who ask among all shops. For each kind of reporting it draws n/10 more, who ask only among such
// shops. The askers and each shop's visits are sorted by time.
func (t *town) askAll(n, contenders int) (askers []asker, visits [][]visit) {
	r := rand.New(rand.NewPCG(t.seed, forAskers))
	for among := range reportings {
		askers = append(askers, t.ask(n/10, among, r)...)
	}
	askers = append(askers, t.ask(n, reportings, r)...)
	slices.SortStableFunc(askers, func(a, b asker) int { return cmp.Compare(a.at, b.at) })
	visits = make([][]visit, len(t.shops))
	for _, a := range askers {
		for k := range a.near {
			c := &a.near[k]
			c.told = make([]estimate, contenders)
			visits[c.shop] = append(visits[c.shop], visit{a.at, c})
		}
	}
	return askers, visits
}

// answer fills in, for each visit to a shop, the estimators' estimates and the best possible ones.
func (t *town) answer(shop int, l *ledger, visits []visit, all []contender) {
	day := -1
	for _, v := range visits {
		now := t.time(v.at)
		if today := int(v.at / dayS); today != day {
			day = today
			for _, c := range all {
				c.learn(shop, l.rollups, t.began.Location(), now)
			}
		}
		report := l.report(now)
		v.ageS, v.paceS = -1, nodePace(l.shop, report)
		if report != nil {
			v.ageS = now.Sub(report.UpdatedAt).Seconds()
		}
		for i, c := range all {
			v.told[i] = c.expect(shop, report, v.paceS, now)
		}
	}
	l.best(visits, len(all)+1)
}

// best fills in two best possible estimates for an open shop: one with its true pace, and one with the pace that the
// node knows. It skips shops that never report.
func (l *ledger) best(visits []visit, at int) {
	if l.shop.habit == neverAny {
		return
	}
	b, day, people := newBelief(l.shop), -1, 0
	var reports []report
	for _, v := range visits {
		if !v.open {
			continue
		}
		if i := l.shop.at(v.at); i != day {
			day, reports, people = i, l.reports[i], 0
			b.open(l.shop.openings[i].from)
		}
		for ; len(reports) > 0 && reports[0].at <= v.at; reports = reports[1:] {
			people = reports[0].people
			if l.shop.habit != everyEvent {
				b.forward(reports[0].at)
				b.see(people)
			}
		}
		if l.shop.habit == everyEvent { // the last report is exact; before the first, the line is empty
			b.certain(people)
		} else {
			b.forward(v.at)
		}
		lengths := b.lengths()
		v.told[at], v.told[at+1] = waitOf(lengths, l.shop.paceS),
			waitOf(lengths, cmp.Or(v.paceS, shortline.DefaultServiceS))
	}
}
