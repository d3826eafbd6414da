package history

import (
	"context"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// onlyControlled reports whether a deletion counts as housekeeping for no other reason than that the object names a controller.
// That doesn't show that the controller has deleted it, or will create it again.
func (d *deletion) onlyControlled() bool {
	return d.routine && d.parent == nil && d.meta != nil && metav1.GetControllerOf(d.meta) != nil && !d.isReplaceable() && !d.beganEarlier()
}

// spareDisowned counts an object as an accident if its controller exists, but in another namespace or with another UID. The
// garbage collector deletes such an object, for example after a restore of its owner
// (https://kubernetes.io/docs/concepts/architecture/garbage-collection/#owners-dependents).
func (l *Log) spareDisowned(ctx context.Context, now past.Source) error {
	byOwner := map[string][]*deletion{}
	for _, d := range l.deletions {
		if d.onlyControlled() && d.now == missing {
			name := metav1.GetControllerOf(d.meta).Name
			byOwner[name] = append(byOwner[name], d)
		}
	}
	if len(byOwner) == 0 {
		return nil
	}
	keys := below(l.in.Prefix)
	keys.KeysOnly = true
	var wanted []past.Version
	for kv, err := range now.Range(ctx, keys, l.seen) {
		if err != nil {
			return err
		}
		if o, ok := l.parse(kv.Key); ok && byOwner[o.Name] != nil {
			wanted = append(wanted, past.Version{Key: kv.Key, Revision: l.seen})
		}
	}
	for chunk := range slices.Chunk(wanted, 100) {
		found, err := past.GetAll(ctx, now, chunk)
		if err != nil {
			return err
		}
		for _, kv := range slices.DeleteFunc(found, func(kv *past.KeyValue) bool { return kv == nil }) {
			if owner, err := registry.Metadata(kv.Value); err == nil {
				for _, d := range byOwner[owner.Name] {
					d.routine = d.routine && !d.misnames(owner, kv.CreateRevision)
				}
			}
		}
	}
	return nil
}

// misnames reports whether the object's reference to its controller means owner, and is invalid. created is the revision that
// has created owner.
func (d *deletion) misnames(owner *metav1.PartialObjectMetadata, created int64) bool {
	reference := metav1.GetControllerOf(d.meta)
	if owner.Namespace != "" && owner.Namespace != d.Namespace {
		return owner.UID == reference.UID
	}
	kind := metav1.TypeMeta{APIVersion: reference.APIVersion, Kind: reference.Kind}
	return owner.UID != reference.UID && created < d.began && owner.GroupVersionKind().GroupKind() == kind.GroupVersionKind().GroupKind()
}

// Cause returns a missing object that a period doesn't choose, although it or one of its dependents was removed in that period.
func (l *Log) Cause(f Filter) (registry.Object, bool) {
	for _, d := range l.deletions {
		root := d.root()
		within := d.gone >= max(f.Since, 1) && (f.Until == 0 || d.gone <= f.Until) && f.narrows(d)
		if within && d.now == missing && !d.isRebuilt() && root.now == missing && (!root.routine && !root.beganEarlier() || root.onlyControlled()) {
			return root.Object, true
		}
	}
	return registry.Object{}, false
}
