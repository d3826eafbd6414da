package collect

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/robfig/cron/v3"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
)

// jobs returns the CronJobs that back up etcd in the cluster, recognized by name,
// image or command.
func (k *Kubernetes) jobs(ctx context.Context, namespace string) health.Fact[[]health.BackupJob] {
	crons, err := k.client().BatchV1().CronJobs(namespace).List(ctx, metav1.ListOptions{})
	if err != nil {
		return health.Unknown[[]health.BackupJob](WhyNot("CronJobs", err))
	}
	var found []health.BackupJob
	for i := range crons.Items {
		if job := &crons.Items[i]; !isOff(job) && backsUp(job.Name, &job.Spec.JobTemplate.Spec.Template.Spec) {
			found = append(found, cronBackup(job))
		}
	}
	return health.Known(found)
}

// SystemJobs returns the CronJobs in kube-system that back up etcd. Any tenant can create one elsewhere.
func SystemJobs(ctx context.Context, c *connect.Cluster, timeout time.Duration) health.Fact[[]health.BackupJob] {
	if c.Kubernetes == nil {
		return health.Unknown[[]health.BackupJob]("etcd was reached without Kubernetes")
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return (&Kubernetes{Cluster: c}).jobs(ctx, metav1.NamespaceSystem)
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
