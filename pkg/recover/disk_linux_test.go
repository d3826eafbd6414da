//go:build tools

package recover

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// TestToolDiskFull fills the disk that contains a node's data and journal at each step. Before anything is stopped, that
// ends the recovery. Later the node waits, and continues when there is space again.
func TestToolDiskFull(t *testing.T) {
	t.Parallel()
	disk := needs.SmallDisk(t, "512m")
	p, snapshot := rollBack(t, disk)
	ballast, err := os.Create(filepath.Join(disk, "ballast"))
	if err != nil {
		t.Fatal(err)
	}
	defer ballast.Close()
	fill := func(leave int64) {
		var fs syscall.Statfs_t
		for syscall.Statfs(disk, &fs) == nil && int64(fs.Bavail)*fs.Bsize > leave {
			info, _ := ballast.Stat()
			_ = syscall.Fallocate(int(ballast.Fd()), 0, info.Size(), int64(fs.Bavail)*fs.Bsize-leave) // etcd may have been faster
		}
	}
	empty := func() {
		if err := ballast.Truncate(0); err != nil {
			t.Fatal(err)
		}
	}

	fill(8 << 20)
	for i, part := range p.interrupt(nil, Options{}, Options{Snapshot: snapshot}, Options{}) {
		if err := part.wait(t); err == nil || !strings.Contains(err.Error(), ErrRefused.Error()) {
			t.Errorf("node%d ends with %v", i, err)
		}
	}
	p.wantKeys(configMaps+"after", configMaps+"none")
	empty()

	parts := p.interrupt(nil, Options{}, Options{Snapshot: snapshot}, Options{})
	for phase := Prepared; phase < Done; phase++ {
		for deadline := time.Now().Add(time.Minute); ; time.Sleep(5 * time.Millisecond) {
			if j, _ := ReadJournal(p.nodes[0].Kubernetes); j.State.Phase >= phase {
				break
			}
			if time.Now().After(deadline) {
				t.Fatalf("node0 does not come to %s:\n%s", phase, &parts[0].said)
			}
		}
		_ = parts[0].cmd.Process.Signal(syscall.SIGSTOP) // filling takes a moment
		fill(0)
		_ = parts[0].cmd.Process.Signal(syscall.SIGCONT)
		time.Sleep(3 * time.Second)
		empty()
	}
	for i, part := range parts {
		if err := part.wait(t); err != nil {
			t.Errorf("node%d: %v", i, err)
		}
	}
	if !strings.Contains(parts[0].said.String(), "no space left") {
		t.Errorf("node0 has not noticed:\n%s", &parts[0].said)
	}
	p.wantKeys(configMaps+"before", configMaps+"after")

	// A copy of the old data would fill the disk of the running etcd.
	if err := os.Truncate(database(p.nodes[0].old()), 1<<30); err != nil {
		t.Fatal(err)
	}
	if err := p.nodes[0].recover(Options{Back: true}).wait(t); err == nil || !strings.Contains(err.Error(), "not enough disk space") {
		t.Errorf("undo ends with %v", err)
	}
}
