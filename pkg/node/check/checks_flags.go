package check

import (
	"fmt"
	"path"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

// OtherPrefix finds an API server that would not see the objects in some data, and so would start an empty cluster. own is its prefix.
func OtherPrefix(host node.Host, o Origin, own string) []Obstacle {
	if o.Prefix == "" || o.Prefix == own || !host.Pod(node.APIServer) { // a server of k3s may have no API server
		return nil
	}
	return []Obstacle{NewObstacle(FlagsKind,
		fmt.Sprintf("%s has its objects under %q, but the API server's etcd-prefix is %q", o.name(), path.Clean(o.Prefix), path.Clean(own)),
		"correct etcd-prefix in "+host.Config(node.APIServer))}
}

// flagsForRecovery finds that etcd rejects the flags in its manifest. New data would not start it. root is the node's disk.
func flagsForRecovery(root string, host node.Host) (found []Obstacle) {
	if !host.Pod(node.Etcd) {
		return nil
	}
	local, err := discover.ReadNode(root)
	if err != nil { // a recovery has moved the manifest away
		return nil
	}
	for _, c := range local.Clusters {
		if c.Manifest != host.Config(node.Etcd) {
			continue
		}
		if why := rejection(root, c); why != "" {
			found = append(found, NewObstacle(FlagsKind, "etcd doesn't start with its flags; "+why,
				"correct that flag in "+c.Manifest+"; that may be all that etcd needs"))
		}
	}
	return found
}
