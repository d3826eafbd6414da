//go:build e2e

package versions

import (
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
)

// serveAPI returns a kubeconfig for a stand-in that has the busy object as it is in the end. It asks the member nothing.
func serveAPI(t *testing.T) string {
	t.Helper()
	api := apiserver.New(
		`{apiVersion: v1, kind: Namespace, metadata: {name: kube-system, uid: /registry/namespaces/kube-system}}`,
		`{apiVersion: v1, kind: Namespace, metadata: {name: zoo, uid: /registry/namespaces/zoo}}`,
		`{apiVersion: v1, kind: ConfigMap, metadata: {namespace: zoo, name: busy, uid: /registry/configmaps/zoo/busy}, data: {a: changed}}`,
	)
	api.Types = []apiserver.Type{apiserver.Namespaces, apiserver.Nodes, apiserver.Pods, apiserver.ConfigMaps}
	server := httptest.NewServer(api)
	t.Cleanup(server.Close)
	const config = `{current-context: test, contexts: [{name: test, context: {cluster: test}}], clusters: [{name: test, cluster: {server: %q}}]}`
	path := filepath.Join(t.TempDir(), "kubeconfig")
	must(t, os.WriteFile(path, fmt.Appendf(nil, config, server.URL), 0o600))
	return path
}
