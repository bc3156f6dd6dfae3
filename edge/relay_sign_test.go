package edge_test

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/regions"
)

// A node over its address limit can still relay reads if it signs them. The reads pass a proxy that strips a path
// prefix.
func TestRelayIsKnownByItsSignature(t *testing.T) {
	const ours, next, from = "the key of this deployment", "the next key of this deployment", "192.0.2.1"
	for _, tt := range []struct {
		name    string
		keys    []string
		version string // of the node that advertises the address
		change  func(*http.Request)
		want    int
	}{
		{"signed", []string{ours}, "test", nil, 200},
		{"signed with the next key", []string{next}, "test", nil, 200},
		{"path escaped anew", []string{ours}, "test", func(r *http.Request) { r.URL.RawPath = "" }, 200},
		{"another read", []string{ours}, "test", func(r *http.Request) { r.URL.RawQuery = "" }, 503},
		{"another deployment", []string{"the key of somebody else"}, "test", nil, 503},
		{"not signed", nil, "test", nil, 503},
		{"not signed by an older release", nil, "older", nil, 200},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var p planet
			p.usual()
			able := newTestNode(t, func(s *nodeSetup) {
				s.edge.Region, s.view = "eu-west", p.view.Load
				s.edge.RateAddress, s.edge.RelayKeys = 0.1, []string{ours, next}
			})
			able.put(t, shortline.Store{ID: "a", Name: "A"})
			able.visit(from, "/v1/route") // uses up the address's limit, because the clock is frozen
			var again atomic.Int64
			front := httptest.NewServer(
				http.StripPrefix("/queues", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if r.RemoteAddr = from + ":1"; tt.change != nil {
						tt.change(r)
					}
					able.server.Handler().ServeHTTP(w, r)
					replay := httptest.NewRecorder()
					able.server.Handler().ServeHTTP(replay, r)
					again.Store(int64(replay.Code))
				})))
			lame := newTestNode(t, inUSEast(&p), func(s *nodeSetup) {
				s.edge.RelayKeys, s.faults = tt.keys, func(f *faultyStore) { f.snapshot.set(broken) }
			})
			p.set(nil, regionNode("us-east", virginia, "http://"+from, func(n *regions.Node) {
				n.Version = tt.version
			}),
				regionNode("eu-west", dublin, front.URL+"/queues"))
			got := lame.visit("127.0.0.1", "/v1/stores/%61?consistency=eventual")
			front.Close()
			if got.Code != tt.want {
				t.Errorf("%d %s, want %d", got.Code, got.Body, tt.want)
			}
			if tt.keys != nil && again.Load() != 429 {
				t.Errorf("the same signature once more gets %d", again.Load())
			}
		})
	}
}
