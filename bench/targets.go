package main

import (
	"fmt"
	"io"
	"slices"
	"time"
)

// target is one row of the summary.
type target struct {
	what, part string // part names what measures it
	format     string // of a value
	bound      float64
	atLeast    bool
	got, floor float64 // 0: not measured
	beside     string  // the figures behind got
}

func (t target) cells() []string {
	sign, ok := "≤ ", t.got <= t.bound
	if t.atLeast {
		sign, ok = "≥ ", t.got >= t.bound
	}
	wanted := sign + fmt.Sprintf(t.format, t.bound)
	if t.got == 0 {
		return []string{t.what, "not run: needs " + t.part, wanted, ""}
	}
	got, verdict := fmt.Sprintf(t.format, t.got), met(ok)
	if t.beside != "" {
		got += " (" + t.beside + ")"
	}
	if !ok && t.floor > 0 {
		verdict += "; floor " + fmt.Sprintf(t.format, t.floor)
	}
	return []string{t.what, got, wanted, verdict}
}

// writeTargets prints the summary, unless the run has measured nothing of it.
func (b *bench) writeTargets(w io.Writer) {
	all := slices.Concat(b.readTargets(), b.loadTargets(), b.writeAndTestTargets())
	if !slices.ContainsFunc(all, func(t target) bool { return t.got > 0 }) {
		return
	}
	p := printer{w}
	p.head("what", "measured", "target", "")
	for _, t := range all {
		p.row(t.cells()...)
	}
	p.line("")
}

const (
	asTimes   = "%.3g ×"
	asSeconds = "%.3g s"
)

func (b *bench) readTargets() []target {
	canned := target{what: "CPU of nearby ÷ a canned answer", part: "`-parts http`", format: asTimes, bound: 1.3}
	rival := target{what: "CPU of Tile38 ÷ nearby", part: "`-parts http` and `tile38-server`", format: asTimes,
		bound: 6, atLeast: true}
	if len(b.http.rows) > 0 {
		r := b.http.rows[0]
		canned.got, canned.floor, canned.beside = r.cpuRatio, r.floorRatio, both(r.nearby.cpu, r.canned.cpu)
		rival.got, rival.floor = ratio(r.tile38, r.nearby.cpu), ratio(r.tile38, r.floor)
		rival.beside = both(r.tile38, r.nearby.cpu)
	}
	cold := target{what: "CPU of nearby after a start ÷ warm", part: "`-parts import`", format: asTimes, bound: 1.5}
	if r := b.imported; r.warm > 0 {
		cold.got, cold.beside = ratio(r.cold, r.warm), both(r.cold, r.warm)
	}
	return []target{canned, rival, cold}
}

func both(a, b time.Duration) string { return micros(a) + ", " + micros(b) }

func (b *bench) loadTargets() []target {
	all := []target{{what: "import into an empty node", part: "`-parts import`", format: asSeconds, bound: 20,
		got: b.imported.took.Seconds(), floor: b.imported.floor.Seconds()}}
	for _, s := range []struct {
		database, part string
		runs           []startResult
	}{{"SQLite", "`-parts import`", b.imported.starts}, {"PostgreSQL", "`-parts start`", b.starts}} {
		ready := target{what: "start on " + s.database, part: s.part, format: asSeconds, bound: 10}
		peak := target{what: "its peak memory ÷ at rest", part: s.part, format: asTimes, bound: 2}
		var times []float64
		for _, r := range s.runs {
			times = append(times, r.ready.Seconds())
			if r.peak/r.rest > peak.got {
				peak.got, peak.beside = r.peak/r.rest, fmt.Sprintf("%.0f MiB, %.0f MiB", r.peak/(1<<20), r.rest/(1<<20))
			}
		}
		ready.got = quantile(times, 0.5)
		all = append(all, ready, peak)
	}
	return all
}

func (b *bench) writeAndTestTargets() []target {
	writes := target{what: "updates of 64 clients ÷ one pgbench connection", part: "`-parts writes`", format: asTimes,
		bound: 7, atLeast: true}
	if r := b.writes.reference; r.rival > 0 {
		writes.got, writes.floor = r.node/r.rival, r.floor/r.rival
		writes.beside = fmt.Sprintf("%s and %s a second; flush %s",
			thousands(int(r.node)), thousands(int(r.rival)), millis(r.flush))
	}
	pause := target{what: "median pause of writes, primary region killed", format: asSeconds, bound: 3,
		part: "`-parts failover -failover-wan yes`"}
	for _, s := range b.failovers {
		if s.kind != "kill" || !s.wan {
			continue
		}
		var pauses []time.Duration
		for _, r := range s.runs {
			pauses = append(pauses, r.load.Pause)
		}
		pause.got = quantile(pauses, 0.5).Seconds()
		pause.beside = fmt.Sprintf("%s to %s in %s; %d lost",
			seconds(quantile(pauses, 0)), seconds(quantile(pauses, 1)), plural(len(pauses), "run"), s.lost)
	}
	return []target{writes, pause, {what: "`make test`", part: "`-parts tests`", format: "%.3g min", bound: 8,
		got: b.tests.took.Minutes(), floor: b.tests.floor.Minutes()}}
}
