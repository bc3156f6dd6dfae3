package main

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"log/slog"
	"math/big"
	"net"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/shortline/shortline/internal/durable"
	"github.com/shortline/shortline/internal/node"
	"github.com/shortline/shortline/internal/planet"
	"github.com/shortline/shortline/replication/rediscache"
)

// authorityFiles makes an authority and a loopback certificate for both client and server: name-ca.pem, name.pem,
// name.key.
func authorityFiles(t *testing.T, dir, name string) planet.RedisTLS {
	t.Helper()
	f := planet.RedisTLS{CA: filepath.Join(dir, name+"-ca.pem"), Cert: filepath.Join(dir, name+".pem"),
		Key: filepath.Join(dir, name+".key")}
	now := time.Now()
	root := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name},
		NotBefore: now.Add(-time.Hour), NotAfter: now.Add(time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
	rootKey, err1 := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	leaf := &x509.Certificate{SerialNumber: big.NewInt(2), Subject: pkix.Name{CommonName: name + " node"},
		NotBefore: root.NotBefore, NotAfter: root.NotAfter,
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}}
	leafKey, err2 := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	rootDER, err1 := x509.CreateCertificate(rand.Reader, root, root, rootKey.Public(), rootKey)
	leafDER, err2 := x509.CreateCertificate(rand.Reader, leaf, root, leafKey.Public(), rootKey)
	secret, err3 := x509.MarshalPKCS8PrivateKey(leafKey)
	if err := errors.Join(err1, err2, err3); err != nil {
		t.Fatal(err)
	}
	block := func(kind string, der []byte) []byte { return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}) }
	if err := errors.Join(durable.WriteFile(f.CA, block("CERTIFICATE", rootDER)),
		durable.WriteFile(f.Cert, block("CERTIFICATE", leafDER)),
		durable.WriteFile(f.Key, block("PRIVATE KEY", secret))); err != nil {
		t.Fatal(err)
	}
	return f
}

// A Redis with mutual TLS answers only clients that have the right certificate and trust the right authority.
// TestServeOnPostgres checks that a node uses it as a cache.
func TestRedisOverTLS(t *testing.T) {
	planet.Need(t)
	dir := t.TempDir()
	ours, strangers := authorityFiles(t, dir, "ours"), authorityFiles(t, dir, "strangers")
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	cluster, err := planet.StartRedis(ctx, planet.RedisConfig{Masters: 1, TLS: &ours})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := cluster.Stop(); err != nil {
			t.Error(err)
		}
	})
	first := cluster.TLSAddrs()
	good := node.Redis{Addrs: first, TLS: true, CA: ours.CA, Cert: ours.Cert, Key: ours.Key}
	for name, c := range map[string]struct {
		change func(*node.Redis)
		want   string // a substring of the error; "" for success
	}{
		"all as it should be": {func(*node.Redis) {}, ""},
		"without TLS":         {func(s *node.Redis) { *s = node.Redis{Addrs: first} }, "EOF"},
		"without a certificate": {func(s *node.Redis) { s.Cert, s.Key = "", "" },
			"certificate required|refuse this node's certificate"},
		"a stranger's": {func(s *node.Redis) { s.Cert, s.Key = strangers.Cert, strangers.Key },
			"unknown certificate authority|refuse this node's certificate"},
		"it trusts others": {func(s *node.Redis) { s.CA = strangers.CA },
			"certificate signed by unknown authority"},
		"it trusts the system's": {func(s *node.Redis) { s.CA = "" }, "certificate signed by unknown authority"},
		"a certificate elsewhere": {func(s *node.Redis) {
			s.Addrs = []string{strings.Replace(first[0], "127.0.0.1", "localhost", 1)}
		}, "not valid for any names"},
	} {
		t.Run(name, func(t *testing.T) {
			s := good
			c.change(&s)
			cfg, err := s.Connection("test", slog.New(slog.DiscardHandler))
			if err != nil {
				t.Fatal(err)
			}
			facts, err := rediscache.Inspect(ctx, cfg, s.Addrs[0])
			switch {
			case c.want == "" && (err != nil || facts.Fault != nil || facts.State != "ok"):
				t.Errorf("%+v, %v", facts, err)
			case c.want != "" && (err == nil || !regexp.MustCompile(c.want).MatchString(err.Error())):
				t.Errorf("%v, want %q", err, c.want)
			}
		})
	}
}

// doctor reports when the Redis certificate expires, and if its files are unusable.
func TestDoctorLooksAtRedisCertificate(t *testing.T) {
	f := authorityFiles(t, t.TempDir(), "ours")
	s := subject{name: "serve"}
	s.serve.Redis = node.Redis{TLS: true, Cert: f.Cert, Key: f.Key}
	var found findings
	s.certificates(&found, time.Now().AddDate(0, -1, 0))
	s.certificates(&found, time.Now().Add(2*time.Hour))
	s.serve.Redis.Key = f.CA
	s.certificates(&found, time.Now())
	for i, want := range []finding{
		{Verdict: fine, Detail: "CN=ours node, until"}, {Verdict: fail, Detail: "CN=ours node, until"},
		{Verdict: fail, Fix: "correct --redis-tls-cert and --redis-tls-key"},
	} {
		if got := found[i]; got.Check != "certificate for Redis" || got.Verdict != want.Verdict ||
			!strings.Contains(got.Detail, want.Detail) || want.Fix != "" && got.Fix != want.Fix {
			t.Errorf("look %d: %+v", i, got)
		}
	}
}
