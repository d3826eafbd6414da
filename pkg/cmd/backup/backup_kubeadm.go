package backup

import (
	"context"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

const systemPods = "/registry/pods/kube-system/"

// kubeadmPods reads from etcd, which needs no quorum for it, one control plane node's name and its static pods. ok is
// false unless it is seen that kubeadm has made the cluster; also if Cluster API owns it, or its etcd is external. node
// and pods are empty if they can't be read.
func kubeadmPods(ctx context.Context, kv clientv3.KV) (node string, pods []corev1.Pod, ok bool) {
	get := func(key string) []byte { return storedValue(ctx, kv, key) }
	if get("/registry/configmaps/kube-system/kubeadm-config") == nil {
		return "", nil, false
	}
	keys, err := kv.Get(ctx, systemPods+"kube-apiserver-", clientv3.WithPrefix(), clientv3.WithKeysOnly(), clientv3.WithSerializable(), clientv3.WithLimit(1))
	if err != nil {
		return "", nil, true
	}
	for _, key := range keys.Kvs { // the kubelet appends its node's name to that of a static pod
		if name, is := strings.CutPrefix(string(key.Key), systemPods+"kube-apiserver-"); is && node == "" {
			node = name
		}
	}
	if node == "" {
		return "", nil, true
	}
	if get(systemPods+"etcd-"+node) == nil && restore.EtcdOf(get(systemPods+"kube-apiserver-"+node)).Known() {
		return "", nil, false
	}
	if meta, err := registry.Metadata(get("/registry/minions/" + node)); err == nil {
		if _, owned := discover.ClusterAPIOwner(meta.Annotations); owned {
			return "", nil, false
		}
	}
	for _, key := range keys.Kvs {
		if !strings.HasSuffix(string(key.Key), "-"+node) {
			continue
		}
		var pod corev1.Pod
		if object, err := registry.Decode(get(string(key.Key))); err == nil && runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &pod) == nil {
			pods = append(pods, pod)
		}
	}
	return node, pods, true
}

// storedValue returns nil if the key is missing, or can't be read.
func storedValue(ctx context.Context, kv clientv3.KV, key string) []byte {
	if r, err := kv.Get(ctx, key, clientv3.WithSerializable()); err == nil && len(r.Kvs) > 0 {
		return r.Kvs[0].Value
	}
	return nil
}
