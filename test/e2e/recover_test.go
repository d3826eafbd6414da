//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/docs"
	"github.com/kubectl-etcd/kubectl-etcd/test/cluster"
	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/walk"
)

// program is where the nodes have kubectl-etcd: in a folder that each has to itself.
const program = "/var/lib/kubelet/kubectl-etcd"

// typeRecover types "kubectl etcd recover …" on a node.
func typeRecover(t *testing.T, n *cluster.Node, args string) (wait func() result) {
	t.Helper()
	typed := append([]string{"recover"}, strings.Fields(args)...)
	c, err := n.Command(t.Context(), "env", append([]string{"-u", "KUBECONFIG", "HOME=/run/home", program}, typed...)...)
	if err != nil {
		t.Fatal(err)
	}
	return begin(t, c, typed)
}

// recoverAs types what a section of docs/recovery.md says, on all nodes at once, and waits for the end. snapshot is in
// the place of snapshot.db. At each of the phases in killed, the process on one node is killed, and the same command typed
// again.
func recoverAs(t *testing.T, section, snapshot string, killed ...string) {
	t.Helper()
	wantRecovered(t, typeOnEachNode(t, section, snapshot, killed...))
}

// typeOnEachNode is recoverAs without a look at the cluster. It returns what the nodes have printed.
func typeOnEachNode(t *testing.T, section, snapshot string, killed ...string) (proofs string) {
	t.Helper()
	nodes := shared.Nodes()
	args, waits := make([]string, len(nodes)), make([]func() result, len(nodes))
	for _, step := range walk.Document(docs.Recovery) {
		for i, n := range nodes {
			if step.Title == section && slices.Contains(step.On, n.Name) {
				args[i] = strings.Replace(strings.TrimPrefix(step.Commands[0], "kubectl-etcd recover "), "snapshot.db", snapshot, 1) + " --yes"
			}
		}
	}
	if len(killed) > 0 {
		forgetRecoveries(t)
	}
	for i, n := range nodes {
		if args[i] == "" {
			t.Fatalf("docs/recovery.md does not say what to type on %s: %s", n.Name, section)
		}
		copyFile(t, plugin, n.Path(program))
		t.Cleanup(func() { _ = os.Remove(n.Path(program)) })
		waits[i] = typeRecover(t, n, args[i])
	}
	for i, phase := range killed {
		i %= len(nodes)
		eventually(t, 3*time.Minute, nodes[i].Name+" is "+phase, func() error {
			journal, err := os.ReadFile(nodes[i].Path("/etc/kubernetes/recover/journal.json"))
			if err == nil && !strings.Contains(string(journal), `"phase": "`+phase+`"`) {
				err = fmt.Errorf("%s", journal)
			}
			return err
		})
		if _, err := nodes[i].Run(t.Context(), "kill -9 $(pgrep -x kubectl-etcd)"); err != nil {
			t.Error(err)
		}
		t.Logf("killed on %s, when it was %s: %s", nodes[i].Name, phase, waits[i]().stderr)
		waits[i] = typeRecover(t, nodes[i], args[i])
	}
	for i, wait := range waits {
		got := wait()
		t.Logf("node%d, %s:\n%s%s", i, got.took, got.stdout, got.stderr)
		got.wantExit(t, 0)
		proofs += got.stdout
	}
	return proofs
}

// wantRecovered checks what a recovery has printed, and that the cluster agrees.
func wantRecovered(t *testing.T, proofs string) {
	t.Helper()
	for _, want := range []string{"node0, node1, node2 have the same data", "a pod was created, scheduled to node"} {
		if strings.Count(proofs, want) != 1 {
			t.Errorf("%q is missing, or there more than once", want)
		}
	}
	if strings.Contains(proofs, "no longer knows") {
		t.Error("not all kubelets have caught up")
	}
	waitReady(t)
	eventually(t, time.Minute, "all members answer in time", func() error { // every client reads everything again
		if got := runWithCerts(t, "status"); !strings.Contains(got.stdout, "healthy: 3 of 3 members") {
			return fmt.Errorf("exit %d: %s%s", got.code, got.stdout, got.stderr)
		}
		return nil
	})
}

// forgetRecoveries deletes the journals and the old data of earlier tests.
func forgetRecoveries(t *testing.T) {
	t.Helper()
	for _, n := range shared.Nodes() {
		shell(t, n, "rm -rf /etc/kubernetes/recover/journal.json /var/lib/etcd/recover")
	}
}

func shell(t *testing.T, n *cluster.Node, script string) {
	t.Helper()
	if _, err := n.Run(context.WithoutCancel(t.Context()), script); err != nil {
		t.Fatal(err)
	}
}

func wantConfigMap(t *testing.T, name string, want bool) {
	t.Helper()
	if out, err := tryKubectl("get", "configmap", "-n", "default", name, "--ignore-not-found", "-o", "name"); err != nil || (out != "") != want {
		t.Errorf("configmap %s is there: %t, want %t (%v)", name, out != "", want, err)
	}
}

// TestRecoverSnapshot rolls three nodes back by one command on each, although processes are killed, and forward again.
// Only one node has the snapshot. No kubelet is restarted, and yet none goes on with a pod that is not there any more.
func TestRecoverSnapshot(t *testing.T) {
	w := startWorkload(t)
	first := sleepers(t)[0]
	kubectl(t, "create", "configmap", "-n", "default", "before")
	t.Cleanup(func() { kubectl(t, "delete", "configmap", "-n", "default", "before", "after", "--ignore-not-found") })
	report := takeBackup(t)
	kubectl(t, "create", "configmap", "-n", "default", "after")
	kubectl(t, "delete", "pod", "-n", "default", first)
	w.change()
	later := sleepers(t)

	const file = "/var/lib/kubelet/snapshot.db"
	copyFile(t, report.Path, node(t, "node0").Path(file))
	recoverAs(t, "From a backup on node0", file, "prepared", "stopped", "started", "serving")
	wantConfigMap(t, "before", true)
	wantConfigMap(t, "after", false)
	w.want(original)
	if now := sleepers(t)[0]; now == first || slices.Contains(later, now) {
		t.Errorf("pod %s runs: before the snapshot it was %s, and later %s", now, first, later)
	}

	recoverAs(t, "Undo on each node", "")
	wantConfigMap(t, "after", true)
	w.want(changed)
}

// TestRecoverSurvivor loses the etcd of two of three nodes.
func TestRecoverSurvivor(t *testing.T) {
	kubectl(t, "create", "configmap", "-n", "default", "saved")
	t.Cleanup(func() { kubectl(t, "delete", "configmap", "-n", "default", "saved") })
	w := startWorkload(t)
	running := sleepers(t)
	for _, name := range []string{"node1", "node2"} {
		lose(t, node(t, name))
	}
	eventuallyAlone(t, node(t, "node0"))
	recoverAs(t, "From the data of node0", "")
	wantConfigMap(t, "saved", true)
	w.want(original)
	if now := sleepers(t); !slices.Equal(now, running) {
		t.Errorf("the pods %v were replaced by %v", running, now)
	}
	w.change() // no earlier state was restored, so only a new change shows that the controllers work

	recoverAs(t, "Undo on each node", "")
	w.want(original)
}
