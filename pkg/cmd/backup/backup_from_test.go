package backup

import (
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
)

// A member can be selected by any name that status shows for it.
func TestMatchFrom(t *testing.T) {
	members := []etcd.MemberView{
		{Name: "m1", Pod: "etcd-node1", Node: "node1", Source: "etcd-node1"},
		{Name: "m2", Pod: "etcd-node2", Node: "node2", Source: "etcd-node2"},
		{Name: "node2", Pod: "etcd-node3", Node: "node3", Source: "etcd-node3"}, // badly named
		{Name: "10.0.0.4:2379", Source: "10.0.0.4:2379"},
		{Name: "unreached"},
	}
	const all = "use one of etcd-node1 (member m1), etcd-node2 (member m2), etcd-node3 (member node2), 10.0.0.4:2379"
	for _, test := range []struct{ name, want, err string }{
		{"m1", "etcd-node1", ""},
		{"node1", "etcd-node1", ""},
		{"etcd-node1", "etcd-node1", ""},
		{"node3", "etcd-node3", ""},
		{"node2", "", `"node2" matches several members; use one of etcd-node2, etcd-node3`},
		{"nobody", "", `member "nobody" not found; ` + all},
		{"unreached", "", `member "unreached" not found; ` + all},
	} {
		got, err := matchFrom(members, test.name)
		if got != test.want {
			t.Errorf("%s: got %q, want %q", test.name, got, test.want)
		}
		clitest.CheckUsage(t, test.name, err, test.err)
	}
}

// A real member reports its own name.
func TestResolveFrom(t *testing.T) {
	cluster := etcdtest.Start(t, 1, etcdtest.Options{})
	source := cluster.Sources()[0]
	name := cluster.Members[0].Name
	source.Name = "127.0.0.1:1"
	c := &connect.Cluster{Members: []*connect.Member{{Source: source}}}
	for _, from := range []string{name, source.Name} {
		if got, err := resolveFrom(t.Context(), c, from, 10*time.Second); got != source.Name || err != nil {
			t.Errorf("%s: %q, %v", from, got, err)
		}
	}
	if got, err := resolveFrom(t.Context(), c, "", 10*time.Second); got != "" || err != nil {
		t.Errorf("without --from: %q, %v", got, err)
	}
}
