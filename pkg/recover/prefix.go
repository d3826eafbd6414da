package recover

import (
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

const usualPrefix = "/registry/"

// keyPrefix is the prefix of an API server's keys, with the last slash. The zero value is the usual one.
type keyPrefix string

// of moves a key, or the beginning of keys, from the usual prefix to this one.
func (p keyPrefix) of(usual string) string {
	if p == "" {
		return usual
	}
	return string(p) + strings.TrimPrefix(usual, usualPrefix)
}

// prefix returns the prefix of this node's API server. The reader of the node has refused settings that can't be read.
func (n *Node) prefix() keyPrefix {
	return keyPrefix(input.KeyPrefix(n.Runner().Setting(node.APIServer, "etcd-prefix")))
}
