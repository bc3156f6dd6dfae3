package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/edge/client"
	"github.com/shortline/shortline/internal/planet"
	"github.com/shortline/shortline/regions"
)

// failoverKinds are the values that -failover-kinds accepts.
var failoverKinds = []string{"switchover", "kill", "isolate", "leader"}

// failoverResult is one run under load. The primary moves in it, unless only the control plane's leader is killed.
type failoverResult struct {
	load  steadyReport
	entry regions.Entry // from the history; zero if the leader was killed
	home  time.Duration // until the region was back as a standby that confirms writes
}

// failoverSeries holds the runs of one kind on one planet.
type failoverSeries struct {
	kind   string
	wan    bool
	trip   time.Duration // the largest round trip
	runs   []failoverResult
	lost   int    // acknowledged writes that the database does not have
	twice  int    // writes applied more than once
	late   int    // writes that the isolated region acknowledged after its lease
	saved  int    // runs in which the isolated region saved its unreplicated writes to a file
	cut    string // why the series ended early, or ""
	writes int    // total acknowledged
	// writeRate and readRate are the requests sent per second.
	writeRate, readRate int
}

// measureFailover moves the primary repeatedly, in every way. If it is cut short, the report has the results so far.
func (b *bench) measureFailover(ctx context.Context) error {
	if err := planet.Available(); err != nil {
		b.say("failover: skipped: %v", err)
		return nil
	}
	var err error
	if b.few, err = newDataset(fewStores); err != nil {
		return err
	}
	wans := []bool{false}
	switch b.failoverWAN {
	case "yes":
		wans = []bool{true}
	case "both":
		wans = []bool{false, true}
	}
	for _, wan := range wans {
		for _, k := range b.failoverKinds {
			s := &failoverSeries{kind: k.name, wan: wan}
			b.failovers = append(b.failovers, s)
			b.say("failover: %s, wan %v: starting three regions with two nodes each", k.name, wan)
			if err := b.withPlanet(ctx, planet.Options{WAN: wan, Links: k.name == "isolate"},
				func(p *planet.Planet) error { return b.series(ctx, p, s, k.runs) }); err != nil {
				s.cut = err.Error()
				b.say("failover: %s: cut short: %v", k.name, err)
			}
			if ctx.Err() != nil {
				return nil
			}
		}
	}
	return nil
}

// world is a planet under load.
type world struct {
	*planet.Planet
	ctx     context.Context
	load    *steadyProcess
	clients sync.Map // *client.Client by *planet.Node
}

// series does the given number of runs. It checks the acknowledged writes against the database even if a run fails.
func (b *bench) series(ctx context.Context, p *planet.Planet, s *failoverSeries, runs int) (err error) {
	if err := putFew(ctx, p, b.few); err != nil {
		return err
	}
	for _, a := range p.Regions() {
		for _, o := range p.Regions() {
			if s.wan {
				s.trip = max(s.trip, p.RoundTrip(a.ID, o.ID))
			}
		}
	}
	t := &world{Planet: p, ctx: ctx}
	if err := b.bearable(t, s); err != nil {
		return err
	}
	defer t.load.stop()
	for i := range runs {
		r, err := t.run(s)
		if err != nil {
			return errors.Join(fmt.Errorf("run %d: %w", i+1, err), t.settle(s))
		}
		s.runs = append(s.runs, r)
		l := r.load
		b.say("failover: %s %d/%d: pause %s (controller %s), %d writes and %d reads, %d and %d failed, "+
			"slowest write %s, %s%s", s.kind, i+1, runs, millis(l.Pause),
			millis(time.Duration(r.entry.PauseMS*1e6)), l.Writes, l.Reads, l.FailedWrites, l.FailedReads,
			millis(l.Slowest), marks(r.entry.Steps), strings.Join(append([]string{""}, l.Faults...), "\n          "))
	}
	return t.settle(s)
}

