package cli

import (
	"io"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/relay"
)

// The search gets as far as the question, although RKE2's pod shows no data directory.
func TestSnapshotOfRKE2IsInItsFolder(t *testing.T) {
	const home, name = "/data/rke2", "s-node0-1767096000"
	pod := discover.Pod{Name: "etcd-node0", Node: "node0", NodeReady: true, NodeFiles: &discover.NodeFiles{CA: home + "/server/tls/etcd/server-ca.crt"}}
	k := &connect.Kubernetes{
		Found:  discover.Found{Clusters: []discover.Cluster{{Distro: "rke2", Pods: []discover.Pod{pod}}}},
		Client: fake.NewClientset(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "node0"}}),
	}
	set := source.NativeSet{
		Servers:   map[string]source.NativeFlags{"node0": {}},
		Snapshots: []source.NativeSnapshot{{Name: name, Node: "node0", Location: home + "/server/db/snapshots/" + name}},
	}
	s, _, _ := testSession(nil)
	checkUsage(t, name, (&fetcher{Session: s}).fromCluster(t.Context(), k, set, name, io.Discard), "no terminal to ask")
}

func TestOneYesForRelaysAndSnapshot(t *testing.T) {
	for answer, want := range map[string]string{"y\n": "", "n\n": "no terminal to ask"} {
		s, _, _ := testSession(nil)
		s.In = strings.NewReader(answer)
		target := NewTarget(s)
		if _, err := target.offer(t.Context(), connect.Access{Places: []relay.Place{{HostNetwork: true}}}); err != nil {
			t.Fatal(err)
		}
		checkUsage(t, answer, (&fetcher{Session: s}).allowPod(t.Context(), &relay.Shell{}), want)
	}
}
