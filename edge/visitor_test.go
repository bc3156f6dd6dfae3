package edge_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/shortline/shortline/edge"
	"github.com/shortline/shortline/regions"
)

// visit hands the node a GET as if it came from the address. Headers are "Name: value", or "HTTP/1.0".
func (n *testNode) visit(from, url string, headers ...string) *httptest.ResponseRecorder {
	r, w := httptest.NewRequest(http.MethodGet, url, nil), httptest.NewRecorder()
	r.RemoteAddr = from + ":1234"
	for _, h := range headers {
		if name, value, ok := strings.Cut(h, ": "); ok {
			r.Header.Add(name, value)
		} else if h == "HTTP/1.0" {
			r.ProtoMinor = 0
		}
	}
	n.server.Handler().ServeHTTP(w, r)
	return w
}

func TestOwnURL(t *testing.T) {
	const home, public, unknown = "http://127.0.0.1:8080", "https://shop.test/queues", "https://shortline.example"
	at := func(url string, guessed bool) *testNode {
		return newTestNode(t, func(s *nodeSetup) {
			s.edge.Steer = edge.SteerConfig{URL: url, URLGuessed: guessed}
			trustLoopback(&s.edge.Steer)
		})
	}
	guessed, private, told := at(home, true), at("http://10.0.0.5:8080", true), at(public, false)
	const proxy, stranger = "127.0.0.1", "192.0.2.1"
	const all, bare = "X-Forwarded-Proto: https|X-Forwarded-Prefix: /queues/", "http://shop.test"
	for _, tt := range []struct {
		name               string
		node               *testNode
		from, url, headers string
		own, route         string
	}{
		{"at home", guessed, proxy, home, "", home, home},
		{"from the network", guessed, stranger, bare, "", bare, bare},
		{"a container's port", guessed, stranger, "http://localhost:9", "", "http://localhost:9", "http://localhost:9"},
		{"trusted proxy", guessed, proxy, bare, all, public, public},
		{"private address", private, proxy, bare, all, public, public},
		{"two proxies", guessed, proxy, home, all + "|X-Forwarded-Host: shop.test, inner.test", public, public},
		{"untrusted proxy", guessed, stranger, bare, all + "|X-Forwarded-Host: wrong.test", bare, ""},
		{"proxy that hides the host", guessed, proxy, home, "X-Forwarded-For: 192.0.2.1", unknown, ""},
		{"nginx without settings", guessed, proxy, home, "HTTP/1.0", unknown, ""},
		{"advertised", told, stranger, bare, "", public, public},
		{"advertised, host hidden", told, proxy, home, "HTTP/1.0", public, public},
		{"advertised, at home", told, proxy, home, "", home, public},
		{"bad host", guessed, proxy, bare, "X-Forwarded-Host: a'b", unknown, ""},
		{"path with a host", guessed, proxy, bare, "X-Forwarded-Prefix: //wrong.test", bare, bare},
		{"path with dots", guessed, proxy, bare, "X-Forwarded-Prefix: /a/..", bare, bare},
		{"path with a quote", guessed, proxy, bare, "X-Forwarded-Prefix: /a'b", bare, bare},
		{"escaped path", guessed, proxy, bare, "X-Forwarded-Prefix: /k%C3%B6", bare + "/k%C3%B6", bare + "/k%C3%B6"},
	} {
		get := func(path string) string {
			return tt.node.visit(tt.from, tt.url+path, strings.Split(tt.headers, "|")...).Body.String()
		}
		if _, got, _ := strings.Cut(get("/docs"), "<pre>curl '"); !strings.HasPrefix(got, tt.own+"/v1/nearby") {
			t.Errorf("%s: the example is %.60s, want it at %s", tt.name, got, tt.own)
		}
		if got := get("/v1/route"); !strings.Contains(got, `"url":"`+tt.route+`"`) {
			t.Errorf("%s: the route is %s, want %q", tt.name, got, tt.route)
		}
	}
}

// Wherever a local visitor gets a loopback address, an outsider gets none.
func TestOutsidersHearOfNoLoopback(t *testing.T) {
	var p planet
	addrs := func(n *regions.Node) { n.Addrs = []netip.Addr{netip.MustParseAddr("127.0.0.1")} }
	p.set(nil, regionNode("us-east", virginia, "http://127.0.0.1:1", addrs),
		regionNode("eu-west", dublin, "http://127.0.0.1:2", addrs),
		regionNode("ap-northeast", tokyo, "https://ap.example"))
	n := newTestNode(t, inUSEast(&p, func(c *edge.SteerConfig) {
		c.URL, c.Steer = "http://127.0.0.1:1", edge.SteerRedirect
	}))
	for _, path := range []string{"/", "/docs", "/v1/route", "/v1/regions", "/v1/nearby?lat=53&lng=-6"} {
		for base, want := range map[string]bool{"http://127.0.0.1:1": true, "http://shop.test": false} {
			w := n.visit("192.0.2.1", base+path)
			if got := fmt.Sprint(w.Header(), w.Body); w.Code >= 400 || strings.Contains(got, "127.0.0.1") != want {
				t.Errorf("%s%s: %d, want a loopback address: %v\n%.1000s", base, path, w.Code, want, got)
			}
		}
	}
	inside, outside := dialLive(t, n.api), dialLive(t, n.api, "X-Forwarded-For: 192.0.2.1")
	for _, s := range []*socket{inside, outside} {
		s.send(t, `{"op":"ping"}`) // the handshake is answered before the connection is in the hub
		s.want(t, "pong")
	}
	if err := n.server.MoveLive(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	if in, out := inside.want(t, "reconnect").Regions, outside.want(t, "reconnect").Regions; len(in) != 2 ||
		len(out) != 1 || out[0].URL != "https://ap.example" {
		t.Errorf("live clients are sent to %v, and outsiders to %v", in, out)
	}
}

func TestLiveLimitBehindAProxy(t *testing.T) {
	for trusted, want := range map[bool]int{true: 101, false: 429} {
		n := newTestNode(t, func(s *nodeSetup) {
			if s.edge.Live.PerAddress = 1; trusted {
				trustLoopback(&s.edge.Steer)
			}
		})
		dialLive(t, n.api, "X-Forwarded-For: 192.0.2.1")
		_, same := tryLive(t, n.api, "X-Forwarded-For: 192.0.2.1")
		_, other := tryLive(t, n.api, "X-Forwarded-For: 192.0.2.2")
		if same.StatusCode != 429 || other.StatusCode != want {
			t.Errorf("trusted %v: the same visitor gets %s, another one %s", trusted, same.Status, other.Status)
		}
	}
}
