package cmd

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
)

// In each state, status and health print the same headline and one fix, and the command in that fix works.
func TestPrintedFixWorks(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		headline string
		cause    func(*etcdtest.Cluster)
		consent  []string
		code     int
		says     string
	}{
		{"read-only: the database is full", func(c *etcdtest.Cluster) { c.RaiseAlarm(c.Members[1].ID(), pb.AlarmType_NOSPACE) }, []string{"--yes"}, cli.ExitOK, "disarmed"},
		{"at risk: the alarm CORRUPT still stops etcd", func(c *etcdtest.Cluster) { c.RaiseAlarm(c.Members[1].ID(), pb.AlarmType_CORRUPT) },
			[]string{"--yes"}, cli.ExitOK, "disarmed CORRUPT"},
		{"is down; no further member may fail", func(c *etcdtest.Cluster) { c.Members[c.Follower()].Stop() }, []string{"--dry-run"}, cli.ExitOK, "nothing was changed"},
	} {
		t.Run(test.headline, func(t *testing.T) {
			t.Parallel()
			c, reach := clitest.StartEtcds(t, etcdtest.Options{})
			test.cause(c)
			var fixes []string
			for _, line := range []string{"status", "health --sample 0 --check H02,H20"} {
				_, out, errOut := upkeep(t.Context(), line+" -o wide", reach)
				if !strings.Contains(out, test.headline) || strings.Count(out, "Fix: ") != 1 {
					t.Fatalf("%s:\n%s%s", line, out, errOut)
				}
				_, fix, _ := strings.Cut(out, "Fix: ")
				fix, _, _ = strings.Cut(strings.ReplaceAll(fix, "\nOr: ", "; "), "\n")
				fixes = append(fixes, fix)
			}
			if fixes[0] != fixes[1] {
				t.Errorf("the fixes differ: %q", fixes)
			}
			_, printed, _ := strings.Cut(fixes[0], "kubectl etcd ")
			code, out, errOut := upkeep(t.Context(), "", slices.Concat(shellWords(printed), test.consent))
			if code != test.code || !strings.Contains(out, test.says) {
				t.Errorf("%s: code %d\n%s%s", printed, code, out, errOut)
			}
		})
	}
}

// The revisions are the same, and etcd raises no alarm.
func TestAChangedValueIsFoundIfThereIsLittleData(t *testing.T) {
	t.Parallel()
	c, reach := clitest.StartEtcds(t, etcdtest.Options{})
	etcdtest.Put(t, c.Open(0).Raw(), "/order", "as it was written")
	c.Fill(1, 1)
	odd := c.Members[c.Follower()]
	file := filepath.Join(odd.Server.Config().Dir, "member", "snap", "db")
	odd.Stop()
	data, err := os.ReadFile(file)
	if err == nil {
		err = os.WriteFile(file, bytes.ReplaceAll(data, []byte("as it was written"), []byte("as the disk left!")), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	odd.Start()
	for _, step := range []struct {
		keys  int
		found bool
	}{{1, true}, {20, false}} {
		c.Fill(step.keys, 1<<20)
		for _, m := range c.Members {
			m.Server.Server.Backend().ForceCommit() // only then does it know its size
		}
		code, out, errOut := upkeep(t.Context(), "status", reach)
		if strings.Contains(out, odd.Name+" has other data than the majority") != step.found || (code != cli.ExitOK) != step.found {
			t.Errorf("after %d MiB: code %d\n%s%s", step.keys, code, out, errOut)
		}
		for _, line := range []string{"defrag --dry-run", "compact --until 2 --dry-run"} {
			code, out, errOut = upkeep(t.Context(), line, reach)
			if strings.Contains(out+errOut, "--overrule different-data") != step.found || (code != cli.ExitOK) != step.found {
				t.Errorf("%s after %d MiB: code %d\n%s%s", line, step.keys, code, out, errOut)
			}
		}
	}
}
