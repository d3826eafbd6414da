// Package past reads the keys of an etcd as they were at an earlier revision.
//
// etcd keeps old revisions until it is compacted. With Kubernetes it has the last 5 to 10 minutes: every 5
// minutes the API servers compact it to the revision of 5 minutes before. Older revisions are in snapshots and
// archives. A [Source] is any of these, so that other packages need not know which.
package past

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

var (
	// ErrForgotten means that the revision was compacted.
	ErrForgotten = hint.New("etcd no longer remembers that revision",
		hint.Plain.Say("look for an older state in your backups: %s", hint.SeeBackups))
	// ErrNotDeleted means that the source has no deletion of the object.
	ErrNotDeleted = hint.New("no deletion found", hint.Plain.Say("look for an older state in your backups: %s", hint.SeeBackups))
)

// KeyValue is a key as it was at a revision.
type KeyValue struct {
	Key            string
	Value          []byte // nil with Span.KeysOnly
	CreateRevision int64
	MayBeOlder     bool // CreateRevision is only the first revision at which an API server shows the object, or [Unseen]
	ModRevision    int64
	Lease          int64  // 0 if it has none
	Encrypted      []byte // the value in etcd if [Decrypt] has decrypted it, or else nil
}

// Stored returns the key with its value as etcd has it, which may be encrypted.
func (kv KeyValue) Stored() etcd.KeyValue {
	if kv.Encrypted != nil {
		return etcd.KeyValue{Key: kv.Key, Value: kv.Encrypted}
	}
	return etcd.KeyValue{Key: kv.Key, Value: kv.Value}
}

// Change is one event of a key.
type Change struct {
	KeyValue // for a deletion only the key and the revision
	Deleted  bool
	At       time.Time // when the writer of an archive received it; zero for other sources
}

// Span selects the keys from From up to, but not including, End.
type Span struct {
	From, End string
	KeysOnly  bool
	Limit     int64 // maximum number of keys; 0 for all
}

// Source has several revisions of one etcd.
type Source interface {
	// Bounds returns the oldest revision that can be read, and the newest.
	Bounds(ctx context.Context) (floor, head int64, err error)
	// Range yields the keys of a span, in order, as they were at a revision. Revision 0 is the newest.
	Range(ctx context.Context, span Span, revision int64) iter.Seq2[KeyValue, error]
	// Changes yields the changes of a key between two revisions, including both. If the key ends with a slash, it
	// yields the changes of all keys that begin with it. Those of each key are in order.
	Changes(ctx context.Context, key string, from, to int64) iter.Seq2[Change, error]
	// Newest returns the keys as they are at the newest revision, without those that don't exist.
	Newest(ctx context.Context, keys []string) (map[string]KeyValue, error)
}

// Get returns a key as it was at a revision, or nil if it did not exist.
func Get(ctx context.Context, s Source, key string, revision int64) (*KeyValue, error) {
	for kv, err := range s.Range(ctx, Span{From: key, End: key + "\x00"}, revision) {
		if err != nil {
			return nil, err
		}
		return &kv, nil
	}
	return nil, nil
}

// Deletion is the most recent deletion of an object.
type Deletion struct {
	// Whole is the last revision at which the object existed and its deletion had not begun.
	Whole int64
	// Gone is the revision that removed it or cancelled its deletion, or 0 if the deletion is still in progress.
	Gone int64
	// Last is the object in the revision after Whole, with the time of its deletion if the API server wrote one. It is
	// nil if the object was removed immediately.
	Last *KeyValue
	// Changed is the revision of the object's last change as of Whole. Object is its metadata, or nil if its value
	// can't be read. Only [FindDeletions] sets these fields.
	Changed int64
	Object  *metav1.PartialObjectMetadata
}

// firstLook is the number of revisions that FindDeletion reads first. Fewer are faster, because etcd goes through
// all of them to find the changes of one key.
const firstLook = 10_000

// FindDeletion finds the most recent deletion of a key. A namespace is emptied before it is
// removed: so what counts is not when it was removed, but when its deletion began.
func FindDeletion(ctx context.Context, s Source, key string) (*Deletion, error) {
	floor, head, err := s.Bounds(ctx)
	if err != nil {
		return nil, err
	}
	found, err := findDeletion(ctx, s, key, floor, head)
	if errors.Is(err, ErrForgotten) { // etcd may have been compacted just now
		if now, _, boundsErr := s.Bounds(ctx); boundsErr == nil && now > floor {
			return FindDeletion(ctx, s, key)
		}
	}
	return found, err
}

// findDeletion searches ever more of the revisions up to head. It goes straight back to where the key is seen to exist.
func findDeletion(ctx context.Context, s Source, key string, floor, head int64) (*Deletion, error) {
	starts := []Version{{Key: key, Revision: max(floor, head-firstLook)}}
	for look := int64(4 * firstLook); starts[len(starts)-1].Revision > floor; look *= 4 {
		starts = append(starts, Version{Key: key, Revision: max(floor, head-look)})
	}
	states, err := GetAll(ctx, s, starts)
	if err != nil {
		return nil, err
	}
	for i := max(0, slices.IndexFunc(states, func(kv *KeyValue) bool { return kv != nil })); i < len(starts); i++ {
		if found, err := deletionAfter(ctx, s, starts[i], states[i], head); found != nil || err != nil {
			return found, err
		}
	}
	return nil, fmt.Errorf("%w between revisions %d and %d", ErrNotDeleted, floor, head)
}

