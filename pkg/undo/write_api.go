package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/apiwrite"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

// mostRounds ends the check of copies that something keeps deleting.
const mostRounds = 10

// apiWriter carries out a plan through the API server, whatever it was read from. Its check takes several rounds, because the garbage
// collector goes on deleting what the old UIDs owned. The plan grows with each round.
type apiWriter struct {
	*undeleter
	plan   *Plan
	latest *Plan // the last one that was made from what is in memory
	copier *copier
}

func (u *undeleter) newAPIWriter(plan *Plan, servers Servers) (*apiWriter, error) {
	api, err := u.Clients.API()
	api.Servers = servers
	return &apiWriter{undeleter: u, plan: plan, latest: plan, copier: newCopier(api, plan, u.report)}, err
}

// Write implements planWriter.
func (w *apiWriter) Write(ctx context.Context) error {
	definitions, err := w.defineFirst(ctx)
	if err == nil {
		err = w.copier.send(ctx, inCopyOrder(w.latest))
	}
	if err == nil && len(definitions) > 0 {
		w.leaveEarlier(ctx, definitions)
	}
	for err == nil && w.wantsAnotherTry(ctx) {
		err = w.copier.sendAgain(ctx)
	}
	if err != nil {
		return &writeError{err}
	}
	return nil
}

// Outcome implements planWriter.
func (w *apiWriter) Outcome() Outcome { return w.copier.outcome() }

// wantsAnotherTry asks whether to send again what the API server has refused.
func (w *apiWriter) wantsAnotherTry(ctx context.Context) bool {
	refused := w.copier.refused()
	return len(refused) > 0 && w.User.TryAgain != nil && w.User.TryAgain(ctx, refused)
}

// Check implements planWriter. It reads the cluster at least once, because that decides the result.
func (w *apiWriter) Check(ctx context.Context) error {
	deletedAgain, err := w.watch(ctx)
	if w.reopenOwnerless(deletedAgain) {
		deletedAgain, err = w.watch(ctx)
	}
	if ctx.Err() != nil {
		w.report(progress{Kind: eventUnchecked})
		return nil
	}
	if err != nil {
		return err
	}
	releaseVolumes(ctx, w.held, w.Log)
	if len(deletedAgain) > 0 {
		return &deletedError{deletedAgain}
	}
	return nil
}

// watch looks at the cluster again until nothing more belongs to the copies. It returns those that were deleted again.
func (w *apiWriter) watch(ctx context.Context) (deletedAgain []Object, err error) {
	pause := w.Options.Check
	if w.Early {
		pause = limitsOf(ctx).Reacted
	}
	if pause > 0 {
		w.report(progress{Kind: eventChecking})
	}
	end := time.Now().Add(pause)
	for range mostRounds {
		last := !time.Now().Before(end)
		changed, err := w.round(ctx)
		switch {
		case err != nil:
			return nil, err
		case changed:
		case last:
			return w.judge(ctx)
		default:
			if err := deadline.Sleep(ctx, time.Until(end)); err != nil {
				return nil, err
			}
		}
	}
	return nil, errors.New("their dependents keep changing")
}

// round saves what the garbage collector has not deleted yet, and brings back what it has. It reports whether there was any.
func (w *apiWriter) round(ctx context.Context) (changed bool, err error) {
	err = repeat(ctx, map[string]time.Time{}, "", func() error {
		if err := w.refresh(ctx); err != nil {
			return err
		}
		dependents, err := w.dependents(ctx)
		if err != nil {
			return err
		}
		for _, kv := range dependents {
			moved, err := w.moveToCopies(ctx, kv)
			if err != nil {
				return err
			}
			changed = changed || moved
		}
		return w.replan(ctx, keptObjects{})
	})
	if err != nil {
		return false, err
	}
	before := w.copier.arrived
	err = w.copier.send(ctx, inCopyOrder(w.latest))
	return changed || w.copier.arrived > before, err
}

// replan plans again for what is missing now. What the user's plan has not dealt with becomes a part of it.
func (w *apiWriter) replan(ctx context.Context, more keptObjects) error {
	again, err := w.latest.replanWith(ctx, more, w.Etcd)
	if err != nil {
		return err
	}
	planned := namesOf(inCopyOrder(w.plan))
	for _, o := range inCopyOrder(again) {
		if !planned[o.Object] {
			w.plan.Left = slices.DeleteFunc(w.plan.Left, func(left Left) bool { return left.Object.Object == o.Object })
			w.plan.Objects = append(w.plan.Objects, o)
		}
	}
	for _, left := range again.Left {
		switch name := left.Object.Object; {
		case planned[name]:
			w.copier.skip(left)
		case !w.plan.dealsWith(name):
			w.plan.Left = append(w.plan.Left, left)
		}
	}
	w.latest = again
	return nil
}

