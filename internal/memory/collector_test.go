package memory

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
)

// A small heap is collected rarely, and a large one at Go's default rate.
func TestCollectEvery(t *testing.T) {
	t.Setenv("GOGC", "")
	defer debug.SetGCPercent(usual)
	CollectEvery(64 << 20)
	until := func(what string, ok func(percent uint64) bool) {
		t.Helper()
		for range 10_000 {
			now := []metrics.Sample{{Name: "/gc/gogc:percent"}}
			metrics.Read(now)
			if ok(now[0].Value.Uint64()) {
				return
			}
			runtime.GC()
			runtime.Gosched()
		}
		t.Fatalf("GOGC is never %s", what)
	}
	until("more with a small heap", func(percent uint64) bool { return percent > 200 })
	large := make([]*byte, 100<<20/8)
	until("the usual with a large one", func(percent uint64) bool { return percent == usual })
	text := make([]byte, 150<<20)
	until("less where most of it is text", func(percent uint64) bool { return percent < 60 })
	runtime.KeepAlive(large)
	runtime.KeepAlive(text)
	until("more once that is gone", func(percent uint64) bool { return percent > 200 })
}

// A program that should stay small collects a large heap more often than Go does.
func TestCollectAfter(t *testing.T) {
	c := collector{least: 8 << 20, always: true}
	for live, want := range map[uint64]int{1 << 20: 800, 16 << 20: 50, 1 << 30: 10} {
		if got := c.share(live, live); got != want {
			t.Errorf("GOGC is %d with %d bytes in use, want %d", got, live, want)
		}
	}
}
