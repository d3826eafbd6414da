//go:build e2e

package e2e

import (
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// printedFix returns the arguments of the command in the only "Fix:" of a status with this headline. Of several
// alternatives, it takes the first that does more than show the status.
func printedFix(t *testing.T, status result, headline string) []string {
	t.Helper()
	_, fix, _ := strings.Cut(status.stdout, "Fix: ")
	fix, _, _ = strings.Cut(strings.ReplaceAll(fix, "\nOr: ", "; "), "\n")
	if _, rest, ok := strings.Cut(fix, "status --on-node; "); ok {
		fix = rest
	}
	_, args, ok := strings.Cut(fix, "kubectl etcd ")
	args, _, _ = strings.Cut(args, "; ")
	if !ok || !strings.Contains(status.stdout, headline) || strings.Count(status.stdout, "Fix: ") != 1 {
		t.Fatalf("want %q and one fix with a command:\n%s%s", headline, status.stdout, status.stderr)
	}
	return strings.Fields(args)
}

// TestPrintedFixes runs what status prints in each state. TestReplaceMember does that for a member that is down,
// TestRecoverBySSH for a lost quorum, and TestEmergencies for a full etcd.
func TestPrintedFixes(t *testing.T) {
	replaceCluster(t)
	n := node(t, "node0")
	t.Run("no member answers", func(t *testing.T) {
		fix := printedFix(t, runWithCerts(t, "status", "--endpoints", "https://127.0.0.1:1", "--timeout", "1s"), "unknown: no member answers")
		pluginOnNode(t, n, fix...).wantStdout(t, "healthy: 3 of 3 members")
	})
	t.Run("corrupt", func(t *testing.T) {
		client := member(t, "etcd-node1").Raw()
		got, err := client.Get(t.Context(), "any")
		if err != nil {
			t.Fatal(err)
		}
		raise := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: got.Header.MemberId, Alarm: pb.AlarmType_CORRUPT}
		if _, err := pb.NewMaintenanceClient(client.ActiveConnection()).Alarm(t.Context(), raise); err != nil {
			t.Fatal(err)
		}
		fix := printedFix(t, pluginOnNode(t, n, "status", "--on-node"), "at risk: the alarm CORRUPT still stops etcd")
		pluginOnNode(t, n, append(fix, "--yes")...).wantStdout(t, "disarmed CORRUPT")
	})
}
