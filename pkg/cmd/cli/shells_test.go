package cli

import (
	"slices"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
)

func TestSSHTargets(t *testing.T) {
	pods := []discover.Pod{{Node: "a", PeerURLs: []string{"https://10.0.0.1:2380"}}, {Node: "not a name"}, {Node: "b"}}
	s, _, _ := testSession(nil)
	var got []string
	for _, target := range (SSHHosts{"root@{node}.lan", "admin@c"}).Targets(s, pods) {
		got = append(got, target.Name+" "+target.Host)
		if target.Parallel {
			t.Errorf("%s may ask about a host key while another one does", target.Name)
		}
	}
	if want := []string{"root@a.lan 10.0.0.1", "root@b.lan ", "admin@c "}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
