package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/shortline/shortline/geo"
)

// engine is a database that was started, filled and made ready.
type engine interface {
	// variants are the ways to query the engine.
	variants() []variant
	// pid is the process whose CPU time counts.
	pid() int
	// stop stops the engine and cleans up after it.
	stop()
}

// variant is one way to query an engine.
type variant struct {
	name string
	// ask answers the questions in order. They all have the same k and bound. They are pipelined over one connection:
	// all are sent before the first answer is read.
	ask func(ctx context.Context, qs []question) ([][]answer, error)
}

// engineResults holds the results of this process's index and of each available engine.
type engineResults struct {
	within  []geo.Metres
	engines []engineResult
}

type engineResult struct {
	name    string
	skipped string // why the engine was not measured
	load    time.Duration
	cells   []engineCell // one for each bound in within
}

type engineCell struct {
	cpu     time.Duration // per query
	queries int
	wrong   mistakes
}

// mistakes counts how an engine's answers differ from brute force.
type mistakes struct {
	answers   int
	differ    int        // answers with other stores or another order, by more than a millimetre
	missing   int        // stores that the engine left out
	extra     int        // stores beyond the bound
	worst     geo.Metres // the largest error in a distance
	worstRank geo.Metres // the largest gap between stores in the wrong order
}

func (b *bench) measureEngines(ctx context.Context) error {
	r := &b.engines
	for _, l := range lookups[:3] {
		r.within = append(r.within, l.within)
	}
	own, truth, err := b.measureOwn(ctx)
	if err != nil {
		return err
	}
	r.engines = append(r.engines, own)
	for _, e := range []struct {
		name  string
		start func(context.Context, *bench) (engine, error)
	}{{"Redis GEOSEARCH", startRedis}, {"PostGIS KNN", startPostGIS}} {
		if err := b.rival(ctx, e.name, e.start, truth); err != nil {
			return fmt.Errorf("%s: %w", e.name, err)
		}
	}
	return nil
}

// rival starts an engine, measures it and stops it.
func (b *bench) rival(
	ctx context.Context, name string, start func(context.Context, *bench) (engine, error), truth [][][]answer,
) error {
	b.say("%s: starting and loading", name)
	began := time.Now()
	running, err := start(ctx, b)
	var skip *skipped
	if errors.As(err, &skip) {
		b.say("%s: skipped: %s", name, skip.why)
		b.engines.engines = append(b.engines.engines, engineResult{name: name, skipped: skip.why})
		return nil
	}
	if err != nil {
		return err
	}
	defer running.stop()
	load := time.Since(began)
	for _, v := range running.variants() {
		result := engineResult{name: v.name, load: load}
		if err := b.measureEngine(ctx, running.pid(), v, truth, &result); err != nil {
			return err
		}
		b.engines.engines = append(b.engines.engines, result)
	}
	return nil
}

// compared is the most answers of an engine that are checked for each bound. truth holds that many answers.
const compared = 2500

func (b *bench) measureOwn(ctx context.Context) (engineResult, [][][]answer, error) {
	r := engineResult{name: "Shortline's index, in process"}
	began := time.Now()
	x, err := buildIndex(b.data.points)
	if err != nil {
		return r, nil, err
	}
	r.load = time.Since(began)
	brute := newBrute(b.data.points)
	var truth [][][]answer
	for _, within := range b.engines.within {
		if err := ctx.Err(); err != nil {
			return r, nil, err
		}
		qs := asked(b.near[:1<<14], 5, within)
		want := brute.answers(qs[:compared])
		truth = append(truth, want)
		cell := engineCell{cpu: nearbyCost(x, qs, 100_000).mean, queries: 100_000}
		var hits []geo.Hit
		for i, q := range qs[:compared] {
			hits = search(x, q, hits)
			got := make([]answer, len(hits))
			for j, h := range hits {
				got[j] = answer{h.Ref, h.Distance}
			}
			cell.wrong.add(b.data.points, q, got, want[i])
		}
		r.cells = append(r.cells, cell)
	}
	return r, truth, nil
}

// measureEngine sends questions in batches until the time is up. It repeats them if they run out.
func (b *bench) measureEngine(ctx context.Context, pid int, v variant, truth [][][]answer, r *engineResult) error {
	const portion = 50
	for i, within := range b.engines.within {
		qs := asked(b.near[:1<<14], 5, within)
		if _, err := v.ask(ctx, qs[compared:compared+4*portion]); err != nil { // warm up
			return err
		}
		var cell engineCell
		before, err := cpuOf(pid)
		if err != nil {
			return err
		}
		for began := time.Now(); time.Since(began) < b.budget; cell.queries += portion {
			at := cell.queries % compared
			got, err := v.ask(ctx, qs[at:at+portion])
			if err != nil {
				return err
			}
			for j := range got {
				if cell.queries < compared { // the check uses this process's CPU, not the engine's
					cell.wrong.add(b.data.points, qs[at+j], got[j], truth[i][at+j])
				}
			}
		}
		after, err := cpuOf(pid)
		if err != nil {
			return err
		}
		cell.cpu = (after - before) / time.Duration(cell.queries)
		r.cells = append(r.cells, cell)
		b.say("%s: within %.0f km: %v a query", r.name, within/1000, cell.cpu)
	}
	return nil
}

// add checks one answer.
func (m *mistakes) add(points []geo.Point, q question, got, want []answer) {
	m.answers++
	differs := len(got) != len(want)
	for i, g := range got {
		d := haversine(q.at, points[g.ref])
		m.worst = max(m.worst, abs(g.distance-d))
		if d > q.within+millimetre {
			m.extra++
			differs = true
		}
		if i < len(want) {
			if off := abs(d - want[i].distance); off > millimetre {
				differs = true
				m.worstRank = max(m.worstRank, off)
			}
		}
	}
	for _, w := range want {
		known := false
		for _, g := range got {
			if known = abs(haversine(q.at, points[g.ref])-w.distance) <= millimetre; known { // or an equally near store
				break
			}
		}
		if !known {
			m.missing++
		}
	}
	if differs {
		m.differ++
	}
}
