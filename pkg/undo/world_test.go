package undo

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
)

// On OpenShift a namespace comes back without what a second API server had in it, and the plan says so.
func TestOpenShift(t *testing.T) {
	c := newCluster(t)
	const route = "/openshift.io/routes/shop/web"
	etcdtest.Put(t, c.raw, "/kubernetes.io/namespaces/shop", string(registrytest.Stored(t, &corev1.Namespace{ObjectMeta: metaOf("", "shop")})))
	etcdtest.Put(t, c.raw, "/openshift.io/routes/other/web", "x")
	etcdtest.Put(t, c.raw, route, "x")
	for _, key := range []string{"/kubernetes.io/namespaces/shop", route, "/openshift.io/routes/other/web"} {
		if _, err := c.raw.Delete(t.Context(), key); err != nil {
			t.Fatal(err)
		}
	}
	etcdtest.Put(t, c.raw, "/kubernetes.io/namespaces/other", "x")
	plan := c.plan(NewTarget("/kubernetes.io", "", registry.Object{Resource: "namespaces", Name: "shop"}))
	if len(plan.Objects) != 1 || len(plan.Left) != 1 || plan.Left[0].String() != "routes shop/web" {
		t.Errorf("%v come back, %v stay deleted", plan.Objects, plan.Left)
	}
}
