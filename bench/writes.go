package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/internal/launch"
	"github.com/shortline/shortline/internal/planet"
)

// writeStores is the number of stores that are written, as many as the service has at launch.
const writeStores = 10_000

// writeResults holds rates of queue updates per second.
type writeResults struct {
	skipped   string // why nothing was measured
	rounds    []writeRound
	flush     time.Duration // the disk's time for one flush
	reference referenceRound
	flushes   []flushRound // one for each of flushDelays
}

// writeRound holds figures that were measured within seconds of each other.
type writeRound struct {
	rivals [len(writeRivals)]float64
	nodes  [len(writeLoads)]load
	cpu    [len(writeLoads)]time.Duration // of the node, for one update
	canned [len(writeLoads)]float64       // responses per second of the canned server; 0: not measured
}

// writeRivals are runs of pgbench with one prepared statement per transaction. The statement upserts a queue's row and
// inserts a change.
var writeRivals = [...]struct{ clients int }{{1}, {8}, {64}}

// writeLoads go through the HTTP API of one node. Each client waits for a response before its next request.
var writeLoads = [...]struct {
	name             string
	clients, updates int
}{{"64 clients, one update a request", 64, 1}, {"1,000 clients, one update a request", 1000, 1},
	{"16 clients, 500 updates a request", 16, 500}}

// rivalSchema and rivalScript are for pgbench. It writes copies of the rows that a report writes, with their hourly
// rollup. It does not look up the epoch, store idempotency keys or check tombstones.
const (
	rivalSchema = `CREATE TABLE rival_queues (LIKE shortline.queues INCLUDING ALL) WITH (fillfactor = 70);
		CREATE TABLE rival_changes (LIKE shortline.changes INCLUDING ALL);
		INSERT INTO rival_queues SELECT * FROM shortline.queues`
	rivalScript = `\set store random(0, %d)
\set length random(0, 40)
WITH q AS (INSERT INTO rival_queues AS q
		(store, live, service_s, rev, length, observed_at, hour, samples, sum, sumsq, min, max)
	VALUES ('w' || :store, true, 0, 1, :length, now(), date_trunc('hour', now()),
		1, :length, :length::int * :length::int, :length, :length)
	ON CONFLICT (store) DO UPDATE SET rev = q.rev + 1, length = excluded.length, observed_at = excluded.observed_at,
		hour = excluded.hour, samples = q.samples + 1, sum = q.sum + excluded.sum, sumsq = q.sumsq + excluded.sumsq,
		min = least(q.min, excluded.min), max = greatest(q.max, excluded.max)
	RETURNING store, rev, length, observed_at)
INSERT INTO rival_changes (id, epoch, committed_at, kind, rev, subject, length, observed_at)
	SELECT 1, 1, now(), 3, rev, store, length, observed_at FROM q;
`
	// writeScript is for wrk. Its arguments are the key, updates per request, stores, a seed, and the mean pause in ms.
	writeScript = `
local key, updates, stores
function init(args)
  key, updates, stores = args[1], tonumber(args[2]), tonumber(args[3])
  math.randomseed(tonumber(args[4]))
  wrk.headers["Authorization"] = "Bearer " .. key
  wrk.headers["Content-Type"] = "application/json"
  local pause = tonumber(args[5])
  if pause > 0 then delay = function() return math.random(0, 2 * pause) end end
end
function request()
  if updates == 1 then
    return wrk.format("POST", "/v1/stores/w" .. math.random(0, stores - 1) .. "/queue", nil,
      '{"length":' .. math.random(0, 40) .. '}')
  end
  local all = {}
  for i = 1, updates do
    all[i] = '{"id":"w' .. math.random(0, stores - 1) .. '","length":' .. math.random(0, 40) .. '}'
  end
  return wrk.format("POST", "/v1/queues", nil, '{"updates":[' .. table.concat(all, ",") .. ']}')
end
` + doneScript
)

// writesRig is a PostgreSQL with fsync on. It holds the rival's tables and serves one Shortline node.
type writesRig struct {
	dir      string
	pgbench  string
	database *planet.Postgres
	node     *process
	api, key string
	canned   *process // a server that does nothing
	empty    string   // its address
}

