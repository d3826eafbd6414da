package pastcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/internal/bringback"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

// undeleter brings back one target.
type undeleter struct {
	*undeleteOptions
	cluster  *connect.Cluster
	client   undelete.Etcd
	target   undelete.Target
	mode     bringback.Mode
	then     past.Source // shows the target before its deletion, at revision
	revision int64
	waited   *undelete.Waited // set if the target was still being deleted

	closeThen func() error // nil until the source in the then field is opened
}

func (u *undeleter) close() error {
	if u.closeThen == nil {
		return nil
	}
	return u.closeThen()
}

func (u *undeleter) planner() bringback.Planner {
	return bringback.Planner{Target: u.target, Etcd: u.client, Then: u.then, Revision: u.revision, Waited: u.waited}
}

// firstPlan makes the plan. If a namespace is still being deleted, it asks whether to wait until that is gone.
func (u *undeleter) firstPlan(ctx context.Context) (*undelete.Plan, error) {
	var waiting *bringback.Waiting
	if !u.dryRun {
		question := fmt.Sprintf("Namespace %s is still being deleted. Protect its volumes, wait until it is gone, and then bring it back?", u.target.Name)
		waiting = &bringback.Waiting{
			Agree: func() error { return u.Agreed(ctx, question, u.yes) },
			Say:   func(text string) { u.Noticef("%s", text) },
		}
		if k := u.cluster.Kubernetes; k != nil {
			waiting.Volumes = k.Client.CoreV1().PersistentVolumes()
		}
	}
	planner := u.planner()
	plan, err := planner.First(ctx, waiting)
	u.waited = planner.Waited
	return plan, err
}

// nameRetained names the volumes that the command had to protect, and could not change back.
func (u *undeleter) nameRetained() {
	if u.waited == nil {
		return
	}
	if retained := u.waited.Retained(); len(retained) > 0 {
		u.NoticeWrapped("note: these volumes are now kept if their claim is deleted (reclaim policy Retain, before Delete): %s", strings.Join(retained, ", "))
	}
}

// ask shows the plan, and asks for confirmation.
func (u *undeleter) ask(ctx context.Context, plan *undelete.Plan) error {
	screen := u.PlanScreen()
	viewUndeletePlan(screen, plan)
	if err := screen.Flush(); err != nil {
		return err
	}
	if plan.Checked > 0 && u.cluster.Kubernetes == nil {
		u.Noticef("restart the leading kube-controller-manager first, or its garbage collector deletes %s again; see which one leads: kubectl get lease kube-controller-manager -n kube-system; then, on that node: crictl stop $(crictl ps -q --name kube-controller-manager)", etcd.Count(plan.Checked, "object"))
	}
	if types := slices.DeleteFunc(inOtherEtcds(u.cluster), undelete.IsTransient); len(types) > 0 {
		u.NoticeWrapped("note: %s are in another etcd, and don't come back with this command", strings.Join(types, ", "))
	}
	if !u.throughAPI && len(plan.Objects) > 0 {
		u.NoticeWrapped("note: this writes directly to etcd, so admission webhooks and the audit log don't see it")
	}
	if at := plan.DeletedAt; at != nil && !u.spec.NamesBackup() {
		u.NoticeWrapped("note: etcd may forget the objects from %s on. This command keeps them in memory until it ends", render.Time(at.Add(cli.CompactionInterval)))
	}
	return u.Agreed(ctx, "Bring the deleted objects back?", u.yes)
}

// bringBack writes the objects, shows the result, and checks that they stay.
func (u *undeleter) bringBack(ctx context.Context, plan *undelete.Plan) (err error) {
	run := &bringback.Run{Planner: u.planner(), Plan: plan, Mode: u.mode, API: u.api, Report: u.report, Log: u.Log}
	if u.mode == bringback.Direct {
		run.Core = u.cluster.Kubernetes.Client.CoreV1()
	}
	if run.Servers, err = u.servers(u.cluster.Kubernetes); err != nil {
		return err
	}
	outcome, err := run.Write(ctx)
	if partial, ok := errors.AsType[*bringback.WriteError](err); ok {
		return cli.WithHint(partial.Err, "bring back the rest: %s", cli.SameAgain)
	}
	if err != nil {
		return err
	}
	if err := u.print(undeletion{Plan: plan, Outcome: &outcome}); err != nil {
		return err
	}
	err = run.Check(ctx, u.wait, u.metadataAPI)
	if deleted, ok := errors.AsType[*bringback.DeletedError](err); ok {
		err = cli.WithHint(fmt.Errorf("%w: %s", err, nameSome(deleted.Objects)), "bring them back through the API server: %s", cli.UndeleteThroughAPI)
	}
	return errors.Join(err, stillDeleted(plan, outcome))
}

// report prints what happens while the objects come back.
func (u *undeleter) report(e bringback.Event) {
	switch e.Kind {
	case bringback.Forgetting:
		u.Noticef("waiting until Kubernetes' garbage collector has forgotten the deleted owners; this takes about 15 seconds")
	case bringback.CollectorUnsafe:
		u.Noticef("note: restart the leading kube-controller-manager soon, or its garbage collector may delete objects again (%v); see which one leads: kubectl get lease kube-controller-manager -n kube-system; then, on that node: crictl stop $(crictl ps -q --name kube-controller-manager)", e.Err)
	case bringback.Checking:
		u.Noticef("checking for %s that they stay; Ctrl-C ends only this check", render.Duration(u.wait))
	case bringback.CollectorBusy:
		u.Noticef("this takes longer, because Kubernetes' garbage collector is still busy")
	case bringback.Collected:
		u.Noticef("nothing to do: the garbage collector deleted %s again, and this command has undone that: %s", etcd.Count(len(e.Objects), "object"), nameSome(e.Objects))
	case bringback.Unchecked:
		u.Noticef("note: this can't check that they stay: %v; in a minute, look for them with kubectl get", e.Err)
	case bringback.Stayed:
		u.Noticef("done: all %d objects are still there", len(e.Objects))
	}
}
