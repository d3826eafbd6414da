//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster"
)

// printedFix returns the arguments of the command in the only "Fix:" of a status with this headline.
func printedFix(t *testing.T, status result, headline string) []string {
	t.Helper()
	_, fix, _ := strings.Cut(status.stdout, "Fix: ")
	fix, _, _ = strings.Cut(fix, "\n")
	_, args, ok := strings.Cut(fix, "kubectl etcd ")
	if !ok || !strings.Contains(status.stdout, headline) || strings.Count(status.stdout, "Fix: ") != 1 {
		t.Fatalf("want %q and one fix with a command:\n%s%s", headline, status.stdout, status.stderr)
	}
	return strings.Fields(args)
}

// TestPrintedFixes runs what status prints in each state. TestReplaceMember does that for a member that is down,
// and TestRecoverBySSH for a lost quorum.
func TestPrintedFixes(t *testing.T) {
	replaceCluster(t)
	n := node(t, "node0")
	t.Run("no member answers", func(t *testing.T) {
		fix := printedFix(t, runWithCerts(t, "status", "--endpoints", "https://127.0.0.1:1", "--timeout", "1s"), "unknown: no member answers")
		pluginOnNode(t, n, fix...).wantStdout(t, "healthy: 3 of 3 members")
	})
	t.Run("full", func(t *testing.T) {
		fillToQuota(t, node(t, "node2"))
		// Only a kubeconfig, and no pod can be created now.
		fix := printedFix(t, run(t, "status"), "read-only: the database is full")
		run(t, "defrag", "--helper", "--yes").wantStderr(t, strings.Join(fix, " "))
		run(t, "health", "--sample", "0").wantStdout(t, strings.Join(fix, " "))
		runWithCerts(t, "status").wantStdout(t, "Fix: kubectl etcd defrag")
		pluginOnNode(t, n, append(fix, "--yes", "--settle", "0")...).wantExit(t, 0)
		run(t, "status").wantStdout(t, "healthy: 3 of 3 members")
		waitReady(t)
		kubectl(t, "create", "configmap", "-n", "default", "writable-again")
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
		fix := printedFix(t, pluginOnNode(t, n, "status", "--on-node"), "at risk: members hold different data")
		pluginOnNode(t, n, fix...).wantStdout(t, "CORRUPT, raised by", "node1", "member replace")
	})
}

// fillToQuota gives a member a small quota, and writes until etcd refuses. It then compacts, which shrinks no file.
func fillToQuota(t *testing.T, n *cluster.Node) {
	t.Helper()
	before, err := member(t, "etcd-"+n.Name).Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := n.SetFlags(cluster.Etcd, fmt.Sprint("--quota-backend-bytes=", before.DBSize*3/2+16<<20)); err != nil {
		t.Fatal(err)
	}
	if err := n.Runs(t.Context(), cluster.Etcd); err != nil {
		t.Fatal(err)
	}
	waitReady(t)
	eventually(t, 2*time.Minute, "the new pod can be reached", func() error {
		if list, err := tryStatus(t); err != nil || list.Items[0].Verdict.Healthy != 3 {
			return errors.Join(errors.New("not all members are healthy"), err)
		}
		return nil
	})
	client := member(t, "etcd-"+n.Name).Raw()
	for err == nil {
		_, err = client.Put(t.Context(), "/filling", strings.Repeat("x", 1<<20))
	}
	if !errors.Is(err, rpctypes.ErrNoSpace) {
		t.Fatal(err)
	}
	deleted, err := client.Delete(t.Context(), "/filling")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := client.Compact(t.Context(), deleted.Header.Revision, clientv3.WithCompactPhysical()); err != nil {
		t.Fatal(err)
	}
}
