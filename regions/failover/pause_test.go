package failover

import (
	"testing"
	"time"

	"github.com/shortline/shortline/regions"
)

// The history reports how long no write was acknowledged, not how long the failover took.
func TestHistoryTellsTheWholePause(t *testing.T) {
	paused := ask(regions.Verb{Verb: regions.VerbPause, By: "operator"})
	byHand := later(30*time.Second, ask(regions.Verb{Verb: regions.VerbFailover, To: "b", By: "operator"}))
	for _, f := range []fault{
		{name: "the region dies", begin: region("a", die)},
		{name: "the region dies, and people come after half a minute",
			begin: both(paused, later(time.Second, region("a", die)), byHand)},
		{name: "the database dies, its nodes live, and people come",
			begin: both(paused, later(time.Second, region("a", dbDies)), byHand)},
		{name: "it is another controller that ends it",
			begin: both(region("a", die),
				once("b", regions.RolePrimary, region("c", func(w *world, _ regions.ID) { w.standLocked(w.leader) })))},
		{name: "a switchover", begin: ask(switchToB)},
	} {
		t.Run(f.name, func(t *testing.T) {
			f.mend, f.mendIn = func(*world) {}, 35*time.Second
			got := play(t, f, 0, false, controllerDies)
			report(t, f.name, got)
			var told time.Duration
			for _, e := range got.state.History {
				told = max(told, time.Duration(e.PauseMS*float64(time.Millisecond)))
			}
			if off := (told - got.pause).Abs(); off > got.pause/10+600*time.Millisecond {
				t.Errorf("no write was acknowledged for %v, and the history says %v", got.pause, told)
			}
		})
	}
}

// The clock is simulated, so the times are exact.
func TestFailoverDoesNotWaitForAProbe(t *testing.T) {
	want := regions.Policy{}.WithDefaults().SuspectGone
	for delay := time.Duration(0); delay < time.Second; delay += 310 * time.Millisecond {
		f := fault{begin: later(delay, region("a", die)), mend: func(*world) {}, mendIn: 5 * time.Second}
		f.cfg.refuses = true
		var took time.Duration
		for _, e := range play(t, f, 0, false, controllerDies).state.History {
			for _, m := range e.Steps {
				if m.Step == regions.StepIntent {
					took = time.Duration(m.TookMS * float64(time.Millisecond))
				}
			}
		}
		if (took - want).Abs() > 10*time.Millisecond {
			t.Errorf("the failover began %v after the last renewal, want %v", took, want)
		}
	}
}