func (b *bench) measureWrites(ctx context.Context) (err error) {
	tools, err := launch.FindPostgres("")
	pgbench, errBench := exec.LookPath(filepath.Join(tools.Bin, "pgbench"))
	_, errWrk := exec.LookPath("wrk")
	if err = errors.Join(err, errBench, errWrk); err != nil {
		b.writes.skipped = err.Error()
		return nil
	}
	rig := &writesRig{pgbench: pgbench}
	defer func() { err = errors.Join(err, rig.stop()) }()
	if err := rig.start(ctx, b); err != nil {
		return err
	}
	for round := range b.rounds {
		var r writeRound
		for i, rival := range writeRivals {
			if r.rivals[i], err = rig.rival(ctx, rival.clients, b.turn); err != nil {
				return err
			}
		}
		for i, l := range writeLoads {
			before, _ := cpuOf(rig.node.PID) // 0 if the system does not report it
			if r.nodes[i], err = writeLoad(ctx, rig.api, rig.key, l.clients, l.updates, 0, b.turn, round); err != nil {
				return err
			}
			if n := r.nodes[i].requests * l.updates; n > 0 {
				after, _ := cpuOf(rig.node.PID)
				r.cpu[i] = (after - before) / time.Duration(n)
			}
			if l.updates == 1 {
				nothing, err := writeLoad(ctx, rig.empty, rig.key, l.clients, l.updates, 0, b.turn, round)
				if err != nil {
					return err
				}
				r.canned[i] = nothing.rate()
			}
			b.say("writes: %s: %.0f updates a second, p99 %s, %d failed",
				l.name, r.nodes[i].rate()*float64(l.updates), r.nodes[i].p99, r.nodes[i].failed)
		}
		b.writes.rounds = append(b.writes.rounds, r)
	}
	if err := rig.slowFlushes(ctx, b); err != nil {
		return err
	}
	for end := time.Now().Add(10 * time.Second); ; { // the generator's last requests may still be in flight
		if err = rig.verify(ctx); err == nil || time.Now().After(end) || ctx.Err() != nil {
			return err
		}
	}
}

// rate returns the responses per second.
func (l *load) rate() float64 { return float64(l.requests) / l.took.Seconds() }

func (r *writesRig) start(ctx context.Context, b *bench) (err error) {
	var program string
	if program, r.dir, err = buildProgram(ctx); err != nil {
		return err
	}
	b.say("writes: starting PostgreSQL with fsync on, and a node")
	r.database, err = planet.StartPostgres(ctx,
		planet.PostgresConfig{Name: "writes", Roles: []string{"shortline"}, Settings: map[string]string{
			"shared_buffers": "256MB", "max_wal_size": "4GB", "checkpoint_timeout": "15min"}})
	if err != nil {
		return err
	}
	if err := r.database.Exec(ctx, "postgres", "CREATE DATABASE shortline OWNER shortline"); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(r.dir, "rival.sql"), []byte(fmt.Sprintf(rivalScript, writeStores-1)),
		0o600); err != nil {
		return err
	}
	data := filepath.Join(r.dir, "data")
	cmd := exec.Command(program, "serve", "--data", data, "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0",
		"--local-snapshot=false")
	cmd.Env = append(os.Environ(), "SHORTLINE_POSTGRES="+r.database.DSN("shortline", "shortline"))
	var words []string
	if r.node, words, err = serveProgram(ctx, cmd); err != nil {
		return err
	}
	r.api = words[0]
	key, err := os.ReadFile(filepath.Join(data, "admin.key"))
	if err != nil {
		return err
	}
	r.key = strings.TrimSpace(string(key))
	answer := filepath.Join(r.dir, "answer.json")
	if err := os.WriteFile(answer, []byte(cannedReport), 0o600); err != nil {
		return err
	}
	if r.canned, words, err = serveSelf(ctx, "serve-canned", "-body", answer); err != nil {
		return err
	}
	r.empty = "http://" + words[0]
	if err := bringIn(ctx, r.api, r.key, writeStores, writeStore); err != nil {
		return err
	}
	conn, err := r.database.Connect(ctx, "shortline", "shortline")
	if err != nil {
		return err
	}
	_, err = conn.PgConn().Exec(ctx, rivalSchema).ReadAll()
	return errors.Join(err, conn.Close(ctx))
}

