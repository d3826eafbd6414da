package collect

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
)

// syncs are a member's fsyncs: the given numbers of 1 ms ones and half-second ones.
func syncs(t *testing.T, quick, slow int) health.Fact[*etcd.Metrics] {
	t.Helper()
	const name = "etcd_disk_wal_fsync_duration_seconds"
	page := fmt.Sprintf("# TYPE %[1]s histogram\n%[1]s_bucket{le=\"0.001\"} %[2]d\n%[1]s_bucket{le=\"0.256\"} %[2]d\n%[1]s_bucket{le=\"0.512\"} %[3]d\n%[1]s_bucket{le=\"+Inf\"} %[3]d\n%[1]s_sum 1\n%[1]s_count %[3]d\n",
		name, quick, quick+slow)
	metrics, err := etcd.ReadMetrics(strings.NewReader(page), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return health.Known(metrics)
}

// TestDiskTime: only the sample counts, also if it has few observations because each was slow.
func TestDiskTime(t *testing.T) {
	for _, test := range []struct {
		name                     string
		quickBefore, quick, slow int
		least, most              time.Duration // 0: not known
	}{
		{"enough in the sample", 100000, 0, 150, 256 * time.Millisecond, 512 * time.Millisecond},
		{"enough, and quick", 100000, 150, 0, time.Millisecond, time.Millisecond},
		{"few, since each is slow", 100000, 0, 30, 256 * time.Millisecond, 512 * time.Millisecond},
		{"few, and one of them slow", 100000, 29, 1, time.Millisecond, time.Millisecond},
		{"very few, since each is slow", 100000, 0, 9, 256 * time.Millisecond, 512 * time.Millisecond},
		{"too few", 100000, 2, 0, 0, 0},
	} {
		const incident = 5000 // slow writes long ago
		m := health.Member{Before: syncs(t, test.quickBefore, incident), Now: syncs(t, test.quickBefore+test.quick, incident+test.slow)}
		got := diskTime(m, "etcd_disk_wal_fsync_duration_seconds")
		switch {
		case test.most == 0 && got.Value != nil, test.most > 0 && (got.Value == nil || *got.Value < test.least || *got.Value > test.most):
			t.Errorf("%s: %v %s, want %s to %s", test.name, got.Value, got.Missing, test.least, test.most)
		}
	}
}

// TestCompactionOf: each API server's compaction counts for all.
func TestCompactionOf(t *testing.T) {
	server := func(interval string) discover.APIServer {
		return discover.APIServer{Flags: map[string]string{"etcd-compaction-interval": interval}}
	}
	for _, c := range []struct {
		servers []discover.APIServer
		want    time.Duration // less than 0: not known
	}{
		{[]discover.APIServer{{}}, 5 * time.Minute},
		{[]discover.APIServer{server("0"), {}}, 5 * time.Minute},
		{[]discover.APIServer{server("0"), server("0s")}, 0},
		{[]discover.APIServer{server("10m"), server("2m")}, 2 * time.Minute},
		{[]discover.APIServer{server("0"), server("soon")}, -1},
		{nil, -1},
	} {
		got := compactionOf(c.servers)
		if (got.Value == nil) != (c.want < 0) || got.Value != nil && *got.Value != c.want {
			t.Errorf("%+v: %+v, want %s", c.servers, got, c.want)
		}
	}
}
