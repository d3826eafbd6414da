package past

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// undeleter brings back one target.
type undeleter struct {
	*undeleteOptions
	cluster   *connect.Cluster
	client    member
	marks     *undelete.MarkSource       // client reads through it
	core      coreclient.CoreV1Interface // nil without an API server
	target    undelete.Target
	mode      undelete.Mode
	then      past.Source // shows the target before its deletion, at revision
	revision  int64
	end       int64            // see [source.State]
	kept      time.Time        // see [source.State]
	fellBack  bool             // then is a backup that the user has not named
	backupEnd int64            // the last revision of then, if that is a backup
	waited    *undelete.Waited // set if objects were still being deleted
	going     registry.Object  // the first of them

	// For objects of several types:
	deletions *undelete.Log
	running   bool // they were read from the running etcd
	choice    *undelete.Choice

	meant   []registry.Object   // deleted objects with names like one that was not deleted
	omitted []undelete.Omission // they belong to the target, and the plan lacks them
	removed []undelete.Object   // from etcd, to end a deletion

	planned     bool // there is something to bring back
	forgettable bool // some of it is only in the history
	waiting     bool // the user was asked whether to wait for that
	written     bool
	missing     bool // not all objects are back
	unchecked   bool // the user has ended the check

	closeThen func() error // nil until the source in the then field is opened
}

func (u *undeleter) close() error {
	if u.closeThen == nil {
		return nil
	}
	return u.closeThen()
}

func (u *undeleter) planner() undelete.Planner {
	return undelete.Planner{Target: u.target, Etcd: u.client, Then: u.then, Revision: u.revision, End: u.end, Choice: u.choice, Going: u.going, Waited: u.waited}
}

// ask shows the plan, and asks for confirmation.
func (u *undeleter) ask(ctx context.Context, plan *undelete.Plan) error {
	if err := u.ShowPlan(func(s *render.Screen) { viewUndeletePlan(s, plan) }); err != nil {
		return err
	}
	if plan.Checked > 0 && u.mode == undelete.EtcdOnly {
		u.Noticef("restart the leading kube-controller-manager first, or its garbage collector deletes %s again; see which one leads: kubectl get lease kube-controller-manager -n kube-system; then, on that node: crictl stop $(crictl ps -q --name kube-controller-manager)", etcd.Count(plan.Checked, "object"))
	}
	if types := slices.DeleteFunc(inOtherEtcds(u.cluster), undelete.IsTransient); len(types) > 0 {
		u.NoticeWrapped("note: %s are in another etcd, and don't come back with this command", strings.Join(types, ", "))
	}
	if !u.throughAPI && len(plan.Objects) > 0 {
		u.NoticeWrapped("note: this writes directly to etcd, so admission webhooks and the audit log don't see it")
	}
	if at := plan.DeletedAt; at != nil && !u.spec.NamesBackup() && slices.ContainsFunc(plan.Objects, isGone) {
		u.NoticeWrapped("note: etcd may forget the objects from %s on. This command keeps them in memory until it ends", render.Time(at.Add(cli.CompactionInterval)))
	}
	err := u.Agreed(ctx, "Bring the deleted objects back?", u.yes)
	if errors.Is(err, cli.ErrCancelled) {
		return errors.New("cancelled; " + u.nothingDone())
	}
	return err
}

