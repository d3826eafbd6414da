package checks

import (
	"github.com/kubectl-etcd/kubectl-etcd/internal/node"
	"github.com/kubectl-etcd/kubectl-etcd/internal/node/nodestate"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
)

// FlagsKind is the kind of obstacle for [Flags].
const FlagsKind = "flags"

// Flags finds that etcd rejects the flags in its manifest. New data would not start it. root is the node's disk.
func Flags(root string, host node.Host) (found []Finding) {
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
		if why := nodestate.Rejection(root, c); why != "" {
			found = append(found, Finding{"etcd doesn't start with its flags; " + why, "correct that flag in " + c.Manifest + "; that may be all that etcd needs"})
		}
	}
	return found
}
