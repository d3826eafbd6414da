package collect

import (
	"cmp"
	"context"
	"errors"
	"path"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// KeyPrefix returns the prefix of the API servers' keys, without the slash at its end, or "" if no API server is known.
func KeyPrefix(c *connect.Cluster) string {
	if c.Kubernetes != nil && len(c.Kubernetes.APIServers) > 0 && c.Kubernetes.APIServers[0].Pod != "" { // not from a node's annotation
		return path.Join("/", c.Kubernetes.APIServers[0].EtcdPrefix)
	}
	return ""
}

// keyPrefix is KeyPrefix, or else the prefix in etcd's keys, or else Kubernetes' default. It has no slash at its end. Of
// several clusters it takes one that runs, so it is only for what concerns the whole etcd.
func keyPrefix(ctx context.Context, c *connect.Cluster, client *etcd.Client) string {
	prefix := KeyPrefix(c)
	if prefix == "" {
		var err error
		prefix, err = past.FindPrefix(ctx, past.Live{Client: client}) // the caller's next read reports other errors
		if several, ok := errors.AsType[*past.SeveralPrefixesError](err); ok {
			prefix = several.Newest(ctx, past.Live{Client: client})
		}
	}
	return strings.TrimSuffix(cmp.Or(prefix, "/registry"), "/")
}

// Prefixes returns the key prefixes of all clusters in an etcd that can be found in time.
func Prefixes(ctx context.Context, c *connect.Cluster, timeout time.Duration) (all registry.Prefixes) {
	client := c.Reader(ctx, timeout)
	if client == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	prefix, err := past.FindPrefix(ctx, past.Live{Client: client})
	if err == nil {
		return registry.Prefixes{prefix}
	}
	if several, ok := errors.AsType[*past.SeveralPrefixesError](err); ok {
		for _, tenant := range several.Tenants {
			all = append(all, tenant.Prefix)
		}
	}
	return all
}
