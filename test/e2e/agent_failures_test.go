//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/kubectl-etcd/kubectl-etcd/test/chart"
	"github.com/kubectl-etcd/kubectl-etcd/test/cluster"
	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/walk"
	"github.com/kubectl-etcd/kubectl-etcd/test/prometheus"
)

// takeOverLimit is how soon another agent must write. The agents' own times leave about ten seconds to spare.
const takeOverLimit = 30 * time.Second

// TestAgentFailover takes away what the backup could depend on, one after the other, under load.
func TestAgentFailover(t *testing.T) {
	o := newOperator(t)
	o.install("")
	defer underLoad(t)()
	nodes := shared.Nodes()
	if testing.Short() {
		nodes = []*cluster.Node{o.awaitState(2*time.Minute, "ok")}
	}
	for _, n := range nodes {
		o.step("the writer's node is switched off: "+n.Name, func(_ *testing.T, o *operator) {
			o.moveWriterTo(n)
			o.switchOff(n)
		})
	}
	o.step("no API server runs", func(t *testing.T, o *operator) {
		writer := o.awaitState(3*time.Minute, "ok")
		stop(t, cluster.APIServer, shared.Nodes()...)
		o.switchOff(writer)
	})
	o.awaitState(3*time.Minute, "ok")
	o.note(node(t, "node0"), true)
	o.wantExact(1)
}

// TestAgentOutlivesRepairs: the backup goes on through what an operator does to a broken cluster.
func TestAgentOutlivesRepairs(t *testing.T) {
	o := newOperator(t)
	o.install("")
	stopLoad := underLoad(t)
	o.step("a member is replaced", replacesItsMember)
	o.step("etcd is read-only", takesOverReadOnly)
	o.awaitState(3*time.Minute, "ok")
	o.note(node(t, "node0"), true)
	o.wantExact(1)
	stopLoad()
	o.step("the cluster is recovered", goesOnAfterRecover)
	kubectl(t, "delete", "namespace", "load", "--wait=false", "--ignore-not-found")
}

// step runs a subtest, to which the operator reports meanwhile.
func (o *operator) step(name string, do func(*testing.T, *operator)) {
	t := o.t
	t.Run(name, func(sub *testing.T) {
		o.t = sub
		do(sub, o)
	})
	o.t = t
}

// moveWriterTo stops the writer until the one on a node takes over.
func (o *operator) moveWriterTo(n *cluster.Node) {
	o.t.Helper()
	for range 20 {
		writer := o.awaitState(3*time.Minute, "ok")
		if writer == n {
			return
		}
		kubectl(o.t, "delete", "-n", "kube-system", agentPod(o.t, writer), "--request-timeout=0")
	}
	o.t.Fatalf("the agent on %s never becomes the writer", n.Name)
}

// switchOff cuts the power of the writer's node until the test ends, and waits until a later change is stored.
func (o *operator) switchOff(writer *cluster.Node) {
	o.t.Helper()
	alive := besides(writer)
	o.note(alive, true)
	o.t.Cleanup(func() { // the API servers may be stopped, so it doesn't wait for them
		if err := writer.Start(context.WithoutCancel(o.t.Context()), cluster.Machine); err != nil {
			o.t.Error(err)
		}
	})
	off := time.Now()
	if err := writer.Stop(o.t.Context(), cluster.Machine); err != nil {
		o.t.Fatal(err)
	}
	o.awaitStored(o.note(alive, true))
	o.wantSoon(off, writer.Name+" was switched off")
	o.note(alive, true)
}

func (o *operator) wantSoon(since time.Time, what string) {
	o.t.Helper()
	took := time.Since(since).Round(100 * time.Millisecond)
	if o.t.Logf("another agent has written %s after %s", took, what); took > takeOverLimit {
		o.t.Errorf("that is more than %s", takeOverLimit)
	}
}

func replacesItsMember(t *testing.T, o *operator) {
	n := node(t, "node2")
	o.moveWriterTo(n)
	lose(t, n)
	settled(t)
	o.awaitStored(o.note(besides(n), true))
	got := runWithCerts(t, "member", "replace", n.Name, "--yes", "--timeout", "3s", "-o", "json")
	got.wantExit(t, 0)
	var report struct {
		Steps []walk.Step `json:"nextSteps"`
	}
	got.decode(t, &report)
	var log strings.Builder
	if err := walk.Steps(t.Context(), shared, report.Steps, &log); err != nil {
		t.Fatalf("%v:%s", err, log.String())
	}
	waitReady(t)
	o.note(n, true)
	eventually(t, 2*time.Minute, "the proof includes the new member", func() error {
		got := o.run("agent status --prove -o wide")
		if got.code != 0 || !strings.Contains(got.stdout, "same hash as on node") || strings.Count(got.stdout, ", node") != 2 {
			return fmt.Errorf("exit %d: %s%s", got.code, got.stdout, got.stderr)
		}
		return nil
	})
}

