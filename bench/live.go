package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// What each connection follows, and how much changes.
const (
	liveStores    = 10_000
	liveFollow    = 5
	liveRate      = 2000 // updates a second
	liveHotRate   = 10   // updates a second of the store that a third of the connections follow
	liveProcesses = 3    // client processes
	liveStalled   = 100
	stalledFollow = 200
)

// liveResults holds the results of each server in turn, and of the measurements made only for Shortline.
type liveResults struct {
	skipped string
	rows    []liveRow
	stall   *stallResult
	drain   *drainResult
}

type liveRow struct {
	name, skipped string
	rss           float64 // bytes per connection, after the load
	goroutines    float64 // per connection
	steady, hot   liveTurn
}

// liveTurn is one measurement under load.
type liveTurn struct {
	messages int64
	took     time.Duration
	cpu      time.Duration // of the server
	p50, p99 time.Duration
	idle     float64 // share of the machine's CPU time
}

func (t liveTurn) perMillion() float64 { return t.cpu.Seconds() / float64(t.messages) * 1e6 }

type stallResult struct {
	clients       int
	server        float64 // bytes per stalled client
	kernel        float64
	before, while liveTurn
	wrong, of     int // values wrong and values checked, after the clients resume reading
}

type drainResult struct {
	connections, moved, lost int64
	took                     time.Duration
	wrong, of                int
}

