package certs

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"net"
	"time"
)

const year = 365 * 24 * time.Hour

// Authority is a certificate authority.
type Authority struct{ Pair }

// NewAuthority creates a CA with a common name. It is valid from three days ago for ten years.
func NewAuthority(name string) *Authority {
	return &Authority{SelfSign(&x509.Certificate{
		Subject:               pkix.Name{CommonName: name},
		NotBefore:             time.Now().Add(-72 * time.Hour),
		NotAfter:              time.Now().Add(10 * year),
		KeyUsage:              x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature,
		BasicConstraintsValid: true,
		IsCA:                  true,
	}, NewKey())}
}

// Issue creates a certificate with a new key.
func (a *Authority) Issue(leaf Leaf) Pair { return a.Sign(leaf.Template(), NewKey()) }

// Pool returns a pool with only this CA.
func (a *Authority) Pool() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AddCert(a.Cert)
	return pool
}

// ClientTLS returns a client's configuration that has a new certificate, and trusts only this CA.
func (a *Authority) ClientTLS(leaf Leaf) *tls.Config {
	return &tls.Config{RootCAs: a.Pool(), Certificates: []tls.Certificate{a.Issue(leaf).TLS()}}
}

// ServerTLS returns a server's configuration that has a new certificate, and asks clients for none.
func (a *Authority) ServerTLS(leaf Leaf) *tls.Config {
	return &tls.Config{Certificates: []tls.Certificate{a.Issue(leaf).TLS()}}
}

// Leaf describes a certificate that is no CA's. What is left out gets a default.
type Leaf struct {
	CommonName   string
	Organization []string
	Names        []string           // DNS names and IP addresses; if nil, localhost and 127.0.0.1
	Usages       []x509.ExtKeyUsage // if nil, for servers and clients
	NotBefore    time.Time          // an hour ago
	NotAfter     time.Time          // in a year
}

// Expired returns a Leaf that expired yesterday.
func Expired(name string) Leaf {
	return Leaf{CommonName: name, NotBefore: time.Now().Add(-48 * time.Hour), NotAfter: time.Now().Add(-24 * time.Hour)}
}

// Template returns the leaf for [Pair.Sign].
func (l Leaf) Template() *x509.Certificate {
	cert := &x509.Certificate{
		Subject:     pkix.Name{CommonName: l.CommonName, Organization: l.Organization},
		NotBefore:   l.NotBefore,
		NotAfter:    l.NotAfter,
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: l.Usages,
	}
	if l.NotBefore.IsZero() {
		cert.NotBefore = time.Now().Add(-time.Hour)
	}
	if l.NotAfter.IsZero() {
		cert.NotAfter = time.Now().Add(year)
	}
	if l.Usages == nil {
		cert.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	}
	if l.Names == nil {
		l.Names = []string{"localhost", "127.0.0.1"}
	}
	for _, name := range l.Names {
		if ip := net.ParseIP(name); ip != nil {
			cert.IPAddresses = append(cert.IPAddresses, ip)
		} else {
			cert.DNSNames = append(cert.DNSNames, name)
		}
	}
	return cert
}
