package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/shortline/shortline/edge/client"
)

// wayTo starts a proxy in front of a node and returns its URL. pass handles each request.
func wayTo(t *testing.T, api string, pass func(w http.ResponseWriter, r *http.Request, node http.Handler)) string {
	t.Helper()
	target, err := url.Parse(api)
	if err != nil {
		t.Fatal(err)
	}
	node := httputil.NewSingleHostReverseProxy(target)
	way := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { pass(w, r, node) }))
	t.Cleanup(way.Close)
	return way.URL
}

// loseAnswer lets the node carry out a request, and breaks the client's connection. It does not return.
func loseAnswer(r *http.Request, node http.Handler) {
	node.ServeHTTP(httptest.NewRecorder(), r)
	panic(http.ErrAbortHandler)
}

// keepRunning starts a program, which runs until kill is called or the test ends.
func keepRunning(t *testing.T, cmd *exec.Cmd) (kill func()) {
	t.Helper()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	kill = sync.OnceFunc(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	t.Cleanup(kill)
	return kill
}

// soon waits for a condition.
func soon(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !holds(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("waited in vain for %s", what)
		}
	}
}

// piped is "queue report -" reading from a pipe.
type piped struct {
	in             *io.PipeWriter
	stdout, stderr safeBuffer
	code           chan int
}

func startReport(t *testing.T, ctx context.Context, server, key string) *piped {
	r, w := io.Pipe()
	t.Cleanup(func() { _ = w.Close() })
	p := &piped{in: w, code: make(chan int, 1)}
	go func() {
		defer func() { _ = r.Close() }()
		args := []string{"queue", "report", "-", "--server", server, "--key", key}
		p.code <- report(&p.stderr, run(ctx, args, func(string) string { return "" }, r, &p.stdout, &p.stderr))
	}()
	return p
}

// say returns once the lines are in the backlog. It sends an empty line after them, which is read only then.
func (p *piped) say(lines string) {
	_, _ = io.WriteString(p.in, lines+"\n")
	_, _ = io.WriteString(p.in, "\n")
}

func (p *piped) retrying() bool { return strings.Contains(p.stderr.String(), "retrying") }

func TestReportCountsEachLineOnceAndInOrder(t *testing.T) {
	p := start(t, filepath.Join(t.TempDir(), "data"))
	p.stores(2)
	const rounds = 750
	input := "s0 0\n"
	for i := range rounds {
		input += fmt.Sprintf("s0 +1\ns1 %d\ns1 +2\n", i)
	}
	lengths := func(dropHeader string) [2]int {
		var posts atomic.Int64
		way := wayTo(t, p.api, func(w http.ResponseWriter, r *http.Request, node http.Handler) {
			r.Header.Del(dropHeader)
			if r.Method == "POST" {
				switch posts.Add(1) % 4 {
				case 1:
					loseAnswer(r, node)
				case 2:
					panic(http.ErrAbortHandler)
				case 3:
					http.NotFound(w, r) // a proxy without a node
					return
				}
			}
			node.ServeHTTP(w, r)
		})
		got := shell(t, nil, input, "queue", "report", "-", "--server", way, "--key", p.key)
		if dropHeader == "" && (got.code != 0 || got.stdout != fmt.Sprintf("reported %d, skipped 0\n", 3*rounds+1)) {
			t.Errorf("%+v", got)
		}
		return [2]int{p.newestLength("s0"), p.newestLength("s1")}
	}
	want := [2]int{rounds, rounds + 1}
	if got := lengths(""); got != want {
		t.Errorf("the lengths are %v, want %v", got, want)
	}
	if lengths("Idempotency-Key") == want {
		t.Error("the mutant without idempotency keys counts right")
	}
}

// newestLength is like length, but waits until the node's memory has caught up.
func (p *process) newestLength(id string) int {
	p.t.Helper()
	soon(p.t, "a strong read", func() bool {
		status, _ := p.do("GET", "/v1/stores/"+id+"/queue?consistency=strong", "", "")
		return status == 200
	})
	return p.length(id)
}

func TestReportOutlivesTheNode(t *testing.T) {
	data := filepath.Join(t.TempDir(), "data")
	p := start(t, data)
	p.stores(1)
	pipe := startReport(t, t.Context(), p.api, p.key)
	pipe.say("s0 5")
	soon(t, "the first line, with the input still open", func() bool { return p.length("s0") == 5 })
	_ = p.cmd.Process.Kill()
	<-p.exited
	pipe.say("s0 7")
	soon(t, "word of the outage", pipe.retrying)
	pipe.say("s0 9\ns0 +1")
	read := time.Now()
	_ = pipe.in.Close()

	p = start(t, data, "--listen", strings.TrimPrefix(p.api, "http://"))
	if code := <-pipe.code; code != 0 || p.newestLength("s0") != 10 {
		t.Errorf("exit code %d, length %d, want 10; %s", code, p.length("s0"), &pipe.stderr)
	}
	c, _ := client.New(client.Config{Server: p.api})
	if q, err := c.Queue(t.Context(), "s0", client.ReadOptions{}); err != nil || q.UpdatedAt.After(read) {
		t.Errorf("a line that was read by %v is dated by its arrival: %+v, %v", read, q, err)
	}
}

