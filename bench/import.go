package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"time"

	"github.com/shortline/shortline/storefile"
)

// counted matches the number of imported rows in an import's summary.
var counted = regexp.MustCompile(`imported ([0-9]+), `)

// measureImport imports all stores from a CSV into a node, and restarts that node. It logs the same figures for the
// program that -import-beside names.
func (b *bench) measureImport(ctx context.Context) error {
	program, dir, err := buildProgram(ctx)
	defer func() { _ = os.RemoveAll(dir) }()
	if err != nil {
		return err
	}
	file := filepath.Join(dir, "stores.csv")
	if err := b.data.writeCSV(file); err != nil {
		return err
	}
	if b.imported, err = b.importAndStart(ctx, program, file); err != nil {
		return err
	}
	if b.importBeside != "" {
		if _, err := b.importAndStart(ctx, b.importBeside, file); err != nil {
			return err
		}
	}
	b.imported.floor, err = importFloor(ctx, file, filepath.Join(dir, "floor"))
	return err
}

// importResults describe an import into SQLite, and starts on that database.
type importResults struct {
	timed
	starts     []startResult
	cold, warm time.Duration // CPU for a nearby request: right after a start, and once every query has been asked
}

func (b *bench) importAndStart(ctx context.Context, program, file string) (r importResults, err error) {
	data, err := os.MkdirTemp(filepath.Dir(file), "data-")
	if err != nil {
		return r, err
	}
	defer func() { _ = os.RemoveAll(data) }()
	if r.took, err = b.importInto(ctx, program, file, data); err != nil {
		return r, err
	}
	for i := 0; i < startRuns && err == nil; i++ {
		began := time.Now()
		node, api, failed := serveFolder(ctx, program, data)
		if failed != nil {
			return r, failed
		}
		r.starts = append(r.starts, b.started(node.PID, began))
		if i == 0 && runtime.GOOS == "linux" {
			r.cold, r.warm, err = b.coldAndWarm(ctx, node, api[0], data)
			b.say("start: nearby takes %s of CPU at first, and %s warm", micros(r.cold), micros(r.warm))
		}
		node.stop()
	}
	return r, err
}

// serveFolder starts a node on SQLite.
func serveFolder(ctx context.Context, program, data string) (*process, []string, error) {
	return serveProgram(ctx,
		exec.Command(program, "serve", "--data", data, "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0"))
}

func (b *bench) coldAndWarm(ctx context.Context, node *process, api, dir string) (cold, warm time.Duration, err error) {
	t := &trial{bench: b, generator: newGenerator(b.connections), addr: strings.TrimPrefix(api, "http://"),
		query: variants[0].query, urls: filepath.Join(dir, "urls"), body: filepath.Join(dir, "body")}
	if err := t.writeURLs(); err != nil {
		return 0, 0, err
	}
	first, err := t.measure(ctx, node, t.addr, b.turn, 0)
	if err != nil {
		return 0, 0, err
	}
	if t.index, err = buildIndex(b.data.points); err != nil {
		return 0, 0, err
	}
	if _, err := t.prepare(ctx); err != nil {
		return 0, 0, err
	}
	later, err := t.measure(ctx, node, t.addr, b.turn, 1)
	return first.cpu, later.cpu, err
}

func (d *dataset) writeCSV(name string) (err error) {
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	w, err := storefile.NewWriter(f, storefile.CSV, "")
	if err != nil {
		return err
	}
	for i := range d.points {
		s := d.store(i)
		if err := w.Write(&s); err != nil {
			return err
		}
	}
	return w.Close()
}

// importInto starts a node on an empty folder and imports the file.
func (b *bench) importInto(ctx context.Context, program, file, data string) (time.Duration, error) {
	node, api, err := serveFolder(ctx, program, data)
	if err != nil {
		return 0, err
	}
	defer node.stop()
	key, err := os.ReadFile(filepath.Join(data, "admin.key"))
	if err != nil {
		return 0, err
	}
	cmd := exec.CommandContext(ctx, program, "import", file, "--server", api[0])
	cmd.Env = append(os.Environ(), "SHORTLINE_KEY="+strings.TrimSpace(string(key)))
	var summary bytes.Buffer
	cmd.Stdout = &summary
	began := time.Now()
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }() // joined by the loop
	most := 0.0
	for running := true; running; {
		select {
		case err = <-exited:
			running = false
		case <-time.After(50 * time.Millisecond):
			most = max(most, residentBytes(cmd.Process.Pid))
		}
	}
	took := time.Since(began)
	if err != nil {
		return 0, fmt.Errorf("import with %s: %w", program, err)
	}
	if m := counted.FindSubmatch(summary.Bytes()); m == nil || string(m[1]) != fmt.Sprint(b.stores) {
		return 0, fmt.Errorf("import with %s: %s", program, summary.String())
	}
	rate := thousands(int(float64(b.stores) / took.Seconds()))
	busy := (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Round(10 * time.Millisecond)
	b.say("import: %s: %s rows a second; the client took %v of CPU time and %.0f MiB",
		program, rate, busy, most/(1<<20))
	return took, nil
}
