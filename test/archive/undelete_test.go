package archive

import (
	"errors"
	"fmt"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/undotest"
)

// TestUndeleteFromArchive restores a deleted namespace, whose history etcd has compacted, from the
// archived changes.
func TestUndeleteFromArchive(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client := cluster.Clients()[0]
	a := newArchived(t, t.TempDir())
	put := func(key string, object runtime.Object) string {
		value := string(registrytest.Stored(t, object))
		etcdtest.Put(t, client.Raw(), key, value)
		return value
	}
	const key = "/registry/namespaces/shop"
	shop := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop", UID: "shop"}}
	stored := map[string]string{key: put(key, shop)}
	put("/registry/namespaces/other", &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "other"}})
	settings := func(i int) *corev1.ConfigMap {
		return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: fmt.Sprint("c", i)}, Data: map[string]string{"i": fmt.Sprint(i)}}
	}
	for i := range 5 { // in the base
		path := fmt.Sprint("/registry/configmaps/shop/c", i)
		stored[path] = put(path, settings(i))
	}
	f := a.follow(cluster.Clients(), nil)
	f.base()
	for i := 3; i < 9; i++ { // in the changes, two of them overwriting objects in the base
		path := fmt.Sprint("/registry/configmaps/shop/c", i)
		stored[path] = put(path, settings(10*i))
	}
	shop.DeletionTimestamp = &metav1.Time{Time: time.Now()}
	put(key, shop)
	for path := range stored {
		if path != key {
			if _, err := client.Raw().Delete(t.Context(), path); err != nil {
				t.Fatal(err)
			}
		}
	}
	if _, err := client.Raw().Delete(t.Context(), key); err != nil {
		t.Fatal(err)
	}
	f.reached(truth{}.puts(t, client, 3))
	f.stop()
	if _, err := client.Raw().Compact(t.Context(), truth{}.puts(t, client, 1), clientv3.WithCompactPhysical()); err != nil {
		t.Fatal(err)
	}

	target := planner.NewTarget("/registry", "", registry.Object{Resource: "namespaces", Name: "shop"})
	options := undotest.Options(past.Live{Client: client}, undo.Selection{Target: target})
	options.Spec = a.spec()
	plan, err := undo.Prepare(t.Context(), options)
	if err != nil {
		t.Fatal(err)
	}
	defer plan.Close()
	if _, err := undo.Run(t.Context(), plan); err != nil {
		t.Fatal(err)
	}
	for path, want := range stored {
		if got, err := client.Raw().Get(t.Context(), path); err != nil || len(got.Kvs) != 1 || string(got.Kvs[0].Value) != want {
			t.Errorf("%s is not as it was: %v, %v", path, got, err)
		}
	}
}

// An object that was deleted after the archive's last change comes back as it was then, not as it was before
// an earlier deletion.
func TestDeletedAfterArchive(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client := cluster.Clients()[0]
	a := newArchived(t, t.TempDir())
	f := a.follow(cluster.Clients(), nil)
	f.base()
	const key = "/registry/configmaps/shop/settings"
	value := string(registrytest.Stored(t, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "settings"}}))
	etcdtest.Put(t, client.Raw(), key, value)
	gone, err := client.Raw().Delete(t.Context(), key)
	if err != nil {
		t.Fatal(err)
	}
	etcdtest.Put(t, client.Raw(), key, value)
	f.reached(truth{}.puts(t, client, 3))
	f.stop()
	archive, list := a.timelines()
	if found, err := past.FindArchivedDeletion(t.Context(), archive, list[0], key, false, false, nil, t.TempDir()); !errors.Is(err, past.ErrNotDeleted) {
		t.Errorf("deleted since: got %+v, %v", found, err)
	}
	if found, err := past.FindArchivedDeletion(t.Context(), archive, list[0], key, true, false, nil, t.TempDir()); err != nil || found.Gone != gone.Header.Revision {
		t.Errorf("made again: got %+v, %v", found, err)
	}
}

// If the control plane's clock is ahead of the writer's, a moment during the deletion is still not mistaken
// for the one before it.
func TestDeletionByAWrongClock(t *testing.T) {
	t.Parallel()
	plain := func(_ string, value []byte) []byte { return value }
	testDeletionByAWrongClock(t, nil, plain)
}

// With the API server's keys that is also true of an encrypted object.
func TestDeletionOfAnEncryptedObject(t *testing.T) {
	t.Parallel()
	keys, err := registry.ParseKeys([]byte(registrytest.EncryptionConfig))
	if err != nil {
		t.Fatal(err)
	}
	testDeletionByAWrongClock(t, keys, func(key string, value []byte) []byte { return registrytest.Encrypted(t, key, value) })
}

func testDeletionByAWrongClock(t *testing.T, keys registry.Keys, encrypt func(key string, value []byte) []byte) {
	t.Helper()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client := cluster.Clients()[0]
	a := newArchived(t, t.TempDir())
	f := a.follow(cluster.Clients(), nil)
	f.base()
	const key = "/registry/namespaces/shop"
	shop := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop"}}
	var whole int64
	for step := range 4 { // each in a segment of its own
		etcdtest.Put(t, client.Raw(), key, string(encrypt(key, registrytest.Stored(t, shop))))
		last := truth{}.note(t, client)
		f.reached(last)
		if step == 0 {
			whole = last
			shop.DeletionTimestamp = &metav1.Time{Time: time.Now().Add(time.Hour)}
		}
	}
	gone, err := client.Raw().Delete(t.Context(), key)
	if err != nil {
		t.Fatal(err)
	}
	f.reached(gone.Header.Revision)
	f.stop()
	archive, list := a.timelines()
	records, revision, err := past.OpenDeleted(t.Context(), archive, list[0], key, false, keys, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer records.Close()
	if revision != whole {
		t.Errorf("revision %d, want %d", revision, whole)
	}
	if keys != nil {
		if _, _, err := past.OpenDeleted(t.Context(), archive, list[0], key, false, nil, t.TempDir()); !errors.Is(err, registry.ErrEncrypted) {
			t.Errorf("without the keys: %v", err)
		}
	}
}
