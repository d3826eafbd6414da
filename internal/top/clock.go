package top

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// clock finds out how long a window was. etcd stores no times, but Kubernetes renews its Leases every few seconds. The
// clock has the renewals by key, because two Leases may show the time of different machines.
type clock map[string]*renewals

type renewals struct {
	count       int
	first, last renewal
}

type renewal struct {
	revision int64
	value    []byte
}

const maxLeases = 100

var systemLeases = []byte("/leases/kube-system/")

func (c clock) see(r snapshot.Record) {
	if r.Tombstone || !bytes.Contains(r.Key, systemLeases) {
		return
	}
	lease := c[string(r.Key)]
	if lease == nil {
		if len(c) == maxLeases {
			return
		}
		lease = &renewals{}
		c[string(r.Key)] = lease
	}
	if lease.count++; lease.count == 1 || r.Revision < lease.first.revision {
		lease.first = renewal{r.Revision, append(lease.first.value[:0], r.Value...)}
	}
	if r.Revision > lease.last.revision {
		lease.last = renewal{r.Revision, append(lease.last.value[:0], r.Value...)}
	}
}

// span returns the first and the last time of the Lease that was renewed most often, or zero times.
func (c clock) span() (began, ended time.Time) {
	most := 1
	for _, key := range slices.Sorted(maps.Keys(c)) {
		first, firstOK := past.RenewedAt(c[key].first.value)
		last, lastOK := past.RenewedAt(c[key].last.value)
		if firstOK && lastOK && last.After(first) && c[key].count > most {
			began, ended, most = first, last, c[key].count
		}
	}
	return began, ended
}
