package edge

import (
	"cmp"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// Headers by which a proxy tells the URL that the visitor asked for.
const (
	headerProto  = "X-Forwarded-Proto"
	headerHost   = "X-Forwarded-Host"
	headerPrefix = "X-Forwarded-Prefix"
)

// ownURL is the base URL by which the visitor reached this node, with its path and without a slash at the end:
// "https://example.org/queues". It is empty where nothing tells it. An outsider never gets a loopback address.
//
// A visitor who names the advertised host gets the advertised URL. For others it is made of the Host header and of
// what a trusted proxy says. Call varyByURL for an answer that holds it and may be cached.
func (s *Server) ownURL(r *http.Request) string {
	scheme, host, prefix := "http", r.Host, ""
	if r.TLS != nil {
		scheme = "https"
	}
	if _, trusted := s.steering.client(r); trusted {
		if said := forwarded(r, headerProto); said == "https" || said == "wss" {
			scheme = "https"
		}
		host = cmp.Or(forwarded(r, headerHost), host)
		if said := strings.TrimSuffix(forwarded(r, headerPrefix), "/"); len(said) <= 255 &&
			plainPath.MatchString(said) {
			prefix = said
		}
	}
	cfg, outside := &s.steering.cfg, outsider(r)
	advertised, err := url.Parse(cfg.URL)
	named := err == nil && !cfg.URLGuessed && strings.EqualFold(advertised.Host, host)
	if named || !plainHost(host) || outside && isLoopbackHost(host) {
		return shownURL(cfg.URL, outside)
	}
	return scheme + "://" + host + prefix
}

// ownPath is the path of ownURL: "/queues", or "" at the root.
func (s *Server) ownPath(r *http.Request) string {
	u, err := url.Parse(s.ownURL(r))
	if err != nil {
		return ""
	}
	return u.EscapedPath()
}

// varyByURL keeps a cache from giving one visitor the ownURL of another.
func varyByURL(h http.Header) { h.Add("Vary", headerProto+", "+headerHost+", "+headerPrefix) }

// plainPath matches paths that cannot lead to another host or folder, and need no escaping in a page or a command.
var plainPath = regexp.MustCompile(`^(/([\w~-]|%[89A-Fa-f][[:xdigit:]])([\w.~-]|%[[:xdigit:]]{2})*)*$`)

// forwarded is the first value of a header. In a chain of proxies that is what the outermost one saw.
func forwarded(r *http.Request, name string) string {
	first, _, _ := strings.Cut(r.Header.Get(name), ",")
	return strings.TrimSpace(first)
}

var proxyHeaders = []string{"X-Forwarded-For", "X-Real-Ip", "Forwarded", headerProto, headerHost, headerPrefix}

// proxied tells whether a request shows signs of a proxy, trusted or not. An nginx with no settings adds no header,
// but speaks HTTP/1.0.
func proxied(r *http.Request) bool {
	return !r.ProtoAtLeast(1, 1) ||
		slices.ContainsFunc(proxyHeaders, func(h string) bool { return len(r.Header[h]) > 0 })
}

// outsider reports whether a loopback address would lead the visitor to the wrong machine. It uses the requested host,
// because a local visitor at a container's published port connects from another address. It trusts anybody's headers,
// so it must not be used for access control.
func outsider(r *http.Request) bool {
	if !isLoopbackHost(r.Host) || !isLoopbackHost(cmp.Or(forwarded(r, headerHost), r.Host)) {
		return true
	}
	if from := cmp.Or(forwarded(r, "X-Forwarded-For"), forwarded(r, "X-Real-Ip")); from != "" {
		return !isLoopbackHost(from)
	}
	return proxied(r) && forwarded(r, headerHost) == ""
}

// shownURL returns a node's base URL for a visitor, or "" if it is on loopback and the visitor is outside.
func shownURL(base string, outside bool) string {
	if outside && loopbackURL(base) {
		return ""
	}
	return base
}

func loopbackURL(base string) bool {
	_, rest, _ := strings.Cut(base, "://")
	host, _, _ := strings.Cut(rest, "/")
	return isLoopbackHost(host)
}