// cannedReport has the length of a real response to a queue report.
const cannedReport = `{"id":"w1234","length":12,"wait_s":540,"wait_high_s":900,` +
	`"updated_at":"2026-12-21T12:00:00.123Z","age_s":0,"applied":true,"clamped":false}`

// writeStore returns one of the stores that are written.
func writeStore(i int) shortline.Store {
	return shortline.Store{ID: shortline.StoreID(fmt.Sprint("w", i)), Name: fmt.Sprint("Store ", i),
		Lat: float64(i%120) - 60, Lng: float64(i%360) - 180}
}

// rival runs pgbench and returns transactions per second. The node is paused meanwhile, or it would read the writes.
func (r *writesRig) rival(ctx context.Context, clients int, d time.Duration) (_ float64, err error) {
	resume := r.suspendNode()
	defer func() { err = errors.Join(err, resume()) }()
	conn := strings.Replace(r.database.DSN("shortline", "shortline"), "postgres://", "postgresql://", 1)
	seconds := int((d + time.Second - 1) / time.Second)
	cmd := exec.CommandContext(ctx, r.pgbench, "-n", "-M", "prepared", "-c", fmt.Sprint(clients),
		"-j", fmt.Sprint(min(clients, 2)), "-T", fmt.Sprint(seconds), "-f", filepath.Join(r.dir, "rival.sql"), conn)
	out, err := cmd.CombinedOutput()
	if err != nil {
		return 0, fmt.Errorf("pgbench: %w\n%s", err, out)
	}
	_, after, ok := strings.Cut(string(out), "tps = ")
	var tps float64
	if _, err := fmt.Sscanf(after, "%f", &tps); !ok || err != nil {
		return 0, fmt.Errorf("pgbench printed no rate:\n%s", out)
	}
	return tps, nil
}

// suspendNode stops the node's process until resume is called. resume returns the errors of both steps.
func (r *writesRig) suspendNode() (resume func() error) {
	err := syscall.Kill(r.node.PID, syscall.SIGSTOP)
	return func() error { return errors.Join(err, syscall.Kill(r.node.PID, syscall.SIGCONT)) }
}

// writeLoad writes through the API for the duration d. pause is the mean time between a response and the client's next
// request.
func writeLoad(
	ctx context.Context, api, key string, clients, updates int, pause, d time.Duration, seed int,
) (load, error) {
	return runWrk(ctx, writeScript, clients, d, api,
		key, fmt.Sprint(updates), fmt.Sprint(writeStores), fmt.Sprint(seed), fmt.Sprint(pause.Milliseconds()))
}

// verify compares what the node answers with what the database holds.
func (r *writesRig) verify(ctx context.Context) error {
	rows, err := r.database.Rows(ctx, "shortline",
		"SELECT store, length FROM shortline.queues WHERE length IS NOT NULL ORDER BY store LIMIT 100")
	if err != nil {
		return err
	}
	for _, row := range rows {
		text, err := get(ctx, r.api+"/v1/stores/"+row[0]+"/queue?consistency=strong")
		if err != nil {
			return err
		}
		var q struct{ Length json.Number }
		if err := json.Unmarshal(text, &q); err != nil || q.Length.String() != row[1] {
			return fmt.Errorf("the queue of %s is %s in the database and %s by the node's account (%v)",
				row[0], row[1], q.Length, err)
		}
	}
	return nil
}

func (r *writesRig) stop() (err error) {
	for _, p := range []*process{r.node, r.canned} {
		if p != nil {
			p.stop()
		}
	}
	if r.database != nil {
		err = r.database.Stop()
	}
	return errors.Join(err, os.RemoveAll(r.dir))
}

