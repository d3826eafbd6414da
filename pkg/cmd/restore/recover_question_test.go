package restore

import (
	"strings"
	"testing"

	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

func TestRecoverAsksToSwitchOffLostNodes(t *testing.T) {
	o := &recoverOptions{Options: recover.Options{Lost: []string{"node1"}}}
	for question, want := range map[recover.Question]string{
		recover.AskLostMeanwhile: "The other nodes finish",
		recover.AskUndo:          "from before the recovery",
		recover.AskOwnData:       "this node's etcd",
		recover.AskSnapshot:      "when the snapshot was taken",
	} {
		if got := o.questionText(question); !strings.Contains(got, want) || !strings.Contains(got, "node1 must be switched off") {
			t.Errorf("the question is %q, want %q", got, want)
		}
	}
}

// With --yes or --dry-run there is no question, so the plan itself has to say what is lost.
func TestPlanOnNodeSaysWhatIsLost(t *testing.T) {
	left := recover.Look{Members: []string{"node0", "node1"}, New: 90, Revision: 100}
	archive := &source.Plan{ArchivePlan: &restore.ArchivePlan{Revision: 80, Newest: 80}}
	for want, show := range map[string]func(*recoverOptions, *render.Screen){
		"all later changes\n": func(o *recoverOptions, s *render.Screen) {
			o.showLoss(t.Context(), s, left, &recover.Review{Revision: 80}, recover.MachineChanges{})
		},
		"node's data shows none": func(o *recoverOptions, s *render.Screen) {
			o.showLoss(t.Context(), s, left, &recover.Review{Revision: 100}, recover.MachineChanges{})
		},
		"confirmed writes": func(o *recoverOptions, s *render.Screen) {
			o.showLoss(t.Context(), s, left, nil, recover.MachineChanges{})
		},
		"the 10 changes since": func(o *recoverOptions, s *render.Screen) {
			o.Back = true
			o.showLoss(t.Context(), s, left, nil, recover.MachineChanges{})
		},
		"revisions 81 to 100": func(o *recoverOptions, s *render.Screen) {
			o.source.reached = left.Revision
			o.source.viewUndone(s, archive, &restore.LossReport{})
		},
	} {
		o := &recoverOptions{Options: recover.Options{Node: &recover.Node{Node: nodecheck.Node{DataDir: t.TempDir()}}}}
		if got := drawRestore(t, func(s *render.Screen) { show(o, s) }); !strings.Contains(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
