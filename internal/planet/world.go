package planet

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
	"github.com/shortline/shortline/internal/launch"
	"github.com/shortline/shortline/internal/pki"
	"github.com/shortline/shortline/regions"
)

// database is the name of Shortline's database in every Postgres.
const database = "shortline"

// operatorRole has all rights. It is for programs that drive a planet from outside, and its DSN is in planet.json.
const operatorRole = "operator"

// Options set up a Planet. Only Program and Grants are required.
type Options struct {
	// Program is the shortline binary; Env is added to the environment of its processes.
	Program string
	Env     []string
	// Grants is the SQL that makes the roles shortline_owner, shortline_writer and shortline_reader.
	Grants string
	// Dir holds all files. It must be empty or not exist ("": a temporary folder). Keep leaves it in place at the end.
	// Naming a kept folder again restarts the same planet, and keeps it again.
	Dir  string
	Keep bool
	// Regions names the regions (default: DefaultRegions). The first takes writes. Nodes is the number of nodes per
	// region (default: 2).
	Regions []regions.ID
	Nodes   int
	// Spare lists extra regions. Only their Redis runs, and the other regions do not know them until Include.
	Spare []regions.ID
	// WAN adds realistic latency between regions.
	WAN bool
	// Links lets Blackhole separate regions. With Links or WAN, connections between regions go through proxies.
	// Otherwise they are direct.
	Links bool
	// Async lets the primary acknowledge commits before a standby has them.
	Async bool
	// Separate gives each region its own network, so that Drop can separate them (see Separable). Servers then do not
	// listen on loopback. There are no proxies, so it excludes WAN and Links.
	Separate bool
	// DatabaseBytes, if not 0, puts each region's database on its own in-memory file system of this size, so that tests
	// can fill it. It has the same requirements as Separate.
	DatabaseBytes int64
	// NoFsync speeds up commits. They may then be lost if the machine crashes.
	NoFsync bool
	// Demo loads the demo stores; Stores is a file of stores to import instead ("": none).
	Demo   bool
	Stores string
	// NodeArgs adds flags to every node, and RegionArgs to one region's nodes. RedisSettings go to the nodes' Redis.
	NodeArgs      []string
	RegionArgs    map[regions.ID][]string
	RedisSettings map[string]string
	// Output gets every line that a part prints, prefixed, in one Write per line. Nil discards them. Color colours the
	// prefixes.
	Output io.Writer
	Color  bool
	// Timeout bounds the start of the planet, and of a node. The default is 2 minutes.
	Timeout time.Duration
}

// Validate reports every fault at once.
func (o Options) Validate() error {
	var faults []error
	seen := map[regions.ID]bool{}
	for _, id := range o.all() {
		if _, err := regions.ParseID(string(id)); err != nil {
			faults = append(faults, err)
		} else if err := checkName(string(id)); err != nil {
			faults = append(faults, err)
		}
		if seen[id] {
			faults = append(faults, fmt.Errorf("region %s is named twice", id))
		}
		seen[id] = true
	}
	if n := len(o.all()); n > maxRegions {
		faults = append(faults, fmt.Errorf("%d regions are more than %d", n, maxRegions))
	}
	if o.Nodes < 0 || o.Nodes > 20 {
		faults = append(faults, fmt.Errorf("%d nodes a region are not between 1 and 20", o.Nodes))
	}
	if o.Separate && (o.WAN || o.Links) {
		faults = append(faults, errors.New(
			"regions with networks of their own have no proxies between them, so neither distances nor links"))
	}
	return errors.Join(faults...)
}

// all returns all regions, including the spare ones.
func (o Options) all() []regions.ID { return slices.Concat(o.Regions, o.Spare) }

func (o Options) withDefaults() Options {
	if len(o.Regions) == 0 {
		o.Regions = DefaultRegions()
	}
	o.Nodes = cmp.Or(o.Nodes, 2)
	o.Timeout = cmp.Or(o.Timeout, 2*time.Minute)
	return o
}

