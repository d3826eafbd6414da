package input

import (
	"path"
	"strings"
)

// KeyPrefix returns how the keys of an API server with this --etcd-prefix begin, with the last slash. "" stays empty.
func KeyPrefix(text string) string {
	if text == "" {
		return ""
	}
	return strings.TrimSuffix(path.Join("/", text), "/") + "/" // k8s.io/apiserver, storage/etcd3/store.go
}
