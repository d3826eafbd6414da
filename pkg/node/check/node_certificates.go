package check

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

// keyring reads this node's certificates. serverHosts are those at which the clients in question reach etcd.
func (n *Node) keyring(serverHosts []string) keyring {
	host := n.Runner()
	find := func(part node.Part, flag string) FileFlag {
		return FileFlag{flag, n.File(part, flag), host.Config(part)}
	}
	hosts := map[Role][]string{Server: serverHosts, Peer: checksHostsOf(host, node.Etcd, "initial-advertise-peer-urls")}
	k := readKeyring(find, hosts, showsPeerCertificate(func(flag string) string { return host.Setting(node.Etcd, flag) }))
	k.addTrust(find(node.APIServer, "client-ca-file"), "")
	serving := Certificate{Role: apiServing, File: n.File(node.APIServer, "tls-cert-file"), KeyFile: n.File(node.APIServer, "tls-private-key-file")}
	if address := host.Setting(node.APIServer, "advertise-address"); net.ParseIP(address) != nil {
		serving.Hosts = []string{address}
	}
	k.add(serving)
	k.certificates = slices.DeleteFunc(k.certificates, func(c Certificate) bool {
		return errors.Is(c.Err, fs.ErrPermission) // only root can change a node, and it may read everything
	})
	return k
}

// localServers returns the host at which the node's API server reaches this member, unless it can use another one.
func (n *Node) localServers() []string {
	if strings.Contains(n.Runner().Setting(node.APIServer, "etcd-servers"), ",") {
		return nil
	}
	return slices.DeleteFunc(checksHostsOf(n.Runner(), node.APIServer, "etcd-servers"), func(host string) bool { return !has(host) })
}

func unusable(file string, err error) Obstacle {
	return NewObstacle(CertificateKind, fmt.Sprintf("can't use the certificate %s: %v", file, err), "put that certificate and its key back")
}

func wrongClock() Obstacle {
	return NewObstacle(CertificateKind, "its certificates are not valid yet, so its clock is probably wrong", "set the clock; to see it: timedatectl")
}

// obstacles finds that the file can't be loaded, or has no CA that is valid now.
func (t Trust) obstacles(now time.Time) []Obstacle {
	switch kind := t.flaw(now).kind; {
	case errors.Is(t.Err, errNoCA):
		return []Obstacle{unusable(t.File, errors.New("the file has none"))}
	case kind == unloadable:
		return []Obstacle{unusable(t.File, t.Err)}
	case kind == early:
		return []Obstacle{wrongClock()}
	case kind == expired:
		problem := fmt.Sprintf("the CA %s expired on %s", t.File, t.last().NotAfter.Format(time.DateOnly))
		return []Obstacle{NewObstacle(CertificateKind, problem, "replace the CA, and the certificates that it has signed")}
	}
	return nil
}

// invalidCertificates finds those of the whole control plane that can't be loaded, or are not valid now.
func (n *Node) invalidCertificates(k keyring, now time.Time) (found []Obstacle) {
	for _, t := range k.trusts {
		found = append(found, t.obstacles(now)...)
	}
	var ended []string
	for _, c := range k.certificates {
		switch c.flaw(now, unloadable, early, expired).kind {
		case unloadable:
			found = append(found, unusable(c.File, c.Err))
		case early:
			found = append(found, wrongClock())
		case expired:
			ended = append(ended, fmt.Sprintf("%s (%s)", c.File, c.Chain[0].NotAfter.Format(time.DateOnly)))
		}
	}
	for _, file := range []string{n.File(node.ControllerManager, "kubeconfig"), n.File(node.Scheduler, "kubeconfig"), n.Runner().Keys().Admin} {
		if end := clientExpiry(file); !end.IsZero() && now.After(end) {
			ended = append(ended, fmt.Sprintf("%s (%s)", file, end.Format(time.DateOnly)))
		}
	}
	if len(ended) > 0 {
		found = append(found, NewObstacle(CertificateKind, "certificates have expired: "+strings.Join(ended, ", "), n.renewal()))
	}
	return found
}

// localMisfits finds those that the API server and etcd on this node would not accept from each other.
func (n *Node) localMisfits(k keyring, now time.Time) (found []Obstacle) {
	for _, role := range []Role{Server, APIClient, apiServing} {
		found = append(found, n.misfit(k, role, now, foreign, wrongSide, misnamed)...)
	}
	return found
}

// PeerCertificates finds those that other nodes would not accept, and that [Node.Obstacles] doesn't name. They don't matter
// in a cluster of one.
func (n *Node) PeerCertificates() []Obstacle {
	k, now := n.keyring(checksHostsOf(n.Runner(), node.Etcd, "advertise-client-urls")), time.Now()
	return n.Own(append(n.misfit(k, Peer, now, foreign, wrongSide, misnamed), n.misfit(k, Server, now, misnamed)...)...)
}