// Planet is several whole regions on this machine. Its methods may be called from several goroutines.
type Planet struct {
	o          Options
	began      time.Time
	dir        string // the planet's folder
	files      string // the databases' folder: dir, unless their user cannot reach it
	made       bool   // dir was not there before
	sockets    string
	key        string
	clusterKey string // guarded by mu, as are o.Program and o.Env
	password   string // of the roles of all databases
	out        io.Writer
	own        *output // for the planet's own messages
	guard      *guard
	before     *kept    // nil for a new planet
	lock       *os.File // nil unless the folder is kept
	links      *links
	network    *network  // nil: all are on loopback
	regions    []*Region // the spare ones last
	witness    *Node     // for two regions, else nil
	reserved   []*reservation

	watching context.CancelFunc
	wg       sync.WaitGroup
	stopped  sync.Once
	stopErr  error

	mu      sync.Mutex
	written string               // guarded by mu: what planet.json holds
	primary regions.ID           // guarded by mu: "" before anybody was asked
	seen    map[*server]*process // guarded by mu: the processes already reported
}

// Region is a region of a Planet.
type Region struct {
	ID       regions.ID
	At       geo.Point
	Nodes    []*Node
	Postgres *Database
	Redis    *RedisCluster

	part atomic.Bool // the settings of the others name it
}

// Start starts a planet. It returns when all regions serve and have the requested stores. If it fails, it leaves
// nothing behind.
func Start(ctx context.Context, o Options) (*Planet, error) {
	if err := errors.Join(o.Validate(), Available()); err != nil {
		return nil, err
	}
	before, err := o.again()
	if err != nil {
		return nil, fmt.Errorf("start the planet: %w", err)
	}
	o = o.withDefaults()
	ctx, cancel := within(ctx, o.Timeout)
	defer cancel()
	p, err := newPlanet(o, before)
	if err == nil {
		err = p.start(ctx)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start the planet: %w", err), p.Stop())
	}
	return p, nil
}

// newPlanet sets up folders, ports and the guard, but starts no server. The caller must stop the planet even after an
// error.
func newPlanet(o Options, before *kept) (*Planet, error) {
	p := &Planet{o: o, before: before, began: time.Now(), clusterKey: rand.Text() + rand.Text(), password: rand.Text(),
		seen: map[*server]*process{}}
	p.out = serial(o.Output)
	if o.Color {
		p.out = serial(&painter{w: o.Output})
	}
	p.own = newOutput("planet", p.out)
	at := locate(o.all())
	p.links = newLinks(func(a, b regions.ID) time.Duration {
		if !o.WAN {
			return 0
		}
		return roundTrip(place{a, at[a]}, place{b, at[b]}) / 2
	})
	var err error
	if _, p.key, err = shortline.NewKey("planet", []shortline.Scope{shortline.ScopeAdmin}, nil,
		time.Now()); err != nil {
		return p, err
	}
	if before != nil {
		p.key, p.clusterKey, p.password = before.Key, before.Cluster, before.Password
	}
	if err := p.makeFolders(); err != nil {
		return p, err
	}
	p.links.direct = !o.WAN && !o.Links
	if o.Separate {
		ids := o.all()
		if len(o.Regions) == 2 {
			ids = append(ids, witnessID)
		}
		if p.network, err = newNetwork(ids); err != nil {
			return p, fmt.Errorf("separate the regions: %w", err)
		}
	}
	for i, id := range o.all() {
		r := &Region{ID: id, At: at[id]}
		r.part.Store(i < len(o.Regions))
		p.regions = append(p.regions, r)
		if r.Postgres, err = p.newDatabase(r); err != nil {
			return p, err
		}
		for i := range o.Nodes {
			n, err := p.newNode(r, i+1)
			if err != nil {
				return p, err
			}
			r.Nodes = append(r.Nodes, n)
		}
	}
	if len(o.Regions) == 2 {
		if p.witness, err = p.newWitness(); err != nil {
			return p, err
		}
	}
	return p, os.WriteFile(p.schemaFile(), []byte(p.schema()), 0o600)
}

