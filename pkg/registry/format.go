package registry

import (
	"bytes"
	"fmt"

	"k8s.io/client-go/kubernetes/scheme"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
)

// [Decode], [Metadata] and [Check] return one of these errors, or [ErrEncrypted].
var (
	// ErrUnknownFormat is for a value that may be intact, such as one that a newer Kubernetes wrote. Never advise deleting it.
	ErrUnknownFormat = hint.New("the value has a format that this program doesn't know",
		hint.Plain.Say("update this program, and delete nothing: a newer Kubernetes may have written the value"))
	// ErrDamaged is for a value that begins in a known format, and breaks its rules.
	ErrDamaged = hint.New("the value is damaged",
		hint.Plain.Say("choose an earlier moment; see whether etcd has damaged values now: %s", command.New(command.Cluster, "health", "--deep")))
)

// encoding is how an object is serialized.
type encoding int

const (
	inJSON encoding = iota
	inCBOR
	inProtobuf
)

// open returns the serialized object in a stored value. It alone decides which formats are known.
func open(value []byte) ([]byte, encoding, error) {
	if bytes.HasPrefix(value, encryptedPrefix) {
		return nil, 0, ErrEncrypted
	}
	value, err := unframe(value)
	if err != nil {
		return nil, 0, err
	}
	switch {
	case len(value) == 0:
		return nil, 0, fmt.Errorf("%w: it is empty", ErrDamaged)
	case bytes.HasPrefix(value, make([]byte, frameBody)): // Kubernetes keeps a first byte of zero for frames
		return nil, 0, fmt.Errorf("%w: it begins with zeros", ErrDamaged)
	case bytes.HasPrefix(value, protobufMagic):
		return value, inProtobuf, nil
	case bytes.HasPrefix(value, cborMagic):
		return value, inCBOR, nil
	case bytes.HasPrefix(bytes.TrimLeft(value, " \t\r\n"), []byte("{")):
		return value, inJSON, nil
	}
	return nil, 0, ErrUnknownFormat
}

func damaged(cause error) error { return fmt.Errorf("%w: %w", ErrDamaged, cause) }

// Check returns nil if a value is an object, and otherwise [ErrEncrypted], [ErrUnknownFormat] or [ErrDamaged]. Of a type
// that we don't know, only the metadata is tried.
func Check(value []byte) error {
	value = Unpack(value) // only once
	metadata, err := Metadata(value)
	if err != nil {
		return err
	}
	if metadata.Kind == "" || metadata.APIVersion == "" {
		return whyNoType(value)
	}
	if !scheme.Scheme.Recognizes(metadata.GroupVersionKind()) {
		return nil
	}
	_, err = Decode(value)
	return err
}

// whyNoType tells an object that has lost its type from an intact document that is something else.
func whyNoType(value []byte) error {
	if document, err := Decode(value); err == nil && len(document.Object) > 0 && document.Object["metadata"] == nil {
		return ErrUnknownFormat
	}
	return fmt.Errorf("%w: it has no type", ErrDamaged)
}
