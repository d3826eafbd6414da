package restore

import (
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// With --yes or --dry-run there is no question, so the plan itself has to say what is lost.
func TestPlanOnNodeSaysWhatIsLost(t *testing.T) {
	left := recover.Look{New: 90, Revision: 100}
	archive := &source.Plan{ReadPlan: &archive.ReadPlan{Revision: 80, Newest: 80}}
	s, _, _ := clitest.NewSession(nil)
	show := func(back bool, p recover.Proposal) func(*render.Screen) {
		o := &recoverOptions{Session: s, Options: recover.Options{Back: back}}
		return func(s *render.Screen) { o.viewPlan(s, o.nodePlanOf(&p, nil)) }
	}
	for want, view := range map[string]func(*render.Screen){
		"All later changes are lost.\n": show(false, recover.Proposal{Backup: &recover.Review{}, HasNewer: true}),
		"node's data shows none":        show(false, recover.Proposal{Backup: &recover.Review{}}),
		"confirmed writes":              show(false, recover.Proposal{Unseen: true}),
		"since the recovery are lost":   show(true, recover.Proposal{Own: left}),
		"doesn't list 20 writes":        undoneInArchive(archive, &restore.LossReport{}, left.Revision).view,
	} {
		if got := drawRestore(t, view); !strings.Contains(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
