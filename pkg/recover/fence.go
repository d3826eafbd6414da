package recover

import (
	"bytes"
	"context"
	"os"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/encoding/protowire"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// fenceLabel is a label that no node has. A pod is fenced while its nodeSelector asks for it.
//
// If all old data is lost, only the kubelets know where pods run, and they can't be asked before they see the restored
// state. But a kubelet checks the nodeSelector only of a pod that is new to it. So a fenced pod keeps running where it
// still runs. If it has moved, its former kubelet rejects it before mounting a volume, and its controller replaces it.
// The controllers start after the kubelets have stopped its successor.
//
// The price: to a restarted kubelet every pod is new, so its fenced pods are replaced although they have not moved.
const fenceLabel = "kubectl-etcd.dev/recovering"

// How a pod is stored. It is edited in this form, because decoding would drop the fields of a newer Kubernetes.
const (
	protobufMagic     = "k8s\x00"
	specField         = 2
	nodeSelectorField = 7
)

// fence fences the restored pods that might share a volume with a successor.
func (c corrector) fence(ctx context.Context) error {
	return eachMovable(ctx, c.client, c.prefix, func(key string, value []byte, _ *corev1.Pod) error {
		return c.change(ctx, clientv3.OpPut(key, string(setFence(value, true))))
	})
}

func eachMovable(ctx context.Context, client *clientv3.Client, prefix keyPrefix, visit func(key string, value []byte, pod *corev1.Pod) error) error {
	return each(ctx, client, prefix.of(podKeys), func(key string, value []byte, _ int64) error {
		var pod corev1.Pod
		if stored, ok := unwrap(value); !ok || pod.Unmarshal(stored.Raw) != nil || !movable(&pod) {
			return nil
		}
		return visit(key, value, &pod)
	})
}

// movable reports whether a pod may have been replaced on another node, and has a volume that outlives it. Jobs don't
// count: they must tolerate running twice, and a rejected pod might fail them for good.
func movable(pod *corev1.Pod) bool {
	controller := metav1.GetControllerOfNoCopy(pod)
	if controller == nil || slices.Contains([]string{"Node", "DaemonSet", "Job"}, controller.Kind) || pod.Spec.NodeName == "" {
		return false
	}
	return slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool {
		return v.ConfigMap == nil && v.Secret == nil && v.Projected == nil && v.DownwardAPI == nil &&
			v.EmptyDir == nil && v.Ephemeral == nil && v.Image == nil
	})
}

// unfence removes all fences, also those in a backup that was taken during a recovery. It returns false if a pod was
// written meanwhile, and is still fenced.
func unfence(ctx context.Context, client *clientv3.Client, prefix keyPrefix) (done bool, err error) {
	done = true
	err = each(ctx, client, prefix.of(podKeys), func(key string, value []byte, revision int64) error {
		value = registry.Unpack(value)
		free := setFence(value, false)
		if len(free) >= len(value) {
			return nil
		}
		unchanged := clientv3.Compare(clientv3.ModRevision(key), "=", revision)
		put, err := client.Txn(ctx).If(unchanged).Then(clientv3.OpPut(key, string(free))).Commit()
		done = done && err == nil && put.Succeeded
		return err
	})
	return done && err == nil, err
}

func unwrap(value []byte) (stored runtime.Unknown, ok bool) {
	message, ok := bytes.CutPrefix(registry.Unpack(value), []byte(protobufMagic))
	ok = ok && stored.Unmarshal(message) == nil
	return stored, ok
}

// setFence returns a stored pod with or without the fence. A value in another form is returned as it is.
func setFence(value []byte, fenced bool) []byte {
	stored, ok := unwrap(value)
	if !ok {
		return value
	}
	entry := append(encodeField(1, []byte(fenceLabel)), encodeField(2, []byte("true"))...)
	stored.Raw = replaceFields(stored.Raw, specField, func(spec []byte) []byte {
		spec = replaceFields(spec, nodeSelectorField, func(other []byte) []byte {
			if bytes.Equal(other, entry) {
				return nil
			}
			return encodeField(nodeSelectorField, other)
		})
		if fenced {
			spec = append(spec, encodeField(nodeSelectorField, entry)...)
		}
		return encodeField(specField, spec)
	})
	message, _ := stored.Marshal() // it has only strings and bytes
	return append([]byte(protobufMagic), message...)
}

func encodeField(number protowire.Number, content []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), content)
}

// replaceFields copies a message, and replaces each field with this number by what replace returns for its content.
func replaceFields(message []byte, number protowire.Number, replace func(content []byte) []byte) (out []byte) {
	for {
		found, kind, size := protowire.ConsumeField(message)
		if size < 0 {
			return append(out, message...)
		}
		field := message[:size]
		if found == number && kind == protowire.BytesType {
			content, _ := protowire.ConsumeBytes(field[protowire.SizeTag(number):])
			field = replace(content)
		}
		out, message = append(out, field...), message[size:]
	}
}

// encryptsPods reports whether this node's API server may encrypt pods. A fence could then not be removed.
func (n *Node) encryptsPods() bool {
	file, _, err := n.Encryption()
	if err != nil || file == "" {
		return err != nil
	}
	text, err := os.ReadFile(file)
	return err != nil || nodecheck.EncryptsPods(text)
}
