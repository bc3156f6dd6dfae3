package node

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/crypto/acme"
	"golang.org/x/crypto/acme/autocert"

	"github.com/shortline/shortline/internal/pki"
)

// PublicTLS says how clients reach this node over TLS: with a certificate from files, or by ACME for Domains.
type PublicTLS struct {
	Cert, Key              string
	Domains                []string
	Email                  string
	Directory, DirectoryCA string
	HTTP                   string            // address of the port without TLS
	manager                *autocert.Manager // set by load; nil if certificates come from files
}

func (s *PublicTLS) on() bool { return s.Cert != "" || len(s.Domains) > 0 }

func (s *PublicTLS) validate(f *faults) {
	f.when((s.Cert == "") != (s.Key == ""), "--tls-cert and --tls-key go together")
	f.when(s.Cert != "" && len(s.Domains) > 0,
		"--tls-cert and --acme-domain are two ways to a certificate; give one of them")
	for _, d := range s.Domains {
		f.when(!strings.Contains(strings.Trim(d, "."), ".") || strings.ContainsAny(d, "/:* "),
			"--acme-domain %q is not a name such as api.example.org", d)
	}
	f.when(s.HTTP != "" && !s.on(), "--http-listen leads to TLS, of which there is none: "+
		"give --tls-cert and --tls-key, or --acme-domain")
	u, err := url.Parse(s.Directory)
	f.when(len(s.Domains) > 0 && (err != nil || u.Scheme != "https"),
		"--acme-directory %q is not an https:// URL", s.Directory)
}

// base returns this node's URL for addr. With ACME it uses a domain, because those certificates cover only names.
func (s *PublicTLS) base(addr string) string {
	if !s.on() {
		return "http://" + addr
	}
	if _, port, err := net.SplitHostPort(addr); err == nil && len(s.Domains) > 0 {
		if port == "443" {
			return "https://" + s.Domains[0]
		}
		addr = net.JoinHostPort(s.Domains[0], port)
	}
	return "https://" + addr
}

// load returns the TLS configuration of the public port, or nil if TLS is off.
func (s *PublicTLS) load(data string, log *slog.Logger, r prometheus.Registerer) (*tls.Config, error) {
	cfg := &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: []string{"h2", "http/1.1"}}
	switch {
	case s.Cert != "":
		pair, err := pki.LoadServerPair(s.Cert, s.Key, log)
		if err != nil {
			return nil, fmt.Errorf("--tls-cert: %w", err)
		}
		cfg.GetCertificate = pair.GetCertificate
		r.MustRegister(expiry("public", pair.Expires))
		warnExpiry(log, s.Cert, pair.Expires())
		return cfg, nil
	case len(s.Domains) > 0:
		manager, err := s.newManager(filepath.Join(data, "acme"))
		if err != nil {
			return nil, err
		}
		s.manager = manager
		cfg.NextProtos = append(cfg.NextProtos, acme.ALPNProto)
		var said atomic.Int64 // when an error was last logged, in Unix seconds
		cfg.GetCertificate = func(h *tls.ClientHelloInfo) (*tls.Certificate, error) {
			cert, err := manager.GetCertificate(h)
			if err != nil && isOurs(h.ServerName, s.Domains) { // errors for other names would flood the log
				// The manager retries after a minute. Log once in that time, not once per client.
				if last, now := said.Load(), time.Now().Unix(); now-last >= 60 && said.CompareAndSwap(last, now) {
					log.Error("no certificate by ACME", "name", h.ServerName, "err", err)
				}
			}
			return cert, err
		}
		return cfg, nil
	}
	return nil, nil
}

func isOurs(name string, domains []string) bool {
	for _, d := range domains {
		if strings.EqualFold(strings.TrimSuffix(name, "."), d) {
			return true
		}
	}
	return false
}

// newManager returns a manager that obtains and renews certificates on demand, and keeps them in dir.
func (s *PublicTLS) newManager(dir string) (*autocert.Manager, error) {
	web := &http.Client{Timeout: 30 * time.Second}
	if s.DirectoryCA != "" {
		roots, err := readRoots("acme-ca", s.DirectoryCA)
		if err != nil {
			return nil, err
		}
		trust := &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}
		web.Transport = &http.Transport{TLSClientConfig: trust, Proxy: http.ProxyFromEnvironment}
	}
	return &autocert.Manager{Prompt: autocert.AcceptTOS, Cache: autocert.DirCache(dir), Email: s.Email,
		HostPolicy: s.isAllowed,
		Client:     &acme.Client{DirectoryURL: s.Directory, UserAgent: "shortline", HTTPClient: web}}, nil
}

// isAllowed refuses names that need no certificate. host may include a port, because a private authority may send its
// challenge to a port other than 80.
func (s *PublicTLS) isAllowed(_ context.Context, host string) error {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	if !isOurs(host, s.Domains) {
		return fmt.Errorf("%q is none of --acme-domain", host)
	}
	return nil
}
