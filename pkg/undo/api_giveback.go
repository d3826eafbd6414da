package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/apiwrite"
)

// wrapUp gives the fields of the new copies their earlier managers, and reports what the copies lack.
func (c *copier) wrapUp(ctx context.Context) {
	var made []Object
	forbidden, failed := progress{Kind: eventStatusRefused}, progress{Kind: eventStatusFailed}
	for _, it := range c.items {
		if !it.isCopy() || it.wrappedUp {
			continue
		}
		made, it.wrappedUp = append(made, it.Object), true
		if apiwrite.MayPass(it.noStatus) {
			failed.Objects, failed.Err = append(failed.Objects, it.Object), it.noStatus
		} else if it.noStatus != nil {
			forbidden.Objects, forbidden.Err = append(forbidden.Objects, it.Object), it.noStatus
		}
	}
	for _, event := range []progress{forbidden, failed, {Kind: eventManagersKept, Err: c.api.giveBackAll(ctx, made)}} {
		if event.Err != nil {
			c.report(event)
		}
	}
}

// giveBackAll gives the fields of copies the managers of the originals. It returns the first error, and goes on while the API server
// answers.
func (a API) giveBackAll(ctx context.Context, objects []Object) error {
	errs := make([]error, len(objects))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(16)
	for i, o := range objects {
		group.Go(func() error {
			if err := a.giveBack(ctx, o); err != nil && !apierrors.IsNotFound(err) {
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

func (a API) giveBack(ctx context.Context, o Object) error {
	if o.meta == nil || len(o.meta.ManagedFields) == 0 {
		return nil
	}
	then, err := registry.Decode(o.stored.Value)
	if err != nil {
		return err
	}
	now, client, err := a.readNow(ctx, then)
	if errors.Is(err, ErrGone) {
		return nil
	}
	if err != nil {
		return err
	}
	return apiwrite.GiveBackFields(ctx, client, fieldManager, now, then)
}
