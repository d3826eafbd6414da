package undo

import (
	"context"
	"errors"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// Only a Pod that was just removed without its kubelet's consent is waited for, by the cluster's clock.
func TestAwaitKubelets(t *testing.T) {
	c := newCluster(t)
	now := time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)
	c.put("namespaces/shop", &corev1.Namespace{ObjectMeta: metaOf("", "shop")})
	c.put("leases/kube-system/kube-scheduler", &coordinationv1.Lease{
		ObjectMeta: metaOf("kube-system", "kube-scheduler"), Spec: coordinationv1.LeaseSpec{RenewTime: &metav1.MicroTime{Time: now}},
	})
	for name, one := range map[string]struct {
		node    string
		grace   int64
		phase   corev1.PodPhase
		ago     time.Duration
		seconds string
	}{
		"forced":      {"node0", 30, corev1.PodRunning, 10 * time.Second, "40"},
		"no-grace":    {"node0", 0, corev1.PodRunning, 5 * time.Second, "15"},
		"long-grace":  {"node0", 3600, corev1.PodRunning, -time.Hour, "80"},
		"long-ago":    {"node0", 30, corev1.PodRunning, time.Minute, ""},
		"stopped":     {"node0", 30, corev1.PodFailed, 0, ""},
		"unscheduled": {"", 30, corev1.PodPending, 0, ""},
	} {
		pod := &corev1.Pod{
			ObjectMeta: metaOf("shop", name),
			Spec:       corev1.PodSpec{NodeName: one.node, RestartPolicy: corev1.RestartPolicyAlways, TerminationGracePeriodSeconds: &one.grace},
		}
		c.put("pods/shop/"+name, pod)
		pod.DeletionTimestamp, pod.Status.Phase = &metav1.Time{Time: now.Add(-one.ago)}, one.phase
		c.put("pods/shop/"+name, pod)
		c.delete("pods/shop/" + name)

		plan := c.plan(NewTarget("/registry", "", registry.Object{Resource: "pods", Namespace: "shop", Name: name}))
		ctx, cancel := context.WithCancel(t.Context())
		said := ""
		plan.step = func(text string) { said = text; cancel() }
		err := plan.awaitKubelets(ctx, past.Live{Client: c.client})
		cancel()
		want, wantErr := "", error(nil)
		if one.seconds != "" {
			want, wantErr = "waiting "+one.seconds+" seconds, because a kubelet may still be stopping "+plan.Objects[0].String(), context.Canceled
		}
		if said != want || !errors.Is(err, wantErr) {
			t.Errorf("%s: it says %q and returns %v, want %q", name, said, err, want)
		}
	}
}
