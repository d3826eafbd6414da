package past

import (
	"bufio"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
)

func TestUndeleteWrapsItsNotes(t *testing.T) {
	inner, outer := clitest.OpenTerminal(t)
	s, _, _ := clitest.NewSession(map[string]string{"COLUMNS": "60", "NO_COLOR": "1"})
	s.Out, s.ErrOut = inner, inner
	o := &undeleteOptions{objectOptions: newObjectOptions(s), yes: true}
	if err := o.ask(t.Context(), &planner.Plan{Cautions: planner.Cautions{PastAdmission: true, ForgottenFrom: time.Now()}}); err != nil {
		t.Fatal(err)
	}
	s.Noticef("end")
	notes := 0
	for lines := bufio.NewScanner(outer); lines.Scan() && lines.Text() != "end"; {
		notes += strings.Count(lines.Text(), "! ")
		if len(lines.Text()) > 60 {
			t.Errorf("too long: %s", lines.Text())
		}
	}
	if notes != 2 {
		t.Errorf("%d notes, want 2", notes)
	}
}

// The wait for a deletion changes volumes, and may remove objects, so it begins only after a yes.
func TestNoBeforeAWait(t *testing.T) {
	s := newStage(t)
	s.put("namespaces/shop")
	s.put("persistentvolumeclaims/shop/data")
	s.put(diskPath, `/"spec": {"persistentVolumeReclaimPolicy": "Delete", "claimRef": {"namespace": "shop", "name": "data"}}`)
	s.mark("namespaces/shop")
	options := s.one(planner.NewTarget("/registry", "", registry.Object{Resource: "namespaces", Name: "shop"}))
	s.useAPIServer(&options)
	options.User.Step = func(text string) { t.Errorf("the plan is %s", text) }
	inner, outer := clitest.OpenTerminal(t)
	session, _, _ := clitest.NewSession(nil)
	session.In, session.ErrOut = inner, inner
	if _, err := outer.WriteString("n\n"); err != nil {
		t.Fatal(err)
	}
	o := &undeleteOptions{objectOptions: newObjectOptions(session)}
	plan := s.prepare(options)
	if err := o.ask(t.Context(), plan.Plan); err == nil || err.Error() != "cancelled; nothing was changed" {
		t.Error(err)
	}
	if c := plan.Cautions; !c.Protects || !slices.Equal(c.Endangered, []string{"disk"}) {
		t.Errorf("%+v", c)
	}
}

// "helm uninstall", and then "kubectl delete namespace".
func TestEarlierDeletionsAreOffered(t *testing.T) {
	t.Parallel()
	for _, answer := range []string{"y", "n"} {
		for _, args := range []string{"ns/shop", "ns/shop clusterrole/named"} {
			t.Run(answer+" "+args, func(t *testing.T) {
				s := newStage(t)
				with, before := []string{"configmaps/shop/settings", "namespaces/shop", "clusterroles/named"}, []string{"deployments/shop/web", "replicasets/shop/web-1"}
				for _, path := range append(before[:1:1], with...) {
					s.put(path)
				}
				s.put(before[1], ownedBy(before[0]))
				s.remove(before...)
				s.mark("namespaces/shop")
				s.remove(with...)
				inner, outer := clitest.OpenTerminal(t)
				session, out, _ := clitest.NewSession(s.environment)
				session.In, session.ErrOut = inner, inner
				if _, err := outer.WriteString(answer + "\ny\n"); err != nil {
					t.Fatal(err)
				}
				line := append(strings.Fields("undelete --wait 0 "+args), s.reach...)
				if code := session.Execute(t.Context(), cli.NewRoot(session, NewUndeleteCommand(session)), line); (code == 0) != (answer == "y") {
					t.Errorf("exit code %d:\n%s", code, out)
				}
				s.want(true, with[:2]...)
				s.want(answer == "y", before...)
			})
		}
	}
}

func TestWiderPlanStillNamesWhatIsMissing(t *testing.T) {
	s := newStage(t)
	s.put("namespaces/shop")
	s.put("deployments/shop/web")
	s.remove("deployments/shop/web", "namespaces/shop")
	file := filepath.Join(s.home, "app.json")
	inner, outer := clitest.OpenTerminal(t)
	_, err := outer.WriteString("y\ny\n")
	if err := errors.Join(err, os.WriteFile(file, []byte(s.value("namespaces/shop")+s.value("clusterroles/unknown")), 0o600)); err != nil {
		t.Fatal(err)
	}
	session, out, _ := clitest.NewSession(s.environment)
	session.In, session.ErrOut = inner, inner
	line := append([]string{"undelete", "--wait", "0", "--manifest", file}, s.reach...)
	if code := session.Execute(t.Context(), cli.NewRoot(session, NewUndeleteCommand(session)), line); code != 1 || !strings.Contains(out.String(), "unknown is missing") {
		t.Errorf("exit code %d:\n%s", code, out)
	}
	s.want(true, "deployments/shop/web")
}
