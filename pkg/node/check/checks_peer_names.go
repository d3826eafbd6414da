package check

import (
	"crypto/tls"
	"fmt"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// PeerNames finds that this node's etcd would refuse the other members for the names in their certificates. It takes those
// to be made like its own: each for its member's name, as kubeadm does, or all for one name.
func PeerNames(host node.Host, planned []restore.Target) []Obstacle {
	const flag = "peer-cert-allowed-cn"
	allowed, own := host.Setting(node.Etcd, flag), host.Setting(node.Etcd, "name")
	prefix := "peer-"
	if host.Setting(node.Etcd, "peer-client-cert-file") != "" {
		prefix = "peer-client-"
	}
	pair, err := tls.LoadX509KeyPair(checksFile{node.Etcd, prefix + "cert-file"}.on(host), checksFile{node.Etcd, prefix + "key-file"}.on(host))
	if allowed == "" || err != nil {
		return nil
	}
	var refused []string
	for _, m := range planned {
		name := pair.Leaf.Subject.CommonName
		if name == own {
			name = m.Name
		}
		if m.Name != own && !slices.Contains(strings.Split(allowed, ","), name) && !slices.Contains(refused, name) {
			refused = append(refused, name)
		}
	}
	if refused == nil {
		return nil
	}
	return []Obstacle{NewObstacle(FlagsKind,
		fmt.Sprintf("etcd would refuse a peer whose certificate is for %s, because its %s allows only %s", strings.Join(refused, " or "), flag, allowed),
		"correct or delete "+flag+" in "+host.Config(node.Etcd))}
}
