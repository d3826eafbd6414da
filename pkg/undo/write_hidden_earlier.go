package undo

import (
	"context"
	"errors"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

// This part of the package does for copied definitions what the log does for other objects. The API server shows their objects
// only once they are back, and then has no changes of them, but only lists.

// leaveEarlier names the custom resources that were deleted just before their definitions. The plan has not shown them, so they
// stay deleted.
func (c *copying) leaveEarlier(ctx context.Context, definitions []Object) {
	if c.narrowed() || !c.At.IsZero() && !c.lists {
		return
	}
	plan, found := c.run.Plan, make([][]Object, len(definitions))
	first := plan.revisionOf(definitions[0])
	for _, o := range definitions {
		first = min(first, plan.revisionOf(o))
	}
	start, err := c.accidentStart(ctx, first)
	var group errgroup.Group
	group.SetLimit(8)
	for i, o := range definitions {
		group.Go(func() (err error) {
			found[i], err = c.goneBetween(ctx, o, start, plan.revisionOf(o))
			return err
		})
	}
	if err := errors.Join(err, group.Wait()); err != nil && ctx.Err() == nil {
		c.warnOfEarlier(err)
	}
	for _, o := range slices.Concat(found...) {
		if !plan.dealsWith(o.Object) {
			plan.Left = append(plan.Left, Left{Object: o, Reason: reason.Of(reason.BeforeDefinition)})
		}
	}
}

// goneBetween returns the objects that a definition has lost between start and a revision, except for those of controllers. It
// lists them at distances from that revision which double.
func (c *copying) goneBetween(ctx context.Context, definition Object, start, revision int64) (gone []Object, err error) {
	resource := schema.ParseGroupResource(definition.Name)
	folder := registry.Key(c.Target.prefix, resource.Group, registry.Object{Resource: resource.Resource})
	span := past.Span{From: folder, End: strings.TrimSuffix(folder, "/") + "0"} // the character after the slash
	seen := map[string]bool{}
	for at, distance := revision, int64(1); ; at, distance = max(revision-distance, start), 2*distance {
		isNew := func(kv past.KeyValue) bool {
			was := seen[kv.Key]
			seen[kv.Key] = true
			return !was && at < revision
		}
		for kv, err := range past.Select(ctx, c.Etcd, span, at, isNew) {
			if errors.Is(err, past.ErrForgotten) || past.IsUnread(err) {
				return gone, nil
			}
			if err != nil {
				return gone, err
			}
			if o := c.Target.lostObject(past.Lost{KeyValue: kv}); o.meta != nil && metav1.GetControllerOf(o.meta) == nil {
				gone = append(gone, *o)
			}
		}
		if at <= start {
			return gone, nil
		}
	}
}

// accidentStart returns the revision that is a gap before another, or before the user's period if that begins earlier.
func (c *copying) accidentStart(ctx context.Context, revision int64) (int64, error) {
	start := int64(0)
	if clock, err := past.FindClock(ctx, c.Etcd, c.Target.prefix); err == nil {
		if at, err := clock.TimeOf(ctx, revision); err == nil {
			start, _ = clock.RevisionAt(ctx, at.Add(-history.Gap)) // 0 if that is before the history
		}
	}
	if c.filter.Since > 0 {
		start = min(start, c.filter.Since-1)
	}
	floor, _, err := c.Etcd.Bounds(ctx)
	return max(start, floor, 1), err
}
