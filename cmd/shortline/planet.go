package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/edge/client"
	"github.com/shortline/shortline/internal/demo"
	"github.com/shortline/shortline/internal/node"
	"github.com/shortline/shortline/internal/planet"
	"github.com/shortline/shortline/regions"
	"github.com/shortline/shortline/replication/postgres"
	"github.com/shortline/shortline/storefile"
)

const planetHelp = `Run whole regions on this machine, with the installed PostgreSQL (15 or newer)
and Redis (7 or newer). Each region has a database with its agent, three Redis
masters, and nodes. The first region is primary, and a commit waits for one
standby unless you give --async. Kill a region, and another takes over. Two
regions get a witness. Everything listens on free loopback ports.

Addresses and the output of all processes go to stderr. "ready URL" goes to
stdout once all regions serve. DIR/planet.json lists the current addresses and
processes for scripts. A dead process is reported, shows null there, and stays
down. Only PostgreSQL is restarted, by its agent. As root, the databases run as
the user postgres.

When this process ends in any way, everything stops and the folder is removed.
With --keep the folder stays. Pass it as --dir to continue with the same stores,
queues, keys and primary, even after kill -9. It is then kept again.`

// planetSettings are the flags of planet.
type planetSettings struct {
	o        planet.Options
	regions  []string
	streets  string
	simulate bool
	rate     float64
	sized    [2]bool // whether --regions and --nodes were given; a kept planet must then match them
}

func newPlanetCommand(a *app) *cobra.Command {
	var s planetSettings
	cmd := &cobra.Command{
		Use: "planet", Short: "run three whole regions on this machine", Long: planetHelp, Args: cobra.NoArgs,
		Example: "  shortline planet\n  shortline planet --wan --simulate\n  shortline planet --dir /tmp/planet " +
			"--keep --stores stores.csv\n  shortline planet --dir /tmp/planet      # the same again",
		RunE: func(cmd *cobra.Command, _ []string) error {
			s.sized = [2]bool{cmd.Flags().Changed("regions"), cmd.Flags().Changed("nodes")}
			return a.planet(cmd.Context(), &s)
		},
	}
	f := cmd.Flags()
	f.StringVar(&s.o.Dir, "dir", "", "an empty `folder`, or one left by --keep (default: temporary)")
	f.BoolVar(&s.o.Keep, "keep", false, "keep the folder at the end")
	f.StringSliceVar(&s.regions, "regions", as[string](planet.DefaultRegions()), "region `names`; the first is primary")
	f.IntVar(&s.o.Nodes, "nodes", 2, "nodes per region")
	f.BoolVar(&s.o.WAN, "wan", false, "add real round trips between regions, except for gossip")
	f.BoolVar(&s.o.Async, "async", false,
		"acknowledge writes before another region has them; only applies to a new cluster")
	f.StringVar(&s.o.Stores, "stores", "", "import this `file` instead of the demo stores")
	f.StringVar(&s.streets, "map", "", mapUsage)
	f.BoolVar(&s.simulate, "simulate", false,
		"simulate queues for the stores present at the start; overwrites real reports")
	f.Float64Var(&s.rate, "simulate-rate", 200, "total simulated updates per second")
	f.StringVar(&s.o.Program, "program", "", "`binary` for the nodes (default: this one)")
	return cmd
}

func (s *planetSettings) validate() error {
	s.o.Regions = nil
	for _, name := range s.regions {
		s.o.Regions = append(s.o.Regions, regions.ID(strings.TrimSpace(name)))
	}
	faults := []error{s.o.Validate(), node.CheckMap(s.streets)}
	if len(s.o.Regions) == 0 {
		faults = append(faults, errors.New("--regions names no region"))
	}
	if s.o.Nodes == 0 {
		faults = append(faults, errors.New("--nodes 0 is not between 1 and 20"))
	}
	if !(s.rate > 0 && s.rate <= 100_000) {
		faults = append(faults, fmt.Errorf("--simulate-rate %v is not between 0 and 100000", s.rate))
	}
	if !s.sized[0] {
		s.o.Regions = nil
	}
	if !s.sized[1] {
		s.o.Nodes = 0
	}
	return joinFaults(faults...)
}

// planet runs a planet until ctx ends.
func (a *app) planet(ctx context.Context, s *planetSettings) (err error) {
	if err := s.validate(); err != nil {
		return &usageError{err: err, command: "shortline planet"}
	}
	if s.simulate && s.o.Stores == "" {
		s.o.NodeArgs = append(s.o.NodeArgs, "--demo-past")
	}
	if s.streets != "" {
		file, err := filepath.Abs(s.streets)
		if err != nil {
			return fmt.Errorf("--map: %w", err)
		}
		s.o.NodeArgs = append(s.o.NodeArgs, "--map", file)
	}
	var stores []shortline.Store
	if s.simulate || s.o.Stores != "" { // fail early on an unreadable file
		if stores, err = a.planetStores(ctx, s.o.Stores); err != nil {
			return err
		}
	}
	if s.o.Program == "" {
		if s.o.Program, err = os.Executable(); err != nil {
			return fmt.Errorf("find this program: %w; name it with --program", err)
		}
	}
	s.o.Grants, s.o.Demo, s.o.Output = postgres.Grants(), s.o.Stores == "", a.stderr
	s.o.Color = a.isTerminal(a.stderr) && a.getenv("NO_COLOR") == ""
	p, err := planet.Start(ctx, s.o)
	if err != nil {
		if ctx.Err() != nil {
			return nil // stopped before it was ready
		}
		return err
	}
	defer func() {
		_, _ = fmt.Fprintln(a.stderr, "\nending the planet …")
		if stopErr := p.Stop(); err == nil {
			err = stopErr
		}
	}()
	printPlanet(a.stderr, p, p.Kept())
	if _, err := fmt.Fprintln(a.stdout, "ready "+p.Regions()[0].Nodes[0].API()+"/"); err != nil {
		return fmt.Errorf("print the ready line: %w", err)
	}
	var g errgroup.Group
	if s.simulate {
		g.Go(func() error { return a.simulatePlanet(ctx, p, s, stores) })
	}
	g.Go(func() error {
		<-ctx.Done()
		return nil
	})
	return g.Wait()
}

