package main

import (
	"fmt"
	"io"
	"math"
	"slices"
)

// truthAges are the table's rows by age of the last report, each with its upper bound in seconds.
var truthAges = [...]struct {
	name string
	most float64
}{{"0–5 min", 300}, {"5–15 min", 900}, {"15–60 min", 3600}, {"1–3 h", 3 * 3600}, {"3–12 h", 12 * 3600},
	{"older", math.Inf(1)}}

// gaps sums the differences between predicted and true waits in open shops.
type gaps struct {
	n           int
	less, more  int // true waits below and above the range
	sumS, sizeS float64
}

func (g *gaps) add(e *estimate, waitS float64) {
	g.n++
	g.sumS += e.mean - waitS
	g.sizeS += math.Abs(e.mean - waitS)
	switch {
	case waitS < e.low:
		g.less++
	case waitS > e.high:
		g.more++
	}
}

// held returns the share of true waits that were within the range.
func (g *gaps) held() float64 { return 1 - float64(g.less+g.more)/float64(g.n) }

func (g *gaps) cells() []string {
	n := float64(g.n)
	return []string{
		fmt.Sprintf("%.0f %% (%.0f, %.0f)", 100*g.held(), 100*float64(g.less)/n, 100*float64(g.more)/n),
		fmt.Sprintf("%.1f", g.sizeS/n/60), fmt.Sprintf("%+.1f", g.sumS/n/60),
	}
}

func newTruthResults(size truthSize, all []contender) *truthResults {
	t := &truthResults{
		truthSize: size,
		contenders: append(slices.Clip(all),
			contender{name: nodeAnswer}, contender{name: bestPossible}, contender{name: bestPaced}),
	}
	last := math.Inf(1)
	t.rules = []rule{{"the last report, however old", 0, false, last}, {lastOpen, 0, true, last},
		{"the nearest open shop", byDistance, true, 0}}
	for i, c := range all[1:] {
		t.rules = append(t.rules, rule{c.name, i + 1, true, last})
	}
	t.rules = append(t.rules, rule{nodeAnswer, byNode, false, 0}, rule{bestPossible, len(all) + 1, true, meanWaitS},
		rule{bestPaced, len(all) + 2, true, math.Inf(1)})
	for i := range t.regrets {
		t.regrets[i] = make([]regrets, len(t.rules))
	}
	for i := range t.byAge {
		t.byAge[i] = make([]gaps, len(t.contenders))
	}
	for i := range t.byReport {
		t.byReport[i] = make([]gaps, len(t.contenders))
	}
	return t
}

// judge compares all answers in a town with the truth.
func (t *truthResults) judge(askers []asker, shops []*townShop) {
	for i := range askers {
		a := &askers[i]
		for k := range t.rules {
			t.regrets[a.among][k].add(a, t.rules[k].send(a))
		}
		if a.among < reportings {
			continue
		}
		for k := range a.near {
			t.compare(&a.near[k], shops[a.near[k].shop].habit)
		}
	}
}

// compare compares a shop's estimates with its true wait, if every contender with a range has an estimate.
func (t *truthResults) compare(c *choice, habit reporting) {
	if !c.open || c.ageS < 0 || slices.ContainsFunc(c.told[ranged:], func(e estimate) bool { return !e.known }) {
		return
	}
	age := 0
	for c.ageS > truthAges[age].most {
		age++
	}
	for i := range c.told {
		t.byAge[age][i].add(&c.told[i], c.waitS)
		t.byReport[habit][i].add(&c.told[i], c.waitS)
	}
}

// minutes returns a rule's mean regret.
func (t *truthResults) minutes(of reporting, name string) float64 {
	i := slices.IndexFunc(t.rules, func(r rule) bool { return r.name == name })
	return t.regrets[of][i].minutes()
}

