package past

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic/fake"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

func TestAggregatedTypes(t *testing.T) {
	var objects []runtime.Object
	for _, text := range []string{
		`{"apiVersion": "apiregistration.k8s.io/v1", "kind": "APIService", "metadata": {"name": "v1.front.example.com"}, "spec": {"service": {"namespace": "a", "name": "front"}}}`,
		`{"apiVersion": "apiregistration.k8s.io/v1", "kind": "APIService", "metadata": {"name": "v1.crd.example.com"}, "spec": {}}`,
		`{"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "networkpolicies.crd.example.com"}}`,
	} {
		object := &unstructured.Unstructured{}
		if err := object.UnmarshalJSON([]byte(text)); err != nil {
			t.Fatal(err)
		}
		objects = append(objects, object)
	}
	client := fake.NewSimpleDynamicClient(runtime.NewScheme(), objects...)
	mapper := meta.NewDefaultRESTMapper(nil)
	for _, group := range []string{"networking.k8s.io", "front.example.com", "crd.example.com"} {
		mapper.Add(schema.GroupVersionKind{Group: group, Version: "v1", Kind: "NetworkPolicy"}, meta.RESTScopeNamespace)
	}
	for name, hint := range map[string]string{
		"networkpolicies.front.example.com":   "kubectl get networkpolicies.crd.example.com",
		"routes.front.example.com":            "own backup",
		"networkpolicies.crd.example.com":     "",
		"networkpolicies.unknown.example.com": "",
	} {
		err := explainAggregated(t.Context(), client, mapper, schema.ParseGroupResource(name).WithVersion("v1"))
		if hint == "" {
			if err != nil {
				t.Errorf("%s: %v", name, err)
			}
			continue
		}
		hinted, ok := errors.AsType[*command.HintedError](err)
		if !ok || !strings.Contains(err.Error(), "a/front") || !strings.Contains(fmt.Sprint(hinted.Hints), hint) {
			t.Errorf("%s: %#v, want the hint %q", name, err, hint)
		}
	}
}
