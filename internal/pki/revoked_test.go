package pki

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"log/slog"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/shortline/shortline/internal/durable"
)

// listed gives a node's files the authority's list.
func listed(t *testing.T, a *Authority, f Files) Files {
	t.Helper()
	f.CRL = f.CA + ".crl"
	publish(t, a, f)
	return f
}

func publish(t *testing.T, a *Authority, f Files) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(a.dir, RevokedFile))
	if err = errors.Join(err, durable.WriteFile(f.CRL, text)); err != nil {
		t.Fatal(err)
	}
}

func revoke(t *testing.T, a *Authority, certs ...string) {
	t.Helper()
	var serials []*big.Int
	for _, path := range certs {
		n, err := a.Serial(path)
		if err != nil {
			t.Fatal(err)
		}
		serials = append(serials, n)
	}
	if err := a.Revoke(serials, time.Hour, time.Now()); err != nil {
		t.Fatal(err)
	}
}

// Both ends refuse a revoked certificate, and still accept the others.
func TestRevokedAreRefused(t *testing.T) {
	ours := authority(t, "shop")
	revoke(t, ours)
	us, eu, ap := listed(t, ours, files(t, ours, "us", "n1", time.Now())), files(t, ours, "eu", "n2", time.Now()),
		files(t, ours, "ap", "n3", time.Now())
	a, b, c := identity(t, us, "shop"), identity(t, eu, "shop"), identity(t, ap, "shop")
	if x, y := meet(b.Client(""), a.Server("h2")); x != nil || y != nil {
		t.Fatal(x, y)
	}
	revoke(t, ours, eu.Cert)
	publish(t, ours, us)
	if x, y := meet(b.Client(""), a.now().Server("h2")); x == nil || !errors.Is(y, ErrRevoked) {
		t.Errorf("as a client: %v, %v", x, y)
	}
	if x, y := meet(a.Client(""), b.Server("h2")); !errors.Is(x, ErrRevoked) || y == nil {
		t.Errorf("as a server: %v, %v", x, y)
	}
	if x, y := meet(c.Client(""), a.Server("h2")); x != nil || y != nil {
		t.Errorf("another: %v, %v", x, y)
	}
	revoke(t, ours, ap.Cert) // the first stays on the list
	publish(t, ours, us)
	for _, id := range []*Identity{b, c} {
		if _, y := meet(id.Client(""), a.now().Server("h2")); !errors.Is(y, ErrRevoked) {
			t.Error(y)
		}
	}
	if _, err := Load(listed(t, ours, ap), "shop", "", quiet); !errors.Is(err, ErrRevoked) {
		t.Errorf("a node's own: %v", err)
	}
}

// An open connection closes with the next byte in either direction, whichever end has the list.
func TestRevokedConnectionsEnd(t *testing.T) {
	for _, end := range []string{"server", "client"} {
		for _, does := range []string{"reads", "writes"} {
			t.Run("the "+end+" "+does, func(t *testing.T) { connectionEnds(t, end == "server", does == "reads") })
		}
	}
}

func connectionEnds(t *testing.T, server, reads bool) {
	ours := authority(t, "shop")
	revoke(t, ours)
	us, eu := listed(t, ours, files(t, ours, "us", "n1", time.Now())), files(t, ours, "eu", "n2", time.Now())
	knows, other := identity(t, us, "shop"), identity(t, eu, "shop")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	dialed, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	accepted, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	end := time.Now().Add(10 * time.Second)
	if err := errors.Join(dialed.SetDeadline(end), accepted.SetDeadline(end)); err != nil {
		t.Fatal(err)
	}
	var near, far *tls.Conn // near has the list
	if server {
		near, far = knows.ServerConn(accepted, "h2"), other.ClientConn(dialed, "", "h2")
	} else {
		near, far = knows.ClientConn(dialed, "", "h2"), other.ServerConn(accepted, "h2")
	}
	defer func() { _, _ = near.Close(), far.Close() }()
	done := make(chan error, 1)
	go func() { done <- far.Handshake() }()
	if err := errors.Join(near.Handshake(), <-done); err != nil {
		t.Fatal(err)
	}
	say := func(from, to *tls.Conn) error {
		_, wrote := from.Write([]byte{1})
		if wrote != nil {
			return wrote
		}
		_, err := to.Read(make([]byte, 1))
		return err
	}
	if err := errors.Join(say(near, far), say(far, near)); err != nil {
		t.Fatal(err)
	}
	revoke(t, ours, eu.Cert)
	publish(t, ours, us)
	knows.now()
	if reads {
		err = say(far, near)
	} else {
		err = say(near, far)
	}
	if !errors.Is(err, ErrRevoked) {
		t.Errorf("after it was revoked: %v", err)
	}
	if _, err := far.Read(make([]byte, 1)); err == nil {
		t.Error("the connection is open")
	}
}

