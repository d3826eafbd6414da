package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
)

// writeCertificates writes NAME.crt and NAME.key into dir, for a new "ca", and for the "member" and the
// "client" that it signs.
func writeCertificates(dir string) error {
	ca := certs.NewAuthority("demo-ca")
	for name, pair := range map[string]certs.Pair{
		"ca":     ca.Pair,
		"member": ca.Issue(certs.Leaf{CommonName: "demo-member"}),
		"client": ca.Issue(certs.Leaf{CommonName: "demo-client"}),
	} {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.WriteFile(path+".crt", pair.CertPEM, 0o600), os.WriteFile(path+".key", pair.KeyPEM, 0o600)); err != nil {
			return fmt.Errorf("write the %s certificate: %w", name, err)
		}
	}
	return nil
}
