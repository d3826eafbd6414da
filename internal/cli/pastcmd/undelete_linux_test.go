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

// A wait changes volumes, and may remove objects.
func TestNoAfterAWait(t *testing.T) {
	for want, waited := range map[string]*undelete.Waited{"cancelled; nothing was changed": nil, "cancelled; nothing was brought back": {}} {
		inner, outer := clitest.OpenTerminal(t)
		s, _, _ := clitest.NewSession(nil)
		s.In, s.ErrOut = inner, inner
		if _, err := outer.WriteString("n\n"); err != nil {
			t.Fatal(err)
		}
		u := &undeleter{undeleteOptions: &undeleteOptions{objectOptions: newObjectOptions(s)}, cluster: &connect.Cluster{}, waited: waited}
		if err := u.ask(t.Context(), &undelete.Plan{Objects: make([]undelete.Object, 1)}); err == nil || err.Error() != want {
			t.Errorf("%v, want %s", err, want)
		}
	}
}
