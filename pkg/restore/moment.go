package restore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

var (
	// ErrGap means that revisions between the captured ones are missing.
	ErrGap = hint.New("revisions are missing", hint.DamagedArchive)
	// ErrNotCaptured means that neither the base nor the changes contain the revision.
	ErrNotCaptured = hint.New("that state is not in the backup",
		hint.Plain.Say("choose a time from this list: %s; or restore another snapshot file: %s", hint.SeeBackups, hint.SeeSnapshots))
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

// checkFloor returns an error if a revision is older than a base's last compaction.
func checkFloor(compacted, revision int64) error {
	if floor := max(compacted, 1); revision != 0 && revision < floor {
		return fmt.Errorf("%w: revision %d is before %d, the first in the full backup", ErrNotCaptured, revision, floor)
	}
	return nil
}

// replayIn is replay for a real file.
func replayIn(ctx context.Context, file *os.File, revision int64, changes Changes) (*Moment, error) {
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	return replay(ctx, file, info.Size(), revision, LeaveRoom(orNone(changes), filepath.Dir(file.Name())))
}

// replay changes the base's database in file to the state at a revision. Changes come in the order of the database's own
// keys, so their pages are appended, and no record of the base moves.
func replay(ctx context.Context, file snapshot.PageFile, size, revision int64, changes Changes) (*Moment, error) {
	base, err := snapshot.OpenDatabase(ctx, file, size)
	if err != nil {
		return nil, err
	}
	if err := checkFloor(base.CompactRevision, revision); err != nil {
		return nil, err
	}
	w := &replayer{
		Moment: &Moment{Revision: revision, Base: base.Revision}, base: base,
		floor: max(base.CompactRevision, 1), last: min(cmp.Or(revision, base.Revision), base.Revision),
	}
	if err := w.run(ctx, file, changes); err != nil {
		return nil, fmt.Errorf("write revision %d: %w", revision, err)
	}
	return w.Moment, nil
}

// replayer moves a base's database to another revision.
type replayer struct {
	*Moment
	base    *snapshot.Database
	floor   int64 // the base's oldest revision
	last    int64 // the last revision in the database
	compact int64 // the source's last compaction; 0 if there was none after the base
	leases  *leases
	records *snapshot.PageTree
	key     []byte // a buffer
}

func (w *replayer) run(ctx context.Context, file snapshot.PageFile, changes Changes) error {
	stored, err := w.base.Entries(ctx, schema.Lease.String())
	if err != nil {
		return err
	}
	w.leases = newLeases(stored)
	out, err := w.base.Continue(ctx, file, w.last, func(r snapshot.Record) {
		if r.Revision > w.last { // a base has all records since its compaction, so it can do without them
			w.Rewound++
		} else {
			w.leases.see(r)
		}
	})
	if err != nil {
		return err
	}
	defer out.Abort()
	w.records = out.Bucket(schema.Key.String())
	if w.last == w.Base {
		if err := w.forward(ctx, changes); err != nil {
			return err
		}
	}
	return w.commit(ctx, out)
}

// commit writes the leases and the source's compaction, and completes the database.
func (w *replayer) commit(ctx context.Context, out *snapshot.PageWriter) error {
	meta, err := w.base.Entries(ctx, schema.Meta.String())
	if err != nil {
		return err
	}
	if w.compact > w.floor {
		meta[string(schema.ScheduledCompactKeyName)] = revisionKey(w.compact)
	}
	w.StandIns, err = w.leases.finish()
	if err != nil {
		return err
	}
	if err := cmp.Or(out.Bucket(schema.Lease.String()).PutAll(w.leases.bucket), out.Bucket(schema.Meta.String()).PutAll(meta)); err != nil {
		return err
	}
	return out.Commit()
}

// forward adds the changes up to the revision.
func (w *replayer) forward(ctx context.Context, changes Changes) error {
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
		done, err := w.take(ctx, record)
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
	return nil
}

// take handles one record. It returns done if the record is after the wanted revision.
func (w *replayer) take(ctx context.Context, record segment.Record) (done bool, err error) {
	switch r := record.(type) {
	case segment.Change:
		if w.Revision != 0 && int64(r.Revision) > w.Revision {
			return true, nil
		}
		return false, w.change(ctx, r)
	case segment.Lease:
		return false, w.leases.put(int64(r.ID), r.TTL)
	case segment.Leases:
		w.leases.keep(r.IDs)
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
func (w *replayer) change(ctx context.Context, c segment.Change) error {
	revision := int64(c.Revision)
	switch {
	case revision <= w.Base:
		return w.compare(ctx, c)
	case revision != w.last+1:
		return fmt.Errorf("%w: after revision %d comes %d", ErrGap, w.last, revision)
	}
	for sub, event := range c.Events {
		w.key = segment.AppendBackendKey(w.key[:0], c.Revision, sub, event.Tombstone)
		r, err := snapshot.ParseRecord(w.key, event.Record)
		if err != nil {
			return err
		}
		if err := w.records.Put(w.key, event.Record); err != nil {
			return err
		}
		w.leases.see(r)
		w.Applied++
	}
	w.last, w.Lower, w.Upper = revision, c.Lower, c.Upper
	return nil
}

// compare returns archive.ErrFork if a change differs from the base. Revisions that the base has compacted
// can't be compared.
func (w *replayer) compare(ctx context.Context, c segment.Change) error {
	if int64(c.Revision) <= w.floor {
		return nil
	}
	same, n := true, 0
	err := w.base.Records(ctx, int64(c.Revision), int64(c.Revision), func(r snapshot.Record, value []byte) error {
		same = same && n < len(c.Events) && r.Sub == int64(n) && r.Tombstone == c.Events[n].Tombstone && bytes.Equal(value, c.Events[n].Record)
		n++
		return nil
	})
	if err == nil && (!same || n != len(c.Events)) {
		err = fmt.Errorf("%w: they differ at revision %d", archive.ErrFork, c.Revision)
	}
	return err
}

// revisionKey returns the key under which etcd stores the first change of a revision.
func revisionKey(revision int64) []byte {
	return segment.AppendBackendKey(nil, segment.Revision(revision), 0, false)
}
