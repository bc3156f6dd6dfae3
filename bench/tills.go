package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

// searchEvery paces the searches of the part "tills".
const searchEvery = time.Millisecond

// tillResults compare the searches at one node before, beside and after the tills.
type tillResults struct {
	keysTook                     time.Duration
	before, control, with, after searchTurn
	tally                        tillTally
}

type searchTurn struct {
	took   []time.Duration
	cpu    float64 // of the node, in cores
	memory string  // of the node, at the end
}

// measureTills runs the real program on SQLite. The tills are in a process of their own, so that their goroutines
// do not delay the searches' clock.
func (b *bench) measureTills(ctx context.Context) error {
	program, dir, err := buildProgram(ctx)
	defer func() { _ = os.RemoveAll(dir) }()
	if err != nil {
		return err
	}
	shops, err := newDataset(b.tills)
	if err != nil {
		return err
	}
	stores := filepath.Join(dir, "stores.csv")
	if err := shops.writeCSV(stores); err != nil {
		return err
	}
	b.tilled = new(tillResults)
	var nodes [2]tillNode
	for i := range nodes {
		data := filepath.Join(dir, fmt.Sprint("data-", i))
		node, api, err := serveFolder(ctx, program, data)
		if err != nil {
			return err
		}
		defer node.stop()
		nodes[i] = tillNode{process: node, api: api[0], data: data, keys: data + "-keys.csv"}
		if err := b.fillTillNode(ctx, nodes[i], program, stores); err != nil {
			return err
		}
	}
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: maxPaced, DisableCompression: true}}
	s := &searcher{pid: nodes[0].PID, api: nodes[0].api, questions: shops.near(2000), client: client}
	return b.tillTurns(ctx, s, nodes[0], nodes[1])
}

// tillNode is a node with its data folder and the file of its till keys.
type tillNode struct {
	*process
	api, data, keys string
}

// fillTillNode imports the stores and gives each a key and a queue, so that answers are alike in all turns.
func (b *bench) fillTillNode(ctx context.Context, n tillNode, program, stores string) error {
	command := func(stdin string, args ...string) error {
		cmd := exec.CommandContext(ctx, program, args...)
		cmd.Env, cmd.Stdin = []string{"SHORTLINE_DATA=" + n.data, "SHORTLINE_SERVER=" + n.api}, strings.NewReader(stdin)
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("shortline %s: %w\n%s", args[0], err, out)
		}
		return nil
	}
	var first strings.Builder
	for i := range b.tills {
		fmt.Fprintln(&first, storeID(i), 0)
	}
	if err := errors.Join(command("", "import", stores), command(first.String(), "queue", "report", "-")); err != nil {
		return err
	}
	began := time.Now()
	err := command("", "keys", "create", "--each-store", "--out", n.keys)
	b.tilled.keysTook = time.Since(began)
	return err
}

// tillTurns searches for half a period without tills, a whole one with the tills at each node, and another half without
// them. The turn with the tills at the neighbour is the control: it shows what sharing the machine's cores costs.
func (b *bench) tillTurns(ctx context.Context, s *searcher, own, neighbour tillNode) (err error) {
	r := b.tilled
	warmUp := time.Duration(len(s.questions)) * searchEvery // it fills the details cache, and lets the node settle
	measure := func(name string, d time.Duration) (searchTurn, error) {
		b.say("tills: searching %s", name)
		if _, err := s.turn(ctx, warmUp); err != nil {
			return searchTurn{}, err
		}
		return s.turn(ctx, d)
	}
	withTills := func(name string, n tillNode) (searchTurn, error) {
		tills, err := startWorker(ctx, nil, "tills", "-api", n.api, "-keys", n.keys, "-period", b.tillPeriod.String())
		if err != nil {
			return searchTurn{}, err
		}
		defer tills.stop()
		turn, err := measure(name, b.tillPeriod)
		return turn, errors.Join(err, tills.ask("end", &r.tally))
	}
	if r.before, err = measure("before they connect", b.tillPeriod/2); err != nil {
		return err
	}
	// A node tries to learn habits in its second minute. That work is part of neither turn with tills.
	if err := pause(ctx, b.tillPeriod*3/2); err != nil {
		return err
	}
	if r.control, err = withTills("while they report to another node", neighbour); err != nil {
		return err
	}
	if r.with, err = withTills("while they report to this node", own); err != nil {
		return err
	}
	r.after, err = measure("after they left", b.tillPeriod/2)
	return err
}

