package restore

import (
	"encoding/binary"
	"hash/maphash"
	"maps"
	"slices"

	"go.etcd.io/etcd/server/v3/lease/leasepb"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// StandInTTL is the TTL, in seconds, of a lease for which only the ID is known. Without a lease, its keys would never
// expire.
const StandInTTL = 3600

// leaseKey returns the key of a lease in its bucket (server/storage/schema/lease.go).
func leaseKey(id int64) []byte { return binary.BigEndian.AppendUint64(nil, uint64(id)) }

// leases follows the source's leases through the records of a base and the changes after it.
type leases struct {
	bucket  map[string][]byte
	seed    maphash.Seed
	used    map[uint64]int64  // by the hash of a live key
	listed  []segment.LeaseID // the last list of the source's leases
	granted map[int64]bool    // leases recorded after that list; nil if there was none
}

func newLeases(bucket map[string][]byte) *leases {
	return &leases{bucket: bucket, seed: maphash.MakeSeed(), used: map[uint64]int64{}}
}

// see takes all records, in order.
func (l *leases) see(r snapshot.Record) {
	key := maphash.Bytes(l.seed, r.Key)
	if r.Tombstone || r.Lease == 0 {
		delete(l.used, key)
	} else {
		l.used[key] = r.Lease
	}
}

// put adds a lease with the TTL that the source granted. If the TTL is unknown, finish adds the lease if a key needs it.
func (l *leases) put(id, ttl int64) (err error) {
	if ttl <= 0 {
		return nil
	}
	if l.granted != nil {
		l.granted[id] = true
	}
	l.bucket[string(leaseKey(id))], err = proto.Marshal(&leasepb.Lease{ID: id, TTL: ttl})
	return err
}

// keep notes which leases the source had at about this moment. The others are removed at the
// end unless a key uses them: the list may be a little older or newer than the changes around it.
func (l *leases) keep(ids []segment.LeaseID) { l.listed, l.granted = ids, map[int64]bool{} }

// finish adds the leases that live keys use and that were never recorded, and returns them. It removes those that the last
// list didn't have, that no key uses, and that were not granted since.
func (l *leases) finish() (standIns []segment.LeaseID, err error) {
	live := slices.Compact(slices.Sorted(maps.Values(l.used)))
	for _, id := range live {
		if _, there := l.bucket[string(leaseKey(id))]; there {
			continue
		}
		if err := l.put(id, StandInTTL); err != nil {
			return nil, err
		}
		standIns = append(standIns, segment.LeaseID(id))
	}
	maps.DeleteFunc(l.bucket, func(key string, _ []byte) bool {
		if l.granted == nil || len(key) != 8 {
			return false
		}
		id := int64(binary.BigEndian.Uint64([]byte(key)))
		_, there := slices.BinarySearch(l.listed, segment.LeaseID(id))
		_, used := slices.BinarySearch(live, id)
		return !there && !used && !l.granted[id]
	})
	return standIns, nil
}
