package recover

import (
	"bytes"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
)

func TestFenceOfACompressedPod(t *testing.T) {
	t.Parallel()
	const key = podKeys + "database"
	client := etcdtest.Start(t, 1, etcdtest.Options{}).Open(0).Raw()
	read := func() []byte {
		got, err := client.Get(t.Context(), key)
		if err != nil {
			t.Fatal(err)
		}
		return got.Kvs[0].Value
	}
	pod := podWith("StatefulSet", "node1", claim)
	pod.Spec.Hostname = string(bytes.Repeat([]byte("a"), 2000))
	plain := registrytest.Stored(t, pod)
	etcdtest.Put(t, client, key, string(registrytest.Compressed(t, plain)))
	if err := (corrector{client: client, restored: 2}).fence(t.Context()); err != nil || !bytes.Contains(read(), []byte(fenceLabel)) {
		t.Fatalf("it is not fenced: %v", err)
	}
	etcdtest.Put(t, client, key, string(registrytest.Compressed(t, read()))) // as with an update of its status
	if done, err := unfence(t.Context(), client, ""); !done || !bytes.Equal(read(), plain) {
		t.Errorf("it is still fenced: %v", err)
	}
}
