//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/docs"
	"github.com/kubectl-etcd/kubectl-etcd/test/cluster"
)

const allBySSH = "--ssh root@node0,root@node1,root@node2"

func sshFolder(t *testing.T) string {
	t.Helper()
	dir, err := shared.SSH(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// recoverCommand is "kubectl etcd recover …" on this machine, which has SSH to the nodes.
func recoverCommand(ssh, args string) *exec.Cmd {
	return pluginCommand([]string{"KUBECONFIG=" + shared.Kubeconfig(), "PATH=" + ssh + ":" + os.Getenv("PATH")}, strings.Fields("recover "+args)...)
}

func recoverWith(t *testing.T, args string, code int) result {
	t.Helper()
	got := finish(t, recoverCommand(sshFolder(t), args), []string{"recover", args})
	t.Logf("recover %s, %s:\n%s%s", args, got.took.Round(time.Second), got.stderr, got.stdout)
	got.wantExit(t, code)
	return got
}

// recoverAsDocumented runs a block of docs/recovery.md, with pairs of placeholders and their values.
func recoverAsDocumented(t *testing.T, args string, pairs ...string) result {
	t.Helper()
	if !strings.Contains(docs.Recovery, "```sh\nkubectl etcd recover "+args+"\n```") {
		t.Errorf("docs/recovery.md has no block with %s", args)
	}
	got := recoverWith(t, strings.NewReplacer(pairs...).Replace(args)+" --yes", 0)
	wantRecovered(t, got.stdout)
	return got
}

// writer is a StatefulSet on a node. Its pod keeps writing its UID into a folder that all nodes share.
const writer = `apiVersion: apps/v1
kind: StatefulSet
metadata: {name: writer, namespace: default}
spec:
  selector: {matchLabels: {app: writer}}
  template:
    metadata: {labels: {app: writer}}
    spec:
      nodeName: %s
      terminationGracePeriodSeconds: 1
      volumes: [{name: disk, hostPath: {path: %s}}]
      containers:
      - name: writer
        image: ` + cluster.BusyboxImage + `
        command: [/bin/sh, -c, 'while :; do echo $NODE/$POD >>/disk/writers; sleep 0.3; done']
        env:
        - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
        - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        volumeMounts: [{name: disk, mountPath: /disk}]
`

// wantWriter waits until a pod on the node writes to the volume. No two pods may ever have done so at the same time.
func wantWriter(t *testing.T, volume, node string) {
	t.Helper()
	eventually(t, 3*time.Minute, "the pod on "+node+" writes", func() error {
		text, _ := os.ReadFile(filepath.Join(volume, "writers"))
		turns := slices.Compact(strings.Fields(string(text)))
		if len(slices.Compact(slices.Sorted(slices.Values(turns)))) < len(turns) {
			t.Fatalf("two pods have used the volume at the same time: %v", turns)
		}
		if len(turns) == 0 || !strings.HasPrefix(turns[len(turns)-1], node) {
			return fmt.Errorf("the writers were %v", turns)
		}
		return nil
	})
}

func wantSleepers(t *testing.T, want int) {
	t.Helper()
	eventually(t, 3*time.Minute, fmt.Sprint(want, " pods run"), func() error {
		if pods, processes := sleepers(t); len(strings.Fields(pods)) != want || processes != want {
			return fmt.Errorf("pods %q, with %d processes", pods, processes)
		}
		return nil
	})
}

// TestRecoverByPods goes back to before a deletion with only a kubeconfig, under load, and forward again. In between, a
// Deployment was scaled and a StatefulSet's pod has moved.
func TestRecoverByPods(t *testing.T) {
	dir, volume := t.TempDir(), t.TempDir()
	key, archive := filepath.Join(dir, "key.txt"), filepath.Join(dir, "archive")
	var made struct{ Recipient string }
	run(t, "keygen", "-f", key, "-o", "json").decode(t, &made)
	f := follow(t, append([]string{"--archive", archive, "--recipient", made.Recipient}, certFlags()...)...)
	f.seen("base", func(map[string]any) bool { return true })
	create(t, sleeper+"---\n"+fmt.Sprintf(writer, "node1", volume))
	t.Cleanup(func() {
		kubectl(t, "delete", "-n", "default", "deployment/sleeper", "statefulset/writer", "--wait=false")
		wantSleepers(t, 0)
		eventually(t, 2*time.Minute, "the writer is gone", func() error {
			_, err := tryKubectl("wait", "-n", "default", "--for=delete", "pod/writer-0")
			return err
		})
	})
	wantSleepers(t, 1)
	wantWriter(t, volume, "node1")
	kubectl(t, "create", "namespace", "precious")
	moment := f.upTo(revisionOf(t, "namespace", "precious"))
	time.Sleep(time.Second)

	kubectl(t, "delete", "namespace", "precious", "--wait=false")
	deleting := revisionOf(t, "namespace", "precious")
	kubectl(t, "scale", "-n", "default", "deployment/sleeper", "--replicas=3")
	kubectl(t, "patch", "-n", "default", "statefulset/writer", "-p", `{"spec":{"template":{"spec":{"nodeName":"node2"}}}}`)
	wantSleepers(t, 3)
	wantWriter(t, volume, "node2")
	f.upTo(deleting)
	f.stop()

	source := "--archive " + archive + " --identity " + key
	recoverWith(t, source+" --latest", 2).wantStderr(t, "privileged", "--yes")
	recoverWith(t, fmt.Sprint(source, " --dry-run --yes --to-revision ", deleting), 0).
		wantStdout(t, "the running etcd", "undelete", "is deleting namespace/precious", "--to-revision")

	stopLoad := underLoad(t)
	defer stopLoad()
	recoverAsDocumented(t, "--archive s3://bucket/etcd --identity archive-key.txt --to-time 15m",
		"s3://bucket/etcd", archive, "archive-key.txt", key, "15m", moment.Format(time.RFC3339Nano))
	if phase := kubectl(t, "get", "namespace", "precious", "-o", "jsonpath={.status.phase}"); phase != "Active" {
		t.Errorf("the namespace is %s", phase)
	}
	wantSleepers(t, 1)
	wantWriter(t, volume, "node1")

	recoverAsDocumented(t, "undo").wantStdout(t, "changes since the recovery")
	if phase := kubectl(t, "get", "namespace", "precious", "--ignore-not-found", "-o", "jsonpath={.status.phase}"); phase == "Active" {
		t.Error("the namespace is not deleted again")
	}
	wantSleepers(t, 3)
	wantWriter(t, volume, "node2")
	eventually(t, time.Minute, "the privileged pods are gone", func() error {
		if left := kubectl(t, "get", "pods", "-n", "kube-system", "-l", "app.kubernetes.io/name=kubectl-etcd-recover", "-o", "name"); left != "" {
			return fmt.Errorf("left: %s", left)
		}
		return nil
	})
}

// TestRecoverBySSH has no working API server: first with one survivor, then with no data at all.
func TestRecoverBySSH(t *testing.T) {
	kubectl(t, "create", "configmap", "-n", "default", "before")
	t.Cleanup(func() { kubectl(t, "delete", "configmap", "-n", "default", "before", "after", "--ignore-not-found") })
	snapshot := takeBackup(t).Path
	kubectl(t, "create", "configmap", "-n", "default", "after")
	recoverWith(t, allBySSH+" --yes", 1).wantStderr(t, "etcd has a quorum", "undelete")

	defer underLoad(t)()
	lose(t, node(t, "node0"))
	lose(t, node(t, "node2"))
	eventuallyAlone(t, node(t, "node1"))
	recoverWith(t, "--ssh root@node0,root@node1 --yes", 1).wantStderr(t, "--lost node2")
	recoverAsDocumented(t, allBySSH).wantStdout(t, "the data of node1")
	wantConfigMap(t, "after", true)

	for _, n := range shared.Nodes() {
		shell(t, n, "rm -rf /var/lib/etcd/* && pkill -9 -x etcd && pkill -9 -x kube-apiserver")
	}
	recoverAsDocumented(t, "snapshot.db --ssh root@{node}", "snapshot.db", snapshot)
	wantConfigMap(t, "before", true)
	wantConfigMap(t, "after", false)
}

// recoverMainOfTwo restores the main etcd. The one for Events runs on, and its snapshot is refused.
func recoverMainOfTwo(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"main", "events"} {
		runWithCerts(t, "backup", "--etcd", name, "-f", filepath.Join(dir, name+".db")).wantExit(t, 0)
	}
	kubectl(t, "create", "configmap", "-n", "default", "after-both")
	const events = "pgrep -f '[-]-data-dir=/var/lib/etcd-events'"
	shell(t, node(t, "node0"), events+" >/run/events.pid")
	recoverWith(t, dir+"/events.db --ssh root@node0 --yes", 1).wantStderr(t, "not from the main etcd")
	recoverWith(t, dir+"/main.db --ssh root@node0 --yes", 0)
	waitReady(t)
	wantConfigMap(t, "after-both", false)
	shell(t, node(t, "node0"), events+" | cmp - /run/events.pid")
	if !hasMarker(t, "2389") {
		t.Error("the event is gone")
	}
}
