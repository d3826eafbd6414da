package snapshot_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	bolt "go.etcd.io/bbolt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

func TestFormerMemberInADatabase(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	etcdtest.Put(t, cluster.Open(0).Raw(), "key", "value")
	cluster.Members[0].Stop()
	path := filepath.Join(cluster.Members[0].Dir, "member", "snap", "db")
	warnings := func() string {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		found, err := snapshot.Find(t.Context(), strings.NewReader(string(data)), int64(len(data)))
		if err != nil {
			t.Fatal(err)
		}
		file, err := found.Open(t.Context(), path)
		if err != nil {
			t.Fatal(err)
		}
		return strings.Join(warning.Strings(file.Warnings), "\n")
	}
	if got := warnings(); got != "" {
		t.Errorf("without one: %s", got)
	}
	db, err := bolt.Open(path, 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	err = db.Update(func(tx *bolt.Tx) error {
		return tx.Bucket([]byte("members")).Put([]byte("ab"), []byte(`{"id":171,"name":"gone","peerURLs":["http://127.0.0.1:1"]}`))
	})
	if err := errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
	if got := warnings(); !strings.Contains(got, "former member gone (ab)") {
		t.Errorf("with one: %q", got)
	}
}
