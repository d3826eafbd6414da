// Package quota chooses the quota that a database needs, so that all commands propose the same one.
package quota

const mib, gib = 1 << 20, 1 << 30

// Largest is the largest quota that etcd doesn't warn about (server/v3 storage.MaxQuotaBytes).
const Largest = 8 * gib

// For returns a quota that leaves a database of size bytes room to work: a power of two, with half as much again to spare.
// It is above [Largest] only if that would be more than 80% full, and then has whole GiB.
func For(size int64) int64 {
	if least := size + size/4; least > Largest {
		return (least + gib - 1) / gib * gib
	}
	quota := int64(mib)
	for quota < min(size+size/2, Largest) {
		quota *= 2
	}
	return quota
}

// Raised is [For] for a database that has outgrown its current quota. The result is always larger than that.
func Raised(size, current int64) int64 {
	if enough := For(size); enough > current {
		return enough
	}
	return For(current)
}
