package cmd

import (
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
)

// A database printed to a terminal is useless, and its values could control the terminal.
func TestBackupKeepsOffTheTerminal(t *testing.T) {
	s, _, _ := clitest.NewSession(nil)
	s.Out, _ = clitest.OpenTerminal(t)
	code := s.Execute(t.Context(), newRootCommand(s), []string{"backup", "-f", "-", "--endpoints", "127.0.0.1:1"})
	if code != cli.ExitUsage {
		t.Errorf("exit code %d, want %d", code, cli.ExitUsage)
	}
}
