package cmd

import (
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// An alert on a high lag also fires if the newest time is in the future.
func TestLagOfATimeAhead(t *testing.T) {
	m, lag := &metrics{}, 0.0
	m.see(backup.Notice{Idle: &segment.Progress{Revision: 1, Time: time.Now().Add(2 * time.Hour)}})
	for _, d := range metricDescriptions {
		if d.name == "lag_seconds" {
			lag, _ = d.value(m)
		}
	}
	if lag < time.Hour.Seconds() {
		t.Errorf("the lag is %g seconds, want about two hours", lag)
	}
}