// An unusable list is logged, and the previous one stays in force. At startup it is an error, unless it is only older
// or expired.
func TestListsThatMustNotBeUsed(t *testing.T) {
	ours, others := authority(t, "shop"), authority(t, "shop")
	revoke(t, others)
	us, eu := files(t, ours, "us", "n1", time.Now()), files(t, ours, "eu", "n2", time.Now())
	revoke(t, ours)
	older, err := os.ReadFile(filepath.Join(ours.dir, RevokedFile))
	if err != nil {
		t.Fatal(err)
	}
	revoke(t, ours, eu.Cert)
	us = listed(t, ours, us)
	current, err := os.ReadFile(us.CRL)
	if err != nil {
		t.Fatal(err)
	}
	var log bytes.Buffer
	a, err := Load(us, "shop", "", slog.New(slog.NewTextHandler(&log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	b := identity(t, eu, "shop")
	foreign, err := os.ReadFile(filepath.Join(others.dir, RevokedFile))
	if err != nil {
		t.Fatal(err)
	}
	signed := func(change func(*x509.RevocationList)) []byte {
		l := &x509.RevocationList{Number: big.NewInt(99), ThisUpdate: time.Now(), NextUpdate: time.Now().Add(time.Hour)}
		change(l)
		der, err := x509.CreateRevocationList(rand.Reader, l, ours.trusted[0], ours.key)
		if err != nil {
			t.Fatal(err)
		}
		return pem.EncodeToMemory(&pem.Block{Type: crlBlock, Bytes: der})
	}
	forged := signed(func(*x509.RevocationList) {})
	forged[len(forged)/2] ^= 1
	for name, test := range map[string]struct {
		text []byte
		says string
	}{
		"nothing":              {nil, "no list"},
		"half a file":          {older[:len(older)/2], "no list"},
		"another authority's":  {foreign, "not signed by"},
		"one beside another's": {append(bytes.Clone(current), foreign...), "not signed by"},
		"an older one":         {older, "is in force"},
		"a forged one":         {forged, us.CRL},
		"one that has ended": {signed(func(l *x509.RevocationList) {
			l.ThisUpdate, l.NextUpdate = time.Now().Add(-2*time.Hour), time.Now().Add(-time.Hour)
		}), "ended"},
		"one of some of them": {signed(func(l *x509.RevocationList) {
			l.ExtraExtensions = []pkix.Extension{
				{Id: asn1.ObjectIdentifier{2, 5, 29, 28}, Critical: true, Value: []byte{0x30, 0}},
			}
		}), "critical extension 2.5.29.28"},
		"a certificate, and no list": {ours.Trusted(), "no list"},
	} {
		log.Reset()
		if err := durable.WriteFile(us.CRL, test.text); err != nil {
			t.Fatal(err)
		}
		if _, y := meet(b.Client(""), a.now().Server("h2")); !errors.Is(y, ErrRevoked) {
			t.Errorf("%s: %v", name, y)
		}
		if !strings.Contains(log.String(), test.says) || !strings.Contains(log.String(), "stay in force") {
			t.Errorf("%s is told as %q, want %q", name, log.String(), test.says)
		}
		_, err := Load(Files{CA: us.CA, Cert: us.Cert, Key: us.Key, CRL: us.CRL}, "shop", "", quiet)
		if usable := name == "an older one" || name == "one that has ended"; (err == nil) != usable {
			t.Errorf("at a start, %s: %v", name, err)
		}
	}
	revoke(t, ours)
	publish(t, ours, us)
	if x, y := meet(b.Client(""), a.now().Server("h2")); x == nil || !errors.Is(y, ErrRevoked) ||
		a.ListExpires().Before(time.Now()) {
		t.Errorf("the next list: %v, %v, %v", x, y, a.ListExpires())
	}
}

// A certificate stays revoked across a rotation, until its authority is retired.
func TestRevokedOverARotation(t *testing.T) {
	ours := authority(t, "shop")
	eu := files(t, ours, "eu", "n2", time.Now())
	b := identity(t, eu, "shop")
	revoke(t, ours, eu.Cert)
	if err := ours.Rotate(time.Now()); err != nil {
		t.Fatal(err)
	}
	if _, err := ours.Serial(eu.Cert); err == nil || !strings.Contains(err.Error(), "once the rotation is finished") {
		t.Errorf("a certificate of the authority before: %v", err)
	}
	us, ap := files(t, ours, "us", "n1", time.Now()), files(t, ours, "ap", "n3", time.Now())
	c := identity(t, ap, "shop")
	revoke(t, ours, ap.Cert)
	a := identity(t, listed(t, ours, us), "shop")
	for _, id := range []*Identity{b, c} {
		if _, y := meet(id.Client(""), a.Server("h2")); !errors.Is(y, ErrRevoked) {
			t.Error(y)
		}
	}
	if err := ours.Finish(time.Now()); err != nil {
		t.Fatal(err)
	}
	lists, err := ours.revocations()
	if err != nil || len(lists) != 1 || len(lists[0].RevokedCertificateEntries) != 1 {
		t.Errorf("after the rotation: %v, %v", lists, err)
	}
}

// When a rotation ends, a node may have received any subset of the authority's files. It must still start, and accept
// the next list.
func TestListsOverRotations(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "ca")
	ours, err := Init(dir, "shop", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	reopen := func() {
		if ours, err = Open(dir); err != nil {
			t.Fatal(err)
		}
	}
	us, ap := files(t, ours, "us", "n1", time.Now()), files(t, ours, "ap", "n3", time.Now())
	revoke(t, ours, ap.Cert)
	us = listed(t, ours, us)
	running := identity(t, us, "shop")
	for range 2 { // the node still has the first authority's list when the second authority is retired
		if err := ours.Rotate(time.Now()); err != nil {
			t.Fatal(err)
		}
		reopen()
		reissue(t, ours, us, "us", "n1", time.Now())
		identity(t, us, "shop")
		if err := ours.Finish(time.Now()); err != nil {
			t.Fatal(err)
		}
		reopen()
		if err := durable.WriteFile(us.CA, ours.Trusted()); err != nil {
			t.Fatal(err)
		}
		identity(t, us, "shop")
		if lists, err := ours.revocations(); err != nil || len(lists) != 1 ||
			lists[0].CheckSignatureFrom(ours.trusted[0]) != nil {
			t.Fatalf("after a rotation the authority has %v, %v", lists, err)
		}
	}
	eu := files(t, ours, "eu", "n2", time.Now())
	b := identity(t, eu, "shop")
	if x, y := meet(b.Client(""), running.now().Server("h2")); x != nil || y != nil {
		t.Fatal(x, y)
	}
	revoke(t, ours, eu.Cert)
	publish(t, ours, us)
	for name, id := range map[string]*Identity{"it went on": running.now(), "it was started": identity(t, us, "shop")} {
		if _, y := meet(b.Client(""), id.Server("h2")); !errors.Is(y, ErrRevoked) {
			t.Errorf("%s: %v", name, y)
		}
	}
	if _, err := Load(Files{CA: us.CA, Cert: ap.Cert, Key: ap.Key}, "shop", "", quiet); err == nil {
		t.Error("what an authority issued that has ended is accepted")
	}
	// Older versions left an empty file after a rotation.
	if err := durable.WriteFile(filepath.Join(dir, RevokedFile), nil); err != nil {
		t.Fatal(err)
	}
	revoke(t, ours)
	publish(t, ours, us)
	identity(t, us, "shop")
}
