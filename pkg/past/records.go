package past

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strings"
	"sync"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// Records is a source with the records of an etcd database, and changes after it. It has the keys in memory. The values
// stay in the database, and those of the changes are in an encrypted temporary file.
type Records struct {
	mu          sync.Mutex // for db, which reads one record at a time
	db          *snapshot.Database
	changes     *durable.Scratch
	floor, head int64
	recording   bool

	versions []version // sorted by key, then by revision
	closers  []func() error
}

// version is a key after one change. It is small, because there can be millions.
type version struct {
	key       string
	revision  int64
	created   int64 // 0 if the change deleted the key
	lease     int64
	at        int64 // offset in the file of changes
	sub, size int32 // size is 0 if the value is in the database
}

// OpenSnapshot returns a source with a snapshot file, or with the database of a data directory. It has the revisions
// since the last compaction.
func OpenSnapshot(ctx context.Context, path string) (*Records, error) {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		path = filepath.Join(snapshot.MemberDir(path), "snap", "db")
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("open snapshot: %w", err)
	}
	info, err := file.Stat()
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	r, err := newRecords(ctx, file, info.Size())
	if err != nil {
		return nil, fmt.Errorf("read snapshot %s: %w", path, errors.Join(err, file.Close()))
	}
	r.closers = append(r.closers, file.Close)
	return r, nil
}

// OpenDatabase is [OpenSnapshot] for the size bytes of r, which must stay open while the source is used.
func OpenDatabase(ctx context.Context, r io.ReaderAt, size int64) (*Records, error) {
	return newRecords(ctx, r, size)
}

func newRecords(ctx context.Context, file io.ReaderAt, size int64) (*Records, error) {
	db, err := snapshot.OpenDatabase(ctx, file, size)
	if err != nil {
		return &Records{}, err // the caller closes it
	}
	r := &Records{db: db, floor: max(db.CompactRevision, 1), head: db.Revision}
	err = db.Records(ctx, 0, db.Revision, func(record snapshot.Record, _ []byte) error {
		r.add(record, 0, 0)
		return nil
	})
	r.sort()
	return r, err
}

func (r *Records) add(record snapshot.Record, at int64, size int) {
	r.versions = append(r.versions, version{
		key: string(record.Key), revision: record.Revision, sub: int32(record.Sub), created: record.Created, lease: record.Lease, at: at, size: int32(size),
	})
}

func (r *Records) sort() {
	slices.SortFunc(r.versions, func(a, b version) int {
		return cmp.Or(strings.Compare(a.key, b.key), cmp.Compare(a.revision, b.revision), cmp.Compare(a.sub, b.sub))
	})
	for i := 1; i < len(r.versions); i++ {
		if before := r.versions[i-1].key; before == r.versions[i].key {
			r.versions[i].key = before // share the memory
		}
	}
}

// of returns all versions of the first key that is equal to or greater than key.
func (r *Records) of(key string) []version {
	first := sort.Search(len(r.versions), func(i int) bool { return r.versions[i].key >= key })
	for i, v := range r.versions[first:] {
		if v.key != r.versions[first].key {
			return r.versions[first : first+i]
		}
	}
	return r.versions[first:]
}

// Append adds the changes that next returns, until io.EOF. It skips changes that r already has.
func (r *Records) Append(ctx context.Context, scratchDir string, next func() (segment.Record, error)) (err error) {
	if r.changes == nil {
		if r.changes, err = durable.NewScratch(scratchDir); err != nil {
			return err
		}
		r.closers = append(r.closers, r.changes.Close)
	}
	defer r.sort()
	changes := bufio.NewWriterSize(r.changes, 128<<10)
	defer func() { err = cmp.Or(err, changes.Flush()) }()
	next = restore.LeaveRoom(next, cmp.Or(scratchDir, os.TempDir()))
	for {
		record, err := next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err := errors.Join(err, ctx.Err()); err != nil {
			return err
		}
		change, ok := record.(segment.Change)
		if !ok || int64(change.Revision) <= r.head {
			continue
		}
		if int64(change.First()) > r.head+1 {
			return fmt.Errorf("%w: revisions %d to %d are missing", ErrForgotten, r.head+1, change.First()-1)
		}
		for sub, event := range change.Events {
			parsed, err := snapshot.ParseRecord(segment.AppendBackendKey(nil, change.Revision, sub, event.Tombstone), event.Record)
			if err != nil {
				return err
			}
			r.add(parsed, r.changes.Size()+int64(changes.Buffered()), len(event.Record))
			if _, err := changes.Write(event.Record); err != nil {
				return err
			}
		}
		r.head = int64(change.Revision)
	}
}

