package main

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// crowd holds useless connections to a node. Half are idle after one request. The others send headers a byte at a time,
// and reconnect when they are cut off.
type crowd struct {
	t    *testing.T
	addr string
	idle []net.Conn
	slow []net.Conn
	sent []int // header bytes sent on each slow connection
	cuts int
}

const slowHeaders = "GET /v1/nearby?lat=0&lng=0 HTTP/1.1\r\nHost: x\r\nX-Slow: "

func (c *crowd) dial(text string) net.Conn {
	c.t.Helper()
	conn, err := net.Dial("tcp", c.addr)
	if err == nil {
		_, err = io.WriteString(conn, text)
	}
	if err != nil {
		c.t.Errorf("dial: %v", err) // may run outside the test's goroutine
	}
	return conn
}

func (c *crowd) gather(n int) {
	c.t.Helper()
	for range n / 2 {
		if c.t.Failed() {
			c.t.FailNow()
		}
		idle := c.dial("GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n")
		res, err := http.ReadResponse(bufio.NewReader(idle), nil)
		if err != nil || res.StatusCode != 200 {
			c.t.Fatal(res, err)
		}
		c.idle, c.slow, c.sent = append(c.idle, idle), append(c.slow, c.dial(slowHeaders[:1])), append(c.sent, 1)
	}
}

// trickle sends the next byte on every slow connection.
func (c *crowd) trickle() {
	for i, conn := range c.slow {
		if conn == nil {
			return
		}
		next := "x"
		if c.sent[i] < len(slowHeaders) {
			next = slowHeaders[c.sent[i] : c.sent[i]+1]
		}
		c.sent[i]++
		if _, err := io.WriteString(conn, next); err != nil {
			c.cuts++
			_ = conn.Close()
			c.slow[i], c.sent[i] = c.dial(slowHeaders[:1]), 1
		}
	}
}

func (c *crowd) leave() {
	for _, conn := range append(c.idle, c.slow...) {
		if conn != nil {
			_ = conn.Close()
		}
	}
}

// A node process with a thousand idle or slow connections still answers everybody else. SHORTLINE_TEST_LONG=1 makes it
// ten thousand. The test logs the cost.
func TestCrowdHurtsNobody(t *testing.T) {
	many := 1000
	if os.Getenv("SHORTLINE_TEST_LONG") == "1" {
		many = 10_000
	}
	f := startFlood(t, "--max-connections", "-1")
	requests := func(n int) (took []time.Duration) {
		t.Helper()
		var mu sync.Mutex
		var all sync.WaitGroup
		for w := range 4 {
			all.Go(func() {
				for i := range n / 4 {
					began := time.Now()
					res, err := f.ask(fmt.Sprintf("10.1.%d.%d", w, i%200), "")
					d := time.Since(began)
					if err != nil || res.StatusCode != 200 {
						t.Errorf("a request among %d connections: %v, %v", many, res, err)
						return
					}
					mu.Lock()
					took = append(took, d)
					mu.Unlock()
				}
			})
		}
		all.Wait()
		slices.Sort(took)
		return took
	}
	p99 := func(d []time.Duration) time.Duration { return d[len(d)*99/100].Round(10 * time.Microsecond) }
	alone := requests(2000)
	before := resident(t, f.cmd.Process.Pid)
	c := &crowd{t: t, addr: strings.TrimPrefix(f.api, "http://")}
	t.Cleanup(c.leave)
	c.gather(many)
	c.trickle()
	open := f.connections()
	if open < many/2 {
		t.Fatalf("only %d connections are open", open)
	}
	after := resident(t, f.cmd.Process.Pid)
	stop, slow := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(slow)
		for {
			select {
			case <-stop:
				return
			case <-time.After(100 * time.Millisecond):
				c.trickle()
			}
		}
	}()
	among := requests(2000)
	close(stop)
	<-slow
	if !t.Failed() {
		t.Logf("%d connections, half of them idle and half slow: %.1f KiB of the node's memory each; "+
			"2,000 requests of four clients: p50 %v, p99 %v, and without them %v, %v; %d slow ones were cut off",
			open, float64(after-before)/1024/float64(open), among[len(among)/2].Round(10*time.Microsecond), p99(among),
			alone[len(alone)/2].Round(10*time.Microsecond), p99(alone), c.cuts)
	}
	if stays := f.connections(); stays < many/2 {
		t.Errorf("of %d idle connections %d are left", many/2, stays)
	}
}

var adminAddress = regexp.MustCompile(`msg=ready .*admin=(http://[0-9.:]+)`)

var connectionsLine = regexp.MustCompile(`(?m)^shortline_http_connections (\d+)$`)

// connections returns the number of open connections that the node reports.
func (f *flood) connections() int {
	f.t.Helper()
	res, err := http.Get(string(adminAddress.FindSubmatch([]byte(f.stderr.String()))[1]) + "/metrics")
	if err != nil {
		f.t.Fatal(err)
	}
	defer func() { _ = res.Body.Close() }()
	text, err := io.ReadAll(res.Body)
	m := connectionsLine.FindSubmatch(text)
	if err != nil || m == nil {
		f.t.Fatalf("the metrics tell of no connections: %v", err)
	}
	n, _ := strconv.Atoi(string(m[1]))
	return n
}

// resident returns the resident memory of a process, in bytes.
func resident(t *testing.T, pid int) int64 {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
	if err != nil {
		t.Skip("there is no /proc here")
	}
	pages, _ := strconv.ParseInt(strings.Fields(string(text))[1], 10, 64)
	return pages * int64(os.Getpagesize())
}
