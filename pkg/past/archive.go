package past

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// OpenArchive returns a source with an archive's base and the changes after it, up to the revision of the plan. It
// keeps both in encrypted temporary files in scratchDir. If the base does not fit there,
// the error is [restore.ErrNoSpace].
func OpenArchive(ctx context.Context, a *store.Archive, plan *archive.ReadPlan, scratchDir string) (_ *Records, err error) {
	base, err := fetchBase(ctx, a, plan, scratchDir)
	if err != nil {
		return nil, err
	}
	r := &Records{}
	defer func() {
		if err != nil {
			err = errors.Join(err, base.Close(), r.Close())
		}
	}()
	if r, err = newRecords(ctx, base, base.Size()); err != nil {
		return nil, fmt.Errorf("read base: %w", err)
	}
	reading := archive.ReadChain(ctx, a, plan.Timeline.ID, plan.Chain)
	next, stop := restore.Changes(func() (segment.Record, error) {
		record, err := reading.Next()
		if change, ok := record.(segment.Change); ok && change.Revision > plan.Revision {
			return nil, io.EOF
		}
		return record, err
	}).Ahead()
	err = r.Append(ctx, scratchDir, next)
	stop()
	if err := errors.Join(err, reading.Close()); err != nil {
		return nil, fmt.Errorf("read changes: %w", err)
	}
	if plan.Timeline.ID.IsRecording() {
		r.asRecording(int64(plan.Revision))
	}
	r.closers = append(r.closers, base.Close)
	return r, nil
}

// OpenDeleted opens an archive as it was when the object of a key was last intact, before its most recent deletion, and
// returns that revision. If the archive ends before the deletion, it returns the archive's last revision. exists is as
// for [FindArchivedDeletion].
func OpenDeleted(ctx context.Context, a *store.Archive, c *store.Contents, key string, exists bool, keys registry.Keys, scratchDir string) (*Records, int64, error) {
	for all := false; ; all = true {
		var when archive.When
		switch deletion, err := FindArchivedDeletion(ctx, a, c, key, exists, all, keys, scratchDir); {
		case errors.Is(err, ErrNotDeleted):
			when.Latest = true
		case err != nil:
			return nil, 0, err
		default:
			when.Revision = segment.Revision(deletion.Whole)
		}
		plan, err := archive.Plan(ctx, a, c, when)
		if err != nil {
			return nil, 0, err
		}
		records, err := OpenArchive(ctx, a, plan, scratchDir)
		if err != nil {
			return nil, 0, err
		}
		revision := int64(plan.Revision)
		kv, err := Get(ctx, Decrypt(records, keys), key, revision)
		if err == nil && (all || kv == nil || !terminating(kv.Value)) {
			return records, revision, nil
		}
		if err := errors.Join(err, records.Close()); err != nil {
			return nil, 0, err
		}
	}
}