// bearable starts the load and halves it until the machine keeps up while nothing fails. A higher load would only
// measure the wait for a processor.
func (b *bench) bearable(t *world, s *failoverSeries) (err error) {
	s.writeRate, s.readRate = b.failoverWrites, b.failoverReads
	for n := 0; ; n++ {
		if t.load, err = startSteady(t.ctx, t.Planet, s.writeRate, s.readRate,
			fmt.Sprintf("%s-%d", s.kind, n)); err != nil {
			return err
		}
		if _, err := t.rest(); err != nil {
			t.load.stop()
			return err
		}
		if n == 0 { // do not measure the start of the six nodes or the filling of caches
			time.Sleep(20 * time.Second)
		}
		if _, err := t.load.ask(steadyCommand{Tell: true}); err != nil {
			return err
		}
		const look = 3
		time.Sleep(look * time.Second)
		l, err := t.load.ask(steadyCommand{Tell: true})
		if err != nil {
			return err
		}
		// Requests in flight between regions have not completed yet.
		due := 0.95 * (look*time.Second - 2*s.trip).Seconds()
		if float64(l.Writes) >= due*float64(s.writeRate) && float64(l.Reads) >= due*float64(s.readRate) &&
			l.Pause < 200*time.Millisecond+s.trip && l.ReadP99 < 100*time.Millisecond+2*s.trip || n == 4 {
			return nil
		}
		b.say("failover: the machine does not bear %d writes and %d reads a second (%d and %d done in %d s, "+
			"%s the longest between two writes): half of that is sent", s.writeRate, s.readRate, l.Writes, l.Reads,
			look, millis(l.Pause))
		if _, err := t.load.ask(steadyCommand{Tell: true, Settle: true}); err != nil {
			return err
		}
		t.load.stop()
		// The count of acknowledged writes restarts at zero, so reset the queues too.
		zero, updates := 0, make([]shortline.QueueUpdate, fewStores-1)
		for i := range updates {
			updates[i] = shortline.QueueUpdate{ID: storeID(i), Length: &zero}
		}
		if _, err := t.client("").SetQueues(t.ctx, updates, client.WriteOptions{}); err != nil {
			return err
		}
		s.writeRate, s.readRate = max(1, s.writeRate/2), s.readRate/2
	}
}

// settle ends the load and checks the acknowledged writes against the database.
func (t *world) settle(s *failoverSeries) error {
	l, err := t.load.ask(steadyCommand{Tell: true, Settle: true})
	if err != nil {
		return err
	}
	c, err := t.await("the regions are at rest", func(c *regions.Cluster) bool { return c.Operation == nil })
	if err != nil {
		return err
	}
	rows, err := t.Region(c.Primary).Postgres.Rows(t.ctx, "shortline",
		fmt.Sprintf("SELECT store, coalesce(length, 0) FROM shortline.queues WHERE store <> '%s'",
			storeID(fewStores-1)))
	if err != nil {
		return err
	}
	for _, row := range rows {
		n, err := strconv.Atoi(row[1])
		if err != nil {
			return err
		}
		acked, unsure := l.Acked[row[0]], l.Unsure[row[0]]
		s.writes += acked
		s.lost += max(0, acked-n)
		s.twice += max(0, n-acked-unsure)
	}
	return nil
}

// run does one run. The planet is at rest before and after it.
func (t *world) run(s *failoverSeries) (r failoverResult, err error) {
	if _, err := t.rest(); err != nil {
		return r, err
	}
	time.Sleep(5 * time.Second) // let the previous run's effects pass, such as cold caches after a start
	c, err := t.rest()
	if err != nil {
		return r, err
	}
	switch s.kind {
	case "switchover":
		return t.switchOver(c)
	case "leader":
		return t.killLeader(c)
	}
	return t.failOver(c, s)
}

// rest waits until no operation runs and every standby confirms writes.
func (t *world) rest() (c *regions.Cluster, err error) {
	return t.await("all regions are at rest", func(c *regions.Cluster) bool {
		return c.Operation == nil && c.Complete && c.Durability.Mode == regions.Quorum &&
			len(c.Sync) == len(t.Regions())-1 && len(c.Blocked) == 0
	})
}

// between calls do, and reports on the load from a second before the call until a second after it.
func (t *world) between(do func() error) (steadyReport, error) {
	if _, err := t.load.ask(steadyCommand{Tell: true}); err != nil {
		return steadyReport{}, err
	}
	time.Sleep(time.Second)
	if err := do(); err != nil {
		return steadyReport{}, err
	}
	time.Sleep(time.Second)
	return t.load.ask(steadyCommand{Tell: true})
}

func (t *world) switchOver(c *regions.Cluster) (r failoverResult, err error) {
	to := c.Sync[0]
	for _, id := range c.Sync { // round robin
		if id > c.Primary {
			to = id
			break
		}
	}
	r.load, err = t.between(func() error {
		var answer map[string]any
		if _, err := t.client(c.Primary).AdminPost(t.ctx, "switchover",
			map[string]any{"to": to, "reason": "a measurement"}, &answer); err != nil {
			return err
		}
		_, err := t.await("the primary has moved", func(n *regions.Cluster) bool {
			return n.Primary == to && n.PrimaryEpoch > c.PrimaryEpoch && n.Operation == nil
		})
		return err
	})
	if err == nil {
		r.entry, err = t.entry(c.PrimaryEpoch, "")
	}
	return r, err
}

