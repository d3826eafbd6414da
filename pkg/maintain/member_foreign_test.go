package maintain

import (
	"fmt"
	"slices"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// A letter is a member: it works, is the new one, is stopped, hangs, or runs as another cluster.
func TestAnotherClusterMisleadsOnlyIfItIsAskedFirst(t *testing.T) {
	for states, want := range map[string][]string{"awwnw": {"node0"}, "nawww": {"node1"}, "sanww": {"node1"}, "wawnw": nil, "hwwnw": nil, "nwwwa": nil} {
		var (
			overview etcd.Overview
			own      []string
			answers  = map[string]etcd.ID{}
		)
		for i, state := range states {
			peers := []string{fmt.Sprintf("https://10.0.0.%d:2380", i)}
			view := etcd.MemberView{Name: fmt.Sprint("node", i), Member: &etcd.Member{PeerURLs: peers}, Healthy: state == 'w'}
			if state != 's' {
				answers[peers[0]] = map[rune]etcd.ID{'w': 0x1f, 'h': 0x1f, 'a': 0x2e, 'n': 0x2e}[state]
			}
			if view.Healthy {
				view.Status = &etcd.Status{ClusterID: 0x1f}
			} else if state == 'n' {
				own = peers
			}
			overview.Members = slices.Insert(overview.Members, 0, view)
		}
		if got := answerFirst(overview, own, func([]string) map[string]etcd.ID { return answers }); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", states, got, want)
		}
	}
}
