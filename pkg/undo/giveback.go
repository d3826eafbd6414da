package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/apiwrite"
)

// giveBackAll gives the fields of the copies that [API.createCopies] has made the managers of the originals. Call it after the last
// try of that, which knows its copies by their manager. It returns the first error, and goes on while the API server answers.
func (a API) giveBackAll(ctx context.Context, objects []Object) error {
	errs := make([]error, len(objects))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(16)
	for i, o := range objects {
		group.Go(func() error {
			if err := a.giveBack(ctx, o); err != nil && !apierrors.IsNotFound(err) {
				errs[i] = fmt.Errorf("%s: %w", o, err)
			}
			if errors.As(errs[i], new(*url.Error)) {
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
