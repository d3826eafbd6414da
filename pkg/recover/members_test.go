package recover

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// Nodes that were not read in time are not the same as no Nodes.
func TestUnreadNodesAreAnObstacle(t *testing.T) {
	n := &Node{nodecheck.Node{Member: "node0", Kubernetes: t.TempDir(), Kind: node.K3s}}
	data := &snapshot.DataDir{Database: database(t.TempDir())}
	if found := n.outsiders(t.Context(), data); found != nil {
		t.Errorf("in time: %+v", found)
	}
	expired, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	found := n.outsiders(expired, data)
	if len(found) != 1 || !strings.Contains(found[0].Problem, "not known") || !strings.Contains(found[0].Fix, "--timeout") {
		t.Errorf("after the deadline: %+v", found)
	}
}

func TestALateEtcdIsNotKnownToBeDown(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it waits out a limit")
	for name, test := range map[string]struct {
		page http.HandlerFunc
		want []string
	}{
		"no leader": {func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }, nil},
		"silent":    {func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }, []string{"etcd"}},
	} {
		server := httptest.NewServer(test.page)
		defer server.Close()
		n := &Node{nodecheck.Node{Member: "node0", Kubernetes: t.TempDir(), DataDir: t.TempDir(), Health: server.URL}}
		l, _ := n.Look(t.Context(), nil) // it has no certificates
		if l.Quorum || !slices.Equal(l.Late, test.want) {
			t.Errorf("%s: quorum %t, late %q", name, l.Quorum, l.Late)
		}
	}
}
