package restore

import (
	"cmp"
	"fmt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// This part of the package compares the size of a restored database with etcd's quota.

// Quota is etcd's --quota-backend-bytes. The zero value assumes etcd's default.
type Quota struct {
	Bytes int64  // 0 is etcd's default, and a negative value is no limit
	From  string // what has told us, such as "the manifest of node0"; empty if it is only assumed
}

// Limit returns the quota in bytes; it is negative if there is none.
func (q Quota) Limit() int64 { return cmp.Or(q.Bytes, etcd.DefaultQuota) }

// Min returns the stricter of q and a member's quota, which is 0 if it is not known and negative if there is none.
func (q Quota) Min(bytes int64, from string) Quota {
	if bytes != 0 && (q.From == "" || bytes > 0 && (q.Limit() < 0 || bytes < q.Limit())) {
		return Quota{bytes, from}
	}
	return q
}

// Holds reports whether etcd takes writes with a database of this size.
func (q Quota) Holds(size int64) bool { return q.Limit() < 0 || size < q.Limit() }

// Tight reports whether a database of this size is full, or soon will be.
func (q Quota) Tight(size int64) bool {
	return q.Limit() > 0 && float64(size) > etcd.NearlyFull*float64(q.Limit())
}

// Describe returns the size and its share of the quota, and how we know that quota.
func (q Quota) Describe(size int64) string {
	share := 100 * float64(size) / float64(q.Limit())
	switch {
	case q.From == "":
		return fmt.Sprintf("%s; the quota is not known: that would be %.0f%% of %s, etcd's default", etcd.Size(size), share, etcd.Size(q.Limit()))
	case q.Limit() < 0:
		return fmt.Sprintf("%s; there is no quota (%s)", etcd.Size(size), q.From)
	}
	return fmt.Sprintf("%s, %.0f%% of the quota of %s (%s)", etcd.Size(size), share, etcd.Size(q.Limit()), q.From)
}

// QuotaNeeded returns a quota that leaves room to work, and at least etcd's default.
func QuotaNeeded(size int64) int64 { return max(etcd.DefaultQuota, etcd.QuotaFor(size)) }
