package undo

import (
	"context"
	"errors"
	"iter"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// hold reads into memory what the deletions of some objects will remove from the running etcd. kept has what is lost already.
// exactly means that the user has named the moment of the state that comes back.
func hold(ctx context.Context, live past.Source, kept keptObjects, going []Object, exactly bool) (w *heldDeletion, err error) {
	target := Several(kept.Target.prefix, slices.Collect(maps.Keys(namesOf(going))))
	w = &heldDeletion{live: live, objects: going, target: target, pending: keysOf(going), readAt: map[string]int64{}, late: map[string]bool{}}
	w.owned, err = ownedBy(ctx, live, target, kept.Seen)
	if err != nil {
		return nil, err
	}
	want := func(kv past.KeyValue) bool {
		o, ok := target.parse(kv.Key)
		_, owned := w.owned[kv.Key]
		mayGo := owned || o.Resource == "ipaddresses" || o.Resource == apiServices
		return ok && (target.contains(o) || mayGo)
	}
	for kv, err := range past.Select(ctx, live, target.all(), kept.Seen, want) {
		if err != nil {
			return nil, err
		}
		w.values, w.readAt[kv.Key] = append(w.values, kv), kept.Seen
	}
	if err := w.goBack(ctx, kept, exactly); err != nil {
		return nil, err
	}
	w.endangered, err = w.unprotected(ctx)
	return w, err
}

// goBack replaces the values that were written after the deletions began, or after the moment that the user has named. It
// finds the marked ones that have no earlier value.
func (w *heldDeletion) goBack(ctx context.Context, kept keptObjects, exactly bool) error {
	_, running := kept.Then.(Etcd)
	var places []int
	var wanted []past.Version
	for i, kv := range w.values {
		changed := kv.ModRevision > kept.Last
		if !running { // it may be much older, and its revisions may be those of another timeline
			changed = exactly || deletedAt(&kv) != nil
		}
		if _, known := kept.readAt[kv.Key]; changed && !known && w.goes(kv.Key) {
			places, wanted = append(places, i), append(wanted, past.Version{Key: kv.Key, Revision: kept.Last})
			w.late[kv.Key] = deletedAt(&kv) != nil
		}
	}
	earlier, err := past.GetAll(ctx, kept.Then, wanted)
	if errors.Is(err, past.ErrForgotten) {
		return nil
	}
	for i, kv := range earlier {
		if kv != nil && w.target.lostObject(past.Lost{KeyValue: *kv}).isEarlierStateOf(w.values[places[i]]) {
			w.values[places[i]], w.readAt[kv.Key], w.late[kv.Key] = *kv, kept.Last, false
		}
	}
	return err
}

// isEarlierStateOf is like is, and also accepts an encrypted object that was changed since.
func (o *Object) isEarlierStateOf(kv past.KeyValue) bool {
	return o.is(kv) || kv.CreateRevision == o.stored.CreateRevision
}

// ownedBy returns the keys of all that the target's objects own, directly or not. Those of encrypted objects are false:
// they may have any owner. A namespace contains what its objects own, and its volumes must be protected soon, so for namespaces
// alone it reads only the objects without one.
func ownedBy(ctx context.Context, s past.Source, target Target, revision int64) (map[string]bool, error) {
	type dependent struct {
		key string
		uid types.UID
	}
	var owners []types.UID
	dependents, owned := map[types.UID][]dependent{}, map[string]bool{}
	places := map[string]bool{} // an owner without a namespace may have dependents in any
	anywhere := false
	for o := range target.chosen {
		contained := target.Is(namespaceOf(o))
		places[o.Namespace] = places[o.Namespace] || !contained
		anywhere = anywhere || o.Namespace == "" && o.Resource != namespaces
	}
	want := func(kv past.KeyValue) bool {
		o, _ := target.parse(kv.Key)
		return target.lasts(kv.Key) && (places[o.Namespace] || anywhere)
	}
	for kv, err := range past.Select(ctx, s, target.all(), revision, want) {
		if err != nil {
			return nil, err
		}
		object, err := registry.Metadata(kv.Value)
		if err != nil {
			owned[kv.Key] = false
			continue
		}
		if o, _ := target.parse(kv.Key); target.contains(o) {
			owners = append(owners, object.UID)
		}
		for _, owner := range object.OwnerReferences {
			dependents[owner.UID] = append(dependents[owner.UID], dependent{kv.Key, object.UID})
		}
	}
	for i := 0; i < len(owners); i++ {
		for _, d := range dependents[owners[i]] {
			if !owned[d.key] {
				owned[d.key], owners = true, append(owners, d.uid)
			}
		}
	}
	return owned, nil
}

// goes reports whether the deletion removes a key.
func (w *heldDeletion) goes(key string) bool {
	o, ok := w.target.parse(key)
	return ok && (w.target.contains(o) || w.owned[key])
}

// asIfEnded returns the deletion for a plan that is made before its end.
func (w *heldDeletion) asIfEnded() *heldDeletion {
	after := *w
	after.ahead = true
	return &after
}

// ended hides what a deletion will remove.
type ended struct {
	past.Source
	deletion *heldDeletion
}

func (e ended) Range(ctx context.Context, span past.Span, revision int64) iter.Seq2[past.KeyValue, error] {
	return func(yield func(past.KeyValue, error) bool) {
		for kv, err := range e.Source.Range(ctx, span, revision) {
			if (err != nil || !e.deletion.goes(kv.Key)) && !yield(kv, err) {
				return
			}
		}
	}
}

// RangeMany keeps [past.RangeAll] fast.
func (e ended) RangeMany(ctx context.Context, queries []past.Query) ([][]past.KeyValue, error) {
	answers, err := past.RangeAll(ctx, e.Source, queries)
	for i, answer := range answers {
		answers[i] = slices.DeleteFunc(answer, func(kv past.KeyValue) bool { return e.deletion.goes(kv.Key) })
		if queries[i].Guess && len(answers[i]) < len(answer) { // it would look like the end of the span
			answers[i] = nil
		}
	}
	return answers, err
}

func (e ended) Newest(ctx context.Context, keys []string) (map[string]past.KeyValue, error) {
	found, err := e.Source.Newest(ctx, keys)
	maps.DeleteFunc(found, func(key string, _ past.KeyValue) bool { return e.deletion.goes(key) })
	return found, err
}
