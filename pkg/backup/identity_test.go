package backup

import (
	"errors"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Without the UID, a backup ends at the first restore, which changes the cluster ID.
func TestIdentifyReadsTheUID(t *testing.T) {
	t.Parallel()
	const uid, other, encrypted = "0b5a7c1e-93d2-4f6a-8c11-5e2d7f90ab34", "11111111-93d2-4f6a-8c11-5e2d7f90ab34", "k8s:enc:aescbc:v1:key1:x"
	c := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client := c.Open(0).Raw()
	system := &corev1.Namespace{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Namespace"}, ObjectMeta: metav1.ObjectMeta{Name: "kube-system", UID: uid}}
	asJSON := func(uid string) string {
		return `{"kind":"Namespace","metadata":{"name":"kube-system","uid":"` + uid + `"}}`
	}
	type byPrefix map[string]string
	for name, test := range map[string]struct {
		stored            byPrefix
		etcd, given, want string // want is "refused" for another cluster
	}{
		"protobuf":                {byPrefix{"/registry/": string(registrytest.Stored(t, system))}, "main", "", uid},
		"JSON":                    {byPrefix{"/registry/": asJSON(uid)}, "main", uid, uid},
		"another cluster":         {byPrefix{"/registry/": asJSON(uid)}, "main", other, "refused"},
		"another prefix":          {byPrefix{"/kubernetes.io/": asJSON(uid)}, "main", "", uid},
		"another cluster there":   {byPrefix{"/kubernetes.io/": asJSON(uid)}, "main", other, "refused"},
		"one of two in this etcd": {byPrefix{"/registry/": asJSON(uid), "/b/": asJSON(other)}, "main", other, other},
		"neither of two":          {byPrefix{"/registry/": asJSON(uid), "/b/": asJSON(other)}, "main", "third", "refused"},
		"a hosted cluster":        {byPrefix{"/registry/": asJSON(uid)}, "tenant", other, other},
		"encrypted":               {byPrefix{"/registry/": encrypted}, "main", "", ""},
		"encrypted, and named":    {byPrefix{"/registry/": encrypted}, "main", other, other},
		"events":                  {nil, "events", other, other},
		"still empty":             {nil, "main", other, other},
	} {
		archive, err := store.NewArchive(nil, store.ArchiveID{Name: "c", Etcd: test.etcd}, store.Keys{})
		if _, deleted := client.Delete(t.Context(), "/", clientv3.WithPrefix()); errors.Join(err, deleted) != nil {
			t.Fatal(err, deleted)
		}
		for prefix, value := range test.stored {
			etcdtest.Put(t, client, prefix+systemKey, value)
		}
		id, err := identify(t.Context(), ArchiveOptions{Archive: archive, Sources: c.Sources(), KubeSystemUID: test.given})
		if errors.Is(err, store.ErrOtherCluster) {
			id.KubeSystemUID, err = "refused", nil
		}
		if err != nil || id.KubeSystemUID != test.want {
			t.Errorf("%s: %+v, %v", name, id, err)
		}
	}
}

func TestEncryptedNamespace(t *testing.T) {
	for name, test := range map[string]struct {
		uid         string
		cluster     segment.ID
		fingerprint string
		own         bool
	}{
		"restored":                      {"", 2, "5:5:aa", true},
		"encrypted with a new key":      {"u", 2, "5:900:bb", true},
		"rebuilt at the same addresses": {"", 1, "5:5:bb", false},
		"another with the same UID set": {"u", 2, "6:900:bb", false},
	} {
		id := identity{Identity: segment.Identity{KubeSystemUID: test.uid, Cluster: test.cluster}, system: namespace{fingerprint: test.fingerprint}}
		if err := id.owns(store.Identity{KubeSystemUID: test.uid, Cluster: "1", Fingerprint: "5:5:aa"}); (err == nil) != test.own {
			t.Errorf("%s: %v", name, err)
		}
	}
}
