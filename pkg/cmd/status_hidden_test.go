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

func TestStatusNamesTheUndoWithoutEtcd(t *testing.T) {
	t.Parallel()
	withNode := func(labels string) string {
		return apiserver.New(`{apiVersion: v1, kind: Node, metadata: {name: a, labels: {` + labels + `}}}`).Start(t)
	}
	refusing := apiserver.New()
	refusing.Refuse = func(*http.Request) error {
		return apierrors.NewForbidden(schema.GroupResource{Resource: "pods"}, "", errors.New("there is no Role here"))
	}
	eks := withNode("eks.amazonaws.com/nodegroup: a")
	for name, c := range map[string]struct {
		line, server string
		named        bool
	}{
		"a known provider":     {"status", eks, true},
		"another command":      {"health", eks, true},
		"another provider":     {"status", withNode(""), true},
		"hosted by a cluster":  {"status", withNode("worker.gardener.cloud/pool: a"), true},
		"no rights for etcd":   {"status", refusing.Start(t), true},
		"a wrong namespace":    {"status -n typo", withNode(""), false},
		"a cluster that fails": {"status", "http://127.0.0.1:1", false},
	} {
		code, _, said := upkeep(t.Context(), c.line+" --context c", kubeconfigOf(t, map[string]string{"c": c.server}))
		if code == cli.ExitOK || strings.Contains(said, "kubectl etcd undelete --") != c.named {
			t.Errorf("%s: it ends with %d, and says:\n%s", name, code, said)
		}
	}
}
