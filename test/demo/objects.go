package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"path"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/client-go/kubernetes/scheme"
)

// object is a Kubernetes object, with the folder below /registry in which kube-apiserver stores its type.
type object struct {
	folder string
	value  interface {
		metav1.Object
		runtime.Object
	}
}

func (o object) key() string {
	return path.Join("/registry", o.folder, o.value.GetNamespace(), o.value.GetName())
}

// put writes objects one by one, as kube-apiserver does: in protobuf, with their kind. It returns the
// revision of the last.
func put(ctx context.Context, kv clientv3.KV, objects ...object) (revision int64, err error) {
	for _, o := range objects {
		kinds, _, err := scheme.Scheme.ObjectKinds(o.value)
		if err != nil {
			return 0, fmt.Errorf("encode %s: %w", o.key(), err)
		}
		o.value.GetObjectKind().SetGroupVersionKind(kinds[0])
		var value bytes.Buffer
		if err := protobuf.NewSerializer(scheme.Scheme, scheme.Scheme).Encode(o.value, &value); err != nil {
			return 0, fmt.Errorf("encode %s: %w", o.key(), err)
		}
		response, err := kv.Put(ctx, o.key(), value.String())
		if err != nil {
			return 0, fmt.Errorf("write %s: %w", o.key(), err)
		}
		revision = response.Header.Revision
	}
	return revision, nil
}

// deleteNamespace deletes a namespace, the first of objects, as Kubernetes does: it marks the namespace,
// deletes what is in it, and then deletes the namespace. It returns the last revision.
func deleteNamespace(ctx context.Context, kv clientv3.KV, objects []object) (revision int64, err error) {
	namespace := objects[0]
	marked := namespace.value.DeepCopyObject().(*corev1.Namespace)
	marked.DeletionTimestamp, marked.Status.Phase = new(metav1.Now()), corev1.NamespaceTerminating
	if _, err := put(ctx, kv, object{namespace.folder, marked}); err != nil {
		return 0, err
	}
	for _, o := range slices.Concat(objects[1:], objects[:1]) {
		response, err := kv.Delete(ctx, o.key())
		if err != nil {
			return 0, fmt.Errorf("delete %s: %w", o.key(), err)
		}
		revision = response.Header.Revision
	}
	return revision, nil
}

// otherObjects returns what the cluster has besides the shop. etcd needs 100 writes to measure its disk.
func otherObjects() []object {
	objects := []object{namespace("default"), namespace("kube-system")}
	for i := range 24 {
		objects = append(objects, application(fmt.Sprintf("team-%d", i), i)...)
	}
	return objects
}

// application returns a namespace, and the objects of a web server in it. number makes its address unique.
func application(name string, number int) []object {
	labels := map[string]string{"app": "web"}
	return []object{
		namespace(name),
		{"deployments", &appsv1.Deployment{ObjectMeta: meta(name, "web"), Spec: appsv1.DeploymentSpec{
			Replicas: new(int32(3)),
			Selector: &metav1.LabelSelector{MatchLabels: labels},
			Template: corev1.PodTemplateSpec{
				ObjectMeta: metav1.ObjectMeta{Labels: labels},
				Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "web", Image: "example.com/web:1"}}},
			},
		}}},
		{"services/specs", &corev1.Service{ObjectMeta: meta(name, "web"), Spec: corev1.ServiceSpec{
			Type: corev1.ServiceTypeClusterIP, ClusterIP: fmt.Sprintf("10.96.1.%d", number+1), Selector: labels,
			Ports: []corev1.ServicePort{{Port: 80, Protocol: corev1.ProtocolTCP}},
		}}},
		configMap(name, "settings"),
		{"secrets", &corev1.Secret{
			ObjectMeta: meta(name, "database"), Type: corev1.SecretTypeOpaque, Data: map[string][]byte{"password": []byte(rand.Text())},
		}},
	}
}

func namespace(name string) object {
	return object{"namespaces", &corev1.Namespace{
		ObjectMeta: meta("", name),
		Spec:       corev1.NamespaceSpec{Finalizers: []corev1.FinalizerName{corev1.FinalizerKubernetes}},
		Status:     corev1.NamespaceStatus{Phase: corev1.NamespaceActive},
	}}
}

func configMap(namespace, name string) object {
	return object{"configmaps", &corev1.ConfigMap{ObjectMeta: meta(namespace, name), Data: map[string]string{"owner": namespace}}}
}

func meta(namespace, name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: namespace, Name: name, UID: uuid.NewUUID(), CreationTimestamp: metav1.Now()}
}
