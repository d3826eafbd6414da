package inspect

import (
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
)

func TestAfterSSHHealthRunsBySSH(t *testing.T) {
	c := health.RecordedCluster{Way: throughSSH, ClusterFlags: []string{"--on-node", "--etcd", "events"}}
	c.Facts.Observation = &health.Observation{Visits: []health.Visit{{Login: "me@a"}, {Login: "me@b"}}}
	for name, want := range map[string]string{
		"health": "kubectl etcd health --ssh me@a,me@b --etcd events",
		"defrag": "kubectl etcd defrag --on-node --etcd events", // it has no --ssh
	} {
		if got := command.New(command.Cluster, name).With(hintFlags(&cli.Session{}, c)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
