package pki

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"time"
)

// Files are where an Identity is read from, all PEM.
type Files struct {
	// CA has the certificates of the trusted authorities, and possibly of retired ones.
	CA string
	// Cert has the node's certificate and any intermediates. Key has its private key.
	Cert, Key string
	// CRL has lists of revoked certificates, signed by any of those authorities; "" for none.
	CRL string
}

// Identity holds a node's certificate and what the node requires of its peers. A nil Identity means no TLS.
type Identity struct {
	deployment string
	files      *reloaded[material]
	lists      *reloaded[revocations] // nil: none
	log        *slog.Logger
}

// material is the parsed content of the files.
type material struct {
	cert  tls.Certificate
	roots *x509.CertPool
	name  Name
}

// Load reads the files. They are reloaded whenever they change, and later handshakes use the new content. Load refuses
// a certificate that peers would refuse. Unless region is "", it also refuses a certificate for another region.
func Load(f Files, deployment, region string, log *slog.Logger) (*Identity, error) {
	i := &Identity{deployment: deployment, log: log}
	var err error
	if f.CRL != "" {
		var inForce revocations
		i.lists, err = newReloaded([]string{f.CRL, f.CA}, log, func() (revocations, error) {
			authorities, ended, err := readBundle(f.CA)
			if err != nil {
				return nil, fmt.Errorf("read the authorities: %w", err)
			}
			// A retired authority's certificates are refused anyway. Its list may stay until the next one is copied.
			lists, err := readRevocations(f.CRL, append(authorities, ended...), inForce, time.Now())
			if err == nil {
				inForce = lists
			}
			return lists, err
		})
		if err != nil {
			return nil, err
		}
	}
	i.files, err = newReloaded([]string{f.CA, f.Cert, f.Key}, log, func() (material, error) {
		var m material
		authorities, err := readCertificates(f.CA)
		if err != nil {
			return m, fmt.Errorf("read the authorities: %w", err)
		}
		m.roots = x509.NewCertPool()
		for _, c := range authorities {
			m.roots.AddCert(c)
		}
		if m.cert, err = tls.LoadX509KeyPair(f.Cert, f.Key); err != nil {
			return m, fmt.Errorf("read the certificate: %w", err)
		}
		chain := []*x509.Certificate{m.cert.Leaf}
		for _, der := range m.cert.Certificate[1:] {
			c, err := x509.ParseCertificate(der)
			if err != nil {
				return m, fmt.Errorf("read the certificate: %w", err)
			}
			chain = append(chain, c)
		}
		if m.name, err = i.judge(m.roots, chain, region); err != nil {
			return m, fmt.Errorf("%s: %w", f.Cert, err)
		}
		return m, nil
	})
	if err != nil {
		return nil, err
	}
	return i, nil
}

// Expires returns when the current certificate expires.
func (i *Identity) Expires() time.Time { return i.files.get().cert.Leaf.NotAfter }

// ListExpires returns when the revocation list should be replaced, or zero for never. An expired list stays in force.
func (i *Identity) ListExpires() time.Time {
	if lists := i.revoked(); lists != nil {
		return lists.expires()
	}
	return time.Time{}
}

// Name returns the name in the current certificate.
func (i *Identity) Name() Name { return i.files.get().name }

// Server returns the TLS configuration for listeners. Clients must present a certificate of the deployment. protocols
// are for ALPN.
func (i *Identity) Server(protocols ...string) *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS13, NextProtos: protocols, ClientAuth: tls.RequireAnyClientCert,
		SessionTicketsDisabled: true,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			return &i.files.get().cert, nil
		},
		VerifyConnection: i.verify("")}
}

// Client returns the TLS configuration for dialing nodes of the deployment. Unless region is "", the peer must be in
// that region. Its address is not checked, because nodes are often reached through proxies and NAT.
func (i *Identity) Client(region string, protocols ...string) *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS13, NextProtos: protocols, ServerName: "shortline",
		InsecureSkipVerify: true, // VerifyConnection checks the chain, and the name in the URI
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return &i.files.get().cert, nil
		},
		VerifyConnection: i.verify(region)}
}

func (i *Identity) verify(region string) func(tls.ConnectionState) error {
	return func(s tls.ConnectionState) error {
		_, err := i.judge(i.files.get().roots, s.PeerCertificates, region)
		return err
	}
}

// judge returns the name in a chain of certificates, or why it is not accepted.
func (i *Identity) judge(roots *x509.CertPool, chain []*x509.Certificate, region string) (Name, error) {
	if len(chain) == 0 {
		return Name{}, errors.New("no certificate was shown")
	}
	between := x509.NewCertPool()
	for _, c := range chain[1:] {
		between.AddCert(c)
	}
	if _, err := chain[0].Verify(x509.VerifyOptions{
		Roots: roots, Intermediates: between, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	}); err != nil {
		return Name{}, fmt.Errorf("%w; see shortline ca --help", err)
	}
	if lists := i.revoked(); lists != nil {
		if err := lists.refuse(chain); err != nil {
			return Name{}, err
		}
	}
	name, err := NameOf(chain[0])
	if err != nil {
		return name, err
	}
	want := Name{Deployment: i.deployment, Region: cmp.Or(region, name.Region), Node: name.Node}
	if name.URI().Host != want.URI().Host {
		return name, fmt.Errorf("the certificate is of the deployment %s, not of %s", name.Deployment, i.deployment)
	}
	if name.Region != want.Region {
		return name, fmt.Errorf("the certificate is of the region %s, not of %s", name.Region, region)
	}
	return name, nil
}

// ServerPair is a certificate and key that are reloaded when their files change. It serves as a public server's
// certificate, or as a client certificate.
type ServerPair struct{ files *reloaded[tls.Certificate] }

// LoadServerPair reads a certificate with its intermediates, and its key, both as PEM.
func LoadServerPair(cert, key string, log *slog.Logger) (*ServerPair, error) {
	files, err := newReloaded([]string{cert, key}, log, func() (tls.Certificate, error) {
		return tls.LoadX509KeyPair(cert, key)
	})
	if err != nil {
		return nil, err
	}
	return &ServerPair{files}, nil
}

// Expires returns when the current certificate expires.
func (p *ServerPair) Expires() time.Time { return p.files.get().Leaf.NotAfter }

// GetCertificate is for tls.Config.
func (p *ServerPair) GetCertificate(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	return p.files.get(), nil
}

// GetClientCertificate is for tls.Config.
func (p *ServerPair) GetClientCertificate(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
	return p.files.get(), nil
}
