package collect

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/test/steady"
)

func metricsFrom(t *testing.T, text string) *etcd.Metrics {
	t.Helper()
	metrics, err := etcd.ReadMetrics(strings.NewReader(text), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return metrics
}

func TestBusyWith(t *testing.T) {
	calls := func(started, handled int) string {
		return fmt.Sprintf(`grpc_server_started_total{grpc_method="Snapshot",grpc_service="etcdserverpb.Maintenance",grpc_type="server_stream"} %d
grpc_server_handled_total{grpc_code="OK",grpc_method="Snapshot",grpc_service="etcdserverpb.Maintenance",grpc_type="server_stream"} %d
grpc_server_started_total{grpc_method="Watch",grpc_service="etcdserverpb.Watch",grpc_type="bidi_stream"} 9
`, started, handled)
	}
	for text, want := range map[string]string{
		calls(3, 3):                   "",
		calls(4, 3):                   "is sending a snapshot",
		"etcd_disk_defrag_inflight 0": "",
		"etcd_disk_defrag_inflight 1": "is being defragmented already",
		`etcd_network_snapshot_send_inflights_total{To="1"} 1`: "sends its database",
		"etcd_server_snapshot_apply_in_progress_total 1":       "is receiving the database",
	} {
		got := strings.Join(busyWith(metricsFrom(t, text+"\n")), ",")
		if (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: %q", text, got)
		}
	}
}

// A real member's metrics show that it is streaming a snapshot, for as long as it does, and how
// long it took to be defragmented.
func TestMetricsOfARealMember(t *testing.T) {
	c := etcdtest.Start(t, 3, etcdtest.Options{Plain: true, Configure: steady.Leader})
	c.Fill(640, 32<<10) // more than a connection can buffer
	i := c.Follower()
	d := Defrag{
		Cluster: &connect.Cluster{Members: []*connect.Member{{Source: c.Sources()[i]}}}, Timeout: time.Minute, Now: time.Now,
		Archive: func(context.Context) health.Fact[health.Archive] { return health.Unknown[health.Archive]("none") },
	}
	id := c.Members[i].ID()
	if busy := d.Busy(t.Context(), id, true); len(busy) > 0 {
		t.Errorf("at rest: %q", busy)
	}
	stream, err := c.Open(i).Snapshot(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := stream.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	if busy := d.Busy(t.Context(), id, true); len(busy) != 1 || busy[0] != "is sending a snapshot" {
		t.Errorf("while it streams: %q", busy)
	}
	if err := stream.Close(); err != nil {
		t.Fatal(err)
	}
	for end := time.Now().Add(time.Minute); len(d.Busy(t.Context(), id, true)) > 0; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("it streams for ever")
		}
	}
	if err := c.Open(i).Defragment(t.Context()); err != nil {
		t.Fatal(err)
	}
	if busy := d.Busy(t.Context(), id+1, true); len(busy) != 1 || busy[0] != "no longer reports whether it is sending a snapshot: it does not answer" {
		t.Errorf("of one that can't be asked: %q", busy)
	}
	if busy := d.Busy(t.Context(), id+1, false); len(busy) > 0 {
		t.Errorf("of one that could not be asked before either: %q", busy)
	}
	facts, err := d.Collect(t.Context())
	if around := facts.Around[id]; err != nil || around.Speed <= 0 || !strings.HasPrefix(around.SpeedFrom, "measured: its ") {
		t.Errorf("got %+v", around)
	}
}

func TestEarlierSpeed(t *testing.T) {
	m := metricsFrom(t, `# TYPE etcd_disk_backend_defrag_duration_seconds histogram
etcd_disk_backend_defrag_duration_seconds_bucket{le="+Inf"} 2
etcd_disk_backend_defrag_duration_seconds_sum 4
etcd_disk_backend_defrag_duration_seconds_count 2
`)
	if speed, from := earlierSpeed(m, 100<<20); speed != 50<<20 || from != "measured: its 2 before took 2.0s each" {
		t.Errorf("got %g, %s", speed, from)
	}
	if speed, from := earlierSpeed(metricsFrom(t, "x 1\n"), 100<<20); speed != 0 || from != "" {
		t.Errorf("got %g, %s", speed, from)
	}
}
