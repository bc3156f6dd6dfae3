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
	"strings"
	"time"

	"github.com/shortline/shortline/storefile"
)

// counted matches the number of imported rows in an import's summary.
var counted = regexp.MustCompile(`imported ([0-9]+), `)

// measureImport makes the program import all stores from a CSV file into a new node. If -import-beside names another
// version, the two take turns.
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
	programs := []string{program}
	if b.importBeside != "" {
		programs = append(programs, b.importBeside)
	}
	for range 2 {
		for _, p := range programs {
			if err := b.importInto(ctx, p, file); err != nil {
				return err
			}
		}
	}
	return nil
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
func (b *bench) importInto(ctx context.Context, program, file string) error {
	data, err := os.MkdirTemp(filepath.Dir(file), "data-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(data) }()
	cmd := exec.Command(program, "serve", "--data", data, "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0")
	node, api, err := serveProgram(ctx, cmd)
	if err != nil {
		return err
	}
	defer node.stop()
	key, err := os.ReadFile(filepath.Join(data, "admin.key"))
	if err != nil {
		return err
	}
	cmd = exec.CommandContext(ctx, program, "import", file, "--server", api[0])
	cmd.Env = append(os.Environ(), "SHORTLINE_KEY="+strings.TrimSpace(string(key)))
	var summary bytes.Buffer
	cmd.Stdout = &summary
	began := time.Now()
	if err := cmd.Start(); err != nil {
		return err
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
		return fmt.Errorf("import with %s: %w", program, err)
	}
	if m := counted.FindSubmatch(summary.Bytes()); m == nil || string(m[1]) != fmt.Sprint(b.stores) {
		return fmt.Errorf("import with %s: %s", program, summary.String())
	}
	rate := thousands(int(float64(b.stores) / took.Seconds()))
	busy := (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Round(10 * time.Millisecond)
	b.say("import: %s: %s rows a second; the client took %v of CPU time and %.0f MiB",
		program, rate, busy, most/(1<<20))
	return nil
}
