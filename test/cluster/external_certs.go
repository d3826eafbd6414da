//go:build unix

package cluster

import (
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"net"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
)

const etcdCertDir = "/etc/ssl/etcd/ssl"

// writeEtcdCertificates makes what kubespray's make-ssl-etcd.sh makes, and gives all of it to each of etcd's hosts.
func (c *Cluster) writeEtcdCertificates() error {
	ca, err := c.issue("ca", &x509.Certificate{Subject: pkix.Name{CommonName: "etcd-ca"}, IsCA: true, KeyUsage: x509.KeyUsageCertSign}, certs.SelfSign)
	if err != nil {
		return err
	}
	leaf := x509.Certificate{
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth},
		DNSNames:    []string{"localhost", "etcd.kube-system.svc", "etcd"},
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1), net.IPv6loopback},
	}
	var names []string
	for _, n := range c.EtcdHosts() {
		leaf.DNSNames, leaf.IPAddresses = append(leaf.DNSNames, n.Name), append(leaf.IPAddresses, net.ParseIP(n.IP))
		names = append(names, "member-"+n.Name, "admin-"+n.Name)
	}
	for _, n := range c.nodes {
		names = append(names, "node-"+n.Name)
	}
	for _, name := range names {
		leaf.Subject.CommonName = "etcd-" + name
		if _, err := c.issue(name, &leaf, ca.Sign); err != nil {
			return err
		}
	}
	return nil
}

// issue writes name.pem and name-key.pem on each of etcd's hosts.
func (c *Cluster) issue(name string, cert *x509.Certificate, sign func(*x509.Certificate, crypto.Signer) certs.Pair) (certs.Pair, error) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return certs.Pair{}, err
	}
	cert.NotBefore, cert.NotAfter, cert.BasicConstraintsValid = time.Now(), time.Now().AddDate(0, 0, 36500), true
	pair := sign(cert, key)
	for _, n := range c.EtcdHosts() {
		path := etcdCertDir + "/" + name
		err = errors.Join(err, n.WriteFile(path+".pem", pair.CertPEM, 0o600), n.WriteFile(path+"-key.pem", pair.KeyPEM, 0o600))
	}
	return pair, err
}
