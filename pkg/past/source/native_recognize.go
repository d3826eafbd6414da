package source

import (
	"context"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

// HasBootstrap reports whether data is that of k3s or RKE2. They keep the cluster's keys in etcd, encrypted with the
// servers' token (k3s pkg/cluster/storage.go).
func HasBootstrap(ctx context.Context, data past.Source) (bool, error) {
	for _, err := range data.Range(ctx, past.Span{From: "/bootstrap/", End: "/bootstrap0"}, 0) {
		return err == nil, err
	}
	return false, nil
}
