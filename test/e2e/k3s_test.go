//go:build e2e

package e2e

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster"
)

// TestK3s does a user's tasks on three real k3s servers. Each subtest also runs alone.
func TestK3s(t *testing.T) {
	useKind(t, cluster.K3s, 3)
	t.Run("one yes", asksFirst)
	for _, a := range []approach{byKubeconfig, "node1"} {
		t.Run(string(a), func(t *testing.T) {
			t.Run("status", a.status)
			t.Run("health", a.health)
			t.Run("backup", a.backup)
			t.Run("past", a.past)
			t.Run("tune", a.tuneK3s)
			t.Run("upkeep", a.upkeep)
			t.Run("replace", a.replaceK3s)
		})
	}
	t.Run("snapshot", k3sOwnSnapshot)
	t.Run("rke2", k3sAsRKE2)
	t.Run("agent", func(t *testing.T) {
		o := provenAgent(t)
		o.step("takeover", anotherAgentWrites)
		o.step("recover", recoversAndUndoes)
		o.step("recover on each node", recoversOnEachNode)
		o.step("quorum lost", regainsQuorum("k3s", cluster.K3sHome+"/server/db"))
	})
}

func (a approach) tuneK3s(t *testing.T) {
	a.run(t, "tune --suggest --sample 2s").wantStdout(t, "heartbeat-interval")
	got := a.try(t, "tune --apply --set quota-backend-bytes=4GiB")
	got.wantExit(t, 1)
	wantWords(t, got.stdout+got.stderr, "/etc/rancher/k3s/config.yaml.d", "etcd-arg+", "quota-backend-bytes=4294967296", "systemctl restart k3s")
}

func (a approach) replaceK3s(t *testing.T) {
	got := a.try(t, "member replace node2")
	got.wantExit(t, 1)
	wantWords(t, got.stdout+got.stderr, "kubectl delete node node2", cluster.K3sHome+"/server/db", "systemctl start k3s")
}

// k3sOwnSnapshot lets k3s take a snapshot, which counts as a backup and can be named as a source.
func k3sOwnSnapshot(t *testing.T) {
	n := node(t, "node1")
	shell(t, n, "k3s etcd-snapshot save --name journey --snapshot-compress")
	name, err := n.Run(t.Context(), "cd "+cluster.K3sHome+"/server/db/snapshots && printf %s journey-*")
	must(t, err)
	t.Cleanup(func() { shell(t, n, "k3s etcd-snapshot delete "+name) })
	eventually(t, 2*time.Minute, "k3s lists its snapshot", func() error {
		listed, err := tryKubectl("get", "etcdsnapshotfiles")
		if err == nil && !strings.Contains(listed, name) {
			return errors.New(listed)
		}
		return err
	})
	byKubeconfig.run(t, "health --check H57 --sample 0 --fail-on never -o wide").wantStdout(t, "k3s", "node1")
	mustRun(t, "backups").wantStdout(t, name)
	run(t, "top", name).wantExit(t, 2) // it would start a pod
	byKubeconfig.run(t, "top "+name).wantStdout(t, "clusterroles")
	approach(n.Name).run(t, "top "+name).wantStdout(t, "clusterroles")
}
