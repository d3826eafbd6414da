//go:build linux

package lab

import (
	"crypto/x509"
	"errors"
	"net"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
)

// Flaw is what is wrong with a certificate.
type Flaw int

// The flaws.
const (
	Foreign    Flaw = iota // Kubernetes' CA has signed it
	Expired                // since yesterday
	Early                  // it is valid from tomorrow on
	OtherUsage             // a server's is only for clients, and a client's only for servers
	OtherHost              // it is that of another machine
)

// Reissue signs a certificate of etcd again, with a flaw. path lacks ".crt".
func (n *Node) Reissue(path string, flaw Flaw) error {
	old, err := certs.Load(n.Path(path+".crt"), n.Path(path+".key"))
	if err != nil {
		return err
	}
	c, authority := old.Cert, n.lab.authorities.etcd
	switch flaw {
	case Foreign:
		authority = n.lab.authorities.kubernetes
	case Expired:
		c.NotAfter = time.Now().Add(expired)
	case Early:
		c.NotBefore = time.Now().Add(-expired)
	case OtherUsage:
		c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
		if c.DNSNames == nil {
			c.ExtKeyUsage[0] = x509.ExtKeyUsageServerAuth
		}
	case OtherHost:
		c.DNSNames, c.IPAddresses = []string{"localhost"}, []net.IP{net.IPv4(127, 0, 0, 1), net.IPv4(10, 9, 0, 99)}
	}
	return write(n.Path(path+".crt"), authority.parsed().Sign(c, old.Key).CertPEM, 0o644)
}

// NewAuthority gives a node of kubeadm its own CA for etcd, and certificates of that.
func (n *Node) NewAuthority() error {
	return errors.Join(pair{}.issue(subject{name: "etcd-ca"}, 10*valid).save(n.Path(pki+"/etcd/ca")), n.Renew())
}
