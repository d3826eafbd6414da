package etcd

import "testing"

func TestQuotaLeavesRoom(t *testing.T) {
	for size := int64(1000); size < 100*gib; size += size / 50 {
		got := QuotaFor(size)
		if float64(size) > 0.8*float64(got) || got > LargestQuota && float64(size) < 0.8*LargestQuota || got > max(3*size, mib) {
			t.Errorf("%d bytes get a quota of %d", size, got)
		}
		if raised := RaisedQuota(size, got); raised <= got {
			t.Errorf("%d bytes: a quota of %d is raised to %d", size, got, raised)
		}
	}
}
