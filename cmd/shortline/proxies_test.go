package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/edge/client"
)

// livePerVisitor is the nodes' limit of live connections from one address.
const livePerVisitor = 15

// Every configuration in docs/operations/proxies.md serves the whole API, in front of two nodes on one PostgreSQL.
func TestProxies(t *testing.T) {
	primary, _ := startDatabase(t)
	args := []string{"--postgres", primary.DSN("shortline", "shortline"), "--trust-proxy", "127.0.0.1",
		"--live-per-address", fmt.Sprint(livePerVisitor), "--live-drain", "1s"}
	one := start(t, t.TempDir(), args...)
	two := startBeside(t, one, args...)
	var all []*frontProxy
	for i, c := range proxyConfigs(t) {
		p := startProxy(t, c, one, two)
		all = append(all, p)
		t.Run(p.store(), func(t *testing.T) {
			t.Run("writes and reads", p.testWrites)
			t.Run("URLs", p.testURLs)
			t.Run("import", p.testImport)
			t.Run("events", p.testEvents)
			t.Run("WebSocket", p.testSocket)
			if runtime.GOOS == "linux" { // other systems ignore SSL_CERT_FILE and have one loopback address
				t.Run("commands", p.testCommands)
				t.Run("visitors", func(t *testing.T) { p.testVisitors(t, fmt.Sprint("127.0.1.", i+1)) })
			}
		})
	}
	two.stop()
	for _, p := range all {
		for range 4 {
			p.want(t, "GET", "/v1/stores/"+p.store(), "", 200, "Corner")
		}
		inARow := 0
		waitUntil(t, p.kind+" sends writes only to the node that runs", func() bool {
			res := p.send(t, p.client, "POST", "/v1/stores/"+p.store()+"/queue", "application/json",
				strings.NewReader(`{"length":1}`))
			if inARow++; res.StatusCode != http.StatusOK {
				inARow = 0
			}
			return inARow == 10
		})
	}
	noError(t, primary.Stop())
	for _, p := range all {
		p.want(t, "GET", "/healthz", "", 200, "ok")
		p.want(t, "GET", "/v1/nearby?lat=1&lng=2&limit=10", "", 200, p.store())
	}
}

// store is the id of the store that is written through this proxy.
func (p *frontProxy) store() string { return p.kind + strings.ReplaceAll(p.path, "/", "-") }

// send sends a request with the admin key, and with the headers that only the proxy may set.
func (p *frontProxy) send(t *testing.T, c *http.Client, method, path, kind string, body io.Reader) *http.Response {
	t.Helper()
	req, err := http.NewRequest(method, p.url+path, body)
	noError(t, err)
	req.Header = http.Header{"Authorization": {"Bearer " + p.key}, "Content-Type": {kind},
		"X-Forwarded-For": {"203.0.113.9"}, "X-Forwarded-Host": {"wrong.test"}, "X-Forwarded-Prefix": {"/wrong"},
		"X-Forwarded-Proto": {"http"}}
	res, err := c.Do(req)
	noError(t, err)
	t.Cleanup(func() { _ = res.Body.Close() })
	return res
}

// want checks the status of an answer, and that its headers or body have the text. It returns both.
func (p *frontProxy) want(t *testing.T, method, path, body string, status int, text string) string {
	t.Helper()
	return answerHas(t, p.send(t, p.client, method, path, "application/json", strings.NewReader(body)), status, text)
}

func answerHas(t *testing.T, res *http.Response, status int, text string) string {
	t.Helper()
	var all strings.Builder
	noError(t, res.Header.Write(&all))
	_, err := io.Copy(&all, res.Body)
	if err != nil || res.StatusCode != status || !strings.Contains(all.String(), text) {
		t.Fatalf("%s: %s, %v; want %d with %q:\n%.2000s", res.Request.URL, res.Status, err, status, text, &all)
	}
	return all.String()
}

func (p *frontProxy) report(t *testing.T, length int) {
	t.Helper()
	p.want(t, "POST", "/v1/stores/"+p.store()+"/queue", fmt.Sprintf(`{"length":%d}`, length), 200, "Shortline-Token")
}

// sees reports whether a read returns the text yet. The read may reach the node that did not take the write.
func (p *frontProxy) sees(path, text string) func() bool {
	return func() bool {
		res, err := p.client.Get(p.url + path)
		if err != nil {
			return false
		}
		body, err := io.ReadAll(res.Body)
		return errors.Join(err, res.Body.Close()) == nil && strings.Contains(string(body), text)
	}
}

func (p *frontProxy) testWrites(t *testing.T) {
	path := "/v1/stores/" + p.store()
	p.want(t, "PUT", path, `{"name":"Corner","lat":1,"lng":2}`, 201, "Location: "+p.path+path+"\r")
	p.report(t, 4)
	waitUntil(t, "the report is read", p.sees(path+"/queue", `"length":4`))
}

