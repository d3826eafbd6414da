package collect

import (
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
)

func TestDependents(t *testing.T) {
	pod := discover.Pod{Node: "node1", HostIP: "10.0.0.2", ClientPort: 2379, ClientURLs: []string{"https://etcd1.example:2379"}}
	server := func(node string, urls ...string) discover.APIServer {
		return discover.APIServer{Pod: "api-" + node, Node: node, URL: "https://api-" + node + ":6443", EtcdServers: urls}
	}
	overridden := server("node2", "https://10.0.0.1:2379", "https://10.0.0.3:2379")
	overridden.EtcdOverrides = map[string][]string{"/events": {"https://10.0.0.2:2379"}}
	for _, test := range []struct {
		name   string
		server discover.APIServer
		host   string
		want   bool
		ours   bool
	}{
		{"kubeadm's own", server("node1", "https://127.0.0.1:2379"), "https://api-node1:6443", true, true},
		{"kubeadm's own, behind a balancer", server("node1", "https://127.0.0.1:2379"), "https://balancer:6443", true, false},
		{"another node's", server("node0", "https://127.0.0.1:2379"), "https://api-node0:6443", false, false},
		{"by address", server("node0", "https://10.0.0.2:2379"), "https://api-node0:6443", true, true},
		{"by name", server("node0", "https://etcd1.example:2379"), "", true, false},
		{"its events'", server("node1", "https://127.0.0.1:2382"), "", false, false},
		{"one of several", server("node1", "https://127.0.0.1:2379", "https://10.0.0.1:2379"), "", false, false},
		{"for the events alone", overridden, "", true, false},
	} {
		names, ours := dependents([]discover.APIServer{test.server}, pod, test.host)
		if (len(names) > 0) != test.want || ours != test.ours {
			t.Errorf("%s: %v %t", test.name, names, ours)
		}
	}
	podless := discover.APIServer{Node: "node1", EtcdServers: []string{"https://127.0.0.1:2379"}}
	if names, _ := dependents([]discover.APIServer{podless}, pod, ""); len(names) != 1 || names[0] != "kube-apiserver on node1" {
		t.Errorf("an API server without a pod is called %q", names)
	}
}
