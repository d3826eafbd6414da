package check

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

// checksFile is a flag that names a file.
type checksFile struct {
	part node.Part
	flag string
}

func (f checksFile) on(host node.Host) string {
	path, _ := host.File(f.part, f.flag) // the node was refused if its manifests can't be read
	return path
}

// use is a certificate, and what the other end of its connections requires of it.
type use struct {
	name                   string // in kubeadm init phase certs
	certificate, key, from checksFile
	hosts                  []string // one that fits is enough
	sides                  Side
}

// CertificatesForRecovery finds those that the API server and etcd on this node would not accept from each other. It leaves missing
// and expired ones to the caller.
func CertificatesForRecovery(host node.Host) []Obstacle {
	var local []string
	if !strings.Contains(host.Setting(node.APIServer, "etcd-servers"), ",") { // otherwise it can use another member
		local = slices.DeleteFunc(checksHostsOf(host, node.APIServer, "etcd-servers"), func(h string) bool { return !has(h) })
	}
	var advertised []string
	if address := host.Setting(node.APIServer, "advertise-address"); net.ParseIP(address) != nil {
		advertised = []string{address}
	}
	return check(host,
		use{"etcd-server", checksFile{node.Etcd, "cert-file"}, checksFile{node.Etcd, "key-file"}, checksFile{node.APIServer, "etcd-cafile"}, local, ServerSide},
		use{
			"apiserver-etcd-client", checksFile{node.APIServer, "etcd-certfile"}, checksFile{node.APIServer, "etcd-keyfile"}, checksFile{node.Etcd, "trusted-ca-file"},
			nil, ClientSide,
		},
		use{"apiserver", checksFile{node.APIServer, "tls-cert-file"}, checksFile{node.APIServer, "tls-private-key-file"}, checksFile{}, advertised, ServerSide})
}

// PeerCertificates is [CertificatesForRecovery] for connections from other nodes. A cluster of one has none.
func PeerCertificates(host node.Host) []Obstacle {
	sides := ServerSide
	asked := host.Setting(node.Etcd, "peer-client-cert-auth") == "true" || host.Setting(node.Etcd, "peer-trusted-ca-file") != ""
	if asked && host.Setting(node.Etcd, "peer-client-cert-file") == "" {
		sides |= ClientSide
	}
	return check(host,
		use{
			"etcd-peer", checksFile{node.Etcd, "peer-cert-file"}, checksFile{node.Etcd, "peer-key-file"}, checksFile{node.Etcd, "peer-trusted-ca-file"},
			checksHostsOf(host, node.Etcd, "initial-advertise-peer-urls"), sides,
		},
		use{"etcd-server", checksFile{node.Etcd, "cert-file"}, checksFile{node.Etcd, "key-file"}, checksFile{}, checksHostsOf(host, node.Etcd,
			"advertise-client-urls"), 0})
}

func check(host node.Host, uses ...use) (found []Obstacle) {
	for _, u := range uses {
		problem := u.problem(host)
		if problem == "" {
			continue
		}
		fix := u.fix(host)
		if authority := u.outvotedBy(host); authority != "" {
			problem += ", which " + u.from.flag + " names; it is from " + authority
			fix = "correct " + u.from.flag + " in " + host.Config(u.from.part) + ", or the file that it names"
		}
		found = append(found, NewObstacle(CertificateKind, problem, fix))
	}
	return found
}

// outvotedBy returns the CA of a certificate that only one of the three flags for etcd's CA refuses, or "". A new certificate
// would be from that CA again. k3s has one CA for peers, and another for clients.
func (u use) outvotedBy(host node.Host) (authority string) {
	pair, err := tls.LoadX509KeyPair(u.certificate.on(host), u.key.on(host))
	if err != nil || u.from == (checksFile{}) || host.System().Rancher() || signed(pair, u.from.on(host)) {
		return ""
	}
	for _, other := range []checksFile{{node.APIServer, "etcd-cafile"}, {node.Etcd, "peer-trusted-ca-file"}, {node.Etcd, "trusted-ca-file"}} {
		if other == u.from {
			continue
		}
		authority = other.on(host)
		if text, err := os.ReadFile(authority); err != nil || !x509.NewCertPool().AppendCertsFromPEM(text) || !signed(pair, authority) {
			return ""
		}
	}
	return authority
}

func (u use) fix(host node.Host) string {
	switch system := host.System(); {
	case !host.Pod(u.certificate.part) && system.Rancher():
		return "restart k3s, which makes a new one: " + system.Restart()
	case system.Known() && u.name != "apiserver":
		return "replace it with one for this node, from etcd's CA"
	}
	return "make a new certificate (add --config if you have kubeadm's configuration): " + u.remake(host)
}

func (u use) problem(host node.Host) string {
	path := u.certificate.on(host)
	pair, err := tls.LoadX509KeyPair(path, u.key.on(host))
	if err != nil {
		return ""
	}
	if u.from != (checksFile{}) && !signed(pair, u.from.on(host)) {
		return fmt.Sprintf("the certificate %s is not from the CA %s", path, u.from.on(host))
	}
	if flaw := UsageFlaw(pair.Leaf, u.sides); flaw != "" {
		return "the certificate " + path + " " + flaw
	}
	if len(u.hosts) > 0 && !slices.ContainsFunc(u.hosts, func(name string) bool { return pair.Leaf.VerifyHostname(name) == nil }) {
		return fmt.Sprintf("the certificate %s is not for the address %s; it may be another node's", path, u.hosts[0])
	}
	return ""
}

// signed returns false only if a file has CAs, and none has signed the certificate.
func signed(pair tls.Certificate, authority string) bool {
	options := x509.VerifyOptions{Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}}
	if text, err := os.ReadFile(authority); err != nil || !options.Roots.AppendCertsFromPEM(text) {
		return true
	}
	for _, der := range pair.Certificate[1:] {
		if c, err := x509.ParseCertificate(der); err == nil {
			options.Intermediates.AddCert(c)
		}
	}
	_, err := pair.Leaf.Verify(options)
	return !errors.As(err, new(x509.UnknownAuthorityError))
}

// remake returns the command that replaces the certificate.
func (u use) remake(host node.Host) string {
	return advice.RemakeCertificate(u.name, u.certificate.on(host), u.key.on(host))
}
