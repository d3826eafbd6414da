package archive

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// TestHistoryFromArchive: the diff of an object's first change is computed from the preceding base.
func TestHistoryFromArchive(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client := cluster.Clients()[0]
	a := newArchived(t, t.TempDir())
	const key = "/registry/namespaces/shop"
	put := func(team string) {
		shop := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop", Labels: map[string]string{"team": team}}}
		etcdtest.Put(t, client.Raw(), key, string(registrytest.Stored(t, shop)))
	}
	put("a")
	f := a.follow(cluster.Clients(), nil)
	f.base()
	put("b")
	f.reached(truth{}.puts(t, client, 3))
	put("c")
	if _, err := client.Raw().Delete(t.Context(), key); err != nil {
		t.Fatal(err)
	}
	f.reached(truth{}.puts(t, client, 3))
	f.stop()
	archive, list := a.timelines()
	var got []string
	for edit, err := range past.ArchivedHistory(t.Context(), archive, list[0], list[0].Cover(), key, nil, t.TempDir()) {
		if err != nil {
			t.Fatal(err)
		}
		if edit.At.IsZero() {
			t.Errorf("revision %d has no time", edit.Revision)
		}
		got = append(got, strings.TrimSpace(edit.Action+" "+fmt.Sprint(edit.Fields)))
	}
	if got, want := strings.Join(got, "\n"), "changed [{.metadata.labels.team a b}]\nchanged [{.metadata.labels.team b c}]\ndeleted []"; got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

// TestNeverChanged: we can tell that an object still existed at the archive's end without reading all of
// the archive's changes, even if none of them touches that object.
func TestNeverChanged(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client := cluster.Clients()[0]
	a := newArchived(t, t.TempDir())
	etcdtest.Put(t, client.Raw(), "/registry/namespaces/shop", string(registrytest.Stored(t, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop"}})))
	f := a.follow(cluster.Clients(), nil)
	f.base()
	f.reached(truth{}.puts(t, client, 3))
	base, err := backup.TakeBase(t.Context(), backup.ArchiveOptions{Archive: a.writer(), Sources: sourcesOf(cluster.Clients()), ScratchDir: t.TempDir(), Random: func() uint32 { return 7 }})
	if err != nil {
		t.Fatal(err)
	}
	for range 20 { // more than the base has
		value := make([]byte, 100_000)
		_, _ = rand.Read(value)
		etcdtest.Put(t, client.Raw(), "large", string(value))
	}
	f.reached(truth{}.puts(t, client, 1))
	f.stop()
	archive, list := a.timelines()
	if err := os.RemoveAll(filepath.Join(archive.Location(), string(list[0].Timeline.ID), "index")); err != nil { // with it, nothing is read
		t.Fatal(err)
	}
	for _, s := range list[0].Segments {
		if s.Last <= base.Info.Last {
			if err := os.Remove(a.path(t, s)); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, exists := range []bool{false, true} {
		for name, want := range map[string]error{"shop": past.ErrNotDeleted, "nobody": store.ErrNotFound} { // the latter needs data that is gone
			if found, err := past.FindArchivedDeletion(t.Context(), archive, list[0], "/registry/namespaces/"+name, exists, false, nil, t.TempDir()); !errors.Is(err, want) {
				t.Errorf("%s: got %+v, %v; want %v", name, found, err, want)
			}
		}
	}
}
