package planet

import (
	"math/big"
	"os"
	"path/filepath"
	"time"

	"github.com/shortline/shortline/internal/pki"
	"github.com/shortline/shortline/regions"
)

// deployment is the deployment name of every planet.
const deployment = "planet"

// identity issues a new certificate for one process at each start, and returns the flags that name it.
func (p *Planet) identity(region regions.ID, name string) ([]string, error) {
	dir := filepath.Join(p.dir, "ca")
	authority, err := pki.Open(dir) // somebody may have rotated it
	if err != nil {
		return nil, err
	}
	cert, key, err := authority.Issue(pki.Name{Region: string(region), Node: name}, 30*24*time.Hour, time.Now())
	if err != nil {
		return nil, err
	}
	base := filepath.Join(dir, name)
	for path, text := range map[string][]byte{base + ".pem": cert, base + ".key": key} {
		if err := os.WriteFile(path, text, 0o600); err != nil { // no sync: it is not needed after a crash
			return nil, err
		}
	}
	return []string{"--deployment", deployment, "--cluster-tls-ca", filepath.Join(dir, pki.BundleFile),
		"--cluster-tls-cert", base + ".pem", "--cluster-tls-key", base + ".key"}, nil
}

// Identity issues a certificate of this planet for an outside participant.
func (p *Planet) Identity(region regions.ID, name string) (pki.Files, error) {
	_, err := p.identity(region, name)
	base := filepath.Join(p.dir, "ca", name)
	return pki.Files{CA: filepath.Join(p.dir, "ca", pki.BundleFile), Cert: base + ".pem", Key: base + ".key"}, err
}

// Revoke revokes the certificate in a file, for all processes.
func (p *Planet) Revoke(cert string) error {
	authority, err := pki.Open(filepath.Join(p.dir, "ca"))
	if err != nil {
		return err
	}
	serial, err := authority.Serial(cert)
	if err != nil {
		return err
	}
	return authority.Revoke([]*big.Int{serial}, 24*time.Hour, time.Now())
}

// ClusterKey is the secret that all processes of the planet have.
func (p *Planet) ClusterKey() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.clusterKey
}

// Secrets returns the keys and passwords that must never leak.
func (p *Planet) Secrets() []string {
	key, _ := os.ReadFile(filepath.Join(p.dir, "ca", "ca.key"))
	return []string{p.key, p.ClusterKey(), p.password, string(key)}
}
