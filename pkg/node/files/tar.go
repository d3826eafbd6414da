package files

import (
	"archive/tar"
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"
)

const (
	// maxMembers limits the entries of a tar, and the folders that they imply.
	maxMembers = 4 * maxFiles
	// maxTar leaves room for a long name's extra header and the padding of each file.
	maxTar = Limit + maxFiles*(maxPath+2560) + 1<<20
)

// InvalidError means that a tar can't be used as a node's files.
type InvalidError struct{ Problem string }

func (e *InvalidError) Error() string { return e.Problem }

func invalid(format string, args ...any) error { return &InvalidError{fmt.Sprintf(format, args...)} }

func tooLarge() error { return invalid("it is larger than 4 MiB, the limit for a node's files") }

// label is the comment of a tar's global header, which tar programs pass over.
type label struct {
	Node    string     `json:"node"`
	Time    time.Time  `json:"time"`
	LeftOut []Omission `json:"leftOut,omitempty"`
}

// WriteTar writes a plain tar with only regular files, whose names are relative to the node's root.
func (s *Set) WriteTar(w io.Writer) error {
	comment, err := json.Marshal(label{s.Node, s.Time.UTC(), s.LeftOut})
	if err != nil {
		return err
	}
	out := tar.NewWriter(w)
	if err := out.WriteHeader(&tar.Header{Typeflag: tar.TypeXGlobalHeader, PAXRecords: map[string]string{"comment": string(comment)}}); err != nil {
		return err
	}
	for _, f := range s.Files {
		header := &tar.Header{Typeflag: tar.TypeReg, Name: strings.TrimPrefix(f.Path, "/"), Mode: int64(f.Mode.Perm()), Size: int64(len(f.Data)), ModTime: s.Time}
		if err := out.WriteHeader(header); err != nil {
			return fmt.Errorf("pack %s: %w", f.Path, err)
		}
		if _, err := out.Write(f.Data); err != nil {
			return fmt.Errorf("pack %s: %w", f.Path, err)
		}
	}
	return out.Close()
}

// ReadTar reads a tar of a node's files: plain, or compressed with gzip or zstd. Links within it become copies. Files
// that merely lie next to needed ones are left out. Anything else that [Collect] would not take is refused, with an
// [InvalidError]. Other errors are r's.
func ReadTar(r io.Reader) (*Set, error) {
	source := &limited{r: r}
	t, about, err := unpack(source)
	if _, refused := errors.AsType[*InvalidError](err); err != nil && !refused {
		if source.err != nil {
			return nil, source.err
		}
		if errors.Is(err, zstd.ErrWindowSizeExceeded) || errors.Is(err, zstd.ErrDecoderSizeExceeded) {
			return nil, tooLarge()
		}
		return nil, invalid("it is not a tar, or is damaged or cut off: %v", err)
	}
	if err != nil {
		return nil, err
	}
	return t.set(about)
}

// limited fails after maxTar bytes.
type limited struct {
	r   io.Reader
	n   int64
	err error // of r, except for its end
}

func (l *limited) Read(p []byte) (int, error) {
	n, err := l.r.Read(p)
	if l.n += int64(n); l.n > maxTar {
		return 0, tooLarge()
	}
	if err != nil && !errors.Is(err, io.EOF) {
		l.err = err
	}
	return n, err
}

func unpack(source io.Reader) (*members, label, error) {
	buffered := bufio.NewReader(source)
	switch magic, _ := buffered.Peek(4); { // an error comes again
	case bytes.HasPrefix(magic, []byte{0x1f, 0x8b}):
		r, err := gzip.NewReader(buffered)
		if err != nil {
			return nil, label{}, err
		}
		return readMembers(&limited{r: r})
	case bytes.Equal(magic, []byte{0x28, 0xb5, 0x2f, 0xfd}):
		r, err := zstd.NewReader(buffered, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxTar))
		if err != nil {
			return nil, label{}, err
		}
		defer r.Close()
		return readMembers(&limited{r: r})
	}
	return readMembers(&limited{r: buffered})
}

func readMembers(plain *limited) (t *members, about label, err error) {
	t = &members{all: map[string]*member{"/": {entry: entry{mode: fs.ModeDir}}}}
	in := tar.NewReader(plain)
	for n := 0; n <= maxMembers; n++ {
		before := plain.n
		header, err := in.Next()
		switch {
		case errors.Is(err, io.EOF) && plain.n-before < 512: // no end marker
			return nil, about, io.ErrUnexpectedEOF
		case errors.Is(err, io.EOF):
			_, err = io.Copy(io.Discard, plain) // the checksum is at the end
			return t, about, err
		case err != nil:
			return nil, about, err
		case header.Typeflag == tar.TypeXGlobalHeader:
			_ = json.Unmarshal([]byte(header.PAXRecords["comment"]), &about) // other programs have other comments
		default:
			if err := t.add(header, in); err != nil {
				return nil, about, err
			}
		}
	}
	return nil, about, invalid("it has more than %d entries", maxMembers)
}
