package cmd

import (
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/internal/cli"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cli/clitest"
)

// TestNothingAnswers: if nothing could be checked, the output says why, and doesn't claim that
// nothing was found.
func TestNothingAnswers(t *testing.T) {
	for _, test := range []struct {
		args []string
		code int
	}{
		{[]string{"health"}, cli.ExitFindings},
		{[]string{"health", "-o", "short"}, cli.ExitFindings},
		{[]string{"tune"}, cli.ExitError},
	} {
		s, out, errOut := clitest.NewSession(nil)
		args := append(test.args, "--endpoints", "http://127.0.0.1:1", "--sample", "0")
		code := s.Execute(t.Context(), newRootCommand(s), args)
		if code != test.code || strings.Contains(out.String(), "no findings") || !strings.Contains(out.String(), "connection refused by 127.0.0.1:1") {
			t.Errorf("%q: code %d, %s\n%s", args, code, errOut, out)
		}
	}
}
