package cmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/metadata"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

const restartManager = "note: restart the leading kube-controller-manager soon, or its garbage collector may delete objects again (%v); see which one leads: kubectl get lease kube-controller-manager -n kube-system; then, on that node: crictl stop $(crictl ps -q --name kube-controller-manager)"

// undeleter brings back one target.
type undeleter struct {
	*undeleteOptions
	cluster  *connect.Cluster
	client   undelete.Etcd
	servers  undelete.Servers
	target   undelete.Target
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

// plan plans what to bring back from revision.
func (u *undeleter) plan(ctx context.Context, revision int64) (*undelete.Plan, error) {
	switch {
	case u.waited != nil:
		return undelete.PlanFrom(ctx, u.waited, u.target, revision)
	case u.target.Name == "":
		return undelete.PlanSelected(ctx, u.then, u.client, u.target, u.revision)
	}
	return undelete.PlanFrom(ctx, past.Join(u.then, u.client, u.revision), u.target, revision)
}

// firstPlan waits until a namespace is gone before it plans.
func (u *undeleter) firstPlan(ctx context.Context) (*undelete.Plan, error) {
	plan, err := u.plan(ctx, u.revision)
	if err == nil && u.target.Name != "" { // a plan for a given moment doesn't look at the deletion
		err = undelete.CheckTerminating(ctx, u.client, u.target)
	}
	if !errors.Is(err, undelete.ErrTerminating) || u.target.Resource != "namespaces" || u.dryRun {
		return plan, err
	}
	if u.waited, err = u.waitForDeletion(ctx); err != nil {
		return nil, err
	}
	return u.plan(ctx, u.waited.Revision)
}

// waitForDeletion asks whether to wait for a namespace that is still being deleted, and then waits until it is gone.
func (u *undeleter) waitForDeletion(ctx context.Context) (*undelete.Waited, error) {
	agree := func() error {
		return u.agreed(ctx, fmt.Sprintf("Namespace %s is still being deleted. Protect its volumes, wait until it is gone, and then bring it back?", u.target.Name), u.yes)
	}
	var volumes coreclient.PersistentVolumeInterface
	if u.cluster.Kubernetes != nil {
		volumes = u.cluster.Kubernetes.Client.CoreV1().PersistentVolumes()
	}
	source := past.Join(u.then, u.client, u.revision)
	return undelete.AfterDeletion(ctx, source, u.target, u.revision, volumes, agree, func(text string) { u.notice("%s", text) })
}

// nameRetained names the volumes that the command had to protect, and could not change back.
func (u *undeleter) nameRetained() {
	if u.waited == nil {
		return
	}
	if retained := u.waited.Retained(); len(retained) > 0 {
		u.notice("note: these volumes are now kept if their claim is deleted (reclaim policy Retain, before Delete): %s", strings.Join(retained, ", "))
	}
}

// direct reports whether the objects are written to etcd while its API servers and controllers run.
func (u *undeleter) direct() bool {
	return u.cluster.Kubernetes != nil && !u.throughAPI
}

// ask shows the plan, and asks for confirmation.
func (u *undeleter) ask(ctx context.Context, plan *undelete.Plan) error {
	screen := u.planScreen()
	viewUndeletePlan(screen, plan)
	if err := screen.Flush(); err != nil {
		return err
	}
	if plan.Checked > 0 && u.cluster.Kubernetes == nil {
		u.notice("restart the leading kube-controller-manager first, or its garbage collector deletes %s again; see which one leads: kubectl get lease kube-controller-manager -n kube-system; then, on that node: crictl stop $(crictl ps -q --name kube-controller-manager)", etcd.Count(plan.Checked, "object"))
	}
	if types := slices.DeleteFunc(inOtherEtcds(u.cluster), undelete.IsTransient); len(types) > 0 {
		u.notice("note: %s are in another etcd, and don't come back with this command", strings.Join(types, ", "))
	}
	if !u.throughAPI && len(plan.Objects) > 0 {
		u.notice("note: this writes directly to etcd, so admission webhooks and the audit log don't see it")
	}
	if at := plan.DeletedAt; at != nil && !u.spec.NamesBackup() {
		u.notice("note: etcd may forget the objects from %s on. This command keeps them in memory until it ends", render.Time(at.Add(compactionInterval)))
	}
	return u.agreed(ctx, "Bring the deleted objects back?", u.yes)
}

// bringBack writes the objects, and checks that they stay.
func (u *undeleter) bringBack(ctx context.Context, plan *undelete.Plan) (err error) {
	if u.servers, err = u.undeleteOptions.servers(u.cluster.Kubernetes); err != nil {
		return err
	}
	if u.direct() && plan.Checked > 0 {
		u.notice("waiting until Kubernetes' garbage collector has forgotten the deleted owners; this takes about 15 seconds")
		if err := undelete.Retry(ctx, plan.Say, func() error { return u.forget(ctx) }); err != nil {
			return err
		}
	}
	outcome, err := u.write(ctx, plan)
	if err != nil {
		return withHint(err, "bring back the rest: %s", sameAgain)
	}
	var garbage *undelete.Garbage
	if u.direct() {
		client := u.cluster.Kubernetes.Client.CoreV1()
		plan.Record(ctx, client, u.log)
		garbage, err = undelete.CatchUp(ctx, client, len(plan.Objects))
		if err == nil && plan.Checked == 0 { // the collector may check the objects later, for example when a Pod is relabeled
			_, err = undelete.Forget(ctx, client)
		}
		if err != nil {
			u.notice(restartManager, err)
		}
	}
	if u.waited != nil {
		if err := u.waited.Release(ctx); err != nil {
			return err
		}
	}
	if err := u.print(undeletion{Plan: plan, Outcome: &outcome}); err != nil {
		return err
	}
	plan.Objects = slices.DeleteFunc(plan.Objects, func(written undelete.Object) bool {
		return slices.ContainsFunc(outcome.Conflict, func(left undelete.Left) bool { return left.Object.Object == written.Object })
	})
	if u.direct() && u.wait > 0 && len(plan.Objects) > 0 {
		err = u.stay(ctx, plan, garbage)
	}
	return errors.Join(err, stillDeleted(plan, outcome))
}

// forget waits until the garbage collector has forgotten the deleted owners. If that is impossible, it says what to do.
func (u *undeleter) forget(ctx context.Context) error {
	garbage, err := undelete.Forget(ctx, u.cluster.Kubernetes.Client.CoreV1())
	if err == nil {
		err = garbage.Wait(ctx)
	}
	if apierrors.IsForbidden(err) || errors.Is(err, undelete.ErrCollector) { // trying again doesn't help
		u.notice(restartManager, err)
		return nil
	}
	return err
}

// write writes the objects into etcd, and creates the others through the API server.
func (u *undeleter) write(ctx context.Context, plan *undelete.Plan) (done undelete.Outcome, err error) {
	var first, last []undelete.Left
	for _, o := range plan.NewUID {
		if o.HoldsOthers() {
			first = append(first, o)
		} else {
			last = append(last, o)
		}
	}
	if u.throughAPI {
		return u.create(ctx, plan, slices.Concat(objectsOf(first), plan.Objects, objectsOf(last)))
	}
	if u.cluster.Kubernetes == nil {
		done.Conflict, first, last = slices.Clone(plan.NewUID), nil, nil
	}
	add := func(part undelete.Outcome, err error) error {
		done.Written += part.Written
		done.Conflict = append(done.Conflict, part.Conflict...)
		done.Took += part.Took
		return err
	}
	if err := add(u.create(ctx, plan, objectsOf(first))); err != nil {
		return done, err
	}
	if err := add(plan.Run(ctx, u.client, u.servers)); err != nil {
		return done, err
	}
	err = add(u.create(ctx, plan, objectsOf(last)))
	return done, err
}

// create creates objects through the API server.
func (u *undeleter) create(ctx context.Context, plan *undelete.Plan, objects []undelete.Object) (made undelete.Outcome, err error) {
	if len(objects) == 0 {
		return made, nil
	}
	api, err := u.api()
	if err != nil {
		return made, err
	}
	api.Servers = u.servers
	err = undelete.Retry(ctx, plan.Say, func() (err error) {
		made, err = api.Create(ctx, objects)
		return err
	})
	return made, err
}

// look is how often the command checks that the objects are still there.
const look = 10 * time.Second

// stay checks that the API server shows the objects for the duration of --wait, and longer if the garbage
// collector has not yet deleted the marker ConfigMap, garbage: until then it may delete objects whose owners
// are back. Anything it deletes is brought back again, including objects that it had not yet deleted when the
// first plan was made.
func (u *undeleter) stay(ctx context.Context, plan *undelete.Plan, garbage *undelete.Garbage) error {
	config, err := u.restConfig()
	if err != nil {
		return err
	}
	shown, err := metadata.NewForConfig(config)
	if err != nil {
		return fmt.Errorf("make Kubernetes client: %w", err)
	}
	mapper, err := u.kube.ToRESTMapper()
	if err != nil {
		return fmt.Errorf("ask for the API's resources: %w", err)
	}
	u.notice("checking for %s that they stay; Ctrl-C ends only this check", render.Duration(u.wait))
	waits := false // for the collector
	last := false  // once set, deletions are not attributed to the collector
	for end := time.Now().Add(u.wait); ; {
		if garbage != nil {
			gone, err := garbage.Gone(ctx)
			if err != nil && ctx.Err() == nil {
				u.notice(restartManager, err)
			}
			if gone || err != nil {
				garbage = nil
			}
		}
		pause := look
		if left := time.Until(end); left > 0 {
			pause = min(left, look)
		} else if garbage != nil && !waits {
			waits = true
			u.notice("this takes longer, because Kubernetes' garbage collector is still busy")
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
		over := !time.Now().Before(end)
		missing, err := plan.Missing(ctx, shown, mapper)
		if ctx.Err() != nil {
			return nil // the objects are back, and the user has skipped the check
		}
		if apierrors.IsForbidden(err) {
			u.notice("note: this can't check that they stay: %v; in a minute, look for them with kubectl get", err)
			return nil
		}
		if err != nil {
			return err
		}
		if !last && !slices.ContainsFunc(missing, func(o undelete.Object) bool { return u.target.Is(o.Object) }) {
			again, err := u.bringBackCollected(ctx, plan, missing)
			if err != nil {
				return err
			}
			if again {
				last = over && garbage == nil
				end = time.Now().Add(max(time.Until(end), look))
				continue
			}
		}
		switch {
		case !over || garbage != nil:
		case len(missing) > 0: // perhaps somebody deleted them
			return withHint(fmt.Errorf("%s deleted again: %s", etcd.Count(len(missing), "object"), nameSome(missing)), "bring them back through the API server: %s", throughAPI)
		default:
			u.notice("done: all %d objects are still there", len(plan.Objects))
			return nil
		}
	}
}

// bringBackCollected brings back what the garbage collector has deleted in the meantime, and reports whether
// there was anything.
func (u *undeleter) bringBackCollected(ctx context.Context, plan *undelete.Plan, missing []undelete.Object) (bool, error) {
	again, err := u.plan(ctx, plan.Revision)
	if errors.Is(err, past.ErrForgotten) || errors.Is(err, past.ErrNotDeleted) { // etcd was compacted since the first plan
		again, err = plan.Part(missing), nil
	}
	if err != nil {
		return false, err
	}
	if again.OnlyCollected(); len(again.Objects) == 0 {
		return false, nil
	}
	u.notice("nothing to do: the garbage collector deleted %s again, and this command has undone that: %s", etcd.Count(len(again.Objects), "object"), nameSome(again.Objects))
	again.Say = plan.Say
	_, err = again.Run(ctx, u.client, u.servers)
	plan.Add(again)
	return true, err
}
