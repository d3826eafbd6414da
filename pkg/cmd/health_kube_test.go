package cmd

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
)

func TestPeriod(t *testing.T) {
	friday := time.Date(2026, 11, 27, 17, 0, 0, 0, time.UTC)
	for schedule, want := range map[string]time.Duration{
		"*/30 * * * *":       30 * time.Minute,
		"0 2 * * *":          24 * time.Hour,
		"@daily":             24 * time.Hour,
		"0 2 * * 1-5":        72 * time.Hour, // over the weekend
		"0 2 * * 0":          7 * 24 * time.Hour,
		"TZ=UTC 15 3 * * *":  24 * time.Hour,
		"0 0 31 2 *":         0, // never
		"every now and then": 0,
		"":                   0,
	} {
		if got := period(schedule, friday); got != want {
			t.Errorf("%q: %s, want %s", schedule, got, want)
		}
	}
}

// An API server that has just started may not have counted everything; if it has been running for a
// long time, its counting has failed.
func TestCountsAfterTheStart(t *testing.T) {
	now := time.Now()
	for _, test := range []struct {
		name  string
		since time.Duration
		crds  int
		want  string // why the counts are unknown; empty if they are known
	}{
		{"all counted", 40 * time.Second, 3, ""},
		{"not yet", 40 * time.Second, -1, "has just started"},
		{"it can't", 4 * time.Minute, -1, ""},
	} {
		page := fmt.Sprintf("process_start_time_seconds %d\napiserver_resource_objects{group=\"\",resource=\"pods\"} 7\n"+
			"apiserver_resource_objects{group=\"apiextensions.k8s.io\",resource=\"customresourcedefinitions\"} %d\n", now.Add(-test.since).Unix(), test.crds)
		metrics, err := etcd.ReadMetrics(strings.NewReader(page), now)
		if err != nil {
			t.Fatal(err)
		}
		counts := countsOf(health.Known(metrics))
		if counts.Known() != (test.want == "") || !strings.Contains(counts.Reason, test.want) {
			t.Errorf("%s: %+v", test.name, counts)
		}
		if got := counts.Value["customresourcedefinitions.apiextensions.k8s.io"]; counts.Known() && got != int64(test.crds) {
			t.Errorf("%s: %d", test.name, got)
		}
	}
}
