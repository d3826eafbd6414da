package collect

import (
	"context"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/top"
)

// usualQuotas are the limits of the database that the providers document for their usual clusters. No metric has the real one.
var usualQuotas = map[string]int64{"EKS": 8 << 30, "GKE": 6 << 30, "AKS": 8 << 30}

// Storage is what the API server's metrics say about a hidden etcd. Uncounted is why Objects is empty.
type Storage struct {
	top.Measured
	Uncounted string
}

// HiddenStorage reads the API server's metrics. provider may be empty.
func HiddenStorage(ctx context.Context, k *connect.Kubernetes, provider string, timeout time.Duration) health.Fact[Storage] {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	metrics := serverMetrics(ctx, k.Client.CoreV1())
	if !metrics.Known() {
		return health.Unknown[Storage](metrics.Reason)
	}
	counts := countsOf(metrics)
	s := Storage{top.Measured{Quota: usualQuotas[provider], Objects: counts.Value, Bytes: map[string]int64{}}, counts.Reason}
	metrics.Value.Each("apiserver_storage_size_bytes", func(_ map[string]string, n float64) { s.Size = max(s.Size, int64(n)) })
	if s.Size > s.Quota+s.Quota/10 { // this cluster has a higher limit, as the larger tiers of EKS do
		s.Quota = 0
	}
	metrics.Value.Each("apiserver_resource_size_estimate_bytes", func(labels map[string]string, n float64) { s.Bytes[resourceOf(labels)] = int64(n) })
	return health.Known(s)
}

func resourceOf(labels map[string]string) string {
	return strings.TrimSuffix(labels["resource"]+"."+labels["group"], ".")
}
