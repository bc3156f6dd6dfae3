package pki

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/shortline/shortline/internal/durable"
)

// RevokedFile is where an authority keeps its list of revoked certificates; nodes get a copy.
const RevokedFile = "crl.pem"

const crlBlock = "X509 CRL"

// ErrRevoked says that the authority has revoked a certificate.
var ErrRevoked = errors.New("the certificate is revoked")

// revocations holds certificate revocation lists, at most one per authority.
type revocations []*x509.RevocationList

// readRevocations reads lists that the authorities have signed. before holds the lists in force, if any. Lists that
// replace them must not be older or expired.
func readRevocations(
	path string, authorities []*x509.Certificate, before revocations, now time.Time,
) (revocations, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("read the revoked certificates: %w", err)
	}
	all, err := parseRevocations(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	for _, l := range all {
		if err := suits(l, authorities, before, now); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	return all, nil
}

func parseRevocations(text []byte) (all revocations, err error) {
	for {
		var block *pem.Block
		if block, text = pem.Decode(text); block == nil {
			break
		}
		if block.Type != crlBlock {
			continue
		}
		l, err := x509.ParseRevocationList(block.Bytes)
		if err != nil {
			return nil, err
		}
		all = append(all, l)
	}
	if len(all) == 0 {
		return nil, errors.New("there is no list of revoked certificates in PEM form; shortline ca revoke makes one")
	}
	return all, nil
}

// suits returns an error if a list must not be used.
func suits(l *x509.RevocationList, authorities []*x509.Certificate, before revocations, now time.Time) error {
	if !slices.ContainsFunc(authorities, func(ca *x509.Certificate) bool { return l.CheckSignatureFrom(ca) == nil }) {
		return fmt.Errorf("the list of %s is not signed by an authority that is trusted here; copy ca.pem and then "+
			"crl.pem from the authority's folder", l.Issuer)
	}
	extensions := slices.Clone(l.Extensions)
	for _, e := range l.RevokedCertificateEntries {
		extensions = append(extensions, e.Extensions...)
	}
	for _, e := range extensions { // a critical extension may mark a partial list, or one for another authority
		if e.Critical {
			return fmt.Errorf("the list of %s has the critical extension %s, which is not known here", l.Issuer, e.Id)
		}
	}
	if before != nil && !l.NextUpdate.IsZero() && now.After(l.NextUpdate) {
		return fmt.Errorf("the list of %s ended %s", l.Issuer, l.NextUpdate)
	}
	for _, old := range before {
		switch {
		case !sameAuthority(l.RawIssuer, l.AuthorityKeyId, old.RawIssuer, old.AuthorityKeyId):
		case l.Number != nil && old.Number != nil && l.Number.Cmp(old.Number) < 0:
			return fmt.Errorf("the list of %s has the number %s, and number %s is in force",
				l.Issuer, l.Number, old.Number)
		case l.ThisUpdate.Before(old.ThisUpdate):
			return fmt.Errorf("the list of %s is of %s, and one of %s is in force",
				l.Issuer, l.ThisUpdate, old.ThisUpdate)
		}
	}
	return nil
}

// sameAuthority compares names and, where both have one, keys.
func sameAuthority(name, key, otherName, otherKey []byte) bool {
	return bytes.Equal(name, otherName) && (len(key) == 0 || len(otherKey) == 0 || bytes.Equal(key, otherKey))
}

// refuse returns ErrRevoked if any certificate of the chain is on a list.
func (r revocations) refuse(chain []*x509.Certificate) error {
	for _, c := range chain {
		for _, l := range r {
			if !sameAuthority(l.RawIssuer, l.AuthorityKeyId, c.RawIssuer, c.AuthorityKeyId) {
				continue
			}
			for i := range l.RevokedCertificateEntries {
				if e := &l.RevokedCertificateEntries[i]; e.SerialNumber.Cmp(c.SerialNumber) == 0 {
					return fmt.Errorf("%w: number %x of %s, on %s",
						ErrRevoked, c.SerialNumber, c.Subject, e.RevocationTime.UTC().Format(time.DateOnly))
				}
			}
		}
	}
	return nil
}

// expires returns the earliest time at which a list should be replaced, or zero for never. Expired lists stay in force.
func (r revocations) expires() (first time.Time) {
	for _, l := range r {
		if !l.NextUpdate.IsZero() && (first.IsZero() || l.NextUpdate.Before(first)) {
			first = l.NextUpdate
		}
	}
	return first
}

// ServerConn wraps conn as the server end of TLS (see Server). If the peer's certificate is revoked, the connection
// closes with the next byte in either direction.
func (i *Identity) ServerConn(conn net.Conn, protocols ...string) *tls.Conn {
	g, cfg := i.guard(conn, i.Server(protocols...))
	return tls.Server(g, cfg)
}

// ClientConn is like ServerConn, for the end that dialed (see Client).
func (i *Identity) ClientConn(conn net.Conn, region string, protocols ...string) *tls.Conn {
	g, cfg := i.guard(conn, i.Client(region, protocols...))
	return tls.Client(g, cfg)
}

func (i *Identity) guard(conn net.Conn, cfg *tls.Config) (*guarded, *tls.Config) {
	g, verify := &guarded{Conn: conn, id: i}, cfg.VerifyConnection
	cfg.VerifyConnection = func(s tls.ConnectionState) error {
		seen := i.revoked()
		if err := verify(s); err != nil {
			return err
		}
		g.seen.Store(&judged{s.PeerCertificates, seen})
		return nil
	}
	return g, cfg
}

// revoked returns the current lists, or nil if there are none.
func (i *Identity) revoked() *revocations {
	if i.lists == nil {
		return nil
	}
	return i.lists.get()
}

// guarded is the connection underneath TLS. It checks for revocation on every read and write.
type guarded struct {
	net.Conn
	id   *Identity
	seen atomic.Pointer[judged] // nil during the handshake
}

// judged is the peer's chain, with the lists that it last passed.
type judged struct {
	chain []*x509.Certificate
	lists *revocations
}

func (g *guarded) Read(b []byte) (int, error) {
	n, err := g.Conn.Read(b)
	if refused := g.check(); refused != nil {
		return 0, refused
	}
	return n, err
}

func (g *guarded) Write(b []byte) (int, error) {
	if err := g.check(); err != nil {
		return 0, err
	}
	return g.Conn.Write(b)
}

// check ends the connection once the other end's certificate is on a list.
func (g *guarded) check() error {
	seen, now := g.seen.Load(), g.id.revoked()
	if seen == nil || now == seen.lists {
		return nil
	}
	if err := now.refuse(seen.chain); err != nil {
		g.id.log.Warn("a connection ends", "remote", g.RemoteAddr(), "err", err)
		_ = g.Close()
		return err
	}
	g.seen.Store(&judged{seen.chain, now})
	return nil
}

// Revoke revokes this authority's certificates by serial number, and rewrites the list. Without serials it only renews
// the list. The list should be renewed again before life has passed.
func (a *Authority) Revoke(serials []*big.Int, life time.Duration, now time.Time) error {
	all, err := a.revocations()
	if err != nil {
		return err
	}
	number, entries := big.NewInt(1), []x509.RevocationListEntry(nil)
	others := revocations(nil)
	for _, l := range all {
		switch {
		case l.CheckSignatureFrom(a.trusted[0]) == nil:
			number.Add(l.Number, number)
			entries = l.RevokedCertificateEntries
		case len(a.trusted) > 1 && l.CheckSignatureFrom(a.trusted[1]) == nil:
			others = append(others, l)
		} // drop the lists of retired authorities
	}
	for _, s := range serials {
		if !slices.ContainsFunc(entries, func(e x509.RevocationListEntry) bool { return e.SerialNumber.Cmp(s) == 0 }) {
			entries = append(entries, x509.RevocationListEntry{SerialNumber: s, RevocationTime: now})
		}
	}
	der, err := x509.CreateRevocationList(rand.Reader, &x509.RevocationList{
		Number: number, ThisUpdate: now, NextUpdate: now.Add(life), RevokedCertificateEntries: entries,
	}, a.trusted[0], a.key)
	if err != nil {
		return fmt.Errorf("sign the list of revoked certificates: %w", err)
	}
	l, err := x509.ParseRevocationList(der)
	if err != nil {
		return err
	}
	return a.keepRevocations(append(revocations{l}, others...))
}

// Serial reads the number of a certificate in a file, which this authority must have issued.
func (a *Authority) Serial(path string) (*big.Int, error) {
	certs, err := readCertificates(path)
	if err != nil {
		return nil, err
	}
	switch c := certs[0]; {
	case c.CheckSignatureFrom(a.trusted[0]) == nil:
		return c.SerialNumber, nil
	case len(a.trusted) > 1 && c.CheckSignatureFrom(a.trusted[1]) == nil:
		return nil, fmt.Errorf(
			"%s was issued by the authority before this one: it is refused once the rotation is finished", path)
	}
	return nil, fmt.Errorf("%s was not issued by this authority", path)
}

// Lists tells whether this authority has ever written a list of revoked certificates, so that nodes may have one.
func (a *Authority) Lists() bool {
	_, err := os.Stat(filepath.Join(a.dir, RevokedFile))
	return !errors.Is(err, fs.ErrNotExist)
}

// revocations are the lists in the authority's folder.
func (a *Authority) revocations() (revocations, error) {
	text, err := os.ReadFile(filepath.Join(a.dir, RevokedFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if len(text) == 0 { // older versions left an empty file after a rotation
		return nil, nil
	}
	all, err := parseRevocations(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", filepath.Join(a.dir, RevokedFile), err)
	}
	return all, nil
}

func (a *Authority) keepRevocations(all revocations) error {
	var text []byte
	for _, l := range all {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: crlBlock, Bytes: l.Raw})...)
	}
	return durable.WriteFile(filepath.Join(a.dir, RevokedFile), text)
}
