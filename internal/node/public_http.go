package node

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"golang.org/x/net/netutil"
	"golang.org/x/sync/errgroup"
)

// plainConnections limits the connections to --http-listen. Each lasts a few seconds, and further ones wait.
const plainConnections = 1000

// plain returns the handler for --http-listen. It answers ACME challenges, and redirects reads to base, the API's HTTPS
// URL. It refuses everything else, so that a client notices that it sends keys and writes unencrypted.
func (s *PublicTLS) plain(base string) http.Handler {
	toTLS := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusForbidden)
			_, _ = io.WriteString(w, `{"type":"about:blank","title":"Forbidden","status":403,"detail":"this port `+
				`speaks HTTP without TLS; use https://, and change the API key that was sent here"}`+"\n")
			return
		}
		w.Header().Set("Connection", "close")
		http.Redirect(w, r, s.secureURL(base, r), http.StatusPermanentRedirect)
	})
	if s.manager != nil {
		return s.manager.HTTPHandler(toTLS)
	}
	return toTLS
}

// secureURL returns the redirect target, on the port of base. It keeps the request's host name if this node may have a
// certificate for it.
func (s *PublicTLS) secureURL(base string, r *http.Request) string {
	to, err := url.Parse(base)
	if err != nil {
		return base
	}
	host := r.Host
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	host = strings.Trim(host, "[]")
	if host != "" && (len(s.Domains) == 0 || isOurs(host, s.Domains)) {
		if strings.Contains(host, ":") {
			host = "[" + host + "]"
		}
		if port := to.Port(); port != "" && port != "443" {
			host += ":" + port
		}
		to.Host = host
	}
	return "https://" + to.Host + r.URL.RequestURI()
}

// servePlain serves --http-listen until ctx ends, and closes the listener.
func (s *PublicTLS) servePlain(ctx context.Context, l net.Listener, base string, log *slog.Logger) error {
	log.Info("http:// is led to TLS", "at", l.Addr().String(), "to", base)
	group, alive := errgroup.WithContext(ctx)
	const limit = 5 * time.Second
	ServeUntil(alive, group, &http.Server{Handler: s.plain(base), ReadHeaderTimeout: limit, ReadTimeout: limit,
		WriteTimeout: limit, IdleTimeout: limit, MaxHeaderBytes: 16 << 10,
		ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelDebug)}, netutil.LimitListener(l, plainConnections))
	return group.Wait()
}