// Close closes the files of the source.
func (r *Records) Close() error {
	var errs []error
	for _, end := range r.closers {
		errs = append(errs, end())
	}
	return errors.Join(errs...)
}

// Bounds implements [Source].
func (r *Records) Bounds(context.Context) (floor, head int64, err error) { return r.floor, r.head, nil }

// Range implements [Source].
func (r *Records) Range(ctx context.Context, span Span, revision int64) iter.Seq2[KeyValue, error] {
	return func(yield func(KeyValue, error) bool) {
		revision = cmp.Or(revision, r.head)
		if revision < r.floor || revision > r.head {
			yield(KeyValue{}, fmt.Errorf("%w: %d is not between %d and %d", ErrForgotten, revision, r.floor, r.head))
			return
		}
		sent := int64(0)
		for versions := r.of(span.From); len(versions) > 0 && versions[0].key < span.End; versions = r.of(versions[0].key + "\x00") {
			if span.Limit > 0 && sent == span.Limit {
				return
			}
			i := sort.Search(len(versions), func(i int) bool { return versions[i].revision > revision })
			if i == 0 || versions[i-1].created == 0 {
				continue
			}
			if !yield(r.read(ctx, versions[i-1], span.KeysOnly)) {
				return
			}
			sent++
		}
	}
}

// read reads the value of a version.
func (r *Records) read(ctx context.Context, v version, keyOnly bool) (KeyValue, error) {
	kv := KeyValue{Key: v.key, CreateRevision: v.created, MayBeOlder: r.recording && v.created == Unseen, ModRevision: v.revision, Lease: v.lease}
	if keyOnly || v.created == 0 {
		return kv, ctx.Err()
	}
	var record snapshot.Record
	var err error
	if v.size > 0 {
		stored := make([]byte, v.size)
		if _, err := r.changes.ReadAt(stored, v.at); err != nil {
			return kv, fmt.Errorf("read scratch file: %w", err)
		}
		record, err = snapshot.ParseRecord(segment.AppendBackendKey(nil, segment.Revision(v.revision), int(v.sub), false), stored)
	} else {
		r.mu.Lock()
		record, err = r.db.Record(ctx, v.revision, int64(v.sub))
		r.mu.Unlock()
	}
	if err == nil && string(record.Key) != v.key {
		err = fmt.Errorf("%w: revision %d is not of key %s", snapshot.ErrDamaged, v.revision, v.key)
	}
	kv.Value = record.Value
	return kv, err
}

// Changes implements [Source].
func (r *Records) Changes(ctx context.Context, key string, from, to int64) iter.Seq2[Change, error] {
	return func(yield func(Change, error) bool) {
		span := Span{From: key, End: key + "\x00"}
		if strings.HasSuffix(key, "/") {
			span = below(key)
		}
		first := sort.Search(len(r.versions), func(i int) bool { return r.versions[i].key >= span.From })
		for _, v := range r.versions[first:] {
			if v.key >= span.End {
				return
			}
			if v.revision < from || v.revision > to {
				continue
			}
			kv, err := r.read(ctx, v, false)
			if !yield(Change{KeyValue: kv, Deleted: v.created == 0}, err) || err != nil {
				return
			}
		}
	}
}

// Newest implements [Source].
func (r *Records) Newest(ctx context.Context, keys []string) (map[string]KeyValue, error) {
	return newest(ctx, r, keys)
}