func (p *frontProxy) testURLs(t *testing.T) {
	host := strings.Split(p.url, "/")[2]
	for path, text := range map[string]string{
		"/v1/route":     `"url":"` + p.url + `"`,
		"/v1/regions":   `"url":"` + p.url + `"`,
		"/docs":         "curl '" + p.url + "/v1/nearby",
		"/openapi.json": `"url": "/` + strings.TrimPrefix(p.path, "/") + `"`,
		"/shortline.js": "as Shortline",
		"/":             "wss://" + host,
	} {
		if got := p.want(t, "GET", path, "", 200, text); strings.Contains(got, "//127.0.0.1") {
			t.Errorf("%s tells a loopback address:\n%.2000s", path, got)
		}
	}
	waitUntil(t, "the shop's page names its own URL", p.sees("/s/"+p.store(), p.url+"/s/"+p.store()))
	p.want(t, "GET", "/problems/not-found", "", 302, "Location: "+p.path+"/docs#problem-not-found")
	if p.path != "" {
		p.want(t, "GET", "", "", 301, p.path+"/\r")
	}
}

// The first rows of an import are served before the rest is sent. The body is larger than nginx's default limit.
func (p *frontProxy) testImport(t *testing.T) {
	body, rows := io.Pipe()
	var sender sync.WaitGroup
	defer sender.Wait()
	defer func() { _ = body.Close() }()
	sender.Go(func() {
		for i := range 1500 {
			_, err := fmt.Fprintf(rows, `{"id":"%s-%d","name":"Imported","lat":50,"lng":8%1500s}`+"\n",
				p.store(), i, "")
			if err != nil {
				return
			}
		}
		first := p.sees("/v1/stores/"+p.store()+"-0", "Imported")
		for end := time.Now().Add(time.Minute); !first(); time.Sleep(20 * time.Millisecond) {
			if time.Now().After(end) {
				rows.CloseWithError(errors.New("the proxy holds the body back"))
				return
			}
		}
		_ = rows.Close()
	})
	answerHas(t, p.send(t, p.client, "POST", "/v1/stores:import", "application/x-ndjson", body), 200, `"created":1500`)
}

// Each event arrives before the next report is sent, so no buffer holds it back.
func (p *frontProxy) testEvents(t *testing.T) {
	lines := bufio.NewScanner(p.send(t, p.client, "GET", "/v1/live/sse?store="+p.store(), "", nil).Body)
	for length := 11; length <= 13; length++ {
		p.report(t, length)
		for !strings.Contains(lines.Text(), fmt.Sprintf(`"length":%d`, length)) {
			if !lines.Scan() {
				t.Fatalf("no event tells of %d: %v", length, lines.Err())
			}
		}
	}
}

func (p *frontProxy) testSocket(t *testing.T) {
	c, err := client.New(client.Config{Server: "https://" + p.addr + p.path + "/", HTTPClient: p.client})
	noError(t, err)
	seen := errors.New("the change was seen")
	live, err := c.NewLive(client.LiveConfig{Stores: []shortline.StoreID{shortline.StoreID(p.store())},
		On: func(e client.LiveEvent) error {
			switch e.Kind {
			case client.LiveSnapshot:
				p.report(t, 21)
			case client.LiveChanged:
				return seen
			}
			return e.Err
		}})
	noError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	if err := live.Run(ctx); !errors.Is(err, seen) {
		t.Fatalf("no change came: %v", err)
	}
}

func (p *frontProxy) testCommands(t *testing.T) {
	server := "https://" + p.addr + p.path
	for args, want := range map[string]string{
		"queue set " + p.store() + " 7": "7 in line", "keys list": "first admin key",
	} {
		cmd := command(t, strings.Fields(args)...)
		cmd.Env = append(cmd.Env, "SSL_CERT_FILE="+p.cert, "SHORTLINE_KEY="+p.key, "SHORTLINE_SERVER="+server,
			"SHORTLINE_ADMIN_SERVER="+server)
		if said, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(said), want) {
			t.Errorf("%s: %v: %s", args, err, said)
		}
	}
}

// A visitor who reaches the limit of live connections at both nodes does not affect other visitors.
func (p *frontProxy) testVisitors(t *testing.T, from string) {
	greedy, events := p.visitor(t, from), "/v1/live/sse?store="+p.store()
	answerHas(t, p.send(t, greedy, "GET", "/v1/route", "", nil), 200, `"addr":"`+from+`"`)
	open := 0
	waitUntil(t, "the visitor has all connections that the nodes allow", func() bool {
		if p.send(t, greedy, "GET", events, "", nil).StatusCode == http.StatusOK {
			open++
		}
		return open == 2*livePerVisitor
	})
	answerHas(t, p.send(t, greedy, "GET", events, "", nil), 429, "this address has")
	if res := p.send(t, p.visitor(t, "127.0.2.1"), "GET", events, "", nil); res.StatusCode != http.StatusOK {
		t.Errorf("another visitor gets %s", res.Status)
	}
}
