package history

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/apiwrite"
)

// Verb says what a write has done.
type Verb string

// The verbs.
const (
	Created Verb = "created"
	Changed Verb = "changed"
	Deleted Verb = "deleted"
)

// Write is one creation, change of content, or deletion that was not a controller's response.
type Write struct {
	Object
	Key      string
	Revision int64
	Verb     Verb
	Client   string // the field manager, or "" if the write shows none
	// Before has no Key for a creation, and After has none for a deletion.
	Before, After past.KeyValue

	meta             *metav1.PartialObjectMetadata // of its last value; nil if that is encrypted
	earliest, latest time.Time                     // enclose its time; either is zero if it is not known
	inferred         time.Time                     // if Client was guessed from the newest managedFields entry, that entry's time
	dated            bool                          // the object itself shows the time
	deletion         *deletion                     // set if the verb is Deleted
}

// maxWriteBytes limits the values of the writes in one part of the history.
const maxWriteBytes = maxBytes / 2

// writeReader collects the writes in one part of the history. It compares each value with the one before as it comes, so
// changes of only the status take no memory.
type writeReader struct {
	log        *Log
	last       map[string]past.KeyValue
	written    map[string]time.Time // the latest time in each key's last value
	writes     []*Write
	pending    []*Write // their Before is not read yet, or a value is encrypted
	stamps     []stamp
	owned      map[string]dependent
	rescalings map[rescaling][]int64 // with the revisions that show each
	bytes      int
}

func (l *Log) newWriteReader() *writeReader {
	return &writeReader{
		log: l, last: map[string]past.KeyValue{}, written: map[string]time.Time{}, owned: map[string]dependent{}, rescalings: map[rescaling][]int64{},
	}
}

// see takes a change of an object. Those of each key come in order. meta is nil for a removal, and if the value is encrypted.
func (r *writeReader) see(change past.Change, o registry.Object, meta *metav1.PartialObjectMetadata) error {
	r.noteTime(change, meta)
	r.noteOwners(change, o, meta)
	r.noteAutoscaler(change, o)
	before := r.last[change.Key]
	r.bytes -= len(before.Value)
	delete(r.last, change.Key)
	d := &deletion{Object: o, meta: meta}
	churns := meta != nil && d.isReplaceable() && metav1.GetControllerOf(meta) != nil
	internal := d.isEphemeral() || d.is("ranges") // the API server's own record of addresses and ports
	if change.Deleted || churns || internal {
		return nil
	}
	r.last[change.Key], r.bytes = change.KeyValue, r.bytes+len(change.Value)
	w := &Write{Object: d.object(), Key: change.Key, Revision: change.ModRevision, Verb: Changed, Before: before, After: change.KeyValue}
	if change.CreateRevision == change.ModRevision {
		w.Verb, w.Before = Created, past.KeyValue{}
	}
	switch {
	case w.lacksBefore() || isEncrypted(w.Before) || isEncrypted(w.After):
		r.pending = append(r.pending, w)
	case w.describe():
		r.writes = append(r.writes, w)
	default:
		return nil
	}
	r.bytes += len(w.Before.Value)
	if r.bytes > maxWriteBytes {
		return ErrTooManyChanges
	}
	return nil
}

func (w *Write) lacksBefore() bool { return w.Verb == Changed && w.Before.Key == "" }

func isEncrypted(kv past.KeyValue) bool { return registry.EncryptionKey(kv.Value) != "" }

// takeWrites completes what the readers have found, and adds the deletions.
func (l *Log) takeWrites(ctx context.Context) error {
	var pending []*Write
	rescalings := map[rescaling][]int64{}
	for _, r := range l.readers {
		maps.Copy(rescalings, r.rescalings)
		l.writes, pending, l.stamps = append(l.writes, r.writes...), append(pending, r.pending...), append(l.stamps, r.stamps...)
		l.noteDependents(r.owned)
	}
	l.readers = nil
	if err := l.readBefore(ctx, pending); err != nil {
		return err
	}
	for _, d := range l.deletions {
		known := d.value.Key != "" && d.began <= l.To && !d.beganEarlier()
		if known && !d.root().routine {
			pending = append(pending, &Write{Object: d.object(), Key: d.key, Revision: d.began, Verb: Deleted, Before: d.value, deletion: d})
		}
	}
	if err := l.reveal(ctx, slices.Concat(l.writes, pending)); err != nil {
		return err
	}
	l.writes = append(l.writes, slices.DeleteFunc(pending, func(w *Write) bool { return !w.describe() })...)
	slices.SortFunc(l.writes, func(a, b *Write) int { return cmp.Or(cmp.Compare(a.Revision, b.Revision), cmp.Compare(a.Key, b.Key)) })
	l.dateWrites()
	l.dropOldClients()
	l.dropSpentHooks()
	l.dropAutoscaling(rescalings)
	l.findUndeletions()
	l.actions = l.groupWrites()
	return nil
}

