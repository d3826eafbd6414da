//go:build linux

package lab

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"k8s.io/client-go/util/keyutil"

	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
	"github.com/kubectl-etcd/kubectl-etcd/test/drill/judge"
)

const pki = "/etc/kubernetes/pki"

// How long certificates are valid from now on.
const (
	valid   = 300 * 24 * time.Hour
	expired = -26 * time.Hour
)

// pair is a certificate and its key, in PEM format.
type pair struct{ certificate, key []byte }

func (p pair) save(path string) error {
	return errors.Join(write(path+".key", p.key, 0o600), write(path+".crt", p.certificate, 0o644))
}

func loadPair(path string) (p pair, err error) {
	if p.certificate, err = os.ReadFile(path + ".crt"); err == nil {
		p.key, err = os.ReadFile(path + ".key")
	}
	return p, err
}

// subject is whom a certificate is for. One without hosts is a client's.
type subject struct {
	name  string
	hosts []string
}

// issue signs a new certificate with the authority p. The zero pair creates an authority.
func (p pair) issue(s subject, left time.Duration) pair {
	template := certs.Leaf{
		CommonName: s.name, Names: append([]string{}, s.hosts...), Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
		NotBefore: time.Now().Add(min(left, valid) - 365*24*time.Hour), NotAfter: time.Now().Add(left),
	}.Template()
	template.BasicConstraintsValid = true
	sign := certs.SelfSign
	if p.key == nil {
		template.IsCA, template.KeyUsage, template.ExtKeyUsage = true, template.KeyUsage|x509.KeyUsageCertSign, nil
	} else {
		sign = p.parsed().Sign
	}
	if s.hosts != nil {
		template.ExtKeyUsage = append(template.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
	}
	issued := sign(template, certs.NewKey())
	return pair{issued.CertPEM, must(keyutil.MarshalPrivateKeyToPEM(issued.Key))} // as kubeadm and k3s write it
}

func (p pair) parsed() certs.Pair { return must(certs.Parse(p.certificate, p.key)) }

// must is for calls that fail only if the lab's own input is wrong.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// authorities are the keys that all nodes share. Only k3s has the last two.
type authorities struct{ kubernetes, etcd, frontProxy, accounts, clients, peers pair }

func newAuthorities(layout judge.Layout) authorities {
	create := func(name string) pair { return pair{}.issue(subject{name: name}, 10*valid) }
	if layout == judge.K3s {
		named := func(name string) pair { return create(fmt.Sprint(name, "-ca@", time.Now().Unix())) }
		return authorities{named("k3s-server"), named("etcd-server"), named("k3s-request-header"), create("service accounts"), named("k3s-client"), named("etcd-peer")}
	}
	return authorities{kubernetes: create("kubernetes"), etcd: create("etcd-ca"), frontProxy: create("front-proxy-ca"), accounts: create("service accounts")}
}

func (a authorities) save(dir string) error {
	public := a.accounts.parsed().Cert.RawSubjectPublicKeyInfo
	return errors.Join(
		a.kubernetes.save(dir+"/ca"), a.etcd.save(dir+"/etcd/ca"), a.frontProxy.save(dir+"/front-proxy-ca"),
		write(dir+"/sa.key", a.accounts.key, 0o600), write(dir+"/sa.pub", pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: public}), 0o600),
	)
}

// Authority returns the certificate of Kubernetes' CA.
func (l *Lab) Authority() string { return string(l.authorities.kubernetes.certificate) }

// subjects returns a node's certificates, by the names that kubeadm has for them.
func subjects(node, address string) map[string]subject {
	member := subject{node, []string{"localhost", node, address, "127.0.0.1", "::1"}}
	return map[string]subject{
		"etcd-server": member, "etcd-peer": member,
		"etcd-healthcheck-client": {name: "kube-etcd-healthcheck-client"},
		"apiserver-etcd-client":   {name: "kube-apiserver-etcd-client"},
		"apiserver":               {"kube-apiserver", []string{"kubernetes", "kubernetes.default", node, "10.96.0.1", address}},
	}
}

