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
	sh "mvdan.cc/sh/v3/shell"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster"
)

// patient is for commands that run etcdctl in the pods: on a busy machine, that takes longer than their default.
const patient = "--timeout=20s"

// TestFullNeedsOnlyAKubeconfig lets history fill etcd, so that no pod can be created, and follows what status prints.
func TestFullNeedsOnlyAKubeconfig(t *testing.T) {
	n := node(t, "node2")
	t.Cleanup(func() {
		if t.Failed() { // etcd may still be full
			replaceCluster(t)
			return
		}
		runsAnew(t, n, cluster.Etcd)
		waitReady(t)
		kubeletsOpen(t)
	})
	shrinkQuota(t, n)
	fullOfHistory(t, n)
	mustRun(t, "member", "move-leader", "--yes", patient) // takes the lock, which a full etcd doesn't grant
}

// mustRun runs the plugin with only a kubeconfig, and wants it to succeed.
func mustRun(t *testing.T, args ...string) result {
	t.Helper()
	got := run(t, args...)
	t.Logf("%s, %s:\n%s%s", strings.Join(args, " "), got.took.Round(time.Second), got.stderr, got.stdout)
	got.wantExit(t, 0)
	return got
}

// shrinkQuota leaves a member little room, until the test ends.
func shrinkQuota(t *testing.T, n *cluster.Node) {
	t.Helper()
	before, err := member(t, "etcd-"+n.Name).Status(t.Context())
	must(t, err)
	setFlags(t, n, cluster.Etcd, fmt.Sprint("--quota-backend-bytes=", before.DBSize*3/2+16<<20))
	runsAnew(t, n, cluster.Etcd)
	waitReady(t)
	awaitHealthy(t)
}

// awaitHealthy waits until status says so with only a kubeconfig.
func awaitHealthy(t *testing.T) {
	t.Helper()
	awaitStatus(t, "healthy: 3 of 3 members")
}

func awaitStatus(t *testing.T, headline string) (got result) {
	t.Helper()
	eventually(t, 3*time.Minute, "status says "+headline, func() error {
		if got = run(t, "status", patient); !strings.Contains(got.stdout, headline) {
			return errors.New(got.stdout + got.stderr)
		}
		return nil
	})
	return got
}

// advised returns the arguments of the printed command that begins with some words.
func advised(t *testing.T, got result, words string) []string {
	t.Helper()
	t.Logf("%s:\n%s%s", strings.Join(got.args, " "), got.stderr, got.stdout)
	_, rest, found := strings.Cut(got.stdout+got.stderr, "kubectl etcd "+words)
	if !found {
		t.Fatalf("there is no advice to run %s", words)
	}
	args, err := sh.Fields(words+rest[:strings.IndexAny(rest, ";\n")], nil)
	must(t, err)
	return args
}

// writeUntilFull writes to the keys that key returns, until etcd refuses.
func writeUntilFull(t *testing.T, n *cluster.Node, key func(i int) string) *clientv3.Client {
	t.Helper()
	client := member(t, "etcd-"+n.Name).Raw()
	for i := 0; ; i++ {
		_, err := client.Put(t.Context(), key(i), strings.Repeat("x", 64<<10)) // larger values leave a tenth of the file free
		if errors.Is(err, rpctypes.ErrNoSpace) {
			return client
		}
		must(t, err)
	}
}

func sameKey(int) string { return "/filling" }

// followFix runs the fix of status, which must be this command, and checks that Kubernetes can write afterwards.
func followFix(t *testing.T, command string) {
	t.Helper()
	fix := advised(t, awaitStatus(t, "read-only"), command)
	if words := strings.Join(fix, " "); strings.Contains(words, "--compact") != strings.Contains(command, "--compact") {
		t.Fatalf("the fix is %s, want %s", words, command)
	}
	mustRun(t, append(fix, "--yes", patient)...).wantStdout(t, "etcd takes writes again")
	wantWritable(t)
}

func wantWritable(t *testing.T) {
	t.Helper()
	kubectl(t, "create", "configmap", "-n", "default", "writable")
	kubectl(t, "delete", "configmap", "-n", "default", "writable")
	awaitHealthy(t)
}

func fullOfHistory(t *testing.T, n *cluster.Node) {
	client := writeUntilFull(t, n, sameKey)
	_, err := client.Delete(t.Context(), sameKey(0))
	must(t, err)
	followFix(t, "defrag --compact")
}

func fullOfFreePages(t *testing.T, n *cluster.Node) {
	client := writeUntilFull(t, n, sameKey)
	_, err := client.Delete(t.Context(), sameKey(0))
	must(t, err)
	var last int64
	eventually(t, time.Minute, "the API servers' leases have expired, which would be new history", func() error {
		leases, err := client.Get(t.Context(), "/registry/masterleases/", clientv3.WithPrefix(), clientv3.WithCountOnly())
		if err != nil {
			return err
		}
		last = leases.Header.Revision
		if leases.Count > 0 {
			return fmt.Errorf("%d are left", leases.Count)
		}
		return nil
	})
	mustRun(t, "compact", "--until", fmt.Sprint(last), "--physical", "--yes", patient)
	followFix(t, "defrag")
}

func fullByItsAlarm(t *testing.T, n *cluster.Node) {
	client := member(t, "etcd-"+n.Name)
	status, err := client.Status(t.Context())
	must(t, err)
	raise := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: uint64(status.MemberID), Alarm: pb.AlarmType_NOSPACE}
	_, err = pb.NewMaintenanceClient(client.Raw().ActiveConnection()).Alarm(t.Context(), raise)
	must(t, err)
	followFix(t, "alarm disarm")
}

// fullOfLiveData needs SSH, because only a manifest can change the quota.
func fullOfLiveData(t *testing.T, n *cluster.Node) {
	const prefix = "/hoard/things/"
	client := writeUntilFull(t, n, func(i int) string { return fmt.Sprint(prefix, i) })
	_, err := client.Defragment(t.Context(), client.Endpoints()[0]) // the first time may leave enough free pages for that to help
	must(t, err)
	_, err = client.AlarmDisarm(t.Context(), &clientv3.AlarmMember{})
	must(t, err)
	writeUntilFull(t, n, func(i int) string { return fmt.Sprint(prefix, "more-", i) })
	status := awaitStatus(t, "read-only")
	status.wantStdout(t, "live data", prefix)
	refused := run(t, "defrag", "--compact", "--yes", patient)
	refused.wantExit(t, 1)
	refused.wantStderr(t, "live data", prefix, "quota-backend-bytes")
	tuneWith(t, strings.Join(advised(t, status, "tune --apply")[1:], " ")+" --yes", 0)
	wantWritable(t)
	_, err = client.Delete(t.Context(), prefix, clientv3.WithPrefix())
	must(t, err)
}