// failOver kills or isolates the primary region while the load goes to the others. Then it brings the region back.
func (t *world) failOver(c *regions.Cluster, s *failoverSeries) (r failoverResult, err error) {
	old := c.Primary
	t.load.aim(t.nodes(old))
	defer func() { t.load.aim(t.nodes("")) }()
	gone := t.Region(old)
	fault, mend := t.Kill, t.Revive
	watch := func() (late int) { return 0 }
	var before []string
	if s.kind == "isolate" {
		if before, err = gone.Postgres.Lost(); err != nil {
			return r, err
		}
		mend = t.Rejoin
		fault = func(r *planet.Region) { t.Isolate(r); watch = t.watch(r) }
		defer func() { watch() }()
	}
	r.load, err = t.between(func() error {
		fault(gone)
		_, err := t.await("another region takes writes", func(n *regions.Cluster) bool {
			return n.Primary != old && n.PrimaryEpoch > c.PrimaryEpoch && n.Operation == nil
		})
		return err
	})
	if err != nil {
		return r, err
	}
	if r.entry, err = t.entry(c.PrimaryEpoch, old); err != nil {
		return r, err
	}
	s.late += watch()
	began := time.Now()
	if err := mend(gone); err != nil {
		return r, err
	}
	_, err = t.await(string(old)+" is a standby again", func(n *regions.Cluster) bool {
		return slices.ContainsFunc(n.Regions, func(r regions.ClusterRegion) bool {
			return r.Name == old && r.Held && r.Database != nil && r.Database.Streaming &&
				r.Database.Upstream == n.Primary
		})
	})
	if err != nil {
		return r, err
	}
	r.home = time.Since(began)
	if after, err := gone.Postgres.Lost(); err == nil && s.kind == "isolate" && len(after) > len(before) {
		s.saved++
	}
	for _, verb := range []string{"ack", "regions/" + string(old) + "/undrain"} {
		var answer map[string]any
		body := map[string]any{"reason": "a measurement"}
		if _, err := t.client(old).AdminPost(t.ctx, verb, body, &answer); err != nil {
			return r, err
		}
	}
	return r, nil
}

// Kill ends all processes of a region at once.
func (t *world) Kill(r *planet.Region) {
	var all sync.WaitGroup
	all.Go(r.Postgres.Kill)
	for _, n := range r.Nodes {
		all.Go(n.Kill)
	}
	all.Wait()
}

// Revive starts what Kill ended.
func (t *world) Revive(r *planet.Region) error {
	if err := r.Postgres.Start(t.ctx); err != nil {
		return err
	}
	for _, n := range r.Nodes {
		if err := n.Start(t.ctx); err != nil {
			return err
		}
	}
	return nil
}

// Isolate silently drops all traffic between the region and the others, until Rejoin.
func (t *world) Isolate(r *planet.Region) { t.Blackhole(r.ID, "") }

// Rejoin ends Isolate.
func (t *world) Rejoin(r *planet.Region) error { t.Heal(r.ID, ""); return nil }

// watch keeps writing to a region that has just been isolated, until stop is called. stop returns how many writes were
// acknowledged after the lease expired. The writes go to a store that the load does not use.
func (t *world) watch(r *planet.Region) (stop func() (late int)) {
	ctx, cancel := context.WithCancel(t.ctx)
	over := time.Now().Add(regions.Policy{}.WithDefaults().TTL)
	var all sync.WaitGroup
	var late atomic.Int64
	for _, n := range r.Nodes {
		c, err := client.New(client.Config{Server: n.API(), Key: t.AdminKey(), Attempts: 1})
		if err != nil {
			continue // cannot happen: a node's address is valid
		}
		all.Go(func() {
			for one := 1; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
				call, done := context.WithTimeout(ctx, time.Second)
				_, err := c.SetQueue(call, shortline.QueueUpdate{ID: storeID(fewStores - 1), Delta: &one},
					client.WriteOptions{})
				if done(); err == nil && time.Now().After(over) {
					late.Add(1)
				}
			}
		})
	}
	return func() int {
		cancel()
		all.Wait()
		return int(late.Swap(0))
	}
}

// killLeader kills the node that leads the control plane. The primary must not move.
func (t *world) killLeader(c *regions.Cluster) (r failoverResult, err error) {
	var leader *planet.Node
	for _, n := range t.Nodes() {
		if n.Name() == c.Leader {
			leader = n
		}
	}
	if leader == nil {
		return r, fmt.Errorf("the leader %q is none of the nodes", c.Leader)
	}
	var others []string
	for _, n := range t.Nodes() {
		if n != leader {
			others = append(others, n.API())
		}
	}
	t.load.aim(others)
	defer func() { t.load.aim(t.nodes("")) }()
	r.load, err = t.between(func() error {
		leader.Kill()
		_, err := t.await("another voter leads", func(n *regions.Cluster) bool {
			return n.Complete && n.Leader != c.Leader
		})
		return err
	})
	if err != nil {
		return r, err
	}
	n, err := t.await("the regions are at rest", func(n *regions.Cluster) bool {
		return n.Complete && n.Operation == nil
	})
	if err != nil {
		return r, err
	}
	if n.PrimaryEpoch != c.PrimaryEpoch {
		return r, fmt.Errorf("the leader's death moved the primary from epoch %d to %d", c.PrimaryEpoch, n.PrimaryEpoch)
	}
	return r, leader.Start(t.ctx)
}

