package recover

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// pinned is a snapshot, or the database of a member as it was when it was opened.
//
// A running etcd appends its records, so it overwrites only the pages on the way to the last one. Opening a database
// reads just these, and pinned keeps them in memory. A compaction changes other pages too, and can make a read fail.
type pinned struct {
	file  *os.File
	size  int64
	db    *snapshot.Database
	pages []extent
}

type extent struct {
	offset int64
	data   []byte
}

func pin(ctx context.Context, path string) (*pinned, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	p := &pinned{file: file}
	info, err := file.Stat()
	if err == nil {
		p.size = info.Size()
		p.db, err = snapshot.OpenDatabase(ctx, p, p.size)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, errors.Join(err, file.Close()))
	}
	return p, nil
}

func (p *pinned) ReadAt(b []byte, offset int64) (int, error) {
	n, err := p.file.ReadAt(b, offset)
	for _, page := range p.pages {
		if from := max(offset, page.offset); from < min(offset+int64(n), page.offset+int64(len(page.data))) {
			copy(b[from-offset:n], page.data[from-page.offset:])
		}
	}
	if err == nil && p.db == nil {
		p.pages = append(p.pages, extent{offset, bytes.Clone(b)})
	}
	return n, err
}

func (p *pinned) close() { _ = p.file.Close() } // only read

// openPinned returns the keys of a pinned database. Call done at the end.
func openPinned(ctx context.Context, path string) (data *past.Records, done func(), err error) {
	p, err := pin(ctx, path)
	if err != nil {
		return nil, nil, err
	}
	if data, err = past.OpenDatabase(ctx, p, p.size); err != nil {
		p.close()
		return nil, nil, fmt.Errorf("read %s: %w", path, err)
	}
	return data, p.close, nil
}

// eachEncrypted visits the keys of a database whose newest value is encrypted, in their order. It reads all other values
// only once.
func eachEncrypted(ctx context.Context, path string, visit func(etcd.KeyValue) error) error {
	p, err := pin(ctx, path)
	if err != nil {
		return err
	}
	defer p.close()
	type place struct{ revision, sub int64 }
	newest := map[string]place{}
	err = p.db.Records(ctx, 0, p.db.Revision, func(r snapshot.Record, _ []byte) error {
		if delete(newest, string(r.Key)); bytes.HasPrefix(r.Key, []byte(allKeys.From)) && bytes.HasPrefix(r.Value, []byte("k8s:enc:")) {
			newest[string(r.Key)] = place{r.Revision, r.Sub}
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(newest)) {
		r, err := p.db.Record(ctx, newest[key].revision, newest[key].sub)
		if err == nil {
			err = visit(etcd.KeyValue{Key: key, Value: r.Value})
		}
		if err != nil {
			return err
		}
	}
	return nil
}
