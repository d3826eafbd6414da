package undo

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/apiwrite"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

// rehearsePlan tries the objects of a plan in a server-side dry run, and returns those that the API server refuses. It adds
// notes to the plan about them, and about those that can't be tried. A [copier] may still succeed with a refused
// object, if it depends on another object in the plan.
func (a API) rehearsePlan(ctx context.Context, plan *Plan) (refused []Left, err error) {
	objects := slices.Clone(plan.Objects)
	for _, left := range plan.NewUID {
		objects = append(objects, left.Object)
	}
	absent := map[registry.Object]bool{}
	for _, o := range objects {
		absent[o.Object] = o.stored.Now == nil
	}
	var untried []Object
	failing := map[string]time.Time{}
	for _, o := range objects {
		if absent[namespaceOf(o.Object)] || absent[definitionOf(o.Object)] {
			untried = append(untried, o)
			continue
		}
		var answer *apierrors.StatusError
		switch err := repeat(ctx, failing, o.ResourceName(), func() error { return a.rehearse(ctx, o) }); {
		case err == nil, apierrors.IsAlreadyExists(err):
		case errors.As(err, &answer), meta.IsNoMatchError(err):
			refused = append(refused, Left{Object: o, Reason: reason.Of(reason.Refused, err.Error())})
			plan.Notes = addNote(plan.Notes, o, "the API server refused this in a dry run: "+err.Error())
		default:
			return nil, fmt.Errorf("try %s in a dry run: %w", o, err)
		}
	}
	if len(untried) > 0 {
		plan.Notes = append(plan.Notes, Note{Objects: untried, Text: "not tried in a dry run, because the namespace or type has to come back first"})
	}
	return refused, nil
}

func (a API) rehearse(ctx context.Context, o Object) error {
	if o.meta == nil || o.Resource == "ipaddresses" && o.Group == "" { // a copier doesn't send these
		return nil
	}
	object, err := registry.Decode(o.stored.Value)
	if err != nil || finished(object) {
		return nil //nolint:nilerr // a copier names these, and goes on with the others
	}
	client, err := a.resource(object.GroupVersionKind(), object.GetNamespace())
	if err != nil {
		return err
	}
	_, err = apiwrite.Create(ctx, client, object, apiwrite.Options{DryRun: true, WithStatus: o.isCustom()})
	return err
}
