// Package certs makes the certificates of tests, drills and test clusters.
//
// Most tests need only [NewAuthority] and [Authority.Issue]. For an unusual certificate, pass a template to [SelfSign] or
// [Pair.Sign]. These fail only if the template is wrong, and then they panic.
package certs

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"os"
)

// Pair is a certificate and its key.
type Pair struct {
	Cert            *x509.Certificate
	Key             crypto.Signer
	CertPEM, KeyPEM []byte
}

// NewKey returns a new ECDSA key.
func NewKey() crypto.Signer { return must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)) }

// Parse returns the pair in these PEM texts.
func Parse(certPEM, keyPEM []byte) (Pair, error) {
	parsed, err := tls.X509KeyPair(certPEM, keyPEM)
	if err != nil {
		return Pair{}, err
	}
	return Pair{Cert: parsed.Leaf, Key: parsed.PrivateKey.(crypto.Signer), CertPEM: certPEM, KeyPEM: keyPEM}, nil
}

// Load returns the pair in these PEM files.
func Load(certFile, keyFile string) (Pair, error) {
	certPEM, certErr := os.ReadFile(certFile)
	keyPEM, keyErr := os.ReadFile(keyFile)
	if err := errors.Join(certErr, keyErr); err != nil {
		return Pair{}, err
	}
	return Parse(certPEM, keyPEM)
}

// SelfSign returns a certificate for key that is signed with key.
func SelfSign(template *x509.Certificate, key crypto.Signer) Pair {
	return Pair{Cert: template, Key: key}.Sign(template, key)
}

// Sign returns a certificate for key that p has signed. The key's PEM is PKCS #8.
func (p Pair) Sign(template *x509.Certificate, key crypto.Signer) Pair {
	der := must(x509.CreateCertificate(rand.Reader, template, p.Cert, key.Public(), p.Key))
	return Pair{
		Cert:    must(x509.ParseCertificate(der)),
		Key:     key,
		CertPEM: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
		KeyPEM:  pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(key))}),
	}
}

// TLS returns the pair for crypto/tls.
func (p Pair) TLS() tls.Certificate {
	return tls.Certificate{Certificate: [][]byte{p.Cert.Raw}, PrivateKey: p.Key, Leaf: p.Cert}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
