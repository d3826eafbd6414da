package inspectcmd

import (
	"fmt"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/internal/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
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
	if len(plan.Steps) > 0 && plan.members < 3 {
		s.Text(0, "Kubernetes' API is down while a member restarts", render.Warn)
	}
	if plan.Disarm {
		s.Text(0, "the alarm NOSPACE is cleared when all members have this quota", render.Plain)
	}
	if len(plan.Remaining) > 0 && plan.DryRun {
		s.Text(0, "then run the same on the other nodes: "+strings.Join(plan.Remaining, ", "), render.Plain)
	}
	if plan.Kubeadm {
		s.Text(0, "kubeadm's ClusterConfiguration gets these values, so that an upgrade keeps them", render.Plain)
	}
	if !plan.idle() {
		s.Line()
	}
}

func viewApplied(s *render.Screen, plan applied, flags command.Flags) {
	values := strings.Join(plan.Flags.Args(), " ")
	have := fmt.Sprintf(": %d of %d members", plan.members-len(plan.Remaining), plan.members)
	if plan.NotKept == "" && len(plan.Remaining) == 0 {
		have += " and kubeadm's configuration"
	}
	if have += " have " + values; plan.Disarm {
		have += "; etcd takes writes again"
	}
	switch {
	case len(plan.Flags) == 0:
		s.Line(render.Cell{Text: "nothing was changed: no value is suggested"})
	case plan.DryRun && !plan.idle():
		cli.NothingChanged(s)
	case len(plan.Remaining) > 0:
		s.Say(2, s.State("not finished", render.Warn), render.Cell{Text: have, Tone: render.Strong})
		s.Text(0, fmt.Sprintf("next: on %s, run as root: %s", plan.Remaining[0], render.Whole(cli.SameAgain.With(flags))), render.Strong)
	case plan.NotKept != "":
		s.Say(2, s.State("warning", render.Warn), render.Cell{Text: have, Tone: render.Strong})
		s.Item("kubeadm upgrade would lose the values: "+plan.NotKept, render.Plain)
		s.Text(0, "note: before an upgrade, add them to etcd.local.extraArgs: "+render.Whole("kubectl edit configmap -n kube-system kubeadm-config"), render.Plain)
	default:
		s.Say(2, s.State("ok", render.Good), render.Cell{Text: have, Tone: render.Strong})
	}
	if plan.unready != "" {
		s.Text(0, "note: the API server on "+plan.unready+" is not ready yet; the kubelet restarts one that has crashed within five minutes", render.Dim)
	}
}