// readBefore reads the values that the first changes of their keys have replaced.
func (l *Log) readBefore(ctx context.Context, writes []*Write) error {
	writes = slices.DeleteFunc(slices.Clone(writes), func(w *Write) bool { return !w.lacksBefore() })
	wanted := make([]past.Version, len(writes))
	for i, w := range writes {
		wanted[i] = past.Version{Key: w.Key, Revision: w.Revision - 1}
	}
	values, err := past.GetAll(ctx, l.in.Then, wanted)
	if err != nil {
		return fmt.Errorf("read the changed objects: %w", err)
	}
	for i, kv := range values {
		switch w := writes[i]; {
		case kv != nil:
			w.Before = *kv
		case w.After.CreateRevision == past.Unseen: // a recording has begun to read its type, so nothing is known to have changed
			w.Before = w.After
		default:
			w.Verb = Created
		}
	}
	return nil
}

// reveal passes the values of writes through the input's [Revealer].
func (l *Log) reveal(ctx context.Context, writes []*Write) error {
	if l.in.Reveal == nil {
		return nil
	}
	var group errgroup.Group
	group.SetLimit(8)
	for _, w := range writes {
		if w.isFollower() {
			continue
		}
		before := w.Revision - 1
		if w.deletion != nil {
			before = max(w.deletion.revision(), l.From)
		}
		for kv, revision := range map[*past.KeyValue]int64{&w.Before: before, &w.After: w.Revision} {
			if kv.Value != nil {
				group.Go(func() error {
					*kv = l.in.Reveal(ctx, w.Object.Object, *kv, revision)
					return ctx.Err()
				})
			}
		}
	}
	return group.Wait()
}

// isFollower reports whether the write is a deletion that another one has caused.
func (w *Write) isFollower() bool { return w.deletion != nil && w.deletion.parent != nil }

// describe fills in a write from its values, and reports whether it belongs into the log.
func (w *Write) describe() bool {
	before, _ := registry.Metadata(w.Before.Value) // nil if there is none, or if it is encrypted
	after, _ := registry.Metadata(w.After.Value)
	w.meta = cmp.Or(after, before)
	if w.meta != nil {
		w.Kind = w.meta.Kind
	}
	switch {
	case w.Verb == Deleted:
		if w.deletion.undone {
			w.Client = apiwrite.FieldManager
		}
		return true
	case after == nil || w.Verb == Changed && before == nil:
		w.meta = nil
		return !slices.Equal(w.Before.Value, w.After.Value)
	case after.DeletionTimestamp != nil, w.Verb == Changed && !w.changesContent(before, after):
		return false
	}
	w.findClient(before, after)
	return !w.isReaction()
}

// changesContent reports whether the two values of a change differ in what [past.Content] has.
func (w *Write) changesContent(before, after *metav1.PartialObjectMetadata) bool {
	hasStatus := slices.ContainsFunc(after.ManagedFields, func(e metav1.ManagedFieldsEntry) bool { return e.Subresource == statusPart })
	counts := before.Generation > 1 || before.Generation == 1 && hasStatus // that of a PriorityClass is always 1
	if counts && before.Generation == after.Generation {                   // only the metadata or the status differs, which is quick to see
		return !maps.Equal(before.Labels, after.Labels) || !maps.Equal(withoutCounters(before.Annotations), withoutCounters(after.Annotations))
	}
	return !SameContent(w.Before, w.After)
}

func withoutCounters(annotations map[string]string) map[string]string {
	annotations = maps.Clone(annotations)
	for _, name := range past.Counters() {
		delete(annotations, name)
	}
	return annotations
}

// SameContent reports whether two values differ at most in what [past.Content] leaves out. Values that can't be decoded differ.
func SameContent(a, b past.KeyValue) bool {
	first, firstErr := registry.Decode(a.Value)
	second, secondErr := registry.Decode(b.Value)
	return firstErr == nil && secondErr == nil && reflect.DeepEqual(past.Content(first), past.Content(second))
}

// asDeletion lets the rules for deleted objects look at the object of any write.
func (w *Write) asDeletion() *deletion {
	value := w.After
	if w.Verb == Deleted {
		value = w.Before
	}
	return &deletion{Object: w.Object.Object, key: w.Key, value: value, meta: w.meta, born: true}
}