func (b *bench) measureLive(ctx context.Context) error {
	if runtime.GOOS != "linux" {
		b.live.skipped = "the memory and CPU time of other processes are read from /proc, which only Linux has"
		return nil
	}
	dir, err := os.MkdirTemp("", "shortline-bench-live-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	rivals := filepath.Join(dir, "rivals")
	build := exec.CommandContext(ctx, "go", "build", "-C", "bench/rivals", "-o", rivals, ".")
	rivalsMissing := ""
	if text, err := build.CombinedOutput(); err != nil {
		rivalsMissing = fmt.Sprintf("it cannot be built: %v: %s", err, bytes.TrimSpace(text))
	}
	for _, e := range []liveEngine{
		{name: "Shortline"}, {name: "gorilla/websocket", rival: "gorilla"}, {name: "centrifuge", rival: "centrifuge"},
	} {
		if e.rival != "" && rivalsMissing != "" {
			b.live.rows = append(b.live.rows, liveRow{name: e.name, skipped: rivalsMissing})
			continue
		}
		e.binary = rivals
		if err := b.measureLiveServer(ctx, e); err != nil {
			return fmt.Errorf("%s: %w", e.name, err)
		}
	}
	return nil
}

// liveEngine is one server that is measured.
type liveEngine struct{ name, rival, binary string }

func (e liveEngine) start(ctx context.Context) (p *process, addr, control string, err error) {
	var words []string
	if e.rival == "" {
		p, words, err = serveSelf(ctx, "serve-live", "-stores", fmt.Sprint(liveStores))
	} else {
		p, words, err = serveProgram(ctx, exec.Command(e.binary, "-kind", e.rival, "-stores", fmt.Sprint(liveStores)))
	}
	if err != nil {
		return nil, "", "", err
	}
	return p, words[0], words[len(words)-1], nil
}

// flags returns the flags for the engine's clients.
func (e liveEngine) flags() []string {
	switch e.rival {
	case "gorilla":
		return []string{"-numbers"}
	case "centrifuge":
		return []string{"-numbers", "-centrifuge"}
	}
	return nil
}

func (b *bench) measureLiveServer(ctx context.Context, e liveEngine) error {
	server, addr, controlAddr, err := e.start(ctx)
	if err != nil {
		return err
	}
	defer server.stop()
	order := func(query string) error { return control(ctx, controlAddr, query, nil) }
	before := residentBytes(server.PID)
	var clients []*fleet
	defer func() {
		for _, f := range clients {
			f.stop()
		}
	}()
	per := b.liveConnections / liveProcesses
	n := per * liveProcesses
	for range liveProcesses {
		f, err := startFleet(ctx,
			append(e.flags(), "-addr", addr, "-n", fmt.Sprint(per), "-follow", fmt.Sprint(liveFollow),
				"-stores", fmt.Sprint(liveStores), "-hot", fmt.Sprint(per/3))...)
		if err != nil {
			return err
		}
		clients = append(clients, f)
	}
	b.say("live: %s has %s connections", e.name, thousands(n))
	row := liveRow{name: e.name}
	if err := order(fmt.Sprint("rate=", liveRate)); err != nil {
		return err
	}
	if err := pause(ctx, b.turn/2); err != nil { // warm up
		return err
	}
	if row.steady, err = measureTurn(ctx, server.PID, clients, 2*b.turn); err != nil {
		return err
	}
	row.rss = (residentBytes(server.PID) - before) / float64(n)
	var told struct{ Goroutines int }
	if err := control(ctx, controlAddr, "", &told); err != nil {
		return err
	}
	row.goroutines = float64(told.Goroutines) / float64(n)
	b.say("live: %s: %.1f KiB and %.2f goroutines a connection, %.1f CPU-s a million messages, p50 %v p99 %v",
		e.name, row.rss/1024, row.goroutines, row.steady.perMillion(), row.steady.p50, row.steady.p99)
	if err := order(fmt.Sprint("rate=0&hot=", liveHotRate)); err != nil {
		return err
	}
	if row.hot, err = measureTurn(ctx, server.PID, clients, b.turn); err != nil {
		return err
	}
	if err := order("hot=0"); err != nil {
		return err
	}
	b.say("live: %s: hot store: %.1f CPU-s a million messages, p50 %v p99 %v",
		e.name, row.hot.perMillion(), row.hot.p50, row.hot.p99)
	b.live.rows = append(b.live.rows, row)
	if e.rival != "" {
		return nil
	}
	if err := b.measureStalled(ctx, server.PID, addr, controlAddr, clients); err != nil {
		return fmt.Errorf("stalled clients: %w", err)
	}
	if err := b.measureDrain(ctx, e, server, controlAddr, clients); err != nil {
		return fmt.Errorf("drain: %w", err)
	}
	return nil
}

// measureStalled adds clients that read nothing.
func (b *bench) measureStalled(ctx context.Context, pid int, addr, controlAddr string, clients []*fleet) error {
	r := &stallResult{clients: liveStalled}
	err := control(ctx, controlAddr, fmt.Sprint("rate=", liveRate), nil)
	if err != nil {
		return err
	}
	if r.before, err = measureTurn(ctx, pid, clients, b.turn); err != nil {
		return err
	}
	server, kernel, err := held(ctx, controlAddr)
	if err != nil {
		return err
	}
	stalled, err := startFleet(ctx, "-addr", addr, "-n", fmt.Sprint(liveStalled), "-follow", fmt.Sprint(stalledFollow),
		"-stores", fmt.Sprint(liveStores), "-stall")
	if err != nil {
		return err
	}
	defer stalled.stop()
	if err := pause(ctx, 12*time.Second); err != nil { // until all buffers are full
		return err
	}
	if r.while, err = measureTurn(ctx, pid, clients, b.turn); err != nil {
		return err
	}
	serverAfter, kernelAfter, err := held(ctx, controlAddr)
	if err != nil {
		return err
	}
	r.server, r.kernel = float64(serverAfter-server)/liveStalled, float64(kernelAfter-kernel)/liveStalled
	if err := control(ctx, controlAddr, "rate=0", nil); err != nil {
		return err
	}
	if _, err := stalled.ask("read"); err != nil {
		return err
	}
	if err := pause(ctx, 3*time.Second); err != nil {
		return err
	}
	got, err := stalled.ask("values " + controlAddr)
	if err != nil {
		return err
	}
	if got.Lost > 0 {
		return fmt.Errorf("%d of them are lost", got.Lost)
	}
	r.wrong, r.of = got.Wrong, got.Checked
	b.live.stall = r
	b.say("live: %d stalled: %.1f KiB of the server, %.1f KiB of the kernel each; p99 %v, before %v; %d of %d values "+
		"wrong after reading again", r.clients, r.server/1024, r.kernel/1024, r.while.p99, r.before.p99, r.wrong, r.of)
	return nil
}

// control sends a setting or a query to a live server. It decodes the response unless into is nil.
func control(ctx context.Context, addr, query string, into any) error {
	text, err := get(ctx, "http://"+addr+"/control?"+query)
	if err != nil || into == nil {
		return err
	}
	return json.Unmarshal(text, into)
}

// held returns the bytes in a live server's heap and stacks, and in the kernel's TCP. Resident memory would not do: it
// varies more between collections than a hundred clients add.
func held(ctx context.Context, addr string) (server, kernel int64, err error) {
	var told struct{ Memory int64 }
	if err := control(ctx, addr, "memory=1", &told); err != nil {
		return 0, 0, err
	}
	kernel, err = kernelTCP()
	return told.Memory, kernel, err
}

// measureDrain stops the server under load, while the clients have another server to move to.
func (b *bench) measureDrain(
	ctx context.Context, e liveEngine, server *process, controlAddr string, clients []*fleet,
) error {
	other, addr, otherControl, err := e.start(ctx)
	if err != nil {
		return err
	}
	defer other.stop()
	err = errors.Join(control(ctx, controlAddr, "rate=500&to=http://"+addr, nil),
		control(ctx, otherControl, "rate=500", nil))
	if err != nil {
		return err
	}
	r := &drainResult{}
	began := time.Now()
	if err := syscall.Kill(server.PID, syscall.SIGTERM); err != nil {
		return err
	}
	total := int64(b.liveConnections / liveProcesses * liveProcesses)
	for r.moved+r.lost < total && time.Since(began) < time.Minute {
		if err := pause(ctx, 200*time.Millisecond); err != nil {
			return err
		}
		r.moved, r.lost = 0, 0
		for _, f := range clients {
			got, err := f.ask("look")
			if err != nil {
				return err
			}
			r.moved, r.lost = r.moved+got.Moved, r.lost+got.Lost
		}
	}
	r.took, r.connections = time.Since(began), total
	if err := control(ctx, otherControl, "rate=0", nil); err != nil {
		return err
	}
	if err := pause(ctx, 2*time.Second); err != nil {
		return err
	}
	for _, f := range clients {
		got, err := f.ask("values " + otherControl)
		if err != nil {
			return err
		}
		r.wrong, r.of = r.wrong+got.Wrong, r.of+got.Checked
	}
	b.live.drain = r
	b.say("live: %s of %s moved in %v, %d lost, %d of %s values wrong", thousands(int(r.moved)), thousands(int(total)),
		r.took.Round(100*time.Millisecond), r.lost, r.wrong, thousands(r.of))
	return nil
}

// startFleet starts a process of clients.
func startFleet(ctx context.Context, args ...string) (*fleet, error) {
	w, err := startWorker(ctx, nil, append([]string{"live-clients"}, args...)...)
	return &fleet{w}, err
}

type fleet struct{ *worker }

func (f *fleet) ask(line string) (r liveReport, err error) {
	err = f.worker.ask(line, &r)
	return r, err
}

// measureTurn lets the clients count for a while.
func measureTurn(ctx context.Context, pid int, clients []*fleet, d time.Duration) (t liveTurn, err error) {
	for _, f := range clients {
		if _, err := f.ask("begin"); err != nil {
			return t, err
		}
	}
	began := time.Now()
	before, err := cpuOf(pid)
	if err != nil {
		return t, err
	}
	machine := usageNow()
	if err := pause(ctx, d); err != nil {
		return t, err
	}
	after, err := cpuOf(pid)
	if err != nil {
		return t, err
	}
	now := usageNow()
	t.cpu, t.took, t.idle = after-before, time.Since(began),
		ratio(now.idle-machine.idle, max(1, now.total-machine.total))
	counts := make([]int64, 20_001)
	for _, f := range clients {
		r, err := f.ask("end")
		if err != nil {
			return t, err
		}
		if r.Lost > 0 {
			return t, fmt.Errorf("%d connections are lost", r.Lost)
		}
		t.messages += r.Messages
		for i, n := range r.Ages {
			counts[i] += n
		}
	}
	if t.messages == 0 {
		return t, errors.New("no message came")
	}
	quantile := func(q float64) time.Duration {
		left := int64(q * float64(t.messages))
		for i, n := range counts {
			if left -= n; left < 0 {
				return time.Duration(i+1) * ageStep * time.Microsecond
			}
		}
		return time.Second
	}
	t.p50, t.p99 = quantile(0.5), quantile(0.99)
	return t, nil
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// kernelTCP is the memory that the kernel's TCP has in use on the whole machine, in bytes.
func kernelTCP() (int64, error) {
	text, err := os.ReadFile("/proc/net/sockstat")
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(text)) {
		if words := strings.Fields(line); len(words) > 2 && words[0] == "TCP:" && words[len(words)-2] == "mem" {
			pages, err := strconv.ParseInt(words[len(words)-1], 10, 64)
			return pages * int64(os.Getpagesize()), err
		}
	}
	return 0, errors.New("/proc/net/sockstat does not tell the memory of TCP")
}

func (b *bench) writeLive(w io.Writer) {
	if !b.wants("live") {
		return
	}
	p := printer{w}
	p.text("### Live updates")
	if b.live.skipped != "" {
		p.text("Skipped: %s.", b.live.skipped)
		return
	}
	n := b.liveConnections / liveProcesses * liveProcesses
	p.text("One server has %s WebSockets from %d other processes. Each follows %d of %s stores, which get %s updates "+
		"a second. Then a third of them follow one hot store, which changes %d times a second. "+
		"Latency counts from the change until the client has it. The servers take turns with the same load.",
		thousands(n), liveProcesses, liveFollow, thousands(liveStores),
		thousands(liveRate), liveHotRate)
	p.head("server", "memory a connection, after the load", "goroutines a connection", "messages a second",
		"server CPU-s a million messages", "p50 / p99", "hot store: messages a second", "CPU-s a million",
		"p50 / p99", "CPU idle")
	for _, r := range b.live.rows {
		if r.skipped != "" {
			p.row(r.name, "skipped: "+r.skipped, "–", "–", "–", "–", "–", "–", "–", "–")
			continue
		}
		rate := func(t liveTurn) string { return thousands(int(float64(t.messages) / t.took.Seconds())) }
		p.row(r.name, fmt.Sprintf("**%.1f KiB**", r.rss/1024), fmt.Sprintf("%.2f", r.goroutines), rate(r.steady),
			fmt.Sprintf("**%.1f**", r.steady.perMillion()),
			millis(r.steady.p50)+" / "+millis(r.steady.p99), rate(r.hot), fmt.Sprintf("%.1f", r.hot.perMillion()),
			millis(r.hot.p50)+" / "+millis(r.hot.p99),
			fmt.Sprintf("%.0f %%, %.0f %%", 100*r.steady.idle, 100*r.hot.idle))
	}
	p.line("")
	if len(b.live.rows) > 0 && b.liveConnections >= 15_000 {
		r := b.live.rows[0]
		p.text("Targets: ≤ 8 KiB a connection: %s; ≤ 1 goroutine (and a few for all): %s; ≤ 20 CPU-s a million "+
			"messages: %s; p50 ≤ 5 ms and p99 ≤ 50 ms: %s.",
			met(r.rss <= 8<<10), met(r.goroutines <= 1.01), met(r.steady.perMillion() <= 20),
			met(r.steady.p50 <= 5*time.Millisecond && r.steady.p99 <= 50*time.Millisecond))
	}
	if len(b.live.rows) > 0 && b.live.rows[0].skipped == "" {
		hot := b.live.rows[0].hot
		due, sent := float64(b.liveConnections/liveProcesses/3*liveProcesses*liveHotRate),
			float64(hot.messages)/hot.took.Seconds()
		if sent < 0.95*due {
			p.text("The hot store caused %s messages a second. Shortline sent %s with %.2f of a core, "+
				"while the clients used the rest. Newer values replaced the unsent ones.",
				thousands(int(due)), thousands(int(sent)), hot.cpu.Seconds()/hot.took.Seconds())
		}
	}
	if r := b.live.stall; r != nil {
		p.text("Another %d clients follow %d stores each and stop reading. Each costs the server **%.1f KiB** of heap "+
			"and stack, and the kernel **%.1f KiB** for both ends. The others' latency is p50 %s and p99 %s, "+
			"against %s and %s without them. When they read again, %d of %s values were stale.", r.clients,
			stalledFollow, r.server/1024,
			r.kernel/1024, millis(r.while.p50), millis(r.while.p99), millis(r.before.p50), millis(r.before.p99),
			r.wrong, thousands(r.of))
	}
	if r := b.live.drain; r != nil {
		p.text("The server was stopped under load: **%s of %s connections moved to another in %.1f s**. %d were lost, "+
			"and %d of %s final values were wrong.",
			thousands(int(r.moved)), thousands(int(r.connections)), r.took.Seconds(), r.lost, r.wrong, thousands(r.of))
	}
}
