package registry

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/cbor/direct"
	"k8s.io/apimachinery/pkg/runtime/serializer/json"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
)

// ErrEncrypted is returned for a value that the API server encrypted.
var ErrEncrypted = hint.New("the value is encrypted",
	hint.Plain.Say("copy the API server's encryption configuration from a control plane node to this machine, and pass it: %s",
		rerun.Set("--encryption-config", rerun.File)))

var stored = protobuf.NewSerializer(scheme.Scheme, scheme.Scheme)

// storedJSON is what API servers with --storage-media-type=application/json write.
var storedJSON = json.NewSerializerWithOptions(json.DefaultMetaFactory, scheme.Scheme, scheme.Scheme, json.SerializerOptions{})

// Decode returns a stored object as the API shows it, in the version in which it is stored. Only
// CustomResourceDefinitions are converted to v1.
func Decode(value []byte) (*unstructured.Unstructured, error) {
	value, encoding, err := open(value)
	if err != nil {
		return nil, err
	}
	object := &unstructured.Unstructured{}
	switch encoding {
	case inProtobuf:
		return decodeProtobuf(value)
	case inCBOR:
		err = direct.Unmarshal(value, &object.Object)
	case inJSON:
		err = utiljson.Unmarshal(value, &object.Object) // unlike encoding/json, it decodes whole numbers as int64
	}
	if err != nil {
		return nil, damaged(err)
	}
	convertDefinition(object.Object)
	return object, nil
}

func decodeProtobuf(value []byte) (*unstructured.Unstructured, error) {
	typed, kind, err := stored.Decode(value, nil, nil)
	if err != nil {
		return nil, whyUndecodable(value, err)
	}
	object := &unstructured.Unstructured{}
	object.Object, err = runtime.DefaultUnstructuredConverter.ToUnstructured(typed)
	if err != nil {
		return nil, damaged(err)
	}
	object.SetGroupVersionKind(*kind)
	showClaims(object.Object)
	return object, nil
}

// whyUndecodable judges an error about a value in protobuf. We know the rules only of the built-in types, in plain protobuf.
func whyUndecodable(value []byte, cause error) error {
	var envelope runtime.Unknown
	if envelope.Unmarshal(value[len(protobufMagic):]) != nil || envelope.Kind == "" {
		return damaged(cause)
	}
	if !slices.Contains([]string{"", runtime.ContentTypeProtobuf}, envelope.ContentType) || envelope.ContentEncoding != "" {
		return fmt.Errorf("%w: its content has another encoding", ErrUnknownFormat)
	}
	if !scheme.Scheme.Recognizes(envelope.GroupVersionKind()) {
		return fmt.Errorf("%w: the type %q of %q", ErrUnknownFormat, envelope.Kind, envelope.APIVersion)
	}
	return damaged(cause)
}

// asJSON converts a value in CBOR, and returns any other as it is. Kubernetes' CBOR decoder refuses fields that a Go
// type lacks, so it can't read just a part of an object.
func asJSON(value []byte) ([]byte, error) {
	if !bytes.HasPrefix(value, cborMagic) {
		return value, nil
	}
	var object map[string]any
	if err := direct.Unmarshal(value, &object); err != nil {
		return nil, err
	}
	return utiljson.Marshal(object)
}

// showClaims adds the apiVersion and kind of a StatefulSet's claims. The API server shows them, but doesn't store them.
func showClaims(object map[string]any) {
	if object["kind"] != "StatefulSet" {
		return
	}
	claims, _, _ := unstructured.NestedFieldNoCopy(object, "spec", "volumeClaimTemplates")
	templates, _ := claims.([]any)
	for _, template := range templates {
		if claim, ok := template.(map[string]any); ok {
			claim["apiVersion"], claim["kind"] = "v1", "PersistentVolumeClaim"
		}
	}
}

// Recreate returns a stored object of a built-in type with a new creation time.
func Recreate(value []byte, at time.Time) ([]byte, error) {
	return Edit(value, func(object runtime.Object) {
		if metadata, err := meta.Accessor(object); err == nil {
			metadata.SetCreationTimestamp(metav1.NewTime(at))
		}
	})
}

// Edit changes a stored object of a built-in type. The result is not compressed.
func Edit(value []byte, change func(runtime.Object)) ([]byte, error) {
	value, encoding, err := open(value)
	if err != nil {
		return nil, err
	}
	serializer := runtime.Serializer(storedJSON)
	if encoding == inProtobuf {
		serializer = stored
	}
	object, _, err := serializer.Decode(value, nil, nil)
	if err != nil {
		return nil, fmt.Errorf("decode stored object: %w", err)
	}
	change(object)
	var encoded bytes.Buffer
	if err := serializer.Encode(object, &encoded); err != nil {
		return nil, fmt.Errorf("encode object: %w", err)
	}
	return encoded.Bytes(), nil
}

// Metadata returns the metadata of a stored object of any type.
func Metadata(value []byte) (*metav1.PartialObjectMetadata, error) {
	value, encoding, err := open(value)
	if err != nil {
		return nil, err
	}
	object := &metav1.PartialObjectMetadata{}
	if encoding != inProtobuf {
		text, err := asJSON(value)
		if err != nil {
			return nil, damaged(err)
		}
		if err := utiljson.Unmarshal(text, object); err != nil { // unlike encoding/json, it does not accept "Metadata"
			return nil, damaged(err)
		}
		return object, nil
	}
	var envelope runtime.Unknown
	if err := envelope.Unmarshal(value[len(protobufMagic):]); err != nil {
		return nil, damaged(err)
	}
	// The metadata is the first field of every type, also of PartialObjectMetadata.
	if err := object.Unmarshal(envelope.Raw); err != nil {
		return nil, whyUndecodable(value, err)
	}
	object.TypeMeta = metav1.TypeMeta{APIVersion: envelope.APIVersion, Kind: envelope.Kind}
	return object, nil
}
