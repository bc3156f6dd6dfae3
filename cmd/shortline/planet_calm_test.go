package main

import (
	"os"
	"os/exec"
	"runtime"
	"testing"
	"time"

	"github.com/shortline/shortline/internal/planet"
	"github.com/shortline/shortline/regions"
)

// TestPlanetStaysCalm checks that there is no failover without a failure. For SHORTLINE_TEST_CALM (15m), all processors
// are overloaded and one in a hundred gossip packets between regions is lost.
func TestPlanetStaysCalm(t *testing.T) {
	length, err := time.ParseDuration(os.Getenv("SHORTLINE_TEST_CALM"))
	if err != nil {
		t.Skip("takes minutes; set SHORTLINE_TEST_CALM=15m")
	}
	planet.NeedSeparable(t)
	w := startWorld(t, 8, planet.Options{Separate: true})
	c := &chaos{world: w, log: w.out, began: time.Now()}
	c.rest()
	c.zero(w.Nodes()[0])
	before, _ := c.view()
	c.check(w.Lose(0.01))
	for range runtime.NumCPU() {
		busy := exec.CommandContext(t.Context(), "sh", "-c", "while :; do :; done")
		c.check(busy.Start())
		t.Cleanup(func() { _ = busy.Process.Kill(); _ = busy.Wait() })
	}
	l := w.load(w.Nodes(), true)
	for end := time.Now().Add(length); time.Now().Before(end); {
		time.Sleep(min(time.Minute, length))
		v, ok := c.view()
		c.say("leader %s (heard: %v), primary %s in epoch %d, %d writes",
			v.Leader, ok, v.Primary, v.PrimaryEpoch, l.count())
		if ok && (v.Epoch != before.Epoch || v.Operation != nil) {
			c.Fatalf("the primary was %s in epoch %d, and is %s in epoch %d; under way: %+v",
				before.Primary, before.Epoch, v.Primary, v.Epoch, v.Operation)
		}
	}
	l.settle("calm")
	c.within(time.Minute, "the control plane answers", func(v regions.Cluster) bool {
		return v.Epoch == before.Epoch && v.Operation == nil
	})
}
