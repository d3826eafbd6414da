package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tmpfile"
)

var (
	// ErrGap means that revisions between the captured ones are missing.
	ErrGap = errors.New("revisions are missing")
	// ErrFork means that the changes belong to a different history from the base's.
	ErrFork = errors.New("the changes don't belong to the full backup")
	// ErrNotCaptured means that neither the base nor the changes contain the revision.
	ErrNotCaptured = errors.New("that state is not in the backup")
)

// Changes returns the records of one timeline in order, and then io.EOF. The first ones may be
// older than the end of the base.
type Changes func() (segment.Record, error)

// Moment describes a snapshot that was made from a base and the changes after it.
type Moment struct {
	Revision int64 `json:"revision"`
	Base     int64 `json:"base"`              // the base's revision
	Rewound  int64 `json:"rewound,omitempty"` // records removed from the base
	Applied  int64 `json:"applied,omitempty"` // events added to the base
	// Lower and Upper are the earliest and the latest time at which Revision was committed. They
	// are zero if Revision is the base's or older.
	Lower time.Time `json:"lower,omitzero"`
	Upper time.Time `json:"upper,omitzero"`
	// StandIns are leases for which only the ID was known. They were given StandInTTL.
	StandIns []segment.LeaseID `json:"standIns,omitempty"`
	// Attestations are the hashes that the source's members reported for revisions up to Revision, in order.
	Attestations []segment.Hash `json:"-"`
}

// maxAttestations is how many of the newest hashes are kept. A forged segment may contain any number.
const maxAttestations = 100_000

// batchBytes is how much one transaction writes to the database.
const batchBytes = 2 << 20

// SnapshotAt writes the snapshot of the source at a revision into an empty file. It copies the
// base, and removes later records or adds the changes up to the revision, byte for byte as the
// source's database had them. Revision 0 means the last captured one. The file is a normal etcd
// snapshot with its sha256.
//
// It needs a few MiB of memory, plus 60 bytes for each key with a lease. Errors are ErrGap,
// ErrFork, ErrNotCaptured, and those of changes and of the file.
func SnapshotAt(ctx context.Context, base *snapshot.File, revision int64, changes Changes, file *os.File) (*Moment, error) {
	if err := checkFloor(base, revision); err != nil {
		return nil, err
	}
	if err := base.CopyDatabase(ctx, file); err != nil {
		return nil, fmt.Errorf("copy the base: %w", err)
	}
	return replayTo(ctx, base, revision, changes, file)
}

// SnapshotAtInPlace is SnapshotAt without a copy: it changes the file of the base itself. So the disk needs
// room for only one database.
func SnapshotAtInPlace(ctx context.Context, base *snapshot.File, revision int64, changes Changes) (*Moment, error) {
	if err := checkFloor(base, revision); err != nil {
		return nil, err
	}
	file, err := base.Unseal()
	if err != nil {
		return nil, fmt.Errorf("open the base: %w", err)
	}
	return replayTo(ctx, base, revision, changes, file)
}

// replayTo changes the base's database in file to the snapshot of a revision.
func replayTo(ctx context.Context, base *snapshot.File, revision int64, changes Changes, file *os.File) (*Moment, error) {
	m, err := replay(ctx, base, revision, changes, file)
	if err != nil {
		return nil, err
	}
	return m, snapshot.Seal(ctx, file)
}

// LeaveRoom ends changes with ErrNoSpace before they fill the disk of dir, which a running etcd may be using. Their
// size is not known in advance.
func LeaveRoom(changes Changes, dir string) Changes {
	const every, reserve = 4 << 20, 192 << 20 // etcd allocates its log in files of 64 MB
	size := int64(0)                          // since the last check
	return func() (segment.Record, error) {
		record, err := changes()
		size += sizeOf(record)
		if err == nil && size > every {
			size, err = 0, checkFree(ErrNoScratchSpace, "the next part of the changes", size+reserve, dir)
		}
		return record, err
	}
}

// floor returns the oldest revision that can be made from a base.
func floor(base *snapshot.File) int64 { return max(base.Contents.CompactRevision, 1) }

// checkFloor returns an error if a revision is older than the base's floor.
func checkFloor(base *snapshot.File, revision int64) error {
	if revision != 0 && revision < floor(base) {
		return fmt.Errorf("%w: revision %d is before %d, the first in the full backup", ErrNotCaptured, revision, floor(base))
	}
	return nil
}

func (m *Moment) write(ctx context.Context, file *os.File, floor int64, changes Changes) error {
	db, err := bolt.Open(file.Name(), 0o600, &bolt.Options{
		NoSync: true, NoGrowSync: true, NoFreelistSync: true, FreelistType: bolt.FreelistMapType,
		// Open it again through the descriptor: the file may have no name any more. bbolt closes what it opened.
		OpenFile: func(string, int, os.FileMode) (*os.File, error) { return tmpfile.Dup(file) },
	})
	if err != nil {
		return err
	}
	w := &replayer{Moment: m, db: db, floor: floor, last: m.Base}
	return errors.Join(w.run(ctx, changes), db.Close())
}

// replayer moves a base's database to another revision.
type replayer struct {
	*Moment
	db      *bolt.DB
	floor   int64             // the base's oldest revision
	last    int64             // the last revision in the database
	compact int64             // the source's last compaction; 0 if there was none after the base
	listed  []segment.LeaseID // the last list of the source's leases; nil if there was none
	granted map[int64]bool    // leases recorded after that list

	tx      *bolt.Tx
	pending int    // bytes written in tx
	key     []byte // a buffer; bbolt copies keys
}

