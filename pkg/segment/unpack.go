package segment

import (
	"bytes"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"
)

// maxWindow is the window size that every zstd reader should support (RFC 8878 section 3.1.1.1.2).
const maxWindow = 8 << 20

// trusted is the largest size that is allocated up front based only on what a block claims.
const trusted = 4 * blockSize

// unpacker decompresses blocks. Its zero value is ready to use.
type unpacker struct{ zstd *zstd.Decoder }

// unpack returns exactly size bytes, in newly allocated memory, or an error.
func (u *unpacker) unpack(packed []byte, size int) ([]byte, error) {
	unpack := u.small
	if size > trusted {
		unpack = large
	}
	plain, err := unpack(packed, size)
	if err != nil {
		return nil, fmt.Errorf("unpack: %w", err)
	}
	if len(plain) != size || size == 0 {
		return nil, fmt.Errorf("unpack: %d bytes of %d", len(plain), size)
	}
	return plain, nil
}

func (u *unpacker) small(packed []byte, size int) ([]byte, error) {
	if u.zstd == nil {
		var err error
		if u.zstd, err = zstd.NewReader(nil, append(options(), zstd.WithDecodeAllCapLimit(true))...); err != nil {
			return nil, err
		}
	}
	return u.zstd.DecodeAll(packed, make([]byte, 0, size))
}

// large allocates memory only as the bytes arrive, whatever size is claimed.
func large(packed []byte, size int) ([]byte, error) {
	r, err := zstd.NewReader(bytes.NewReader(packed), options()...)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(io.LimitReader(r, int64(size)+1))
}

func options() []zstd.DOption {
	return []zstd.DOption{zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow), zstd.WithDecoderLowmem(true)}
}