// nodes returns the API addresses of all nodes outside the given region.
func (t *world) nodes(but regions.ID) (all []string) {
	for _, r := range t.Regions() {
		for _, n := range r.Nodes {
			if r.ID != but {
				all = append(all, n.API())
			}
		}
	}
	return all
}

// client returns a client for a running node, outside the given region if possible.
func (t *world) client(but regions.ID) *client.Client {
	var n *planet.Node
	for _, other := range t.Nodes() {
		if other.Running() && (n == nil || !strings.HasPrefix(other.Name(), string(but)+"-")) {
			n = other
		}
	}
	return t.of(n)
}

// of returns the client for a node.
func (t *world) of(n *planet.Node) *client.Client {
	c, ok := t.clients.Load(n)
	if !ok {
		fresh, _ := client.New(client.Config{Server: n.API(), AdminServer: n.Admin(), Key: t.AdminKey(), Attempts: 1})
		c, _ = t.clients.LoadOrStore(n, fresh)
	}
	return c.(*client.Client)
}

// await polls the control plane until ok accepts its state. It polls slowly, to leave CPU time for moving the primary.
// Each node gets one second to answer, because its region may be isolated.
func (t *world) await(what string, ok func(*regions.Cluster) bool) (*regions.Cluster, error) {
	var last string
	for end := time.Now().Add(2 * time.Minute); time.Now().Before(end); time.Sleep(250 * time.Millisecond) {
		for _, r := range t.Regions() {
			n := r.Nodes[0]
			if !n.Running() {
				continue
			}
			ctx, cancel := context.WithTimeout(t.ctx, time.Second)
			got := new(regions.Cluster)
			_, err := t.of(n).AdminGet(ctx, "cluster", got)
			cancel()
			if err == nil && got.Complete && ok(got) {
				return got, nil
			}
			if text, _ := json.Marshal(got); err == nil {
				last = string(text)
			}
		}
		if err := t.ctx.Err(); err != nil {
			return nil, err
		}
	}
	return nil, fmt.Errorf("still not: %s; the control plane says %.2000s", what, last)
}

// entry returns the move of the primary after an epoch. It avoids asking the given region, which may be isolated.
func (t *world) entry(after uint64, but regions.ID) (regions.Entry, error) {
	var a struct{ History []regions.Entry }
	_, err := t.client(but).AdminGet(t.ctx, "history", &a)
	for _, e := range a.History {
		if e.PauseMS > 0 && e.Epoch > after {
			return e, nil
		}
	}
	return regions.Entry{},
		errors.Join(err, fmt.Errorf("the history has no change of the primary after epoch %d", after))
}

func marks(steps []regions.Mark) string {
	var b strings.Builder
	for _, m := range steps {
		fmt.Fprintf(&b, "%s %.0f ", m.Step, m.TookMS)
	}
	return strings.TrimSpace(b.String())
}

// steadyProcess is the load generator, in a process of its own.
type steadyProcess struct{ *worker }

func startSteady(ctx context.Context, p *planet.Planet, writes, reads int, run string) (*steadyProcess, error) {
	var ids, nodes []string
	for i := range fewStores - 1 {
		ids = append(ids, string(storeID(i)))
	}
	for _, n := range p.Nodes() {
		nodes = append(nodes, n.API())
	}
	w, err := startWorker(ctx, append(os.Environ(), "SHORTLINE_KEY="+p.AdminKey()),
		"failover-load", "-writes", fmt.Sprint(writes), "-reads", fmt.Sprint(reads), "-stores", strings.Join(ids, ","),
		"-run", run)
	if err != nil {
		return nil, err
	}
	s := &steadyProcess{w}
	s.aim(nodes)
	return s, nil
}

// aim sends the load to the given nodes from now on. If that fails, the next command reports it.
func (s *steadyProcess) aim(nodes []string) {
	_ = json.NewEncoder(s.in).Encode(steadyCommand{Nodes: nodes})
}

func (s *steadyProcess) ask(c steadyCommand) (r steadyReport, err error) {
	text, err := json.Marshal(c)
	if err == nil {
		err = s.worker.ask(string(text), &r)
	}
	return r, err
}
