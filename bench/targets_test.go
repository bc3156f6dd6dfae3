package main

import (
	"strings"
	"testing"
	"time"
)

func TestTargets(t *testing.T) {
	var b bench
	var out strings.Builder
	if b.writeTargets(&out); out.Len() > 0 {
		t.Errorf("a run without results prints\n%s", &out)
	}
	b.http.rows = []httpResult{{cpuRatio: 1.7, floorRatio: 1.4, floor: 28 * time.Microsecond,
		nearby: side{cpu: 34 * time.Microsecond}, canned: side{cpu: 20 * time.Microsecond}}}
	b.writes.reference = referenceRound{flush: referenceFlush, rival: 2000, node: 15000, floor: 20000}
	b.starts = []startResult{{ready: 9 * time.Second, peak: 900 << 20, rest: 400 << 20}}
	b.writeTargets(&out)
	for _, want := range []string{
		"| 1.7 × (34.0 µs, 20.0 µs) | ≤ 1.3 × | **missed**; floor 1.4 × |",
		"| not run: needs `-parts http` and `tile38-server` | ≥ 6 × |  |",
		"| 7.5 × (15,000 and 2,000 a second; flush 0.24 ms) | ≥ 7 × | met |",
		"| start on PostgreSQL | 9 s | ≤ 10 s | met |",
		"| 2.25 × (900 MiB, 400 MiB) | ≤ 2 × | **missed** |",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in\n%s", want, &out)
		}
	}
}
