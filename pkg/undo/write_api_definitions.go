package undo

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// This file deals with the custom resources of deleted definitions, if the past is read from the API server. That shows them only
// once their definitions are back, and then has no changes of them, but only lists.

// defineFirst creates such definitions, adds their custom resources to the plan, and returns the definitions.
func (w *apiWriter) defineFirst(ctx context.Context) ([]Object, error) {
	_, definitions := partition(inCopyOrder(w.plan), func(o Object) bool { return o.Resource == crds })
	if len(definitions) == 0 || w.APIServer == nil || !w.running {
		return nil, nil
	}
	if err := w.copier.send(ctx, definitions); err != nil {
		return nil, err
	}
	more, err := w.customResources(ctx)
	if err == nil {
		err = w.replan(ctx, more)
	}
	unread := definitions
	if err == nil {
		unread, err = w.unreadOf(definitions)
	}
	if err != nil && ctx.Err() == nil { // memory may have the only copy of the others
		w.User.Warn(warning.Shortfall("the custom resources of %s can't be read, and stay deleted: %s", NameSome(unread), etcd.Shorten(err)))
	}
	return definitions, nil
}

// customResources reads again what belongs to the plan, now that its definitions are back.
func (w *apiWriter) customResources(ctx context.Context) (more keptObjects, err error) {
	if err := w.APIServer.Refresh(ctx); err != nil {
		return more, err
	}
	_, head, err := w.Etcd.Bounds(ctx)
	if err != nil {
		return more, err
	}
	plan, roots := w.plan, map[int64][]registry.Object{}
	for _, o := range inCopyOrder(plan) {
		revision := plan.kept.Revision
		if o.holdsOthers() {
			revision = plan.revisionOf(o)
		}
		roots[revision] = append(roots[revision], o.Object)
	}
	for _, revision := range slices.Sorted(maps.Keys(roots)) { // as it was before anything happened
		then := &world{source: w.Etcd, target: Several(w.Target.prefix, roots[revision]), then: revision, now: head}
		if err := then.read(ctx); err != nil {
			return more, err
		}
		for _, o := range then.belong() {
			if !plan.dealsWith(o.Object) && deletedAt(&o.stored.KeyValue) == nil {
				more.Values = append(more.Values, o.stored.KeyValue)
			}
		}
	}
	return more, nil
}

// unreadOf returns the definitions whose objects can't all be listed, and the reason of the first.
func (w *apiWriter) unreadOf(definitions []Object) (unread []Object, first error) {
	for _, o := range definitions {
		if err := w.APIServer.Check(o.Name); err != nil {
			unread, first = append(unread, o), cmp.Or(first, err)
		}
	}
	return unread, first
}

// leaveEarlier names the custom resources that were deleted just before their definitions. The plan has not shown them, so they
// stay deleted.
func (w *apiWriter) leaveEarlier(ctx context.Context, definitions []Object) {
	if w.narrowed() || !w.At.IsZero() && !w.lists {
		return
	}
	plan, found := w.plan, make([][]Object, len(definitions))
	first := plan.revisionOf(definitions[0])
	for _, o := range definitions {
		first = min(first, plan.revisionOf(o))
	}
	start, err := w.accidentStart(ctx, first)
	var group errgroup.Group
	group.SetLimit(8)
	for i, o := range definitions {
		group.Go(func() (err error) {
			found[i], err = w.goneBetween(ctx, o, start, plan.revisionOf(o))
			return err
		})
	}
	if err := errors.Join(err, group.Wait()); err != nil && ctx.Err() == nil {
		w.warnOfEarlier(err)
	}
	for _, o := range slices.Concat(found...) {
		if !plan.dealsWith(o.Object) {
			plan.Left = append(plan.Left, Left{Object: o, Reason: reason.Of(reason.BeforeDefinition)})
		}
	}
}

// goneBetween returns the objects that a definition has lost between start and a revision, except for those of controllers. It
// lists them at distances from that revision which double.
func (w *apiWriter) goneBetween(ctx context.Context, definition Object, start, revision int64) (gone []Object, err error) {
	resource := schema.ParseGroupResource(definition.Name)
	folder := registry.Key(w.Target.prefix, resource.Group, registry.Object{Resource: resource.Resource})
	span := past.Span{From: folder, End: strings.TrimSuffix(folder, "/") + "0"} // the character after the slash
	seen := map[string]bool{}
	for at, distance := revision, int64(1); ; at, distance = max(revision-distance, start), 2*distance {
		isNew := func(kv past.KeyValue) bool {
			was := seen[kv.Key]
			seen[kv.Key] = true
			return !was && at < revision
		}
		for kv, err := range past.Select(ctx, w.Etcd, span, at, isNew) {
			if errors.Is(err, past.ErrForgotten) || past.IsUnread(err) {
				return gone, nil
			}
			if err != nil {
				return gone, err
			}
			if o := w.Target.lostObject(past.Lost{KeyValue: kv}); o.meta != nil && metav1.GetControllerOf(o.meta) == nil {
				gone = append(gone, *o)
			}
		}
		if at <= start {
			return gone, nil
		}
	}
}

// accidentStart returns the revision that is a gap before another, or before the user's period if that begins earlier.
func (w *apiWriter) accidentStart(ctx context.Context, revision int64) (int64, error) {
	start := int64(0)
	if clock, err := past.FindClock(ctx, w.Etcd, w.Target.prefix); err == nil {
		if at, err := clock.TimeOf(ctx, revision); err == nil {
			start, _ = clock.RevisionAt(ctx, at.Add(-history.Gap)) // 0 if that is before the history
		}
	}
	if w.filter.Since > 0 {
		start = min(start, w.filter.Since-1)
	}
	floor, _, err := w.Etcd.Bounds(ctx)
	return max(start, floor, 1), err
}
