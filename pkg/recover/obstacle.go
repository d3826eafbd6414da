package recover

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
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
)

// ObstacleKind is a kind of [Obstacle].
type ObstacleKind string

// The kinds of obstacles.
const (
	BadCertificate ObstacleKind = "certificate" // it, a key or a kubeconfig is missing, damaged, or not valid now
	ForcedCluster  ObstacleKind = "force-new-cluster"
	NoKubelet      ObstacleKind = "kubelet"
	UnknownKeys    ObstacleKind = "encryption-config" // the file is not understood; the API server may still accept it
	MissingKey     ObstacleKind = "encryption-key"
	NoSpace        ObstacleKind = "space"
	ClosedPort     ObstacleKind = "port"      // of the recovery
	BusyPort       ObstacleKind = "busy-port" // another program has it
	ClosedPeerPort ObstacleKind = "peer-port" // of etcd
)

// Uncertain are the kinds that may be wrong about an unusual node, so a user can overrule them.
func Uncertain() []ObstacleKind {
	return []ObstacleKind{
		BadCertificate, NoKubelet, UnknownKeys, ClosedPort, ClosedPeerPort, node.RestartObstacle,
		nodecheck.LostKind, nodecheck.CAKind, nodecheck.VersionKind, nodecheck.FlagsKind,
	}
}

// Obstacle is something on a node that would make a recovery fail.
type Obstacle struct {
	Kind    ObstacleKind `json:"kind"`
	Member  string       `json:"member"`
	Problem string       `json:"problem"`
	Fix     string       `json:"fix"` // what to do on the node; a command in it is at its end
}

// ObstacleError is [ErrRefused] for obstacles that were found in advance.
type ObstacleError struct{ Obstacles []Obstacle }

func (e *ObstacleError) Unwrap() error { return ErrRefused }

func (e *ObstacleError) Error() string {
	return ErrRefused.Error() + ": " + strings.Join(e.Problems(), "\n")
}

// Problems returns each problem once, after the members that have it.
func (e *ObstacleError) Problems() []string {
	return e.lines("%s: %s", func(o Obstacle) string { return o.Problem })
}

// Fixes returns each fix once, with the members that need it.
func (e *ObstacleError) Fixes() []string {
	return e.lines("on %s, %s", func(o Obstacle) string { return o.Fix })
}

func (e *ObstacleError) lines(format string, text func(Obstacle) string) []string {
	var texts []string
	members := map[string][]string{}
	for _, o := range e.Obstacles {
		if members[text(o)] == nil {
			texts = append(texts, text(o))
		}
		members[text(o)] = append(members[text(o)], o.Member)
	}
	for i, t := range texts {
		slices.Sort(members[t])
		texts[i] = fmt.Sprintf(format, strings.Join(slices.Compact(members[t]), ", "), t)
	}
	return texts
}

// Obstacles returns what would make any recovery fail on this node. [Node.Lacks] and [Node.Meet] find those that depend
// on the data and on the other nodes.
func (n *Node) Obstacles() []Obstacle {
	found := append(n.badCertificates(time.Now()), n.obstacles(BadCertificate, nodecheck.Credentials(n.host()))...)
	found = slices.Concat(found, n.obstacles(nodecheck.AddressKind, nodecheck.Addresses(n.host())), n.obstacles(nodecheck.VolumeKind, nodecheck.Volume(n.host())))
	if len(found) == 0 { // otherwise they are replaced anyway
		found = n.obstacles(BadCertificate, nodecheck.CertificatesForRecovery(n.host()))
	}
	if _, err := n.trust(); err != nil {
		found = append(found, n.obstacle(BadCertificate, err.Error(), "give etcd a --peer-cert-file, a --peer-key-file and a --peer-trusted-ca-file"))
	}
	if forced, _ := strconv.ParseBool(n.host().Setting(node.Etcd, "force-new-cluster")); forced {
		found = append(found, n.obstacle(ForcedCluster, "etcd still has --force-new-cluster, so it removes the other members at every start",
			"delete that setting from "+n.host().Config(node.Etcd)))
	}
	if _, _, err := n.encryption(); err != nil {
		found = append(found, n.obstacle(UnknownKeys, "can't read the API server's encryption keys: "+err.Error(), "check the file that kube-apiserver has as --encryption-provider-config"))
	}
	found = slices.Concat(found, n.obstacles(nodecheck.FlagsKind, nodecheck.FlagsForRecovery("/",
		n.host())), n.obstacles(nodecheck.K3sKind, nodecheck.K3sServer(n.service)))
	if n.host().Pod(node.APIServer) && kubeletIsDown("/") {
		found = append(found, n.obstacle(NoKubelet, "the kubelet doesn't run, so nothing would stop or start the control plane", "start it: systemctl start kubelet"))
	}
	if node.Restarting.Held() {
		found = append(found, n.obstacle(node.RestartObstacle, "tune --apply is restarting etcd",
			"wait until that restart has ended; if you can't wait, add --overrule restart, and the recovery ends it"))
	}
	return found
}

