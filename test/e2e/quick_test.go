//go:build e2e

package e2e

import (
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster"
)

// TestQuickUndelete brings a namespace back with a kubeconfig alone. Its objects are the same ones, and its pod runs again.
func TestQuickUndelete(t *testing.T) {
	const ns = "kiosk"
	remove := func() {
		kubectl(t, "delete", "namespace", ns, "--ignore-not-found", "--wait=false")
		kubectl(t, "wait", "--for=delete", "namespace/"+ns, "--timeout=2m", "--request-timeout=0")
	}
	podRuns := func() {
		t.Helper()
		if _, err := tryKubectl("wait", "-n", ns, "--for=condition=Ready", "pod/till", "--timeout=2m", "--request-timeout=0"); err != nil {
			t.Fatalf("%v\n%s", err, kubectl(t, "describe", "-n", ns, "pod/till"))
		}
	}
	objects := func() string {
		return kubectl(t, "get", "-n", ns, "namespace/"+ns, "secret/password", "service/till", "pod/till",
			"-o", `jsonpath={range .items[*]}{.metadata.uid} {.data} {.spec.clusterIP}{"\n"}{end}`)
	}
	kubectl(t, "create", "namespace", ns)
	t.Cleanup(remove)
	kubectl(t, "create", "secret", "generic", "-n", ns, "password", "--from-literal=word=sesame")
	eventually(t, time.Minute, "the namespace has its service account", func() error { // kubectl 1.30 can't wait for a creation
		_, err := tryKubectl("get", "-n", ns, "serviceaccount/default")
		return err
	})
	kubectl(t, "run", "-n", ns, "till", "--image="+cluster.BusyboxImage, "--image-pull-policy=Never", "--port=80", "--expose",
		`--overrides={"spec": {"terminationGracePeriodSeconds": 0, "tolerations": [{"operator": "Exists"}]}}`, "--command", "--", "/bin/sleep", "3600")
	podRuns()
	before := objects()
	remove()

	got := run(t, "undelete", "namespace/"+ns, "--yes", "--wait", "5s")
	got.wantExit(t, 0)
	got.wantStdout(t, "namespace kiosk is back")
	if after := objects(); after != before {
		t.Errorf("the objects are\n%s\nand were\n%s", after, before)
	}
	podRuns()
}

// TestQuickRecover takes all three nodes back to a snapshot, with a kubeconfig alone.
func TestQuickRecover(t *testing.T) {
	kubectl(t, "create", "configmap", "-n", "default", "before")
	t.Cleanup(func() { kubectl(t, "delete", "configmap", "-n", "default", "before", "after", "--ignore-not-found") })
	snapshot := takeBackup(t).Path
	kubectl(t, "delete", "configmap", "-n", "default", "before")
	kubectl(t, "create", "configmap", "-n", "default", "after")

	got := run(t, "recover", snapshot, "--yes")
	got.wantExit(t, 0)
	wantRecovered(t, got.stdout)
	forgetRecoveries(t)
	wantConfigMap(t, "before", true)
	wantConfigMap(t, "after", false)
}
