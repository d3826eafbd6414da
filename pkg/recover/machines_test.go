package recover

import (
	"encoding/base64"
	"fmt"
	"slices"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
)

func registerNode(t *testing.T, client *clientv3.Client, name, label, pods string) {
	t.Helper()
	n := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, UID: types.UID(name), Labels: map[string]string{label: ""}}}
	n.Spec.PodCIDR = pods
	etcdtest.Put(t, client, nodeKeys+name, string(registrytest.Stored(t, n)))
}

func wantNodes(t *testing.T, client *clientv3.Client, want ...string) {
	t.Helper()
	var got []string
	err := each(t.Context(), client, nodeKeys, func(key string, value []byte, _ int64) error {
		pods, _ := field(value, "spec", "podCIDR")
		label, _ := field(value, "metadata", "labels", discover.RoleLabels()[0])
		got = append(got, fmt.Sprint(key[len(nodeKeys):], " ", pods, " ", label != nil))
		return nil
	})
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("the Nodes are %q, want %q: %v", got, want, err)
	}
}

// TestMachinesAreKept goes back to before two machines were replaced, and forward again. Then it does so without any data.
func TestMachinesAreKept(t *testing.T) {
	t.Parallel()
	p := newPlane(t, 2)
	first, client, control := p.nodes[0], p.nodes[0].open(), discover.RoleLabels()[0]
	registerNode(t, client, "node0", control, "10.244.0.0/24")
	registerNode(t, client, "former", control, "10.244.1.0/24")
	registerNode(t, client, "sold", "pool", "10.244.2.0/24")
	snapshot := takeSnapshot(t, client)
	for _, name := range []string{"former", "sold"} {
		if _, err := client.Delete(t.Context(), nodeKeys+name); err != nil {
			t.Fatal(err)
		}
	}
	registerNode(t, client, "node1", control, "10.244.3.0/24")
	registerNode(t, client, "worker", "pool", "10.244.2.0/24")
	takeSnapshot(t, client) // etcd commits first

	needs, err := first.needsOf(t.Context(), snapshot)
	if got := fmt.Sprint(needs.Machines.Nodes); err != nil || got != "[{former left } {node1 joined } {sold replaced sold} {worker joined }]" {
		t.Errorf("the plan has %+v: %v", needs.Machines, err)
	}
	p.recover(Options{Snapshot: snapshot}, Options{})
	today := []string{"node0 10.244.0.0/24 true", "node1 10.244.3.0/24 true", "worker 10.244.2.0/24 false"}
	wantNodes(t, first.open(), append([]string{"former 10.244.1.0/24 true"}, today...)...)
	if j, _ := ReadJournal(first.Kubernetes); !slices.Equal(j.gone([]string{"former", "worker"}), []string{"former"}) {
		t.Errorf("the journal has %+v", j.machines)
	}
	write(t, first.open(), leaseKeys+"node1")
	journal, _ := ReadJournal(first.Kubernetes)
	if silent, err := journal.silent(t.Context(), first.open()); err != nil || !slices.Equal(silent, []string{"worker"}) {
		t.Errorf("these nodes have not reported: %q, %v", silent, err)
	}

	p.recover(Options{Back: true}, Options{Back: true})
	wantNodes(t, first.open(), today...)
	var proof Proof
	if j, _ := ReadJournal(first.Kubernetes); j.missing(t.Context(), first.open(), &proof) != nil || proof.Unknown != nil {
		t.Errorf("after the undo, these pass for machines: %q", proof.Unknown)
	}

	for _, n := range p.nodes {
		pair := certs.NewAuthority("kubernetes").Issue(certs.Leaf{CommonName: "system:node:" + n.Member})
		user := "users: [{name: default-auth, user: {client-certificate-data: " + base64.StdEncoding.EncodeToString(pair.CertPEM) + "}}]"
		put(t, n.Kubernetes, map[string]string{"kubelet.conf": user})
		n.lose()
	}
	if needs, _ := first.needsOf(t.Context(), snapshot); needs.Machines.Unknown != NoNewerData {
		t.Errorf("without data, the plan has %+v", needs.Machines)
	}
	p.recover(Options{Snapshot: snapshot}, Options{})
	wantNodes(t, first.open(), "former 10.244.1.0/24 true", today[0], "node1 <nil> true", "sold 10.244.2.0/24 false")
}

func TestPodsAvoidWhatIsMissing(t *testing.T) {
	t.Parallel()
	own := etcdtest.Start(t, 1, etcdtest.Options{}).Sources()[0]
	write(t, own.Client.Raw(), leaseKeys+"sold", leaseKeys+"slow", leaseKeys+"deleted-by-accident")
	// only the last has reported
	j := &Journal{Node: Node{nodecheck.Node{Kubernetes: t.TempDir()}}, State: State{Plan: &Plan{Lost: []string{"lost"}}}, NewRevision: 3}
	j.machines.Nodes = []MachineChange{{Node: "sold", Fate: MachineLeft}, {Node: "deleted-by-accident", Fate: MachineLeft}}
	if got := j.unfit(t.Context(), own); !slices.Equal(got, []string{"lost", "sold"}) {
		t.Errorf("the test pod avoids %q", got)
	}
}
