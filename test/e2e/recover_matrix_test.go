//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover/remote"
	"github.com/kubectl-etcd/kubectl-etcd/test/cluster"
)

// TestRecoverInterrupted runs one recovery for each kind of fault, and causes that fault after each step.
func TestRecoverInterrupted(t *testing.T) {
	ssh, victim, other := sshFolder(t), node(t, "node1"), node(t, "node2")
	args := takeBackup(t).Path + " " + allBySSH + " --yes"
	var (
		caller *exec.Cmd
		wait   func() result
	)
	call := func(t *testing.T) {
		caller = recoverCommand(ssh, args)
		wait = begin(t, caller, []string{"recover", args})
	}
	must := func(t *testing.T, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, fault := range []struct {
		name  string
		cause func(*testing.T)
	}{
		{"the caller is killed", func(t *testing.T) {
			must(t, caller.Process.Kill())
			wait()
			call(t)
		}},
		{"the processes on all nodes are killed", func(t *testing.T) {
			for _, n := range shared.Nodes() {
				shell(t, n, "pkill -9 -f '^../kubectl-etcd recover serve' || test "+n.Name+" != "+victim.Name)
			}
		}},
		{"the network between two nodes is cut", func(t *testing.T) {
			must(t, victim.Cut(t.Context(), other))
			time.Sleep(5 * time.Second)
			must(t, victim.Mend(t.Context()))
		}},
		{"a node loses power", func(t *testing.T) {
			must(t, victim.Stop(t.Context(), cluster.Machine))
			must(t, victim.Start(t.Context(), cluster.Machine))
		}},
	} {
		passed := t.Run(fault.name, func(t *testing.T) {
			forgetRecoveries(t)
			kubectl(t, "create", "configmap", "-n", "default", "after")
			call(t)
			t.Cleanup(func() { _ = caller.Process.Kill() })
			for phase := recover.Joined; phase < recover.Done; phase++ {
				reached := awaitPhase(victim, phase)
				if reached < phase {
					_ = caller.Process.Kill()
					t.Fatalf("%s does not come to %s:\n%s", victim.Name, phase, wait().stderr)
				}
				if reached == recover.Done {
					break
				}
				t.Logf("when %s is %s", victim.Name, reached)
				fault.cause(t)
			}
			got := wait()
			t.Log(got.stderr + got.stdout)
			got.wantExit(t, 0)
			wantRecovered(t, got.stdout)
			wantConfigMap(t, "after", false)
		})
		if !passed {
			return
		}
	}

	kubectl(t, "create", "configmap", "-n", "default", "after")
	t.Cleanup(func() { kubectl(t, "delete", "configmap", "-n", "default", "after") })
	t.Run("a disk is full", func(t *testing.T) {
		shell(t, victim, "mount -t tmpfs -o size=8m tmpfs /var/lib/etcd/recover")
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
			shell(t, victim, "rm -f "+remote.Program)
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
	t.Run("the time passes", func(t *testing.T) {
		must(t, victim.Stop(t.Context(), cluster.Kubelet)) // so its control plane can't be stopped
		recoverWith(t, args+" --give-up-after 30s", 7).wantStderr(t, "the old data is back")
		must(t, victim.Start(t.Context(), cluster.Kubelet))
		waitReady(t)
		wantConfigMap(t, "after", true)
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
func awaitPhase(n *cluster.Node, phase recover.Phase) recover.Phase {
	for deadline := time.Now().Add(4 * time.Minute); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
		if j, _ := recover.ReadJournal(n.Path(recover.Kubernetes)); j != nil && j.State.Plan != nil && j.State.Phase >= phase {
			return j.State.Phase
		}
	}
	return recover.Returned
}
