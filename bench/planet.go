package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/edge/client"
	"github.com/shortline/shortline/internal/planet"
	"github.com/shortline/shortline/regions"
	"github.com/shortline/shortline/replication"
	"github.com/shortline/shortline/replication/postgres"
)

// visibleResult is how long updates sent to one region took.
type visibleResult struct {
	from     regions.ID
	wan      bool
	acked    []time.Duration // from sending to the answer
	visible  []time.Duration // from the answer until every node of all regions had it
	farthest time.Duration   // round trip from the primary to the farthest region; 0 without wan
}

// startResult is a node's start on a database with stores.
type startResult struct {
	ready      time.Duration // from the start of the process to its ready line
	peak, rest float64       // resident bytes: the most during the start, and at its end
}

const startRuns = 3

// started measures a node that has just become ready.
func (b *bench) started(pid int, began time.Time) startResult {
	r := startResult{time.Since(began), statusBytes(pid, "VmHWM"), residentBytes(pid)}
	b.say("start: ready after %s; %.0f MiB at most, %.0f MiB at rest", seconds(r.ready), r.peak/(1<<20), r.rest/(1<<20))
	return r
}

// buildProgram builds the shortline binary into a folder that the caller removes.
func buildProgram(ctx context.Context) (program, dir string, err error) {
	if dir, err = os.MkdirTemp("", "shortline-bench-"); err != nil {
		return "", "", err
	}
	program = filepath.Join(dir, "shortline")
	out, err := exec.CommandContext(ctx, "go", "build", "-o", program, "github.com/shortline/shortline/cmd/shortline").
		CombinedOutput()
	if err != nil {
		return "", dir, fmt.Errorf("build shortline: %w\n%s", err, out)
	}
	return program, dir, nil
}

// withPlanet runs fn on a new planet.
func (b *bench) withPlanet(ctx context.Context, o planet.Options, fn func(*planet.Planet) error) (err error) {
	program, dir, err := buildProgram(ctx)
	defer func() { _ = os.RemoveAll(dir) }()
	if err != nil {
		return err
	}
	o.Program, o.Grants = program, postgres.Grants()
	p, err := planet.Start(ctx, o)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.Stop()) }()
	if err := fn(p); err != nil {
		return err
	}
	// Stop would kill the databases. Their CPU time would then be attributed to others, not to this process.
	var nodes errgroup.Group
	for _, n := range p.Nodes() {
		nodes.Go(n.Stop)
	}
	err = nodes.Wait()
	for _, r := range p.Regions() {
		err = errors.Join(err, r.Postgres.Stop())
	}
	return err
}

const (
	visibleUpdates    = 300
	visibleUpdatesWAN = 100
	visiblePause      = 15 * time.Millisecond
)

