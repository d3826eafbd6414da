package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"
)

// certificate is a certificate with its private key.
type certificate struct {
	*x509.Certificate
	key *ecdsa.PrivateKey
}

// writeCertificates writes NAME.crt and NAME.key into dir, for a new "ca", and for the "member" and the
// "client" that it signs.
func writeCertificates(dir string) error {
	ca, err := writeCertificate(dir, "ca", nil)
	if err != nil {
		return fmt.Errorf("create the CA: %w", err)
	}
	for _, name := range []string{"member", "client"} {
		if _, err := writeCertificate(dir, name, ca); err != nil {
			return fmt.Errorf("create the %s certificate: %w", name, err)
		}
	}
	return nil
}

// writeCertificate creates a certificate that ca signs, or a CA if that is nil.
func writeCertificate(dir, name string, ca *certificate) (*certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	c := &certificate{key: key, Certificate: &x509.Certificate{
		Subject:     pkix.Name{CommonName: "demo-" + name},
		NotBefore:   time.Now().Add(-time.Hour),
		NotAfter:    time.Now().AddDate(1, 0, 0),
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	}}
	if ca == nil {
		ca = c
		ca.IsCA, ca.BasicConstraintsValid, ca.KeyUsage = true, true, x509.KeyUsageCertSign
	}
	certDER, err := x509.CreateCertificate(rand.Reader, c.Certificate, ca.Certificate, key.Public(), ca.key)
	if err != nil {
		return nil, err
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	return c, errors.Join(
		os.WriteFile(filepath.Join(dir, name+".crt"), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certDER}), 0o600),
		os.WriteFile(filepath.Join(dir, name+".key"), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}), 0o600),
	)
}
