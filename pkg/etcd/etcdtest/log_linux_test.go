package etcdtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"go.etcd.io/etcd/server/v3/storage/datadir"
)

// lendLog gives a copy of a running member's log file to a child process that lives for two seconds, and returns its path.
func lendLog(t *testing.T, dir string) string {
	t.Helper()
	links, _ := filepath.Glob("/proc/self/fd/*")
	for _, link := range links {
		path, _ := os.Readlink(link)
		if filepath.Ext(path) != ".wal" || filepath.Dir(path) != datadir.ToWALDir(dir) {
			continue
		}
		fd, _ := strconv.Atoi(filepath.Base(link))
		copied, err := syscall.Dup(fd)
		must(t, "copy the open log", err)
		child := exec.CommandContext(t.Context(), "sleep", "2")
		child.ExtraFiles = []*os.File{os.NewFile(uintptr(copied), path)}
		must(t, "start a child", child.Start())
		must(t, "close the copy", child.ExtraFiles[0].Close())
		t.Cleanup(func() { _ = child.Wait() })
		return path
	}
	t.Fatalf("no log in %s is open", dir)
	return ""
}

func TestAStoppedMembersLogIsFree(t *testing.T) {
	m := Start(t, 1, Options{Plain: true}).Members[0]
	path := lendLog(t, m.Dir)
	if !locked(path) {
		t.Fatal("the log of a running member is not locked")
	}
	m.Stop()
	if locked(path) {
		t.Error("the log is still locked")
	}
}

func TestAnEtcdWaitsForItsLog(t *testing.T) {
	config := Config(t.TempDir())
	first := StartServers(t, config)[0]
	first.Put(t, "key", "value")
	lendLog(t, config.Dir)
	first.Stop()
	if got := StartServers(t, config)[0].Get(t, "key"); got.Count != 1 {
		t.Errorf("the second start has %d keys, want 1", got.Count)
	}
}
