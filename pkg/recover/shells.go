package recover

import (
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/relay"
)

// shellKeys is the prefix of the privileged pods through which a caller reaches the nodes.
const shellKeys = podKeys + metav1.NamespaceSystem + "/" + relay.ShellName + "-"

// dropShells deletes the shells that the restored state has from an earlier command.
func (c corrector) dropShells(ctx context.Context) error {
	return each(ctx, c.client, c.prefix.of(shellKeys), func(key string, _ []byte, _ int64) error {
		return c.change(ctx, clientv3.OpDelete(key))
	})
}

// keepShells takes over the shells that were running when the control plane stopped. The caller can use them as soon as
// an API server answers. A new pod would start only when its kubelet watches again, up to a minute later.
func (c corrector) keepShells(ctx context.Context, old past.Source) error {
	prefix := c.prefix.of(shellKeys)
	for kv, err := range old.Range(ctx, past.Span{From: prefix, End: clientv3.GetPrefixRangeEnd(prefix)}, 0) {
		if err != nil {
			return err
		}
		value := kv.Value
		if plain, ok := c.keys.Decrypt(kv.Key, value); ok {
			value = plain
		}
		if phase, _ := field(value, "status", "phase"); phase != string(corev1.PodRunning) {
			continue // its kubelet would start it
		}
		if err := c.change(ctx, clientv3.OpPut(kv.Key, string(kv.Value))); err != nil {
			return err
		}
	}
	return nil
}
