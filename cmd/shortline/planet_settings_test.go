package main

import (
	"strings"
	"testing"

	"github.com/shortline/shortline/internal/planet"
	"github.com/shortline/shortline/regions"
)

// An operator raises every region's PostgreSQL connection limit while writes continue. A switchover applies it to the
// old primary. Then the new primary's region dies, and another takes over.
func TestPlanetChangesSettings(t *testing.T) {
	if testing.Short() {
		t.Skip("starts three regions")
	}
	w := startWorld(t, 8, planet.Options{Nodes: 1})
	w.zero(w.Nodes()[0])
	settled := func() bool { return w.durable() && len(w.syncSet()) == 2 }
	w.eventually("both standbys confirm writes", settled)
	allow := func(want string, ids ...regions.ID) bool {
		for _, id := range ids {
			rows, err := w.Region(id).Postgres.Rows(w.deadline(), "shortline", "SHOW max_connections")
			if err != nil || rows[0][0] != want {
				return false
			}
		}
		return true
	}
	settings := func(args ...string) ran {
		t.Helper()
		got := shell(t, nil,
			"", append([]string{"region", "settings", "--admin-server", w.Nodes()[0].Admin()}, args...)...)
		t.Logf("shortline region settings %s\n%s%s", strings.Join(args, " "), got.stderr, got.stdout)
		if got.code != 0 {
			t.Fatalf("exit status %d", got.code)
		}
		return got
	}

	l := w.steady(w.Nodes())
	if got := settings("max_connections=230", "work_mem=5MB", "--restart"); !strings.Contains(got.stdout,
		"200, 230 after a restart") || !strings.Contains(got.stdout, "shortline region switchover") {
		t.Error("it does not say that the primary waits for a restart, and how it gets one")
	}
	if !allow("230", "eu-west", "ap-southeast") || !allow("200", "us-east") {
		t.Error("the standbys do not allow more than the primary")
	}
	w.eventually("both standbys confirm writes", settled)
	w.eventually("the primary moves", func() bool {
		_, err := w.client(w.Nodes()[0], nil).AdminPost(w.deadline(),
			"switchover", map[string]any{"to": "eu-west", "reason": "a test"}, nil)
		return err == nil || w.Primary() == "eu-west"
	})
	w.eventually("all regions allow 230 connections", func() bool {
		return w.Primary() == "eu-west" && w.follows("us-east") && allow("230", "us-east", "eu-west", "ap-southeast")
	})
	if got := settings(); strings.Contains(got.stdout, "next:") {
		t.Error("something is left to do")
	}
	l.settle("settings of every region")

	w.eventually("both standbys confirm writes", settled)
	w.zero(w.Nodes()[0])
	// The load is lenient, because a busy machine may be slow.
	l = w.load(append(w.Region("us-east").Nodes, w.Region("ap-southeast").Nodes...), true)
	w.eventually("writes go on", func() bool { return l.count() > 50 })
	w.Region("eu-west").Nodes[0].Kill()
	w.Region("eu-west").Postgres.Kill()
	w.eventually("another region takes writes", func() bool { p := w.Primary(); return p != "eu-west" && p != "" })
	before := l.count()
	w.eventually("writes go on", func() bool { return l.count() > before+50 })
	l.settle("failover")
}
