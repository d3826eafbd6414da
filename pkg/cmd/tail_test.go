package cmd

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
)

// For a command that runs until interrupted, an interrupt is not a failure.
func TestEndlessEndsWithoutWords(t *testing.T) {
	t.Parallel()
	_, reach := clitest.StartEtcds(t, etcdtest.Options{})
	for until, line := range map[string]string{
		"until Ctrl-C": "tail",
		" base ":       "backup --follow --keep-all --archive-name test --no-encryption --archive " + t.TempDir(),
	} {
		ctx, cancel := context.WithTimeout(t.Context(), commandLimit)
		s, out, errOut := clitest.NewSession(nil)
		see := func(to *bytes.Buffer) writerFunc {
			return func(p []byte) (int, error) {
				if bytes.Contains(p, []byte(until)) {
					cancel()
				}
				return to.Write(p)
			}
		}
		s.Out, s.ErrOut = see(out), see(errOut)
		code := s.Execute(ctx, newRootCommand(s), append(strings.Fields(line), reach...))
		if code != cli.ExitInterrupted || !strings.Contains(out.String()+errOut.String(), until) || strings.Contains(errOut.String(), "error") {
			t.Errorf("%s: code %d\n%s%s", line, code, out, errOut)
		}
		cancel()
	}
}
