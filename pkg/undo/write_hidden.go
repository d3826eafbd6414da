package undo

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// This part of the package writes a plan that was read through the API server. That takes several rounds: custom resources can be
// read only once their definition is back, and the garbage collector goes on deleting what the old UIDs owned.

// mostRounds ends the check of copies that something keeps deleting.
const mostRounds = 10

// copying is the write of such a plan. Its Plan grows with each round.
type copying struct {
	*undeleter
	run    *writeRun
	latest *Plan                      // the last one that was made from what is in memory
	tried  map[registry.Object]Object // they are not sent again
	done   Outcome
}

// copyBack is bringBack without etcd.
func (u *undeleter) copyBack(ctx context.Context, run *writeRun, result *Result) error {
	c := &copying{undeleter: u, run: run, latest: run.Plan, tried: map[registry.Object]Object{}}
	err := c.write(ctx)
	for err == nil && c.wantsAnotherTry(ctx) {
		err = c.create(ctx, run.Plan)
	}
	if err != nil {
		return u.explainWrite(ctx, &writeError{err})
	}
	u.written, u.incomplete, result.Outcome = true, true, &c.done // until the check shows otherwise
	result.DeletedAgain, err = c.check(ctx)
	if c.forgetOwnerless(result.DeletedAgain) {
		run.dropsUnseen = true
		result.DeletedAgain, err = c.check(ctx)
	}
	if ctx.Err() != nil {
		u.report(progress{Kind: eventUnchecked})
		return nil
	}
	if err != nil {
		return u.explainUnchecked(err)
	}
	run.release(ctx)
	return nil
}

// write creates the definitions, reads their custom resources, and then creates all the rest.
func (c *copying) write(ctx context.Context) error {
	plan := c.run.Plan
	definitions := slices.DeleteFunc(orderOf(plan, modeThroughAPI).before, func(o Object) bool { return o.Resource != crds })
	if len(definitions) == 0 {
		return c.create(ctx, plan)
	}
	if err := c.create(ctx, &Plan{Objects: definitions}); err != nil {
		return err
	}
	more, err := c.customResources(ctx)
	if err == nil {
		err = c.replan(ctx, more)
	}
	unread := definitions
	if err == nil {
		unread, err = c.unreadOf(definitions)
	}
	if err != nil && ctx.Err() == nil { // memory may have the only copy of the others
		c.User.Warn(warning.Shortfall("the custom resources of %s can't be read, and stay deleted: %s", NameSome(unread), etcd.Shorten(err)))
	}
	if err := c.create(ctx, c.latest); err != nil {
		return err
	}
	c.leaveEarlier(ctx, definitions)
	return nil
}

// customResources reads again what belongs to the plan, now that its definitions are back.
func (c *copying) customResources(ctx context.Context) (more keptObjects, err error) {
	if err := c.APIServer.Refresh(ctx); err != nil {
		return more, err
	}
	_, head, err := c.Etcd.Bounds(ctx)
	if err != nil {
		return more, err
	}
	plan, roots := c.run.Plan, map[int64][]registry.Object{}
	for _, o := range orderOf(plan, modeThroughAPI).before {
		revision := plan.kept.Revision
		if o.holdsOthers() {
			revision = plan.revisionOf(o)
		}
		roots[revision] = append(roots[revision], o.Object)
	}
	for _, revision := range slices.Sorted(maps.Keys(roots)) { // as it was before anything happened
		w := &world{source: c.Etcd, target: Several(c.Target.prefix, roots[revision]), then: revision, now: head}
		if err := w.read(ctx); err != nil {
			return more, err
		}
		for _, o := range w.belong() {
			if !plan.dealsWith(o.Object) && deletedAt(&o.stored.KeyValue) == nil {
				more.Values = append(more.Values, o.stored.KeyValue)
			}
		}
	}
	return more, nil
}

// unreadOf returns the definitions whose objects can't all be listed, and the reason of the first.
func (c *copying) unreadOf(definitions []Object) (unread []Object, first error) {
	for _, o := range definitions {
		if err := c.APIServer.Check(o.Name); err != nil {
			unread, first = append(unread, o), cmp.Or(first, err)
		}
	}
	return unread, first
}

// replan plans again for what is missing now. What the user's plan has not dealt with becomes a part of it.
func (c *copying) replan(ctx context.Context, more keptObjects) error {
	again, err := c.latest.replanWith(ctx, more, c.Etcd)
	if err != nil {
		return err
	}
	plan := c.run.Plan
	again.Objects = slices.DeleteFunc(again.Objects, func(o Object) bool { return o.service != "" })
	planned := map[registry.Object]bool{}
	for _, o := range orderOf(plan, modeThroughAPI).before {
		planned[o.Object] = true
	}
	for _, o := range orderOf(again, modeThroughAPI).before {
		if !planned[o.Object] {
			plan.Left = slices.DeleteFunc(plan.Left, func(left Left) bool { return left.Object.Object == o.Object })
			plan.Objects = append(plan.Objects, o)
		}
	}
	for _, left := range again.Left {
		_, tried := c.tried[left.Object.Object]
		if !tried && (planned[left.Object.Object] || !plan.dealsWith(left.Object.Object)) {
			plan.Left, c.tried[left.Object.Object] = append(plan.Left, left), left.Object
		}
	}
	c.latest = again
	return nil
}

