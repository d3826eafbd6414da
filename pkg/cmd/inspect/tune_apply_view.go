package inspect

import (
	"fmt"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune/rollout"
)

// viewApplyPlan shows the change to each manifest, in the order of the restarts.
func viewApplyPlan(s *render.Screen, plan rollout.Plan, flags command.Flags) {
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
	if len(plan.Steps) > 0 && plan.Members < 3 {
		s.Text(0, "Kubernetes' API is down while a member restarts", render.Warn)
	}
	if plan.Disarm {
		s.Text(0, "the alarm NOSPACE is cleared when all members have this quota", render.Plain)
	}
	if len(plan.Remaining) > 0 && plan.DryRun {
		s.Text(0, "then run the same on the other nodes: "+strings.Join(plan.Remaining, ", "), render.Plain)
	}
	if plan.Kubeadm {
		viewSaved(s, plan)
	}
	if !plan.Idle() {
		viewAtUpgrade(s, plan, flags)
		cli.ViewWarnings(s, plan.Warnings)
		s.Line()
	}
}

// viewSaved shows the change to kubeadm's configuration.
func viewSaved(s *render.Screen, plan rollout.Plan) {
	if args := plan.Saved.Args(); len(args) > 0 {
		what := "these values"
		if len(args) < len(plan.Flags) {
			what = strings.Join(args, " ")
		}
		s.Text(0, "kubeadm's ClusterConfiguration gets "+what+", so that an upgrade keeps them", render.Plain)
	}
	if removed := plan.Saved.Removed(); len(removed) > 0 {
		s.Text(0, "kubeadm's ClusterConfiguration loses "+strings.Join(removed, " "), render.Plain)
	}
}

// viewAtUpgrade shows the flags that an upgrade by kubeadm drops, brings back or fails with.
func viewAtUpgrade(s *render.Screen, plan rollout.Plan, flags command.Flags) {
	for _, r := range rollout.Obsolete(plan.Flags) {
		if plan.Saved[r.Flag] == "" {
			s.Text(0, fmt.Sprintf("note: etcd %s doesn't start with --%s, so it is not saved in kubeadm's configuration; the next upgrade drops it", r.In, r.Flag), render.Plain)
		} else {
			viewObsolete(s, obsolete{Removal: r, Saved: true}, flags)
		}
	}
	for _, name := range plan.Flags.Removed() {
		if rollout.KubeadmWrites(strings.TrimPrefix(name, "--")) {
			s.Text(0, "note: "+name+" is one of kubeadm's own flags, so an upgrade may bring it back", render.Plain)
		}
	}
}

func viewApplied(s *render.Screen, plan rollout.Plan, flags command.Flags) {
	values := plan.Flags.Describe()
	have := fmt.Sprintf(": %d of %d members", plan.Members-len(plan.Remaining), plan.Members)
	if plan.NotKept == "" && len(plan.Remaining) == 0 && len(plan.Saved) == len(plan.Flags) {
		have += " and kubeadm's configuration"
	}
	if have += " have " + values; plan.Disarm {
		have += "; etcd takes writes again"
	}
	nothingToDo := plan.Untouched || plan.DryRun && plan.Idle()
	switch {
	case len(plan.Flags) == 0:
		s.Line(render.Cell{Text: "nothing was changed: no value is suggested"})
	case nothingToDo && len(plan.Flags.Args()) == 0:
		s.Text(0, "nothing was changed: no member has "+strings.Join(plan.Flags.Removed(), " or ")+", and neither has kubeadm's configuration", render.Plain)
	case plan.DryRun && !plan.Idle():
		cli.NothingChanged(s)
	case len(plan.Remaining) > 0:
		s.Say(2, s.State("not finished", render.Warn), render.Cell{Text: have, Tone: render.Strong})
		s.Text(0, fmt.Sprintf("next: on %s, run as root: %s", plan.Remaining[0], render.Whole(rerun.Same().With(flags))), render.Strong)
	case plan.NotKept != "":
		s.Say(2, s.State("warning", render.Warn), render.Cell{Text: have, Tone: render.Strong})
		harm, fix := "kubeadm upgrade would lose the values", "add them to"
		if len(plan.Flags.Removed()) > 0 {
			harm, fix = "kubeadm upgrade would undo this", "make the same change in"
		}
		s.Item(harm+": "+plan.NotKept, render.Plain)
		s.Text(0, "note: before an upgrade, "+fix+" etcd.local.extraArgs: "+render.Whole("kubectl edit configmap -n kube-system kubeadm-config"), render.Plain)
	default:
		s.Say(2, s.State("ok", render.Good), render.Cell{Text: have, Tone: render.Strong})
	}
	if plan.Unready != "" {
		s.Text(0, "note: the API server on "+plan.Unready+" is not ready yet; the kubelet restarts one that has crashed within five minutes", render.Dim)
	}
}
