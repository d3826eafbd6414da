package cmd

import (
	"encoding/json"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/test/steady"
)

// Members made by the printed commands, while the live cluster keeps changing, form one
// cluster.
func TestOthersMakeOneCluster(t *testing.T) {
	t.Parallel()
	d := newNodeDisk(t, 3, steady.Leader)
	etcdtest.Put(t, d.cluster.Open(0).Raw(), "/registry/namespaces/default", "1")
	dir := filepath.Join(t.TempDir(), "a folder")
	file := filepath.Join(t.TempDir(), "my s.db")
	if code, out, errOut := d.run("backup", "-f", file); code != cli.ExitOK {
		t.Fatalf("exit code %d: %s%s", code, out, errOut)
	}
	d.cluster.Fill(30, 10)
	code, out, errOut := d.run("restore", "--from-file", file, "--data-dir", dir, "--member", "b", "--live", "-o", "json")
	if code != cli.ExitOK {
		t.Fatalf("exit code %d: %s", code, errOut)
	}
	d.cluster.Fill(30, 10) // the revision that the first command saw is not the highest any more
	var first struct {
		Others []struct {
			Name    string
			Command []string
		} `json:"otherMembers"`
		Next []command.Step `json:"nextSteps"`
	}
	if err := json.Unmarshal([]byte(out), &first); err != nil {
		t.Fatal(err)
	}
	if len(first.Others) != 2 || len(first.Next) > 0 {
		t.Fatalf("%d other members and %d steps, want 2 and none", len(first.Others), len(first.Next))
	}
	dirs := []string{dir}
	for _, other := range first.Others {
		s, out, errOut := clitest.NewSession(nil)
		if code := s.Execute(t.Context(), newRootCommand(s), other.Command[2:]); code != cli.ExitOK {
			t.Fatalf("%s: exit code %d: %s", command.Join(other.Command), code, errOut)
		}
		if text := out.String(); strings.Contains(text, "the other members") || !strings.Contains(text, "create all of them at once") {
			t.Errorf("%s: says %s", other.Name, text)
		}
		dirs = append(dirs, dir+"-"+other.Name)
	}
	wantOneCluster(t, dirs)
}

// wantOneCluster: the members' IDs are derived from peer URLs and token.
func wantOneCluster(t *testing.T, dirs []string) {
	t.Helper()
	var first *snapshot.DataDir
	for _, dir := range dirs {
		data, err := snapshot.ReadDataDir(t.Context(), filepath.Join(dir, "member", "snap", "db"))
		if err != nil {
			t.Fatal(err)
		}
		data.Database = ""
		if first == nil {
			first = data
		}
		if diff := cmp.Diff(first, data); diff != "" {
			t.Errorf("%s is not one with %s (-first +this):\n%s", dir, dirs[0], diff)
		}
	}
	if len(first.Members) != 3 || first.Revision < restore.DefaultBump+30 {
		t.Errorf("%d members at revision %d", len(first.Members), first.Revision)
	}
}

// The step before the deletion expects what status really prints, even with one member,
// which has no redundancy, and with two, which always causes a warning.
func TestHealthyStepReadsStatus(t *testing.T) {
	t.Parallel()
	plan := clitest.KubeadmPlan()
	steps := restore.NextSteps(&plan, restore.StepOptions{})
	var format string
	for _, step := range steps {
		if step.ID == "healthy" {
			format = regexp.MustCompile(`-o jsonpath="([^"]*)"`).FindStringSubmatch(step.Commands[0])[1]
		}
	}
	for n, want := range map[int]string{1: "1 of 1", 2: "2 of 2", 3: "3 of 3"} {
		d := newNodeDisk(t, n, steady.Leader)
		if code, out, errOut := d.run("status", "-o", "jsonpath="+format); code != cli.ExitOK || strings.TrimSpace(out) != want {
			t.Errorf("%d members: exit code %d, %q, want %q\n%s", n, code, out, want, errOut)
		}
		if n == 3 {
			d.cluster.Members[2].Stop()
			d.cluster.Leader()
			if _, out, errOut := d.run("status", "-o", "jsonpath="+format); strings.TrimSpace(out) != "2 of 3" {
				t.Errorf("one is down: %q\n%s", out, errOut)
			}
		}
	}
}
