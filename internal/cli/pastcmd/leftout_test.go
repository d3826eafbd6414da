package pastcmd

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/internal/cli"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cli/clitest"
)

// onCheck is a standard error that calls do when the check begins.
type onCheck struct {
	io.Writer
	do func()
}

func (w onCheck) Write(text []byte) (int, error) {
	if strings.Contains(string(text), "the objects are written; checking") {
		w.do()
	}
	return w.Writer.Write(text)
}

func TestResultOfTheCheck(t *testing.T) {
	s := newStage(t)
	var paths, named []string
	for i := range fewNames + 1 {
		paths, named = append(paths, fmt.Sprint("clusterroles/r", i)), append(named, fmt.Sprintf("clusterroles r%d is missing: it was deleted again", i))
		s.put(paths[i])
	}
	s.remove(paths...)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	for _, test := range []struct {
		during func()
		code   int
		says   []string
	}{
		{func() { s.remove(paths...) }, 1, append(named, "incomplete: ", "a snapshot keeps it")},
		{interrupt, cli.ExitInterrupted, []string{"not checked: brought back: 6 objects"}},
	} {
		session, stdout, stderr := clitest.NewSession(s.environment)
		session.ErrOut = onCheck{stderr, test.during}
		code := session.Execute(ctx, cli.NewRoot(session, NewUndeleteCommand(session)), append([]string{"undelete", "--since", "1", "--yes"}, s.reach...))
		for _, want := range test.says {
			if all := stdout.String() + stderr.String(); code != test.code || !strings.Contains(all, want) {
				t.Fatalf("exit code %d, want %d and %q:\n%s", code, test.code, want, all)
			}
		}
	}
}
