package recover

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// moveLog restarts a node's etcd with --wal-dir. Like an administrator who has copied it, it leaves the old log behind.
func (n *testNode) moveLog() {
	n.t.Helper()
	defer n.halt()()
	n.LogDir = filepath.Join(n.t.TempDir(), "wal")
	pod, err := discover.ReadStaticPod(n.manifest(etcdPod))
	if err := errors.Join(err, os.CopyFS(n.LogDir, os.DirFS(filepath.Join(n.DataDir, "member", "wal")))); err != nil {
		n.t.Fatal(err)
	}
	put(n.t, n.Kubernetes, map[string]string{"manifests/etcd.yaml": manifest(n.t, append(pod.Spec.Containers[0].Command, "--wal-dir="+n.LogDir)...)})
}

func TestLogInAnotherFolder(t *testing.T) {
	t.Parallel()
	p, snapshot := rollBack(t)
	for _, n := range p.nodes {
		n.moveLog()
	}
	write(t, p.nodes[0].open(), configMaps+"moved")
	p.recover(Options{}, Options{Snapshot: snapshot}, Options{})
	p.wantKeys(configMaps+"before", configMaps+"moved")
	write(t, p.nodes[0].open(), configMaps+"lost")
	p.recover(Options{Back: true}, Options{Back: true}, Options{Back: true})
	p.wantKeys(configMaps+"moved", configMaps+"lost")

	write(t, p.nodes[0].open(), configMaps+"saved")
	for _, n := range p.nodes[1:] { // the database is gone, and the log on its own disk is not
		resume := n.halt()
		put(t, n.DataDir, map[string]string{"member/snap/db": "broken"})
		resume()
	}
	p.recover(Options{Survivor: true}, Options{}, Options{})
	p.wantKeys(configMaps+"saved", configMaps+"lost")
}

// failsAfter is a context that ends when it has been asked a number of times.
type failsAfter struct {
	context.Context //nolint:containedctx // it is one
	left            *int
}

func (f failsAfter) Err() error {
	if *f.left--; *f.left < 0 {
		return context.Canceled
	}
	return nil
}

// The copying of logs is interrupted at every read. Then the swap is repeated or undone, also with an interruption.
func TestInterruptedSwapOfLogs(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it writes and syncs many files")
	for _, logDir := range []string{"log", "etcd/member/log"} {
		for reads, interrupted := 0, true; interrupted; reads++ {
			for _, back := range []bool{false, true} {
				root := t.TempDir()
				n := &Node{nodecheck.Node{DataDir: filepath.Join(root, "etcd"), LogDir: filepath.Join(root, logDir)}}
				put(t, root, map[string]string{
					"etcd/member/snap/db": "old", "etcd/member/wal/0.wal": "stale", logDir + "/1.wal": "old", logDir + "/2.wal": "old",
					"etcd/recover/new/member/snap/db": "new", "etcd/recover/new/member/wal/0.wal": "new",
				})
				interrupted = n.install(failsAfter{t.Context(), new(reads)}) != nil
				if reads == 0 && !interrupted {
					t.Fatal("nothing was interrupted")
				}
				finish, want := n.install, []string{"db new", "0.wal new", "db old", "1.wal old", "2.wal old"}
				if back {
					finish, want = n.reinstall, want[2:]
				}
				_ = finish(failsAfter{t.Context(), new(reads / 2)}) // it may be interrupted
				if err := errors.Join(finish(t.Context()), finish(t.Context())); err != nil {
					t.Fatal(err)
				}
				got := slices.Concat(contents(t, n.DataDir, "member", "snap"), contents(t, n.LogDir),
					contents(t, n.DataDir, "member", "wal"), contents(t, n.old(), "member", "snap"), contents(t, n.old(), "member", "wal"))
				if diff := cmp.Diff(want, got); diff != "" {
					t.Errorf("%s, after %d reads, back %t (-want +got):\n%s", logDir, reads, back, diff)
				}
			}
		}
	}
}

// contents returns the name and the text of each file in a folder.
func contents(t *testing.T, path ...string) (files []string) {
	t.Helper()
	entries, err := os.ReadDir(filepath.Join(path...))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	for _, entry := range entries {
		text, err := os.ReadFile(filepath.Join(filepath.Join(path...), entry.Name()))
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, entry.Name()+" "+strings.TrimSpace(string(text)))
	}
	return files
}

// A node with a damaged page must not be chosen as the survivor.
func TestDamagedPageIsFound(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	for i := range 100 {
		etcdtest.Put(t, cluster.Open(0).Raw(), fmt.Sprint("key", i, "."), strings.Repeat("v", 400))
	}
	cluster.Members[0].Stop()
	n := &Node{nodecheck.Node{DataDir: cluster.Members[0].Dir}}
	_, index, intact := n.damage(t.Context())
	data, err := os.ReadFile(database(n.DataDir))
	if err := errors.Join(intact, err); err != nil || index < 100 {
		t.Fatal(index, err)
	}
	for page := range slices.Chunk(data, os.Getpagesize()) {
		if bytes.Contains(page, []byte("key50.")) {
			clear(page)
		}
	}
	put(t, n.DataDir, map[string]string{"member/snap/db": string(data)})
	if _, _, err := n.damage(t.Context()); !errors.Is(err, snapshot.ErrDamaged) {
		t.Errorf("got %v", err)
	}
}
