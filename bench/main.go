// Command bench compares Shortline with its alternatives, on one machine and in one run. It compares the index with
// brute force, Redis and PostGIS on the same stores and queries. It compares the HTTP node with a bare handler that
// sends a canned response. It prints Markdown tables, and -o puts them into docs/performance.md.
//
// It brings its own stores and needs no data, network or configuration. It promises:
//
//   - Every process that it starts and every folder that it makes is gone when it ends.
//   - Rivals run in turns, within seconds of each other.
//   - A part that is skipped gets a line in the report.
//   - No figure is reported without a check of the answers.
package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"
)

func main() { os.Exit(mainExit()) }

func mainExit() int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	err := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	switch {
	case err == nil, errors.Is(err, flag.ErrHelp):
		return 0
	case ctx.Err() != nil:
		fmt.Fprintln(os.Stderr, "bench: stopped; everything that was started is gone")
	default:
		fmt.Fprintln(os.Stderr, "bench:", err)
	}
	return 1
}

// config is the command line.
type config struct {
	stores          int
	checks          int // questions compared with brute force
	huge            bool
	parts           []string
	output          string
	rounds          int
	turn            time.Duration // length of one HTTP measurement
	connections     int
	urls            int
	budget          time.Duration // for one engine and radius
	updates         int           // per second
	turns           int           // pairs of turns with and without updates
	updateTurn      time.Duration
	liveConnections int
	tills           int
	tillPeriod      time.Duration
	failoverSettings
	heldTime  time.Duration
	soakTime  time.Duration
	soakGraph string // a file

	importBeside string // a program
	command      string // for the report
}

// parts are the values that -parts accepts, in the order in which they run.
var parts = []string{"index", "engines", "updates", "http", "writes", "visibility", "start", "live", "import", "tills",
	"truth", "held", "failover", "soak", "tests"}

func parseFlags(args []string, stderr io.Writer) (*config, error) {
	c := &config{updateTurn: time.Second}
	f := flag.NewFlagSet("bench", flag.ContinueOnError)
	f.SetOutput(stderr)
	quick := f.Bool("quick", false, "25,000 stores and short turns: a look in about a minute, not figures to keep")
	f.IntVar(&c.stores, "stores", 1_000_000, "how many stores")
	f.IntVar(&c.checks, "checks", 10_000, "how many answers of the index are compared with brute force")
	f.BoolVar(&c.huge, "huge", false, "measure the index with 10,000,000 stores too; takes about 4 GB and two minutes")
	list := f.String("parts", strings.Join(parts[:slices.Index(parts, "import")], ","), "which `parts` to run; "+
		"the others are import, tills, truth, which simulates a town for a minute, held, which takes 15 minutes, "+
		"and failover, soak and tests (it times make test), which take up to half an hour each")
	f.StringVar(&c.output, "o", "", "`file` whose generated part is replaced, such as docs/performance.md")
	f.IntVar(&c.rounds, "rounds", 5, "HTTP: how many times each server is measured, in turns")
	f.DurationVar(&c.turn, "turn", 5*time.Second, "HTTP: how long one measurement takes")
	f.IntVar(&c.connections, "connections", 32, "HTTP: how many connections")
	f.IntVar(&c.urls, "urls", 50_000, "HTTP: how many different queries")
	f.DurationVar(&c.budget, "budget", 5*time.Second, "engines: time for each engine and radius")
	f.IntVar(&c.updates, "updates", 2000, "updates a second while reading")
	f.IntVar(&c.turns, "turns", 8, "updates: how many turns with and as many without")
	f.IntVar(&c.liveConnections, "live-connections", 15_000, "live: how many connections")
	f.IntVar(&c.tills, "tills", 10_000, "tills: how many, each with a store of its own")
	f.DurationVar(&c.tillPeriod, "till-period", time.Minute,
		"tills: how often each reports; the part takes five periods")
	c.failoverSettings.bind(f)
	f.DurationVar(&c.heldTime, "held", 10*time.Minute, "held: how long the load runs beside an open transaction")
	f.DurationVar(&c.soakTime, "soak", 30*time.Minute, "soak: how long")
	f.StringVar(&c.soakGraph, "soak-graph", "", "soak: `file` for a graph of memory and goroutines (SVG)")
	f.StringVar(&c.importBeside, "import-beside", "", "import: another `version` of the program, measured next")
	if err := f.Parse(args); err != nil {
		return nil, err
	}
	if f.NArg() > 0 {
		return nil, fmt.Errorf("%q is not a flag; see -h", f.Arg(0))
	}
	given := map[string]bool{}
	f.Visit(func(set *flag.Flag) {
		given[set.Name] = true
		if set.Name != "o" {
			c.command += " -" + set.Name + "=" + set.Value.String()
		}
	})
	c.command = "go run ./bench" + strings.ReplaceAll(c.command, "=true", "")
	if *quick {
		for name, value := range map[string]string{
			"stores": "25000", "checks": "2000", "rounds": "3", "turn": "1s", "urls": "10000",
			"budget": "500ms", "turns": "3", "live-connections": "1500", "tills": "1000", "till-period": "6s",
		} {
			if !given[name] {
				_ = f.Set(name, value) // the names and values above are valid
			}
		}
		c.updateTurn /= 2
	}
	c.parts = strings.Split(*list, ",")
	return c, c.validate()
}