// measureVisibility sends updates one by one to each region. It then reads from every node with the response's token,
// so the node answers as soon as it has the update.
func (b *bench) measureVisibility(ctx context.Context) error {
	if err := planet.Available(); err != nil {
		b.say("visibility: skipped: %v", err)
		return nil
	}
	for _, wan := range []bool{false, true} {
		b.say("visibility: starting three regions, wan %v", wan)
		err := b.withPlanet(ctx, planet.Options{WAN: wan}, func(p *planet.Planet) error {
			if err := putFew(ctx, p, b.data); err != nil {
				return err
			}
			for _, r := range p.Regions() {
				res := visibleResult{from: r.ID, wan: wan}
				if wan {
					for _, other := range p.Regions() {
						res.farthest = max(res.farthest, p.RoundTrip(p.Primary(), other.ID))
					}
				}
				if err := b.visibleFrom(ctx, p, r, &res); err != nil {
					return err
				}
				b.visible = append(b.visible, res)
				if err := b.seenLive(ctx, p, r, wan); err != nil {
					return err
				}
			}
			return b.measureQuorum(ctx, p, wan)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// fewStores is the number of stores that several nodes write at once. With only fifty, each reported five times a
// second, the run would measure how commits wait for row locks.
const fewStores = 1000

func putFew(ctx context.Context, p *planet.Planet, d *dataset) error {
	return bringIn(ctx, p.Nodes()[0].API(), p.AdminKey(), fewStores, d.store)
}

// bringIn creates n stores through the API.
func bringIn(ctx context.Context, api, key string, n int, store func(i int) shortline.Store) error {
	c, err := client.New(client.Config{Server: api, Key: key, Timeout: time.Minute})
	if err != nil {
		return err
	}
	var body bytes.Buffer
	for i := range n {
		if err := json.NewEncoder(&body).Encode(store(i)); err != nil {
			return err
		}
	}
	a, err := c.ImportBytes(ctx, client.NDJSON, body.Bytes())
	if err == nil && a.Created != n {
		err = fmt.Errorf("%d of %d stores were made", a.Created, n)
	}
	return err
}

// sessionAtAll returns a client for each node. They share one session.
func sessionAtAll(p *planet.Planet) (nodes []*client.Client, err error) {
	session := new(client.Session)
	for _, n := range p.Nodes() {
		c, err := client.New(client.Config{Server: n.API(), Key: p.AdminKey(), Session: session})
		if err != nil {
			return nil, err
		}
		nodes = append(nodes, c)
	}
	return nodes, nil
}

// shownByAll returns when every node has answered the session that has just reported a length.
func shownByAll(ctx context.Context, nodes []*client.Client, id shortline.StoreID, length int) error {
	g, ctx := errgroup.WithContext(ctx)
	for _, c := range nodes {
		g.Go(func() error {
			q, err := c.Queue(ctx, id, client.ReadOptions{})
			if err == nil && q.Length != length {
				err = fmt.Errorf("with the token of %d a node has %d", length, q.Length)
			}
			return err
		})
	}
	return g.Wait()
}

func (b *bench) visibleFrom(ctx context.Context, p *planet.Planet, r *planet.Region, res *visibleResult) error {
	nodes, err := sessionAtAll(p)
	if err != nil {
		return err
	}
	first := slices.Index(p.Nodes(), r.Nodes[0])
	updates := visibleUpdates
	if res.wan {
		updates = visibleUpdatesWAN
	}
	for i := range updates + 10 {
		length, id := i, storeID(i%fewStores)
		sent := time.Now()
		if _, err := nodes[first+i%len(r.Nodes)].SetQueue(ctx, shortline.QueueUpdate{ID: id, Length: &length},
			client.WriteOptions{}); err != nil {
			return fmt.Errorf("update at %s: %w", r.ID, err)
		}
		answered := time.Now()
		if err := shownByAll(ctx, nodes, id, length); err != nil {
			return err
		}
		if i >= 10 { // the first updates open the connections
			res.acked, res.visible = append(res.acked, answered.Sub(sent)), append(res.visible, time.Since(answered))
		}
		time.Sleep(visiblePause)
	}
	return nil
}

// measureStart loads all stores through the adapter, and starts a node on them.
func (b *bench) measureStart(ctx context.Context) error {
	if err := planet.Available(); err != nil {
		b.say("start: skipped: %v", err)
		return nil
	}
	o := planet.Options{Regions: []regions.ID{"us-east"}, Nodes: 1, NoFsync: true}
	return b.withPlanet(ctx, o, func(p *planet.Planet) error {
		node, db := p.Nodes()[0], p.Regions()[0].Postgres
		if err := node.Stop(); err != nil {
			return err
		}
		b.say("start: loading %s stores", thousands(b.stores))
		if err := b.load(ctx, db); err != nil {
			return err
		}
		if _, err := db.Rows(ctx, "shortline", "VACUUM ANALYZE"); err != nil { // or autovacuum runs beside the start
			return err
		}
		for range startRuns {
			began := time.Now()
			if err := node.Start(ctx); err != nil {
				return err
			}
			b.starts = append(b.starts, b.started(node.PID(), began))
			if err := node.Stop(); err != nil {
				return err
			}
		}
		return nil
	})
}

// load commits all stores and their queues, several transactions at once.
func (b *bench) load(ctx context.Context, db *planet.Database) (err error) {
	const workers, chunk = 4, 500
	store, err := postgres.Open(ctx,
		postgres.Config{Write: db.DSN("shortline_writer", "shortline"), WriteConns: workers})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	g, ctx := errgroup.WithContext(ctx)
	for w := range workers {
		g.Go(func() error {
			for first := w * chunk; first < b.stores; first += workers * chunk {
				var writes, queues []replication.Item
				for i := first; i < min(first+chunk, b.stores); i++ {
					st := b.data.store(i)
					writes = append(writes, replication.Item{Put: &st})
					if q := b.data.queue(i, time.Now()); q != nil {
						queues = append(queues,
							replication.Item{Queue: &shortline.QueueUpdate{ID: st.ID, Length: &q.Length}})
					}
				}
				if _, _, err := store.Commit(ctx, []replication.Write{{Items: writes}, {Items: queues}}); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return g.Wait()
}

// collected runs a node's garbage collector and then returns its metrics.
func collected(ctx context.Context, admin string) (string, error) {
	if _, err := get(ctx, admin+"/debug/pprof/heap?gc=1"); err != nil {
		return "", err
	}
	text, err := get(ctx, admin+"/metrics")
	return string(text), err
}

// metric returns the value of a metric without labels.
func metric(text, name string) (n float64, err error) {
	_, rest, ok := strings.Cut(text, "\n"+name+" ")
	if !ok {
		return 0, fmt.Errorf("the node does not tell %s", name)
	}
	_, err = fmt.Sscan(rest, &n)
	return n, err
}

// residentBytes returns a process's resident memory, or 0 if it is unknown.
func residentBytes(pid int) float64 { return statusBytes(pid, "VmRSS") }

func statusBytes(pid int, name string) float64 {
	kib, _ := strconv.ParseFloat(strings.TrimSuffix(field(fmt.Sprintf("/proc/%d/status", pid), name), " kB"), 64)
	return kib * 1024
}

func (b *bench) writePlanet(w io.Writer) {
	p := printer{w}
	if len(b.visible) > 0 {
		p.text("### Visible everywhere")
		p.line("%d single updates (with `--wan` %d), one after the other, to the nodes of one region of three with "+
			"two nodes each; quorum commit, `fsync` on. Answered: from", visibleUpdates, visibleUpdatesWAN)
		p.text(
			"sending to the answer. Visible: from the answer until every node of all regions has answered with it. " +
				"With `--wan` the simulated round trip is part of both.")
		p.head("sent to", "wan", "answered p50 (p99)", "visible everywhere p50 (p99)", "farthest round trip",
			"p99 at most 25 ms beyond it")
		for _, r := range b.visible {
			p.row(string(r.from), fmt.Sprint(r.wan), quantiles(r.acked), quantiles(r.visible), fmt.Sprint(r.farthest),
				met(quantile(r.visible, 0.99) <= r.farthest+25*time.Millisecond))
		}
		p.line("")
	}
	b.writeSeen(p)
	b.writeQuorum(p)
}

func quantiles(all []time.Duration) string {
	return fmt.Sprintf("%s (%s)", millis(quantile(all, 0.5)), millis(quantile(all, 0.99)))
}

// quantile returns the zero value for an empty slice.
func quantile[T cmp.Ordered](all []T, q float64) (none T) {
	if len(all) == 0 {
		return none
	}
	sorted := slices.Sorted(slices.Values(all))
	return sorted[min(len(sorted)-1, int(float64(len(sorted))*q))]
}
