package main

import (
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/insight"
)

// estimator predicts a shop's wait from the data that a node has.
type estimator interface {
	// learn is called periodically with the rollups of past hours.
	learn(shop int, rollups []shortline.Rollup, loc *time.Location, now time.Time)
	// expect takes the newest report (nil if there is none) and the seconds per person (0 if unknown).
	expect(shop int, report *shortline.Queue, serviceS float64, now time.Time) estimate
}

// lastReport takes the last report as it is, however old.
type lastReport struct{}

func (lastReport) learn(int, []shortline.Rollup, *time.Location, time.Time) {}

func (lastReport) expect(_ int, report *shortline.Queue, serviceS float64, _ time.Time) estimate {
	if report == nil {
		return estimate{}
	}
	mean, high := shortline.Wait(report.Length, serviceS)
	return estimate{mean: float64(mean), high: float64(high), known: true}
}

// habits predicts with insight.Habit. With usualAlone it ignores reports.
type habits struct {
	usualAlone bool
	known      map[int]*insight.Habit
}

func (e *habits) learn(shop int, rollups []shortline.Rollup, loc *time.Location, now time.Time) {
	delete(e.known, shop)
	if h, ok := insight.NewHabit(rollups, loc, now); ok {
		e.known[shop] = &h
	}
}

func (e *habits) expect(shop int, report *shortline.Queue, serviceS float64, now time.Time) estimate {
	var last *insight.Report
	if report != nil && !e.usualAlone {
		last = &insight.Report{Length: float64(report.Length), At: report.UpdatedAt}
	}
	x := e.known[shop].Expect(last, now, time.UTC)
	out := estimate{known: x.Basis != insight.Nothing}
	out.mean, out.low, out.high = x.Wait(serviceS, serviceS > 0)
	return out
}
