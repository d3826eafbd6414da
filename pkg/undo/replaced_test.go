package undo

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// Only what revert can bring back is named, or the advice would never end.
func TestNodeThatRegisteredAgain(t *testing.T) {
	c := newCluster(t)
	node := func(uid, addresses string, taints ...string) *corev1.Node {
		n := &corev1.Node{ObjectMeta: metaOf("", "a"), Spec: corev1.NodeSpec{PodCIDR: addresses, PodCIDRs: []string{addresses}}}
		n.UID = types.UID(uid)
		for _, key := range taints {
			n.Spec.Taints = append(n.Spec.Taints, corev1.Taint{Key: key, Effect: corev1.TaintEffectNoSchedule})
		}
		return n
	}
	c.put("minions/a", node("old", "10.0.1.0/24", "gpu", corev1.TaintNodeUnreachable))
	c.delete("minions/a")
	for _, test := range []struct{ taints, want []string }{
		{[]string{corev1.TaintNodeNotReady}, []string{".spec.taints"}},
		{[]string{"gpu", corev1.TaintNodeNotReady}, nil},
	} {
		c.put("minions/a", node("new", "10.0.2.0/24", test.taints...))
		plan := c.plan(NewTarget("/registry", "", registry.Object{Resource: "nodes", Name: "a"}))
		if len(plan.Left) != 1 || !slices.Equal(plan.Left[0].Differs, test.want) {
			t.Errorf("with the taints %q: got %+v, want %q", test.taints, plan.Left, test.want)
		}
	}
}
