package collect

import (
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
)

func TestFilesOf(t *testing.T) {
	old := noon.Add(-time.Hour)
	for _, own := range []string{"etcd-main-1.db", "snapshot.db"} {
		all := []source.SnapshotFile{{Name: own, Time: old, Bytes: 1}, {Name: "etcd-events-1.db", Time: noon, Bytes: 1}, {Name: own + ".age", Time: noon}}
		if files, pace := FilesOf(all, ""); len(files) != 1 || !pace.Newest.Equal(old) {
			t.Errorf("%s: %+v, %+v", own, files, pace)
		}
	}
}

func TestAgentLevel(t *testing.T) {
	writer := func(age time.Duration) agent.Agent {
		return agent.Agent{Report: &agent.Report{Writes: true, Flush: 10 * time.Second, Stored: &agent.Stored{Age: age}}}
	}
	for _, test := range []struct {
		agent agent.Agent
		want  health.Level
	}{
		{writer(time.Second), health.OK},
		{writer(time.Minute), health.Warning},
		{writer(32 * time.Minute), health.Critical},
		{agent.Agent{Silent: "it gave no answer in time"}, health.Warning},
		{agent.Agent{Report: &agent.Report{Ready: true, Writer: "node1"}}, health.Unmeasured},
	} {
		if b := agent.Judge([]agent.Agent{test.agent})[0]; agentLevel(b) != test.want {
			t.Errorf("%+v is %s, want %s", b, agentLevel(b), test.want)
		}
	}
}