// FindArchivedDeletion finds the most recent deletion of a key among the changes of an archive. It reads them
// backwards. exists is whether the key exists now: if it doesn't, but did at the end of the archive, then an earlier
// deletion is not the one the caller wants.
//
// Timestamps limit how far back it looks for the start of the deletion. If the clocks were wrong, the deletion may have
// begun before the revision returned as Whole. If all is set, it reads every change back to when the object was intact.
//
// Without an index, the only way to find the segments that change a key is to read them. So once it has read more than
// the size of the newest base, it looks up in that base when the key was created. Otherwise a key that never changed
// would require reading the whole archive.
func FindArchivedDeletion(ctx context.Context, a *store.Archive, c *store.Contents, key string, exists, all bool, keys registry.Keys, scratchDir string) (*Deletion, error) {
	var found *Deletion
	var until time.Time // the deletion began no earlier than this
	segments, i, read := a.MayChange(ctx, c.Timeline, c.Cover(), key), 0, int64(0)
	slices.Reverse(segments)
	bases := slices.DeleteFunc(slices.Clone(c.Bases), func(b store.Base) bool { return b.Refused != nil })
	for changes, err := range changesOf(ctx, a, c.Timeline.ID, segments, key, keys) {
		if err != nil {
			return nil, err
		}
		at := segments[i]
		i, read = i+1, read+at.Size
		if found != nil && !all && at.Time.Before(until) {
			break
		}
		for _, change := range slices.Backward(changes) {
			if found == nil && !exists && (change.Deleted || terminating(change.Value)) {
				if err := checkLastDeletion(ctx, a, c, bases, change, keys, scratchDir); err != nil {
					return nil, err
				}
			}
			switch {
			case found == nil && change.Deleted:
				found, until = &Deletion{Whole: change.ModRevision - 1, Gone: change.ModRevision}, at.Time.Add(-10*time.Minute)
				if emptiedFirst(key) {
					until = time.Time{} // their deletion may take days
				}
			case found == nil && exists: // it was created again later
			case found == nil && terminating(change.Value): // the archive ends before the deletion does
				found, until = &Deletion{Whole: change.ModRevision - 1, Last: &change.KeyValue}, time.Time{}
			case found == nil:
				return nil, fmt.Errorf("%w in the archive's changes: they end before it", ErrNotDeleted)
			case CheckStartKnown(change.KeyValue) != nil:
				return nil, CheckStartKnown(change.KeyValue)
			case change.Deleted, !terminating(change.Value):
				return found, nil
			default:
				found.Whole, found.Last = change.ModRevision-1, &change.KeyValue
				if object, err := registry.Metadata(change.Value); err == nil {
					until = object.DeletionTimestamp.Add(-time.Minute)
					if grace := object.DeletionGracePeriodSeconds; grace != nil {
						until = until.Add(-time.Duration(*grace) * time.Second)
					}
				}
			}
		}
		if n := len(bases); found == nil && n > 0 && read > bases[n-1].Info.StoredSize && at.First <= bases[n-1].Info.Last+1 {
			created, intact, err := createdIn(ctx, a, c.Timeline, bases[n-1], key, keys, scratchDir)
			switch {
			case errors.Is(err, store.ErrDamaged): // try the base before it
				bases = bases[:n-1]
			case err != nil:
				return nil, err
			case !intact:
				bases = nil
			case exists: // any deletion was before this creation
				return FindArchivedDeletion(ctx, a, before(c, created), key, exists, all, keys, scratchDir)
			default:
				return nil, fmt.Errorf("%w in the archive's changes: they end before it", ErrNotDeleted)
			}
		}
	}
	if found == nil {
		return nil, fmt.Errorf("%w in the archive's changes", ErrNotDeleted)
	}
	return found, nil
}

// emptiedFirst reports whether a key is that of a namespace or a definition, which is removed only after its objects.
func emptiedFirst(key string) bool {
	return strings.Contains(key, "/namespaces/") || strings.Contains(key, "/customresourcedefinitions/")
}

// CheckStartKnown returns [registry.ErrEncrypted] for an encrypted version of a namespace or a definition. It looks intact
// even if its objects were already gone.
func CheckStartKnown(version KeyValue) error {
	if emptiedFirst(version.Key) && registry.EncryptionKey(version.Value) != "" {
		return fmt.Errorf("%w, so the start of its deletion is unknown: use --at with a time before it", registry.ErrEncrypted)
	}
	return nil
}

// checkLastDeletion returns ErrNotDeleted if a key was created again after a deletion, in revisions that no segment has.
func checkLastDeletion(ctx context.Context, a *store.Archive, c *store.Contents, bases []store.Base, deletion Change, keys registry.Keys, scratchDir string) error {
	known := segment.Revision(deletion.ModRevision)
	for _, s := range c.Cover() {
		if s.First <= known+1 {
			known = max(known, s.Last)
		}
	}
	for _, b := range slices.Backward(bases) {
		if b.Info.Last <= known {
			break
		}
		created, intact, err := createdIn(ctx, a, c.Timeline, b, deletion.Key, keys, scratchDir)
		if intact || created > deletion.ModRevision {
			return fmt.Errorf("%w in the archive's changes: they end before it", ErrNotDeleted)
		}
		if !errors.Is(err, store.ErrDamaged) { // or else try the base before it
			return err
		}
	}
	return nil
}

// createdIn returns the revision that last created a key, or 0 if a base has no version of it. intact is false if the key
// is missing at the base's end, or its deletion had begun.
func createdIn(ctx context.Context, a *store.Archive, timeline store.Timeline, b store.Base, key string, keys registry.Keys, scratchDir string) (created int64, intact bool, err error) {
	plan := &archive.ReadPlan{Timeline: timeline, Revision: b.Info.Last, Chain: store.Chain{Base: b}}
	kv, gone, err := keyInBase(ctx, a, plan, key, keys, scratchDir)
	if err != nil || kv == nil {
		return 0, false, err
	}
	return kv.CreateRevision, !gone && !terminating(kv.Value), nil
}

