package main

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/shortline/shortline/internal/node"
	"github.com/shortline/shortline/internal/planet"
)

// beginServe starts a node without waiting for it.
func beginServe(t *testing.T, data, listen string, args ...string) *process {
	t.Helper()
	p := &process{t: t, api: "http://" + listen, stderr: new(safeBuffer), exited: make(chan error, 1)}
	p.cmd = command(t,
		append([]string{"serve", "--data", data, "--listen", listen, "--admin-listen", "127.0.0.1:0"}, args...)...)
	p.cmd.Stderr = p.stderr
	noError(t, p.cmd.Start())
	go func() {
		p.exited <- p.cmd.Wait()
		close(p.exited)
	}()
	t.Cleanup(func() {
		_ = p.cmd.Process.Kill()
		<-p.exited
	})
	return p
}

// hangUp sends SIGHUP and waits until the node has handled it.
func (p *process) hangUp() {
	p.t.Helper()
	noError(p.t, p.cmd.Process.Signal(syscall.SIGHUP))
	waitUntil(p.t, "the log tells of SIGHUP", func() bool { return strings.Contains(p.stderr.String(), "SIGHUP") })
}

// By the first healthy response, the admin key is in its file and valid. A JSON log has only JSON, and not the key.
func TestFirstStartOfAService(t *testing.T) {
	data := t.TempDir()
	p := beginServe(t, data, freeAddr(t), "--log-format", "json")
	waitUntil(t, "the node is healthy", func() bool {
		for { // once the node answers, poll without a pause to catch the first healthy response
			if status, _ := p.do("GET", "/healthz", "", ""); status != http.StatusServiceUnavailable {
				return status == http.StatusOK
			}
		}
	})
	key, err := os.ReadFile(filepath.Join(data, node.AdminKeyFile))
	noError(t, err)
	p.key = strings.TrimSpace(string(key))
	p.stores(1)
	p.stop()
	for line := range strings.Lines(p.stderr.String()) {
		if !json.Valid([]byte(line)) || strings.Contains(line, p.key) {
			t.Errorf("the log has %s", line)
		}
	}
}

func TestHangupWhileStarting(t *testing.T) {
	silent, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}) // a database that does not answer
	noError(t, err)
	defer func() { _ = silent.Close() }()
	p := beginServe(t, t.TempDir(), "127.0.0.1:0", "--postgres",
		"postgres://shortline@"+silent.Addr().String()+"/shortline")
	noError(t, silent.SetDeadline(time.Now().Add(2*time.Minute)))
	conn, err := silent.Accept()
	noError(t, err)
	defer func() { _ = conn.Close() }()
	p.hangUp()
}

func TestCollectorWithAPath(t *testing.T) {
	var asked atomic.Pointer[string]
	collector := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		asked.Store(&r.URL.Path)
	}))
	defer collector.Close()
	t.Setenv(otlpEndpointEnv, collector.URL+"/otlp/")
	t.Setenv("OTEL_BSP_SCHEDULE_DELAY", "10")
	p := start(t, t.TempDir(), "--otlp-sample", "1")
	p.stores(1)
	waitUntil(t, "a trace arrives", func() bool { return asked.Load() != nil })
	if got := *asked.Load(); got != "/otlp/v1/traces" {
		t.Errorf("traces go to %s", got)
	}
	p.stop()
}

// Requests over the limit at either of two nodes count against the visitor at both. TestRateHoldsOverNodes in edge
// checks the numbers.
func TestNodesShareRateLimits(t *testing.T) {
	primary, _ := startDatabase(t)
	redis, err := planet.StartRedis(t.Context(), planet.RedisConfig{Masters: 1})
	noError(t, err)
	t.Cleanup(func() { _ = redis.Stop() })
	args := []string{"--postgres", primary.DSN("shortline", "shortline"), "--redis", redis.Addrs()[0],
		"--trust-proxy", "127.0.0.1", "--rate-limit-address", "0.001"} // one request in 1000 s
	one := &flood{start(t, t.TempDir(), args...), http.DefaultClient}
	two := &flood{startBeside(t, one.process, args...), http.DefaultClient}
	round := 0
	waitUntil(t, "a visitor has to wait for the requests at both nodes", func() bool {
		round++
		for _, n := range []*flood{one, two} {
			// Use a new address now and then, in case Redis was slow.
			res, err := n.ask(fmt.Sprint("203.0.113.", round/50), "")
			noError(t, err)
			if wait, _ := time.ParseDuration(res.Header.Get("Retry-After") + "s"); wait > 1500*time.Second {
				return true
			}
		}
		return false
	})
	one.stop()
	two.stop()
}

// A node with a million stores starts in a container of 512 MB, and needs less than twice its idle memory.
func TestMemoryAtStart(t *testing.T) {
	if !longTests || runtime.GOOS != "linux" || raceEnabled {
		t.Skip("a measurement: set SHORTLINE_TEST_LONG=1, on Linux and without -race")
	}
	data := t.TempDir()
	p := start(t, data)
	var rows strings.Builder
	for i := range 1_000_000 {
		fmt.Fprintf(&rows, `{"id":"s%07d","name":"Store %[1]d","lat":%.2f,"lng":%.2f}`+"\n", i, 45+float64(i/1000)/100,
			5+float64(i%1000)/100)
	}
	if status, body := p.do("POST", "/v1/stores:import", "application/x-ndjson", rows.String()); status != 200 {
		t.Fatalf("import: %d %s", status, body)
	}
	p.stop()
	t.Setenv("GOMEMLIMIT", "409MiB") // what limitMemory sets in that container
	p = start(t, data)
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.cmd.Process.Pid))
	noError(t, err)
	_, figures, _ := strings.Cut(string(status), "VmHWM:")
	var peak, rest int
	_, err = fmt.Sscanf(figures, "%d kB\nVmRSS: %d", &peak, &rest)
	noError(t, err)
	t.Logf("peak %d MiB, at rest %d MiB", peak>>10, rest>>10)
	if peak >= min(2*rest, 512<<10) {
		t.Error("the start takes too much")
	}
	p.stop()
}
