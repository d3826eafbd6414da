package recover

import (
	"encoding/json"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
)

func TestReadTrail(t *testing.T) {
	t.Parallel()
	client := etcdtest.Start(t, 1, etcdtest.Options{Plain: true}).Open(0)
	put := func(key string, value []byte) { etcdtest.Put(t, client.Raw(), "/k/"+key, string(value)) }
	read := func() Trail {
		trail, err := readTrail(t.Context(), past.Live{Client: client}, "/k/")
		if err != nil {
			t.Fatal(err)
		}
		return trail
	}
	put("namespaces/kube-system", registrytest.Stored(t, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "kube-system", UID: "prod"}}))
	put("secrets/kube-system/keys", registrytest.Stored(t, &corev1.Secret{Data: map[string][]byte{"AWS_ACCESS_KEY_ID": []byte("id")}}))
	for _, namespace := range []string{"kube-system", "kube-system2", "tenant"} {
		set, err := json.Marshal(agent.DaemonSet(agent.Options{Namespace: namespace, Name: usualName, EnvFrom: "keys", Args: []string{"--archive", "/" + namespace}}))
		if err != nil {
			t.Fatal(err)
		}
		put("daemonsets/"+namespace+"/"+usualName, set)
	}
	trail := read()
	if trail.Cluster != "prod" || trail.Unread || len(trail.Writers) != 1 {
		t.Fatalf("%+v", trail)
	}
	if w := trail.Writers[0]; agent.Flag(w.Template.Spec, "--archive") != "/kube-system" || w.Env["AWS_ACCESS_KEY_ID"] != "id" {
		t.Errorf("%+v", w)
	}
	put("daemonsets/kube-system/"+usualName, []byte("k8s:enc:kms:v2:provider:data"))
	if trail := read(); !trail.Unread || trail.Writers != nil {
		t.Errorf("an encrypted agent: %+v", trail)
	}
}
