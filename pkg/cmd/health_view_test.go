package cmd

import (
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
)

// TestShortIsForFindings: other commands have no short form.
func TestShortIsForFindings(t *testing.T) {
	s, _, _ := clitest.NewSession(nil)
	root := newRootCommand(s)
	root.SetArgs([]string{"status", "-o", "short", "--endpoints", "127.0.0.1:1"})
	if err := root.Execute(); err == nil || !strings.Contains(err.Error(), `output format "short"`) {
		t.Errorf("status -o short: %v", err)
	}
}
