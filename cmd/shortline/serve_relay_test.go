package main

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"strings"
	"testing"
)

// A node without its database relays reads to a region behind a proxy, far beyond the rate limit for its address. With
// SHORTLINE_TEST_OLD, a node of that release also sends and answers relayed reads, within the default limit.
func TestRelayThroughAProxy(t *testing.T) {
	t.Setenv("SHORTLINE_CLUSTER_KEY", "a secret of the test's own")
	old := os.Getenv("SHORTLINE_TEST_OLD")
	for name, tt := range map[string]struct{ asks, answers, rate string }{
		"signed":            {os.Args[0], os.Args[0], "0.001"},
		"a release asks":    {old, os.Args[0], "100"},
		"a release answers": {os.Args[0], old, "100"},
	} {
		t.Run(name, func(t *testing.T) {
			if tt.asks == "" || tt.answers == "" {
				t.Skip("SHORTLINE_TEST_OLD names no program of a release")
			}
			primary, _ := startDatabase(t)
			front, gossip := httptest.NewUnstartedServer(nil), freeAddr(t)
			defer front.Close()
			able := startProgram(t, tt.answers, t.TempDir(), "--region", "eu-west", "--gossip-listen", gossip,
				"--advertise-url", "http://"+front.Listener.Addr().String()+"/queues", "--trust-proxy", "127.0.0.1",
				"--rate-limit-address", tt.rate)
			front.Config.Handler = http.StripPrefix("/queues",
				&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
					r.Out.URL.Scheme, r.Out.URL.Host, _ = strings.Cut(able.api, "://")
					r.Out.Header.Set("X-Forwarded-For", "192.0.2.1")
				}})
			front.Start()
			lame := startProgram(t, tt.asks, t.TempDir(), "--region", "us-east", "--gossip-listen", freeAddr(t),
				"--join", gossip, "--postgres", primary.DSN("shortline", "shortline"))
			able.stores(1)
			lame.stores(1)
			noError(t, primary.Stop())
			relayed := 0
			waitUntil(t, "five reads were relayed", func() bool {
				res, err := http.Get(lame.api + "/v1/stores/s0/stats")
				noError(t, err)
				noError(t, res.Body.Close())
				if res.StatusCode == http.StatusOK && res.Header.Get("Shortline-Region") == "eu-west" {
					relayed++
				}
				return relayed == 5
			})
			lame.stop()
			able.stop()
		})
	}
}
