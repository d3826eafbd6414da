package archive

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

const shopKey = "/registry/namespaces/shop"

// shopArchive returns an archive of six segments. The second changes the namespace shop, and the fifth ends it.
func shopArchive(t *testing.T, end clientv3.Op) (*archived, *etcd.Client) {
	t.Helper()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client, a := cluster.Clients()[0], newArchived(t, t.TempDir())
	put := func(team string) {
		shop := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop", Labels: map[string]string{"team": team}}}
		etcdtest.Put(t, client.Raw(), shopKey, string(registrytest.Stored(t, shop)))
	}
	put("a")
	truth{}.puts(t, client, 1)
	f := a.follow(cluster.Clients(), nil)
	f.base()
	for i := range 6 {
		switch i {
		case 1:
			put("b")
		case 4:
			if _, err := client.Raw().Do(t.Context(), end); err != nil {
				t.Fatal(err)
			}
		}
		f.reached(truth{}.puts(t, client, 1))
	}
	f.stop()
	return a, client
}

// searchShop returns what history and undelete find, and how many segments they may read for it.
func (a *archived) searchShop() (answer string, segments int) {
	a.t.Helper()
	ctx := a.t.Context()
	archive, list := a.timelines()
	for edit, err := range past.ArchivedHistory(ctx, archive, list[0], list[0].Cover(), shopKey, nil, a.t.TempDir()) {
		if err != nil {
			a.t.Fatal(err)
		}
		answer += fmt.Sprintln(edit.Action, edit.Fields)
	}
	deletion, err := past.FindArchivedDeletion(ctx, archive, list[0], shopKey, false, false, nil, a.t.TempDir())
	if err != nil {
		a.t.Fatal(err)
	}
	return answer + fmt.Sprint("gone in ", deletion.Gone), len(archive.MayChange(ctx, list[0].Timeline, list[0].Cover(), shopKey))
}

// The answers are the same with the writer's index, a damaged one, none, and one that was added later.
func TestIndex(t *testing.T) {
	t.Parallel()
	a, _ := shopArchive(t, clientv3.OpDelete(shopKey))
	expect := func(index string, indexed bool) {
		t.Helper()
		const want = "changed [{.metadata.labels.team a b}]\ndeleted []\ngone in 9"
		if got, segments := a.searchShop(); got != want || (segments == 2) != indexed {
			t.Errorf("with %s, %d segments say:\n%s\nwant:\n%s", index, segments, got, want)
		}
	}
	expect("the writer's index", true)
	paths, err := filepath.Glob(filepath.Join(a.location, "test/main/*/index/*"))
	if err != nil || len(paths) != 1 {
		t.Fatalf("the indexes are %v, %v", paths, err)
	}
	stored, err := os.ReadFile(paths[0])
	if err != nil || !bytes.HasPrefix(stored, []byte("\x00age-encryption.org/")) {
		t.Fatalf("the index is not encrypted: %.30q, %v", stored, err)
	}
	keyFile := filepath.Join(t.TempDir(), "key.txt")
	if err := errors.Join(os.WriteFile(paths[0], stored[:len(stored)-1], 0o600), os.WriteFile(keyFile, []byte(a.identity.String()), 0o600)); err != nil {
		t.Fatal(err)
	}
	expect("a damaged index", false)
	spec := source.Spec{Archive: source.Archive{Location: a.location, Identities: []string{keyFile}}}
	for _, objects := range []int64{1, 0} { // the second run has nothing to do
		done, err := source.Index(t.Context(), spec, store.Keys{}, false)
		if err != nil || len(done) != 1 || done[0].Objects != objects || done[0].Unusable != 0 {
			t.Fatalf("got %+v, %v, want %d new files", done, err, objects)
		}
		expect("an added index", true)
	}
	if err := os.RemoveAll(filepath.Dir(paths[0])); err != nil {
		t.Fatal(err)
	}
	expect("no index", false)
}

// An object that only a later base has is newer than the one whose deletion the index leads to.
func TestCreatedAgainInAGap(t *testing.T) {
	t.Parallel()
	marked := registrytest.Stored(t, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop", DeletionTimestamp: new(metav1.Now())}})
	for name, end := range map[string]clientv3.Op{"deleted": clientv3.OpDelete(shopKey), "terminating": clientv3.OpPut(shopKey, string(marked))} {
		a, client := shopArchive(t, end)
		if _, err := client.Raw().Delete(t.Context(), shopKey); err != nil {
			t.Fatal(err)
		}
		etcdtest.Put(t, client.Raw(), shopKey, string(registrytest.Stored(t, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop"}})))
		options := backup.ArchiveOptions{Archive: a.writer(), Sources: sourcesOf([]*etcd.Client{client}), ScratchDir: t.TempDir(), Random: func() uint32 { return 7 }}
		if _, err := backup.TakeBase(t.Context(), options); err != nil {
			t.Fatal(err)
		}
		archive, list := a.timelines()
		if found, err := past.FindArchivedDeletion(t.Context(), archive, list[0], shopKey, false, false, nil, t.TempDir()); !errors.Is(err, past.ErrNotDeleted) {
			t.Errorf("%s: got %+v, %v", name, found, err)
		}
	}
}

// verify names a bad index, and a repair only adds files.
func TestVerifyIndex(t *testing.T) {
	t.Parallel()
	a, _ := shopArchive(t, clientv3.OpDelete(shopKey))
	archive, list := a.timelines()
	want, _ := a.searchShop()
	expect := func(what string, bad int) {
		t.Helper()
		v, err := source.Verify(t.Context(), archive, list[0], restore.VerifyOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if got := slices.DeleteFunc(v.BadIndexes, func(p segment.IndexProblem) bool { return p.Harmless }); len(got) != bad || len(v.Faults) > 0 {
			t.Fatalf("%s: %+v and %v, want %d bad indexes", what, got, v.Faults, bad)
		}
	}
	repair := func(what string) {
		t.Helper()
		expect(what, 1)
		if _, err := source.Index(t.Context(), a.spec(), store.Keys{}, true); err != nil {
			t.Fatal(err)
		}
		expect(what+", repaired", 0)
		if got, _ := a.searchShop(); got != want {
			t.Errorf("%s, repaired: a search finds %q, want %q", what, got, want)
		}
	}
	expect("the writer's", 0)
	dir := filepath.Join(archive.Location(), string(list[0].Timeline.ID), "index")
	flip(t, files(t, dir)[0], 220)
	repair("damaged")

	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	forger := a.writer().NewIndexer(list[0].Timeline.ID, list[0].Timeline.Identity.Segment())
	for _, s := range list[0].Cover() {
		if err := forger.Add(t.Context(), segment.IndexPart{Writer: s.Writer, First: s.First, Last: s.Last}); err != nil {
			t.Fatal(err)
		}
	}
	if err := forger.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
	repair("without keys")
}
