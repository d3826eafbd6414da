package facts

import (
	"cmp"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
)

// KeyPrefix returns the prefix of the API servers' keys, without the slash at its end, or "" if no API server is known.
func KeyPrefix(c *connect.Cluster) string {
	if c.Kubernetes != nil && len(c.Kubernetes.APIServers) > 0 {
		return "/" + strings.Trim(c.Kubernetes.APIServers[0].EtcdPrefix, "/")
	}
	return ""
}

// keyPrefix is KeyPrefix, or else Kubernetes' default.
func keyPrefix(c *connect.Cluster) string { return cmp.Or(KeyPrefix(c), "/registry") }
