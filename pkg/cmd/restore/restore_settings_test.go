package restore

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

func TestRestoreUsesTheManifestsInTheBackup(t *testing.T) {
	t.Parallel()
	source := etcdtest.StartServer(t)
	own := source.Etcd.Server.Cluster().Members()[0]
	manifest := func(name, peer string) {
		source.Put(t, "/registry/pods/kube-system/etcd-"+name, fmt.Sprintf(`{"apiVersion":"v1","kind":"Pod","metadata":{"name":"etcd-%s"},"spec":{"nodeName":%[1]q,
			"containers":[{"name":"etcd","command":["etcd","--name=%[1]s","--initial-advertise-peer-urls=%s","--data-dir=/old","--heartbeat-interval=250","--quota-backend-bytes=1000"]}]}}`, name, peer))
	}
	source.Put(t, "/registry/namespaces/kube-system", "{}")
	manifest(own.Name, own.PeerURLs[0])
	manifest("other", "https://192.0.2.1:2380")
	manifest("gone", "https://192.0.2.2:2380")
	source.Delete(t, "/registry/pods/kube-system/etcd-gone")

	code, stdout, stderr := upkeep(t.Context(), "restore -o json "+source.Save(t)+" --out-dir "+filepath.Join(t.TempDir(), "out"), nil)
	var done struct {
		Built []restore.Built
		Plan  struct {
			Warnings    []string
			ClearAlarms bool
		}
		Next []command.Step `json:"nextSteps"`
	}
	if err := json.Unmarshal([]byte(stdout), &done); err != nil || code != 0 {
		t.Fatalf("exit code %d, %v: %s", code, err, stderr)
	}
	argv := done.Built[0].Command
	if !slices.Contains(argv, "--heartbeat-interval=250") || !slices.Contains(argv, "--quota-backend-bytes=2147483648") || slices.Contains(argv, "--data-dir=/old") {
		t.Errorf("etcd's command: %q", argv)
	}
	if warnings := strings.Join(done.Plan.Warnings, "\n"); !strings.Contains(warnings, "no member for other;") || !strings.Contains(warnings, "larger than the quota") {
		t.Errorf("warnings: %s", warnings)
	}
	if !done.Plan.ClearAlarms || !slices.ContainsFunc(done.Next, func(s command.Step) bool { return s.ID == "quota" }) {
		t.Errorf("alarms are cleared: %t; steps: %v", done.Plan.ClearAlarms, done.Next)
	}
}
