package restore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// DatabaseSize estimates the size of the database that Run makes from a snapshot, as etcd's quota counts it. raised says
// whether the revision is raised.
//
// Run leaves out free pages, and the history that the new cluster can't read: after a raised revision that is all of it.
// This takes longer than a copy, so it must save a tenth, unless the snapshot is from a full etcd.
func DatabaseSize(file *snapshot.File, raised bool) int64 {
	kept, worthwhile := file.KeptSize(!raised), max(file.Size/10, 256<<10)
	if slices.ContainsFunc(file.Alarms, func(a etcd.Alarm) bool { return a.Type == "NOSPACE" }) {
		worthwhile = 0
	}
	if file.Size-kept > worthwhile {
		return kept
	}
	return file.Size
}

func (p *Plan) databaseSize() int64 { return DatabaseSize(&p.Snapshot, p.Bump > 0) }

// trims reports whether the database is written anew, and not copied.
func (p *Plan) trims() bool { return p.databaseSize() < p.Snapshot.Size }

// trimBatchBytes is how much one transaction writes. Each writes the last leaf of the one before it again.
const trimBatchBytes = 16 << 20

// trimmer writes the entries that a restore keeps into a new database.
type trimmer struct {
	db      *bolt.DB
	tx      *bolt.Tx
	buckets []string
	pending int // bytes written in tx
	records tally
}

// tally sums up the records of the bucket "key". A record's value has its key and its revisions.
type tally struct {
	count int64
	sum   uint32
}

func (t *tally) add(value []byte) {
	t.count, t.sum = t.count+1, crc32.Update(t.sum, crc32.IEEETable, value)
}

// trim is a copy and edit in one, for a plan that trims. It returns the records that it has taken from the snapshot.
func trim(ctx context.Context, path string, plan *Plan, id identity) (_ tally, err error) {
	t := &trimmer{}
	// The page size is that of snapshot's estimate, and the same on whichever machine a member is built.
	if t.db, err = bolt.Open(path, 0o600, &bolt.Options{NoSync: true, NoGrowSync: true, PageSize: 4096}); err != nil {
		return tally{}, err
	}
	defer func() { err = errors.Join(err, t.db.Close()) }()
	if t.tx, err = t.db.Begin(true); err != nil {
		return tally{}, err
	}
	defer func() {
		if t.tx != nil {
			_ = t.tx.Rollback() // it fails after a commit
		}
	}()
	if err := plan.Snapshot.EachKept(ctx, plan.Bump == 0, t.bucket); err != nil {
		return tally{}, err
	}
	for _, name := range t.buckets { // the empty ones
		if _, err := t.tx.CreateBucketIfNotExists([]byte(name)); err != nil {
			return tally{}, err
		}
	}
	if err := plan.change(t.tx, id); err != nil {
		return tally{}, err
	}
	return t.records, t.tx.Commit()
}

func (t *trimmer) bucket(name string) func(key, value []byte) error {
	t.buckets = append(t.buckets, name)
	var bucket *bolt.Bucket // of tx
	return func(key, value []byte) (err error) {
		if t.pending >= trimBatchBytes {
			if err := t.tx.Commit(); err != nil {
				return err
			}
			if t.tx, err = t.db.Begin(true); err != nil {
				return err
			}
			bucket, t.pending = nil, 0
		}
		if bucket == nil {
			if bucket, err = t.tx.CreateBucketIfNotExists([]byte(name)); err != nil {
				return err
			}
			bucket.FillPercent = 0.9 // as etcd's defragmentation
		}
		if name == schema.Key.String() {
			t.records.add(value)
		}
		t.pending += len(key) + len(value) + 128 // and bbolt's own memory
		return bucket.Put(key, bytes.Clone(value))
	}
}

// proveTrimmed checks a whole database, and that it has as many keys as the snapshot, in the records that were taken from it.
func proveTrimmed(ctx context.Context, d *snapshot.Database, want etcd.Contents, taken tally) error {
	got, err := d.ContentsAt(ctx, d.Revision, d.CompactRevision)
	if err != nil {
		return err
	}
	var found tally
	err = d.Records(ctx, 0, want.Revision, func(_ snapshot.Record, value []byte) error {
		found.add(value)
		return nil
	})
	if err == nil && (got.Keys != want.Keys || found != taken) {
		err = fmt.Errorf("it has %d keys in %d records with the hash %d, and should have %d in %d with %d", got.Keys, found.count, found.sum, want.Keys, taken.count, taken.sum)
	}
	return err
}
