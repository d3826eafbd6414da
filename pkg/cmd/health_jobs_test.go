package cmd

import (
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
)

// TestBackupJobs: a job that is suspended neither counts as a
// backup nor is overdue.
func TestBackupJobs(t *testing.T) {
	on := time.Now().Add(-time.Hour)
	cron := func(name string, suspended bool) *batchv1.CronJob {
		job := &batchv1.CronJob{ObjectMeta: metav1.ObjectMeta{Namespace: "ops", Name: name}}
		job.Spec.Schedule, job.Spec.Suspend = "@daily", &suspended
		job.Spec.JobTemplate.Spec.Template.Spec.Containers = []corev1.Container{{Command: []string{"etcdctl", "snapshot", "save"}}}
		job.Status.LastSuccessfulTime = &metav1.Time{Time: on}
		return job
	}
	client := fake.NewClientset(cron("etcd-daily", false), cron("etcd-of-old", true))
	jobs := (&kubeHealth{Kubernetes: &connect.Kubernetes{Client: client}}).jobs(t.Context())
	got := map[string]bool{} // has succeeded
	for _, job := range jobs.Value {
		got[job.Name] = !job.LastSuccess.IsZero()
	}
	if len(got) != 1 || !got["etcd-daily"] {
		t.Errorf("%v %s", got, jobs.Reason)
	}
}
