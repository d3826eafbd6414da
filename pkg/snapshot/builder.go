package snapshot

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// Builder makes a snapshot of records that come in any order. They wait in encrypted temporary files. The snapshot has no members, so
// it can be read, but no etcd can start from it.
type Builder struct {
	dir     string
	file    *durable.Scratch
	pending *bufio.Writer
	records []placed
}

// placed is where a record waits.
type placed struct {
	revision segment.Revision
	at, size int64
}

// NewBuilder returns a Builder whose files are in dir. The caller closes it.
func NewBuilder(dir string) (*Builder, error) {
	file, err := durable.NewScratch(dir)
	if err != nil {
		return nil, err
	}
	return &Builder{dir: dir, file: file, pending: bufio.NewWriterSize(file, batchSize)}, nil
}

// Close deletes the files.
func (b *Builder) Close() error { return b.file.Close() }

// Add takes a marshaled mvccpb.KeyValue with its mod revision.
func (b *Builder) Add(revision segment.Revision, record []byte) error {
	b.records = append(b.records, placed{revision, b.file.Size() + int64(b.pending.Buffered()), int64(len(record))})
	_, err := b.pending.Write(record)
	return err
}

// Len returns the number of records.
func (b *Builder) Len() int { return len(b.records) }

// Truncate forgets all but the first n records.
func (b *Builder) Truncate(n int) { b.records = b.records[:n] }

// Write writes the snapshot of a database that is compacted at a revision, with its SHA-256 at the end. No record may be later.
func (b *Builder) Write(ctx context.Context, w io.Writer, revision segment.Revision) (err error) {
	const pageSize = 4096
	rest, err := durable.NewScratch(b.dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, rest.Close()) }()
	file := &appendedPages{rest: rest}
	pages := CreatePages(file, pageSize, pageSize)
	defer pages.Abort()
	if err := b.putRecords(ctx, pages.Bucket(keyBucket)); err != nil {
		return err
	}
	compacted := segment.AppendBackendKey(nil, revision, 0, false)
	err = pages.Bucket(metaBucket).PutAll(map[string][]byte{scheduledCompactKey: compacted, finishedCompactKey: compacted})
	if err := errors.Join(err, pages.Commit()); err != nil {
		return err
	}
	sum := sha256.New()
	sum.Write(file.meta)
	if _, err := w.Write(file.meta); err != nil {
		return err
	}
	if err := parallel.Copy(ctx, io.NewSectionReader(rest, 0, rest.Size()), io.MultiWriter(w, sum)); err != nil {
		return err
	}
	_, err = w.Write(sum.Sum(nil))
	return err
}

func (b *Builder) putRecords(ctx context.Context, bucket *PageTree) error {
	if err := b.pending.Flush(); err != nil {
		return err
	}
	slices.SortStableFunc(b.records, func(x, y placed) int { return cmp.Compare(x.revision, y.revision) })
	var name, record []byte
	sub := 0
	for i, r := range b.records {
		if i > 0 && b.records[i-1].revision != r.revision {
			sub = 0
		}
		name, record = segment.AppendBackendKey(name[:0], r.revision, sub, false), slices.Grow(record[:0], int(r.size))[:r.size]
		sub++
		if _, err := b.file.ReadAt(record, r.at); err != nil {
			return err
		}
		if err := cmp.Or(bucket.Put(name, record), ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}

// appendedPages is the file of a [PageWriter], which writes all pages in order, and then the meta pages before them.
type appendedPages struct {
	meta []byte
	rest io.Writer
}

// WriteAt implements [io.WriterAt].
func (p *appendedPages) WriteAt(data []byte, offset int64) (int, error) {
	if offset > 0 {
		return p.rest.Write(data)
	}
	p.meta = slices.Clone(data)
	return len(data), nil
}
