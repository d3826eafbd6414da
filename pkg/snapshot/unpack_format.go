package snapshot

import (
	"bytes"
	"compress/bzip2"
	"compress/gzip"
	"compress/lzw"
	"compress/zlib"
	"errors"
	"io"

	"github.com/klauspost/compress/zstd"
	"github.com/mikelolasagasti/xz"
)

type format int

const (
	plain format = iota
	tarred
	zipped
	gzipped
	zlibbed
	zstandard
	xzipped
	bzipped
	lzwPacked
	ageEncrypted
)

const ageMark = "age-encryption.org/v1\n"

var unpackMagics = []struct {
	format format
	offset int
	bytes  string
}{
	{tarred, 257, "ustar"}, // first, because a tar file begins with any name
	{zipped, 0, "PK\x03\x04"},
	{gzipped, 0, "\x1f\x8b\x08"},
	{zlibbed, 0, "\x78\x9c"}, // one of Gardener's choices
	{zlibbed, 0, "\x78\x01"},
	{zlibbed, 0, "\x78\xda"},
	{zstandard, 0, "\x28\xb5\x2f\xfd"},
	{zstandard, 1, "\x2a\x4d\x18"}, // pzstd begins with a frame that is skipped
	{xzipped, 0, "\xfd7zXZ\x00"},
	{bzipped, 4, "1AY&SY"},
	{ageEncrypted, 0, ageMark},
}

func formatOf(head []byte) format {
	for _, m := range unpackMagics {
		if bytes.HasPrefix(head[min(m.offset, len(head)):], []byte(m.bytes)) {
			return m.format
		}
	}
	if isArmored(head) {
		return ageEncrypted
	}
	if isLZW(head) {
		return lzwPacked
	}
	return plain
}

// isLZW recognizes another of Gardener's choices. It has no mark, so it is known by what it unpacks to: the header of
// bbolt's page 0, and then its magic number.
func isLZW(head []byte) bool {
	if !bytes.HasPrefix(head, []byte{0}) {
		return false
	}
	start := make([]byte, 20)
	_, err := io.ReadFull(lzw.NewReader(bytes.NewReader(head), lzw.LSB, 8), start)
	return err == nil && string(start[16:]) == "\xed\xda\x0c\xed"
}

// maxWindow limits the memory that a compressed file may ask for.
const maxWindow = 512 << 20

// decompress returns the content of a stream in one of the formats that only compress.
func decompress(f format, r io.Reader) (io.ReadCloser, error) {
	switch f {
	case gzipped:
		inner, err := gzip.NewReader(r)
		return untilStray{inner}, err
	case zlibbed:
		return zlib.NewReader(r)
	case lzwPacked:
		return lzw.NewReader(r, lzw.LSB, 8), nil
	case zstandard:
		inner, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(maxWindow))
		if err != nil {
			return nil, err
		}
		return untilStray{inner.IOReadCloser()}, nil
	case xzipped:
		inner, err := xz.NewReader(r, maxWindow)
		return io.NopCloser(inner), err
	default:
		return io.NopCloser(bzip2.NewReader(r)), nil
	}
}

// untilStray ends at bytes that follow a complete stream, such as padding or a log line.
type untilStray struct{ io.ReadCloser }

func (u untilStray) Read(p []byte) (int, error) {
	n, err := u.ReadCloser.Read(p)
	if errors.Is(err, gzip.ErrHeader) || errors.Is(err, zstd.ErrMagicMismatch) {
		err = io.EOF
	}
	return n, err
}
