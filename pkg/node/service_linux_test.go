package node

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node/nodetest"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// serviceHost is a node whose unit runs, and has no process.
type serviceHost struct {
	Host
	nodetest.Systemd
	t       *testing.T
	service Service
}

func newServiceHost(t *testing.T, kind Kind) serviceHost {
	t.Helper()
	root := t.TempDir()
	h := serviceHost{t: t, Systemd: nodetest.NewSystemd(t, root), service: Service{Unit: "a.service", File: root + "/etc/config.yaml", DataDir: root + "/data"}}
	var err error
	if h.Host, err = kind.Host(root+"/etc/kubernetes", h.service); err != nil {
		t.Fatal(err)
	}
	return h
}

// traces returns what a hold has left.
func (h serviceHost) traces() (found []string) {
	_ = filepath.WalkDir(h.Root+"/etc", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && (!entry.IsDir() || strings.HasSuffix(path, ".d")) {
			found = append(found, path)
		}
		return err
	})
	return found
}

func (h serviceHost) hold() {
	h.t.Helper()
	for range 2 { // the first call stops the unit
		if stopped, err := h.Hold(Etcd); stopped && err == nil {
			return
		}
	}
	h.t.Fatal("it does not stop")
}

func (h serviceHost) release(parts ...Part) {
	h.t.Helper()
	if err := h.Release(parts...); err != nil {
		h.t.Fatal(err)
	}
}

func TestHoldOfAUnit(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it starts many processes")
	for kind, parts := range map[Kind][]Part{EtcdService: {Etcd}, K3s: {Etcd, APIServer}} {
		for _, interrupted := range []string{"", "start --no-block a.service", "stop a.service", "daemon-reload"} {
			h := newServiceHost(t, kind)
			h.hold()
			h.Control("daemon-reload") // a reboot
			if h.Control("start", "a.service"); h.Wanted() {
				t.Errorf("%s starts while it is held", kind)
			}
			h.Set("fail", interrupted)
			_ = h.Release(parts...)
			if h.release(parts...); !h.Wanted() || h.traces() != nil {
				t.Errorf("%s, interrupted at %q: started %t, and left %q", kind, interrupted, h.Wanted(), h.traces())
			}
			h.Set("fail", "")
			h.Control("stop", "a.service")
			if h.release(parts...); h.Wanted() {
				t.Errorf("%s starts a unit that it has not held", kind)
			}
		}
	}
}

func TestK3sStartsEtcdFirst(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it starts many processes")
	h := newServiceHost(t, K3s)
	h.hold()
	if h.release(ControllerManager, Scheduler); h.Wanted() {
		t.Error("it starts for the controllers")
	}
	h.release(Etcd)
	text, err := os.ReadFile(h.service.File + ".d/zz-kubectl-etcd.yaml")
	if !h.Wanted() || !strings.Contains(string(text), "\ndisable-apiserver: true\n") {
		t.Errorf("started %t, with %q, %v", h.Wanted(), text, err)
	}
	if err := h.Kill(APIServer, Scheduler); err != nil || !h.Wanted() {
		t.Errorf("it has stopped the etcd that was released: %v", err)
	}
	h.Set("fail", "start --no-block a.service")
	if err := h.Release(APIServer); err == nil || h.Wanted() {
		t.Errorf("it goes on without a restart: %v", err)
	}
	if h.release(APIServer); !h.Wanted() || h.traces() != nil {
		t.Errorf("started %t, and left %q", h.Wanted(), h.traces())
	}
}

func TestKillOfAUnit(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it waits for a process")
	h, process := newServiceHost(t, EtcdService), exec.CommandContext(t.Context(), "sleep", "600")
	if err := process.Start(); err != nil {
		t.Fatal(err)
	}
	h.Runs(process.Process.Pid)
	if err := h.Kill(Etcd); err != nil || !h.Wanted() {
		t.Errorf("it has stopped a unit that is not held: %v", err)
	}
	for range 2 {
		if stopped, err := h.Hold(Etcd); stopped || err != nil {
			t.Errorf("with a process: %t, %v", stopped, err)
		}
	}
	if err := h.Kill(Etcd); err != nil {
		t.Fatal(err)
	}
	if err := process.Wait(); err == nil || !strings.Contains(err.Error(), "killed") {
		t.Errorf("it ends with %v", err)
	}
}

func TestUnitsThatCantBeHeld(t *testing.T) {
	t.Parallel()
	h := newServiceHost(t, EtcdService)
	want := func(words string) {
		t.Helper()
		if err := h.service.Check(h.Root + "/etc/kubernetes"); (err == nil) != (words == "") || err != nil && !strings.Contains(err.Error(), words) {
			t.Errorf("got %v, want %q", err, words)
		}
	}
	dir := filepath.Join(h.service.DataDir, "member", "snap")
	made := os.MkdirAll(dir, 0o700)
	database, err := os.Create(filepath.Join(dir, "db"))
	if err := errors.Join(made, err, unix.Flock(int(database.Fd()), unix.LOCK_EX)); err != nil {
		t.Fatal(err)
	}
	defer database.Close()
	want("")
	h.Control("stop", "a.service")
	want("it runs although the unit a.service doesn't")
	if stopped, err := h.Hold(Etcd); stopped || err == nil {
		t.Errorf("with an etcd outside the unit: %t, %v", stopped, err)
	}
	for load := range slices.Chunk([]string{"masked", "is masked", "not-found", "has no unit a.service"}, 2) {
		h.Set("load", load[0])
		want(load[1])
	}
	if err := os.Remove(h.Root + "/usr/bin/systemctl"); err != nil {
		t.Fatal(err)
	}
	want("without systemd")
}