func (b *bench) writeWrites(w io.Writer) {
	p := printer{w}
	switch {
	case b.writes.skipped != "":
		p.text("### Writes")
		p.text("Skipped: %s.", b.writes.skipped)
		return
	case len(b.writes.rounds) == 0:
		return
	}
	p.text("### Writes")
	p.text("Queue updates a second to %s stores at random, PostgreSQL with `fsync=on` and no standby, generator, "+
		"node and server on this machine. "+
		"Beside it pgbench (prepared, one statement a transaction): an upsert of the queue's row and the insert of a "+
		"change. Median of %d rounds (least to most).", thousands(writeStores), len(b.writes.rounds))
	p.head("who", "updates a second", "p50", "p99", "failed", "CPU of the node an update")
	for i, rival := range writeRivals {
		var rates []float64
		for _, r := range b.writes.rounds {
			rates = append(rates, r.rivals[i])
		}
		p.row(fmt.Sprintf("pgbench, %d connections", rival.clients), spread(rates), "", "", "", "")
	}
	for i, l := range writeLoads {
		var rates, p50, p99, cpu []float64
		failed := 0
		for _, r := range b.writes.rounds {
			rates = append(rates, r.nodes[i].rate()*float64(l.updates))
			p50, p99 = append(p50, r.nodes[i].p50.Seconds()*1000), append(p99, r.nodes[i].p99.Seconds()*1000)
			cpu = append(cpu, float64(r.cpu[i].Nanoseconds())/1000)
			failed += r.nodes[i].failed
		}
		p.row(l.name, spread(rates), fmt.Sprintf("%.1f ms", median(p50)), fmt.Sprintf("%.1f ms", median(p99)),
			fmt.Sprint(failed), fmt.Sprintf("%.0f µs", median(cpu)))
	}
	for i, l := range writeLoads {
		var rates []float64
		for _, r := range b.writes.rounds {
			rates = append(rates, r.canned[i])
		}
		if median(rates) > 0 {
			p.row(l.name+", to a server that does nothing", spread(rates), "", "", "", "")
		}
	}
	p.line("")
	b.writeWriteTargets(p)
	b.writeFlushes(p)
}

// writeAims are the targets for each of writeLoads, in updates per second.
var writeAims = [len(writeLoads)]float64{15_000, 15_000, 50_000}

// writeWriteTargets compares the rates of each round with pgbench's in the same round.
func (b *bench) writeWriteTargets(p printer) {
	head := []string{"times pgbench's rate, median of the rounds"}
	for _, rival := range writeRivals {
		head = append(head, fmt.Sprintf("%d connections", rival.clients))
	}
	p.head(append(head, "5 times one connection", "aim a second")...)
	for i, l := range writeLoads {
		row := []string{l.name}
		var rates, one []float64
		for j := range writeRivals {
			var times []float64
			for _, r := range b.writes.rounds {
				times = append(times, r.nodes[i].rate()*float64(l.updates)/r.rivals[j])
			}
			if j == 0 {
				one = times
			}
			row = append(row, fmt.Sprintf("%.1f", median(times)))
		}
		for _, r := range b.writes.rounds {
			rates = append(rates, r.nodes[i].rate()*float64(l.updates))
		}
		p.row(append(row, met(median(one) >= 5),
			fmt.Sprintf("%s: %s", thousands(int(writeAims[i])), met(median(rates) >= writeAims[i])))...)
	}
	p.line("")
	p.text("The target, 5 times single-row upserts, is held against pgbench on one connection: a program that upserts "+
		"each row as it comes and waits for it. "+
		"With more connections PostgreSQL makes one flush for many commits, as the node does, and pgbench speaks no "+
		"HTTP, keeps no idempotency or epochs, and shows nothing to readers; "+
		"those columns tell what all that costs on %d cores which generator, node and server share.", runtime.NumCPU())
}

func spread(v []float64) string {
	return fmt.Sprintf("%s (%s to %s)",
		thousands(int(median(v))), thousands(int(slices.Min(v))), thousands(int(slices.Max(v))))
}