// judge lets the last plan correct what the copier has seen, and returns the objects that were back and are missing again.
func (w *apiWriter) judge(ctx context.Context) (deletedAgain []Object, err error) {
	for _, o := range inCopyOrder(w.latest) {
		if w.copier.byName[o.Object].exists && o.stored.Now == nil {
			deletedAgain = append(deletedAgain, o)
		}
	}
	successors := slices.DeleteFunc(slices.Clone(w.latest.Left), func(left Left) bool {
		it := w.copier.byName[left.Object.Object]
		if it == nil || !left.Reason.HasSuccessor() {
			return true
		}
		return left.Reason.Code == reason.ExistsAgain && (it.isCopy() || !left.IsMadeAgain()) // the plan knows no more than the copier
	})
	now, err := w.Etcd.Newest(ctx, keysOf(ObjectsOf(successors)))
	if err != nil {
		return nil, err
	}
	for _, left := range successors {
		it := w.copier.byName[left.Object.Object]
		there, unread := registry.Metadata(now[left.stored.Key].Value)
		switch {
		case !it.isCopy(), unread == nil && there.UID != it.now:
			it.left = &left
		case left.Reason.Code == reason.ReplacedTerminating: // otherwise only admission has made our copy differ
			deletedAgain = append(deletedAgain, it.Object)
		}
	}
	return deletedAgain, nil
}

// reopenOwnerless lets the next round create those copies again whose owners the user may not see, and reports whether there
// are any. Only the garbage collector can tell that such an owner is gone, and does so by deleting the copy.
func (w *apiWriter) reopenOwnerless(deletedAgain []Object) (found bool) {
	deleted := namesOf(deletedAgain)
	for _, left := range w.plan.NewUID {
		if deleted[left.Object.Object] && w.APIServer != nil && w.mayHaveUnseenOwner(left) {
			w.copier.byName[left.Object.Object].reopen()
			w.copier.api.dropsUnseen, found = true, true
		}
	}
	return found
}

// dependents returns the existing objects that still name one of the originals as their owner. In etcd, it reads only the
// namespaces of the copies.
func (w *apiWriter) dependents(ctx context.Context) (found []past.KeyValue, err error) {
	isOriginal := func(owner types.UID) bool { return w.copier.byUID[owner] != nil }
	if w.APIServer != nil {
		return w.APIServer.Dependents(ctx, isOriginal)
	}
	places := map[string]bool{}
	for _, it := range w.copier.items {
		places[it.Namespace] = true
	}
	target := w.plan.Target
	mayDepend := func(kv past.KeyValue) bool {
		o, _ := target.parse(kv.Key)
		return places[o.Namespace] && w.copier.byName[o] == nil && target.lasts(kv.Key)
	}
	_, head, err := w.Etcd.Bounds(ctx)
	if err != nil {
		return nil, err
	}
	for kv, err := range past.Select(ctx, w.Etcd, target.all(), head, mayDepend) {
		if err != nil {
			return nil, err
		}
		object, err := registry.Metadata(kv.Value)
		if err != nil || object.DeletionTimestamp != nil {
			continue
		}
		if slices.ContainsFunc(object.OwnerReferences, func(owner metav1.OwnerReference) bool { return isOriginal(owner.UID) }) {
			found = append(found, kv)
		}
	}
	return found, nil
}

// moveToCopies points the owner references of an existing object at the copies of its owners. It reports whether the object has
// changed, by that or otherwise.
func (w *apiWriter) moveToCopies(ctx context.Context, kv past.KeyValue) (changed bool, err error) {
	api, uids := w.copier.api, w.copier.uids
	object, err := registry.Decode(kv.Value)
	if err != nil {
		return false, err
	}
	before := object.GetOwnerReferences()
	if err := api.adopt(ctx, object, uids); err != nil {
		return false, err
	}
	if !slices.ContainsFunc(before, func(owner metav1.OwnerReference) bool { return cmp.Or(uids[owner.UID], owner.UID) != owner.UID }) {
		return false, nil
	}
	client, err := api.resource(object.GroupVersionKind(), object.GetNamespace())
	if err != nil {
		return false, err
	}
	object.SetResourceVersion(strconv.FormatInt(kv.ModRevision, 10))
	name, _ := w.plan.Target.parse(kv.Key)
	switch err := apiwrite.SetOwners(ctx, client, object); {
	case err == nil, apierrors.IsNotFound(err), apierrors.IsConflict(err):
		return true, nil
	case apierrors.IsForbidden(err) && history.IsReplaceable(name): // the new owner makes another
		return false, nil
	default:
		return false, fmt.Errorf("give %s %s its new owner: %w", object.GetKind(), object.GetName(), err)
	}
}