// takesOverReadOnly kills the writer's node before it has stored etcd's last changes. No lease can be granted then.
func takesOverReadOnly(t *testing.T, o *operator) {
	writer := o.awaitState(2*time.Minute, "ok")
	alive := memberAt(t, besides(writer))
	status, err := alive.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	alarm := func(action pb.AlarmRequest_AlarmAction) error {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), 10*time.Second)
		defer cancel()
		_, err := pb.NewMaintenanceClient(alive.Raw().ActiveConnection()).Alarm(ctx, &pb.AlarmRequest{Action: action, MemberID: uint64(status.MemberID), Alarm: pb.AlarmType_NOSPACE})
		return err
	}
	o.note(besides(writer), true)
	if err := alarm(pb.AlarmRequest_ACTIVATE); err != nil {
		t.Fatal(err)
	}
	off := time.Now()
	stop(t, cluster.Machine, writer)
	defer func() {
		if err := alarm(pb.AlarmRequest_DEACTIVATE); err != nil {
			t.Error(err)
		}
	}()
	eventually(t, time.Minute, "etcd deletes a key, which it does even now", func() error {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		_, err := alive.Raw().Delete(ctx, "/agent-test")
		return err
	})
	o.awaitStored(o.note(besides(writer), false))
	o.wantSoon(off, writer.Name+" was switched off")
}

// goesOnAfterRecover goes back to a moment of the agents' archive. They must then write a new timeline by themselves.
func goesOnAfterRecover(t *testing.T, o *operator) {
	t.Cleanup(func() {
		for _, n := range shared.Nodes() {
			_, _ = n.Run(context.WithoutCancel(t.Context()), "rm -rf /etc/kubernetes/recover/journal.json /var/lib/etcd/recover")
		}
	})
	first := node(t, "node0")
	moment := o.note(first, true)
	o.awaitStored(o.note(first, true))
	o.wantExact(1)
	got := o.run(fmt.Sprint("recover --archive s3://bucket/etcd --identity archive-key.txt --yes --to-revision ", moment))
	got.wantExit(t, 0)
	wantRecovered(t, got.stdout)
	o.awaitState(2*time.Minute, "ok")
	o.note(first, true)
	o.wantExact(2)
	o.run("agent status --prove").wantExit(t, 0)
}

