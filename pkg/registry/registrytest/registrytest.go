// Package registrytest writes objects as the API server stores them.
package registrytest

import (
	"bytes"
	"encoding/json"
	"testing"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"k8s.io/client-go/kubernetes/scheme"
)

// Stored returns an object as the API server stores it: protobuf for built-in types, JSON for custom resources.
// Built-in types don't need apiVersion and kind set.
func Stored(t testing.TB, object runtime.Object) []byte {
	t.Helper()
	if _, custom := object.(runtime.Unstructured); custom {
		value, err := json.Marshal(object)
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
	kinds, _, err := scheme.Scheme.ObjectKinds(object)
	if err != nil {
		t.Fatal(err)
	}
	object = object.DeepCopyObject()
	object.GetObjectKind().SetGroupVersionKind(kinds[0])
	var value bytes.Buffer
	if err := protobuf.NewSerializer(scheme.Scheme, scheme.Scheme).Encode(object, &value); err != nil {
		t.Fatal(err)
	}
	return value.Bytes()
}
