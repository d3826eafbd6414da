package distro

import (
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

// TestSwapStepsNameTheirMachines has a member on a machine without a kubelet.
func TestSwapStepsNameTheirMachines(t *testing.T) {
	members := []string{"etcd1", "etcd2"}
	steps := System{ID: Kubespray}.SwapSteps(
		[]command.Step{{ID: "swap", On: members}, {ID: "kubelets", On: members}},
		Swap{Machines: []Machine{{Member: "etcd1", Node: "node0"}, {Member: "etcd2"}}, APINodes: []string{"node0"}},
	)
	for i, want := range []string{"etcd1 etcd2", "node0"} {
		if got := strings.Join(steps[i].On, " "); got != want {
			t.Errorf("step %s is on %s, want %s", steps[i].ID, got, want)
		}
	}
}
