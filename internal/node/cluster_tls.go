package node

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/shortline/shortline/internal/pki"
)

// Identity configures the certificate that proves a process belongs to its deployment, in addition to the cluster key.
type Identity struct {
	pki.Files
	Insecure bool // allows unsecured listeners for other nodes
}

// On reports whether a certificate is configured.
func (s *Identity) On() bool { return s.CA != "" || s.Cert != "" || s.Key != "" }

// Validate reports a fault of the settings.
func (s *Identity) Validate() error {
	switch {
	case s.On() && (s.CA == "" || s.Cert == "" || s.Key == ""):
		return errors.New("--cluster-tls-ca, --cluster-tls-cert and --cluster-tls-key go together; " +
			"make the files with: shortline ca")
	case s.CRL != "" && !s.On():
		return errors.New("--cluster-tls-crl needs --cluster-tls-ca, --cluster-tls-cert and --cluster-tls-key")
	}
	return nil
}

// RefusePlain returns an error if a listener with private traffic between nodes lacks TLS. Loopback addresses and
// --insecure are exempt.
func (s *Identity) RefusePlain(flag, addr string) error {
	return s.refuseOpen(flag, addr, s.On(), "what it says is not encrypted: "+
		"give --cluster-tls-ca, --cluster-tls-cert and --cluster-tls-key, made with \"shortline ca\"")
}

// refuseOpen returns an error if a listener for other nodes is not secured. Loopback addresses and --insecure are
// exempt.
func (s *Identity) refuseOpen(flag, addr string, secured bool, remedy string) error {
	if addr == "" || secured || s.Insecure || onlyLoopback(addr) {
		return nil
	}
	return fmt.Errorf("--%s %s can be reached from other machines, and %s; "+
		"or say --insecure where everybody in the network may be trusted", flag, addr, remedy)
}

// onlyLoopback reports whether addr is certain to be reachable only from this machine. It accepts "localhost", but
// resolves no names.
func onlyLoopback(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return false
	}
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.Unmap().IsLoopback()
}

// Load reads the certificate. It returns nil if none is configured.
func (s *Identity) Load(deployment, region string, log *slog.Logger, r prometheus.Registerer) (*pki.Identity, error) {
	if !s.On() {
		return nil, nil
	}
	id, err := pki.Load(s.Files, deployment, region, log)
	if err != nil {
		return nil, fmt.Errorf("--cluster-tls-cert: %w", err)
	}
	if r != nil {
		r.MustRegister(expiry("cluster", id.Expires))
		if s.CRL != "" {
			r.MustRegister(expiry("revocations", id.ListExpires))
		}
	}
	if end := id.ListExpires(); !end.IsZero() {
		warnExpiry(log, s.CRL, end)
	}
	warnExpiry(log, s.Cert, id.Expires())
	return id, nil
}

// expiry returns a gauge of a certificate's expiry time.
func expiry(use string, expires func() time.Time) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "shortline_certificate_expiry_timestamp_seconds",
		Help:        "When the certificate in use, or the list of revoked ones, ends, by what it is for.",
		ConstLabels: prometheus.Labels{"use": use}}, func() float64 { return float64(expires().Unix()) })
}

func warnExpiry(log *slog.Logger, file string, end time.Time) {
	if left := time.Until(end); left < 30*24*time.Hour {
		days := int(left.Hours() / 24)
		log.Warn("a certificate or the list of revoked ones ends soon", "file", file, "end", end, "days", days)
	}
}
