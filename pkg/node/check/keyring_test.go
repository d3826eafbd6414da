package check

import (
	"crypto/x509"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// etcdFiles is a folder with the certificates of a node that runs etcd and an API server.
type etcdFiles struct {
	t   *testing.T
	dir string
}

func newEtcdFiles(t *testing.T, authority *certs.Authority) etcdFiles {
	f := etcdFiles{t, t.TempDir()}
	for _, name := range []string{"clients-ca", "peers-ca", "servers-ca"} {
		f.write(name, authority.CertPEM)
	}
	for _, name := range []string{"server", "peer", "client"} {
		f.issue(name, authority, certs.Leaf{})
	}
	manifest := func(part, flags string) {
		writeFile(t, filepath.Join(f.dir, "etc/kubernetes/manifests", part+".yaml"), strings.ReplaceAll(fmt.Sprintf(`{kind: Pod, metadata: {name: %s}, spec: {
			containers: [{name: %[1]s, command: [%[1]s, %s], volumeMounts: [{name: all, mountPath: DIR}]}], volumes: [{name: all, hostPath: {path: DIR}}]}}`,
			part, flags), "DIR", f.dir))
	}
	manifest("etcd", "--name=a, --data-dir=DIR/data, --trusted-ca-file=DIR/clients-ca, --cert-file=DIR/server, --key-file=DIR/server, "+
		"--peer-trusted-ca-file=DIR/peers-ca, --peer-cert-file=DIR/peer, --peer-key-file=DIR/peer")
	manifest("kube-apiserver", "'--etcd-servers=https://127.0.0.1:1', --etcd-cafile=DIR/servers-ca, --etcd-certfile=DIR/client, --etcd-keyfile=DIR/client")
	return f
}

func (f etcdFiles) write(name string, parts ...[]byte) {
	writeFile(f.t, filepath.Join(f.dir, name), string(slices.Concat(parts...)))
}

func (f etcdFiles) issue(name string, authority *certs.Authority, leaf certs.Leaf) {
	pair := authority.Issue(leaf)
	f.write(name, pair.CertPEM, pair.KeyPEM)
}

// verdicts returns what status, recover and member replace say about the certificates.
func (f etcdFiles) verdicts() (status, recovery, replacement string) {
	local, err := discover.ReadNode(f.dir)
	if err != nil {
		f.t.Fatal(err)
	}
	s := &State{LocalCluster: local.Clusters[0], Live: true}
	s.Distro = "kubeadm"
	s.APIServer = s.readAPIServer("/")
	s.readCertificates("/")
	for _, fault := range s.certificateFaults(time.Now()) {
		status += fault.Cause + "\n"
	}
	n, err := ReadPods(node.StaticPods{Kubernetes: filepath.Join(f.dir, Kubernetes)})
	if err != nil {
		f.t.Fatal(err)
	}
	problems := func(found []Obstacle) (text string) {
		for _, o := range found {
			if o.Kind == CertificateKind {
				text += o.Problem + "\n"
			}
		}
		return text
	}
	return status, problems(append(n.Obstacles(), n.PeerCertificates()...)), problems(n.MemberCertificates(time.Now()))
}

// validBetween returns the CA with other dates.
func validBetween(authority *certs.Authority, from, to time.Duration) []byte {
	template := *authority.Cert
	template.NotBefore, template.NotAfter = time.Now().Add(from), time.Now().Add(to)
	return certs.SelfSign(&template, authority.Key).CertPEM
}

func TestAllCommandsJudgeCertificatesAlike(t *testing.T) {
	needs.Linux(t, "the paths of a node")
	const hour, century = time.Hour, 100 * 365 * 24 * time.Hour
	own, other := certs.NewAuthority("etcd"), certs.NewAuthority("other")
	for name, test := range map[string]struct {
		change                        func(etcdFiles)
		status, recovery, replacement string // a part of each verdict; empty if it has none
	}{
		"nothing": {change: func(etcdFiles) {}},
		"an expired peer": {
			func(f etcdFiles) { f.issue("peer", own, certs.Expired("peer")) }, "peer expired at", "have expired: ", "peer has expired",
		},
		"a peer from the future": {
			func(f etcdFiles) { f.issue("peer", own, certs.Leaf{NotBefore: time.Now().Add(hour)}) }, "peer is not valid before", "clock", "clock",
		},
		"a server that is only a client": {
			func(f etcdFiles) {
				f.issue("server", own, certs.Leaf{Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
			},
			"not for servers", "not for servers", "not for servers",
		},
		"a key beside the CA, which etcd refuses": {
			func(f etcdFiles) { f.write("clients-ca", own.CertPEM, own.KeyPEM) }, "clients-ca can't be loaded", "clients-ca: x509", "clients-ca: x509",
		},
		"an expired CA": {
			func(f etcdFiles) { f.write("peers-ca", validBetween(own, -2*hour, -hour)) }, "peers-ca expired at", "peers-ca expired on", "peers-ca expired on",
		},
		"a CA from the future": {
			func(f etcdFiles) { f.write("peers-ca", validBetween(own, hour, century)) }, "peers-ca is not valid before", "clock", "clock",
		},
		"the next CA beside the valid one": {change: func(f etcdFiles) { f.write("peers-ca", own.CertPEM, validBetween(other, hour, century)) }},
		"two flags with another CA": {
			func(f etcdFiles) { f.write("peers-ca", other.CertPEM); f.write("servers-ca", other.CertPEM) },
			"--peer-trusted-ca-file in", "which peer-trusted-ca-file names", "which peer-trusted-ca-file names",
		},
		"a server from the peers' own CA": {
			func(f etcdFiles) {
				f.write("peers-ca", other.CertPEM)
				f.issue("peer", other, certs.Leaf{})
				f.issue("server", other, certs.Leaf{})
			},
			"server is not signed by etcd's CA", "servers-ca\n", "", // the member can join: only its API server refuses it
		},
	} {
		files := newEtcdFiles(t, own)
		test.change(files)
		status, recovery, replacement := files.verdicts()
		for _, v := range [][3]string{{"status", status, test.status}, {"recover", recovery, test.recovery}, {"replace", replacement, test.replacement}} {
			if got, want := v[1], v[2]; !strings.Contains(got, want) || (got == "") != (want == "") {
				t.Errorf("%s: %s says %q, want %q", name, v[0], got, want)
			}
		}
	}
}