// makeFolders makes the folders and sets the guard on them.
func (p *Planet) makeFolders() (err error) {
	if p.o.Dir != "" {
		_, err := os.Stat(p.o.Dir)
		p.made = errors.Is(err, os.ErrNotExist)
	}
	if p.before != nil {
		p.dir, err = filepath.Abs(p.o.Dir)
	} else {
		p.dir, err = makeFolder(p.o.Dir)
	}
	if err == nil && p.o.Keep {
		p.lock, err = lockFolder(p.dir)
	}
	if err != nil {
		p.dir = "" // nothing in it belongs to this planet
		return err
	}
	if p.o.Dir == "" {
		p.made = true
		if err := os.Chmod(p.dir, 0o711); err != nil { // the servers' user must be able to enter it
			return err
		}
	}
	if p.sockets, err = makeSocketFolder(); err != nil {
		return err
	}
	if err := os.Chmod(p.sockets, 0o711); err != nil {
		return err
	}
	tools, err := launch.FindPostgres("")
	if err != nil {
		return err
	}
	if p.files = p.dir; p.before != nil {
		p.files = p.before.Files
	} else if tools.Reaches(p.dir) != nil {
		if p.files, err = os.MkdirTemp("", "shortline-planet-"); err != nil {
			return err
		}
		if err := os.Chmod(p.files, 0o711); err != nil {
			return err
		}
		p.say("the user postgres may not enter %s: the databases are in %s", p.dir, p.files)
	}
	if p.guard, err = startGuardOver(p.lock, p.leftovers()...); err != nil {
		return err
	}
	authority, err := pki.Open(filepath.Join(p.dir, "ca"))
	if p.before == nil {
		authority, err = pki.Init(filepath.Join(p.dir, "ca"), deployment, time.Now())
	} else {
		p.say("the planet that was kept in %s goes on", p.dir)
	}
	if err != nil {
		return err
	}
	return authority.Revoke(nil, 30*24*time.Hour, time.Now())
}

// leftovers are the folders and files that have to be gone at the end.
func (p *Planet) leftovers() []string {
	all := []string{p.sockets, p.File(), p.schemaFile()}
	if p.o.Keep {
		return all
	}
	if p.made {
		return append(all, p.dir, p.files)
	}
	for _, id := range p.o.all() {
		all = append(all, filepath.Join(p.dir, string(id)))
	}
	if p.files != p.dir {
		all = append(all, p.files)
	}
	return append(all, filepath.Join(p.dir, "ca"))
}

// start starts everything, and brings in the stores.
func (p *Planet) start(ctx context.Context) error {
	if err := p.startParts(ctx); err != nil {
		return err
	}
	watched, cancel := context.WithCancel(context.WithoutCancel(ctx))
	p.watching = cancel
	p.wg.Go(func() { p.watch(watched) })
	p.wg.Go(func() { p.follow(watched) })
	if p.o.Stores != "" {
		if err := p.load(ctx, p.regions[0].Nodes[0]); err != nil {
			return err
		}
	}
	return errors.Join(p.remember(), p.update())
}

// startParts starts all parts in parallel, as far as their dependencies allow.
func (p *Planet) startParts(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	databases := make([]chan struct{}, len(p.regions)) // closed when the region's database takes SQL
	for i := range databases {
		databases[i] = make(chan struct{})
	}
	g.Go(func() error { return p.startDatabases(ctx, databases) })
	if p.witness != nil {
		g.Go(func() error { return p.witness.start(ctx) })
	}
	for i, r := range p.regions {
		g.Go(func() (err error) {
			dir := filepath.Join(p.dir, string(r.ID), "redis")
			if err := os.RemoveAll(dir); err != nil { // a kept planet leaves nothing of value here
				return err
			}
			r.Redis, err = StartRedis(ctx, RedisConfig{Name: string(r.ID) + "-redis", Dir: dir,
				Keep: p.o.Keep, Settings: p.o.RedisSettings, Output: p.out, Timeout: p.o.Timeout, guard: p.guard,
				site: p.network.site(r.ID)})
			if err != nil || !r.part.Load() {
				return err
			}
			select {
			case <-databases[i]:
			case <-ctx.Done():
				return context.Cause(ctx)
			}
			return p.startNodes(ctx, r)
		})
	}
	return g.Wait()
}

