package recover

import (
	"slices"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
)

func TestAnotherPrefix(t *testing.T) {
	t.Parallel()
	n := &Node{nodecheck.Node{Kubernetes: t.TempDir()}}
	put(t, n.Kubernetes, map[string]string{"manifests/kube-apiserver.yaml": manifest(t, apiServerPod, "--etcd-prefix=tenants/a/")})
	client := etcdtest.Start(t, 1, etcdtest.Options{}).Open(0).Raw()
	write(t, client, "/tenants/a/namespaces/kube-system")
	if !blank(t.Context(), takeSnapshot(t, client)) {
		t.Error("a cluster with only a namespace is not blank")
	}
	write(t, client, "/tenants/a/deployments/shop/web", "/tenants/a/leases/kube-node-lease/worker")
	etcdtest.Put(t, client, "/tenants/a/namespaces/shop", `{"apiVersion":"v1","kind":"Namespace","metadata":{"deletionTimestamp":"2026-01-01T00:00:00Z"}}`)
	if review, err := n.Review(t.Context(), takeSnapshot(t, client)); err != nil || !slices.Equal(review.Deleting, []string{"namespace/shop"}) {
		t.Errorf("%+v, %v", review, err)
	}
	if silent, _, err := silentNodes(t.Context(), client, n.prefix(), 100); err != nil || !slices.Equal(silent, []string{"worker"}) {
		t.Errorf("silent: %v, %v", silent, err)
	}
}

// An API server with another prefix would start an empty cluster in the restored data, whichever node has read that.
func TestAnotherPrefixThanThatOfTheDataIsAnObstacle(t *testing.T) {
	t.Parallel()
	client := etcdtest.Start(t, 1, etcdtest.Options{}).Open(0).Raw()
	write(t, client, "/registry/namespaces/kube-system")
	file, nodes := takeSnapshot(t, client), map[string]*Node{}
	for _, prefix := range []string{"/registry", "registry/", "/kubernetes"} {
		nodes[prefix] = &Node{nodecheck.Node{Kubernetes: t.TempDir()}}
		put(t, nodes[prefix].Kubernetes, map[string]string{"manifests/kube-apiserver.yaml": manifest(t, apiServerPod, "--etcd-prefix="+prefix)})
	}
	for source, reader := range nodes {
		origin := reader.originOf(t.Context(), file, false)
		for prefix, n := range nodes {
			if found := n.mismatches(t.Context(), origin); len(found) > 0 != (prefix == "/kubernetes") {
				t.Errorf("%s, read with %s: got %+v", prefix, source, found)
			}
		}
	}
}
