package undo

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

// Several returns the target for objects of any types. They are as [registry.ParseKey] returns them.
func Several(prefix string, objects []registry.Object) Target {
	t := Target{key: prefix, prefix: prefix, chosen: map[registry.Object]bool{}}
	for _, o := range objects {
		t.chosen[o] = true
	}
	return t
}

// several reports whether the target is one of [Several].
func (t Target) several() bool { return t.Resource == "" }

// isRoot is Is, except for an encrypted one among [Several] objects: that may have an owner.
func (t Target) isRoot(o Object) bool { return t.Is(o.Object) && (!t.several() || !o.opaque()) }

// has reports whether the target has an object of a built-in resource.
func (t Target) has(resource string) bool {
	for o := range t.chosen {
		if o.Resource == resource {
			return true
		}
	}
	return t.Resource == resource
}

// keptObjects are objects whose values are in memory, each as it was before its deletion. Every plan is made from them.
type keptObjects struct {
	Target Target
	// Values are the stored target and its possible dependents. Of several with one key, the first counts.
	Values []past.KeyValue
	// Then is the source that they are from, and Revision is before all their deletions. etcd may have forgotten it.
	Then     past.Source
	Revision int64
	// Waited has the objects that were still being deleted. It may be nil.
	Waited *heldDeletion
	// Remaining are the namespaces and definitions that are still waited for. A plan leaves out what depends on them.
	Remaining []registry.Object

	// Seen is the revision of the running etcd up to which Values has all that was lost. A plan adds what was lost
	// since, if it was created up to the revision Last. If Seen is 0, it adds nothing.
	Seen, Last int64

	// At becomes the plan's Revision. The plan also gets DeletedAt, Notes, and those of Left that it doesn't deal with.
	At        int64
	DeletedAt *time.Time
	Notes     []Note
	Left      []Left

	readAt     map[string]int64 // a revision at which a key had its value, unless it was written later
	guessed    map[string]bool  // see world; etcd may forget why
	unreadable map[string]bool  // see world
}

// Plan plans to bring the objects back into a running etcd.
func (k keptObjects) Plan(ctx context.Context, now past.Source) (*Plan, error) {
	readAt := map[string]int64{}
	maps.Copy(readAt, k.readAt)
	k.readAt = readAt
	if w := k.Waited; w != nil {
		kept := map[string]bool{}
		for _, kv := range k.Values {
			kept[kv.Key] = true
		}
		for _, kv := range w.values {
			if !kept[kv.Key] {
				k.readAt[kv.Key] = w.readAt[kv.Key]
			}
		}
		k.Target, k.Values = k.Target.with(w.Removed), slices.Concat(k.Values, w.values)
		if w.ahead {
			now = ended{now, w}
		}
	}
	if err := k.catchUp(ctx, now); err != nil {
		return nil, err
	}
	guessed := map[string]bool{}
	maps.Copy(guessed, k.guessed)
	k.guessed = guessed
	plan := &Plan{Target: k.Target, Revision: k.At, DeletedAt: k.DeletedAt, kept: k}
	w := &world{source: past.Join(k.Then, now, k.Revision), target: k.Target, then: k.Revision, now: k.Seen, waited: k.Waited != nil, guessed: guessed}
	w.unreadable, w.remaining = k.unreadable, k.Remaining
	err := w.begin(ctx, now, k.Values)
	if err != nil {
		return nil, err
	}
	if plan.OtherCluster, err = otherCluster(ctx, w.source, w.target, w.then, w.now); err != nil && !errors.Is(err, past.ErrForgotten) {
		return nil, err // only the running etcd forgets, and that is one cluster
	}
	if err := w.decide(ctx, plan); err != nil {
		return nil, err
	}
	plan.Notes = append(plan.Notes, k.Notes...)
	for _, left := range k.Left {
		if !plan.dealsWith(left.Object.Object) {
			plan.Left = append(plan.Left, left)
		}
	}
	return plan, nil
}

// revisionOf returns a revision at which one of the plan's objects had its old content. For an object that was lost while
// the plan was made, that may be after the end of the earlier source.
func (p *Plan) revisionOf(o Object) int64 {
	return max(p.kept.Revision, p.kept.readAt[o.stored.Key], o.stored.ModRevision)
}

func (p *Plan) dealsWith(o registry.Object) bool {
	isLeft := func(left Left) bool { return left.Object.Object == o }
	return slices.ContainsFunc(p.Objects, func(back Object) bool { return back.Object == o }) ||
		slices.ContainsFunc(p.NewUID, isLeft) || slices.ContainsFunc(p.Rebuilt, isLeft) || slices.ContainsFunc(p.Left, isLeft)
}

// catchUp moves Seen to the newest revision, and leaves one value for each key. Kubernetes may not have been done with
// the deletion, so it adds the objects that were lost since, as far as etcd remembers them.
func (k *keptObjects) catchUp(ctx context.Context, now past.Source) error {
	floor, head, err := now.Bounds(ctx)
	if err != nil {
		return err
	}
	known := map[string]bool{}
	isNew := func(key string) bool {
		was := known[key]
		known[key] = true
		return !was && k.Target.lasts(key)
	}
	k.Values = slices.DeleteFunc(slices.Clone(k.Values), func(kv past.KeyValue) bool { return !isNew(kv.Key) })
	since := max(cmp.Or(k.Seen, head), floor)
	late, err := lostBetween(ctx, now, k.Target.prefix, since, head, isNew)
	if err != nil && !errors.Is(err, past.ErrForgotten) {
		return err
	}
	for _, kv := range late {
		if kv.CreateRevision <= k.Last {
			k.Values, k.readAt[kv.Key] = append(k.Values, *kv), since
		}
	}
	k.Seen = head
	return nil
}

