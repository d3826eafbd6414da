package check

import (
	"context"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// Deleting returns the keys of the namespaces, definitions and volumes whose deletion has begun, by names such as
// namespace/shop. prefix is that of all keys, with the last slash.
func Deleting(ctx context.Context, data past.Source, prefix string) (map[string]string, error) {
	keys := map[string]string{}
	for kind, folder := range map[string]string{
		"namespace/": prefix + "namespaces/", "crd/": prefix + "apiextensions.k8s.io/customresourcedefinitions/", "persistentvolume/": prefix + "persistentvolumes/",
	} {
		for kv, err := range data.Range(ctx, past.Span{From: folder, End: clientv3.GetPrefixRangeEnd(folder)}, 0) {
			if err != nil {
				return nil, err
			}
			if object, err := registry.Metadata(kv.Value); err == nil && object.DeletionTimestamp != nil {
				keys[kind+strings.TrimPrefix(kv.Key, folder)] = kv.Key
			}
		}
	}
	return keys, nil
}

// EncryptsPods reports whether an API server with this encryption config may encrypt pods.
func EncryptsPods(text []byte) bool {
	type rule struct{ Resources []string }
	var config struct{ Resources []rule }
	return input.UnmarshalYAML(text, &config) != nil || slices.ContainsFunc(config.Resources, func(r rule) bool {
		return slices.ContainsFunc(r.Resources, func(name string) bool { return slices.Contains([]string{"pods", "pods.", "*.", "*.*"}, name) })
	})
}