func (w *replayer) run(ctx context.Context, changes Changes) error {
	var err error
	if w.Revision != 0 && w.Revision < w.Base {
		err = w.rewind(ctx)
	} else {
		err = w.forward(ctx, changes)
	}
	if err != nil {
		return err
	}
	return w.db.Update(func(tx *bolt.Tx) error {
		if w.compact > w.floor {
			if err := tx.Bucket(schema.Meta.Name()).Put(schema.ScheduledCompactKeyName, revisionKey(w.compact)); err != nil {
				return err
			}
		}
		return w.addStandIns(ctx, tx)
	})
}

// rewind removes every record after the revision. A base has all records since its compaction.
func (w *replayer) rewind(ctx context.Context) error {
	after := revisionKey(w.Revision + 1)
	for more := true; more; {
		if err := ctx.Err(); err != nil {
			return err
		}
		err := w.db.Update(func(tx *bolt.Tx) error {
			bucket, size := tx.Bucket(schema.Key.Name()), 0
			cursor := bucket.Cursor()
			key, value := cursor.Seek(after)
			for ; key != nil && size < batchBytes; key, value = cursor.Seek(after) {
				size += len(key) + len(value)
				w.Rewound++
				if err := cursor.Delete(); err != nil {
					return err
				}
			}
			more = key != nil
			return nil
		})
		if err != nil {
			return err
		}
	}
	w.last = w.Revision
	return nil
}

// forward adds the changes up to the revision.
func (w *replayer) forward(ctx context.Context, changes Changes) error {
	defer w.rollback()
	for {
		record, err := changes()
		if errors.Is(err, io.EOF) {
			break
		}
		if err == nil {
			err = ctx.Err()
		}
		if err != nil {
			return err
		}
		done, err := w.take(record)
		if err != nil {
			return err
		}
		if done {
			break
		}
	}
	if w.Revision != 0 && w.last < w.Revision {
		return fmt.Errorf("%w: the changes end at revision %d", ErrNotCaptured, w.last)
	}
	w.Revision = w.last
	return w.commit()
}

// take handles one record. It returns done if the record is after the wanted revision.
func (w *replayer) take(record segment.Record) (done bool, err error) {
	switch r := record.(type) {
	case segment.Change:
		if w.Revision != 0 && int64(r.Revision) > w.Revision {
			return true, nil
		}
		return false, w.change(r)
	case segment.Lease:
		return false, w.putLease(int64(r.ID), r.TTL)
	case segment.Leases:
		w.keepLeases(r.IDs)
	case segment.Compact:
		if c := int64(r.Revision); c <= w.last {
			w.compact = max(w.compact, c)
		}
	case segment.Progress:
		if int64(r.Revision) > w.last {
			return false, fmt.Errorf("%w: the source had reached revision %d, and the changes only %d", ErrGap, r.Revision, w.last)
		}
	case segment.Hash:
		w.Attestations = append(w.Attestations[max(0, len(w.Attestations)-maxAttestations):], r)
	}
	return false, nil
}

// change adds a revision, or compares it if the base already has it.
func (w *replayer) change(c segment.Change) error {
	revision := int64(c.Revision)
	switch {
	case revision <= w.Base:
		return w.compare(c)
	case revision != w.last+1:
		return fmt.Errorf("%w: after revision %d comes %d", ErrGap, w.last, revision)
	}
	bucket, err := w.bucket(schema.Key)
	if err != nil {
		return err
	}
	for sub, event := range c.Events {
		w.key = segment.AppendBackendKey(w.key[:0], c.Revision, sub, event.Tombstone)
		if err := bucket.Put(w.key, event.Record); err != nil {
			return err
		}
		w.pending += len(w.key) + len(event.Record)
		w.Applied++
	}
	w.last, w.Lower, w.Upper = revision, c.Lower, c.Upper
	return w.commitIfLarge()
}

// compare returns ErrFork if a change differs from the base. Revisions that the base has compacted
// can't be compared.
func (w *replayer) compare(c segment.Change) error {
	if int64(c.Revision) <= w.floor {
		return nil
	}
	bucket, err := w.bucket(schema.Key)
	if err != nil {
		return err
	}
	for sub, event := range c.Events {
		have := bucket.Get(segment.AppendBackendKey(nil, c.Revision, sub, event.Tombstone))
		if have == nil || string(have) != string(event.Record) {
			return fmt.Errorf("%w: they differ at revision %d", ErrFork, c.Revision)
		}
	}
	if bucket.Get(segment.AppendBackendKey(nil, c.Revision, len(c.Events), false)) != nil {
		return fmt.Errorf("%w: they differ at revision %d", ErrFork, c.Revision)
	}
	return nil
}

// bucket returns a bucket of the current transaction, and starts one if necessary.
func (w *replayer) bucket(of backend.Bucket) (*bolt.Bucket, error) {
	if w.tx == nil {
		tx, err := w.db.Begin(true)
		if err != nil {
			return nil, err
		}
		w.tx = tx
	}
	bucket, err := w.tx.CreateBucketIfNotExists(of.Name())
	if err != nil {
		return nil, err
	}
	bucket.FillPercent = 1 // keys are added in ascending order
	return bucket, nil
}

func (w *replayer) commitIfLarge() error {
	if w.pending < batchBytes {
		return nil
	}
	return w.commit()
}

func (w *replayer) commit() error {
	if w.tx == nil {
		return nil
	}
	tx := w.tx
	w.tx, w.pending = nil, 0
	return tx.Commit()
}

func (w *replayer) rollback() {
	if w.tx != nil {
		_ = w.tx.Rollback() // the caller already returns an error
		w.tx = nil
	}
}

// revisionKey returns the key under which etcd stores the first change of a revision.
func revisionKey(revision int64) []byte {
	return segment.AppendBackendKey(nil, segment.Revision(revision), 0, false)
}
