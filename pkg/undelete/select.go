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
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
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

// near is how many revisions apart deletions can be for their objects to be read at the same revision: "kubectl delete -l"
// deletes objects one at a time.
const near = 1000

// moments chooses the objects of a target's Selector, and groups them by the revision at which they are read, the oldest
// first. It sets Seen, unless there is only the moment At.
func (k *keptObjects) moments(ctx context.Context, now past.Source) (moments []moment, err error) {
	target, writes := k.Target, newWriteLog(k.Then, k.Target)
	chosen, err := k.selected(ctx, writes, now)
	if err == nil && k.At == 0 {
		k.Seen, err = writes.complete(ctx, now, chosen.found[0].Whole)
	}
	if err != nil {
		return nil, err
	}
	k.Target.chosen = map[registry.Object]bool{}
	for _, d := range chosen.found {
		k.Target.chosen[d.Object] = true
		last := len(moments) - 1
		apart := last < 0 || d.Changed > moments[last].revision || d.Whole > moments[last].revision+near
		if apart || writes.touch(d, moments[last].revision) {
			target.chosen = map[registry.Object]bool{}
			moments = append(moments, moment{target: target, revision: d.Whole})
		}
		m := &moments[len(moments)-1]
		if m.target.chosen[d.Object] = true; d.Gone > 0 || d.isMarked() {
			m.ended = append(m.ended, d.key)
		}
	}
	if k.At == 0 {
		if err := writes.readLost(ctx, moments); err != nil {
			return nil, err
		}
	}
	return moments, k.leaveUnknown(ctx, now, chosen)
}

// leaveUnknown names the objects that the Selector may mean, and that can't come back.
func (k *keptObjects) leaveUnknown(ctx context.Context, now past.Source, chosen selection) error {
	exist, err := now.Newest(ctx, chosen.unknown)
	for _, key := range chosen.unknown {
		o, _ := k.Target.parse(key)
		left := Left{Object: Object{Object: o}}
		switch kv, exists := exist[key]; {
		case !exists && chosen.begun[key]:
			left.Reason = reason.Of(reason.BeganBeforeHistory)
		case !exists, !chosen.begun[key] && deletedAt(&kv) != nil:
			left.Reason = reason.Of(reason.EncryptedLabels)
		case deletedAt(&kv) != nil:
			left.Reason = reason.Of(reason.Stuck)
		default:
			continue
		}
		k.Left = append(k.Left, left)
	}
	return err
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
func (k *keptObjects) deletions(ctx context.Context, writes *writeLog, now past.Source) (all []deleted, err error) {
	add := func(found map[string]*past.Deletion) []deleted {
		for _, key := range slices.Sorted(maps.Keys(found)) {
			if o, ok := k.Target.parse(key); ok {
				all = append(all, deleted{o, found[key], key})
			}
		}
		return all
	}
	if k.At != 0 {
		found, err := past.Existing(ctx, k.Then, k.Target.key, k.At)
		return add(found), err
	}
	found, err := past.FindAllDeletions(ctx, writes, k.Target.key)
	if writes.running || err != nil {
		return add(found), err
	}
	_, head, err := k.Then.Bounds(ctx)
	if err != nil {
		return nil, err
	}
	atEnd, err := past.Existing(ctx, k.Then, k.Target.key, head)
	if err != nil {
		return nil, err
	}
	var again []string
	for key, d := range found {
		if atEnd[key] == nil || d.Gone == 0 {
			atEnd[key] = d
		} else if d.Whole > 0 {
			again = append(again, key)
		}
	}
	add(atEnd)
	same, err := past.OutlivedKeys(ctx, k.Then, now, head, again)
	earlier := map[string]*past.Deletion{}
	for _, key := range same {
		earlier[key] = found[key]
	}
	return add(earlier), err
}

// selected applies the target's Selector.
func (k *keptObjects) selected(ctx context.Context, writes *writeLog, now past.Source) (s selection, err error) {
	target, selector := k.Target, k.Target.Selector
	deletions, err := k.deletions(ctx, writes, now)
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
