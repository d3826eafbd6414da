package undelete

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// moment is a revision at which some of a target's objects are read.
type moment struct {
	target   Target
	revision int64
	ended    []string // the keys whose deletion is known to have ended, perhaps because it was cancelled
	// lost returns what [world.read] would find. It is nil unless the history was read.
	lost func() []*Object
}

// findKept reads a target into memory, with everything that belongs to it and that the running etcd has lost. For one
// object or one revision, it compares two revisions, and needs none of the changes in between.
//
// The objects are as they were at a revision. If that is 0, each is as it was before its most recent deletion. then has
// the earlier revisions, and can be the same source as now.
func findKept(ctx context.Context, then, now past.Source, target Target, revision int64) (keptObjects, error) {
	k, moments, err := locate(ctx, then, now, target, revision)
	if err != nil {
		return keptObjects{}, err
	}
	return k.read(ctx, now, moments)
}

// locate is the first half of findKept. It finds the moments, the oldest first.
func locate(ctx context.Context, then, now past.Source, target Target, revision int64) (keptObjects, []moment, error) {
	k := keptObjects{Target: target, Then: then, At: revision, readAt: map[string]int64{}}
	find := k.moments
	if target.Name != "" {
		find = k.onlyMoment
	}
	moments, err := find(ctx, now)
	return k, moments, err
}

// read is the second half of findKept.
func (k keptObjects) read(ctx context.Context, now past.Source, moments []moment) (_ keptObjects, err error) {
	k.Revision, k.Last = moments[0].revision, moments[len(moments)-1].revision
	if k.Seen == 0 {
		_, k.Seen, err = now.Bounds(ctx)
		if err != nil {
			return keptObjects{}, err
		}
	}
	var others []past.KeyValue
	added := map[past.Version]bool{}
	for _, m := range slices.Backward(moments) { // the last deletion of a key counts
		w := &world{source: past.Join(k.Then, now, m.revision), target: m.target, then: m.revision, now: k.Seen}
		if m.lost != nil {
			w.lost = m.lost()
		} else if err := w.read(ctx, m.ended); err != nil {
			return keptObjects{}, err
		}
		for _, o := range w.belong() {
			k.Values = append(k.Values, o.stored.KeyValue)
			k.readAt[o.stored.Key] = max(k.readAt[o.stored.Key], m.revision)
		}
		for _, kv := range w.mayBelong(k.Target) {
			if version := (past.Version{Key: kv.Key, Revision: kv.ModRevision}); !added[version] {
				others, added[version] = append(others, kv), true
			}
		}
	}
	k.Values = append(k.Values, others...)
	return k, nil
}

// onlyMoment is moments for a target with a name.
func (k *keptObjects) onlyMoment(ctx context.Context, _ past.Source) ([]moment, error) {
	m, given := moment{target: k.Target, revision: k.At}, k.At != 0
	if !given {
		deletion, err := past.FindDeletion(ctx, k.Then, k.Target.key)
		if err != nil {
			return nil, err
		}
		m.revision, m.ended = deletion.Whole, []string{k.Target.key}
		k.At, k.DeletedAt = deletion.Whole, deletedAt(deletion.Last)
	}
	there, err := past.Get(ctx, k.Then, k.Target.key, m.revision)
	if err != nil || there == nil {
		return nil, cmp.Or(err, fmt.Errorf("%w: it did not exist at revision %d", past.ErrNotDeleted, m.revision))
	}
	if _, err := registry.Metadata(there.Value); errors.Is(err, registry.ErrEncrypted) && !given && (Object{Object: k.Target.Object}).holdsOthers() {
		return nil, fmt.Errorf("%w, so the start of its deletion is unknown: use --at with a time before it", err)
	}
	return []moment{m}, nil
}

// read reads all objects that were deleted, or are being deleted: each may belong to the target through others. It also
// reads those with the keys in ended. If such a deletion was cancelled, what the object owned may still be missing.
func (w *world) read(ctx context.Context, ended []string) error {
	known := map[string]bool{}
	for lost, err := range past.GoneOrGoing(ctx, w.source, w.target.all(), w.then, w.now, w.target.lasts) {
		if err != nil {
			return err
		}
		known[lost.Key] = true
		w.add(lost)
	}
	var wanted []past.Version
	for _, key := range ended {
		if !known[key] {
			wanted = append(wanted, past.Version{Key: key, Revision: w.then})
		}
	}
	found, err := past.GetAll(ctx, w.source, wanted)
	for _, kv := range found {
		if kv != nil {
			w.add(past.Lost{KeyValue: *kv})
		}
	}
	return err
}

// mayBelong returns the lost objects that belong has left out, and that a plan still has to look at: the addresses of
// Services, encrypted objects, and what those own. It leaves out what another moment of the whole target contains.
func (w *world) mayBelong(whole Target) (values []past.KeyValue) {
	sealed := map[registry.Object]bool{}
	for _, o := range w.lost {
		if o.meta == nil {
			sealed[o.Object] = true
		}
	}
	isSealed := func(owner registry.Object) bool { return sealed[owner] }
	for _, o := range w.lost { // a selector does this at hundreds of moments, so the slow tests come last
		ownerSealed := len(sealed) > 0 && slices.ContainsFunc(ownerNames(o.Namespace, o.owners()), isSealed)
		matters := o.meta == nil || ownerSealed || o.Resource == "ipaddresses"
		if matters && w.back[o.Object] == nil && !whole.contains(o.Object) {
			values = append(values, o.stored.KeyValue)
		}
	}
	return values
}
