package check

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

// Own returns obstacles as those of this node's member.
func (n *Node) Own(found ...Obstacle) (own []Obstacle) {
	for _, o := range found {
		o.Member = n.Member
		own = append(own, o)
	}
	return own
}

// Obstacles returns what would keep this node's control plane from starting again, whatever data it gets.
func (n *Node) Obstacles() []Obstacle {
	host := n.Runner()
	found := slices.Concat(n.badCertificates(time.Now()), Credentials(host), Addresses(host), Volume(host))
	if len(found) == 0 { // otherwise they are replaced anyway
		found = CertificatesForRecovery(host)
	}
	if forced, _ := strconv.ParseBool(host.Setting(node.Etcd, "force-new-cluster")); forced {
		found = append(found, NewObstacle(ForcedKind, "etcd still has --force-new-cluster, so it removes the other members at every start",
			"delete that setting from "+host.Config(node.Etcd)))
	}
	if _, _, err := n.Encryption(); err != nil {
		found = append(found, NewObstacle(EncryptionKind, "can't read the API server's encryption keys: "+err.Error(),
			"check the file that kube-apiserver has as --encryption-provider-config"))
	}
	found = slices.Concat(found, FlagsForRecovery("/", host), K3sServer(n.Service))
	if host.Pod(node.APIServer) && kubeletIsDown("/") {
		found = append(found, NewObstacle(KubeletKind, "the kubelet doesn't run, so nothing would stop or start the control plane",
			"start it: systemctl start kubelet"))
	}
	if node.Restarting.Held() {
		found = append(found, NewObstacle(RestartKind, "tune --apply is restarting etcd",
			"wait until that restart has ended; if you can't wait, add --overrule restart, and the recovery ends it"))
	}
	return n.Own(found...)
}

// kubeletIsDown reports whether a machine has kubeadm's config for a kubelet, and no such process.
func kubeletIsDown(root string) bool {
	programs, _ := filepath.Glob(filepath.Join(root, "proc/[0-9]*/comm")) // the pattern is valid
	return exists(filepath.Join(root, "var/lib/kubelet/config.yaml")) && !slices.ContainsFunc(programs, func(file string) bool {
		name, _ := os.ReadFile(file) // the process may have ended
		return strings.HasPrefix(string(name), "kubelet")
	})
}

// neededCertificates are the flags for the certificates without which etcd or the API server doesn't work.
var neededCertificates = []struct {
	part             node.Part
	certificate, key string
}{
	{node.Etcd, "trusted-ca-file", ""}, {node.Etcd, "peer-trusted-ca-file", ""},
	{node.Etcd, "cert-file", "key-file"}, {node.Etcd, "peer-cert-file", "peer-key-file"},
	{node.APIServer, "etcd-cafile", ""}, {node.APIServer, "client-ca-file", ""},
	{node.APIServer, "etcd-certfile", "etcd-keyfile"}, {node.APIServer, "tls-cert-file", "tls-private-key-file"},
}

func (n *Node) badCertificates(now time.Time) (found []Obstacle) {
	var expired []string
	for _, flag := range neededCertificates {
		file := n.File(flag.part, flag.certificate)
		if file == "" {
			continue
		}
		c, err := readCertificate(file, n.File(flag.part, flag.key))
		if err == nil && flag.key == "" {
			err = ParseCAs(flag.part, flag.certificate, file)
		}
		switch {
		case errors.Is(err, fs.ErrPermission): // only root can recover, and it may read everything
		case err != nil:
			found = append(found, NewObstacle(CertificateKind, fmt.Sprintf("can't use the certificate %s: %v", file, err), "put that certificate and its key back"))
		case now.Before(c.NotBefore):
			found = append(found, NewObstacle(CertificateKind, "its certificates are not valid yet, so its clock is probably wrong",
				"set the clock; to see it: timedatectl"))
		case now.After(c.NotAfter) && flag.key == "":
			found = append(found, NewObstacle(CertificateKind, fmt.Sprintf("the CA %s expired on %s", file, c.NotAfter.Format(time.DateOnly)),
				"replace the CA, and the certificates that it has signed"))
		case now.After(c.NotAfter):
			expired = append(expired, fmt.Sprintf("%s (%s)", file, c.NotAfter.Format(time.DateOnly)))
		}
	}
	for _, file := range []string{n.File(node.ControllerManager, "kubeconfig"), n.File(node.Scheduler, "kubeconfig"), n.Runner().Keys().Admin} {
		if end := clientExpiry(file); !end.IsZero() && now.After(end) {
			expired = append(expired, fmt.Sprintf("%s (%s)", file, end.Format(time.DateOnly)))
		}
	}
	if len(expired) > 0 {
		found = append(found, NewObstacle(CertificateKind, "certificates have expired: "+strings.Join(expired, ", "), n.renewal()))
	}
	return found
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

// readCertificate returns the certificate in a file, if it fits the key. Without a key it is a bundle of CAs, of which
// it returns the one that expires last.
func readCertificate(file, key string) (last *x509.Certificate, err error) {
	if key != "" {
		pair, err := tls.LoadX509KeyPair(file, key)
		return pair.Leaf, err
	}
	text, err := os.ReadFile(file)
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil && (last == nil || c.NotAfter.After(last.NotAfter)) {
			last = c
		}
	}
	if err == nil && last == nil {
		err = errors.New("the file has none")
	}
	return last, err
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
