package collect

import (
	"reflect"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
)

func TestNewestBackup(t *testing.T) {
	now := time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)
	from := func(location string, age time.Duration) health.Fact[health.Archive] {
		return health.Known(health.Archive{Location: location, LastCapture: now.Add(-age)})
	}
	none := health.Unknown[health.Archive]("no --archive was given")
	for _, test := range []struct {
		name          string
		state         agent.State
		archive, want health.Fact[health.Archive]
	}{
		{"no agent", agent.None, none, none},
		{"only the agent", agent.Good, none, from("agent", time.Minute)},
		{"an agent without a standby", agent.Degraded, none, from("agent", time.Minute)},
		{"an older archive", agent.Good, from("archive", time.Hour), from("agent", time.Minute)},
		{"a newer archive", agent.Good, from("archive", time.Second), from("archive", time.Second)},
		{"a failed proof", agent.Damaged, none, health.Unknown[health.Archive]("the agent's backup is damaged: why")},
		{"a failed proof and an archive", agent.Damaged, from("archive", time.Hour), from("archive", time.Hour)},
	} {
		backup := agent.Backup{State: test.state, Archive: "agent", Stored: &agent.Stored{Age: time.Minute}, Reasons: []string{"why"}}
		if got := NewestBackup(test.archive, []agent.Backup{backup}, now); !reflect.DeepEqual(got, test.want) {
			t.Errorf("%s: got %+v, want %+v", test.name, got, test.want)
		}
	}
}
