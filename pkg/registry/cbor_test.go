package registry_test

import (
	"bytes"
	"errors"
	"reflect"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/serializer/cbor"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
)

const widget = `{"apiVersion": "example.com/v1", "kind": "Widget", "spec": {"size": 3, "share": 0.5, "tags": ["é"], "none": null},
	"metadata": {"name": "a", "uid": "u", "finalizers": ["example.com/f"], "deletionTimestamp": "2026-01-01T00:00:00Z",
		"ownerReferences": [{"uid": "o"}], "managedFields": [{"manager": "m", "fieldsV1": {"f:spec": {}}}]}}`

func widgetInCBOR(t *testing.T) []byte {
	t.Helper()
	object, err := registry.Decode([]byte(widget))
	if err != nil {
		t.Fatal(err)
	}
	var value bytes.Buffer
	if err := cbor.NewSerializer(nil, nil).Encode(object, &value); err != nil {
		t.Fatal(err)
	}
	return value.Bytes()
}

// A custom resource in CBOR reads like the same one in JSON.
func TestCBOR(t *testing.T) {
	value := widgetInCBOR(t)
	want, _ := registry.Decode([]byte(widget))
	if got, err := registry.Decode(value); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("Decode: %v, %v; want %v", got, err, want)
	}
	if got, err := registry.Metadata(value); err != nil || got.Kind != "Widget" || got.UID != "u" || got.DeletionTimestamp == nil || len(got.OwnerReferences) != 1 {
		t.Errorf("Metadata: %v, %v", got, err)
	}
	if got := registry.Peek(value); !got.Known || !reflect.DeepEqual(got, registry.Peek([]byte(widget))) {
		t.Errorf("Peek: %+v", got)
	}
	keys, err := registry.ParseKeys([]byte(registrytest.EncryptionConfig))
	if err != nil {
		t.Fatal(err)
	}
	const path = "/registry/example.com/widgets/a"
	if plain, ok := keys.Decrypt(path, registrytest.Encrypted(t, path, value)); !ok || !bytes.Equal(plain, value) {
		t.Errorf("Decrypt: %q, %t", plain, ok)
	}
}

func TestCBORThatIsCut(t *testing.T) {
	whole := widgetInCBOR(t)
	for size := range whole {
		value := whole[:size]
		_, decodeErr := registry.Decode(value)
		_, metadataErr := registry.Metadata(value)
		if decodeErr == nil || metadataErr == nil || errors.Is(decodeErr, registry.ErrEncrypted) || registry.Peek(value).Known {
			t.Errorf("%d bytes: %v, %v", size, decodeErr, metadataErr)
		}
	}
}
