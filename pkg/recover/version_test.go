package recover

import (
	"os"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// TestOlderEtcd: etcd refuses the data of a newer version, so it is prepared for the version in the manifest.
func TestOlderEtcd(t *testing.T) {
	t.Parallel()
	client := etcdtest.Start(t, 1, etcdtest.Options{}).Open(0).Raw()
	write(t, client, namespaceKeys+"default")
	file, err := snapshot.Open(t.Context(), takeSnapshot(t, client))
	for try := 0; err == nil && file.Contents.StorageVersion == "" && try < 100; try++ { // etcd writes it some time after its start
		time.Sleep(200 * time.Millisecond)
		file, err = snapshot.Open(t.Context(), takeSnapshot(t, client))
	}
	if err != nil {
		t.Fatal(err)
	}
	for image, want := range map[string]string{"etcd:3.6.4-0@sha256:00": "3.6.0", "etcd:v3.5.9": "", "host:5000/etcd": file.Contents.StorageVersion} {
		r := &run{Node: &Node{nodecheck.Node{Member: "node0", DataDir: t.TempDir(), Kubernetes: t.TempDir()}}, journal: &Journal{}}
		data, _ := os.ReadFile(file.Path)
		put(t, r.DataDir, map[string]string{"recover/snapshot.db": string(data)})
		put(t, r.Kubernetes, map[string]string{"manifests/etcd.yaml": "kind: Pod\nspec: {containers: [{image: '" + image + "'}]}", "manifests/kube-apiserver.yaml": manifest(t, apiServerPod)})
		members := []restore.Target{{Name: "node0", PeerURLs: []string{"https://10.0.0.1:2380"}}}
		if _, err := r.prepare(t.Context(), &Plan{ID: "id", SHA256: file.SHA256, Members: members}); err != nil {
			t.Fatal(err)
		}
		if got := storageVersion(t, database(r.fresh())); got != want {
			t.Errorf("%s gets the storage version %q, want %q", image, got, want)
		}
	}
}

func storageVersion(t *testing.T, path string) (version string) {
	t.Helper()
	db, err := bolt.Open(path, 0o600, &bolt.Options{ReadOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	_ = db.View(func(tx *bolt.Tx) error {
		version = string(tx.Bucket([]byte("meta")).Get([]byte("storageVersion")))
		return nil
	})
	return version
}
