//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster"
)

// crowd is a pod with a node, a number of processes that compute for at most ten minutes, and a request of CPU.
const crowd = `apiVersion: v1
kind: Pod
metadata: {generateName: crowd-, namespace: default, labels: {app: crowd}}
spec:
  nodeName: %s
  restartPolicy: Never
  terminationGracePeriodSeconds: 1
  containers:
  - name: crowd
    image: ` + cluster.BusyboxImage + `
    command: [/bin/sh, -c, 'for i in $(busybox seq %d); do while :; do :; done & done; sleep 600']
    resources: {requests: {cpu: %dm}}
`

// TestCopyToACrowdedNode copies the program to nodes whose processors are all in use, or nearly all requested.
func TestCopyToACrowdedNode(t *testing.T) {
	for name, test := range map[string]struct {
		processes int
		left      int64 // thousandths of a processor that no pod requests
	}{
		"busy":   {runtime.NumCPU(), 850},
		"booked": {0, 50},
	} {
		t.Run(name, func(t *testing.T) {
			t.Cleanup(func() { kubectl(t, "delete", "pods", "-n", "default", "-l", "app=crowd") })
			for _, n := range shared.Nodes() {
				const forget = "rm -rf /var/lib/kubectl-etcd/????????????????*"
				shell(t, n, forget)
				t.Cleanup(func() { _, _ = n.Run(context.WithoutCancel(t.Context()), forget) })
				create(t, fmt.Sprintf(crowd, n.Name, test.processes, max(unrequestedCPU(t, n.Name)-test.left, 1)))
			}
			kubectl(t, "wait", "-n", "default", "--for=condition=Ready", "--timeout=2m", "pods", "-l", "app=crowd")
			got := runWith(t, append(programEnv(t), "KUBECONFIG="+shared.Kubeconfig()),
				"backup", "--relay", "-f", filepath.Join(t.TempDir(), "snapshot.db"))
			got.wantExit(t, 0)
			got.wantStdout(t, "ok: snapshot in")
		})
	}
}

// unrequestedCPU returns how many thousandths of a processor a further pod may request on a node.
func unrequestedCPU(t *testing.T, node string) int64 {
	t.Helper()
	left := resource.MustParse(kubectl(t, "get", "node", node, "-o", "jsonpath={.status.allocatable.cpu}"))
	requests := kubectl(t, "get", "pods", "-A", "--field-selector", "status.phase=Running,spec.nodeName="+node,
		"-o", "jsonpath={.items[*].spec.containers[*].resources.requests.cpu}")
	for request := range strings.FieldsSeq(requests) {
		left.Sub(resource.MustParse(request))
	}
	return left.MilliValue()
}
