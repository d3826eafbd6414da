//go:build tools && linux

package onnode

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
)

const etcdManifest = "/etc/kubernetes/manifests/etcd.yaml"

// TestMain is also the program on the node.
func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == "kubectl-etcd" {
		os.Exit(cmd.Main(context.Background(), os.Args[1:], genericiooptions.IOStreams{In: os.Stdin, Out: os.Stdout, ErrOut: os.Stderr}))
	}
	os.Exit(m.Run())
}

// onNode runs the test again as process 1 of a new node, so that all that it starts ends with it.
func onNode(t *testing.T, test func()) {
	t.Helper()
	const marker = "KUBECTL_ETCD_TEST_NODE"
	program, err := os.Executable()
	must(t, err)
	if os.Getenv(marker) != "" {
		setUp(t, program)
		test()
		return
	}
	t.Parallel()
	inner := exec.CommandContext(t.Context(), program, "-test.run=^"+t.Name()+"$", "-test.timeout=4m")
	inner.Env = []string{marker + "=1", "PATH=" + os.Getenv("PATH"), "KUBECONFIG=" + os.DevNull}
	inner.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWNS | syscall.CLONE_NEWNET | syscall.CLONE_NEWPID,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}},
	}
	if out, err := inner.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

func setUp(t *testing.T, program string) {
	t.Helper()
	must(t, errors.Join(unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""), unix.Mount("proc", "/proc", "proc", 0, "")))
	own, err := os.Open(program) // its folder may be among those that are hidden
	must(t, err)
	defer own.Close()
	for _, dir := range []string{"/etc", "/var/lib", "/run", "/sys"} {
		must(t, unix.Mount("tmpfs", dir, "tmpfs", 0, ""))
	}
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	must(t, err)
	loopback, err := unix.NewIfreq("lo")
	must(t, err)
	loopback.SetUint16(unix.IFF_UP)
	must(t, unix.IoctlIfreq(socket, unix.SIOCSIFFLAGS, loopback))

	put(t, recover.Program, "")
	must(t, unix.Mount(fmt.Sprint("/proc/self/fd/", own.Fd()), recover.Program, "", unix.MS_BIND, ""))
	put(t, "/etc/kubernetes/pki/etcd/ca.crt", "")
	put(t, "/etc/kubernetes/pki/etcd/ca.key", "-----BEGIN KEY-----\nAAAA\n-----END KEY-----\n")
	put(t, etcdManifest, before)
	for _, name := range []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler"} {
		put(t, "/etc/kubernetes/manifests/"+name+".yaml", manifest(name))
	}
}

func manifest(name string, flags ...string) string {
	return fmt.Sprintf("kind: Pod\nmetadata: {name: %s, namespace: kube-system}\nspec:\n  volumes: [{name: data, hostPath: {path: /var/lib/etcd}}]\n"+
		"  containers:\n  - name: %[1]s\n    volumeMounts: [{name: data, mountPath: /var/lib/etcd}]\n    command:\n    - %s\n",
		name, strings.Join(append([]string{name}, flags...), "\n    - "))
}

// The manifests of etcd before and after a restart.
var (
	before = manifest("etcd", "--name=node0", "--data-dir=/var/lib/etcd", "--initial-advertise-peer-urls=https://127.0.0.1:2380", "--listen-metrics-urls=http://127.0.0.1:2381")
	after  = before + "    - --snapshot-count=5000\n"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func put(t *testing.T, path, text string) {
	t.Helper()
	must(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)))
}

// read returns "" for a missing file.
func read(path string) string {
	text, _ := os.ReadFile(path)
	return string(text)
}

// run runs the program, and returns its exit code and all its output.
func run(t *testing.T, stdin io.Reader, args ...string) (code int, out string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c := exec.CommandContext(ctx, recover.Program, args...)
	c.Stdin = stdin
	text, _ := c.CombinedOutput()
	return c.ProcessState.ExitCode(), string(text)
}

// begin starts the program, and returns the file with its output.
func begin(t *testing.T, args ...string) (c *exec.Cmd, output string) {
	t.Helper()
	return beginWith(t, nil, args...)
}

func beginWith(t *testing.T, stdin io.Reader, args ...string) (c *exec.Cmd, output string) {
	t.Helper()
	file, err := os.CreateTemp("/run", "")
	must(t, err)
	c = exec.CommandContext(t.Context(), recover.Program, args...)
	c.Stdin, c.Stdout, c.Stderr = stdin, file, file
	must(t, errors.Join(c.Start(), file.Close()))
	return c, file.Name()
}

// processes returns the IDs of the processes that have a text in their command line.
func processes(text string) (pids []int) {
	files, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, file := range files {
		var pid int
		if _, err := fmt.Sscanf(file, "/proc/%d/", &pid); err == nil && strings.Contains(strings.ReplaceAll(read(file), "\x00", " "), text) {
			pids = append(pids, pid)
		}
	}
	return pids
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for began := time.Now(); !holds(); time.Sleep(50 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			t.Fatalf("waited in vain until %s", what)
		}
	}
}

func wantText(t *testing.T, got string, want ...string) {
	t.Helper()
	for _, text := range want {
		if !strings.Contains(got, text) {
			t.Errorf("%q is missing in:\n%s", text, got)
		}
	}
}