// planetStores returns the stores of a planet. It skips bad rows.
func (a *app) planetStores(ctx context.Context, file string) ([]shortline.Store, error) {
	if file == "" {
		return demo.Stores()
	}
	read, err := importOptions{}.readOptions(file)
	if err != nil {
		return nil, err
	}
	in, err := a.openInput(ctx, file)
	if err != nil {
		return nil, fmt.Errorf("read the stores of %s: %w", file, err)
	}
	defer in.Close()
	rows, err := storefile.NewReader(in, read)
	if err != nil {
		return nil, fmt.Errorf("read the stores of %s: %w", file, err)
	}
	var stores []shortline.Store
	for {
		row, err := rows.Next()
		var bad *storefile.RowError
		switch {
		case errors.Is(err, io.EOF):
			return stores, nil
		case errors.As(err, &bad):
			continue
		case err != nil:
			return nil, fmt.Errorf("read the stores of %s: %w", file, err)
		}
		stores = append(stores, row.Store)
	}
}

// simulatePlanet sends simulated reports to all nodes in turn, so it continues while any region is up.
func (a *app) simulatePlanet(ctx context.Context, p *planet.Planet, s *planetSettings, stores []shortline.Store) error {
	var clients []*client.Client
	for _, n := range p.Nodes() {
		c, err := client.New(client.Config{Server: n.API(), Key: p.AdminKey(), Attempts: 1})
		if err != nil {
			return err
		}
		clients = append(clients, c)
	}
	if len(stores) == 0 {
		return nil
	}
	next := 0
	log := slog.New(slog.NewTextHandler(a.stderr, nil))
	simulator, err := demo.New(demo.Config{Rate: s.rate, Log: log}, stores,
		func(ctx context.Context, updates []shortline.QueueUpdate) error {
			next++
			answer, err := clients[next%len(clients)].SetQueues(ctx, updates, client.WriteOptions{})
			if err != nil {
				return err
			}
			for _, r := range answer.Results {
				if r.Error != nil && r.Error.Status != 404 {
					return r.Error
				}
			}
			return nil
		})
	if err != nil {
		return err
	}
	log.Info("simulating queues", "stores", len(stores), "updates_per_second", s.rate)
	return simulator.Run(ctx)
}

// printPlanet tells people what runs where.
func printPlanet(w io.Writer, p *planet.Planet, keep bool) {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(t)
	for _, r := range p.Regions() {
		role := "standby"
		if r.ID == p.Primary() {
			role = "primary"
		}
		_, _ = fmt.Fprintf(t, "  %s\tpostgres (%s)\t%s\n", r.ID, role, r.Postgres.Addr())
		_, _ = fmt.Fprintf(t, "\tredis\t%s\n", strings.Join(r.Redis.Addrs(), " "))
		for _, n := range r.Nodes {
			_, _ = fmt.Fprintf(t, "\t%s\t%s\tadmin %s\n", n.Name(), n.API(), n.Admin())
		}
	}
	_ = t.Flush()
	kept := cmp.Or(map[bool]string{true: ", kept"}[keep], ", removed at the end")
	_, _ = fmt.Fprintf(w, "\n  folder     %s%s\n  for tools  %s\n  admin key  %s\n\n",
		p.Dir(), kept, p.File(), p.AdminKey())
	if len(p.Regions()) > 1 {
		suggestPlanet(w, p)
	}
}

// suggestPlanet prints commands for newcomers to paste: search, kill the first region, and list the regions.
func suggestPlanet(w io.Writer, p *planet.Planet) {
	first, last := p.Regions()[0], p.Regions()[len(p.Regions())-1]
	kill := "kill -9"
	for _, n := range first.Nodes {
		kill += fmt.Sprintf(" %d", n.PID())
	}
	kill += fmt.Sprintf(" %d", first.Postgres.PID())
	admin := last.Nodes[0].Admin()
	_, _ = fmt.Fprintf(w, `  Try, in another terminal:

    curl '%s/v1/nearby?lat=40.7580&lng=-73.9855&radius=2km'
    %s      # every process of %s: another region takes over in some seconds
    %s region list --admin-server %s

`, last.Nodes[0].API(), kill, first.ID, programName(), admin)
}

// programName is how this program was called, for lines to paste.
func programName() string {
	if strings.ContainsRune(os.Args[0], '/') {
		return shellQuote(os.Args[0])
	}
	return "shortline"
}
