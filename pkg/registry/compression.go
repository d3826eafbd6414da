package registry

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"sync"
)

// From Kubernetes 1.38 on, an API server can compress an object before it encrypts it. The frame has the magic, a byte for
// the algorithm, a checksum of all other bytes, and the body (k8s.io/apiserver's pkg/storage/value/compression/format.go).
const (
	frameMagic      = "\x00k8s"
	frameAlgorithm  = 4 // offsets
	frameChecksum   = 5
	frameBody       = 9
	algorithmStored = 0
	algorithmFlate  = 1 // its body begins with the unpacked size

	// maxUnpacked is the largest size that an API server compresses or unpacks: its MaxPlaintextBytes.
	maxUnpacked = 1472 << 10
)

// inflaters are kept, because each is larger than most objects.
var inflaters = sync.Pool{New: func() any { return flate.NewReader(nil) }}

// Unpack returns a compressed value without its compression, which every API server reads too. It returns any other
// value as it is. Call it before you search or edit the bytes of a value.
func Unpack(value []byte) []byte {
	if plain, err := unframe(value); err == nil {
		return plain
	}
	return value
}

// isIntactFrame reports whether a frame has the right checksum, whatever its algorithm.
func isIntactFrame(value []byte) bool {
	if len(value) < frameBody {
		return false
	}
	table := crc32.MakeTable(crc32.Castagnoli)
	sum := crc32.Update(crc32.Checksum(value[:frameChecksum], table), table, value[frameBody:])
	return sum == binary.LittleEndian.Uint32(value[frameChecksum:])
}

// unframe returns the content of a frame, or a value that is none. As for the API server, only a wrong checksum is damage.
func unframe(value []byte) ([]byte, error) {
	if !bytes.HasPrefix(value, []byte(frameMagic)) {
		return value, nil
	}
	if !isIntactFrame(value) {
		return nil, fmt.Errorf("%w: it is compressed, and its checksum is wrong", ErrDamaged)
	}
	switch value[frameAlgorithm] {
	case algorithmStored:
		return value[frameBody:], nil
	case algorithmFlate:
		if plain, ok := inflate(value[frameBody:]); ok {
			return plain, nil
		}
	}
	return nil, fmt.Errorf("%w: it is compressed in another way", ErrUnknownFormat)
}

// inflate unpacks at most one byte more than the body declares.
func inflate(body []byte) (plain []byte, ok bool) {
	size, width := binary.Uvarint(body)
	if width <= 0 || size == 0 || size > maxUnpacked {
		return nil, false
	}
	packed := bytes.NewReader(body[width:])
	inflater := inflaters.Get().(io.Reader)
	defer inflaters.Put(inflater)
	if inflater.(flate.Resetter).Reset(packed, nil) != nil {
		return nil, false
	}
	plain = make([]byte, size)
	if _, err := io.ReadFull(inflater, plain); err != nil {
		return nil, false
	}
	more, err := io.Copy(io.Discard, io.LimitReader(inflater, 1))
	return plain, more == 0 && err == nil && packed.Len() == 0
}
