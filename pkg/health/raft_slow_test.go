package health

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/test/slowctl"
)

// A member that is down explains its own lag and lost connections. One that only can't be asked does not.
func TestASlowEtcdctlExcusesNoPeer(t *testing.T) {
	f := healthy(3)
	kill(f, 1)
	f.Members[1].View.Err = slowctl.Err(t)
	follows(f, 1, 8990, "StateProbe")
	set(f, 0, `etcd_network_active_peers{Local="10",Remote="11"} 0`)
	for _, id := range []string{"H14", "H17"} {
		if got := checkOf(t, id).run(f, DefaultLimits()); got.Level != Warning {
			t.Errorf("%s: level %q, want a warning: %s %q", id, got.Level, got.Summary, got.Evidence)
		}
	}
}

func TestALateMemberIsNotCalledDown(t *testing.T) {
	f := healthy(3)
	kill(f, 1)
	f.Members[1].View.Err = context.DeadlineExceeded
	follows(f, 1, 8990, "StateProbe")
	set(f, 0, `etcd_network_active_peers{Local="10",Remote="11"} 0`)
	for _, id := range []string{"H14", "H17"} {
		got := fmt.Sprint(checkOf(t, id).run(f, DefaultLimits()).Evidence)
		if strings.Contains(got, "is down") || !strings.Contains(got, "did not answer within --timeout") {
			t.Errorf("%s shows %s", id, got)
		}
	}
}
