package edge

import (
	"net/http"
	"net/netip"
	"net/url"
	"time"

	"github.com/shortline/shortline/internal/peer"
)

// relaySigns signs the reads that this node relays, and verifies those of other nodes. A node without keys has the zero
// value, which signs nothing and accepts nothing.
type relaySigns struct {
	signer   *peer.Signer
	verifier *peer.Verifier
	now      func() time.Time
}

func newRelaySigns(keys peer.Keys, now func() time.Time) (s relaySigns, err error) {
	if len(keys) == 0 {
		return s, nil
	}
	s.now = now
	if s.signer, err = peer.NewSigner(keys); err != nil {
		return s, err
	}
	s.verifier, err = peer.NewVerifier(keys, now)
	return s, err
}

// sign adds the signature of a visitor's read to the headers of the relayed request.
func (s relaySigns) sign(read *http.Request, h http.Header) {
	if s.signer != nil {
		s.signer.Sign(signedPart(read, h), nil, 1, s.now())
	}
}

// valid tells whether a node has signed the read. It is true once for each signature.
func (s relaySigns) valid(r *http.Request) bool {
	if s.verifier == nil {
		return false
	}
	_, refusal := s.verifier.Verify(signedPart(r, r.Header))
	return refusal == nil
}

// signedPart returns a read without what proxies change: the host, the base path, and the path's escaping. Its method
// is not an HTTP method, so the signature is useless at a cluster port.
func signedPart(r *http.Request, h http.Header) *http.Request {
	return &http.Request{
		Method: "relayed " + r.Method, URL: &url.URL{Path: r.URL.Path, RawQuery: r.URL.RawQuery}, Header: h,
	}
}

// relayedByNode tells whether another node has passed the request on, and so has counted it against its limits.
func (s *Server) relayedByNode(r *http.Request, from netip.Addr) bool {
	return len(r.Header[headerRelayed]) > 0 && (s.steering.signs.valid(r) || s.otherVersionAt(from))
}

// otherVersionAt tells whether a node of another version advertises the address. The first release does not sign, so
// its reads are known by their address until the upgrade is over.
func (s *Server) otherVersionAt(addr netip.Addr) bool {
	v := s.steering.look()
	for i := range v.Places {
		for _, n := range v.Places[i].Nodes {
			if n.Version == s.cfg.Version {
				continue
			}
			if u, err := url.Parse(n.API); err == nil && u.Hostname() == addr.String() {
				return true
			}
		}
	}
	return false
}