// deletionAfter searches the revisions after start, at which the key was first. It returns nil if they don't contain the answer.
func deletionAfter(ctx context.Context, s Source, start Version, first *KeyValue, head int64) (*Deletion, error) {
	var l life
	if first != nil {
		l.see(Change{KeyValue: *first})
	}
	for change, err := range s.Changes(ctx, start.Key, start.Revision+1, head) {
		if err != nil {
			return nil, err
		}
		l.see(change)
	}
	return l.deletion(), nil
}

// life follows an object up to its most recent deletion.
type life struct {
	exists  bool
	whole   Deletion  // what is known about the object when it was last intact
	ended   *Deletion // the last completed deletion
	current *Deletion // the deletion in progress; nil if the object is intact or doesn't exist
}

func (l *life) see(change Change) {
	if change.Deleted {
		if l.current == nil {
			l.begin(change)
		}
		l.current.Gone = change.ModRevision
		l.exists, l.ended, l.current = false, l.current, nil
		return
	}
	object, err := registry.Metadata(change.Value)
	if err == nil && object.DeletionTimestamp != nil {
		if l.current == nil {
			l.begin(change)
			l.current.Last = &change.KeyValue
			if !l.exists {
				l.current.Object = object
			}
		}
		l.exists = true
		return
	}
	if object != nil {
		object.ManagedFields = nil // the largest part, and not needed
	}
	if l.current != nil { // it was cancelled
		l.current.Gone, l.ended = change.ModRevision, l.current
	}
	l.exists, l.current, l.whole = true, nil, Deletion{Changed: change.ModRevision, Object: object}
}

// begin records that a change started a deletion. If the object was never seen intact, the deletion started earlier,
// and Whole stays 0.
func (l *life) begin(change Change) {
	began := l.whole
	if l.exists {
		began.Whole = change.ModRevision - 1
	}
	l.current = &began
}

// deletion returns the most recent deletion, or nil if there was none or it started before the changes seen.
func (l *life) deletion() *Deletion {
	if found := cmp.Or(l.current, l.ended); found != nil && found.Whole > 0 {
		return found
	}
	return nil
}

// FindDeletions finds the most recent deletion of every object whose key begins with prefix, which ends with a slash.
func FindDeletions(ctx context.Context, s Source, prefix string) (map[string]*Deletion, error) {
	found, err := FindAllDeletions(ctx, s, prefix)
	maps.DeleteFunc(found, func(_ string, d *Deletion) bool { return d.Whole == 0 })
	return found, err
}

// FindAllDeletions is [FindDeletions], and also returns the deletions that began before the source's history. Their Whole
// is 0, and their Object has the mark of the deletion.
func FindAllDeletions(ctx context.Context, s Source, prefix string) (map[string]*Deletion, error) {
	floor, head, err := s.Bounds(ctx)
	if err != nil {
		return nil, err
	}
	lives, err := followLives(ctx, s, prefix, floor, head)
	if errors.Is(err, ErrForgotten) { // etcd may have been compacted just now
		if now, _, boundsErr := s.Bounds(ctx); boundsErr == nil && now > floor {
			return FindAllDeletions(ctx, s, prefix)
		}
	}
	if err != nil {
		return nil, err
	}
	found := map[string]*Deletion{}
	for key, l := range lives {
		if deletion := cmp.Or(l.current, l.ended); deletion != nil {
			found[key] = deletion
		}
	}
	return found, nil
}

// followLives follows the objects of a prefix from floor to head. At floor it reads only the values that matter: of the
// objects whose first change deletes or marks them, and of those without a change that may have been marked earlier. No
// API server creates an object with a mark.
func followLives(ctx context.Context, s Source, prefix string, floor, head int64) (map[string]*life, error) {
	type opening struct {
		change   Change
		deletion *Deletion // that it has begun, or gone on with
	}
	lives, openings := map[string]*life{}, map[string]opening{}
	for change, err := range s.Changes(ctx, prefix, floor+1, head) {
		if err != nil {
			return nil, err
		}
		l, known := lives[change.Key]
		if !known {
			l = &life{}
			lives[change.Key] = l
		}
		l.see(change)
		if deletion := cmp.Or(l.current, l.ended); deletion != nil && !known {
			openings[change.Key] = opening{change, deletion}
		}
	}
	matters := func(kv KeyValue) bool {
		return openings[kv.Key].deletion != nil || lives[kv.Key] == nil && kv.ModRevision > kv.CreateRevision
	}
	for kv, err := range Select(ctx, s, below(prefix), floor, matters) {
		if err != nil {
			return nil, err
		}
		var l life
		l.see(Change{KeyValue: kv})
		if first, changed := openings[kv.Key]; changed {
			l.see(first.change)
			whole := *cmp.Or(l.current, l.ended)
			whole.Gone = first.deletion.Gone
			*first.deletion = whole
		} else if l.current != nil {
			lives[kv.Key] = &l
		}
	}
	return lives, nil
}

// below returns the span of all keys that begin with a prefix, which ends with a slash.
func below(prefix string) Span {
	return Span{From: prefix, End: prefix[:len(prefix)-1] + "0"} // the character after the slash
}

// terminating reports whether a stored object is being deleted.
func terminating(value []byte) bool {
	object, err := registry.Metadata(value)
	return err == nil && object.DeletionTimestamp != nil
}
