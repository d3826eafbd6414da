package undelete

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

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
func (k *keptObjects) moments(ctx context.Context, now past.Source) (moments []moment, err error) {
	target := k.Target
	chosen, err := k.selected(ctx, now)
	if err != nil {
		return nil, err
	}
	writes := writeLog{target: target, then: k.Then, now: now, last: chosen.found[len(chosen.found)-1].Whole}
	k.Target.chosen = map[registry.Object]bool{}
	for _, d := range chosen.found {
		k.Target.chosen[d.Object] = true
		last := len(moments) - 1
		apart := last < 0 || d.Changed > moments[last].revision || d.Whole > moments[last].revision+near
		if !apart && d.Whole > moments[last].revision {
			if apart, err = writes.touch(ctx, d, moments[last].revision); err != nil {
				return nil, err
			}
		}
		if apart {
			target.chosen = map[registry.Object]bool{}
			moments = append(moments, moment{target: target, revision: d.Whole})
		}
		m := &moments[len(moments)-1]
		if m.target.chosen[d.Object] = true; d.Gone > 0 || d.isMarked() {
			m.ended = append(m.ended, d.key)
		}
	}
	exist, err := now.Newest(ctx, chosen.unknown)
	for _, key := range chosen.unknown {
		o, _ := target.parse(key)
		left := Left{Object: Object{Object: o}}
		switch kv, exists := exist[key]; {
		case !exists && chosen.begun[key]:
			left.Reason = reasonTooLate
		case !exists, !chosen.begun[key] && deletedAt(&kv) != nil:
			left.Reason = reasonSealedLabels
		case deletedAt(&kv) != nil:
			left.Reason = reasonStuck
		default:
			continue
		}
		k.Left = append(k.Left, left)
	}
	return moments, err
}

// isMarked reports whether no intact state of the object is known.
func (d deleted) isMarked() bool {
	return d.Deletion.Object != nil && d.Deletion.Object.DeletionTimestamp != nil
}

// selection is what a Selector has chosen.
type selection struct {
	found []deleted // in the order in which they were deleted; not empty
	// unknown are the keys of those whose labels are encrypted, or whose deletion began before the history.
	unknown []string
	begun   map[string]bool // the latter
}

// deletions returns the most recent deletion of each object of the target's type. What a backup has at its end counts as
// deleted after it. If the running etcd still has that object, the deletion of the one before it counts too.
func (k *keptObjects) deletions(ctx context.Context, now past.Source) (all []deleted, err error) {
	add := func(found map[string]*past.Deletion, err error) ([]deleted, error) {
		for _, key := range slices.Sorted(maps.Keys(found)) {
			if o, ok := k.Target.parse(key); ok {
				all = append(all, deleted{o, found[key], key})
			}
		}
		return all, err
	}
	if k.At != 0 {
		return add(past.Existing(ctx, k.Then, k.Target.key, k.At))
	}
	_, running := k.Then.(Etcd)
	if all, err = add(past.FindAllDeletions(ctx, k.Then, k.Target.key, !running)); running || err != nil {
		return all, err
	}
	ended, err := past.FindDeletions(ctx, k.Then, k.Target.key, false)
	if err != nil {
		return nil, err
	}
	_, head, err := k.Then.Bounds(ctx)
	if err != nil {
		return nil, err
	}
	same, err := past.OutlivedKeys(ctx, k.Then, now, head, slices.Collect(maps.Keys(ended)))
	earlier := map[string]*past.Deletion{}
	for _, key := range same {
		earlier[key] = ended[key]
	}
	return add(earlier, err)
}

// selected applies the target's Selector.
func (k *keptObjects) selected(ctx context.Context, now past.Source) (s selection, err error) {
	target, selector := k.Target, k.Target.Selector
	deletions, err := k.deletions(ctx, now)
	if err != nil {
		return s, err
	}
	s.begun = map[string]bool{}
	for _, d := range deletions {
		switch key, byLabels := d.key, selector.Labels != nil; {
		case !byLabels && !slices.Contains(selector.Names, d.Name):
		case byLabels && d.Deletion.Object == nil:
			s.unknown = append(s.unknown, key)
		case byLabels && !selector.Labels.Matches(labels.Set(d.Deletion.Object.Labels)):
		case byLabels && d.isMarked() && d.Resource == "pods" && metav1.GetControllerOf(d.Deletion.Object) != nil: // it is made again
		case d.Whole == 0:
			s.unknown, s.begun[key] = append(s.unknown, key), true
		default:
			s.found = append(s.found, d)
		}
	}
	for _, name := range selector.Names {
		if !slices.ContainsFunc(s.found, func(d deleted) bool { return d.Name == name }) {
			return s, fmt.Errorf("%s: %w", name, notDeleted(ctx, k.Then, target, k.At))
		}
	}
	switch {
	case len(s.found) == 0 && len(s.unknown) > len(s.begun):
		return s, fmt.Errorf("%w, so --selector can't read its labels", registry.ErrEncrypted)
	case len(s.found) == 0 && len(s.begun) > 0:
		return s, &begunError{Keys: s.unknown, Err: notDeleted(ctx, k.Then, target, k.At)}
	case len(s.found) == 0:
		return s, notDeleted(ctx, k.Then, target, k.At)
	}
	slices.SortFunc(s.found, func(a, b deleted) int {
		return cmp.Or(cmp.Compare(a.Whole, b.Whole), cmp.Compare(a.String(), b.String()))
	})
	return s, nil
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
