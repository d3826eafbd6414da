package segment

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"testing"

	"github.com/klauspost/compress/zstd"
)

// Every changed byte is found.
func TestFlippedByte(t *testing.T) {
	object, head := small(t)
	if _, _, err := readSegment(object); err != nil {
		t.Fatal(err)
	}
	for i := range object {
		for _, flip := range []byte{0x01, 0x80, 0xff} {
			object[i] ^= flip
			if _, _, err := readSegment(object); !errors.Is(err, ErrDamaged) {
				t.Errorf("byte %d of %d with bits %#x flipped: %v", i, len(object), flip, err)
			}
			if i >= head {
				checkDamagedBody(t, i-head, object[head:])
			}
			object[i] ^= flip
		}
	}
}

// checkDamagedBody decodes a body without the envelope's SHA-256.
func checkDamagedBody(t *testing.T, i int, body []byte) {
	t.Helper()
	if _, _, err := readAll(bytes.NewReader(body)); !errors.Is(err, ErrDamaged) {
		t.Errorf("byte %d flipped: the decoder says %v", i, err)
	}
}

func TestTruncated(t *testing.T) {
	object, head := small(t)
	for n := range object {
		if _, _, err := readSegment(object[:n]); !errors.Is(err, ErrDamaged) || !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("%d bytes of %d: %v", n, len(object), err)
		}
		if n < head {
			continue
		}
		body := object[head:n]
		if _, _, err := readAll(bytes.NewReader(body)); !errors.Is(err, ErrDamaged) || !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("%d bytes of the body: the decoder says %v", len(body), err)
		}
	}
}

func TestTrailing(t *testing.T) {
	object, head := small(t)
	for _, tail := range []string{"\x00", string(object), string(object[len(object)-footerEndSize:])} {
		longer := append(bytes.Clone(object), tail...)
		if _, _, err := readSegment(longer); !errors.Is(err, ErrDamaged) {
			t.Errorf("with %d bytes behind it: %v", len(tail), err)
		}
		if _, _, err := readAll(bytes.NewReader(longer[head:])); !errors.Is(err, ErrDamaged) {
			t.Errorf("with %d bytes behind it: the decoder says %v", len(tail), err)
		}
	}
}

// As long as the checksums are right, a newer version is not mistaken for damage.
func TestVersion(t *testing.T) {
	object, head := small(t)
	body := bytes.Clone(object[head:])
	binary.BigEndian.PutUint16(body[8:], Version+1)
	if _, _, err := readAll(bytes.NewReader(body)); !errors.Is(err, ErrDamaged) {
		t.Errorf("a body with another version and the old checksum: %v", err)
	}
	binary.BigEndian.PutUint32(body[12:], checksum(body[:12]))
	if _, _, err := readAll(bytes.NewReader(body)); !errors.Is(err, ErrVersion) || errors.Is(err, ErrDamaged) {
		t.Errorf("a newer body: %v", err)
	}
	for version, want := range map[uint16]error{SparseVersion + 1: ErrVersion, 0: ErrDamaged} {
		e := bytes.Clone(object[:head-32])
		binary.BigEndian.PutUint16(e[8:], version)
		sum := digestOf(e)
		if _, err := ReadEnvelope(bytes.NewReader(append(e, sum[:]...))); !errors.Is(err, want) {
			t.Errorf("an envelope of version %d: %v", version, err)
		}
	}
}

// allocated returns how many bytes of memory f allocated in total.
func allocated(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// Memory is allocated only for data that is there, whatever size is claimed.
func TestAbsurdClaims(t *testing.T) {
	z, err := zstd.NewWriter(nil)
	if err != nil {
		t.Fatal(err)
	}
	packed := z.EncodeAll([]byte("0123456789"), nil)
	// A single-segment frame that claims 1 GiB, with the block of the valid frame: RFC 8878 3.1.1.
	frame := append([]byte{0x28, 0xb5, 0x2f, 0xfd, 0xe0, 0, 0, 0, 0x40, 0, 0, 0, 0}, 0x51, 0, 0)
	frame = append(frame, "0123456789"...)
	// The same claim with a window of 1 KiB, and a frame with a window of 256 MiB.
	segments := append([]byte{0x28, 0xb5, 0x2f, 0xfd, 0x80, 0, 0, 0, 0, 0x40}, frame[13:]...)
	window := append([]byte{0x28, 0xb5, 0x2f, 0xfd, 0x00, 18 << 3}, frame[13:]...)
	of := func(size uint32, packed []byte) []byte {
		head := blockHead{packed: uint32(len(packed)), size: size, events: 1, checksum: checksum(packed), span: span{42, 42, 1, 1}}
		return append(head.append(newBodyHead()), packed...)
	}
	// 256 MiB that are announced and missing.
	absent := blockHead{packed: maxBlock, size: maxBlock, events: maxBlock / minEvent, span: span{42, 42, 1, 1}}
	// 64 MiB for 10 bytes, which are there.
	padded := blockHead{packed: 64 << 20, size: 10, events: 1, span: span{42, 42, 1, 1}}
	for name, body := range map[string][]byte{
		"padding":         append(padded.append(newBodyHead()), make([]byte, 64<<20)...),
		"plain size":      of(maxBlock, packed),
		"frame":           of(maxBlock, frame),
		"frame of small":  of(10, frame),
		"segments":        of(10, segments),
		"window":          of(maxBlock, window),
		"window of small": of(10, window),
		"packed size":     append(absent.append(newBodyHead()), packed...),
	} {
		var err error
		took := allocated(func() { _, _, err = readAll(bytes.NewReader(body)) })
		if !errors.Is(err, ErrDamaged) || took > 16<<20 {
			t.Errorf("%s: took %d MiB: %v", name, took>>20, err)
		}
	}
}

// The same is true for claims in a record.
func TestAbsurdRecords(t *testing.T) {
	absurd := binary.AppendUvarint(nil, 1<<40)
	zeros := make([]byte, 8<<20)
	changed := []byte{byte(kindChange), 42, 1, 0}
	for name, plain := range map[string][]byte{
		"leases":            append([]byte{byte(kindLeases)}, absurd...),
		"events":            slices.Concat(changed, absurd),
		"events of nothing": slices.Concat(changed, binary.AppendUvarint(nil, 8<<20), zeros),
		"negative events":   slices.Concat(changed, binary.AppendUvarint(nil, 1<<63+1), zeros),
		"an event":          slices.Concat(changed, []byte{1}, absurd, zeros),
	} {
		var err error
		took := allocated(func() { _, err = (&records{scanner: scanner{b: plain}}).next() })
		if err == nil || took > 4<<20 {
			t.Errorf("%s: took %d MiB: %v", name, took>>20, err)
		}
	}
}

// Errors of the underlying reader are not reported as damage.
func TestReadError(t *testing.T) {
	object, _ := small(t)
	// The form of the error from Go's HTTP client.
	cut := fmt.Errorf("connection reset: %w", io.ErrUnexpectedEOF)
	for n := range object {
		r := io.MultiReader(bytes.NewReader(object[:n]), &cutReader{cut})
		e, err := ReadEnvelope(r)
		if err == nil {
			_, _, err = readAll(e.CheckBody(r))
		}
		if !errors.Is(err, cut) || errors.Is(err, ErrDamaged) {
			t.Errorf("after %d bytes: %v", n, err)
		}
	}
}

type cutReader struct{ err error }

func (c *cutReader) Read([]byte) (int, error) { return 0, c.err }
