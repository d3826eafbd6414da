package restore

import (
	"context"
	"encoding/binary"
	"hash/maphash"
	"maps"
	"slices"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/lease/leasepb"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// StandInTTL is the TTL, in seconds, of a lease for which only the ID is known. Without a lease, its keys would never
// expire.
const StandInTTL = 3600

// leaseKey returns the key of a lease in its bucket (server/storage/schema/lease.go).
func leaseKey(id int64) []byte { return binary.BigEndian.AppendUint64(nil, uint64(id)) }

// putLease adds a lease with the TTL that the source granted. If the TTL is unknown, addStandIns
// adds the lease later if a key needs it.
func (w *replayer) putLease(id, ttl int64) error {
	if ttl <= 0 {
		return nil
	}
	bucket, err := w.bucket(schema.Lease)
	if err != nil {
		return err
	}
	value, err := proto.Marshal(&leasepb.Lease{ID: id, TTL: ttl})
	if err != nil {
		return err
	}
	w.pending += len(value)
	if w.granted != nil {
		w.granted[id] = true
	}
	if err := bucket.Put(leaseKey(id), value); err != nil {
		return err
	}
	return w.commitIfLarge()
}

// keepLeases notes which leases the source had at about this moment. The others are removed at the
// end unless a key uses them: the list may be a little older or newer than the changes around it.
func (w *replayer) keepLeases(ids []segment.LeaseID) {
	if w.listed = ids; ids == nil {
		w.listed = []segment.LeaseID{}
	}
	w.granted = map[int64]bool{}
}

// dropLeases removes the leases that the last list didn't have, that no key uses, and that were not
// granted since.
func (w *replayer) dropLeases(bucket *bolt.Bucket, live []int64) error {
	if w.listed == nil {
		return nil
	}
	var gone [][]byte
	err := bucket.ForEach(func(key, _ []byte) error {
		id := int64(binary.BigEndian.Uint64(key))
		_, there := slices.BinarySearch(w.listed, segment.LeaseID(id))
		_, used := slices.BinarySearch(live, id)
		if !there && !used && !w.granted[id] {
			gone = append(gone, slices.Clone(key))
		}
		return nil
	})
	for _, key := range gone {
		if err == nil {
			err = bucket.Delete(key)
		}
	}
	return err
}

// addStandIns adds the leases that live keys use and that were never recorded.
func (w *replayer) addStandIns(ctx context.Context, tx *bolt.Tx) error {
	leases, err := liveLeases(ctx, tx.Bucket(schema.Key.Name()))
	if err != nil {
		return err
	}
	bucket, err := tx.CreateBucketIfNotExists(schema.Lease.Name())
	if err != nil {
		return err
	}
	for _, id := range leases {
		if bucket.Get(leaseKey(id)) != nil {
			continue
		}
		value, err := proto.Marshal(&leasepb.Lease{ID: id, TTL: StandInTTL})
		if err == nil {
			err = bucket.Put(leaseKey(id), value)
		}
		if err != nil {
			return err
		}
		w.StandIns = append(w.StandIns, segment.LeaseID(id))
	}
	return w.dropLeases(bucket, leases)
}

// liveLeases returns the leases of all live keys, ascending.
func liveLeases(ctx context.Context, records *bolt.Bucket) ([]int64, error) {
	seed, leased := maphash.MakeSeed(), map[uint64]int64{}
	err := records.ForEach(func(name, value []byte) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		r, err := snapshot.ParseRecord(name, value)
		if err != nil {
			return err
		}
		id := maphash.Bytes(seed, r.Key)
		delete(leased, id)
		if !r.Tombstone && r.Lease != 0 {
			leased[id] = r.Lease
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return slices.Compact(slices.Sorted(maps.Values(leased))), nil
}
