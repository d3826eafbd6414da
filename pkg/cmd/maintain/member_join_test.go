package maintain

import (
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
)

func TestPeerURLAddsNothingToTheManifest(t *testing.T) {
	for peer, refused := range map[string]bool{"https://[fd00::1]:2380": false, "https://a:2380?\u2028    image: other": true, "https://a:2380?\u0085-": true} {
		s, _, errOut := clitest.NewSession(nil)
		var o memberChange
		o.Session = s
		added := etcd.Member{ID: 2, Name: "b", PeerURLs: []string{"https://b:2380"}}
		done := &membership{Plan: maintain.MemberPlan{Existing: &added}}
		done.planned.List = []etcd.Member{{ID: 1, Name: "a", PeerURLs: []string{peer}}, added}
		if o.join(&connect.Cluster{}, done, "b"); (errOut.Len() > 0) != refused {
			t.Errorf("%q: %q", peer, errOut)
		}
	}
}
