package s3

import (
	"crypto/tls"
	"os"
	"path/filepath"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
)

// CA is a private certificate authority.
type CA struct {
	File string // its certificate in PEM
	PEM  []byte // the content of File

	own *certs.Authority
}

// NewCA makes a CA whose file is removed when the test ends.
func NewCA(t testing.TB) *CA {
	t.Helper()
	own := certs.NewAuthority("test store CA")
	ca := &CA{File: filepath.Join(t.TempDir(), "ca.crt"), PEM: own.CertPEM, own: own}
	if err := os.WriteFile(ca.File, ca.PEM, 0o644); err != nil {
		t.Fatal(err)
	}
	return ca
}

// Config returns the TLS configuration of a server with these names or IP addresses.
func (ca *CA) Config(hosts ...string) *tls.Config {
	return ca.own.ServerTLS(certs.Leaf{CommonName: "test store", Names: hosts})
}
