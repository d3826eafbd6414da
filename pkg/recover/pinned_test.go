package recover

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
)

// A busy etcd reuses pages long before its whole database is read.
func TestReadWhileEtcdWrites(t *testing.T) {
	t.Parallel()
	const count = 100
	server := etcdtest.StartServer(t)
	commit := func(i int, value string) {
		server.Put(t, fmt.Sprint("/key", i), value)
		server.Etcd.Server.Backend().ForceCommit()
	}
	old := strings.Repeat("old", 100)
	for i := range count {
		commit(i, old)
	}
	data, done, err := openPinned(t.Context(), database(server.Etcd.Config().Dir))
	if err != nil {
		t.Fatal(err)
	}
	defer done()
	for i := range count {
		commit(i, strings.Repeat("new", 10*i))
		read := 0
		for kv, err := range data.Range(t.Context(), allKeys, 0) {
			if read++; err != nil || string(kv.Value) != old {
				t.Fatalf("after %d commits, %s is %.10q: %v", i+1, kv.Key, kv.Value, err)
			}
		}
		if read != count {
			t.Fatalf("%d keys were read", read)
		}
	}
}

func TestOnlyTheNewestValuesNeedKeys(t *testing.T) {
	t.Parallel()
	const first, second = "k8s:enc:aescbc:v1:first:x", "k8s:enc:aescbc:v1:second:x"
	server := etcdtest.StartServer(t)
	for _, key := range []string{"/rotated", "/kept", "/deleted", "/decrypted"} {
		server.Put(t, key, first)
	}
	server.Put(t, "/rotated", second)
	server.Put(t, "/decrypted", "{}")
	server.Delete(t, "/deleted")
	var got []string
	err := eachEncrypted(t.Context(), server.Save(t), func(kv etcd.KeyValue) error {
		got = append(got, kv.Key, string(kv.Value))
		return nil
	})
	if err != nil || !slices.Equal(got, []string{"/kept", first, "/rotated", second}) {
		t.Errorf("got %q, %v", got, err)
	}
}
