//go:build tools

package archive

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// TestToolDiskFull: if the scratch disk is full, no base is taken, the error says why, and changes are
// still archived.
func TestToolDiskFull(t *testing.T) {
	small := needs.SmallDisk(t, "1m")
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client := cluster.Clients()[0]
	for i := range 40 {
		etcdtest.Put(t, client.Raw(), fmt.Sprintf("big%d", i), noise(64<<10))
	}
	a := newArchived(t, t.TempDir())
	f := a.follow(cluster.Clients(), func(o *backup.ArchiveOptions) { o.ScratchDir = small })
	f.until("the error", func() bool {
		return strings.Contains(fmt.Sprint(errors.Join(f.errs...)), "no space left on device")
	})
	f.reached(truth{}.puts(t, client, 3))
	f.cancel()
	if err := <-f.ended; err == nil {
		t.Error("a writer that was stopped ended without an error")
	}
	if left := files(t, small); len(left) > 0 {
		t.Errorf("left in the scratch folder: %v", left)
	}
	_, list := a.timelines()
	if len(list) != 1 || len(list[0].Bases) != 0 {
		t.Errorf("there is a base that could not be read back: %+v", list)
	}
}
