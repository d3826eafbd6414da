package collect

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
	jobs := (&Kubernetes{Cluster: &connect.Cluster{Kubernetes: &connect.Kubernetes{Client: client}}}).jobs(t.Context(), "")
	got := map[string]bool{} // has succeeded
	for _, job := range jobs.Value {
		got[job.Name] = !job.LastSuccess.IsZero()
	}
	if len(got) != 1 || !got["etcd-daily"] {
		t.Errorf("%v %s", got, jobs.Reason)
	}
}

func TestPeriod(t *testing.T) {
	friday := time.Date(2026, 11, 27, 17, 0, 0, 0, time.UTC)
	for schedule, want := range map[string]time.Duration{
		"*/30 * * * *":       30 * time.Minute,
		"0 2 * * *":          24 * time.Hour,
		"@daily":             24 * time.Hour,
		"0 2 * * 1-5":        72 * time.Hour, // over the weekend
		"0 2 * * 0":          7 * 24 * time.Hour,
		"TZ=UTC 15 3 * * *":  24 * time.Hour,
		"0 0 31 2 *":         0, // never
		"every now and then": 0,
		"":                   0,
	} {
		if got := period(schedule, friday); got != want {
			t.Errorf("%q: %s, want %s", schedule, got, want)
		}
	}
}
