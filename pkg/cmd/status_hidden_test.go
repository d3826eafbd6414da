package cmd

import (
	"errors"
	"fmt"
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
		"another command":      {"health", eks, true},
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

func TestAHiddenEtcdIsJudgedByTheAPIServersMetrics(t *testing.T) {
	t.Parallel()
	const counts = `apiserver_resource_objects{group="",resource="events"} 3e+06
apiserver_resource_objects{group="apps",resource="deployments"} 70
apiserver_resource_size_estimate_bytes{group="",resource="events"} -1
apiserver_resource_size_estimate_bytes{group="apps",resource="deployments"} 2.097152e+06
`
	for _, c := range []struct {
		label, line string
		gibibytes   int64
		code        int
		says        string
	}{
		{"eks.amazonaws.com/nodegroup", "status --fail-on warning", 2, cli.ExitOK, "2.0 GiB, 25.0%"},
		{"eks.amazonaws.com/nodegroup", "status", 2, cli.ExitOK, "kubectl etcd undelete"},
		{"eks.amazonaws.com/nodegroup", "status --fail-on warning", 7, cli.ExitFindings, "kubectl etcd top"},
		{"eks.amazonaws.com/nodegroup", "status --fail-on warning", 12, cli.ExitOK, "12.0 GiB recording"},
		{"worker.gardener.cloud/pool", "status", 7, cli.ExitOK, "use the kubeconfig of the seed"},
		{"cloud.google.com/gke-nodepool", "top", 4, cli.ExitOK, "events 3000000 not known deployments.apps 70 2.0 MiB"},
		{"cloud.google.com/gke-nodepool", "top --by namespace", 4, cli.ExitUsage, "only by resource"},
		{"cloud.google.com/gke-nodepool", "agent install s3://bucket/prod", 4, cli.ExitNotFound, "--through-api"},
	} {
		api := apiserver.New(`{apiVersion: v1, kind: Node, metadata: {name: worker, labels: {` + c.label + `: a}}}`)
		api.Page("/metrics", fmt.Sprintln(counts+"apiserver_storage_size_bytes", c.gibibytes<<30))
		code, out, errOut := upkeep(t.Context(), c.line+" --context c", kubeconfigOf(t, map[string]string{"c": api.Start(t)}))
		said := strings.Join(strings.Fields(out+errOut), " ")
		if code != c.code || !strings.Contains(said, c.says) || strings.Contains(said, "healthy") {
			t.Errorf("%s with %d GiB: exit code %d, want %q:\n%s%s", c.line, c.gibibytes, code, c.says, out, errOut)
		}
	}
}