func (n *Node) obstacle(kind ObstacleKind, problem, fix string) Obstacle {
	return Obstacle{Kind: kind, Member: n.Member, Problem: problem, Fix: fix}
}

func (n *Node) obstacles(kind ObstacleKind, findings []nodecheck.Finding) (found []Obstacle) {
	for _, f := range findings {
		found = append(found, n.obstacle(kind, f.Problem, f.Fix))
	}
	return found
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
		file := n.file(flag.part, flag.certificate)
		if file == "" {
			continue
		}
		c, err := readCertificate(file, n.file(flag.part, flag.key))
		if err == nil && flag.key == "" {
			err = nodecheck.ParseCAs(flag.part, flag.certificate, file)
		}
		switch {
		case errors.Is(err, fs.ErrPermission): // only root can recover, and it may read everything
		case err != nil:
			found = append(found, n.obstacle(BadCertificate, fmt.Sprintf("can't use the certificate %s: %v", file, err), "put that certificate and its key back"))
		case now.Before(c.NotBefore):
			found = append(found, n.obstacle(BadCertificate, "its certificates are not valid yet, so its clock is probably wrong", "set the clock; to see it: timedatectl"))
		case now.After(c.NotAfter) && flag.key == "":
			found = append(found, n.obstacle(BadCertificate, fmt.Sprintf("the CA %s expired on %s", file, c.NotAfter.Format(time.DateOnly)),
				"replace the CA, and the certificates that it has signed"))
		case now.After(c.NotAfter):
			expired = append(expired, fmt.Sprintf("%s (%s)", file, c.NotAfter.Format(time.DateOnly)))
		}
	}
	for _, file := range []string{n.file(node.ControllerManager, "kubeconfig"), n.file(node.Scheduler, "kubeconfig"), n.host().Keys().Admin} {
		if end := clientExpiry(file); !end.IsZero() && now.After(end) {
			expired = append(expired, fmt.Sprintf("%s (%s)", file, end.Format(time.DateOnly)))
		}
	}
	if len(expired) > 0 {
		found = append(found, n.obstacle(BadCertificate, "certificates have expired: "+strings.Join(expired, ", "), n.renewal()))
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
	switch system := n.host().System(); {
	case system.Plain():
		return "renew those of Kubernetes, and restart its pods: kubeadm certs renew all\nfor those of etcd, " + system.Renew()
	case system.Known():
		return "that may be all that is wrong: " + system.Renew()
	}
	etcdDir := filepath.Dir(n.etcdAuthority())
	if !exists(filepath.Join(etcdDir, "ca.key")) {
		return first + ". They are from an external CA; to list them: kubeadm certs check-expiration"
	}
	renew := []string{"kubeadm", "certs", "renew", "all"}
	if dir := filepath.Dir(etcdDir); dir != filepath.Join(n.Kubernetes, "pki") {
		renew = append(renew, "--cert-dir", dir)
	}
	return first + ": " + command.Join(renew)
}
