package cmd

import (
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/kubectl-etcd/kubectl-etcd/internal/cli"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cli/clitest"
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
