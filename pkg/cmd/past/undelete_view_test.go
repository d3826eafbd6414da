package past

import (
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/writer"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

func TestAnUndeleteWithAShortfallIsIncomplete(t *testing.T) {
	for want, said := range map[undo.Verdict]warning.Warning{
		undo.OK: warning.Advisory(warning.State, "it was slow"), undo.Incomplete: warning.Shortfall("changes may be missing"),
	} {
		s, out, _ := clitest.NewSession(nil)
		o := &undeleteOptions{}
		o.Target = cli.NewTarget(s)
		s.Warn(said)
		err := o.print(undo.Result{Verdict: undo.OK, Plan: &planner.Plan{}, Outcome: &writer.Outcome{}})
		if err != nil || !strings.HasPrefix(out.String(), string(want)+": ") {
			t.Errorf("after %q: %v\n%s", said, err, out)
		}
	}
}