func (p *Planet) startNodes(ctx context.Context, r *Region) error {
	var g errgroup.Group
	for _, n := range r.Nodes {
		g.Go(func() error { return n.start(ctx) })
	}
	if err := g.Wait(); err != nil {
		return err
	}
	p.say("%s serves: %s", r.ID, r.Nodes[0].API())
	return nil
}

// startDatabases starts the first region's database, then the others as copies of it. It closes up[i] when the database
// of region i accepts SQL.
func (p *Planet) startDatabases(ctx context.Context, up []chan struct{}) error {
	var g errgroup.Group
	for i, r := range p.Regions() {
		g.Go(func() error {
			if i > 0 && p.before == nil { // in a kept planet, any database may depend on any other
				select {
				case <-up[0]:
				case <-ctx.Done():
					return context.Cause(ctx)
				}
			}
			if err := r.Postgres.start(ctx); err != nil {
				return err
			}
			if err := r.Postgres.await(ctx, "shortline_reader"); err != nil {
				return err
			}
			p.say("%s has a database: %s", r.ID, r.Postgres.Addr())
			close(up[i])
			return nil
		})
	}
	return g.Wait()
}

// schema returns the SQL that a new database needs before the first node starts. It creates the login roles and the
// operator's role.
func (p *Planet) schema() string {
	var sql strings.Builder
	sql.WriteString(p.o.Grants)
	for _, role := range []string{"shortline_owner", "shortline_writer", "shortline_reader"} {
		fmt.Fprintf(&sql, "\nALTER ROLE %s PASSWORD '%s';", role, p.password)
	}
	fmt.Fprintf(&sql, "\nCREATE ROLE %s SUPERUSER LOGIN PASSWORD '%s';", operatorRole, p.password)
	fmt.Fprintf(&sql, "\nALTER ROLE %s IN DATABASE %s SET search_path = shortline, public;", operatorRole, database)
	return sql.String()
}

// load imports the file of stores.
func (p *Planet) load(ctx context.Context, through *Node) error {
	file, err := filepath.Abs(p.o.Stores)
	if err != nil {
		return err
	}
	cmd := exec.Command(p.o.Program, "import", file, "--server", through.API())
	cmd.Dir = p.dir
	cmd.Env = append(append(cleanEnv(), "SHORTLINE_KEY="+p.key), p.o.Env...)
	if err := run(ctx, cmd, newOutput("import", p.out)); err != nil {
		return fmt.Errorf("import %s: %w", p.o.Stores, err)
	}
	return nil
}

// say prints a line of the planet's own.
func (p *Planet) say(format string, args ...any) {
	_, _ = fmt.Fprintf(p.own, "%5.1f s  %s\n", time.Since(p.began).Seconds(), fmt.Sprintf(format, args...))
}

// Dir returns the planet's folder.
func (p *Planet) Dir() string { return p.dir }

// File returns the path of planet.json, which describes the planet and stays current while it runs.
func (p *Planet) File() string { return filepath.Join(p.dir, "planet.json") }

// AdminKey is an API key that may do everything.
func (p *Planet) AdminKey() string { return p.key }

// Regions are the regions that take part, in the order in which they were named.
func (p *Planet) Regions() []*Region {
	return slices.DeleteFunc(slices.Clone(p.regions), func(r *Region) bool { return !r.part.Load() })
}

// Include adds a spare region to the settings of every process that starts from now on. It does not affect running
// processes.
func (p *Planet) Include(id regions.ID) { p.Region(id).part.Store(true) }

// Exclude undoes Include. It works for any region but the first.
func (p *Planet) Exclude(id regions.ID) { p.Region(id).part.Store(false) }

// Witness returns the voter without data, or nil if there is none.
func (p *Planet) Witness() *Node { return p.witness }

// Region returns the region with that name, even a spare one, or nil.
func (p *Planet) Region(id regions.ID) *Region {
	for _, r := range p.regions {
		if r.ID == id {
			return r
		}
	}
	return nil
}

// Nodes returns the nodes of all regions that take part.
func (p *Planet) Nodes() []*Node {
	var all []*Node
	for _, r := range p.Regions() {
		all = append(all, r.Nodes...)
	}
	return all
}

// first is the region that took writes at the start.
func (p *Planet) first() regions.ID { return p.regions[0].ID }

