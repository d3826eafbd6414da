package cmd

import (
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// A user who names a cluster expects it to be contacted.
func TestTargetWithoutLive(t *testing.T) {
	for _, args := range [][]string{{"--on-node"}, {"--endpoints", "https://h:2379"}, {"--etcd", "events"}} {
		s, _, errOut := clitest.NewSession(nil)
		args = append([]string{"restore", "--from-file", needs.Missing(t), "--out-dir", t.TempDir()}, args...)
		if code := s.Execute(t.Context(), newRootCommand(s), args); code != cli.ExitUsage {
			t.Errorf("%q: exit code %d: %s", args, code, errOut)
		}
	}
}
