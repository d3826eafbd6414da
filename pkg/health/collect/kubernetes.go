package collect

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
)

// Kubernetes collects what the API server knows about one etcd cluster, for health.
type Kubernetes struct {
	Cluster *connect.Cluster
	Deep    bool          // read every key
	Timeout time.Duration // for one member
	// Agents asks the backup agents.
	Agents func(context.Context) []health.Agent
	// Objects returns [Observer.Objects].
	Objects func() health.Fact[etcd.ObjectSurvey]
}

func (k *Kubernetes) client() connect.Client { return k.Cluster.Kubernetes.Client }

// Collect asks for everything in parallel. The cluster must have been reached through Kubernetes.
func (k *Kubernetes) Collect(whole context.Context) *health.Kubernetes {
	ctx, cancel := context.WithTimeout(whole, connect.APITimeout)
	defer cancel()
	found := &health.Kubernetes{
		Serves: k.serves(), Again: k.metrics, Uncounted: k.Cluster.Kubernetes.Uncounted, Podless: k.Cluster.Kubernetes.Podless,
	}
	for _, server := range k.Cluster.Kubernetes.APIServers {
		found.Servers = append(found.Servers, health.APIServer(server))
	}
	var asked sync.WaitGroup
	asked.Go(func() { found.Metrics = k.metrics(ctx) })
	asked.Go(func() { found.Jobs = k.jobs(ctx, metav1.NamespaceAll) })
	asked.Go(func() { found.Agents = k.Agents(ctx) })
	asked.Go(func() { found.Nodes = k.nodes(ctx) })
	asked.Go(func() { k.readKeys(whole, found) }) // without the timeout
	asked.Wait()
	if !k.Deep {
		found.Counts = countsOf(found.Metrics)
	}
	return found
}

// CollectOnNode is Collect for the API server of the node whose disk is at root. The node must have its manifest.
func (k *Kubernetes) CollectOnNode(whole context.Context, root string) *health.Kubernetes {
	const unread = "--on-node doesn't list them"
	found := &health.Kubernetes{
		OnNode: true, Serves: k.Cluster.Name, Servers: []health.APIServer{health.APIServer(*k.Cluster.Node.APIServer)},
		Jobs: health.Unknown[[]health.BackupJob](unread), Nodes: health.Unknown[int](unread),
	}
	api, err := Observer{Cluster: k.Cluster, NodeRoot: root}.apiServer()
	found.Again = func(ctx context.Context) health.Fact[*etcd.Metrics] {
		if err != nil {
			return health.Unknown[*etcd.Metrics](etcd.Shorten(err))
		}
		return serverMetrics(ctx, api)
	}
	ctx, cancel := context.WithTimeout(whole, k.Timeout)
	defer cancel()
	found.Metrics = found.Again(ctx)
	found.Counts = countsOf(found.Metrics)
	k.readKeys(whole, found)
	return found
}

// serves returns which part of the API servers' data is in this etcd, or "" if they don't use
// it.
func (k *Kubernetes) serves() string {
	if !k.Cluster.ControlPlane {
		return ""
	}
	return k.Cluster.Name
}

// metrics returns the metrics of the API server that the kubeconfig names.
func (k *Kubernetes) metrics(ctx context.Context) health.Fact[*etcd.Metrics] {
	return serverMetrics(ctx, k.client().CoreV1())
}

func serverMetrics(ctx context.Context, api coreclient.CoreV1Interface) health.Fact[*etcd.Metrics] {
	page, err := api.RESTClient().Get().AbsPath("/metrics").DoRaw(ctx)
	if err != nil {
		return health.Unknown[*etcd.Metrics](WhyNot("the API server's metrics", err))
	}
	metrics, err := etcd.ReadMetrics(bytes.NewReader(page), time.Now())
	if err != nil {
		return health.Unknown[*etcd.Metrics](etcd.Shorten(err))
	}
	return health.Known(metrics)
}

// WhyNot says in a few words why something could not be read from Kubernetes.
func WhyNot(what string, err error) string {
	if apierrors.IsForbidden(err) {
		return what + " may not be read: the right is missing"
	}
	return what + ": " + etcd.Shorten(err)
}

// countsOf returns the number of keys of each resource, as the API server counts them. Before 1.34 the metric has
// another name.
func countsOf(metrics health.Fact[*etcd.Metrics]) health.Fact[map[string]int64] {
	if !metrics.Known() {
		return health.Unknown[map[string]int64](metrics.Reason)
	}
	counts := map[string]int64{}
	metrics.Value.Each("apiserver_resource_objects", func(labels map[string]string, n float64) {
		counts[resourceOf(labels)] = int64(n)
	})
	if len(counts) == 0 {
		metrics.Value.Each("apiserver_storage_objects", func(labels map[string]string, n float64) {
			counts[labels["resource"]] = int64(n)
		})
	}
	missing := slices.ContainsFunc(slices.Collect(maps.Values(counts)), func(n int64) bool { return n < 0 })
	started, _ := metrics.Value.Value("process_start_time_seconds")
	switch {
	case len(counts) == 0:
		return health.Unknown[map[string]int64]("the API server's metrics do not count objects")
	case missing && metrics.Value.Since(time.Unix(int64(started), 0)) < allCounted:
		return health.Unknown[map[string]int64]("the API server has just started, and has not counted all objects yet")
	}
	return health.Known(counts)
}

// allCounted is how long an API server may take to count all objects. It starts to count when it starts, when etcd
// may not answer yet, and tries again after 1 to 2.2 minutes (k8s.io/apiserver,
// pkg/registry/generic/registry/store.go, startObservingCount).
const allCounted = 3 * time.Minute

func (k *Kubernetes) nodes(ctx context.Context) health.Fact[int] {
	// One node from the cache is enough: the API server returns the number of remaining nodes.
	list, err := k.client().CoreV1().Nodes().List(ctx, metav1.ListOptions{Limit: 1})
	if err != nil {
		return health.Unknown[int](WhyNot("nodes", err))
	}
	n := len(list.Items)
	if list.RemainingItemCount != nil {
		n += int(*list.RemainingItemCount)
	}
	return health.Known(n)
}

// readKeys adds what the stored values show, if Deep is set.
func (k *Kubernetes) readKeys(ctx context.Context, found *health.Kubernetes) {
	if !k.Deep {
		found.Encryption = health.Unknown[health.Encryption]("values are looked at with --deep")
		found.Large = health.Unknown[[]health.Object]("sizes are looked at with --deep")
		return
	}
	survey := k.Objects()
	found.Large.Reason, found.Counts = survey.Reason, health.Fact[map[string]int64]{Value: survey.Value.Counts, Reason: survey.Reason}
	for _, object := range survey.Value.Largest {
		found.Large.Value = append(found.Large.Value, health.Object(object))
	}
	found.Encryption = health.Unknown[health.Encryption](noReader)
	if client := k.Cluster.Reader(ctx, k.Timeout); client != nil {
		ctx, cancel := context.WithTimeout(ctx, 6*k.Timeout) // for five pages and the prefix
		defer cancel()
		found.Encryption = health.SampleEncryption(ctx, client, keyPrefix(ctx, k.Cluster, client))
	}
}