func TestReportTellsWhatDoesNotCount(t *testing.T) {
	p := start(t, filepath.Join(t.TempDir(), "data"))
	p.stores(1)
	t.Run("bad lines", func(t *testing.T) {
		input := "\uFEFFs0 4\r\n\n# a comment\ns0 \x1b[2J\nnowhere 1\ns0 9 2020-01-01T00:00:00Z\n" +
			"s0 9" + strings.Repeat(" ", 1<<20) + "s0 9\ns0 +1"
		got := shell(t, nil, input, "queue", "report", "-", "--server", p.api, "--key", p.key)
		if got.code != 1 || got.stdout != "reported 2, skipped 4\n" || p.newestLength("s0") != 5 {
			t.Errorf("%+v, length %d", got, p.length("s0"))
		}
		for _, want := range []string{`4: "\x1b[2J" is not`, "5: store nowhere", "6: not applied", "7: is longer"} {
			if !strings.Contains(got.stderr, "line "+want) {
				t.Errorf("%q is not in:\n%s", want, got.stderr)
			}
		}
	})
	t.Run("a wrong key ends it", func(t *testing.T) {
		pipe := startReport(t, t.Context(), p.api, "sl_wrong")
		pipe.say("s0 1")
		if <-pipe.code != 1 || !strings.Contains(pipe.stderr.String(), "nothing was reported from line 1 on") {
			t.Error(&pipe.stderr)
		}
	})
	t.Run("a signal lets the backlog go out", func(t *testing.T) {
		ctx, signal := context.WithCancel(t.Context())
		way := wayTo(t, p.api, func(w http.ResponseWriter, r *http.Request, node http.Handler) {
			<-ctx.Done()
			node.ServeHTTP(w, r)
		})
		pipe := startReport(t, ctx, way, p.key)
		pipe.say("s0 +1")
		pipe.say("s0 +1")
		signal()
		if <-pipe.code; pipe.stdout.String() != "reported 2, skipped 0\n" {
			t.Error(&pipe.stdout, &pipe.stderr)
		}
	})
	t.Run("a signal while answers are lost", func(t *testing.T) {
		ctx, signal := context.WithCancel(t.Context())
		defer signal()
		way := wayTo(t, p.api, func(w http.ResponseWriter, r *http.Request, node http.Handler) {
			if r.Method == "POST" {
				defer signal()
				loseAnswer(r, node)
			}
			node.ServeHTTP(w, r)
		})
		c, _ := client.New(client.Config{Server: way, Key: p.key})
		r := &reporter{client: c, stderr: io.Discard}
		if err := r.run(ctx, strings.NewReader("s0 1")); err == nil || !strings.Contains(r.rest(), "may have arrived") {
			t.Error(err, r.rest())
		}
	})
}

// The pipe of docs/machines.md, with a real broker.
func TestReportFromMQTT(t *testing.T) {
	program, err := exec.LookPath("mosquitto")
	if err != nil { // where Debian has it
		program, err = exec.LookPath("/usr/sbin/mosquitto")
	}
	_, noClients := exec.LookPath("mosquitto_sub")
	if err = errors.Join(err, noClients); err != nil && os.Getenv("SHORTLINE_REQUIRE_SERVERS") == "1" {
		t.Fatal(err)
	} else if err != nil {
		t.Skip(err)
	}
	p := start(t, filepath.Join(t.TempDir(), "data"))
	p.stores(3)
	host, port, _ := net.SplitHostPort(freeAddr(t))
	config := filepath.Join(t.TempDir(), "mosquitto.conf")
	settings := "listener " + port + " " + host + "\nallow_anonymous true\nlog_type all\nlog_dest stderr\n"
	if err := os.WriteFile(config, []byte(settings), 0o600); err != nil {
		t.Fatal(err)
	}
	var log safeBuffer
	broker := exec.Command(program, "-c", config)
	broker.Stderr = &log
	keepRunning(t, broker)
	soon(t, "the broker", func() bool { return strings.Contains(log.String(), " running") })
	mqtt := func(line string) *exec.Cmd {
		args := append(strings.Fields(line), "-h", host, "-p", port)
		return exec.Command(args[0], args[1:]...)
	}
	publish := func(args string) {
		if out, err := mqtt("mosquitto_pub -q 2 " + args).CombinedOutput(); err != nil {
			t.Fatalf("publish %s: %v: %s", args, err, out)
		}
	}
	publish("-t queues/s2 -m 99 -r") // retained, and old

	pipe := startReport(t, t.Context(), p.api, p.key)
	sub := mqtt("mosquitto_sub -t queues/+ -v -R -q 2 -c -i shortline")
	sub.Stdout = pipe.in
	unsubscribe := keepRunning(t, sub)
	soon(t, "the subscription", func() bool { return strings.Contains(log.String(), "Sending SUBACK") })
	for _, message := range []string{"s0 -m 5", "s0 -m +2", "s0 -m offline", `s1 -m {"length":3,"battery":80}`} {
		publish("-t queues/" + message)
	}
	soon(t, "the reports", func() bool { return p.length("s0") == 7 && p.length("s1") == 3 })
	unsubscribe()
	_ = pipe.in.Close()
	if <-pipe.code; pipe.stdout.String() != "reported 3, skipped 1\n" || p.length("s2") != 0 {
		t.Error(&pipe.stdout, &pipe.stderr)
	}
}
