package clitest

import (
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
)

// APIServer starts an API server for one of discover's test clusters, and returns the flag that
// points to it. It serves pods and nodes, except the lost ones, and refuses all access into pods.
func APIServer(t *testing.T, name string, lost ...string) []string {
	t.Helper()
	file, err := os.Open(inModule(t, "pkg/discover/testdata/"+name+"/cluster.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	var pods []unstructured.Unstructured
	nodes := map[string]unstructured.Unstructured{}
	for objects := utilyaml.NewYAMLOrJSONDecoder(file, 4096); ; {
		var object unstructured.Unstructured
		if err := objects.Decode(&object.Object); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		switch object.GetKind() {
		case "Pod":
			pods = append(pods, object)
		case "Node":
			nodes[object.GetName()] = object
		}
	}
	for _, node := range lost {
		delete(nodes, node)
	}
	answer := func(w http.ResponseWriter, code int, object any) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(code)
		_ = json.NewEncoder(w).Encode(object)
	}
	resource := schema.GroupResource{Resource: "pods"}
	list := func(w http.ResponseWriter, r *http.Request) {
		selector, err := labels.Parse(r.URL.Query().Get("labelSelector"))
		if err != nil {
			t.Error(err)
		}
		found := unstructured.UnstructuredList{Object: map[string]any{"apiVersion": "v1", "kind": "PodList"}}
		for _, pod := range pods {
			if namespace := r.PathValue("namespace"); (namespace == "" || namespace == pod.GetNamespace()) && selector.Matches(labels.Set(pod.GetLabels())) {
				found.Items = append(found.Items, pod)
			}
		}
		answer(w, http.StatusOK, found.UnstructuredContent())
	}
	mux := http.NewServeMux()
	mux.HandleFunc("/api/v1/pods", list)
	mux.HandleFunc("/api/v1/namespaces/{namespace}/pods", list)
	mux.HandleFunc("/api/v1/namespaces/{namespace}/pods/{pod}/{way}", func(w http.ResponseWriter, r *http.Request) {
		answer(w, http.StatusForbidden, apierrors.NewForbidden(resource, r.PathValue("pod"), errors.New("nobody gets in")).Status())
	})
	mux.HandleFunc("/api/v1/nodes", func(w http.ResponseWriter, r *http.Request) {
		selector, err := labels.Parse(r.URL.Query().Get("labelSelector"))
		if err != nil {
			t.Error(err)
		}
		found := unstructured.UnstructuredList{Object: map[string]any{"apiVersion": "v1", "kind": "NodeList"}}
		for _, name := range slices.Sorted(maps.Keys(nodes)) {
			if node := nodes[name]; selector.Matches(labels.Set(node.GetLabels())) {
				found.Items = append(found.Items, node)
			}
		}
		answer(w, http.StatusOK, found.UnstructuredContent())
	})
	mux.HandleFunc("/api/v1/nodes/{node}", func(w http.ResponseWriter, r *http.Request) {
		if node, ok := nodes[r.PathValue("node")]; ok {
			answer(w, http.StatusOK, node.Object)
			return
		}
		answer(w, http.StatusNotFound, apierrors.NewNotFound(schema.GroupResource{Resource: "nodes"}, r.PathValue("node")).Status())
	})
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		answer(w, http.StatusNotFound, apierrors.NewNotFound(resource, "x").Status())
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return []string{"--server", server.URL}
}
