package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"
)

// load is a load generator's result.
type load struct {
	requests int
	took     time.Duration
	failed   int // no response, or a bad one
	p50, p99 time.Duration
}

// loadLine is the format in which both generators print their result.
const loadLine = "LOAD requests=%d took_us=%d failed=%d p50_us=%d p99_us=%d"

// script sends queries from a file in random order.
const script = `
local requests = {}
function init(args)
  for line in io.lines(args[1]) do requests[#requests + 1] = wrk.format("GET", line) end
  math.randomseed(tonumber(args[2]))
end
function request() return requests[math.random(#requests)] end
` + doneScript

// doneScript ends every wrk script. It prints a loadLine.
const doneScript = `function done(summary, latency, _)
  local e = summary.errors
  io.write(string.format("LOAD requests=%d took_us=%d failed=%d p50_us=%d p99_us=%d\n", summary.requests,
    summary.duration, e.connect + e.read + e.write + e.status + e.timeout,
    latency:percentile(50), latency:percentile(99)))
end
`

// generator sends load from a separate process: wrk if it is installed, or else this program.
type generator struct {
	wrk         string // path; empty: none
	connections int
}

func newGenerator(connections int) *generator {
	wrk, _ := exec.LookPath("wrk")
	return &generator{wrk, connections}
}

func (g *generator) name() string {
	if g.wrk == "" {
		return "the generator built into this program, for want of wrk"
	}
	return strings.Join(strings.Fields(firstLine(g.wrk, "-v"))[:2], " ")
}

// run sends the queries of a file to the server in random order, for the duration d.
func (g *generator) run(ctx context.Context, addr, urls string, d time.Duration, seed int) (load, error) {
	if g.wrk != "" {
		return runWrk(ctx, script, g.connections, d, "http://"+addr, urls, fmt.Sprint(seed))
	}
	self, err := os.Executable()
	if err != nil {
		return load{}, err
	}
	return runLoad(exec.CommandContext(ctx, self, "load", "-addr", addr, "-urls", urls,
		"-connections", fmt.Sprint(g.connections),
		"-for", d.String(), "-seed", fmt.Sprint(seed)))
}

// runWrk runs wrk with a script and the script's arguments.
func runWrk(
	ctx context.Context, script string, connections int, d time.Duration, url string, args ...string,
) (load, error) {
	file, err := os.CreateTemp("", "shortline-bench-*.lua")
	if err != nil {
		return load{}, err
	}
	defer func() { _ = os.Remove(file.Name()) }()
	_, err = file.WriteString(script)
	if err = errors.Join(err, file.Close()); err != nil {
		return load{}, err
	}
	seconds := (d + time.Second - 1) / time.Second // wrk takes whole seconds
	return runLoad(exec.CommandContext(ctx, "wrk",
		append([]string{"-t1", fmt.Sprintf("-c%d", connections), fmt.Sprintf("-d%ds", seconds),
			"--timeout", "10s", "-s", file.Name(), url, "--"}, args...)...))
}

func runLoad(cmd *exec.Cmd) (load, error) {
	out, err := cmd.CombinedOutput()
	if err != nil {
		return load{}, fmt.Errorf("%s: %w\n%s", cmd.Args[0], err, out)
	}
	return parseLoad(out)
}

func parseLoad(out []byte) (load, error) {
	at := bytes.Index(out, []byte("LOAD "))
	if at < 0 {
		return load{}, fmt.Errorf("the load generator told no result:\n%s", out)
	}
	var l load
	var took, p50, p99 int64
	if _, err := fmt.Sscanf(string(out[at:]), loadLine, &l.requests, &took, &l.failed, &p50, &p99); err != nil {
		return load{}, fmt.Errorf("read the load generator's result: %w\n%s", err, out)
	}
	l.took, l.p50, l.p99 = time.Duration(took)*time.Microsecond, time.Duration(p50)*time.Microsecond,
		time.Duration(p99)*time.Microsecond
	if l.requests == 0 || l.failed > 0 {
		return l, fmt.Errorf("%d requests, of which %d failed", l.requests, l.failed)
	}
	return l, nil
}

// generateLoad is the process "bench load".
func generateLoad(ctx context.Context, args []string, stdout io.Writer) error {
	f := flag.NewFlagSet("load", flag.ContinueOnError)
	addr := f.String("addr", "", "server")
	file := f.String("urls", "", "file with a path a line")
	connections := f.Int("connections", 32, "how many")
	duration := f.Duration("for", time.Second, "how long")
	seed := f.Uint64("seed", 1, "of the order")
	if err := f.Parse(args); err != nil {
		return err
	}
	text, err := os.ReadFile(*file)
	if err != nil {
		return err
	}
	paths := strings.Fields(string(text))
	ctx, cancel := context.WithTimeout(ctx, *duration)
	defer cancel()
	var mu sync.Mutex
	var all []time.Duration
	var faults error
	var wg sync.WaitGroup
	began := time.Now()
	for c := range *connections {
		wg.Go(func() {
			r := rand.New(rand.NewPCG(*seed, uint64(c)))
			took, err := one(ctx, *addr, paths, r)
			mu.Lock()
			defer mu.Unlock()
			all, faults = append(all, took...), errors.Join(faults, err)
		})
	}
	wg.Wait()
	if faults != nil || len(all) == 0 {
		return fmt.Errorf("%d requests: %w", len(all), faults)
	}
	_, err = fmt.Fprintf(stdout, loadLine+"\n", len(all), time.Since(began).Microseconds(), 0,
		quantile(all, 0.5).Microseconds(), quantile(all, 0.99).Microseconds())
	return err
}

// one sends requests over one connection until ctx ends, and returns their latencies.
func one(ctx context.Context, addr string, paths []string, r *rand.Rand) ([]time.Duration, error) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	in := bufio.NewReader(conn)
	var took []time.Duration
	var request []byte
	for ctx.Err() == nil {
		request = fmt.Appendf(request[:0], "GET %s HTTP/1.1\r\nHost: %s\r\n\r\n", paths[r.IntN(len(paths))], addr)
		start := time.Now()
		if _, err := conn.Write(request); err != nil {
			return took, err
		}
		res, err := http.ReadResponse(in, nil)
		if err != nil {
			return took, err
		}
		if _, err := io.Copy(io.Discard, res.Body); err != nil {
			return took, err
		}
		if res.StatusCode != http.StatusOK {
			return took, errors.New(res.Status)
		}
		took = append(took, time.Since(start))
	}
	return took, nil
}
