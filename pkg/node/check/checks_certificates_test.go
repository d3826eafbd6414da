package check

import (
	"crypto/ed25519"
	"crypto/x509"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// pairFor returns a certificate with these usages, followed by its key.
func pairFor(t *testing.T, usages ...x509.ExtKeyUsage) string {
	t.Helper()
	return pairNamed(t, "", usages...)
}

func pairNamed(t *testing.T, name string, usages ...x509.ExtKeyUsage) string {
	t.Helper()
	template := &x509.Certificate{ExtKeyUsage: usages}
	template.Subject.CommonName = name
	pair := certs.SelfSign(template, ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	return string(pair.CertPEM) + string(pair.KeyPEM)
}

// misfitsOn returns the certificates that a recovery of several nodes refuses, although they can be loaded.
func misfitsOn(host node.StaticPods) []Obstacle {
	n := &Node{Kubernetes: host.Kubernetes}
	return append(n.localMisfits(n.keyring(nil), time.Now()), n.PeerCertificates()...)
}

// With a certificate for the wrong side, a recovery would wait until it gives up.
func TestEachCertificateIsForItsSide(t *testing.T) {
	needs.Linux(t, "the paths of a node")
	const server, client = x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth
	for _, c := range []struct {
		part  node.Part
		flags string
		needs []x509.ExtKeyUsage
	}{
		{node.Etcd, "--cert-file=PEM, --key-file=PEM", []x509.ExtKeyUsage{server}},
		{node.Etcd, "--peer-cert-file=PEM, --peer-key-file=PEM, --peer-client-cert-auth=true", []x509.ExtKeyUsage{server, client}},
		{node.Etcd, "--peer-cert-file=PEM, --peer-key-file=PEM, --peer-client-cert-auth=true, --peer-client-cert-file=/other", []x509.ExtKeyUsage{server}},
		{node.Etcd, "--peer-cert-file=PEM, --peer-key-file=PEM", []x509.ExtKeyUsage{server}},
		{node.APIServer, "--etcd-certfile=PEM, --etcd-keyfile=PEM", []x509.ExtKeyUsage{client}},
		{node.APIServer, "--tls-cert-file=PEM, --tls-private-key-file=PEM", []x509.ExtKeyUsage{server}},
	} {
		for _, has := range [][]x509.ExtKeyUsage{nil, {server}, {client}, {server, client}} {
			host := node.StaticPods{Kubernetes: t.TempDir()}
			file := filepath.Join(host.Kubernetes, "pair.pem")
			writeFile(t, file, pairFor(t, has...))
			writeFile(t, host.Config(c.part), "kind: Pod\nspec:\n  containers:\n  - command: ["+string(c.part)+", "+strings.ReplaceAll(c.flags, "PEM", file)+"]")
			refused := has != nil && slices.ContainsFunc(c.needs, func(usage x509.ExtKeyUsage) bool { return !slices.Contains(has, usage) })
			if found := misfitsOn(host); len(found) > 0 != refused || len(found) > 1 {
				t.Errorf("%s with %v: %v", c.flags, has, found)
			}
		}
	}
}

// A new certificate would be from the same CA, so that advice would never end.
func TestTheOneFlagWithAnotherCAIsBlamed(t *testing.T) {
	needs.Linux(t, "the paths of a node")
	own, other := certs.NewAuthority("etcd"), certs.NewAuthority("kubernetes")
	for _, wrong := range []string{"etcd-cafile", "trusted-ca-file", "peer-trusted-ca-file", "cert-file", "etcd-certfile", "peer-cert-file"} {
		host := node.StaticPods{Kubernetes: t.TempDir()}
		flags := func(ca, certificate, key string) string {
			authority, issuer := map[bool]*certs.Authority{false: own, true: other}[wrong == ca], own
			if wrong == certificate {
				issuer = other
			}
			pair, caFile, pairFile := issuer.Issue(certs.Leaf{}), filepath.Join(host.Kubernetes, ca), filepath.Join(host.Kubernetes, certificate)
			writeFile(t, caFile, string(authority.CertPEM))
			writeFile(t, pairFile, string(slices.Concat(pair.CertPEM, pair.KeyPEM)))
			return fmt.Sprintf(", --%s=%s, --%s=%s, --%s=%[4]s", ca, caFile, certificate, pairFile, key)
		}
		const pod = "kind: Pod\nspec:\n  containers:\n  - command: ["
		writeFile(t, host.Config(node.APIServer), pod+"kube-apiserver"+flags("etcd-cafile", "etcd-certfile", "etcd-keyfile")+"]")
		writeFile(t, host.Config(node.Etcd),
			pod+"etcd"+flags("trusted-ca-file", "cert-file", "key-file")+flags("peer-trusted-ca-file", "peer-cert-file", "peer-key-file")+"]")
		want := "correct " + wrong + " in "
		if strings.Contains(wrong, "cert") {
			want = "make a new certificate"
		}
		if found := misfitsOn(host); len(found) != 1 || !strings.HasPrefix(found[0].Fix, want) {
			t.Errorf("%s: got %q", wrong, found)
		}
	}
}