func (b *bench) writeTruth(w io.Writer) {
	if b.truth == nil {
		return
	}
	t, p := b.truth, printer{w}
	p.line("### Where the line is shortest")
	p.line("")
	p.text("`go run ./bench -parts truth` simulates every event in %d towns of %d shops. After %d weeks, "+
		"%s people ask within a week and go where they are sent. Each has %d to %d shops nearby, "+
		"and at least one is open. Regret is how much longer they wait than at the best open shop. "+
		"At a closed shop they wait until it opens, at most %.0f minutes.",
		t.towns, t.shops, t.weeks-1, thousands(t.regrets[reportings][0].asked), leastNear, mostNear, mostClosedS/60)
	t.writeRegrets(p)
	t.writeAims(p)
	p.line("Regret where all nearby shops report in the same way:")
	p.line("")
	t.writeAlike(p)
	p.text("These tables judge the estimated wait at open shops. They show how often its range holds the true wait " +
		"(and how often that is shorter, longer). Error and bias are in minutes.")
	names := make([]string, len(truthAges))
	for i, a := range truthAges {
		names[i] = a.name
	}
	t.writeGaps(p, "last report", names, t.byAge[:])
	t.writeGaps(p, "reports", reportingNames(), t.byReport[:])
}

func (t *truthResults) writeAims(p printer) {
	last, open := t.regrets[reportings][0].minutes(), t.minutes(reportings, lastOpen)
	answer, best := t.minutes(reportings, nodeAnswer), t.minutes(reportings, bestPossible)
	i := slices.IndexFunc(t.rules, func(r rule) bool { return r.name == nodeAnswer })
	node := slices.IndexFunc(t.contenders, func(c contender) bool { return c.name == nodeAnswer })
	held := !slices.ContainsFunc(t.byAge[:], func(g []gaps) bool {
		share := g[node].held()
		return share < 0.75 || share > 0.85
	})
	p.text("Targets: half the last report's regret: %s; among open shops: %s. Within 15 %% of the best: %s; of the "+
		"best with a node's data: %s. Nobody goes to a closed shop: %s. The range holds 75 to 85 %% at every age: %s.",
		met(answer <= last/2), met(answer <= open/2), met(answer <= 1.15*best),
		met(answer <= 1.15*t.minutes(reportings, bestPaced)), met(t.regrets[reportings][i].closed == 0), met(held))
}

func reportingNames() (names []string) {
	for _, s := range reportingShares {
		names = append(names, s.name)
	}
	return names
}

func (t *truthResults) writeRegrets(p printer) {
	p.head("sent by", "regret, minutes", "beside the last report's", "… and of open shops", "beside the best",
		"sent to closed shops")
	last, open, best := t.regrets[reportings][0].minutes(), t.minutes(reportings, lastOpen),
		t.minutes(reportings, bestPossible)
	for i, r := range t.rules {
		all := &t.regrets[reportings][i]
		mean := all.minutes()
		p.row(r.name, fmt.Sprintf("**%.2f**", mean), fmt.Sprintf("%.2f", mean/last), fmt.Sprintf("%.2f", mean/open),
			fmt.Sprintf("%.2f", mean/best),
			fmt.Sprintf("%.1f %%", 100*float64(all.closed)/float64(all.asked)))
	}
	p.line("")
}

func (t *truthResults) writeAlike(p printer) {
	head := []string{"reports", "of 100 shops"}
	for _, r := range t.rules[1:] {
		head = append(head, r.name)
	}
	p.head(head...)
	for of, s := range reportingShares {
		row := []string{s.name, fmt.Sprint(s.share)}
		for i := range t.rules[1:] {
			row = append(row, fmt.Sprintf("%.2f", t.regrets[of][i+1].minutes()))
		}
		p.row(row...)
	}
	p.line("")
}

// writeGaps prints the predicted ranges beside the best possible ones.
func (t *truthResults) writeGaps(p printer, by string, names []string, all [][]gaps) {
	last := len(t.contenders) - 1 // with a node's paces
	head := []string{by, "answers"}
	for _, c := range t.contenders[ranged:last] {
		head = append(head, c.name+" holds", "error", "bias")
	}
	p.head(head...)
	for i, name := range names {
		if all[i][0].n == 0 {
			continue
		}
		row := []string{name, thousands(all[i][0].n)}
		for k := ranged; k < last; k++ {
			row = append(row, all[i][k].cells()...)
		}
		p.row(row...)
	}
	p.line("")
}
