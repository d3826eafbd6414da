package node

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// newHost returns a host with a manifest for one part.
func newHost(t *testing.T, p Part, containers string) StaticPods {
	t.Helper()
	s := StaticPods{Kubernetes: t.TempDir()}
	if err := errors.Join(os.Mkdir(filepath.Dir(s.Config(p)), 0o700), os.Mkdir(filepath.Dir(s.Held(p)), 0o700), WriteFile(s.Config(p), manifest(containers))); err != nil {
		t.Fatal(err)
	}
	return s
}

func manifest(containers string) string {
	return "{kind: Pod, spec: {containers: [" + containers + "]}}"
}

// TestMain is also an idle process under the name of a part.
func TestMain(m *testing.M) {
	if os.Getenv("KUBECTL_ETCD_TEST_IDLE") != "" {
		_, _ = os.Stdin.Read([]byte{0})
		return
	}
	m.Run()
}

// testStart starts a process with a command line. It ends with the test.
func testStart(t *testing.T, argv ...string) (pid int) {
	t.Helper()
	c := &exec.Cmd{Path: "/proc/self/exe", Args: argv, Env: []string{"KUBECTL_ETCD_TEST_IDLE=1"}}
	in, err := c.StdinPipe()
	if err := errors.Join(err, c.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { in.Close(); _ = c.Wait() })
	for processes(func(has []string) bool { return slices.Equal(has, argv) }) == nil { // /proc shows it a moment after the start
		time.Sleep(10 * time.Millisecond)
	}
	return c.Process.Pid
}

// TestHold takes a manifest away and gives it back. It never writes over one.
func TestHold(t *testing.T) {
	s := newHost(t, Etcd, "{command: [etcd, --name="+t.Name()+"]}")
	want := func(file string) {
		t.Helper()
		if has, _ := filepath.Glob(filepath.Join(s.Kubernetes, "*", "*")); !slices.Equal(has, []string{filepath.Join(s.Kubernetes, file)}) || s.Setting(Etcd, "name") != t.Name() {
			t.Errorf("got %q with the name %q, want %s", has, s.Setting(Etcd, "name"), file)
		}
	}
	for range 2 {
		if stopped, err := s.Hold(Etcd); !stopped || err != nil {
			t.Errorf("hold = %t, %v", stopped, err)
		}
		want("recover/etcd.yaml")
	}
	for range 2 {
		if err := s.Release(Etcd); err != nil {
			t.Error(err)
		}
		want("manifests/etcd.yaml")
	}
	if err := WriteFile(s.Held(Etcd), manifest("{}")); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Hold(Etcd); err == nil {
		t.Error("it has two manifests, and chose one")
	}
}

// A pod whose manifest has a variable has not stopped while its process runs, and a sidecar's twin is not its own.
func TestProcessesOfAPatchedPod(t *testing.T) {
	dir := t.TempDir()
	testStart(t, "sidecar", dir)
	pid := testStart(t, string(Scheduler), "--dir="+dir, "--node=node0")
	s := newHost(t, Scheduler, fmt.Sprintf(`{command: [sidecar, %q]}, {command: [%s, "--dir=%[1]s", "--node=$(NODE)"]}`, dir, Scheduler))
	if stopped, err := s.Hold(Scheduler); stopped || err != nil {
		t.Errorf("hold = %t, %v", stopped, err)
	}
	if pids, err := s.processes([]Part{Scheduler}); err != nil || !slices.Equal(pids, []int{pid}) {
		t.Errorf("got %v, want %d: %v", pids, pid, err)
	}
	if got := newHost(t, Etcd, `{image: "alpine:3.7.3"}, {image: "etcd:3.5.21-0", command: [etcd]}`).EtcdVersion(); got != "3.5" {
		t.Errorf("the data is prepared for etcd %q", got)
	}
}

// The kubelet may not have noticed yet that a manifest was changed just before it was held.
func TestHoldAfterAChange(t *testing.T) {
	peer := func(port int) string {
		return fmt.Sprintf("--initial-advertise-peer-urls=unix://%d:%d", os.Getpid(), port)
	}
	s := newHost(t, Etcd, fmt.Sprintf(`{command: [etcd, --name=node0, %q]}`, peer(2380)))
	testStart(t, "etcd", "--name=node0", peer(2382))
	if stopped, err := s.Hold(Etcd); !stopped || err != nil {
		t.Errorf("beside the etcd for Events: hold = %t, %v", stopped, err)
	}
	testStart(t, "etcd", "--name=node0", peer(2380), "--snapshot-count=5000")
	if stopped, err := s.Hold(Etcd); stopped || err != nil {
		t.Errorf("with the flags of an earlier manifest: hold = %t, %v", stopped, err)
	}
}

func TestEtcdProcess(t *testing.T) {
	needs.Time(t, "it waits for a process")
	dir := "--data-dir=" + t.TempDir()
	pid := testStart(t, "/usr/local/bin/etcd", dir, "--name=node0", "--a=1")
	for args, want := range map[string]int{`"--name=$(NODE)", --a=1`: pid, `--name=node0, --a=2`: 0, `--name=node0, "--a=$1"`: 0, `--name=node0`: 0} {
		if got := (StaticPods{}).EtcdProcess(manifest("{command: [etcd, " + dir + "], args: [" + args + "]}")); got != want {
			t.Errorf("%s: process %d, want %d", args, got, want)
		}
	}
}

func TestManifestIsAPipe(t *testing.T) {
	s := newHost(t, Etcd, "{}")
	if err := syscall.Mkfifo(s.Config(APIServer), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := s.File(APIServer, "etcd-cafile"); err == nil {
		t.Error("it was read")
	}
}

func TestLastWords(t *testing.T) {
	dir := t.TempDir()
	s := StaticPods{Kubernetes: dir}
	const log = `2026-01-01T00:00:00Z stderr F {"level":"warn","msg":"failed to verify flags","error":"the reason"}
2026-01-01T00:00:00Z stderr F {"level":"info","msg":"closing"}
`
	for _, file := range []string{"kube-system_etcd-node0_uid/etcd/0.log", "kube-system_etcd-events-node0_uid/etcd/0.log", "manifests/etcd-events.yaml"} {
		path := filepath.Join(dir, file)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(log), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	logs := s.logs(dir, "etcd", "etcd")
	if len(logs) != 1 || logs[0] != filepath.Join(dir, "kube-system_etcd-node0_uid/etcd/0.log") {
		t.Errorf("the logs of the main etcd are %q", logs)
	}
	if got, none := lastWords(logs, time.Now().Add(-time.Hour)), lastWords(logs, time.Now().Add(time.Hour)); got != "the reason" || none != "" {
		t.Errorf("got %q, and from before the restart %q", got, none)
	}
}
