package undo

import (
	"context"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/writer"
)

// revealer returns a function that reads a value of the running etcd through its API server, if it is of no use as etcd stores
// it: it is encrypted, or its version is not served. Kubernetes 1.34 stores DeviceClasses in such a version.
func (e *Env) revealer(ctx context.Context, target planner.Target, from past.Source) history.Revealer {
	_, running := from.(writer.Etcd)
	api, err := e.Clients.API()
	if err != nil || !running || e.APIServer != nil {
		return func(_ context.Context, _ registry.Object, kv past.KeyValue, _ int64) past.KeyValue { return kv }
	}
	isOurs := sync.OnceValue(func() bool { return e.askOwner(ctx, api, e.Etcd, target) == nil })
	return func(ctx context.Context, o registry.Object, kv past.KeyValue, revision int64) past.KeyValue {
		useless := registry.EncryptionKey(kv.Value) != "" && isOurs()
		if kind := unstableKind(kv.Value); !kind.Empty() && isOurs() {
			useless = api.ServesOnlyOtherVersions(kind)
		}
		if !useless {
			return kv
		}
		if shown := api.ReadEarlier(ctx, o, revision); shown != nil {
			kv.Value, kv.Encrypted = shown, kv.Stored().Value
		}
		return kv
	}
}

// unstableKind returns the kind of a stored value whose version is an alpha or a beta. For other values, it is empty.
func unstableKind(value []byte) schema.GroupVersionKind {
	meta, err := registry.Metadata(value)
	if err != nil || meta.Kind == "CustomResourceDefinition" { // registry.Decode converts these
		return schema.GroupVersionKind{}
	}
	if kind := meta.GroupVersionKind(); strings.Contains(kind.Version, "alpha") || strings.Contains(kind.Version, "beta") {
		return kind
	}
	return schema.GroupVersionKind{}
}
