package undelete

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/kubectl-etcd/kubectl-etcd/internal/undelete/reason"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// justAfter is how long after its owner the garbage collector has usually deleted an object. perObject is added.
const justAfter = 30 * time.Second

const (
	noteGuessed = "encrypted, so the owner is not known; comes back because it was deleted together with the others"
	noteUnknown = "encrypted, so the owner is not known; stays deleted because nothing shows that it went with the others; to bring it back, name it"
)

// opaque reports whether nothing is known about an object's owners, and it can wait for all that it may have.
func (o *Object) opaque() bool {
	return o.meta == nil && registry.EncryptionKey(o.stored.Value) != "" && rank(o.Object) > rank(registry.Object{Resource: madeAtOnce})
}

// mayOwn reports whether an encrypted object outside the target may belong to o. Secrets and built-in objects without a
// namespace hardly ever own one.
func (o *Object) mayOwn() bool {
	return o.isCustom() || o.Namespace != "" && o.Resource != "secrets"
}

func (o *Object) isCustom() bool {
	return o.Group != "" && o.Resource != crds && o.Resource != apiServices
}

// leaveOwnedByEncrypted names the objects whose owner comes back with a UID that can't be read.
func (w *world) leaveOwnedByEncrypted(plan *Plan) {
	w.belong()
	for _, o := range w.lost {
		if w.back[o.Object] == nil && o.stored.Now == nil && slices.ContainsFunc(OwnerNames(o.Namespace, o.owners()), func(name registry.Object) bool {
			return w.back[name] != nil && w.back[name].meta == nil
		}) {
			plan.Left = append(plan.Left, Left{Object: *o, Reason: reason.SealedOwner})
		}
	}
}

// OwnerNames returns the objects that the owner references of an object in a namespace may mean, as
// [registry.ParseKey] returns them. It guesses their resources from their kinds.
func OwnerNames(namespace string, owners []metav1.OwnerReference) (names []registry.Object) {
	for _, owner := range owners {
		resource, _ := meta.UnsafeGuessKindToResource(schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind))
		for _, in := range []string{namespace, ""} {
			key := registry.Key("/registry", resource.Group, registry.Object{Resource: resource.Resource, Namespace: in, Name: owner.Name})
			if name, ok := registry.ParseKey([]byte(key)); ok {
				names = append(names, name)
			}
		}
	}
	return names
}

// guess chooses the encrypted objects that probably belonged to the target: they were deleted just after it, in a
// namespace where it has a possible owner. It returns the others. If their time is unknown, the plan leaves them instead,
// except for the records of Helm, which have no owner.
func (w *world) guess(ctx context.Context, plan *Plan) (others []Object, err error) {
	found := w.belong()
	places := map[string]bool{} // "" stands for all namespaces
	for _, o := range found {
		places[o.Namespace] = places[o.Namespace] || o.mayOwn()
	}
	candidates := slices.DeleteFunc(slices.Clone(w.lost), func(o *Object) bool {
		return !o.opaque() || o.stored.Now != nil || w.back[o.Object] != nil || !places[o.Namespace] && !places[""]
	})
	if len(candidates) == 0 {
		return nil, nil
	}
	history := past.Earlier(w.source)
	end, err := w.endOfDeletion(ctx, history, len(found)+len(candidates))
	if err != nil {
		return nil, err
	}
	w.guessed = map[*Object]bool{}
	for _, o := range candidates {
		if end == 0 && !strings.HasPrefix(o.Name, "sh.helm.release.v1.") {
			plan.Left = append(plan.Left, Left{Object: *o, Reason: reason.Undated})
			continue
		}
		there := &o.stored.KeyValue
		if end > 0 {
			if there, err = past.Get(ctx, history, o.stored.Key, end); errors.Is(err, past.ErrForgotten) {
				there = &o.stored.KeyValue
			} else if err != nil {
				return nil, err
			}
		}
		if w.guessed[o] = there == nil; there != nil {
			others = append(others, *o)
		}
	}
	return others, nil
}

// endOfDeletion returns the revision by which the garbage collector has deleted this many objects of the target. It is 0
// if history doesn't have the target's deletion.
func (w *world) endOfDeletion(ctx context.Context, history past.Source, objects int) (int64, error) {
	floor, head, err := history.Bounds(ctx)
	if err != nil {
		return 0, err
	}
	gone, seen, begun := int64(0), map[registry.Object]bool{}, false
	for change, err := range history.Changes(ctx, w.target.key, max(w.then, floor)+1, head) {
		if err != nil {
			return 0, err
		}
		switch o, _ := w.target.parse(change.Key); {
		case !w.target.chosen[o] || seen[o]:
		case change.Deleted:
			gone, seen[o] = max(gone, change.ModRevision), true
		case deletedAt(&change.KeyValue) != nil:
			begun = true
		}
	}
	if gone == 0 && begun { // it is still being deleted
		return head, nil
	}
	if gone == 0 {
		return 0, nil
	}
	var at time.Time
	clock, err := past.FindClock(ctx, history, w.target.prefix)
	if err == nil {
		at, err = clock.TimeOf(ctx, gone)
	}
	if errors.Is(err, past.ErrNoClock) {
		return min(head, gone+near), nil
	}
	if at = at.Add(justAfter + time.Duration(objects)*perObject); err != nil || !at.Before(clock.Now) {
		return head, err
	}
	end, err := clock.RevisionAt(ctx, at)
	return max(end, gone), err
}

// Collectable returns how many of the plan's objects have an owner, or may have one. The garbage collector deletes no others.
func (p *Plan) Collectable() (count int) {
	for _, o := range p.Objects {
		if len(o.owners()) > 0 || o.opaque() {
			count++
		}
	}
	return count
}
