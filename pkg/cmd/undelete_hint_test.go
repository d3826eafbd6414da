package cmd

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kubectl-etcd/kubectl-etcd/internal/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

func TestTailLeadsToUndelete(t *testing.T) {
	for name, test := range map[string]struct{ deleted, namespace, archive, output, want string }{
		"an owner":           {deleted: "deployments/shop/web replicasets/shop/web-1 pods/shop/web-1-a", want: "deployments/web -n shop"},
		"a namespace":        {deleted: "secrets/shop/a namespaces/shop secrets/blog/b", want: "namespaces/shop"},
		"a hidden namespace": {deleted: "secrets/shop/a namespaces/shop namespaces/blog", namespace: "shop", want: "namespaces/shop"},
		"a definition":       {deleted: "apiextensions.k8s.io/customresourcedefinitions/carts.a.io secrets/shop/a", want: "customresourcedefinitions.apiextensions.k8s.io/carts.a.io"},
		"quotes":             {deleted: "clusterroles/a;b", archive: "my backups", want: "'clusterroles/a;b' --archive 'my backups'"},
		"transient":          {deleted: "events/shop/a leases/shop/a"},
		"not shown":          {deleted: "secrets/blog/b", namespace: "shop"},
		"JSON":               {deleted: "namespaces/shop", output: "json"},
	} {
		s, _, errOut := testSession(nil)
		s.output, s.color, s.hintFlags.Cluster = test.output, "never", []string{"--context", "prod"}
		if err := s.complete(); err != nil {
			t.Fatal(err)
		}
		o := &tailOptions{target: newTarget(s), namespace: test.namespace, spec: source.Spec{Archive: source.Archive{Location: test.archive}}}
		for key := range strings.FieldsSeq(test.deleted) {
			record, err := proto.Marshal(&mvccpb.KeyValue{Key: []byte("/registry/" + key)})
			if err != nil {
				t.Fatal(err)
			}
			if err := o.print(segment.Change{Events: []segment.Event{{Tombstone: true, Record: record}}}); err != nil {
				t.Fatal(err)
			}
		}
		o.hintUndelete()
		if test.want != "" {
			test.want += " --context prod\n"
		}
		if _, got, _ := strings.Cut(errOut.String(), "kubectl etcd undelete "); got != test.want {
			t.Errorf("%s: got %q, want %q", name, errOut, test.want)
		}
	}
}

// A namespace that has been stuck for long is not named: etcd has forgotten its contents.
func TestTerminatingNamespace(t *testing.T) {
	deleted := func(name string, ago time.Duration) *corev1.Namespace {
		return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, DeletionTimestamp: &metav1.Time{Time: noon.Add(-ago)}}}
	}
	client := fake.NewClientset(deleted("blog", 2*time.Minute), deleted("shop", time.Minute), deleted("wiki", 3*time.Minute))
	for later, want := range map[time.Duration]string{0: "shop", time.Hour: ""} {
		if got := terminatingNamespace(t.Context(), client, noon.Add(later)); got != want {
			t.Errorf("after %s: got %q, want %q", later, got, want)
		}
	}
}

func TestRevertLeadsToUndelete(t *testing.T) {
	t.Parallel()
	cluster, reach := upkeepCluster(t, etcdtest.Options{})
	shop := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop"}}
	etcdtest.Put(t, cluster.Open(cluster.Leader()).Raw(), "/registry/namespaces/shop", string(registrytest.Stored(t, shop)))
	api := http.NewServeMux()
	for path, answer := range map[string]string{
		"/api":    `{"kind": "APIVersions", "versions": ["v1"]}`,
		"/apis":   `{"kind": "APIGroupList", "apiVersion": "v1", "groups": []}`,
		"/api/v1": `{"kind": "APIResourceList", "groupVersion": "v1", "resources": [{"name": "namespaces", "kind": "Namespace", "verbs": ["get"]}]}`,
	} {
		api.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			_, _ = io.WriteString(w, answer)
		})
	}
	server := httptest.NewServer(api)
	defer server.Close()
	code, _, stderr := upkeep(t.Context(), "revert ns/shop --at 2 --yes --cache-dir "+t.TempDir()+" --server "+server.URL, reach)
	if code != exitError || !strings.Contains(stderr, "kubectl etcd undelete namespaces/shop --") {
		t.Errorf("code %d\n%s", code, stderr)
	}
}