// create creates those objects of a plan that have not been tried.
func (c *copying) create(ctx context.Context, plan *Plan) error {
	objects := slices.DeleteFunc(orderOf(plan, modeThroughAPI).before, func(o Object) bool { _, tried := c.tried[o.Object]; return tried })
	for _, o := range objects {
		c.tried[o.Object] = o
	}
	part, err := c.run.create(ctx, objects)
	c.done.Written, c.done.Took = c.done.Written+part.Written, c.done.Took+part.Took
	c.done.Conflict = append(c.done.Conflict, part.Conflict...)
	return err
}

// wantsAnotherTry asks whether to send again what the API server has refused, and then forgets that it was tried.
func (c *copying) wantsAnotherTry(ctx context.Context) bool {
	isRefused := func(left Left) bool { return left.Reason.Code == reason.Refused }
	refused := slices.DeleteFunc(slices.Clone(c.done.Conflict), func(left Left) bool { return !isRefused(left) })
	if len(refused) == 0 || c.User.TryAgain == nil || !c.User.TryAgain(ctx, refused) {
		return false
	}
	for _, left := range refused {
		delete(c.tried, left.Object.Object)
	}
	c.done.Conflict = slices.DeleteFunc(c.done.Conflict, isRefused)
	return true
}

// check looks at the cluster again until nothing more belongs to the copies. It returns those that were deleted again.
func (c *copying) check(ctx context.Context) (deletedAgain []Object, err error) {
	pause := c.Check
	if c.Early {
		pause = limitsOf(ctx).Reacted
	}
	if pause > 0 {
		c.report(progress{Kind: eventChecking})
	}
	end := time.Now().Add(pause)
	for range mostRounds {
		last, before := !time.Now().Before(end), len(c.tried)
		moved, err := c.round(ctx)
		switch {
		case err != nil:
			return nil, err
		case moved > 0 || len(c.tried) > before:
		case last:
			return c.deletedAgain(), nil
		default:
			if err := deadline.Sleep(ctx, time.Until(end)); err != nil {
				return nil, err
			}
		}
	}
	return nil, errors.New("their dependents keep changing")
}

// forgetOwnerless lets the next round create those copies again whose owners the user may not see, and reports whether there
// are any. Only the garbage collector can tell that such an owner is gone, and does so by deleting the copy.
func (c *copying) forgetOwnerless(deletedAgain []Object) (found bool) {
	for _, o := range deletedAgain {
		if slices.ContainsFunc(c.run.Plan.NewUID, func(left Left) bool { return left.Object.Object == o.Object && c.mayHaveUnseenOwner(left) }) {
			delete(c.tried, o.Object)
			c.done.Written, found = c.done.Written-1, true
		}
	}
	return found
}

// round saves what the garbage collector has not deleted yet, and brings back what it has. It returns the number of the former.
func (c *copying) round(ctx context.Context) (moved int, err error) {
	if err := c.APIServer.Refresh(ctx); err != nil {
		return 0, err
	}
	old := map[types.UID]bool{}
	for _, o := range c.tried {
		old[o.UID] = true
	}
	dependents, err := c.APIServer.Dependents(ctx, func(owner types.UID) bool { return old[owner] })
	if err != nil {
		return 0, err
	}
	api, err := c.Clients.API()
	if err != nil {
		return 0, err
	}
	uids := map[types.UID]types.UID{}
	for _, kv := range dependents {
		changed, err := api.moveToCopies(ctx, kv, uids)
		if err != nil {
			return 0, err
		}
		if changed {
			moved++
		}
	}
	if err := c.replan(ctx, keptObjects{}); err != nil {
		return 0, err
	}
	return moved, c.create(ctx, c.latest)
}

// deletedAgain returns the copies that the last plan misses.
func (c *copying) deletedAgain() []Object {
	failed := map[registry.Object]bool{}
	for _, left := range slices.Concat(c.done.Conflict, c.run.Plan.Left) {
		failed[left.Object.Object] = true
	}
	return slices.DeleteFunc(orderOf(c.latest, modeThroughAPI).before, func(o Object) bool { return failed[o.Object] })
}

// moveToCopies points the owner references of an existing object at the copies of its owners. It reports whether the object has
// changed, by that or otherwise.
func (a API) moveToCopies(ctx context.Context, kv past.KeyValue, uids map[types.UID]types.UID) (changed bool, err error) {
	object, err := registry.Decode(kv.Value)
	if err != nil {
		return false, err
	}
	before := object.GetOwnerReferences()
	if err := a.adopt(ctx, object, uids); err != nil {
		return false, err
	}
	if !slices.ContainsFunc(before, func(owner metav1.OwnerReference) bool { return cmp.Or(uids[owner.UID], owner.UID) != owner.UID }) {
		return false, nil
	}
	client, err := a.resource(object.GroupVersionKind(), object.GetNamespace())
	if err != nil {
		return false, err
	}
	patch, err := json.Marshal(metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{
		ResourceVersion: strconv.FormatInt(kv.ModRevision, 10), OwnerReferences: object.GetOwnerReferences(),
	}})
	if err != nil {
		return false, err
	}
	_, err = client.Patch(ctx, object.GetName(), types.MergePatchType, patch, metav1.PatchOptions{FieldManager: fieldManager})
	if err != nil && !apierrors.IsNotFound(err) && !apierrors.IsConflict(err) {
		return false, fmt.Errorf("give %s %s its new owner: %w", object.GetKind(), object.GetName(), err)
	}
	return true, nil
}
