package snapshot

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// Base is what an archive stores about a snapshot, so that changes can continue from it.
type Base struct {
	Contents etcd.Contents
	// LastChange and Change are the digests (without values) of the last revision and of the requested one. A digest is
	// zero if a compaction may have removed events of the revision. But for the revision of the compaction itself, Change is that of
	// the events that are left: if it is the expected one, none was removed.
	LastChange, Change segment.Digest
	AuthRevision       uint64 // number of changes to etcd's users and roles
	Leases             int
	File               *File // with its members; it has no Path, Size or SHA256
}

// ReadBase verifies a snapshot of size bytes whose sha256 is already checked. at is the revision
// for Base.Change; 0 means none.
func ReadBase(ctx context.Context, r io.ReaderAt, size int64, at segment.Revision) (*Base, error) {
	base, err := readBase(ctx, r, size, at)
	if err != nil {
		return nil, fmt.Errorf("read base: %w", err)
	}
	return base, nil
}

func readBase(ctx context.Context, r io.ReaderAt, size int64, at segment.Revision) (*Base, error) {
	if err := checkSeal(r, size); err != nil {
		return nil, err
	}
	d, err := OpenDatabase(ctx, r, size)
	if err != nil {
		return nil, err
	}
	file, err := d.verify(ctx)
	if err != nil {
		return nil, err
	}
	base := &Base{Contents: file.Contents, File: file}
	if d.Revision > d.CompactRevision {
		base.LastChange, err = d.change(ctx, segment.Revision(d.Revision))
		if err != nil {
			return nil, err
		}
	}
	if base.Change, err = d.change(ctx, at); err != nil {
		return nil, err
	}
	if leases, ok := d.buckets[leaseBucket]; ok {
		if err := d.file.walk(ctx, leases, bounds{}, func(entry) error { base.Leases++; return nil }); err != nil {
			return nil, err
		}
	}
	auth, err := d.small(ctx, authBucket)
	if value := auth[authRevisionKey]; len(value) == 8 {
		base.AuthRevision = binary.BigEndian.Uint64(value)
	}
	return base, err
}

// change returns a revision's digest (without values), or zero if it is from before the last compaction.
func (d *Database) change(ctx context.Context, revision segment.Revision) (segment.Digest, error) {
	if int64(revision) < max(d.CompactRevision, 1) {
		return segment.Digest{}, nil
	}
	c := segment.Change{Revision: revision}
	within := bounds{segment.AppendBackendKey(nil, revision, 0, false), segment.AppendBackendKey(nil, revision+1, 0, false)}
	err := d.file.walk(ctx, d.buckets[keyBucket], within, func(e entry) error {
		r, err := parseRevision(e.key)
		c.Events = append(c.Events, segment.Event{Tombstone: r.Tombstone, Record: bytes.Clone(e.value)})
		return err
	})
	if err != nil || len(c.Events) == 0 {
		return segment.Digest{}, err
	}
	c.Lower, c.Upper = time.Unix(1, 0), time.Unix(1, 0) // any valid time: the digest doesn't include it
	if err := c.Validate(); err != nil {
		return segment.Digest{}, damaged("%v", err)
	}
	return c.DigestWithoutValues(), nil
}