// bringBack writes the objects, shows the result, and checks that they stay.
func (u *undeleter) bringBack(ctx context.Context, plan *undelete.Plan) (err error) {
	run := &undelete.Run{Planner: u.planner(), Plan: plan, Mode: u.mode, Core: u.core, API: u.api, Early: u.early, Report: u.report, Log: u.Log}
	run.Remove = u.client.Remove
	if run.Servers, err = u.servers(u.cluster.Kubernetes); err != nil {
		return err
	}
	outcome, err := run.Write(ctx)
	if harm, ok := errors.AsType[*undelete.HarmError](err); ok {
		return u.explainHarm(ctx, harm)
	}
	if partial, ok := errors.AsType[*undelete.WriteError](err); ok {
		u.nameRest()
		if ctx.Err() != nil { // the error and its hint are not shown then
			u.Noticef("%s", command.Textf("note: some of the objects may be back; bring back the rest: %s", u.same()).With(u.HintFlags))
		}
		return cli.WithHint(partial.Err, "bring back the rest: %s", u.same())
	}
	if err != nil {
		return err
	}
	u.written, u.missing = true, true // until the check shows otherwise
	planned := *plan                  // the check changes its objects
	done := undeletion{Plan: &planned, Outcome: &outcome}
	err = run.Check(ctx, u.wait, u.metadataAPI)
	if harm, ok := errors.AsType[*undelete.HarmError](err); ok {
		return u.explainHarm(ctx, harm)
	}
	planned.Left, done.Unchecked = plan.Left, u.unchecked
	if u.unchecked {
		err = ctx.Err()
	}
	if deleted, ok := errors.AsType[*undelete.DeletedError](err); ok {
		done.DeletedAgain = deleted.Objects
		err = cli.WithHint(fmt.Errorf("%w: %s", err, nameSome(deleted.Objects)), "unless they were deleted on purpose, %s; then run this again: %s", restartCollector, u.same())
		err = u.explainSealedOwners(err, deleted.Objects)
	} else if err != nil && !u.unchecked {
		u.nameRest()
		return cli.WithHint(fmt.Errorf("the objects were written, but it is not known whether they have stayed: %w", err), "bring back what is missing: %s", u.same())
	}
	u.missing = len(done.missing()) > 0
	return errors.Join(u.print(done), err, u.stillDeleted(plan, outcome))
}

// explainHarm says how to remove by hand what the command could not take back.
func (u *undeleter) explainHarm(ctx context.Context, harm *undelete.HarmError) error {
	lines := []string{"remove it now, with etcdctl's flags for this etcd:"}
	for _, key := range harm.Keys {
		lines = append(lines, "  "+command.Join([]string{"etcdctl", "del", key}))
	}
	if ctx.Err() != nil { // the error and its hint are not shown then
		u.Warn(warning.Advisory("%v", harm))
		for _, line := range lines {
			u.Noticef("%s", line)
		}
	}
	return cli.WithHint(harm, "%s", strings.Join(lines, "\n"))
}

const restartCollector = "restart the leading kube-controller-manager: see which one leads with kubectl get lease kube-controller-manager -n kube-system, and on that node run crictl stop $(crictl ps -q --name kube-controller-manager)"

// report prints what happens while the objects come back.
func (u *undeleter) report(e undelete.Event) {
	switch e.Kind {
	case undelete.Forgetting:
		u.NoticeWrapped("waiting until Kubernetes' garbage collector has forgotten the deleted owners; this takes about 15 seconds")
	case undelete.NotForgotten:
		u.Noticef("note: that has failed (%v); the objects are written anyway, and again if the garbage collector deletes them", e.Err)
	case undelete.CollectorUnsafe:
		u.Noticef("note: restart the leading kube-controller-manager soon, or its garbage collector may delete objects again (%v); see which one leads: kubectl get lease kube-controller-manager -n kube-system; then, on that node: crictl stop $(crictl ps -q --name kube-controller-manager)", e.Err)
	case undelete.Checking:
		long := "for " + render.Duration(u.wait) + " "
		if u.early {
			long = ""
		}
		u.NoticeWrapped("the objects are written; checking %sthat they stay; Ctrl-C ends only this check", long)
	case undelete.CollectorBusy:
		u.Noticef("this takes longer, because Kubernetes' garbage collector is still busy")
	case undelete.Collected:
		u.Noticef("nothing to do: the garbage collector deleted %s again, and this command has undone that: %s", etcd.Count(len(e.Objects), "object"), nameSome(e.Objects))
	case undelete.CheckedInEtcd:
		u.Noticef("note: the check looks into etcd, because the API server can't show the objects: %v", e.Err)
	case undelete.Unchecked:
		u.unchecked = true
		u.Noticef("note: the check was ended early; in a minute, look for the objects with kubectl get")
	case undelete.TakenBack:
		u.Warn(warning.Advisory("the write of %s was taken back, because %s", nameSome(e.Objects), etcd.Shorten(e.Err)))
	case undelete.Copying:
		u.NoticeWrapped("creating %s through the API server instead, with a new UID", nameSome(e.Objects))
	case undelete.NotReadBack:
		u.Warn(warning.Advisory("it is not known whether the API server can read %s: %s", nameSome(e.Objects), etcd.Shorten(e.Err)))
		u.Noticef("check that now, because one value that it can't read keeps it from listing the whole type: %s",
			command.Join(append([]string{"kubectl", "get"}, objectArgs(e.Objects[0].Object)...)))
	case undelete.Stayed:
		u.Noticef("done: the objects are still there")
	}
}
