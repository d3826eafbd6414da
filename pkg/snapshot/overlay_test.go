package snapshot

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestReadsLikeTheWrittenFile(t *testing.T) {
	t.Parallel()
	for seed, appended := range []int{0, 1, blockSize - 1, blockSize, blockSize + 1, (cachedBlocks+3)*blockSize + 77} {
		source := rand.NewChaCha8([32]byte{byte(seed)})
		random, base, want := rand.New(source), make([]byte, 10_032), make([]byte, 10_000+appended)
		_, _ = source.Read(want) // never fails
		copy(base[100:10_000], want[100:])
		path := filepath.Join(t.TempDir(), "base")
		must(t, os.WriteFile(path, base, 0o600))
		file, err := os.OpenFile(path, os.O_RDWR, 0)
		must(t, err)
		f := NewOverlay(file, int64(len(base)), filepath.Dir(path))
		must(t, f.Truncate(10_000))
		for at := 10_000; at < len(want); {
			n, err := f.WriteAt(want[at:min(len(want), at+random.IntN(3*blockSize))], int64(at))
			must(t, err)
			at += n
		}
		_, err = f.WriteAt(want[:100], 0)
		must(t, err)
		if _, err := f.WriteAt([]byte{1}, 500); !errors.Is(err, errors.ErrUnsupported) || f.Truncate(500) == nil {
			t.Errorf("a change in the middle: %v", err)
		}
		var readers sync.WaitGroup
		for range 60 {
			at, p := random.IntN(len(want)), make([]byte, random.IntN(1<<random.IntN(21)))
			readers.Go(func() {
				n, err := f.ReadAt(p, int64(at))
				if !bytes.Equal(p[:n], want[at:min(len(want), at+len(p))]) || (n < len(p)) != errors.Is(err, io.EOF) {
					t.Errorf("%d bytes at %d of %d: got %d, %v", len(p), at, len(want), n, err)
				}
			})
		}
		readers.Wait()
		if got, _ := os.ReadFile(path); !bytes.Equal(got, base) {
			t.Error("the base has changed")
		}
		must(t, errors.Join(f.Merge(t.Context()), f.Close(), file.Close()))
		if got, _ := os.ReadFile(path); !bytes.Equal(got, want) {
			t.Errorf("%d appended bytes: the merged file differs", appended)
		}
	}
}

func TestScratchIsCompressedAndChecked(t *testing.T) {
	t.Parallel()
	f := NewOverlay(bytes.NewReader(nil), 0, t.TempDir())
	defer f.Close()
	_, err := f.WriteAt(make([]byte, blockSize), 0)
	must(t, err)
	if size := f.scratch.Size(); size > blockSize/100 {
		t.Errorf("a block of zeros takes %d bytes", size)
	}
	f.blocks[0].sum++
	if _, err := f.ReadAt(make([]byte, 1), 0); err == nil {
		t.Error("a block with another checksum is read")
	}
}
