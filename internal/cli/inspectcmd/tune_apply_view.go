package inspectcmd

import (
	"fmt"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/internal/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// viewApplyPlan shows the change to each manifest, in the order of the restarts.
func viewApplyPlan(s *render.Screen, plan applied) {
	for i, step := range plan.Steps {
		title := fmt.Sprintf("%d. %s", i+1, step.Member)
		if step.Leader {
			title += " (leader)"
		}
		s.Line(render.Cell{Text: title, Tone: render.Strong}, render.Cell{Text: "  " + step.File})
		for _, arg := range step.Removed {
			s.Line(render.Cell{Text: "   - " + arg, Tone: render.Bad})
		}
		for _, arg := range step.Added {
			s.Line(render.Cell{Text: "   + " + arg, Tone: render.Good})
		}
		if step.Rewritten {
			s.Line(render.Cell{Text: "   the file gets kubeadm's format, and loses its comments", Tone: render.Warn})
		}
	}
	if n := len(plan.Steps); n > 0 && plan.Steps[n-1].Pass > 1 {
		s.Text(0, "members restart twice, because the old and the new timeouts don't fit together", render.Plain)
	}
	if plan.Kubeadm {
		s.Text(0, "kubeadm's ClusterConfiguration gets these values, so that an upgrade keeps them", render.Plain)
	}
	if len(plan.Steps) > 0 || plan.Kubeadm {
		s.Line()
	}
}

func viewApplied(s *render.Screen, plan applied) {
	values := strings.Join(plan.Flags.Args(), " ")
	switch {
	case len(plan.Flags) == 0:
		s.Line(render.Cell{Text: "nothing was changed: no value is suggested"})
	case plan.DryRun && (len(plan.Steps) > 0 || plan.Kubeadm):
		cli.NothingChanged(s)
	default:
		s.Say(2, s.State("ok", render.Good), render.Cell{Text: fmt.Sprintf(": %d of %[1]d members and kubeadm's configuration have %s", plan.members, values), Tone: render.Strong})
	}
}
