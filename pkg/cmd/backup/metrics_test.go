package backup

import (
	"io"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// An alert on a high lag also fires if the newest time is in the future.
func TestLagOfATimeAhead(t *testing.T) {
	m, lag := &Metrics{}, 0.0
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

func TestLagWhileUploadsFail(t *testing.T) {
	m := &Metrics{revision: 100}
	m.see(backup.Notice{Time: time.Now(), Timeline: &backup.TimelineNotice{Until: time.Now().Add(-time.Hour)}})
	m.see(backup.Notice{Err: io.ErrClosedPipe, Waiting: 3, Captured: 140})
	least := map[string]float64{"lag_seconds": 3600, "lag_revisions": 40, "segments_waiting": 3}
	for _, d := range metricDescriptions {
		if got, shown := d.value(m); least[d.name] > 0 && (!shown || got < least[d.name]) {
			t.Errorf("%s is %g (shown: %t), want at least %g", d.name, got, shown, least[d.name])
		}
	}
}
