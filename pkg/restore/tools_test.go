//go:build tools

package restore

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// The step waits only for the etcd with this data directory. The directory belongs to this test,
// because other etcds may run here.
func TestToolNextStepsWaitForTheirEtcd(t *testing.T) {
	needs.Linux(t, "the commands for a node use its programs")
	needs.Programs(t, "pgrep")
	t.Parallel()
	dir := t.TempDir()
	for _, s := range NextSteps(kubeadmPlan(t), StepOptions{DataDirFlag: dir + "/etcd-events"}) {
		if s.ID != "stopped" {
			continue
		}
		command := strings.Replace(s.Commands[0], "pgrep -x kube-apiserver ||", "", 1)
		if !waitsFor(t, command, "--data-dir="+dir+"/etcd-events") {
			t.Errorf("it does not wait: %s", command)
		}
		if !waitsFor(t, command, "--data-dir", dir+"/etcd-events") {
			t.Errorf("it does not wait for a flag of two words: %s", command)
		}
		if waitsFor(t, command, "--data-dir="+dir+"/etcd") {
			t.Errorf("it waits for the other etcd: %s", command)
		}
	}
}

// waitsFor reports whether command waits while there is a process "etcd … --name=a FLAG". It gives
// up after two seconds.
func waitsFor(t *testing.T, command string, flag ...string) bool {
	t.Helper()
	etcd := exec.Command("sh")
	etcd.Args = append([]string{"etcd", "-c", "read nothing", "--name=a"}, flag...)
	stdin, err := etcd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := etcd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		_ = stdin.Close()
		_ = etcd.Wait()
	}()
	return exec.Command("sh", "-c", strings.Replace(command, "timeout 180", "timeout 2", 1)).Run() != nil
}
