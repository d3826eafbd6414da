package unpack

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"io"
	"strings"
	"testing"
)

func TestHugeFileInATarIsRefusedAtOnce(t *testing.T) {
	var packed bytes.Buffer
	if err := tar.NewWriter(&packed).WriteHeader(&tar.Header{Name: "zeros", Size: maxSize + 1}); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(t.Context(), "-", Options{Stdin: &packed}); !errors.Is(err, ErrTooLarge) {
		t.Errorf("got %v", err)
	}
}

func TestSilentPipeCanBeInterrupted(t *testing.T) {
	silent, writer := io.Pipe()
	defer writer.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Open(ctx, "-", Options{Stdin: silent}); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

// Go can't write bzip2, so this is the output of: echo some text | bzip2.
func TestBzip2(t *testing.T) {
	const packed = "\x42\x5a\x68\x39\x31\x41\x59\x26\x53\x59\x10\x69\x62\xf5\x00\x00\x03\x51\x80\x00\x10\x40\x00\x02\x02\x8c\x40\x20\x00\x22\x03\x1a\x84\x30\x22\x72\xd7\x18\x1e\x2e\xe4\x8a\x70\xa1\x20\x20\xd2\xc5\xea"
	if _, err := Open(t.Context(), "-", Options{Stdin: strings.NewReader(packed)}); err == nil || !strings.Contains(err.Error(), "it is text") {
		t.Errorf("got %v", err)
	}
}

// This is the output of: echo text | xz --x86 --lzma2=dict=4k --check=none.
func TestUnknownFilterIsNoDamage(t *testing.T) {
	const packed = "\xfd\x37\x7a\x58\x5a\x00\x00\x00\xff\x12\xd9\x41\x02\x01\x04\x00\x21\x01\x00\x00\xda\x33\xad\x03\x01\x00\x04\x74\x65\x78\x74\x0a\x00\x00\x00\x00\x00\x01\x15\x05\xb0\xa7\x59\x67\x06\x72\x9e\x7a\x01\x00\x00\x00\x00\x00\x59\x5a"
	if _, err := Open(t.Context(), "-", Options{Stdin: strings.NewReader(packed)}); !errors.Is(err, errFilter) || strings.Contains(err.Error(), "damaged") {
		t.Errorf("got %v", err)
	}
}
