package agent

import (
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent/daemon"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	backupcmd "github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

func TestPromisedAgentMetrics(t *testing.T) {
	id := store.ArchiveID{Name: "test", Etcd: "main"}
	archive, err := store.NewArchive(nil, id, store.Keys{})
	if err != nil {
		t.Fatal(err)
	}
	standby := daemon.New(daemon.Options{Backup: backup.ArchiveOptions{Archive: archive}})
	families, err := agentMetrics(standby, id, &backupcmd.Metrics{}).Gather()
	if err != nil {
		t.Fatal(err)
	}
	clitest.Promised(t, "agent-metrics.txt", clitest.MetricLines(families))
}
