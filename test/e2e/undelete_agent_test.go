//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/test/s3"
)

// TestUndeleteFindsTheAgent reads what etcd has forgotten from the agent's archive, without --archive. The test writes
// the archive itself, because pods can't reach its S3 server.
func TestUndeleteFindsTheAgent(t *testing.T) {
	server := s3.Start(t)
	server.Login(t)
	archive, key := server.URL("agent"), filepath.Join(t.TempDir(), "key.txt")
	var made struct{ Recipient string }
	run(t, "keygen", "-f", key, "-o", "json").decode(t, &made)
	s := newScene(t, t, "forgotten")
	s.apply(`{apiVersion: v1, kind: ConfigMap, metadata: {name: settings, namespace: NS}, data: {color: green}}`)
	before := s.uids()
	runWithCerts(t, "backup", "--archive", archive, "--recipient", made.Recipient).wantExit(t, 0)
	manifest := run(t, "agent", "manifest", "--archive", archive, "--recipient", made.Recipient, "--keep-all", "--image", "missing.invalid/agent",
		"--agent-name", "idle", "--sign=false")
	manifest.wantExit(t, 0)
	if err := applyText(manifest.stdout); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { kubectl(t, "delete", "daemonset/idle", "-n", "kube-system", "--cascade=foreground") })
	eventually(t, time.Minute, "the agent has a pod", func() error {
		if kubectl(t, "get", "pods", "-n", "kube-system", "-l", "app.kubernetes.io/instance=idle", "-o", "name") == "" {
			return errors.New("it has none")
		}
		return nil
	})
	s.remove("configmap/settings")
	s.apply(`{apiVersion: v1, kind: ConfigMap, metadata: {name: later, namespace: NS}}`)
	later := revisionOf(t, "configmap", "-n", s.ns, "later")
	if _, err := member(t, "etcd-node0").Raw().Compact(t.Context(), later, clientv3.WithCompactPhysical()); err != nil {
		t.Fatal(err)
	}
	s.remove("configmap/later")

	got := run(t, "undelete", "configmaps/settings", "-n", s.ns, "--identity", key, "--yes", "--wait", "0", "-o", "json", "-v")
	got.wantExit(t, 0)
	got.wantStderr(t, "using the archive that the agent of", server.Endpoint)
	s.same(before)
	var done struct{ Plan struct{ Revision int64 } }
	got.decode(t, &done)
	then := fmt.Sprint(done.Plan.Revision)
	kubectl(t, "patch", "configmap/settings", "-n", s.ns, "-p", `{"data": {"color": "red"}}`)
	run(t, "at", then, "--identity", key, "--", "kubectl", "get", "configmap/settings", "-n", s.ns, "-o", "yaml").wantStdout(t, "color: green")
	run(t, "revert", "configmap/settings", "-n", s.ns, "--at", then, "--identity", key, "--yes").wantExit(t, 0)
	s.until("configmap/settings", ".data.color", "green")
}
