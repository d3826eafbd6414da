package recover

import (
	"bytes"
	"fmt"
	"maps"
	"path/filepath"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
)

var claim = corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}

func podWith(controller, node string, volume corev1.VolumeSource) *corev1.Pod {
	pod := &corev1.Pod{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"},
		Spec:     corev1.PodSpec{NodeName: node, Volumes: []corev1.Volume{{VolumeSource: volume}}},
	}
	if controller != "" {
		pod.OwnerReferences = []metav1.OwnerReference{{Kind: controller, Controller: new(true)}}
	}
	return pod
}

func TestFence(t *testing.T) {
	t.Parallel()
	client := etcdtest.Start(t, 1, etcdtest.Options{}).Open(0).Raw()
	stored := map[string][]byte{
		"database":    registrytest.Stored(t, podWith("StatefulSet", "node1", claim)),
		"nfs":         registrytest.Stored(t, podWith("ReplicaSet", "node1", corev1.VolumeSource{NFS: &corev1.NFSVolumeSource{}})),
		"stateless":   registrytest.Stored(t, podWith("ReplicaSet", "node1", corev1.VolumeSource{Projected: &corev1.ProjectedVolumeSource{}})),
		"unscheduled": registrytest.Stored(t, podWith("StatefulSet", "", claim)),
		"daemon":      registrytest.Stored(t, podWith("DaemonSet", "node1", claim)),
		"job":         registrytest.Stored(t, podWith("Job", "node1", claim)),
		"static":      registrytest.Stored(t, podWith("Node", "node1", claim)),
		"bare":        registrytest.Stored(t, podWith("", "node1", claim)),
		"damaged":     []byte(protobufMagic + "\xff"),
	}
	for name, value := range stored {
		etcdtest.Put(t, client, podKeys+name, string(value))
	}
	wantChanged := func(want string) {
		t.Helper()
		var changed []string
		err := each(t.Context(), client, podKeys, func(key string, value []byte, _ int64) error {
			if name := filepath.Base(key); !bytes.Equal(value, stored[name]) {
				changed = append(changed, name)
			}
			return nil
		})
		if err != nil || fmt.Sprint(changed) != want {
			t.Errorf("changed: %v, want %s (%v)", changed, want, err)
		}
	}
	c := corrector{client: client, restored: int64(1 + len(stored))}
	if err := c.fence(t.Context()); err != nil {
		t.Fatal(err)
	}
	wantChanged("[database nfs]")
	if done, err := unfence(t.Context(), client, ""); !done {
		t.Fatal(err)
	}
	wantChanged("[]")
	if err := c.fence(t.Context()); err != nil { // on a node that is late
		t.Fatal(err)
	}
	wantChanged("[]")
}

// TestFenceChangesNothingElse has a field of a newer Kubernetes, a text that looks like the fence, and an API server that
// writes the fenced pod again.
func TestFenceChangesNothingElse(t *testing.T) {
	pod := podWith("StatefulSet", "node1", claim)
	pod.Spec.NodeSelector = map[string]string{"a": "1", "z": "2"}
	pod.Spec.Hostname = string(setFence(registrytest.Stored(t, pod), true))
	before := registrytest.Stored(t, pod)

	fenced, _ := unwrap(setFence(setFence(before, true), true))
	read := &corev1.Pod{TypeMeta: pod.TypeMeta}
	if err := read.Unmarshal(fenced.Raw); err != nil || !maps.Equal(read.Spec.NodeSelector, map[string]string{"a": "1", fenceLabel: "true", "z": "2"}) {
		t.Fatalf("%v, %v", read.Spec.NodeSelector, err)
	}
	if after := setFence(registrytest.Stored(t, read), false); !bytes.Equal(after, before) {
		t.Errorf("got %q, want %q", after, before)
	}

	newer, _ := unwrap(before)
	newer.Raw = replaceFields(newer.Raw, specField, func(spec []byte) []byte {
		return encodeField(specField, append(encodeField(999, []byte("new")), spec...))
	})
	message, _ := newer.Marshal()
	before = append([]byte(protobufMagic), message...)
	if after := setFence(setFence(before, true), false); !bytes.Equal(after, before) {
		t.Errorf("got %q, want %q", after, before)
	}
}

func TestEncryptsPods(t *testing.T) {
	for resource, want := range map[string]bool{"secrets": false, "*.apps": false, "pods": true, "*.": true, "*.*": true} {
		n := &Node{nodecheck.Node{Kubernetes: t.TempDir()}}
		put(t, n.Kubernetes, map[string]string{
			"manifests/kube-apiserver.yaml": fmt.Sprintf(`kind: Pod
spec:
  volumes: [{name: keys, hostPath: {path: %s}}]
  containers:
  - command: [kube-apiserver, --encryption-provider-config=/keys/config]
    volumeMounts: [{name: keys, mountPath: /keys}]`, n.Kubernetes),
			"config": fmt.Sprintf(`{kind: EncryptionConfiguration, resources: [{resources: [%q], providers: [{kms: {name: vault}}]}]}`, resource),
		})
		if got := n.encryptsPods(); got != want {
			t.Errorf("%s: %t", resource, got)
		}
	}
}