// TestAgentAlerts installs the chart with helm, and watches status and a real Prometheus while things break.
func TestAgentAlerts(t *testing.T) {
	loadRelayImage(t)
	o := newOperator(t)
	var made struct{ Recipient string }
	o.run("keygen -f archive-key.txt -o json").decode(t, &made)
	kubectl(t, "create", "secret", "generic", "-n", "kube-system", "etcd-archive", "--from-literal=AWS_ACCESS_KEY_ID="+o.store.AccessKey, "--from-literal=AWS_SECRET_ACCESS_KEY="+o.store.SecretKey)
	t.Cleanup(func() { kubectl(t, "delete", "secret", "-n", "kube-system", "etcd-archive") })
	values := []string{"--set", "archiveName=prod", "--set", "archive=" + o.store.endpoint + "/bucket/etcd"}
	var signing struct{ Secret, Writer string }
	o.run("agent sign-key "+o.store.endpoint+"/bucket/etcd --archive-name prod --yes -o json --store-ca "+o.store.ca.File).decode(t, &signing)
	t.Cleanup(func() { kubectl(t, "delete", "secret", "-n", "kube-system", signing.Secret) })
	values = append(values, "--set", "signKeySecret="+signing.Secret, "--set", "trustedWriter="+signing.Writer)
	helm := func(args ...string) {
		t.Helper()
		args = append(args, "--kubeconfig", shared.Kubeconfig(), "--namespace", "kube-system")
		if out, err := exec.Command(chart.Helm(t), args...).CombinedOutput(); err != nil {
			t.Fatalf("helm %v: %v: %s", args, err, out)
		}
	}
	helm(slices.Concat([]string{"install", "backup", chart.Dir(t), "--set", "image=" + relayImageName, "--set", "recipients={" + made.Recipient + "}",
		"--set", "existingSecret=etcd-archive,metrics.enabled=true,dashboard.enabled=true,defrag.enabled=true", "--set-file", "storeCA=" + o.store.ca.File}, values)...)
	t.Cleanup(func() { helm("uninstall", "backup", "--ignore-not-found", "--wait", "--cascade=foreground") })
	var targets []string
	for _, n := range shared.Nodes() {
		targets = append(targets, n.IP+":9979")
	}
	server := prometheus.Start(t, prometheus.Options{Targets: targets, Rules: chart.Rules(t, values...), Command: shared.LabCommand, Dial: shared.DialInLab})
	fires := func(limit time.Duration, want ...string) {
		t.Helper()
		began := time.Now()
		eventually(t, limit, fmt.Sprint("the alerts are ", want), func() error {
			if got, err := server.Firing(t.Context()); err != nil || !slices.Equal(got, want) {
				return fmt.Errorf("they are %v: %w", got, err)
			}
			return nil
		})
		t.Logf("the alerts are %v after %s", want, time.Since(began).Round(time.Second))
	}
	defer underLoad(t)()
	o.awaitState(2*time.Minute, "ok")
	o.run("agent install --yes").wantStderr(t, "installed with Helm", "helm upgrade")
	o.run("agent status --prove").wantExit(t, 0)
	for _, query := range chart.Queries(t, values...) {
		eventually(t, time.Minute, "there is data for "+query, func() error {
			if samples, err := server.Query(t.Context(), query); samples == 0 {
				return fmt.Errorf("there is none: %w", err)
			}
			return nil
		})
	}
	fires(time.Second)

	o.note(node(t, "node0"), true)
	o.store.away.Store(true)
	gone := time.Now()
	eventually(t, time.Minute, "status says that the store is gone", func() error {
		if got := o.run("status --fail-on warning"); got.code != 3 || !strings.Contains(got.stdout, "backup: late") || !strings.Contains(got.stdout, "store") {
			return fmt.Errorf("exit %d: %s", got.code, got.stdout)
		}
		return nil
	})
	t.Logf("status says so after %s", time.Since(gone).Round(time.Second))
	readHealth(t, "--check", "H57", "--sample", "0").wants(t, "H57", "warning", "only up to")
	o.note(node(t, "node0"), true)
	if !testing.Short() { // TestAlerts of test/chart has these minutes in simulated time
		fires(5*time.Minute-time.Since(gone), "EtcdBackupLate")
	}
	o.store.away.Store(false)
	o.awaitState(2*time.Minute, "ok")
	o.wantExact(1)
	fires(2 * time.Minute)

	bases := o.damageNewestBase()
	failed := o.run("agent status --prove")
	failed.wantExit(t, 5)
	failed.wantStdout(t, "damaged: the proof of", "a new full backup follows")
	fires(3*time.Minute, "EtcdBackupProofFailed")
	eventually(t, 3*time.Minute, "a new full backup is proven", func() error {
		if got := o.run("agent status -o wide"); !strings.Contains(got.stdout, "the newest backup is proven") {
			return errors.New(got.stdout)
		}
		return nil
	})
	if now := len(o.timelines()[0].Bases); now != bases+1 {
		t.Errorf("there are %d bases after the failed proof, and were %d", now, bases)
	}
	o.awaitState(time.Minute, "damaged") // the old one still is
	o.run("prune --accept-loss --yes").wantStdout(t, "the loss is accepted")
	o.awaitState(3*time.Minute, "degraded") // the failure is still shown

	helm("uninstall", "backup", "--wait", "--cascade=foreground")
	o.run("status").wantStdout(t, "backup: none")
	if testing.Short() {
		return
	}
	eventually(t, 5*time.Minute, "the absence is an alert", func() error {
		if got, err := server.Firing(t.Context()); !slices.Contains(got, "EtcdBackupAgentsAbsent") {
			return fmt.Errorf("the alerts are %v: %w", got, err)
		}
		return nil
	})
}

// damageNewestBase changes one byte of it, and returns the number of bases.
func (o *operator) damageNewestBase() int {
	o.t.Helper()
	files, err := filepath.Glob(filepath.Join(o.store.Dir, "bucket/etcd/*/main/*/*.db.zst.age"))
	if err != nil || len(files) == 0 {
		o.t.Fatalf("there is no base: %v", err)
	}
	content := readFile(o.t, files[len(files)-1])
	content[len(content)/2] ^= 1
	if err := os.WriteFile(files[len(files)-1], content, 0o600); err != nil {
		o.t.Fatal(err)
	}
	return len(files)
}
