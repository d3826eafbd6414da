package restore

import (
	"errors"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

func TestTheManagerIsKnownFromAClusterAndFromItsBackup(t *testing.T) {
	manager := distro.ManagerOf(nil, map[string]string{"cluster.x-k8s.io/cluster-name": "shop"})
	err := new(recoverOptions).admit(&discover.Cluster{Distro: "rke2", Owner: discover.Owner(manager)})
	if byHand, ok := errors.AsType[*node.ByHandError](err); !ok || byHand.System.Manager != manager {
		t.Errorf("from the cluster: %#v", err)
	}
	server := etcdtest.StartServer(t)
	server.Put(t, "rke2/apiaddresses", "[]")
	server.Put(t, "/registry/minions/a", `{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "a",
		"labels": {"node-role.kubernetes.io/etcd": "true"}, "annotations": {"cluster.x-k8s.io/cluster-name": "shop"}}}`)
	if system, steps := exportedSteps(t.Context(), server.Save(t), true, nil, clitest.Noon); system.Manager != manager || steps[0].ID != "pause" {
		t.Errorf("from the backup: %v", steps)
	}
}
