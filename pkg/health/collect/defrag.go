package collect

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/lock"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
)

// Defrag collects the facts for a defragmentation.
type Defrag struct {
	Cluster *connect.Cluster
	Timeout time.Duration // for one member
	Archive func(context.Context) health.Fact[health.Archive]
	// NodeRoot is where the node's disk is mounted, with --on-node.
	NodeRoot string
	Now      func() time.Time
}

// Collect collects the state of the members, of their disks and of what depends on them.
func (d Defrag) Collect(ctx context.Context) (f maintain.DefragFacts, err error) {
	c := d.Cluster
	if f.Overview, err = c.Observe(ctx, d.Timeout); err != nil {
		return f, err
	}
	f.Around = map[etcd.ID]maintain.Around{}
	archive := orSnapshots(d.Archive(ctx), Snapshots(ctx, c, d.NodeRoot, d.Timeout))
	f.Backup = maintain.Backup{Newest: latest(archive.Value.LastCapture, archive.Value.LastBase), Reason: archive.Reason}
	var (
		asked sync.WaitGroup
		mu    sync.Mutex
	)
	for _, view := range f.Overview.Members {
		at := slices.IndexFunc(c.Members, func(m *connect.Member) bool { return m.Name == view.Source })
		if at < 0 || view.ID() == 0 {
			continue
		}
		asked.Go(func() {
			around := d.around(ctx, c.Members[at], view.Status)
			mu.Lock()
			defer mu.Unlock()
			f.Around[view.ID()] = around
		})
	}
	holder, err := lock.Look(ctx, c.Sources(), d.Timeout)
	if err != nil {
		f.LockUnseen = etcd.Shorten(err)
	}
	f.Locked, f.LockedBy = holder.Left, holder.Work.String()
	f.Contents, f.Nodes = Contents(ctx, c, f.Overview, d.Timeout), TuneFlags(c, f.Overview)
	f.System = Recognise(ctx, c, f.Overview, d.Timeout)
	asked.Wait()
	f.At = d.Now()
	return f, ctx.Err()
}

func (d Defrag) around(ctx context.Context, m *connect.Member, status *etcd.Status) maintain.Around {
	c := d.Cluster
	var around maintain.Around
	if m.Pod != nil {
		around.Liveness = m.Pod.Liveness
		if c.Kubernetes != nil {
			around.APIServers, around.Ours = dependents(c.Kubernetes.APIServers, *m.Pod, c.Kubernetes.Host)
		}
		if c.Node != nil {
			around.DiskFree = diskFree(c.Node.DataDir)
		}
	}
	metrics, err := d.metricsOf(ctx, m)
	if err != nil {
		around.Unseen = etcd.Shorten(err)
		return around
	}
	around.Busy = busyWith(metrics)
	if _, ofEtcd := metrics.Value("etcd_server_has_leader"); !ofEtcd {
		around.Unseen = "its metrics are empty, or not etcd's"
	}
	if status != nil { // a member that is being defragmented has only its metrics
		around.Speed, around.SpeedFrom = earlierSpeed(metrics, status.DBSizeInUse)
	}
	return around
}

// metricsOf returns a member's metrics, within the timeout.
func (d Defrag) metricsOf(ctx context.Context, m *connect.Member) (*etcd.Metrics, error) {
	ctx, cancel := context.WithTimeout(ctx, d.Timeout)
	defer cancel()
	return m.Metrics(ctx)
}

// Busy returns the reasons why a member must not be defragmented now. seen says that they were known when the plan
// was made, so there was no warning that they are unknown.
func (d Defrag) Busy(ctx context.Context, id etcd.ID, seen bool) []string {
	unseen := errors.New("it does not answer")
	for _, m := range d.Cluster.Members {
		client := etcd.ControlOf(m.Source)
		if client == nil {
			continue
		}
		bounded, cancel := context.WithTimeout(ctx, d.Timeout)
		status, err := client.Status(bounded)
		cancel()
		if err != nil || status.MemberID != id {
			continue
		}
		metrics, err := d.metricsOf(ctx, m)
		if err == nil {
			return busyWith(metrics)
		}
		unseen = err
	}
	if !seen {
		return nil
	}
	return []string{"no longer reports whether it is sending a snapshot: " + etcd.Shorten(unseen)}
}

// busyWith returns those reasons from a member's metrics. A snapshot that is being sent holds pages, and a
// defragmentation would wait for it while the member is blocked. Running snapshots are the calls that have started
// and not ended.
func busyWith(metrics *etcd.Metrics) (busy []string) {
	above := func(text string, value float64) {
		if value > 0 {
			busy = append(busy, text)
		}
	}
	value := func(name string, labels ...string) float64 {
		v, _ := metrics.Value(name, labels...)
		return v
	}
	snapshot := []string{"grpc_service", "etcdserverpb.Maintenance", "grpc_method", "Snapshot"}
	above("is being defragmented already", value("etcd_disk_defrag_inflight"))
	above("is sending a snapshot", value("grpc_server_started_total", snapshot...)-value("grpc_server_handled_total", snapshot...))
	above("sends its database to another member", value("etcd_network_snapshot_send_inflights_total"))
	above("is receiving the database of another member", value("etcd_server_snapshot_apply_in_progress_total"))
	return busy
}

// earlierSpeed returns bytes per second, assuming that the database had its present size during
// earlier defragmentations.
func earlierSpeed(metrics *etcd.Metrics, inUse int64) (speed float64, from string) {
	seconds, times := metrics.Sum("etcd_disk_backend_defrag_duration_seconds")
	if times == 0 || seconds <= 0 {
		return 0, ""
	}
	average := seconds / float64(times)
	return float64(inUse) / average, fmt.Sprintf("measured: its %d before took %.1fs each", times, average)
}
