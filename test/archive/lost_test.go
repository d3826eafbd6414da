package archive

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// TestDocumentIsPutBack: a bucket's rule deletes timeline.json while the writer runs, and while it doesn't. A copy of
// the timeline under a later name, without a document, doesn't take its place.
func TestDocumentIsPutBack(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client, a, w := cluster.Clients()[0], newArchived(t, t.TempDir()), truth{}
	f := a.follow(cluster.Clients(), func(o *backup.ArchiveOptions) { o.Every = 200 * time.Millisecond })
	f.base()
	archive, list := a.timelines()
	folder := filepath.Join(archive.Location(), string(list[0].Timeline.ID))
	remove := func() {
		if err := os.Remove(filepath.Join(folder, "timeline.json")); err != nil {
			t.Fatal(err)
		}
	}
	remove()
	seen := 0
	f.until("a count of bases", func() bool { seen = f.bases; return true })
	f.until("two more bases", func() bool { return f.bases >= seen+2 })
	f.reached(w.puts(t, client, 3))
	f.stop()
	if _, list := a.timelines(); list[0].Timeline.Reason != store.First {
		t.Errorf("the running writer put back %+v", list[0].Timeline)
	}

	remove()
	planted := filepath.Join(archive.Location(), string(store.NewTimelineID(time.Now().Add(time.Hour), 1)))
	if err := os.CopyFS(planted, os.DirFS(folder)); err != nil {
		t.Fatal(err)
	}
	f = a.follow(cluster.Clients(), nil)
	f.reached(w.puts(t, client, 3))
	f.stop()
	if err := os.RemoveAll(planted); err != nil {
		t.Fatal(err)
	}
	a.want(w)
}