// searcher asks a node for the nearest stores.
type searcher struct {
	client    *http.Client
	api       string
	pid       int
	questions []question
}

func (s *searcher) turn(ctx context.Context, d time.Duration) (searchTurn, error) {
	t := searchTurn{took: make([]time.Duration, d/searchEvery)}
	before, errBefore := cpuOf(s.pid)
	began := time.Now()
	err := paced(ctx, len(t.took), searchEvery, func(i int) error {
		url := s.api + path(s.questions[i%len(s.questions)].at, variants[0].query)
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
		if err == nil {
			t.took[i], err = timeRequest(s.client, req)
		}
		return err
	})
	after, errAfter := cpuOf(s.pid)
	t.cpu, t.memory = ratio(after-before, time.Since(began)), field(fmt.Sprintf("/proc/%d/status", s.pid), "VmRSS")
	return t, errors.Join(err, errBefore, errAfter, ctx.Err())
}

// maxPaced bounds the calls of paced that are under way.
const maxPaced = 1000

// paced starts n calls on a fixed schedule, without waiting for earlier ones, so that a stall shows in every call that
// meets it. It stops early when a call fails or ctx ends, and waits for all that it started.
func paced(ctx context.Context, n int, every time.Duration, call func(i int) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxPaced)
	began := time.Now()
	for i := 0; i < n && pause(ctx, time.Until(began.Add(time.Duration(i)*every))) == nil; i++ {
		group.Go(func() error { return call(i) })
	}
	return group.Wait()
}

// timeRequest returns how long the whole answer took. Any status but 200 is an error.
func timeRequest(c *http.Client, req *http.Request) (time.Duration, error) {
	began := time.Now()
	res, err := c.Do(req)
	if err != nil {
		return 0, err
	}
	defer res.Body.Close()
	if _, err = io.Copy(io.Discard, res.Body); err == nil && res.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s %s: %s", req.Method, req.URL.Path, res.Status)
	}
	return time.Since(began), err
}

func (b *bench) writeTills(w io.Writer) {
	r, p := b.tilled, printer{w}
	if r == nil {
		return
	}
	p.text("### Tills")
	p.text("One node on SQLite answers %s searches a second. Each of %s tills has its own store and key, follows the "+
		"store over a WebSocket, and every %v sends a tap and reads the result over a new connection. "+
		"`keys create --each-store` took %.1f s.",
		thousands(int(time.Second/searchEvery)), thousands(b.tills), b.tillPeriod, r.keysTook.Seconds())
	p.head("searches", "p50", "p99", "p99.9", "cores of the node", "its memory")
	row := func(name string, t searchTurn) {
		p.row(name, millis(quantile(t.took, 0.5)), millis(quantile(t.took, 0.99)), millis(quantile(t.took, 0.999)),
			fmt.Sprintf("%.2f", t.cpu), t.memory)
	}
	row("before the tills", r.before)
	row("the tills at another node of this machine", r.control)
	row("with the tills", r.with)
	row("after the tills", r.after)
	p.line("")
	p.text("p99 with tills ÷ without: **%.2f**. For the noise, after ÷ before: %.2f.",
		ratio(quantile(r.with.took, 0.99), quantile(slices.Concat(r.before.took, r.after.took), 0.99)),
		ratio(quantile(r.after.took, 0.99), quantile(r.before.took, 0.99)))
	p.text("p99 with the tills at this node ÷ at the other one: **%.2f**.",
		ratio(quantile(r.with.took, 0.99), quantile(r.control.took, 0.99)))
	p.text("All %s reports were taken (p99 %s). Every till saw its last report come back live.",
		thousands(r.tally.Reports), millis(r.tally.P99))
}
