package inspect

import (
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/client-go/rest"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
)

// clusterStatus is the status of one cluster, for -o json and for the view.
type clusterStatus struct {
	Context   string            `json:"context,omitempty"`  // with --all-contexts; otherwise the report adds it
	Provider  string            `json:"provider,omitempty"` // the cloud that hides this etcd
	Cluster   string            `json:"cluster"`
	Namespace string            `json:"namespace,omitempty"`
	Distro    string            `json:"distro,omitempty"`
	Owner     string            `json:"owner,omitempty"`
	Way       connect.Transport `json:"way"` // "direct", "port-forward", "exec", "on-node", "relay", "helper", "ssh"
	etcd.Overview
	Verdict health.Verdict `json:"verdict"`
	Spread  time.Duration  `json:"spread"` // between the first and the last member's answer
	Notes   []string       `json:"notes,omitempty"`
	diagnosis
	// Backups are the continuous backups. There is none if that can't be looked up, as with most --endpoints.
	Backups []agent.Backup `json:"backups,omitempty"`
	// NewestSnapshot is one that k3s or RKE2 has taken by itself. It is only looked for if there is no agent.
	NewestSnapshot *source.NativeSnapshot `json:"newestSnapshot,omitempty"`

	// Hidden is set if a kubeconfig can't lead to this cluster's etcd. There are no members then.
	Hidden *hiddenStatus `json:"hidden,omitempty"`

	own       source.NativeSet
	backupFix command.Text // for the finding of judgeBackup
	alone     string       // with --all-contexts, the command that shows only this context
}

// observe asks all clusters in parallel.
func (o *statusOptions) observe(ctx context.Context, reached []*connect.Cluster) ([]clusterStatus, error) {
	if o.surveys == nil {
		o.surveys = make([]collect.Survey, len(reached))
	}
	config, err := loginFor(&o.Target, reached)
	if err != nil {
		return nil, err
	}
	return o.observeWith(ctx, reached, config)
}

// observeWith is observe with the login for the API servers, which may be nil.
func (o *statusOptions) observeWith(ctx context.Context, reached []*connect.Cluster, config *rest.Config) ([]clusterStatus, error) {
	clusters := make([]clusterStatus, len(reached))
	var group errgroup.Group
	for i, c := range reached {
		group.Go(func() error {
			backups := make(chan []agent.Backup, 1)
			group.Go(func() error { backups <- collect.Backups(ctx, c, o.NodeRoot, o.Timeout); return nil })
			observer := collect.Observer{Cluster: c, NodeRoot: o.NodeRoot, Timeout: o.Timeout, Survey: &o.surveys[i], Config: config, Evidence: o.Format.Wide}
			found, err := observer.Collect(ctx, nil)
			continuous := <-backups
			if !hasAgent(continuous) {
				found.Snapshots = collect.Snapshots(ctx, c, o.NodeRoot, o.Timeout)
			}
			var jobs []health.BackupJob
			if len(continuous) > 0 && !hasAgent(continuous) {
				jobs = collect.SystemJobs(ctx, c, o.Timeout).Value // if they can't be listed, no backup is known
			}
			clusters[i] = o.judge(observed(&o.Target, c, found), continuous, jobs)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	if k := reached[0].Kubernetes; k != nil && o.Name == "" {
		return withPodless(clusters, k.Podless), nil
	}
	return clusters, nil
}

func hasAgent(backups []agent.Backup) bool {
	return slices.ContainsFunc(backups, func(b agent.Backup) bool { return b.State != agent.None })
}

func (o *statusOptions) judge(c health.RecordedCluster, backups []agent.Backup, jobs []health.BackupJob) clusterStatus {
	seen, flags := c.Facts.Observation, hintFlags(o.Session, c)
	status := newClusterStatus(c, seen.Overview)
	status.Verdict = health.Evaluate(seen).Verdict(seen.Tally)
	status.Verdict.Fix = status.Verdict.Fix.With(flags)
	status.Verdict.Alternatives = advice.WithFlags(status.Verdict.Alternatives, flags)
	status.diagnosis = diagnose(seen, o.Format.Wide)
	status.Notes, status.Backups = slices.Concat(c.Notes, health.Unchecked(seen)), backups
	if own := c.Facts.Snapshots.Value; len(own.Snapshots) > 0 && !hasAgent(backups) {
		status.own, status.NewestSnapshot = own, &own.Snapshots[0]
	}
	o.judgeBackup(&status, jobs)
	status.backupFix = status.backupFix.With(flags)
	return status
}

// withPodless adds the etcds that the API servers use and that could not be asked: a missing one as a cluster without
// members, an external one as a note.
func withPodless(clusters []clusterStatus, podless []discover.Podless) []clusterStatus {
	for _, p := range podless {
		if !p.Missing {
			clusters[0].Notes = append(slices.Clip(clusters[0].Notes), fmt.Sprintf("%s; %s", p, p.Fix()))
			continue
		}
		clusters = append(clusters, clusterStatus{Cluster: p.Name, Namespace: clusters[0].Namespace, Way: clusters[0].Way,
			Overview: etcd.Overview{At: clusters[0].At, Members: []etcd.MemberView{}},
			Verdict:  health.Verdict{Level: etcd.LevelCritical, State: etcd.Unknown, Summary: p.String(), Fix: p.Fix()},
		})
	}
	return clusters
}

func newClusterStatus(c health.RecordedCluster, overview etcd.Overview) clusterStatus {
	var first, last time.Time
	for _, m := range overview.Members {
		if m.Status == nil || m.Status.At.IsZero() {
			continue
		}
		if at := m.Status.At; first.IsZero() || at.Before(first) {
			first = at
		}
		if at := m.Status.At; at.After(last) {
			last = at
		}
	}
	return clusterStatus{
		Cluster: c.Name, Namespace: c.Namespace, Distro: c.Distro, Owner: c.Owner,
		Way: connect.Transport(c.Way), Overview: overview, Spread: last.Sub(first), Notes: c.Notes,
	}
}

func (c clusterStatus) answers() int {
	count := 0
	for _, m := range c.Members {
		if m.Status != nil {
			count++
		}
	}
	return count
}
