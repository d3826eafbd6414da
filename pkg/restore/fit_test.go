package restore

import "testing"

func TestQuota(t *testing.T) {
	for _, c := range []struct {
		quota        Quota
		size         int64
		holds, tight bool
		text         string
	}{
		{Quota{}, 1 << 30, true, false, "1 GiB; the quota is not known: that would be 50% of 2 GiB, etcd's default"},
		{Quota{From: "node0"}, 1900 << 20, true, true, "1.9 GiB, 93% of the quota of 2 GiB (node0)"},
		{Quota{32 << 20, "node0"}, 64 << 20, false, true, "64 MiB, 200% of the quota of 32 MiB (node0)"},
		{Quota{-1, "node0"}, 9 << 30, true, false, "9 GiB; there is no quota (node0)"},
	} {
		if q := c.quota; q.Holds(c.size) != c.holds || q.Tight(c.size) != c.tight || q.Describe(c.size) != c.text {
			t.Errorf("%+v: holds %t, tight %t, %q", c, q.Holds(c.size), q.Tight(c.size), q.Describe(c.size))
		}
	}
}

func TestNeeded(t *testing.T) {
	for size, want := range map[int64]int64{1 << 20: 2 << 30, 2100 << 20: 4 << 30, 5 << 30: 8 << 30, 7 << 30: 9 << 30, 8 << 30: 10 << 30} {
		if got := QuotaNeeded(size); got != want {
			t.Errorf("Needed(%d) is %d, want %d", size, got, want)
		}
	}
}
