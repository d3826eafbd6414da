package segment

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// keyValue is the value that etcd stores for a revision of a key: mvccpb.KeyValue (etcd's
// api/mvccpb/kv.proto).
type keyValue struct {
	key                       []byte
	create, modified, version int64
	value                     []byte
	lease                     int64
}

// The fields of mvccpb.KeyValue, and protobuf's wire types
// (protobuf.dev/programming-guides/encoding).
const (
	fieldKey      = 1
	fieldCreate   = 2
	fieldModified = 3
	fieldVersion  = 4
	fieldValue    = 5
	fieldLease    = 6

	wireVarint  = 0
	wireFixed64 = 1
	wireBytes   = 2
	wireFixed32 = 5
)

// parseKeyValue decodes a mvccpb.KeyValue. It ignores fields that a later etcd may add. The result
// refers to b's memory.
func parseKeyValue(b []byte) (keyValue, error) {
	var kv keyValue
	s := scanner{b: b}
	for len(s.b) > 0 && !s.failed {
		tag := s.uvarint()
		field := tag >> 3
		switch tag & 7 {
		case wireVarint:
			kv.setNumber(field, int64(s.uvarint()))
		case wireBytes:
			kv.setBytes(field, s.bytes(s.uvarint()))
		case wireFixed64:
			s.bytes(8)
		case wireFixed32:
			s.bytes(4)
		default:
			s.failed = true
		}
		if field == 0 {
			s.failed = true
		}
	}
	if s.failed {
		return keyValue{}, errors.New("record is no KeyValue")
	}
	return kv, nil
}

// Key returns the key that a valid event changes. It refers to the event's memory.
func (e Event) Key() []byte {
	kv, _ := parseKeyValue(e.Record) // Validate reports the error
	return kv.key
}

func (kv *keyValue) setNumber(field uint64, v int64) {
	switch field {
	case fieldCreate:
		kv.create = v
	case fieldModified:
		kv.modified = v
	case fieldVersion:
		kv.version = v
	case fieldLease:
		kv.lease = v
	}
}

func (kv *keyValue) setBytes(field uint64, v []byte) {
	switch field {
	case fieldKey:
		kv.key = v
	case fieldValue:
		kv.value = v
	}
}

// validate returns an error if etcd can't have stored this put at a revision.
func (kv *keyValue) validate(at Revision) error {
	switch {
	case len(kv.key) == 0:
		return errors.New("put of an empty key")
	case kv.modified != int64(at):
		return fmt.Errorf("put has the mod revision %d", kv.modified)
	case kv.create < 1 || kv.create > kv.modified:
		return fmt.Errorf("put has the create revision %d", kv.create)
	case kv.version < 1:
		return fmt.Errorf("put has the version %d", kv.version)
	}
	return nil
}

// validateTombstone returns an error if etcd can't have stored this for a delete.
func (kv *keyValue) validateTombstone() error {
	if len(kv.key) == 0 {
		return errors.New("delete of an empty key")
	}
	if kv.create != 0 || kv.modified != 0 || kv.version != 0 || kv.lease != 0 || len(kv.value) != 0 {
		return errors.New("delete contains more than the key")
	}
	return nil
}

// AppendBackendKey appends the key under which etcd's bucket "key" stores an event of a revision.
// sub is the event's number, from 0. The key consists of both numbers as 8 bytes, big endian, with
// '_' in between, and of a final 't' for a tombstone (etcd's server/storage/mvcc/revision.go). The
// value is the event's Record.
func AppendBackendKey(b []byte, revision Revision, sub int, tombstone bool) []byte {
	b = binary.BigEndian.AppendUint64(b, uint64(revision))
	b = append(b, '_')
	b = binary.BigEndian.AppendUint64(b, uint64(sub))
	if tombstone {
		b = append(b, 't')
	}
	return b
}
