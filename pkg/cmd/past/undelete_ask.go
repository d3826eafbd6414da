package past

import (
	"context"
	"errors"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

// ask shows the plan, and asks for confirmation.
func (o *undeleteOptions) ask(ctx context.Context, plan *undelete.Plan) error {
	if err := o.ShowPlan(func(s *render.Screen) { viewUndeletePlan(s, plan) }); err != nil {
		return err
	}
	c := plan.Cautions
	if c.RestartCollector {
		o.Noticef("restart the leading kube-controller-manager first, or its garbage collector deletes %s again; %s",
			etcd.Count(plan.Checked, "object"), undelete.HowToRestartCollector)
	}
	if len(c.OtherEtcds) > 0 {
		o.NoticeWrapped("note: %s are in another etcd, and don't come back with this command", strings.Join(c.OtherEtcds, ", "))
	}
	if c.PastAdmission {
		o.NoticeWrapped("note: this writes directly to etcd, so admission webhooks and the audit log don't see it")
	}
	if !c.ForgottenFrom.IsZero() {
		o.NoticeWrapped("note: etcd may forget the objects from %s on. This command keeps them in memory until it ends", render.Time(c.ForgottenFrom))
	}
	err := o.Agreed(ctx, "Bring the deleted objects back?", o.yes)
	if errors.Is(err, cli.ErrCancelled) {
		return plan.Cancelled()
	}
	return err
}

// include asks whether what was deleted just before the target comes back too.
func (o *undeleteOptions) include(ctx context.Context, target undelete.Target, earlier []undelete.Object) (bool, error) {
	o.NoticeWrapped("deleted just before %s: %s", target.Describe(), undelete.NameSome(earlier))
	return o.Confirm(ctx, "Include "+countKinds(earlier)+" in the plan?")
}

// agreeToWait asks whether to wait until a deletion has ended.
func (o *undeleteOptions) agreeToWait(ctx context.Context, going undelete.Target, protects bool) error {
	question := "Its volumes can't be protected without its API server. Wait until it is gone, and then bring it back?"
	if protects {
		question = "Protect its volumes, wait until it is gone, and then bring it back?"
	}
	return o.Agreed(ctx, "The "+going.Describe()+" is still being deleted. "+question, o.yes)
}

// agreeToRemove names what blocks a deletion, and asks whether to remove it.
func (o *undeleteOptions) agreeToRemove(ctx context.Context, blockers []undelete.Blocker) bool {
	const some = 10
	o.NoticeWrapped("the deletion makes no progress, and may never end by itself. It waits for:")
	for _, b := range blockers[:min(len(blockers), some)] {
		why := "it doesn't answer"
		if b.Finalizers != nil {
			why = "nothing removes the finalizer " + strings.Join(b.Finalizers, ", ")
		}
		o.Noticef("  %s: %s", b.String(), why)
	}
	if len(blockers) > some {
		o.Noticef("  and %d more", len(blockers)-some)
	}
	if o.Agreed(ctx, "Remove them from etcd now, and bring them back with the rest?", o.yes) != nil {
		return false
	}
	o.Noticef("removing them; they come back with the rest")
	return true
}

func (o *undeleteOptions) announceCheck() {
	long := "for " + render.Duration(o.wait) + " "
	if o.early {
		long = ""
	}
	o.NoticeWrapped("the objects are written; checking %sthat they stay; Ctrl-C ends only this check", long)
}
