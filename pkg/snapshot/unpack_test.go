package snapshot

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
)

func TestHugeFileInATarIsRefusedAtOnce(t *testing.T) {
	var packed bytes.Buffer
	if err := tar.NewWriter(&packed).WriteHeader(&tar.Header{Name: "zeros", Size: maxSize + 1}); err != nil {
		t.Fatal(err)
	}
	if _, err := Unpack(t.Context(), "-", UnpackOptions{Stdin: &packed}); !errors.Is(err, ErrTooLarge) {
		t.Errorf("got %v", err)
	}
}

func TestSilentPipeCanBeInterrupted(t *testing.T) {
	silent, writer := io.Pipe()
	defer writer.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Unpack(ctx, "-", UnpackOptions{Stdin: silent}); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

// Go can't write bzip2, so this is the output of: echo some text | bzip2.
func TestBzip2(t *testing.T) {
	const packed = "\x42\x5a\x68\x39\x31\x41\x59\x26\x53\x59\x10\x69\x62\xf5\x00\x00\x03\x51\x80\x00\x10\x40\x00\x02\x02\x8c\x40\x20\x00\x22\x03\x1a\x84\x30\x22\x72\xd7\x18\x1e\x2e\xe4\x8a\x70\xa1\x20\x20\xd2\xc5\xea"
	if _, err := Unpack(t.Context(), "-", UnpackOptions{Stdin: strings.NewReader(packed)}); err == nil || !strings.Contains(err.Error(), "it is text") {
		t.Errorf("got %v", err)
	}
}

func TestUnusualXZIsNoDamage(t *testing.T) {
	// This is the output of: echo text | xz --x86 --lzma2=dict=4k --check=none.
	const packed = "\xfd\x37\x7a\x58\x5a\x00\x00\x00\xff\x12\xd9\x41\x02\x01\x04\x00\x21\x01\x00\x00\xda\x33\xad\x03\x01\x00\x04\x74" +
		"\x65\x78\x74\x0a\x00\x00\x00\x00\x00\x01\x15\x05\xb0\xa7\x59\x67\x06\x72\x9e\x7a\x01\x00\x00\x00\x00\x00\x59\x5a"
	for name, test := range map[string]struct {
		at    int // in the block's header
		value byte
		want  error
	}{
		"the filter for RISC-V": {14, 0x0b, errFilter},
		"a dictionary of 4 GiB": {18, 40, errDictionary},
	} {
		changed := []byte(packed)
		changed[test.at] = test.value
		binary.LittleEndian.PutUint32(changed[20:], crc32.ChecksumIEEE(changed[12:20]))
		if _, err := Unpack(t.Context(), "-", UnpackOptions{Stdin: bytes.NewReader(changed)}); !errors.Is(err, test.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func takeSnapshot(t *testing.T) []byte {
	t.Helper()
	c := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	stream, err := c.Open(0).Snapshot(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Close()
	whole, err := io.ReadAll(stream)
	if err != nil {
		t.Fatal(err)
	}
	return whole
}

// zipOf returns a zip file. Without sizes, those follow each file's data.
func zipOf(t *testing.T, method uint16, sizes bool, files ...[]byte) []byte {
	t.Helper()
	var out bytes.Buffer
	w := zip.NewWriter(&out)
	for _, content := range files {
		header, create := &zip.FileHeader{Name: "file", Method: method}, w.CreateHeader
		if sizes {
			header.CRC32, header.CompressedSize64, header.UncompressedSize64 = crc32.ChecksumIEEE(content), uint64(len(content)), uint64(len(content))
			create = w.CreateRaw
		}
		file, err := create(header)
		if err == nil {
			_, err = file.Write(content)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

const testDisk = 8 * zipStep

var errNoRoom = errors.New("no room")

// fetchAll returns the snapshot that write writes, and how many bytes went to the disk.
func fetchAll(t *testing.T, write func(io.Writer) error) (content []byte, stored int64, err error) {
	var files []*durable.Scratch
	data, err := FetchPacked(t.Context(), "stream", func(_ context.Context, w io.Writer) error { return write(w) }, UnpackOptions{
		Scratch: func(int64) (*durable.Scratch, error) {
			file, err := durable.NewScratch(t.TempDir())
			files = append(files, file)
			return file, err
		},
		CheckRoom: func(size int64) error {
			if files[0].Size()+size >= testDisk {
				return errNoRoom
			}
			return nil
		},
	})
	for _, file := range files {
		stored += file.Size()
	}
	if err != nil {
		return nil, stored, err
	}
	defer data.Close()
	content, err = io.ReadAll(io.NewSectionReader(data, 0, data.Size()))
	return content, stored, err
}

func TestZipAsAStream(t *testing.T) {
	whole, notes := takeSnapshot(t), bytes.Repeat([]byte("some notes\n"), 20_000)
	fetch := func(packed []byte) ([]byte, error) {
		got, _, err := fetchAll(t, func(w io.Writer) error {
			_, err := w.Write(packed)
			return err
		})
		return got, err
	}
	for _, form := range []struct {
		method uint16
		sizes  bool
	}{{zip.Deflate, false}, {zip.Store, false}, {zip.Store, true}} {
		if got, err := fetch(zipOf(t, form.method, form.sizes, nil, notes, whole, notes)); err != nil || !bytes.Equal(got, whole) {
			t.Errorf("%+v: %d of %d bytes, %v", form, len(got), len(whole), err)
		}
		packed := zipOf(t, form.method, form.sizes, whole[:len(whole)-32]) // without its sha256, only zip's checksum is left
		changed := slices.Clone(packed)
		changed[len(packed)/2]++
		for _, broken := range [][]byte{changed, packed[:len(packed)/2], packed[:10]} {
			if _, err := fetch(broken); !errors.Is(err, ErrDamaged) {
				t.Errorf("%+v, %d of %d bytes: %v", form, len(broken), len(packed), err)
			}
		}
	}
}

func TestZipThatFlateRefuses(t *testing.T) {
	packed := zipOf(t, zip.Deflate, false, takeSnapshot(t))
	files, err := zip.NewReader(bytes.NewReader(packed), int64(len(packed)))
	if err != nil {
		t.Fatal(err)
	}
	start, err := files.File[0].DataOffset()
	if err != nil {
		t.Fatal(err)
	}
	packed[start] = 0xff // a type of block that doesn't exist
	_, _, err = fetchAll(t, func(w io.Writer) error {
		_, err := w.Write(packed)
		return err
	})
	if !errors.Is(err, ErrDamaged) {
		t.Errorf("got %v", err)
	}
}

// Whatever it is packed with, a stream that goes on forever after its snapshot ends, and doesn't fill the disk.
func TestEndlessStreamEnds(t *testing.T) {
	whole := takeSnapshot(t)
	var tarred bytes.Buffer
	files := tar.NewWriter(&tarred)
	err := files.AddFS(fstest.MapFS{"snapshot": {Data: whole}})
	if err := errors.Join(err, files.WriteHeader(&tar.Header{Name: "zeros", Size: maxSize})); err != nil {
		t.Fatal(err)
	}
	type layer func(io.Writer) (io.Writer, error)
	plain := func(w io.Writer) (io.Writer, error) { return w, nil }
	inGzip := func(w io.Writer) (io.Writer, error) { return gzip.NewWriterLevel(w, gzip.BestSpeed) }
	inZip := func(w io.Writer) (io.Writer, error) {
		return zip.NewWriter(w).CreateHeader(&zip.FileHeader{Name: "file"})
	}
	for name, form := range map[string]struct {
		layer layer
		start []byte
		most  int64 // on the disk, besides the snapshot
		want  error
	}{
		"after a zip":               {plain, zipOf(t, zip.Deflate, false, whole), testDisk / 2, errNoRoom},
		"after a zip in gzip":       {inGzip, zipOf(t, zip.Deflate, false, whole), testDisk / 2, errNoRoom},
		"in the next file of a tar": {plain, tarred.Bytes(), 0, nil},
		"in a zip":                  {inZip, whole, testDisk / 2, errNoRoom},
		"in gzip":                   {inGzip, whole, maxAfter, ErrTooLarge},
	} {
		_, stored, err := fetchAll(t, func(w io.Writer) error {
			w, err := form.layer(w)
			for next, zeros := form.start, make([]byte, 1<<20); err == nil; next = zeros {
				_, err = w.Write(next)
			}
			return err
		})
		if stored > int64(len(whole))+form.most || !errors.Is(err, form.want) {
			t.Errorf("%s: %d bytes were stored, %v", name, stored, err)
		}
	}
}

func TestErrorOfAFetchIsNoDamage(t *testing.T) {
	if _, _, err := fetchAll(t, func(io.Writer) error { return io.ErrNoProgress }); !errors.Is(err, io.ErrNoProgress) || errors.Is(err, ErrDamaged) {
		t.Errorf("got %v", err)
	}
}
