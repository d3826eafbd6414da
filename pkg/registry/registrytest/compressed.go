package registrytest

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"
	"testing"
)

// Compressed returns a value as an API server with --storage-compression-config stores it.
func Compressed(t testing.TB, value []byte) []byte {
	t.Helper()
	body := bytes.NewBuffer(binary.AppendUvarint(nil, uint64(len(value))))
	packer, err := flate.NewWriter(body, flate.BestSpeed)
	if err != nil {
		t.Fatal(err)
	}
	_, err = packer.Write(value)
	if err := errors.Join(err, packer.Close()); err != nil {
		t.Fatal(err)
	}
	head := []byte("\x00k8s\x01")
	sum := crc32.Checksum(slices.Concat(head, body.Bytes()), crc32.MakeTable(crc32.Castagnoli))
	return append(binary.LittleEndian.AppendUint32(head, sum), body.Bytes()...)
}
