package cmd

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/robfig/cron/v3"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
)

// kubeHealth collects what the API server knows about one etcd cluster.
type kubeHealth struct {
	*connect.Kubernetes
	cluster *connect.Cluster
	deep    bool
	timeout time.Duration // for one member
}

// look asks for everything in parallel.
func (k *kubeHealth) look(whole context.Context) *health.Kubernetes {
	ctx, cancel := context.WithTimeout(whole, connect.APITimeout)
	defer cancel()
	found := &health.Kubernetes{
		Serves: k.serves(), Again: k.metrics, Uncounted: k.Uncounted, Podless: k.Podless,
		Encryption: health.Unknown[health.Encryption]("values are looked at with --deep"),
		Large:      health.Unknown[[]health.Object]("sizes are looked at with --deep"),
	}
	for _, server := range k.APIServers {
		found.Servers = append(found.Servers, health.APIServer(server))
	}
	var asked sync.WaitGroup
	asked.Go(func() { found.Metrics = k.metrics(ctx) })
	asked.Go(func() { found.Jobs = k.jobs(ctx) })
	asked.Go(func() { found.Agents = k.agents(ctx) })
	asked.Go(func() { found.Nodes = k.nodes(ctx) })
	asked.Go(func() { k.readKeys(whole, found) }) // without the timeout
	asked.Wait()
	if !k.deep {
		found.Counts = countsOf(found.Metrics)
	}
	return found
}

// serves returns which part of the API servers' data is in this etcd, or "" if they don't use
// it.
func (k *kubeHealth) serves() string {
	if !k.cluster.ControlPlane {
		return ""
	}
	return k.cluster.Name
}

// metrics returns the metrics of the API server that the kubeconfig names.
func (k *kubeHealth) metrics(ctx context.Context) health.Fact[*etcd.Metrics] {
	page, err := k.Client.CoreV1().RESTClient().Get().AbsPath("/metrics").DoRaw(ctx)
	if err != nil {
		return health.Unknown[*etcd.Metrics](whyNot("the API server's metrics", err))
	}
	metrics, err := etcd.ReadMetrics(bytes.NewReader(page), time.Now())
	if err != nil {
		return health.Unknown[*etcd.Metrics](etcd.Shorten(err))
	}
	return health.Known(metrics)
}

// whyNot says in a few words why something could not be read from Kubernetes.
func whyNot(what string, err error) string {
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
		counts[strings.TrimSuffix(labels["resource"]+"."+labels["group"], ".")] = int64(n)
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

func (k *kubeHealth) nodes(ctx context.Context) health.Fact[int] {
	// One node from the cache is enough: the API server returns the number of remaining nodes.
	list, err := k.Client.CoreV1().Nodes().List(ctx, metav1.ListOptions{Limit: 1})
	if err != nil {
		return health.Unknown[int](whyNot("nodes", err))
	}
	n := len(list.Items)
	if list.RemainingItemCount != nil {
		n += int(*list.RemainingItemCount)
	}
	return health.Known(n)
}

// jobs returns the CronJobs that back up etcd in the cluster, recognized by name,
// image or command.
func (k *kubeHealth) jobs(ctx context.Context) health.Fact[[]health.BackupJob] {
	crons, err := k.Client.BatchV1().CronJobs("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return health.Unknown[[]health.BackupJob](whyNot("CronJobs", err))
	}
	var found []health.BackupJob
	for i := range crons.Items {
		if job := &crons.Items[i]; !isOff(job) && backsUp(job.Name, &job.Spec.JobTemplate.Spec.Template.Spec) {
			found = append(found, cronBackup(job))
		}
	}
	return health.Known(found)
}

// agents returns what the backup agents say.
func (k *kubeHealth) agents(ctx context.Context) (found []health.Agent) {
	for _, b := range askAgents(ctx, k.Kubernetes, k.cluster.Cluster, k.timeout) {
		one := health.Agent{Name: strings.Trim(b.Namespace+"/"+b.Name, "/"), Text: strings.Join(append([]string{backupSummary(b)}, b.Reasons...), "; "), Fix: backupFix(b)}
		switch b.State {
		case agent.None:
			continue
		case agent.Good:
			one.Level = health.OK
		case agent.Unknown:
			one.Level = health.Unmeasured
		case agent.Damaged:
			one.Level = health.Critical
		default:
			one.Level = health.Warning
		}
		if b.Stored != nil {
			one.Age = b.Stored.Age
		}
		found = append(found, one)
	}
	return found
}

// isOff reports whether a job is suspended. A suspended job takes no backups and
// is never overdue.
func isOff(job *batchv1.CronJob) bool { return job.Spec.Suspend != nil && *job.Spec.Suspend }

// backsUp reports whether a container looks like a backup of etcd.
func backsUp(name string, spec *corev1.PodSpec) bool {
	for _, c := range spec.Containers {
		text := strings.ToLower(strings.Join(slices.Concat([]string{name, c.Image}, c.Command, c.Args), " "))
		if strings.Contains(text, "etcd") && (strings.Contains(text, "backup") || strings.Contains(text, "snapshot")) {
			return true
		}
	}
	return false
}

func cronBackup(job *batchv1.CronJob) health.BackupJob {
	found := health.BackupJob{Kind: "CronJob", Namespace: job.Namespace, Name: job.Name}
	if last := job.Status.LastSuccessfulTime; last != nil {
		found.LastSuccess = last.Time
	}
	found.Every = period(job.Spec.Schedule, time.Now())
	return found
}

// period returns the longest time between the next few runs of a CronJob's schedule, or 0 if the schedule can't be
// read or never runs.
func period(schedule string, now time.Time) (longest time.Duration) {
	parsed, err := cron.ParseStandard(schedule)
	if err != nil {
		return 0
	}
	last := parsed.Next(now)
	for range 10 { // covers more than a week for a schedule that skips days
		next := parsed.Next(last)
		if last.IsZero() || next.IsZero() {
			return 0
		}
		longest, last = max(longest, next.Sub(last)), next
	}
	return longest
}

// readKeys reads every key once, from a member that is not the leader, if --deep is given.
func (k *kubeHealth) readKeys(ctx context.Context, found *health.Kubernetes) {
	if !k.deep {
		return
	}
	client := k.cluster.Reader(ctx, k.timeout)
	if client == nil {
		const why = "no member could be read: a client certificate is needed, or none answers"
		found.Encryption, found.Large = health.Unknown[health.Encryption](why), health.Unknown[[]health.Object](why)
		found.Counts = health.Unknown[map[string]int64](why)
		return
	}
	prefix := keyPrefix(k.cluster)
	found.Encryption = health.SampleEncryption(ctx, client, prefix)
	found.Large, found.Counts = health.Largest(ctx, client, prefix)
}
