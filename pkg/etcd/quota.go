package etcd

// This part of the package chooses the quota that a database needs, so that all commands propose the same one.

const mib, gib = 1 << 20, 1 << 30

// LargestQuota is the largest quota that etcd doesn't warn about (server/v3 storage.MaxQuotaBytes).
const LargestQuota = 8 * gib

// QuotaFor returns a quota that leaves a database of size bytes room to work: a power of two, with half as much again to spare.
// It is above [LargestQuota] only if that would be more than 80% full, and then has whole GiB.
func QuotaFor(size int64) int64 {
	if least := size + size/4; least > LargestQuota {
		return (least + gib - 1) / gib * gib
	}
	quota := int64(mib)
	for quota < min(size+size/2, LargestQuota) {
		quota *= 2
	}
	return quota
}

// RaisedQuota is [QuotaFor] for a database that has outgrown its current quota. The result is always larger than that.
func RaisedQuota(size, current int64) int64 {
	if enough := QuotaFor(size); enough > current {
		return enough
	}
	return QuotaFor(current)
}