// lostBetween returns the objects that were removed or marked after a revision, each as it was just before. It calls
// want for each such change.
func lostBetween(ctx context.Context, s past.Source, prefix string, after, last int64, want func(key string) bool) ([]*past.KeyValue, error) {
	if after >= last {
		return nil, nil
	}
	var wanted []past.Version
	for change, err := range s.Changes(ctx, prefix, after+1, last) {
		if err != nil {
			return nil, err
		}
		if (change.Deleted || deletedAt(&change.KeyValue) != nil) && want(change.Key) {
			wanted = append(wanted, past.Version{Key: change.Key, Revision: change.ModRevision - 1})
		}
	}
	values, err := past.GetAll(ctx, s, wanted)
	return slices.DeleteFunc(values, func(kv *past.KeyValue) bool { return kv == nil }), err
}

// take adds values to the lost objects, each with what its key has in the running etcd.
func (w *world) take(ctx context.Context, now past.Source, values []past.KeyValue) error {
	values = slices.SortedFunc(slices.Values(values), func(a, b past.KeyValue) int { return cmp.Compare(a.Key, b.Key) })
	wanted := make([]past.Version, len(values))
	for i, kv := range values {
		wanted[i] = past.Version{Key: kv.Key, Revision: w.now}
	}
	found, err := past.GetAll(ctx, now, wanted)
	for i, there := range found {
		if there != nil {
			there.Value, there.Encrypted = nil, nil
		}
		w.add(past.Lost{KeyValue: values[i], Now: there})
	}
	return err
}

// judgeGoing is judge for an object that was still being deleted when the plan began.
func (w *world) judgeGoing(ctx context.Context, o *Object) (*Left, error) {
	switch {
	case o.Resource == "pods" && o.meta != nil && metav1.GetControllerOf(o.meta) != nil:
		return &Left{Reason: reason.Of(reason.MadeByOwner, metav1.GetControllerOf(o.meta).Kind)}, nil
	case o.meta != nil && o.meta.DeletionTimestamp != nil:
		return &Left{Reason: reason.Of(reason.BeganEarlier)}, nil
	}
	if o.Namespace != "" && !w.target.Is(namespaceOf(o.Object)) {
		if stays, err := w.hasNamespace(ctx, o.Namespace); !stays {
			return &Left{Reason: reason.Of(reason.TerminatingNamespace, o.Namespace)}, err
		}
	}
	definition, err := w.definition(ctx, o.Object)
	if definition != nil && definition.GetDeletionTimestamp() != nil && !w.target.Is(definitionOf(o.Object)) {
		return &Left{Reason: reason.Of(reason.TerminatingDefinition, definition.GetName())}, nil
	}
	if unlessUnread(err) != nil {
		return nil, err
	}
	left := &Left{Reason: reason.Of(reason.Terminating)}
	holder, _, err := w.holder(ctx, o.Object, w.again[o.stored.Key])
	switch {
	case holder != "" && o.meta == nil:
		left.Reason = reason.Of(reason.TerminatingEncrypted)
	case holder != "":
		left.Reason = reason.Of(reason.TerminatingHeld, holder)
	}
	if err != nil || w.target.Cancels {
		return left, err
	}
	bound, err := w.keptByClaim(ctx, o)
	if bound {
		left.Reason = reason.Of(reason.BoundVolume)
	}
	return left, err
}

// goingObjects returns the objects that the plan leaves out because they are still being deleted.
func (p *Plan) goingObjects() []Object {
	return ObjectsOf(slices.DeleteFunc(slices.Clone(p.Left), func(left Left) bool { return !left.Reason.IsTerminating() }))
}

// leaves reports whether an object stays deleted for a reason.
func (p *Plan) leaves(o registry.Object, why reason.Code) bool {
	return slices.ContainsFunc(p.Left, func(left Left) bool { return left.Object.Object == o && left.Reason.Code == why })
}

// replanWith plans again, also for the target and the values of more. Its Waited and Remaining replace the plan's, unless Waited is nil.
// That needs
// no history: etcd may have forgotten it during a wait.
func (p *Plan) replanWith(ctx context.Context, more keptObjects, now past.Source) (*Plan, error) {
	k := p.kept
	k.Target, k.Values = k.Target.with(slices.Collect(maps.Keys(more.Target.chosen))), slices.Concat(more.Values, k.Values)
	if more.Waited != nil {
		k.Waited, k.Remaining = more.Waited, more.Remaining
	}
	return k.Plan(ctx, now)
}

// replanWithout plans again, for API servers that can't read the stored values of some objects. Neither this plan nor one that is
// made from it writes these values. If one was decrypted, its object gets a new UID instead.
func (p *Plan) replanWithout(ctx context.Context, unreadable []Object, now past.Source) (*Plan, error) {
	k := p.kept
	k.unreadable = map[string]bool{}
	maps.Copy(k.unreadable, p.kept.unreadable)
	for _, o := range unreadable {
		k.unreadable[o.stored.Key] = true
	}
	return k.Plan(ctx, now)
}
