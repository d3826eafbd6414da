package undelete

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/kubectl-etcd/kubectl-etcd/internal/undelete/reason"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// Selector selects objects of one type, by their labels or by their names.
type Selector struct {
	Labels labels.Selector // if it is nil, Names is used
	Names  []string
}

// MarshalText implements [encoding.TextMarshaler].
func (s Selector) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

func (s Selector) String() string {
	if s.Labels != nil {
		return s.Labels.String()
	}
	return strings.Join(s.Names, ", ")
}

// deleted is an object that a selector chose.
type deleted struct {
	registry.Object
	*past.Deletion
	key string
}

// near is how many revisions apart deletions can be for their objects to be read at the same revision. Each read scans
// all keys, and "kubectl delete -l" deletes objects one at a time.
const near = 1000

// moments chooses the objects of a target's Selector, and groups them by the revision at which they are read, the oldest
// first.
func (k *Kept) moments(ctx context.Context, now past.Source) (moments []moment, err error) {
	target := k.Target
	_, running := k.Then.(Etcd)
	found, sealed, err := selected(ctx, k.Then, target, k.At, !running)
	if err != nil {
		return nil, err
	}
	k.Target.chosen = map[registry.Object]bool{}
	for _, d := range found {
		k.Target.chosen[d.Object] = true
		last := len(moments) - 1
		apart := last < 0 || d.Changed > moments[last].revision || d.Whole > moments[last].revision+near
		if !apart && d.Whole > moments[last].revision && (target.Resource == namespaces || target.Resource == crds) { // controllers keep owned objects up to date
			if apart, err = target.changed(ctx, k.Then, d, moments[last].revision); err != nil {
				return nil, err
			}
		}
		if apart {
			target.chosen = map[registry.Object]bool{}
			moments = append(moments, moment{target: target, revision: d.Whole})
		}
		m := &moments[len(moments)-1]
		if m.target.chosen[d.Object] = true; d.Gone > 0 {
			m.ended = append(m.ended, d.key)
		}
	}
	slices.Sort(sealed)
	exist, err := now.Newest(ctx, sealed)
	for _, key := range sealed {
		if _, exists := exist[key]; !exists {
			o, _ := target.parse(key)
			k.Left = append(k.Left, Left{Object: Object{Object: o}, Reason: reason.SealedLabels})
		}
	}
	return moments, err
}

// changed reports whether an object in a namespace, or a custom resource of a definition, was written after a revision
// and before it was deleted.
func (t Target) changed(ctx context.Context, s past.Source, d deleted, since int64) (bool, error) {
	t.chosen = map[registry.Object]bool{d.Object: true}
	span := t.all()
	span.KeysOnly = true
	for kv, err := range s.Range(ctx, span, d.Whole) {
		if err != nil {
			return false, err
		}
		if o, _ := t.parse(kv.Key); kv.ModRevision > since && t.contains(o) {
			return true, nil
		}
	}
	return false, nil
}

// selected returns the chosen objects in the order in which they were deleted, and the keys of those whose labels are encrypted.
func selected(ctx context.Context, s past.Source, target Target, revision int64, last bool) (found []deleted, sealed []string, err error) {
	selector := target.Selector
	var deletions map[string]*past.Deletion
	if revision == 0 {
		deletions, err = past.FindDeletions(ctx, s, target.key, last)
	} else {
		deletions, err = past.Existing(ctx, s, target.key, revision)
	}
	if err != nil {
		return nil, nil, err
	}
	for key, deletion := range deletions {
		o, ok := target.parse(key)
		switch {
		case !ok || selector.Labels == nil && !slices.Contains(selector.Names, o.Name):
			continue
		case selector.Labels != nil && deletion.Object == nil:
			sealed = append(sealed, key)
			continue
		case selector.Labels != nil && !selector.Labels.Matches(labels.Set(deletion.Object.Labels)):
			continue
		}
		found = append(found, deleted{o, deletion, key})
	}
	for _, name := range selector.Names {
		if !slices.ContainsFunc(found, func(d deleted) bool { return d.Name == name }) {
			return nil, nil, fmt.Errorf("%s: %w", name, notDeleted(ctx, s, target, revision))
		}
	}
	switch {
	case len(found) == 0 && len(sealed) > 0:
		return nil, nil, fmt.Errorf("%w, so --selector can't read its labels", registry.ErrEncrypted)
	case len(found) == 0:
		return nil, nil, notDeleted(ctx, s, target, revision)
	}
	slices.SortFunc(found, func(a, b deleted) int {
		return cmp.Or(cmp.Compare(a.Whole, b.Whole), cmp.Compare(a.String(), b.String()))
	})
	return found, sealed, nil
}

// notDeleted returns [past.ErrNotDeleted] with the time of the source's oldest revision.
func notDeleted(ctx context.Context, s past.Source, target Target, revision int64) error {
	if revision != 0 {
		return fmt.Errorf("%w: none existed at revision %d", past.ErrNotDeleted, revision)
	}
	floor, _, err := s.Bounds(ctx)
	if err != nil {
		return err
	}
	since := fmt.Sprintf("revision %d", floor)
	if clock, err := past.FindClock(ctx, s, target.prefix); err == nil {
		if at, err := clock.TimeOf(ctx, floor); err == nil {
			since = at.UTC().Format(time.RFC3339)
		}
	}
	return fmt.Errorf("%w since %s", past.ErrNotDeleted, since)
}
