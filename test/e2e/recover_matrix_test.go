//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/test/cluster"
)

// nodeProcess matches the process that does a node's part, for pkill.
const nodeProcess = "'^../kubectl-etcd recover serve'"

// TestRecoverInterrupted runs one recovery for each kind of fault, and causes that fault after each step. With -short,
// it runs one kind, another one each day.
func TestRecoverInterrupted(t *testing.T) {
	ssh, victim, other := sshFolder(t), node(t, "node1"), node(t, "node2")
	w := startWorkload(t)
	args := takeBackup(t).Path + " " + allBySSH + " --yes"
	var (
		caller  *exec.Cmd
		wait    func() result
		reached recover.Phase
	)
	call := func(t *testing.T) {
		caller = recoverCommand(ssh, args)
		wait = begin(t, caller, []string{"recover", args})
	}
	// interrupt causes a fault after each step from the first one on, and wants the new state in the end.
	interrupt := func(t *testing.T, first recover.Phase, cause func()) result {
		forgetRecoveries(t)
		kubectl(t, "create", "configmap", "-n", "default", "after")
		call(t)
		t.Cleanup(func() { _ = caller.Process.Kill() })
		faults, steps := 0, int(recover.Done-first)
		for phase := first; phase < recover.Done; phase++ {
			reached = awaitPhase(t, victim, phase, 4*time.Minute)
			if reached < phase {
				_ = caller.Process.Kill()
				t.Fatalf("%s does not come to %s:\n%s", victim.Name, phase, wait().stderr)
			}
			if reached > phase { // on a busy machine
				t.Logf("MISSED: when %s is %s", victim.Name, phase)
				continue
			}
			t.Logf("when %s is %s", victim.Name, reached)
			cause()
			faults++
		}
		if faults <= steps/2 {
			t.Errorf("the fault came after only %d of %d steps", faults, steps)
		}
		got := wait()
		t.Log(got.stderr + got.stdout)
		got.wantExit(t, 0)
		wantRecovered(t, got.stdout)
		wantConfigMap(t, "after", false)
		w.in(t).want(original)
		return got
	}
	// endure lets a fault last for five seconds, but not beyond the next step, which gets its own. The node's process is
	// paused while the fault begins and ends, because that takes longer than some steps.
	endure := func(t *testing.T, begin, end func()) {
		paused := func(do func()) {
			shell(t, victim, "pkill -STOP -f "+nodeProcess+" || true") // the last step may just have ended it
			defer shell(t, victim, "pkill -CONT -f "+nodeProcess+" || true")
			do()
		}
		paused(begin)
		awaitPhase(t, victim, reached+1, 5*time.Second)
		paused(end)
	}
	type kind struct {
		name string
		test func(*testing.T)
	}
	var kinds []kind
	fault := func(name string, test func(*testing.T)) { kinds = append(kinds, kind{name, test}) }
	fault("the caller is killed", func(t *testing.T) {
		interrupt(t, recover.Joined, func() {
			must(t, caller.Process.Kill())
			if got := wait(); got.code != -1 {
				t.Errorf("the caller had ended by itself, with exit code %d:\n%s", got.code, got.stderr)
			}
			call(t)
		})
	})
	fault("the processes on all nodes are killed", func(t *testing.T) {
		interrupt(t, recover.Joined, func() {
			for _, n := range shared.Nodes() {
				shell(t, n, "pkill -9 -f "+nodeProcess+" || test "+n.Name+" != "+victim.Name)
			}
		})
	})
	fault("the network between two nodes is cut", func(t *testing.T) {
		interrupt(t, recover.Joined, func() {
			endure(t, func() {
				must(t, victim.Cut(t.Context(), other))
				shell(t, victim, "! timeout 1 bash -c ': </dev/tcp/"+other.IP+"/22'")
			}, func() { must(t, victim.Mend(t.Context())) })
		})
	})
	fault("the network damages data", func(t *testing.T) {
		damage := func(percent float64) {
			for _, n := range []*cluster.Node{node(t, "node0"), other} {
				must(t, shared.Line(context.WithoutCancel(t.Context()), victim, n, cluster.Line{Damage: percent}))
			}
		}
		defer damage(0)
		interrupt(t, recover.Joined, func() { endure(t, func() { damage(50) }, func() { damage(0) }) })
		shell(t, victim, "grep -rq 'bad record MAC' /var/log/pods") // the damage got past TCP
	})
	fault("a disk fills up", func(t *testing.T) { // before the data is prepared, that is a refusal: TestRecoverGivesUp
		useSmallDisk(t, victim)
		interrupt(t, recover.Prepared, func() {
			endure(t, func() { shell(t, victim, "cat /dev/zero >/run/disk/ballast || true") }, func() { shell(t, victim, "rm /run/disk/ballast") })
		}).wantStderr(t, "no space left")
	})
	fault("a node loses power", func(t *testing.T) {
		interrupt(t, recover.Joined, func() {
			must(t, victim.Stop(t.Context(), cluster.Machine))
			must(t, victim.Start(t.Context(), cluster.Machine))
		})
	})
	if testing.Short() {
		today := time.Now().YearDay() % len(kinds)
		kinds = kinds[today : today+1]
	}
	for _, k := range kinds {
		if !t.Run(k.name, k.test) {
			t.FailNow()
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestRecoverGivesUp has faults that a recovery can't overcome. The cluster keeps its old data.
func TestRecoverGivesUp(t *testing.T) {
	ssh, victim := sshFolder(t), node(t, "node1")
	w := startWorkload(t)
	args := takeBackup(t).Path + " " + allBySSH + " --yes"
	forgetRecoveries(t)
	kubectl(t, "create", "configmap", "-n", "default", "after")
	t.Cleanup(func() { kubectl(t, "delete", "configmap", "-n", "default", "after") })
	t.Run("a disk is full", func(t *testing.T) {
		shell(t, victim, "mkdir -p /var/lib/etcd/recover && mount -t tmpfs -o size=8m tmpfs /var/lib/etcd/recover")
		defer shell(t, victim, "umount /var/lib/etcd/recover")
		before := controlPlaneRestarts(t)
		recoverWith(t, args, 7).wantStderr(t, "nothing was changed: node1", "space")
		if after := controlPlaneRestarts(t); after != before {
			t.Errorf("the control plane was restarted:\n%s\n%s", before, after)
		}
		wantConfigMap(t, "after", true)
	})
	recoverWith(t, "status "+allBySSH, 0) // so that all nodes have the program
	for _, damage := range []struct {
		what, script, says string
		code               int
	}{
		{"program", "gzip -d", "can't reach the node of node1", 1},
		{"backup", "receive", "damaged on its way", 7},
	} {
		t.Run("the "+damage.what+" is damaged on its way", func(t *testing.T) {
			shell(t, victim, "rm -f "+recover.Program)
			before := controlPlaneRestarts(t)
			got := finish(t, recoverCommand(damagingSSH(t, ssh, damage.script), args), []string{"recover", args})
			t.Log(got.stderr)
			got.wantExit(t, damage.code)
			got.wantStderr(t, damage.says, "nothing was changed")
			if after := controlPlaneRestarts(t); after != before {
				t.Errorf("the control plane was restarted:\n%s\n%s", before, after)
			}
			wantConfigMap(t, "after", true)
		})
	}
	t.Run("a kubelet doesn't run", func(t *testing.T) {
		must(t, victim.Stop(t.Context(), cluster.Kubelet))
		recoverWith(t, args, 7).wantStderr(t, "nothing was changed: node1: the kubelet doesn't run", "systemctl start kubelet")
		must(t, victim.Start(t.Context(), cluster.Kubelet))
		waitReady(t)
	})
	t.Run("the time passes", func(t *testing.T) {
		must(t, victim.Freeze(t.Context(), cluster.Kubelet)) // so its control plane can't be stopped
		recoverWith(t, args+" --give-up-after 30s", 7).wantStderr(t, "the old data is back")
		must(t, victim.Thaw(t.Context(), cluster.Kubelet))
		waitReady(t)
		wantConfigMap(t, "after", true)
		w.in(t).want(original)
	})
}

// useSmallDisk moves etcd's data, the manifests, the journal and the job of a node to /run/disk, until the test ends.
func useSmallDisk(t *testing.T, n *cluster.Node) {
	t.Helper()
	move := func(script string) {
		ctx := context.WithoutCancel(t.Context())
		if err := n.Stop(ctx, cluster.Kubelet); err != nil {
			t.Fatal(err)
		}
		shell(t, n, "set -e; while pkill -9 -x etcd; do sleep 0.2; done; for d in /var/lib/etcd /etc/kubernetes "+recover.Home+"; do "+script+"; done")
		if err := n.Start(ctx, cluster.Kubelet); err != nil {
			t.Fatal(err)
		}
		waitReady(t)
	}
	forgetRecoveries(t)
	shell(t, n, "mkdir -p /run/disk && mount -t tmpfs -o size=1g tmpfs /run/disk")
	move("mkdir -p $d /run/disk$d; cp -a $d/. /run/disk$d; mount --bind /run/disk$d $d")
	t.Cleanup(func() {
		move("umount -l $d; rm -rf $d/member $d/recover $d/job; cp -a /run/disk$d/. $d; rm -f $d/recover/*.yaml")
		shell(t, n, "umount -l /run/disk")
	})
}

// damagingSSH returns a folder with an ssh that changes one byte of its input, if its command contains script.
func damagingSSH(t *testing.T, ssh, script string) string {
	t.Helper()
	dir := t.TempDir()
	text := fmt.Sprintf(`#!/bin/sh
case "$*" in *%[2]q*) ;; *) exec %[1]q "$@" ;; esac
{ dd bs=1 count=20000 status=none; dd bs=1 count=1 status=none | tr '\000-\377' '\001-\377\000'; cat; } | %[1]q "$@"
`, filepath.Join(ssh, "ssh"), script)
	if err := os.WriteFile(filepath.Join(dir, "ssh"), []byte(text), 0o700); err != nil {
		t.Fatal(err)
	}
	return dir
}

// awaitPhase waits until a node's journal has at least this phase, and returns the one that it has.
func awaitPhase(t *testing.T, n *cluster.Node, phase recover.Phase, limit time.Duration) recover.Phase {
	t.Helper()
	root, err := n.Root()
	if err != nil {
		t.Fatal(err)
	}
	for deadline := time.Now().Add(limit); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
		if j, _ := recover.ReadJournal(root + nodecheck.Kubernetes); j != nil && j.State.Plan != nil && j.State.Phase >= phase {
			return j.State.Phase
		}
	}
	return recover.Returned
}