func (c *config) validate() error {
	var faults []error
	for _, p := range c.parts {
		if !slices.Contains(parts, p) {
			faults = append(faults, fmt.Errorf("-parts: %q is none of %s", p, strings.Join(parts, ", ")))
		}
	}
	if c.stores < 1000 || c.stores > 100_000_000 {
		faults = append(faults, fmt.Errorf("-stores %d is not between 1000 and 100000000", c.stores))
	}
	for name, n := range map[string]int{"checks": c.checks, "rounds": c.rounds, "connections": c.connections,
		"urls": c.urls, "updates": c.updates, "turns": c.turns, "live-connections": c.liveConnections} {
		if n < 1 {
			faults = append(faults, fmt.Errorf("-%s must be at least 1", name))
		}
	}
	if c.heldTime < 5*time.Second {
		faults = append(faults, errors.New("-held must be at least 5s"))
	}
	if c.tills < 1 || c.tillPeriod < time.Second {
		faults = append(faults, errors.New("-tills must be at least 1, and -till-period at least 1s"))
	}
	if c.soakTime < time.Minute {
		faults = append(faults, errors.New("-soak must be at least 1m"))
	}
	if c.turn < 100*time.Millisecond || c.budget < 100*time.Millisecond {
		faults = append(faults, errors.New("-turn and -budget must be at least 100ms"))
	}
	return errors.Join(append(faults, c.failoverSettings.validate())...)
}

// processes are the child processes that bench starts, by name.
var processes = map[string]func(ctx context.Context, args []string, stdout io.Writer) error{
	"serve-canned": serveCanned, "serve-nearby": serveNearby, "serve-live": serveLive,
	"live-clients": clientsLive, "failover-load": generateSteady, "load": generateLoad, "tills": runTills,
}

// run is the whole program except for signal handling. The first argument may name one of the child processes.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) error {
	if len(args) > 0 && processes[args[0]] != nil {
		return processes[args[0]](ctx, args[1:], stdout)
	}
	c, err := parseFlags(args, stderr)
	if err != nil {
		return err
	}
	b := &bench{config: c, log: stderr, began: time.Now()}
	if c.output != "" { // fail now, not after ten minutes
		if _, err := splice(c.output, nil); err != nil {
			return err
		}
	}
	if err := b.measure(ctx); err != nil {
		b.writeTargets(stdout) // what the earlier parts have measured
		return err
	}
	var text bytes.Buffer
	b.write(&text)
	if _, err := stdout.Write(text.Bytes()); err != nil {
		return fmt.Errorf("print the report: %w", err)
	}
	if c.output == "" {
		return nil
	}
	if old, _ := os.ReadFile(c.output); bytes.Contains(old, []byte(summaryMarker)) { // splice reports a failed read
		text.Reset()
		b.writeRun(&text)
		b.writeTargets(&text)
	}
	page, err := splice(c.output, text.Bytes())
	if err != nil {
		return err
	}
	if err := os.WriteFile(c.output, page, 0o644); err != nil {
		return fmt.Errorf("write the report: %w", err)
	}
	b.say("wrote the tables to %s", c.output)
	return nil
}

// bench is one run with its results.
type bench struct {
	*config
	log   io.Writer
	began time.Time

	data    *dataset
	machine machine
	near    []question // questions close to stores, used by every part
	index   indexResults
	engines engineResults
	updated updateResults
	http    httpResults
	writes  writeResults
	live    liveResults
	sized   []sizeResults
	visible []visibleResult
	seen    []seenResult
	quorum  []quorumResult
	starts  []startResult

	free, held heldResult
	imported   importResults
	tests      timed

	few       *dataset // for the part "failover"
	failovers []*failoverSeries
	tilled    *tillResults
	truth     *truthResults
	soak      *soakResults
}

func (b *bench) say(format string, args ...any) {
	_, _ = fmt.Fprintf(b.log, "%6.1fs  %s\n", time.Since(b.began).Seconds(), fmt.Sprintf(format, args...))
}

func (b *bench) wants(part string) bool { return slices.Contains(b.parts, part) }

func (b *bench) measure(ctx context.Context) (err error) {
	b.machine = describeMachine()
	if slices.ContainsFunc(b.parts, func(p string) bool {
		return !slices.Contains([]string{"writes", "tills", "truth", "held", "failover", "soak", "tests"}, p)
	}) { // those parts have their own stores
		b.say("inventing %s stores", thousands(b.stores))
		if b.data, err = newDataset(b.stores); err != nil {
			return err
		}
		b.near = b.data.near(max(1<<14, b.urls))
	}
	for _, part := range []struct {
		name string
		run  func(context.Context) error
	}{{"index", b.measureIndex}, {"engines", b.measureEngines}, {"updates", b.measureUpdates}, {"http", b.measureHTTP},
		{"writes", b.measureWrites}, {"visibility", b.measureVisibility}, {"start", b.measureStart},
		{"live", b.measureLive}, {"import", b.measureImport}, {"tills", b.measureTills}, {"truth", b.measureTruth},
		{"held", b.measureHeld}, {"failover", b.measureFailover}, {"soak", b.measureSoak},
		{"tests", b.measureTests}} {
		if !b.wants(part.name) {
			continue
		}
		if err := part.run(ctx); err != nil {
			return fmt.Errorf("%s: %w", part.name, err)
		}
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	return nil
}
