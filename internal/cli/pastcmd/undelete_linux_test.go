package pastcmd

import (
	"bufio"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/internal/cli/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

func TestUndeleteWrapsItsNotes(t *testing.T) {
	inner, outer := clitest.OpenTerminal(t)
	s, _, _ := clitest.NewSession(map[string]string{"COLUMNS": "60"})
	s.ErrOut = inner
	u := &undeleter{undeleteOptions: &undeleteOptions{objectOptions: newObjectOptions(s), yes: true}, cluster: &connect.Cluster{}}
	if err := u.ask(t.Context(), &undelete.Plan{Objects: make([]undelete.Object, 1), DeletedAt: new(time.Now())}); err != nil {
		t.Fatal(err)
	}
	s.Noticef("end")
	notes := 0
	for lines := bufio.NewScanner(outer); lines.Scan() && lines.Text() != "end"; {
		notes += strings.Count(lines.Text(), "note:")
		if len(lines.Text()) > 60 {
			t.Errorf("too long: %s", lines.Text())
		}
	}
	if notes != 2 {
		t.Errorf("%d notes, want 2", notes)
	}
}