// Primary returns the region that takes writes, as of the last poll of the nodes.
func (p *Planet) Primary() regions.ID {
	p.mu.Lock()
	defer p.mu.Unlock()
	return cmp.Or(p.primary, p.first())
}

// RoundTrip is how long a packet would take between two regions and back, whether the planet delays it or not.
func (p *Planet) RoundTrip(a, b regions.ID) time.Duration {
	return roundTrip(place{a, p.Region(a).At}, place{b, p.Region(b).At})
}

// Blackhole silently blocks all traffic between two regions until Heal. If b is "", it isolates a from all others. It
// needs Options.Links or WAN.
func (p *Planet) Blackhole(a, b regions.ID) { p.links.each(a, b, (*Proxy).Blackhole) }

// Heal ends Blackhole.
func (p *Planet) Heal(a, b regions.ID) { p.links.each(a, b, (*Proxy).Heal) }

// Drop silently blocks traffic from one region to another until Mend. If to is "", it blocks both directions between
// that region and all others, including the witness. It needs Options.Separate.
func (p *Planet) Drop(from, to regions.ID, what Traffic) error {
	if p.network == nil {
		return errNotSeparated
	}
	if to != "" {
		return p.network.drop(from, to, what, [2]int{p.databasePort(from), p.databasePort(to)})
	}
	for id := range p.network.sites {
		if id == from {
			continue
		}
		if err := errors.Join(p.Drop(from, id, what), p.Drop(id, from, what)); err != nil {
			return err
		}
	}
	return nil
}

// Lose randomly drops the given share of UDP packets (gossip) between regions. Mend does not undo it. It needs
// Options.Separate and nft.
func (p *Planet) Lose(share float64) error {
	if p.network == nil {
		return errNotSeparated
	}
	return p.network.lose(share)
}

// Mend ends all Drops.
func (p *Planet) Mend() error {
	if p.network == nil {
		return errNotSeparated
	}
	return p.network.heal()
}

// databasePort returns the port of a region's PostgreSQL, or an unused port if it has none.
func (p *Planet) databasePort(id regions.ID) int {
	if r := p.Region(id); r != nil {
		return r.Postgres.addr.port
	}
	return 1
}

// Stop ends everything, the nodes first, and removes the folder unless it is to be kept. It may be called again.
func (p *Planet) Stop() error {
	p.stopped.Do(func() { p.stopErr = p.stop() })
	return p.stopErr
}

func (p *Planet) stop() error {
	if p.watching != nil {
		p.watching()
		p.wg.Wait()
	}
	var nodes, servers errgroup.Group
	for _, r := range p.regions {
		for _, n := range r.Nodes {
			nodes.Go(n.Stop)
		}
	}
	if p.witness != nil {
		nodes.Go(p.witness.Stop)
	}
	err := nodes.Wait()
	err = errors.Join(err, p.links.close())
	for _, r := range p.regions {
		if r.Redis != nil {
			servers.Go(r.Redis.Stop)
		}
		if r.Postgres != nil {
			servers.Go(func() error {
				if !p.o.Keep { // nobody will read what a clean shutdown would write
					r.Postgres.Kill()
				}
				return r.Postgres.Stop()
			})
		}
	}
	err = errors.Join(err, servers.Wait())
	for _, r := range p.regions {
		if r.Postgres != nil {
			err = errors.Join(err, r.Postgres.unmount())
		}
	}
	releaseAll(p.reserved)
	p.network.close()
	if p.dir != "" {
		for _, path := range p.leftovers() {
			if path != "" {
				err = errors.Join(err, os.RemoveAll(path))
			}
		}
	}
	if p.guard != nil {
		p.guard.dismiss()
	}
	if p.lock != nil {
		err = errors.Join(err, p.lock.Close())
	}
	return err
}

// ended tells how a process ended.
func ended(p *process) string {
	var exit *exec.ExitError
	if errors.As(p.Err, &exit) {
		if status, ok := exit.Sys().(syscall.WaitStatus); ok && status.Signaled() {
			return "killed by " + status.Signal().String()
		}
	}
	if p.Err == nil {
		return "exit status 0"
	}
	return p.Err.Error()
}
