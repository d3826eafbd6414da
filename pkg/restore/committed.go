package restore

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// CommittedRevision returns the revision that a member's database has once the committed entries of its log are applied.
// applied is an index that the database has applied already. The member may be running, and is not changed.
//
// The log alone doesn't show that: a transaction whose comparison fails adds no revision, and Kubernetes sends many of
// those. So etcd's own code applies the entries to a copy of the few keys that they concern, in a folder below scratch.
func CommittedRevision(ctx context.Context, db *snapshot.Database, applied uint64, logDir, scratch string) (revision int64, err error) {
	log, err := readLog(logDir, applied)
	if err != nil {
		return 0, err
	}
	pending := slices.DeleteFunc(log.entries, func(entry *raftpb.Entry) bool {
		return entry.GetIndex() <= applied || entry.GetIndex() > log.hard.GetCommit() || !isRequest(entry)
	})
	if !slices.ContainsFunc(pending, mayWrite) {
		return db.Revision, nil
	}
	dir, err := os.MkdirTemp(scratch, ".committed-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir) //nolint:errcheck // a temporary folder
	path := filepath.Join(dir, "db")
	if err := writeExcerpt(ctx, db, touchedBy(pending), path); err != nil {
		return 0, err
	}
	defer survive(&err, ErrNoLog)
	a, err := newApplier(path)
	if err != nil {
		return 0, err
	}
	for _, entry := range pending {
		if entry.GetIndex() > a.index.ConsistentIndex() { // a running member may have gone on since applied was read
			a.applyEntry(entry)
		}
	}
	revision = a.kv.Rev()
	return revision, a.close() // not deferred: after a panic, it could wait for a lock for ever
}

// touched are the keys on which the outcome of some requests depends.
type touched struct {
	keys   map[string]bool
	ranges [][2][]byte    // the first key, and the end as etcd's API has it
	leases map[int64]bool // that are revoked
}

func touchedBy(entries []*raftpb.Entry) *touched {
	t := &touched{keys: map[string]bool{}, leases: map[int64]bool{}}
	for _, entry := range entries {
		var r etcdserverpb.InternalRaftRequest
		if proto.Unmarshal(entry.Data, &r) != nil { // the applier reports it
			continue
		}
		t.add(r.GetPut().GetKey(), nil)
		t.add(r.GetDeleteRange().GetKey(), r.GetDeleteRange().GetRangeEnd())
		t.addTxn(r.GetTxn())
		if r.LeaseRevoke != nil {
			t.leases[r.LeaseRevoke.GetID()] = true
		}
	}
	return t
}

func (t *touched) add(key, end []byte) {
	if len(end) > 0 {
		t.ranges = append(t.ranges, [2][]byte{key, end})
	} else if len(key) > 0 {
		t.keys[string(key)] = true
	}
}

func (t *touched) addTxn(txn *etcdserverpb.TxnRequest) {
	for _, compare := range txn.GetCompare() {
		t.add(compare.GetKey(), compare.GetRangeEnd())
	}
	for _, op := range slices.Concat(txn.GetSuccess(), txn.GetFailure()) {
		t.add(op.GetRequestPut().GetKey(), nil)
		t.add(op.GetRequestDeleteRange().GetKey(), op.GetRequestDeleteRange().GetRangeEnd())
		t.addTxn(op.GetRequestTxn())
	}
}

// needs reports whether a record is of such a key. It must see the records in order: a key may leave its lease later.
func (t *touched) needs(r snapshot.Record) bool {
	if t.leases[r.Lease] {
		t.keys[string(r.Key)] = true
	}
	return t.keys[string(r.Key)] || slices.ContainsFunc(t.ranges, func(span [2][]byte) bool {
		endless := bytes.Equal(span[1], []byte{0})
		return bytes.Compare(r.Key, span[0]) >= 0 && (endless || bytes.Compare(r.Key, span[1]) < 0)
	})
}

// writeExcerpt writes a database with the revision, leases, alarms, users and members of db, but only the touched keys.
func writeExcerpt(ctx context.Context, db *snapshot.Database, t *touched, path string) error {
	excerpt, err := bolt.Open(path, 0o600, &bolt.Options{NoSync: true})
	if err != nil {
		return err
	}
	err = excerpt.Update(func(tx *bolt.Tx) error {
		for _, bucket := range schema.AllBuckets {
			to, err := tx.CreateBucket(bucket.Name())
			if err != nil {
				return err
			}
			if bucket.ID() == schema.Key.ID() {
				err = copyRecords(ctx, db, t, to)
			} else {
				err = copyEntries(ctx, db, bucket.String(), to)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	return errors.Join(err, excerpt.Close())
}

func copyRecords(ctx context.Context, db *snapshot.Database, t *touched, to *bolt.Bucket) error {
	return db.Records(ctx, 0, db.Revision, func(r snapshot.Record, value []byte) error {
		if !t.needs(r) && r.Revision < db.Revision { // etcd takes its revision from the last record
			return nil
		}
		return to.Put(segment.AppendBackendKey(nil, segment.Revision(r.Revision), int(r.Sub), r.Tombstone), bytes.Clone(value))
	})
}

func copyEntries(ctx context.Context, db *snapshot.Database, bucket string, to *bolt.Bucket) error {
	entries, err := db.Entries(ctx, bucket)
	if err != nil {
		return err
	}
	for key, value := range entries {
		if err := to.Put([]byte(key), value); err != nil {
			return err
		}
	}
	return nil
}
