package main

import (
	"context"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"testing"
	"time"
)

// TestBelief checks the best possible estimate against many simulated days of a shop. The mean must match. One wait in
// ten must be below the 10 % quantile, and one above the 90 % quantile. A belief with the wrong model of the shop must
// fail the check.
func TestBelief(t *testing.T) {
	for _, c := range []struct {
		habit reporting
		paceS float64
	}{{everyQuarter, 60}, {oftenForgotten, 40}, {wrongByFew, 90}, {neverAny, 240}} {
		shop, err := newTownShop(0, rand.New(rand.NewPCG(1, 2)))
		if err != nil {
			t.Fatal(err)
		}
		shop.habit, shop.paceS, shop.patience = c.habit, c.paceS, 1200
		shop.room = shop.places()
		name := fmt.Sprintf("%s, %.0f s a person", reportingShares[c.habit].name, c.paceS)
		if fault := believed(shop, shop); fault != "" {
			t.Errorf("%s: %s", name, fault)
		}
		other := *shop
		other.paceS *= 1.5
		other.busy *= 1.5
		if believed(shop, &other) == "" {
			t.Errorf("%s: nobody notices that the shop is taken for a slower and busier one", name)
		}
	}
}

// believed estimates waits from shop's reports, with taken as the model, and describes what is wrong with them.
func believed(shop, taken *townShop) string {
	const days, from, to = 400, 8 * 3600.0, 11 * 3600.0
	r := rand.New(rand.NewPCG(3, 4))
	b := newBelief(taken)
	var off, square float64
	var below, above int
	for range days {
		o := shop.live(r, from, to)
		at := from + 1800 + r.Float64()*(to-from-1800)
		b.open(from)
		for _, report := range shop.reports(r, &o) {
			if report.at > at {
				break
			}
			b.forward(report.at)
			b.see(report.people)
		}
		b.forward(at)
		lengths := b.lengths()
		_, wait := o.line(at)
		gap := waitOf(lengths, taken.paceS).mean - wait
		off += gap
		square += gap * gap
		rank := lengths[0] * r.Float64() // zero waits tie, so rank them at random
		if wait > 0 {
			rank = waitWithin(lengths, taken.paceS, wait)
		}
		if rank < 0.1 {
			below++
		} else if rank > 0.9 {
			above++
		}
	}
	mean := off / days
	doubt := math.Sqrt((square/days - mean*mean) / days)
	// Four standard errors.
	if share := 4 * math.Sqrt(0.09*days); math.Abs(mean) > 4*doubt || math.Abs(float64(below)-0.1*days) > share ||
		math.Abs(float64(above)-0.1*days) > share {
		return fmt.Sprintf("%.1f ± %.1f s too long; %d waits of %d below the 10 %% quantile, "+
			"%d above the 90 %% quantile", mean, doubt, below, days, above)
	}
	return ""
}

// TestTruth checks in a small town that a node recommends better shops than the last report does, and that no rule
// beats the best possible one.
func TestTruth(t *testing.T) {
	b := &bench{log: io.Discard, began: time.Now()}
	res, err := b.compareTruth(context.Background(), truthSize{towns: 1, shops: 100, weeks: 3, asked: 2000},
		contenders())
	if err != nil {
		t.Fatal(err)
	}
	last, node, best := res.minutes(reportings, lastOpen), res.minutes(reportings, nodeAnswer),
		res.minutes(reportings, bestPossible)
	if best > node || node >= last {
		t.Errorf("people wait %.2f minutes longer than they had to at best, %.2f if a node sends them, "+
			"%.2f by the last report", best, node, last)
	}
}
