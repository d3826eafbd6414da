//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster"
)

// TestRecoverKeepsMachines replaces a machine, adds a worker, and goes back to before both: through pods from an archive,
// and by SSH from a snapshot when all data is lost. Only real kubelets show whether they accept the Nodes that result.
func TestRecoverKeepsMachines(t *testing.T) {
	useOwnCluster(t, cluster.Options{Name: sharedOptions().Name + "-machines", Nodes: 3, Log: os.Stderr})
	dir := t.TempDir()
	key, archive, snapshot := filepath.Join(dir, "key.txt"), filepath.Join(dir, "archive"), filepath.Join(dir, "snapshot.db")
	var made struct{ Recipient string }
	run(t, "keygen", "-f", key, "-o", "json").decode(t, &made)
	f := follow(t, append([]string{"--archive", archive, "--recipient", made.Recipient}, certFlags()...)...)
	f.seen("base", func(map[string]any) bool { return true })
	runWithCerts(t, "backup", "-f", snapshot).wantExit(t, 0)
	kubectl(t, "create", "namespace", "before")
	moment := f.upTo(revisionOf(t, "namespace", "before"))
	time.Sleep(time.Second)
	kubectl(t, "create", "namespace", "after")
	f.upTo(revisionOf(t, "namespace", "after"))
	f.stop()

	changeMachines(t)
	describe := func() string {
		return kubectl(t, "get", "nodes", "node3", "worker", "-o",
			`jsonpath={range .items[*]}{.metadata.uid} {.metadata.labels} {.spec.podCIDR} {.spec.taints[?(@.key=="own")]}{end}`)
	}
	today := describe()
	wantToday := func() {
		t.Helper()
		if got := describe(); got != today {
			t.Errorf("the new Nodes have\n%s\nand had\n%s", got, today)
		}
	}
	got := recoverWith(t, "--archive "+archive+" --identity "+key+" --yes --at "+moment.Format(time.RFC3339Nano), 0)
	wantWords(t, got.stderr+got.stdout, "joined node3, worker: kept", "left node2: the Node comes back", "kubectl delete node node2")
	wantTrueStatus(t, "node2 has no etcd member")
	wantToday()
	if left := kubectl(t, "get", "namespace", "before", "after", "--ignore-not-found", "-o", "name"); strings.TrimSpace(left) != "namespace/before" {
		t.Errorf("the namespaces are %q", left)
	}

	if strings.Contains(recoverWith(t, "undo --yes", 0).stdout, "joined the cluster later") {
		t.Error("the destroyed machine passes for a new one")
	}
	wantTrueStatus(t, "healthy: 3 of 3 members")
	wantToday()

	for _, n := range shared.Nodes() {
		shell(t, n, "rm -rf /var/lib/etcd/member && echo lost > /var/lib/etcd/member")
		must(t, n.Kill(t.Context(), cluster.Etcd))
	}
	got = recoverWith(t, snapshot+" --ssh root@node0,root@node1,root@node3 --lost node2 --yes", 0)
	wantWords(t, got.stderr+got.stdout, "machines not compared", "no data has the Node node3", "kubectl delete node node2")
	wantTrueStatus(t, "node2 has no etcd member")
	kubectl(t, "delete", "node", "node2")
	waitReady(t)
	awaitStatus(t, "healthy: 3 of 3 members")
}

// changeMachines replaces node2 by node3, and adds a worker. Both get a label and a taint.
func changeMachines(t *testing.T) {
	t.Helper()
	first, second := node(t, "node0"), node(t, "node1")
	must(t, node(t, "node2").Destroy(t.Context()))
	must(t, shared.PointEndpoint(t.Context(), first, second))
	settled(t)
	runWithCerts(t, "member", "replace", "node2", "--kubeadm-join", "--yes", "--timeout", execTimeout).wantExit(t, 0)
	join := func(name, flags string) *cluster.Node {
		n := addMachine(t, name)
		line, err := first.Run(t.Context(), "kubeadm token create --print-join-command "+flags)
		must(t, err)
		must(t, n.Join(t.Context(), line))
		for _, line := range []string{
			"wait node %s --for=condition=Ready", "label node %s rack=7 --overwrite", "taint node %s own=yes:PreferNoSchedule --overwrite",
		} {
			eventually(t, 2*time.Minute, name+" has registered", func() error {
				_, err := tryKubectl(strings.Fields(fmt.Sprintf(line, name))...)
				return err
			})
		}
		return n
	}
	third := join("node3", `--certificate-key "$(kubeadm init phase upload-certs --upload-certs | tail -n 1)"`)
	join("worker", "")
	kubectl(t, "delete", "node", "node2") // only now, so that neither gets its pod range
	must(t, shared.PointEndpoint(t.Context(), first, second, third))
	settled(t)
	awaitStatus(t, "healthy: 3 of 3 members")
}

// wantTrueStatus asks once, without waiting for Kubernetes to notice anything.
func wantTrueStatus(t *testing.T, verdict string) {
	t.Helper()
	got := runWithCerts(t, "status", "--timeout", execTimeout)
	t.Log(got.stderr + got.stdout)
	wantWords(t, got.stdout, verdict)
	if wrong := regexp.MustCompile(`(is|are) down|member (remove|replace)`).FindString(unwrapped(got.stdout)); wrong != "" {
		t.Errorf("status says %q", wrong)
	}
}
