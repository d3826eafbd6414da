package cmd

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
)

// TestLookAtKubernetes: the API server's metrics count the objects, and a pod that was not
// counted is still treated as a possible member.
func TestLookAtKubernetes(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/metrics" {
			http.NotFound(w, r)
			return
		}
		_, _ = io.WriteString(w, "apiserver_resource_objects{group=\"\",resource=\"pods\"} 7\n")
	}))
	defer server.Close()
	client, err := kubernetes.NewForConfig(&rest.Config{Host: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	notes := []string{"etcd-node2 is not counted"}
	k := &kubeHealth{Kubernetes: &connect.Kubernetes{Client: client, Found: discover.Found{Uncounted: notes}}, cluster: &connect.Cluster{}}
	found := k.look(t.Context())
	if found.Counts.Value["pods"] != 7 || !slices.Equal(found.Uncounted, notes) {
		t.Errorf("%+v, want 7 pods; uncounted %q", found.Counts, found.Uncounted)
	}
}

// Anything that could not be read would be permanently missing from an agent's
// manifest, so it is reported.
func TestAgentTellsWhatItDidNotSee(t *testing.T) {
	_, _, stderr := upkeep(t.Context(), "agent manifest --defrag --image x", apiServer(t, "kubeadm", "node2"))
	if !strings.Contains(stderr, "note: pod kube-system/etcd-node2 is not counted as etcd") {
		t.Errorf("it says %s", stderr)
	}
}