// certificatePath returns the path of a certificate in a pki folder, without ".crt".
func certificatePath(dir, name string) string {
	if file, ok := strings.CutPrefix(name, "etcd-"); ok {
		return filepath.Join(dir, "etcd", file)
	}
	return filepath.Join(dir, name)
}

// certify writes one certificate into a pki folder, signed by the authority there.
func certify(dir, name string, s subject, left time.Duration) error {
	authority := dir + "/ca"
	if strings.Contains(name, "etcd") {
		authority = dir + "/etcd/ca"
	}
	signer, err := loadPair(authority)
	if err != nil {
		return err
	}
	return signer.issue(s, left).save(certificatePath(dir, name))
}

// renew signs certificates again, for the hosts that they had. Without names, it takes all.
func renew(dir string, left time.Duration, names ...string) error {
	if len(names) == 0 {
		names = slices.Collect(maps.Keys(subjects("", "")))
	}
	for _, name := range names {
		path := certificatePath(dir, name)
		old, err := tls.LoadX509KeyPair(path+".crt", path+".key")
		if err != nil {
			return err
		}
		s := subject{old.Leaf.Subject.CommonName, old.Leaf.DNSNames}
		for _, address := range old.Leaf.IPAddresses {
			s.hosts = append(s.hosts, address.String())
		}
		if err := certify(dir, name, s, left); err != nil {
			return err
		}
	}
	return nil
}

func (n kubeadmNode) renew(left time.Duration, onlyClient bool) error {
	if onlyClient {
		return renew(n.Path(pki), left, "apiserver-etcd-client")
	}
	return renew(n.Path(pki), left)
}

func (n kubeadmNode) certify() (err error) {
	for name, s := range subjects(n.Name, n.Address) {
		err = errors.Join(err, certify(n.Path(pki), name, s, valid))
	}
	return errors.Join(err, writeKubeconfigs(n.Path("/"), n.Address, n.lab.authorities.kubernetes))
}

// writeKubeconfigs writes the kubeconfigs of the node with this root folder and address.
func writeKubeconfigs(root, address string, authority pair) (err error) {
	for _, name := range kubeconfigs() {
		user := authority.issue(subject{name: name}, valid)
		login := &clientcmdapi.AuthInfo{ClientCertificateData: user.certificate, ClientKeyData: user.key}
		if name == "kubelet" { // as kubeadm leaves it
			const current = "/var/lib/kubelet/pki/kubelet-client-current.pem"
			login = &clientcmdapi.AuthInfo{ClientCertificate: current, ClientKey: current}
			err = errors.Join(err, write(filepath.Join(root, current), slices.Concat(user.certificate, user.key), 0o600))
		}
		err = errors.Join(err, clientcmd.WriteToFile(clientcmdapi.Config{
			Clusters:       map[string]*clientcmdapi.Cluster{"kubernetes": {Server: "https://" + address + ":6443", CertificateAuthorityData: authority.certificate}},
			AuthInfos:      map[string]*clientcmdapi.AuthInfo{name: login},
			Contexts:       map[string]*clientcmdapi.Context{name: {Cluster: "kubernetes", AuthInfo: name}},
			CurrentContext: name,
		}, filepath.Join(root, kubeconfigPath(name))))
	}
	return err
}

func kubeconfigs() []string {
	return []string{"admin", "super-admin", "controller-manager", "scheduler", "kubelet"}
}

func kubeconfigPath(name string) string { return "/etc/kubernetes/" + name + ".conf" }

// identity returns the name and the address of the node that this process runs on.
func identity() (node, address string, err error) {
	addresses, err := net.InterfaceAddrs()
	if err != nil {
		return "", "", err
	}
	for _, a := range addresses {
		if network, ok := a.(*net.IPNet); ok && network.IP.IsPrivate() {
			address = network.IP.String()
		}
	}
	node, err = os.Hostname()
	return node, address, err
}
