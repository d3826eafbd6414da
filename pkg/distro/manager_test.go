package distro

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

func TestStepsBeginWithTheManager(t *testing.T) {
	const patch = `kubectl patch clusters.cluster.x-k8s.io/shop -n fleet --type merge -p '{"spec":{"paused":%t}}'`
	annotations := map[string]string{clusterAnnotation: "shop", namespaceAnnotation: "fleet", ownerKindAnnotation: "RKE2ControlPlane"}
	for product, labels := range map[string]map[string]string{"Rancher": {rancherLabel: "1"}, "Cluster API": nil} {
		s := System{ID: RKE2, Manager: ManagerOf(labels, annotations)}
		for _, steps := range [][]command.Step{s.RestoreSteps(Restore{File: "f.db"}), s.TuneSteps([]Restart{{machines[0], settings}}, "status")} {
			steps = slices.DeleteFunc(steps, func(step command.Step) bool { return step.Later })
			first, last := steps[0], steps[len(steps)-1]
			if !strings.Contains(first.Title, product) || first.Commands[0] != fmt.Sprintf(patch, true) || last.Commands[0] != fmt.Sprintf(patch, false) {
				t.Errorf("%s: from %v to %v", product, first, last)
			}
		}
		for _, change := range []Change{{Old: &machines[0]}, {New: &machines[0]}, {Old: &machines[0], New: &machines[0]}} {
			if text := fmt.Sprint(s.MemberSteps(change)); !strings.Contains(text, product) || strings.Contains(text, "killall") {
				t.Errorf("%s: %s", product, text)
			}
		}
		if before, _, _ := strings.Cut(s.Regain(), "killall"); !strings.Contains(before, fmt.Sprintf(patch, true)) {
			t.Errorf("%s: %s", product, s.Regain())
		}
	}
}
