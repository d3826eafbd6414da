//go:build e2e

package versions

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/process"
)

// mostUsual is more than an idle member needs for the data of any shape. What it has beyond that is the garbage of its start, which
// would be room for the readers.
const mostUsual = 64e6

// keptMember is an etcd that keeps its data between runs.
type keptMember struct{ binary, dir, client, peer string }

// start runs the member in a cgroup without a limit, until the test ends. It takes snapshots of raft often, so that it holds few values
// of the log.
func (m keptMember) start(t *testing.T) *runningMember {
	t.Helper()
	group := newCgroup(t)
	line := group.enclose(m.binary, "--name=m0", "--data-dir="+m.dir, "--initial-cluster=m0="+m.peer, "--initial-advertise-peer-urls="+m.peer,
		"--listen-peer-urls="+m.peer, "--advertise-client-urls="+m.client, "--listen-client-urls="+m.client,
		"--snapshot-count=20", "--enable-pprof", "--log-level=error")
	etcd := exec.Command(line[0], line[1:]...) //nolint:noctx // process.Start ends it
	// It has no GOMEMLIMIT, as in kubeadm's pod.
	etcd.Env, etcd.SysProcAttr = []string{}, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	process.Start(t, etcd)
	connect(t, m.client)
	return &runningMember{cgroup: group, process: etcd.Process}
}

// startLimited is start, with a limit of headroom above the member's usual need.
func (m keptMember) startLimited(t *testing.T) *runningMember {
	t.Helper()
	r := m.start(t)
	for end, earlier := time.Now().Add(time.Minute), int64(0); ; earlier = r.usual {
		must(t, process.Answers(t.Context(), m.client+"/debug/pprof/heap?gc=1"))
		time.Sleep(200 * time.Millisecond)
		r.usual = r.memory()
		if r.usual < min(mostUsual, earlier+1e6) && r.usual > earlier-1e6 {
			break
		}
		if time.Now().After(end) {
			t.Fatalf("the idle member has %d MB", r.usual/1e6)
		}
	}
	r.setLimit(t, r.usual+headroom)
	return r
}

type runningMember struct {
	cgroup
	process *os.Process
	usual   int64 // bytes
}

// memory returns the bytes that the kernel can't take back without swap, or 0 if the member has ended.
func (r *runningMember) memory() int64 {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", r.process.Pid))
	_, rest, _ := strings.Cut(string(status), "RssAnon:")
	var kibibytes int64
	_, _ = fmt.Sscan(rest, &kibibytes)
	return kibibytes << 10
}

// stop kills the member, and waits until its files and ports are free.
func (r *runningMember) stop() {
	_ = r.process.Kill() // the kernel may have done that
	for r.process.Signal(syscall.Signal(0)) == nil {
		time.Sleep(10 * time.Millisecond)
	}
}
