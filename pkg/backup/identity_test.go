package backup

import (
	"cmp"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
)

// Without the UID, a backup ends at the first restore, which changes the cluster ID.
func TestIdentifyReadsTheUID(t *testing.T) {
	t.Parallel()
	const uid = "0b5a7c1e-93d2-4f6a-8c11-5e2d7f90ab34"
	c := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client := c.Open(0).Raw()
	system := &corev1.Namespace{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Namespace"}, ObjectMeta: metav1.ObjectMeta{Name: "kube-system", UID: uid}}
	for stored, want := range map[string]string{
		string(registrytest.Stored(t, system)):                    uid,
		`{"metadata":{"name":"kube-system","uid":"` + uid + `"}}`: uid,
		"k8s:enc:aescbc:v1:key1:x":                                "",
	} {
		etcdtest.Put(t, client, "/registry/namespaces/kube-system", stored)
		for _, given := range []string{"", "given"} {
			if id, err := identify(t.Context(), ArchiveOptions{Sources: c.Sources(), KubeSystemUID: given}); err != nil || id.KubeSystemUID != cmp.Or(given, want) {
				t.Errorf("%q with the option %q: %+v, %v", stored, given, id, err)
			}
		}
	}
}
