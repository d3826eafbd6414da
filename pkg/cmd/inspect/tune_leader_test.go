package inspect

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

func TestTuneNamesLeaderChanges(t *testing.T) {
	now := time.Unix(1600, 0)
	for _, test := range []struct{ leaders, network, want, never string }{
		{"7", "rtt=1ms,fsync=1ms", "doesn't explain it", "the settings fit"},
		{"7", "rtt=1ms,fsync=1ms", "tune --apply --set election-timeout=2000", "keep:"},
		{"7", "rtt=300ms,fsync=1ms", "m1 saw 6 leader changes", "doesn't explain it"},
		{"2", "rtt=1ms,fsync=1ms", "keep heartbeat-interval=100", "leader change"},
	} {
		metrics, err := etcd.ReadMetrics(strings.NewReader("etcd_server_leader_changes_seen_total "+test.leaders+"\nprocess_start_time_seconds 1000\n"), now)
		if err != nil {
			t.Fatal(err)
		}
		member := health.Member{View: etcd.MemberView{Name: "m1", Member: &etcd.Member{Name: "m1"}, Status: &etcd.Status{}}, Now: health.Known(metrics)}
		r := reportOf(t, test.network)
		r.canApply = true
		r.addUnsteady(unsteadiness(&health.Facts{At: now, Members: []health.Member{member}}))
		var out bytes.Buffer
		s := render.NewScreen(&out, render.Terminal{})
		viewTune(s, r, true, command.Flags{})
		if err := s.Flush(); err != nil || !strings.Contains(out.String(), test.want) || strings.Contains(out.String(), test.never) {
			t.Errorf("%+v: %v\n%s", test, err, &out)
		}
	}
}
