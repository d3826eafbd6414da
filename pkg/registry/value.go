package registry

import (
	"encoding/json"
	"errors"

	"google.golang.org/protobuf/encoding/protowire"
)

// Meta is what [Peek] reads of a stored value.
type Meta struct {
	Kind        string
	APIVersion  string // the stored version: "v1", "apps/v1"
	Finalizers  []string
	ServiceType string // the spec.type of a Service, and empty for other types
	Encrypted   bool   // the API server has encrypted the value, so all other fields are empty
	Known       bool   // the value has a known format; if not, all other fields are empty
}

var (
	// protobufMagic starts every value in protobuf (k8s.io/apimachinery's pkg/runtime/serializer/protobuf).
	protobufMagic = []byte("k8s\x00")
	// cborMagic starts every value in CBOR (k8s.io/apimachinery's pkg/runtime/serializer/cbor).
	cborMagic = []byte{0xd9, 0xd9, 0xf7}
	// encryptedPrefix starts every encrypted value (k8s.io/apiserver's pkg/storage/value/encrypt).
	encryptedPrefix = []byte("k8s:enc:")
)

// Field numbers in protobuf (generated.proto in k8s.io/apimachinery's pkg/runtime and pkg/apis/meta/v1, and in
// k8s.io/api's core/v1).
const (
	fieldUnknownTypeMeta = 1
	fieldUnknownRaw      = 2

	fieldTypeMetaAPIVersion = 1
	fieldTypeMetaKind       = 2

	fieldObjectMeta           = 1 // in every stored type
	fieldObjectMetaFinalizers = 14

	fieldServiceSpec     = 2
	fieldServiceSpecType = 4
)

// Peek reads a few fields of a stored value. The API server stores built-in types as protobuf, and custom resources as
// JSON or CBOR. The result doesn't refer to the memory of value.
func Peek(value []byte) Meta {
	value, encoding, err := open(value)
	if err != nil {
		return Meta{Encrypted: errors.Is(err, ErrEncrypted)}
	}
	m, ok := Meta{Known: true}, false
	if encoding == inProtobuf {
		ok = m.readProtobuf(value[len(protobufMagic):])
	} else if text, err := asJSON(value); err == nil {
		ok = m.readJSON(text)
	}
	if !ok || m.Kind == "" {
		return Meta{}
	}
	return m
}

func (m *Meta) isService() bool { return m.Kind == "Service" && m.APIVersion == "v1" }

// readProtobuf reads a runtime.Unknown.
func (m *Meta) readProtobuf(message []byte) bool {
	var typeMeta, raw []byte
	return eachField(message, func(number protowire.Number, v []byte) {
		switch number {
		case fieldUnknownTypeMeta:
			typeMeta = v
		case fieldUnknownRaw:
			raw = v
		}
	}) && m.readTypeMeta(typeMeta) && m.readRaw(raw)
}

func (m *Meta) readTypeMeta(message []byte) bool {
	return eachField(message, func(number protowire.Number, v []byte) {
		switch number {
		case fieldTypeMetaAPIVersion:
			m.APIVersion = string(v)
		case fieldTypeMetaKind:
			m.Kind = string(v)
		}
	})
}

func (m *Meta) readRaw(message []byte) bool {
	var meta, spec []byte
	ok := eachField(message, func(number protowire.Number, v []byte) {
		switch number {
		case fieldObjectMeta:
			meta = v
		case fieldServiceSpec:
			spec = v
		}
	})
	if !ok || !m.readObjectMeta(meta) {
		return false
	}
	return !m.isService() || m.readServiceSpec(spec)
}

func (m *Meta) readObjectMeta(message []byte) bool {
	return eachField(message, func(number protowire.Number, v []byte) {
		if number == fieldObjectMetaFinalizers {
			m.Finalizers = append(m.Finalizers, string(v))
		}
	})
}

func (m *Meta) readServiceSpec(message []byte) bool {
	return eachField(message, func(number protowire.Number, v []byte) {
		if number == fieldServiceSpecType {
			m.ServiceType = string(v)
		}
	})
}

// eachField calls visit for each string, bytes and message field of a protobuf message. It returns false if message is
// not valid.
func eachField(message []byte, visit func(protowire.Number, []byte)) bool {
	for len(message) > 0 {
		number, kind, n := protowire.ConsumeTag(message)
		if n < 0 {
			return false
		}
		message = message[n:]
		size := protowire.ConsumeFieldValue(number, kind, message)
		if size < 0 {
			return false
		}
		if kind == protowire.BytesType {
			v, _ := protowire.ConsumeBytes(message)
			visit(number, v)
		}
		message = message[size:]
	}
	return true
}

// readJSON decodes into maps, because encoding/json ignores the case of names when it decodes into structs.
func (m *Meta) readJSON(value []byte) bool {
	var object, meta, spec map[string]json.RawMessage
	if !readField(value, &object) || !readField(object["kind"], &m.Kind) || !readField(object["apiVersion"], &m.APIVersion) {
		return false
	}
	if !readField(object["metadata"], &meta) || !readField(meta["finalizers"], &m.Finalizers) {
		return false
	}
	if !m.isService() {
		return true
	}
	return readField(object["spec"], &spec) && readField(spec["type"], &m.ServiceType)
}

// readField decodes a field. If there is no such field, it leaves the destination unchanged.
func readField(value json.RawMessage, into any) bool {
	return value == nil || json.Unmarshal(value, into) == nil
}
