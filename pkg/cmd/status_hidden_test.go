package cmd

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
)

func TestStatusNamesTheUndoWhereverItWorksWithoutEtcd(t *testing.T) {
	t.Parallel()
	withNode := func(labels string) string {
		return apiserver.New(`{apiVersion: v1, kind: Node, metadata: {name: a, labels: {` + labels + `}}}`).Start(t)
	}
	refusing := apiserver.New()
	refusing.Refuse = func(*http.Request) error {
		return apierrors.NewForbidden(schema.GroupResource{Resource: "pods"}, "", errors.New("there is no Role here"))
	}
	for name, c := range map[string]struct {
		server string
		works  bool
	}{
		"a known provider":     {withNode("eks.amazonaws.com/nodegroup: a"), true},
		"another provider":     {withNode(""), true},
		"hosted by a cluster":  {withNode("worker.gardener.cloud/pool: a"), true},
		"no rights for etcd":   {refusing.Start(t), true},
		"a cluster that fails": {"http://127.0.0.1:1", false},
	} {
		code, _, said := upkeep(t.Context(), "status --context c", kubeconfigOf(t, map[string]string{"c": c.server}))
		if code == cli.ExitOK || strings.Contains(said, "kubectl etcd undelete --") != c.works {
			t.Errorf("%s: status ends with %d, and says:\n%s", name, code, said)
		}
	}
}
