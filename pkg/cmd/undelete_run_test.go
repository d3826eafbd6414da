package cmd

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

// What the garbage collector deletes during the check comes back, even if etcd was compacted since the plan
// was made.
func TestUndeleteCollectedAfterCompaction(t *testing.T) {
	t.Parallel()
	cluster, _ := upkeepCluster(t, etcdtest.Options{})
	live := past.Live{Client: cluster.Open(cluster.Leader())}
	raw, ctx := live.Raw(), t.Context()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	const shop = "/registry/configmaps/shop/"
	must(raw.Put(ctx, "/registry/namespaces/shop", string(registrytest.Stored(t, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop", UID: "shop"}}))))
	for name, owners := range map[string][]metav1.OwnerReference{
		"owner": nil, "lost-by-hand": nil, "lost-to-collector": {{APIVersion: "v1", Kind: "ConfigMap", Name: "owner", UID: "owner"}},
	} {
		object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, UID: types.UID(name), OwnerReferences: owners}}
		must(raw.Put(ctx, shop+name, string(registrytest.Stored(t, object))))
	}
	must(raw.Delete(ctx, "/registry/", clientv3.WithPrefix()))
	s, _, _ := testSession(nil)
	u := &undeleter{
		undeleteOptions: &undeleteOptions{objectOptions: newObjectOptions(s)}, client: live, then: live,
		target: undelete.NewTarget("/registry", "", registry.Object{Resource: "namespaces", Name: "shop"}),
	}
	plan, err := u.plan(ctx, 0)
	must(plan, err)
	must(raw.Compact(ctx, plan.Revision+1, clientv3.WithCompactPhysical()))
	must(plan.Run(ctx, live, nil))
	must(raw.Delete(ctx, shop+"lost", clientv3.WithPrefix()))

	missing := slices.DeleteFunc(slices.Clone(plan.Objects), func(o undelete.Object) bool { return o.Name == "shop" || o.Name == "owner" })
	must(u.bringBackCollected(ctx, plan, missing))
	back, err := raw.Get(ctx, shop+"lost", clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil || len(back.Kvs) != 1 || string(back.Kvs[0].Key) != shop+"lost-to-collector" {
		t.Errorf("got %v, %v", back, err)
	}
}

// Types in another etcd are named before the question, except those that never come back.
func TestUndeleteNamesOtherEtcds(t *testing.T) {
	server := discover.APIServer{EtcdOverrides: map[string][]string{"/events": nil, "batch/jobs": nil}}
	k := &connect.Kubernetes{Found: discover.Found{APIServers: []discover.APIServer{server}}}
	s, _, errOut := testSession(nil)
	u := &undeleter{
		undeleteOptions: &undeleteOptions{objectOptions: newObjectOptions(s), yes: true},
		cluster:         &connect.Cluster{Cluster: discover.Cluster{Name: "main"}, Kubernetes: k},
	}
	err := u.ask(t.Context(), &undelete.Plan{Target: undelete.NewTarget("/registry", "", registry.Object{Resource: "namespaces", Name: "shop"})})
	if said := errOut.String(); err != nil || !strings.Contains(said, "jobs") || strings.Contains(said, "events") {
		t.Errorf("%v: %s", err, said)
	}
}

// The kubeconfig of a cluster that hosts a tenant's etcd must not receive the tenant's objects.
func TestUndeleteLeavesTheHostAlone(t *testing.T) {
	t.Parallel()
	tenant, _ := upkeepCluster(t, etcdtest.Options{})
	live := past.Live{Client: tenant.Open(tenant.Leader())}
	system := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "kube-system", UID: "tenant"}}
	if _, err := live.Raw().Put(t.Context(), "/registry/namespaces/kube-system", string(registrytest.Stored(t, system))); err != nil {
		t.Fatal(err)
	}
	for uid, used := range map[string]bool{"tenant": true, "host": false} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			_, _ = fmt.Fprintf(w, `{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"kube-system","uid":%q}}`, uid)
		}))
		defer server.Close()
		s, _, _ := testSession(nil)
		s.kube.APIServer = &server.URL
		o, cluster := &undeleteOptions{objectOptions: newObjectOptions(s)}, &connect.Cluster{Kubernetes: &connect.Kubernetes{}}
		err := o.checkAPI(t.Context(), cluster, live, undelete.NewTarget("/registry", "", registry.Object{Resource: "namespaces", Name: "shop"}))
		if err != nil || (cluster.Kubernetes != nil) != used {
			t.Errorf("the %s's API server is used: %t, %v", uid, cluster.Kubernetes != nil, err)
		}
	}
}
