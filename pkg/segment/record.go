package segment

import (
	"errors"
	"fmt"
	"math"
	"time"
)

// Record is an entry of a segment: Change, Lease, Leases, Progress, Compact or Hash. All but Change
// are called notes.
type Record interface {
	// Validate returns an error if etcd can't have produced the record.
	Validate() error
	// append encodes the record, with its kind, relative to the cursor.
	append(b []byte, c *cursor) []byte
}

// Change is everything that one revision did.
type Change struct {
	Revision Revision
	// Skipped is how many revisions just before this one have no change. It is 0 unless the segment is [Envelope.Sparse].
	Skipped Revision
	// Lower and Upper are the earliest and the latest time of the commit, by the writer's clock:
	// the time of the last answer without the revision, and of the one that brought it.
	Lower, Upper time.Time
	// Events has at least one event. They are in the order of their sub revisions. etcd counts
	// those from 0 without gaps, so the index of an event is its sub revision.
	Events []Event
}

// First returns the first revision that the change accounts for.
func (c Change) First() Revision { return c.Revision - c.Skipped }

// Event is what a revision did to one key.
type Event struct {
	// Tombstone means that the key was deleted.
	Tombstone bool
	// Record is a marshaled mvccpb.KeyValue as etcd's backend stores it. A tombstone has only the
	// key. The record of etcdutl's revision bump is empty.
	Record []byte
}

// Lease is the TTL of a lease. Events contain only its ID.
type Lease struct {
	ID  LeaseID
	TTL int64 // in seconds, as granted; 0 if the lease had ended before it could be read
}

// Leases lists all leases that existed at this point, ascending.
type Leases struct{ IDs []LeaseID }

// Progress says that all changes up to Revision had been received at Time.
type Progress struct {
	Revision Revision
	Time     time.Time
}

// Compact says that the source was compacted at Revision.
type Compact struct{ Revision Revision }

// Hash is the answer of one of the source's members to HashKV. A restored database can be compared
// with it.
type Hash struct {
	Member   ID
	Revision Revision
	// CompactRevision is the revision at which the hash starts; -1 if the source was never
	// compacted.
	CompactRevision Revision
	Hash            uint32 // crc32c
}

// IsZero reports whether there is no hash.
func (h Hash) IsZero() bool { return h == Hash{} }

// Validate returns an error if etcd can't have produced the change.
func (c Change) Validate() error {
	if err := c.validate(); err != nil {
		return fmt.Errorf("revision %d: %w", c.Revision, err)
	}
	return nil
}

func (c Change) validate() error {
	if c.Revision < 1 || c.Skipped < 0 || c.First() < 1 {
		return errors.New("not above 0")
	}
	if err := errors.Join(validateTime(c.Lower), validateTime(c.Upper)); err != nil {
		return err
	}
	if c.Lower.After(c.Upper) {
		return fmt.Errorf("committed between %s and %s", stamp(c.Lower), stamp(c.Upper))
	}
	if len(c.Events) == 0 {
		return errors.New("no event")
	}
	for sub, event := range c.Events {
		if len(event.Record) == 0 && !event.Tombstone && len(c.Events) == 1 {
			return nil // the record of etcdutl's bump
		}
		if err := event.validate(c.Revision); err != nil {
			return fmt.Errorf("event %d: %w", sub, err)
		}
	}
	return nil
}

func (e Event) validate(at Revision) error {
	kv, err := parseKeyValue(e.Record)
	if err != nil {
		return err
	}
	if e.Tombstone {
		return kv.validateTombstone()
	}
	return kv.validate(at)
}

// Validate returns an error if etcd can't have granted the lease.
func (l Lease) Validate() error {
	if l.ID == 0 || l.TTL < 0 {
		return fmt.Errorf("lease %s has a TTL of %d seconds", l.ID, l.TTL)
	}
	return nil
}

// Validate returns an error if the IDs do not ascend.
func (l Leases) Validate() error {
	for i, id := range l.IDs {
		if id == 0 || i > 0 && id <= l.IDs[i-1] {
			return fmt.Errorf("leases do not ascend at %s", id)
		}
	}
	return nil
}

// Validate returns an error if the revision or the time is impossible.
func (p Progress) Validate() error {
	if p.Revision < 1 {
		return fmt.Errorf("progress of revision %d", p.Revision)
	}
	return validateTime(p.Time)
}

// Validate returns an error if the revision is impossible.
func (c Compact) Validate() error {
	if c.Revision < 1 {
		return fmt.Errorf("compaction at revision %d", c.Revision)
	}
	return nil
}

// Validate returns an error if the member or a revision is impossible.
func (h Hash) Validate() error {
	if h.Member == 0 || h.Revision < 1 || h.CompactRevision < -1 || h.CompactRevision > h.Revision {
		return fmt.Errorf("hash of member %s at revision %d, compacted at %d", h.Member, h.Revision, h.CompactRevision)
	}
	return nil
}

// validateTime returns an error unless t fits into 63 bits of nanoseconds since 1970 and is not 0.
func validateTime(t time.Time) error {
	if s := t.Unix(); s < 0 || s >= math.MaxInt64/int64(time.Second) || t.UnixNano() == 0 {
		return fmt.Errorf("time %s can't be", stamp(t))
	}
	return nil
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }
