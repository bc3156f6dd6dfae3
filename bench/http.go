package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
)

// httpResults compare the node's nearby with the canned answer.
type httpResults struct {
	skipped   string
	generator string
	rows      []httpResult
}

type httpResult struct {
	name           string
	bytes          int // size of the median response, which is used as the canned one
	nearby, canned side
	cpuRatio       float64 // median over the rounds of nearby / canned
	worst, least   float64
	floor, tile38  time.Duration // CPU for a request; only the first variant has them
	floorRatio     float64       // floor / canned
	rateRatio      float64
	misses         int // of the details cache during the rounds
}

// side holds one server's medians over the rounds.
type side struct {
	cpu      time.Duration // of the server, per request
	rate     float64       // requests a second
	p50, p99 time.Duration
}

var variants = []struct{ name, query string }{
	{"nearest 5 within 5 km", "radius=5000&limit=5"},
	{"nearest 20 within 5 km", "radius=5000&limit=20"},
	{"nearest 5 open now within 5 km", "radius=5000&limit=5&open_now=true"},
}

func (b *bench) measureHTTP(ctx context.Context) (err error) {
	if runtime.GOOS != "linux" {
		b.http.skipped = "the CPU time of other processes is read from /proc, which only Linux has"
		return nil
	}
	dir, err := os.MkdirTemp("", "shortline-bench-http-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	g := newGenerator(b.connections)
	b.http.generator = g.name()
	b.say("HTTP: a node with %s stores is loading", thousands(b.stores))
	nearby, words, err := serveSelf(ctx, "serve-nearby", "-stores", fmt.Sprint(b.stores))
	if err != nil {
		return err
	}
	defer nearby.stop()
	b.say("HTTP: process %d, profiles at http://%s/debug/pprof/", nearby.PID, words[1])
	index, err := buildIndex(b.data.points)
	if err != nil {
		return err
	}
	rival, err := b.startTile38(ctx, dir, index)
	if err != nil {
		return err
	}
	if rival != nil {
		defer rival.stop()
	}
	for i, v := range variants {
		t := &trial{bench: b, generator: g, nearby: nearby, addr: words[0], admin: words[1], query: v.query,
			urls: filepath.Join(dir, fmt.Sprintf("urls-%d", i)), body: filepath.Join(dir, fmt.Sprintf("body-%d", i))}
		if i != 2 { // the index cannot check which stores are open now
			t.index = index
		}
		if t.withFloor = i == 0; t.withFloor {
			t.tile38 = rival
		}
		r, err := t.run(ctx)
		if err != nil {
			return fmt.Errorf("%s: %w", v.name, err)
		}
		r.name = v.name
		b.http.rows = append(b.http.rows, r)
	}
	return nil
}

// trial measures one kind of query.
type trial struct {
	*bench
	generator  *generator
	withFloor  bool
	tile38     *tile38 // may be nil
	nearby     *process
	addr       string
	admin      string // address of its admin port
	query      string
	urls, body string     // files
	index      *geo.Index // nil: the stores of the answers are not checked
}

func (t *trial) run(ctx context.Context) (httpResult, error) {
	body, err := t.prepare(ctx)
	if err != nil {
		return httpResult{}, err
	}
	missesBefore, err := t.misses(ctx)
	if err != nil {
		return httpResult{}, err
	}
	sides, err := t.turns(ctx)
	if err != nil {
		return httpResult{}, err
	}
	misses, err := t.misses(ctx)
	n, c := sides["nearby"], sides["canned"]
	r := httpResult{bytes: len(body), misses: misses - missesBefore, nearby: medians(n), canned: medians(c)}
	var cpu, rate, floor []float64
	for i := range n {
		cpu, rate = append(cpu, ratio(n[i].cpu, c[i].cpu)), append(rate, n[i].rate/c[i].rate)
	}
	r.cpuRatio, r.least, r.worst, r.rateRatio = median(cpu), slices.Min(cpu), slices.Max(cpu), median(rate)
	for i, s := range sides["floor"] {
		floor = append(floor, ratio(s.cpu, c[i].cpu))
	}
	if t.withFloor {
		r.floor, r.floorRatio = medians(sides["floor"]).cpu, median(floor)
	}
	if t.tile38 != nil {
		r.tile38 = medians(sides["Tile38"]).cpu
	}
	return r, err
}

// turns measures the servers in turns. It returns the rounds of each, by name.
func (t *trial) turns(ctx context.Context) (map[string][]side, error) {
	type measurer func(d time.Duration, seed int) (side, error)
	overHTTP := func(p *process, addr string) measurer {
		return func(d time.Duration, seed int) (side, error) { return t.measure(ctx, p, addr, d, seed) }
	}
	servers := map[string]measurer{"nearby": overHTTP(t.nearby, t.addr)}
	searched := map[string]int{"canned": 0}
	if t.withFloor {
		searched["floor"] = t.stores
	}
	for name, stores := range searched {
		p, words, err := serveSelf(ctx, "serve-canned", "-body", t.body, "-search", fmt.Sprint(stores))
		if err != nil {
			return nil, err
		}
		defer p.stop()
		servers[name] = overHTTP(p, words[0])
	}
	if t.tile38 != nil {
		servers["Tile38"] = func(d time.Duration, _ int) (side, error) {
			cpu, err := t.tile38.measure(ctx, t.near[:t.bench.urls], d)
			return side{cpu: cpu}, err
		}
	}
	sides := map[string][]side{}
	for round := -1; round < t.rounds; round++ { // the first round warms up
		for _, name := range slices.Sorted(maps.Keys(servers)) {
			s, err := servers[name](t.turn, round)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
			if round >= 0 {
				t.say("HTTP: %s: %s takes %s of CPU", t.query, name, micros(s.cpu))
				sides[name] = append(sides[name], s)
			}
		}
	}
	return sides, nil
}

// writeURLs writes the queries for the load generator.
func (t *trial) writeURLs() error {
	var text strings.Builder
	for _, q := range t.near[:t.bench.urls] {
		text.WriteString(path(q.at, t.query) + "\n")
	}
	return os.WriteFile(t.urls, []byte(text.String()), 0o600)
}

// prepare writes the file of queries and sends each query once, to warm the details cache. It checks the responses and
// returns the one of median length.
func (t *trial) prepare(ctx context.Context) ([]byte, error) {
	qs := t.near[:t.bench.urls]
	bodies := make([][]byte, len(qs))
	var group errgroup.Group
	group.SetLimit(4)
	for i, q := range qs {
		p := path(q.at, t.query)
		group.Go(func() (err error) {
			if bodies[i], err = get(ctx, "http://"+t.addr+p); err != nil {
				return err
			}
			if i < 2000 && t.index != nil {
				if err := t.check(q, bodies[i]); err != nil {
					return fmt.Errorf("%s: %w", p, err)
				}
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	slices.SortFunc(bodies, func(a, b []byte) int { return cmp.Compare(len(a), len(b)) })
	body := bodies[len(bodies)/2]
	return body, errors.Join(t.writeURLs(), os.WriteFile(t.body, body, 0o600))
}

// misses returns the number of misses of the node's details cache.
func (t *trial) misses(ctx context.Context) (int, error) {
	text, err := get(ctx, "http://"+t.admin+"/metrics")
	if err != nil {
		return 0, err
	}
	n, err := metric(string(text), "shortline_details_cache_misses_total")
	return int(n), err
}

// check compares an answer with the index, which the run has compared with brute force.
func (t *trial) check(q question, body []byte) error {
	var a struct {
		Stores []struct {
			ID   shortline.StoreID `json:"id"`
			Name string            `json:"name"`
		} `json:"stores"`
	}
	if err := json.Unmarshal(body, &a); err != nil {
		return fmt.Errorf("read the answer: %w", err)
	}
	q.k = 5
	if strings.Contains(t.query, "limit=20") {
		q.k = 20
	}
	want := search(t.index, q, nil)
	if len(a.Stores) != len(want) {
		return fmt.Errorf("%d stores instead of %d", len(a.Stores), len(want))
	}
	for i, s := range a.Stores {
		if s.ID != storeID(int(want[i].Ref)) || s.Name == "" {
			return fmt.Errorf("store %d is %s (%q), not %s", i, s.ID, s.Name, storeID(int(want[i].Ref)))
		}
	}
	return nil
}

func get(ctx context.Context, url string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Accept-Encoding", "identity") // wrk does not ask for compression either
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err == nil && res.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s\n%s", url, res.Status, body)
	}
	return body, err
}

func (t *trial) measure(ctx context.Context, p *process, addr string, d time.Duration, seed int) (side, error) {
	before, err := cpuOf(p.PID)
	if err != nil {
		return side{}, err
	}
	l, err := t.generator.run(ctx, addr, t.urls, d, seed+2)
	if err != nil {
		return side{}, err
	}
	after, err := cpuOf(p.PID)
	if err != nil {
		return side{}, err
	}
	return side{cpu: (after - before) / time.Duration(l.requests), rate: float64(l.requests) / l.took.Seconds(),
		p50: l.p50, p99: l.p99}, nil
}

func medians(all []side) side {
	of := func(value func(side) float64) float64 {
		var v []float64
		for _, s := range all {
			v = append(v, value(s))
		}
		return median(v)
	}
	return side{
		cpu:  time.Duration(of(func(s side) float64 { return float64(s.cpu) })),
		rate: of(func(s side) float64 { return s.rate }),
		p50:  time.Duration(of(func(s side) float64 { return float64(s.p50) })),
		p99:  time.Duration(of(func(s side) float64 { return float64(s.p99) })),
	}
}

func ratio(a, b time.Duration) float64 { return float64(a) / float64(b) }
