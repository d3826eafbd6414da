package undelete

import (
	"cmp"
	"context"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// write is a change of an object that may come back.
type write struct {
	registry.Object
	key               string
	revision, created int64
	owned             bool // it may have an owner, it is lost, and Kubernetes doesn't make it again
}

// writeLog has the writes between deletions. It reads them as they are asked for, the oldest first.
type writeLog struct {
	target    Target
	then, now past.Source
	last      int64 // no later revision is asked for

	writes []write // in order
	readTo int64
}

// touch reports whether something that may belong to an object was written after a revision, and before its deletion.
func (l *writeLog) touch(ctx context.Context, d deleted, since int64) (bool, error) {
	for len(l.writes) > 0 && l.writes[0].revision <= since {
		l.writes = l.writes[1:]
	}
	if d.Whole > l.readTo {
		if err := l.read(ctx, max(l.readTo, since), min(since+near, l.last)); err != nil {
			return false, err
		}
	}
	return slices.ContainsFunc(l.writes, func(w write) bool {
		mayOwn := w.Namespace == d.Namespace || d.Namespace == "" && d.Resource != namespaces
		return w.revision <= d.Whole && (w.owned && mayOwn || namespaceOf(w.Object) == d.Object || definitionOf(w.Object) == d.Object)
	}), nil
}

// read adds the writes after one revision and up to another.
func (l *writeLog) read(ctx context.Context, after, to int64) error {
	var keys []string
	for change, err := range l.then.Changes(ctx, l.target.prefix, after+1, to) {
		if err != nil {
			return err
		}
		if change.Deleted || !l.target.lasts(change.Key) {
			continue
		}
		o, _ := l.target.parse(change.Key)
		meta, _ := registry.Metadata(change.Value) // nil if it is encrypted
		owned := meta == nil || len(meta.OwnerReferences) > 0 && meta.DeletionTimestamp == nil && o.Resource != "pods" && o.Resource != "endpointslices"
		if l.writes = append(l.writes, write{o, change.Key, change.ModRevision, change.CreateRevision, owned}); owned {
			keys = append(keys, change.Key)
		}
	}
	slices.Sort(keys)
	exist, err := l.now.Newest(ctx, slices.Compact(keys))
	for i, w := range l.writes {
		if kv, exists := exist[w.key]; exists && kv.CreateRevision == w.created && deletedAt(&kv) == nil {
			l.writes[i].owned = false
		}
	}
	slices.SortFunc(l.writes, func(a, b write) int { return cmp.Compare(a.revision, b.revision) })
	l.readTo = to
	return err
}
