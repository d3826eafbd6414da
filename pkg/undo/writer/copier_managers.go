package writer

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/retry"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/apiwrite"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
)

// wrapUp gives the fields of the new copies their earlier managers, and reports what the copies lack.
func (c *copier) wrapUp(ctx context.Context) {
	var made []planner.Object
	forbidden, failed := Event{Kind: EventStatusRefused}, Event{Kind: EventStatusFailed}
	for _, it := range c.items {
		if !it.isCopy() || it.wrappedUp {
			continue
		}
		made, it.wrappedUp = append(made, it.Object), true
		if it.dropped != "" {
			c.report(Event{Kind: EventFieldDropped, Objects: []planner.Object{it.Object}, Field: it.dropped, Intact: c.plan.RevisionOf(it.Object)})
		}
		if apiwrite.MayPass(it.noStatus) {
			failed.Objects, failed.Err = append(failed.Objects, it.Object), it.noStatus
		} else if it.noStatus != nil {
			forbidden.Objects, forbidden.Err = append(forbidden.Objects, it.Object), it.noStatus
		}
	}
	for _, event := range []Event{forbidden, failed, {Kind: EventManagersKept, Err: c.api.giveBackAll(ctx, made, c.unfinished())}} {
		if event.Err != nil {
			c.report(event)
		}
	}
}

// unfinished returns the owners of the objects that have failed or are still being deleted, their owners in turn, and the copies
// whose status has failed. The next undelete recognizes these, and brings back what they lack.
func (c *copier) unfinished() map[types.UID]bool {
	owners := map[types.UID]bool{}
	var mark func(*item)
	mark = func(it *item) {
		for _, reference := range it.Owners() {
			if owner := c.byUID[reference.UID]; owner != nil && !owners[owner.UID] {
				owners[owner.UID] = true
				mark(owner)
			}
		}
	}
	for _, it := range c.items {
		if it.hasFailed() {
			mark(it)
		}
	}
	for _, left := range c.plan.Left {
		if left.Reason.IsTerminating() {
			mark(&item{Object: left.Object})
		}
	}
	for _, it := range c.items {
		owners[it.UID] = owners[it.UID] || apiwrite.MayPass(it.noStatus)
	}
	return owners
}

// giveBackAll gives the fields of copies the managers of the originals. It returns the first error, and goes on while the API server
// answers.
func (a API) giveBackAll(ctx context.Context, objects []planner.Object, unfinished map[types.UID]bool) error {
	errs := make([]error, len(objects))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(16)
	for i, o := range objects {
		group.Go(func() error {
			err := retry.OnError(retry.DefaultBackoff, apiwrite.MayPass, func() error { return a.giveBack(ctx, o, unfinished[o.UID]) })
			if err != nil && !apierrors.IsNotFound(err) {
				errs[i] = fmt.Errorf("%s: %w", o, err)
			}
			if apiwrite.IsUnanswered(errs[i]) {
				return errs[i]
			}
			return nil
		})
	}
	unanswered := group.Wait()
	return cmp.Or(unanswered, cmp.Or(errs...))
}

func (a API) giveBack(ctx context.Context, o planner.Object, unfinished bool) error {
	if o.Meta == nil || len(o.Meta.ManagedFields) == 0 {
		return nil
	}
	then, err := registry.Decode(o.Lost.Value)
	if err != nil {
		return err
	}
	now, client, err := a.ReadNow(ctx, then)
	if errors.Is(err, ErrGone) {
		return nil
	}
	if err != nil {
		return err
	}
	if unfinished {
		return apiwrite.GiveBackUnfinished(ctx, client, now, then)
	}
	return apiwrite.GiveBackFields(ctx, client, FieldManager, now, then)
}
