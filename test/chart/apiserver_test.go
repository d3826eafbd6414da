//go:build tools && unix

package chart

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
)

// fixedPages are what helm asks before it installs, a store that is a Service, and the namespace whose UID identifies the cluster.
var fixedPages = map[string]string{
	"/version": `{"major": "1", "minor": "37", "gitVersion": "v1.37.2"}`,
	"/api":     `{"kind": "APIVersions", "versions": ["v1"]}`,
	"/apis":    `{"kind": "APIGroupList", "groups": [{"name": "apps", "versions": [{"groupVersion": "apps/v1", "version": "v1"}]}]}`,
	"/api/v1":  `{"kind": "APIResourceList", "groupVersion": "v1", "resources": [{"name": "namespaces", "kind": "Namespace"}]}`,
	"/apis/apps/v1": `{"kind": "APIResourceList", "groupVersion": "apps/v1",
		"resources": [{"name": "daemonsets", "kind": "DaemonSet", "namespaced": true}]}`,
	"/api/v1/namespaces/minio/services/minio": `{"apiVersion": "v1", "kind": "Service"}`,
	"/api/v1/namespaces/kube-system":          `{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "kube-system", "uid": "` + clusterUID + `"}}`,
}

// kubeconfig starts an API server with the pods and nodes of one of discover's test clusters, in which edits are
// replaced (old, new, …). It returns the path of a kubeconfig that calls the cluster by a name.
func kubeconfig(t *testing.T, cluster, name string, edits ...string) string {
	t.Helper()
	text := strings.NewReplacer(edits...).Replace(read(t, "../../pkg/discover/testdata/"+cluster+"/cluster.yaml"))
	byKind := map[string][]unstructured.Unstructured{}
	for documents := utilyaml.NewYAMLToJSONDecoder(strings.NewReader(text)); ; {
		var object unstructured.Unstructured
		if err := documents.Decode(&object.Object); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		byKind[object.GetKind()] = append(byKind[object.GetKind()], object)
	}
	mux := http.NewServeMux()
	for path, kind := range map[string]string{"pods": "Pod", "namespaces/{namespace}/pods": "Pod", "nodes": "Node"} {
		mux.HandleFunc("GET /api/v1/"+path, func(w http.ResponseWriter, r *http.Request) {
			selector, err := labels.Parse(r.URL.Query().Get("labelSelector"))
			if err != nil {
				t.Error(err)
				return
			}
			list := unstructured.UnstructuredList{Object: map[string]any{"apiVersion": "v1", "kind": kind + "List"}}
			for _, o := range byKind[kind] {
				if namespace := r.PathValue("namespace"); (namespace == "" || namespace == o.GetNamespace()) && selector.Matches(labels.Set(o.GetLabels())) {
					list.Items = append(list.Items, o)
				}
			}
			_ = json.NewEncoder(w).Encode(list.UnstructuredContent())
		})
	}
	for _, node := range byKind["Node"] {
		mux.HandleFunc("GET /api/v1/nodes/"+node.GetName(), func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(node.Object) })
	}
	mux.HandleFunc("GET /apis/apps/v1/namespaces/{namespace}/daemonsets", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"apiVersion": "apps/v1", "kind": "DaemonSetList", "items": []}`)
	})
	for namespace, args := range map[string]string{
		"storing": `"--store-node-files=true"`, "refusing": `"--node-files=false"`, "older": `"run"`, // 14088875 wrote --node-files
		"protected": `"--archive", "` + location + `", "--archive-name", "prod", "--recipient", "` + recipient + `", "--keep-monthly", "12", "--sign-key", "/key"`,
		"apart":     `"--node-files=true", "--node-files-recipient", "` + recipient + `"`,
	} {
		mux.HandleFunc("GET /apis/apps/v1/namespaces/"+namespace+"/daemonsets/"+release, func(w http.ResponseWriter, _ *http.Request) {
			_, _ = fmt.Fprintf(w, `{"apiVersion": "apps/v1", "kind": "DaemonSet", "spec": {"template": {"spec": {"containers": [{"args": [%s]}]}}}}`, args)
		})
	}
	for path, page := range fixedPages {
		mux.HandleFunc("GET "+path, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, page) })
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		mux.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return write(t, fmt.Sprintf(`{apiVersion: v1, kind: Config, current-context: test,
  contexts: [{name: test, context: {cluster: %q}}], clusters: [{name: %[1]q, cluster: {server: %q}}]}`, name, server.URL))
}
