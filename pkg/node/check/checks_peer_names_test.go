package check

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

func TestAMemberThatWouldRefuseItsPeersIsAnObstacle(t *testing.T) {
	needs.Linux(t, "the paths of a node")
	all := []restore.Target{{Name: "a"}, {Name: "b"}, {Name: "c"}}
	for _, test := range []struct {
		own, allowed string // the name in a's certificate, and its flag
		planned      int
		want         string
	}{
		{"a", "", 3, ""}, {"a", "a,b,c", 3, ""}, {"a", "b,c", 3, ""}, {"a", "b", 2, ""}, {"a", "etcd", 1, ""}, {"etcd", "etcd", 3, ""},
		{"a", "etcd", 3, "for b or c,"}, {"a", "a", 2, "for b,"}, {"a", "a,b", 3, "for c,"}, {"peer", "etcd", 3, "for peer,"},
	} {
		host := node.StaticPods{Kubernetes: t.TempDir()}
		file := filepath.Join(host.Kubernetes, "pair.pem")
		writeFile(t, file, pairNamed(t, test.own))
		writeFile(t, host.Config(node.Etcd), "kind: Pod\nspec:\n  containers:\n  - command: [etcd, --name=a, --peer-cert-file="+file+
			", --peer-key-file="+file+`, "--peer-cert-allowed-cn=`+test.allowed+`"]`)
		found := PeerNames(host, all[:test.planned])
		if len(found) > 0 != (test.want != "") || len(found) > 0 && !strings.Contains(found[0].Problem, test.want) {
			t.Errorf("%+v: got %q", test, found)
		}
	}
}
