package restore

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

func TestRunRemovesWhatAKilledRunLeft(t *testing.T) {
	t.Parallel()
	needs.Unix(t, "locks")
	file, err := snapshot.Open(t.Context(), etcdtest.StartServer(t).Save(t))
	if err != nil {
		t.Fatal(err)
	}
	for name, dir := range map[string]string{"a new folder": filepath.Join(t.TempDir(), "etcd"), "an empty volume": t.TempDir()} {
		plan, err := NewPlan(file, Options{DataDir: dir})
		if err != nil {
			t.Fatal(err)
		}
		killed := &builder{plan: plan}
		if err := killed.prepare(t.Context()); err != nil {
			t.Fatal(err)
		}
		left := killed.works[0]
		if err := os.WriteFile(filepath.Join(left.dir, "db"), []byte("secret"), 0o600); err != nil || !durable.IsPartialName(filepath.Base(left.dir)) {
			t.Fatal(left.dir, err)
		}
		Sweep(dir)
		if _, err := os.Stat(left.dir); err != nil {
			t.Errorf("%s: the folder of a running restore: %v", name, err)
		}
		left.unlock()
		if _, err := Run(t.Context(), plan, nil); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if _, err := os.Stat(left.dir); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: %s is still there: %v", name, left.dir, err)
		}
	}
}
