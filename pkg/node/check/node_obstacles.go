package check

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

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
	host, k, now := n.Runner(), n.keyring(n.localServers()), time.Now()
	found := slices.Concat(n.invalidCertificates(k, now), Credentials(host), Addresses(host), Volume(host))
	if len(found) == 0 { // otherwise they are replaced anyway
		found = n.localMisfits(k, now)
	}
	if forced, _ := strconv.ParseBool(host.Setting(node.Etcd, "force-new-cluster")); forced {
		found = append(found, NewObstacle(ForcedKind, "etcd still has --force-new-cluster, so it removes the other members at every start",
			"delete that setting from "+host.Config(node.Etcd)))
	}
	if _, _, err := n.Encryption(); err != nil {
		found = append(found, NewObstacle(EncryptionKind, "can't read the API server's encryption keys: "+err.Error(),
			"check the file that kube-apiserver has as --encryption-provider-config"))
	}
	found = slices.Concat(found, flagsForRecovery("/", host), k3sServer(n.Service))
	if host.Pod(node.APIServer) && KubeletIsDown("/") {
		found = append(found, NewObstacle(KubeletKind, "the kubelet doesn't run, so nothing would stop or start the control plane",
			"start it: systemctl start kubelet"))
	}
	if node.Restarting.Held() {
		found = append(found, NewObstacle(RestartKind, "tune --apply is restarting etcd",
			"wait until that restart has ended; if you can't wait, add --overrule restart, and the recovery ends it"))
	}
	return n.Own(found...)
}

// KubeletIsDown reports whether a machine has kubeadm's config for a kubelet, and no such process.
func KubeletIsDown(root string) bool {
	programs, _ := filepath.Glob(filepath.Join(root, "proc/[0-9]*/comm")) // the pattern is valid
	return exists(filepath.Join(root, "var/lib/kubelet/config.yaml")) && !slices.ContainsFunc(programs, func(file string) bool {
		name, _ := os.ReadFile(file) // the process may have ended
		return strings.HasPrefix(string(name), "kubelet")
	})
}