// MemberCertificates finds those with which this node's etcd could not join a cluster. The rest of the control plane may be broken.
func (n *Node) MemberCertificates(now time.Time) []Obstacle {
	k := n.keyring(checksHostsOf(n.Runner(), node.Etcd, "advertise-client-urls"))
	return n.Own(slices.Concat(
		n.misfit(k, Peer, now, foreign, wrongSide, misnamed), n.misfit(k, Server, now, wrongSide, misnamed), n.invalidForMember(k, now),
	)...)
}

// invalidForMember finds the first file of the member that can't be loaded, or is not valid now.
func (n *Node) invalidForMember(k keyring, now time.Time) []Obstacle {
	renew := func(problem string) []Obstacle {
		return []Obstacle{NewObstacle(CertificateKind, problem, "renew etcd's certificates, or put them back")}
	}
	for _, c := range k.certificates {
		switch kind := c.flaw(now, unloadable, early, expired).kind; {
		case c.Role != Server && c.Role != Peer:
		case kind == unloadable:
			return renew(unusable(c.File, c.Err).Problem)
		case kind == early:
			return []Obstacle{wrongClock()}
		case kind == expired:
			return renew("the certificate " + c.File + " has expired")
		}
	}
	if _, err := n.ClientTLS(); err != nil {
		return renew(err.Error())
	}
	return slices.Compact(append(k.trustOf(APIClient).obstacles(now), k.trustOf(Peer).obstacles(now)...))
}

// misfit finds that the other end of its connections would not accept the certificate of a role, for one of some reasons.
func (n *Node) misfit(k keyring, role Role, now time.Time, reasons ...flawKind) []Obstacle {
	at := slices.IndexFunc(k.certificates, func(c Certificate) bool { return c.Role == role })
	if at < 0 {
		return nil
	}
	c, trust := k.certificates[at], k.trustOf(role)
	f, fix := c.flaw(now, reasons...), n.fixForMisfit(c)
	switch f.kind {
	case flawless:
		return nil
	case misnamed:
		f.text = "is not for the address " + c.Hosts[0] + "; it may be another node's"
	case foreign:
		f.text = "is not from the CA " + trust.File
		if right := k.rightCA(trust); right != "" && !n.Runner().System().Rancher() { // k3s has one CA for peers, and another for clients
			f.text += ", which " + trust.Name + " names; it is from " + right
			fix = "correct " + trust.Name + " in " + trust.Manifest + ", or the file that it names"
		}
	}
	return []Obstacle{NewObstacle(CertificateKind, "the certificate "+c.File+" "+f.text, fix)}
}

func (n *Node) fixForMisfit(c Certificate) string {
	switch system := n.Runner().System(); {
	case system.Rancher():
		return "restart k3s, which makes a new one: " + system.Restart()
	case system.Known() && c.Role != apiServing:
		return "replace it with one for this node, from etcd's CA"
	}
	return "make a new certificate (add --config if you have kubeadm's configuration): " + advice.RemakeCertificate(string(c.Role), c.File, c.KeyFile)
}

// clientExpiry returns when the client certificate in a kubeconfig expires, or zero if it has none.
func clientExpiry(kubeconfig string) time.Time {
	config, err := input.KubeconfigFile(kubeconfig)
	if err != nil || config.Contexts[config.CurrentContext] == nil {
		return time.Time{}
	}
	user := config.AuthInfos[config.Contexts[config.CurrentContext].AuthInfo]
	if user == nil {
		return time.Time{}
	}
	pair, err := tls.X509KeyPair(user.ClientCertificateData, user.ClientKeyData)
	if err != nil {
		return time.Time{}
	}
	return pair.Leaf.NotAfter
}

// renewal returns how to renew this node's certificates.
func (n *Node) renewal() string {
	const first = "renew them, and restart the control plane's pods; that may be all that etcd needs"
	switch system := n.Runner().System(); {
	case system.Plain():
		return "renew those of Kubernetes, and restart its pods: kubeadm certs renew all\nfor those of etcd, " + system.Renew()
	case system.Known():
		return "that may be all that is wrong: " + system.Renew()
	}
	etcdDir := filepath.Dir(n.EtcdCA())
	if !exists(filepath.Join(etcdDir, "ca.key")) {
		return first + ". They are from an external CA; to list them: kubeadm certs check-expiration"
	}
	renew := []string{"kubeadm", "certs", "renew", "all"}
	if dir := filepath.Dir(etcdDir); dir != filepath.Join(n.Kubernetes, "pki") {
		renew = append(renew, "--cert-dir", dir)
	}
	return first + ": " + command.Join(renew)
}