// before returns the contents without the bases and segments that start at a revision or later.
func before(c *store.Contents, revision int64) *store.Contents {
	var bases []store.Mark
	for _, b := range c.Bases {
		if int64(b.Info.Last) >= revision {
			bases = append(bases, b.Mark)
		}
	}
	return c.Without(bases, slices.DeleteFunc(slices.Clone(c.Segments), func(s store.Segment) bool { return int64(s.First) < revision }))
}

// ErrTooMany means that the versions of a key in one segment are larger than maxVersions.
var ErrTooMany = hint.New("the versions of this object are too large to keep in memory",
	hint.Plain.Say("look at a single moment instead, such as one hour ago: %s", command.New(command.Archive, "at", "1h")))

// maxVersions is in bytes. A forged segment may unpack to any size.
const maxVersions = 128 << 20

// changesOf yields the changes of a key, as one slice for each segment. Values are decrypted if their encryption keys
// are available.
func changesOf(ctx context.Context, a *store.Archive, timeline store.TimelineID, segments []store.Segment, key string, keys registry.Keys) iter.Seq2[[]Change, error] {
	return store.ReadAhead(ctx, segments, func(ctx context.Context, s store.Segment) (changes []Change, err error) {
		reader, err := a.OpenSegment(ctx, timeline, s)
		if err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, reader.Close()) }()
		var name []byte
		size := 0
		for {
			record, err := reader.Next()
			if errors.Is(err, io.EOF) {
				return changes, nil
			}
			if err != nil {
				return nil, err
			}
			revision, ok := record.(segment.Change)
			if !ok {
				continue
			}
			for sub, event := range revision.Events {
				name = segment.AppendBackendKey(name[:0], revision.Revision, sub, event.Tombstone)
				stored, err := snapshot.ParseRecord(name, event.Record)
				if err != nil {
					return nil, err
				}
				if string(stored.Key) == key {
					if size += len(event.Record) + 128; size > maxVersions { // including the size of a Change
						return nil, fmt.Errorf("%w: revisions %d to %d", ErrTooMany, s.First, s.Last)
					}
					changes = append(changes, Change{At: revision.Upper, Deleted: event.Tombstone, KeyValue: decrypted{keys: keys}.decrypt(KeyValue{
						Key: key, Value: bytes.Clone(stored.Value), CreateRevision: stored.Created, ModRevision: stored.Revision, Lease: stored.Lease,
					})})
				}
			}
		}
	}, func([]Change) {})
}

// ArchivedHistory yields the changes of an object in segments of an archive. The segments must be in order. It reads
// those that may change it, and also a base if the first change has to be compared with the version before it. It decrypts the
// values for which it has keys.
func ArchivedHistory(ctx context.Context, a *store.Archive, c *store.Contents, segments []store.Segment, key string, keys registry.Keys, scratchDir string) iter.Seq2[Edit, error] {
	changes := func(yield func(Change, error) bool) {
		last := int64(0) // segments may overlap
		segments, i := a.MayChange(ctx, c.Timeline, segments, key), 0
		for found, err := range changesOf(ctx, a, c.Timeline.ID, segments, key, keys) {
			if err != nil {
				yield(Change{}, err)
				return
			}
			for _, change := range found {
				if change.ModRevision > last && !yield(change, nil) {
					return
				}
			}
			last, i = int64(segments[i].Last), i+1
		}
	}
	return edits(changes, func(revision int64) (_ *KeyValue, err error) {
		plan, err := archive.Plan(ctx, a, c, archive.When{Revision: segment.Revision(revision)})
		if errors.Is(err, store.ErrNoBase) || errors.Is(err, store.ErrGap) {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
		return ArchivedKey(ctx, a, plan, key, keys, scratchDir)
	})
}

// joined has one revision from one source, and all others from another.
type joined struct {
	Source   // for all other revisions
	then     Source
	revision int64 // the revision that is read from the source then
}

// Join returns a source that reads one revision from the source then, and all others from the source now. Both must be
// from the same cluster. The revision may be higher than those of now, if the cluster was restored from a backup.
func Join(then, now Source, revision int64) Source { return &joined{now, then, revision} }

// Range implements [Source].
func (j *joined) Range(ctx context.Context, span Span, revision int64) iter.Seq2[KeyValue, error] {
	if revision == j.revision {
		return j.then.Range(ctx, span, revision)
	}
	return j.Source.Range(ctx, span, revision)
}
