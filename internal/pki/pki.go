// Package pki issues and verifies the certificates of a deployment's nodes, database agents and controllers. They use
// mutual TLS 1.3. Both ends need a certificate that comes from the deployment's authority and names the deployment.
//
// It promises to refuse a certificate from another authority, for another deployment, or outside its validity period.
// It reloads files when they change. It does not know what the connections carry.
package pki

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"strings"
)

// Name identifies a certificate's holder. The certificate has it as the URI spiffe://DEPLOYMENT/REGION/NODE.
type Name struct{ Deployment, Region, Node string }

const scheme = "spiffe"

// URI is how the name is written.
func (n Name) URI() *url.URL {
	return &url.URL{Scheme: scheme, Host: strings.ToLower(n.Deployment), Path: "/" + n.Region + "/" + n.Node}
}

// String is the URI's text.
func (n Name) String() string { return n.URI().String() }

func (n Name) check() error {
	if n.Deployment == "" || n.Region == "" || n.Node == "" || strings.Contains(n.Region, "/") {
		return fmt.Errorf("%q is no name such as us-east/node-1", n.Region+"/"+n.Node)
	}
	return nil
}

// NameOf reads the name in a certificate.
func NameOf(c *x509.Certificate) (Name, error) {
	for _, u := range c.URIs {
		region, node, ok := strings.Cut(strings.TrimPrefix(u.Path, "/"), "/")
		if u.Scheme == scheme && ok && region != "" && node != "" {
			return Name{u.Host, region, node}, nil
		}
	}
	return Name{}, errors.New("the certificate has no name of the form spiffe://DEPLOYMENT/REGION/NODE among its URIs")
}
