package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/shortline/shortline/internal/launch"
)

// proxyHost is the name that visitors ask for. It is never looked up.
const proxyHost = "shop.test"

// proxyKinds tell how to run a configuration in a folder, without the machine's own files and ports.
var proxyKinds = map[string]struct{ around, args string }{
	"nginx": {`daemon off; master_process off; pid pid; events {}
http { access_log off; client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; uwsgi_temp_path t;
scgi_temp_path t; %s }`, "-e stderr -p . -c config"},
	"haproxy": {"global\n maxconn 200\n%s", "-db -f config"},
	// Without skip_install_trust, Caddy adds an authority of its own to those that the machine trusts.
	"caddy": {"{\nadmin off\nauto_https off\nskip_install_trust\n" +
		"default_bind 127.0.0.1\nservers {\nprotocols h1 h2\n}\n}\n%s",
		"run --adapter caddyfile --config config"},
}

// proxyConfig is a configuration of docs/operations/proxies.md.
type proxyConfig struct{ kind, path, text string }

func proxyConfigs(t *testing.T) (all []proxyConfig) {
	text, err := os.ReadFile("../../docs/operations/proxies.md")
	noError(t, err)
	for _, m := range regexp.MustCompile("(?s)```(nginx|haproxy|caddy)\n(.*?)```").FindAllStringSubmatch(string(text),
		-1) {
		all = append(all, proxyConfig{m[1], regexp.MustCompile("/queues").FindString(m[2]), m[2]})
	}
	if len(all) != 2*len(proxyKinds) {
		t.Fatalf("the page has %d configurations, want two for each proxy", len(all))
	}
	return all
}

// frontProxy is a running proxy.
type frontProxy struct {
	proxyConfig
	addr, url string // its listen address, and the base URL for visitors
	cert, key string // its certificate file, and an admin key
	roots     *x509.CertPool
	client    *http.Client
}

// startProxy runs a configuration in front of two nodes, until the test ends.
func startProxy(t *testing.T, c proxyConfig, one, two *process) *frontProxy {
	t.Helper()
	program, err := exec.LookPath(c.kind)
	if err != nil {
		program, err = exec.LookPath("/usr/sbin/" + c.kind)
	}
	if err != nil && os.Getenv("SHORTLINE_REQUIRE_SERVERS") != "1" {
		t.Skipf("%v; install it with: scripts/setup %s", err, c.kind)
	}
	noError(t, err)
	dir := t.TempDir()
	p := &frontProxy{proxyConfig: c, addr: freeAddr(t), cert: filepath.Join(dir, "site.pem"), key: one.key}
	host := strings.Replace(p.addr, "127.0.0.1", proxyHost, 1)
	p.url, p.roots = "https://"+host+c.path, publicPair(t, p.cert, p.cert+".key", proxyHost)
	p.client = p.visitor(t, "127.0.0.1")
	sites := host + ", " + p.addr + " {"
	text := strings.NewReplacer("listen 443", "listen "+p.addr, "bind :443", "bind "+p.addr, "/etc/ssl", dir,
		"www.example.org {", sites, "queues.example.org {", sites,
		"127.0.0.1:8080", strings.TrimPrefix(one.api, "http://"),
		"127.0.0.1:8180", strings.TrimPrefix(two.api, "http://"),
	).Replace(c.text)
	noError(t, os.WriteFile(filepath.Join(dir, "config"), fmt.Appendf(nil, proxyKinds[c.kind].around, text), 0o600))

	cmd, said := exec.Command(program, strings.Fields(proxyKinds[c.kind].args)...), new(safeBuffer)
	cmd.Dir, cmd.Env, cmd.Stderr = dir, []string{"HOME=" + dir}, said
	running, err := launch.Start(cmd, syscall.SIGKILL, nil)
	noError(t, err)
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		<-running.Exited
		if strings.Contains(said.String(), "installing root certificate") {
			t.Error("the proxy tried to change what this machine trusts")
		}
		if t.Failed() {
			t.Logf("%s%s said:\n%.3000s", c.kind, c.path, said)
		}
	})
	waitUntil(t, c.kind+" answers", func() bool {
		if !running.Running() {
			t.Fatalf("%s ended: %v", c.kind, running.Err)
		}
		res, err := p.client.Get(p.url + "/healthz")
		return err == nil && res.Body.Close() == nil && res.StatusCode == http.StatusOK
	})
	return p
}

// visitor returns a client with the given loopback address. It connects only to the proxy and follows no redirects.
func (p *frontProxy) visitor(t *testing.T, from string) *http.Client {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: p.roots}, ForceAttemptHTTP2: true,
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return dialer.DialContext(ctx, network, p.addr)
		}}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport, Timeout: 2 * time.Minute,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// waitUntil polls a condition for up to two minutes.
func waitUntil(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(2 * time.Minute); !ok(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("waited in vain until %s", what)
		}
	}
}
