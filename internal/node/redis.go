package node

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"os"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/internal/pki"
	"github.com/shortline/shortline/replication/rediscache"
)

// Redis configures the connection to the region's Redis, which is a single server or a cluster.
type Redis struct {
	Addrs          []string
	User, Password string
	TLS            bool
	CA, Cert, Key  string // files
}

func (s *Redis) validate(f *faults) {
	for _, addr := range s.Addrs {
		f.when(!isAddress(addr), "--redis %q is not an address such as 10.0.0.5:6379", addr)
	}
	f.when((s.Cert == "") != (s.Key == ""), "--redis-tls-cert and --redis-tls-key go together")
	f.when(!s.TLS && s.CA+s.Cert+s.Key != "", "--redis-tls-ca and --redis-tls-cert are of no use without --redis-tls")
}

// Connection is what the cache needs to reach Redis.
func (s *Redis) Connection(deployment string, log *slog.Logger) (rediscache.Config, error) {
	cfg := rediscache.Config{Addrs: s.Addrs, Username: s.User, Password: s.Password,
		Deployment: shortline.StoreID(deployment), Log: log}
	if !s.TLS {
		return cfg, nil
	}
	cfg.TLS = &tls.Config{MinVersion: tls.VersionTLS12}
	if s.CA != "" {
		roots, err := readRoots("redis-tls-ca", s.CA)
		if err != nil {
			return cfg, err
		}
		cfg.TLS.RootCAs = roots
	}
	if s.Cert != "" {
		pair, err := pki.LoadServerPair(s.Cert, s.Key, log)
		if err != nil {
			return cfg, fmt.Errorf("--redis-tls-cert: %w", err)
		}
		cfg.TLS.GetClientCertificate = pair.GetClientCertificate
	}
	return cfg, nil
}

// readRoots reads the certificates of authorities from the file that a flag names.
func readRoots(flag, path string) (*x509.CertPool, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("--%s: %w", flag, err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("--%s: %s has no certificate in PEM form", flag, path)
	}
	return roots, nil
}
