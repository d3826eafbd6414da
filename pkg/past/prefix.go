package past

import (
	"context"
	"errors"
	"strings"
)

// ErrNoPrefix means that this etcd has no Kubernetes objects, or that the API server's --etcd-prefix has several parts.
var ErrNoPrefix = errors.New("no Kubernetes objects found in this etcd")

// usualPrefix is the default of the API server's --etcd-prefix. OpenShift has "/kubernetes.io/".
const usualPrefix = "/registry/"

// FindPrefix returns the prefix of the API servers' keys, including the trailing slash. It is the prefix that contains
// the kube-system namespace.
func FindPrefix(ctx context.Context, s Source) (string, error) {
	const kubeSystem = "namespaces/kube-system"
	if there, err := Get(ctx, s, usualPrefix+kubeSystem, 0); err != nil || there != nil {
		return usualPrefix, err
	}
	found, span := "", Span{From: "/", End: "0", KeysOnly: true, Limit: 1} // "0" comes after "/"
	for range 100 {
		key := ""
		for kv, err := range s.Range(ctx, span, 0) {
			if err != nil {
				return "", err
			}
			key = kv.Key
		}
		if key == "" {
			break
		}
		name, _, more := strings.Cut(key[1:], "/")
		if !more {
			span.From = key + "\x00"
			continue
		}
		prefix := "/" + name + "/"
		there, err := Get(ctx, s, prefix+kubeSystem, 0)
		if err != nil || there != nil {
			return prefix, err
		}
		if prefix == usualPrefix { // an etcd for events has no namespaces
			found = prefix
		}
		span.From = "/" + name + "0"
	}
	if found == "" {
		return "", ErrNoPrefix
	}
	return found, nil
}
