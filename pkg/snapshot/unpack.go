package snapshot

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"

	"github.com/klauspost/compress/zstd"
	"github.com/mikelolasagasti/xz"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
)

// This part of the package gets a snapshot out of a pipe, or out of a file that is compressed, packed or encrypted with age.
//
// Formats are recognized by their content, and may be nested. No name in a tar or zip file is used as a path: the
// snapshot goes into an encrypted temporary file.

const (
	maxSize   = 64 << 30  // of what one layer unpacks; etcd is made for 8 GiB
	maxAfter  = 256 << 20 // after the pages that a database counts; bbolt grows in steps of 16 MiB
	maxOthers = 2 << 30   // of what all layers together unpack after the snapshot, in search of a second one
	maxDepth  = 5
)

// ErrTooLarge means that a file unpacks to more than any snapshot has.
var ErrTooLarge = hint.New("it unpacks to more than 64 GiB, or to far more than its database",
	hint.Cause.Say("check that you named the right file; if it is a snapshot, unpack it first"))

// Unpacked has a snapshot, if its file has one. It is not verified.
type Unpacked interface {
	io.ReaderAt
	io.Closer
	Size() int64
}

// PackedDataDir is the database of a data directory that was packed with its write-ahead log.
type PackedDataDir struct {
	Unpacked
	Member string // the path of its folder member in the packed file
}

// errEnough ends a search that has gone on for too long after its snapshot.
var errEnough = fmt.Errorf("%w", ErrTooLarge)

// UnpackOptions configure [Unpack].
type UnpackOptions struct {
	Stdin io.Reader // is read for the path "-"
	// Scratch returns a new temporary file with room for size bytes.
	Scratch func(size int64) (*durable.Scratch, error)
	// CheckRoom returns an error unless there is room for size more bytes of temporary files.
	CheckRoom func(size int64) error
	// Identities may be nil.
	Identities Identities
	// OnUnread is called if a file goes on for so long after its snapshot that the rest is not searched. It may be nil.
	OnUnread func()
}

// Unpack returns the snapshot in a file. A regular file that is not packed is returned as it is.
func Unpack(ctx context.Context, path string, o UnpackOptions) (Unpacked, error) {
	if info, err := os.Stat(path); path == "-" || err == nil && !info.Mode().IsRegular() {
		s, stream := &search{UnpackOptions: o}, readInBackground(ctx, path, o.Stdin)
		defer stream.Close() //nolint:errcheck // a pipe in memory
		return s.result(ctx, s.in(ctx, stream, path, 0))
	}
	file, err := openFile(path)
	if err != nil {
		return nil, err
	}
	s := &search{UnpackOptions: o}
	head, _ := io.ReadAll(io.NewSectionReader(file, 0, HeadSize)) // a read that fails here fails again later
	switch formatOf(head) {
	case plain:
		return file, nil
	case zipped:
		err = s.inZip(ctx, file, 0)
	default:
		err = s.in(ctx, io.NewSectionReader(file, 0, file.Size()), path, 0)
	}
	s.head = head
	return s.result(ctx, errors.Join(err, file.Close()))
}

// FetchPacked is Open for what write writes. It stops write once the search has ended.
func FetchPacked(ctx context.Context, name string, write func(context.Context, io.Writer) error, o UnpackOptions) (Unpacked, error) {
	writing, stop := context.WithCancel(ctx)
	defer stop()
	r, w := io.Pipe()
	done := make(chan error, 1)
	go func() {
		err := write(writing, w)
		if writing.Err() != nil { // that was the search's doing, or the caller's
			done <- nil
		} else {
			done <- err
		}
		_ = w.CloseWithError(err)
	}()
	s := &search{UnpackOptions: o}
	err := s.in(ctx, r, name, 0)
	stop()
	_ = r.Close() // a pipe in memory
	return s.result(ctx, cmp.Or(<-done, err))
}

type sizedFile struct {
	*os.File
	size int64
}

func (f sizedFile) Size() int64 { return f.size }

func openFile(path string) (sizedFile, error) {
	file, err := os.Open(path)
	if err != nil {
		return sizedFile{}, err
	}
	info, err := file.Stat()
	if err != nil {
		return sizedFile{}, errors.Join(err, file.Close())
	}
	return sizedFile{file, info.Size()}, nil
}

// readInBackground returns the content of a pipe as a reader that ends with ctx. Opening or reading a pipe blocks until
// the other side acts.
func readInBackground(ctx context.Context, path string, stdin io.Reader) io.ReadCloser {
	r, w := io.Pipe()
	context.AfterFunc(ctx, func() { _ = w.CloseWithError(ctx.Err()) })
	go func() {
		if path != "-" {
			file, err := os.Open(path)
			if err != nil {
				_ = w.CloseWithError(err)
				return
			}
			defer file.Close() //nolint:errcheck // only read
			stdin = file
		}
		_, err := io.Copy(w, stdin)
		_ = w.CloseWithError(err)
	}()
	return r
}

// search looks for the one snapshot in a file.
type search struct {
	UnpackOptions
	found   *durable.Scratch
	name    string // of found
	instead error  // says what the file has, if it has no snapshot
	broken  error  // the first file in it that can't be unpacked
	locked  error  // the first file in it that can't be decrypted

	head   []byte   // of the whole file
	copied bool     // found is complete
	others int64    // bytes that were unpacked since
	logs   []string // the first few folders with a write-ahead log
}

func (s *search) result(ctx context.Context, err error) (Unpacked, error) {
	if errors.Is(err, errEnough) && s.OnUnread != nil {
		s.OnUnread()
	}
	// What follows a snapshot, or is packed beside it, doesn't matter if its own sha256 is right.
	if err = cmp.Or(err, s.broken); (errors.Is(err, ErrDamaged) || errors.Is(err, errEnough)) && s.found != nil {
		if found, failed := Find(ctx, s.found, s.found.Size()); failed == nil && !found.Bare {
			err = nil
		}
	}
	switch member := path.Dir(path.Dir(s.name)); {
	case err == nil && path.Base(s.name) == "db" && slices.Contains(s.logs, path.Join(member, "wal")):
		return PackedDataDir{s.found, member}, nil
	case err == nil && s.found != nil:
		return s.found, nil
	case err == nil:
		err = cmp.Or(s.locked, s.instead)
	case s.found != nil:
		_ = s.found.Close() // the first error says more
	}
	return nil, ExplainPacking(bytes.NewReader(s.head), err)
}

// in searches a stream that is inside of depth layers.
func (s *search) in(ctx context.Context, r io.Reader, name string, depth int) error {
	if depth > maxDepth {
		return fmt.Errorf("%w: it is packed more than %d times", ErrNotSnapshot, maxDepth)
	}
	if path.Ext(name) == ".wal" && len(s.logs) < 100 {
		s.logs = slices.Compact(append(s.logs, path.Dir(name)))
	}
	r = &layer{Reader: r, search: s, stopped: ctx.Err}
	head, err := io.ReadAll(io.LimitReader(r, HeadSize))
	if errors.Is(err, ErrDamaged) { // a small snapshot may be complete
		s.broken, r = cmp.Or(s.broken, err), bytes.NewReader(nil)
	} else if err != nil {
		return err
	}
	if depth == 0 {
		s.head = head
	}
	r = io.MultiReader(bytes.NewReader(head), r)
	switch f := formatOf(head); f {
	case plain:
		return s.inPlain(ctx, r, head, name)
	case tarred:
		return s.inTar(ctx, r, depth)
	case ageEncrypted:
		return s.inAge(ctx, r, head, name, depth)
	case zipped:
		return s.inZipStream(ctx, r, depth)
	default:
		inner, err := decompress(f, r)
		if err != nil {
			return unpackDamaged(err)
		}
		defer inner.Close() //nolint:errcheck // only read
		return s.in(ctx, inner, name, depth+1)
	}
}

func (s *search) inPlain(ctx context.Context, r io.Reader, head []byte, name string) (err error) {
	offset, size, isDatabase := Start(head)
	switch {
	case !isDatabase:
		if _, s.instead = Find(ctx, bytes.NewReader(head), int64(len(head))); s.instead == nil {
			s.instead = fmt.Errorf("%w: its first page is not valid", ErrDamaged)
		}
		return nil
	case s.found != nil:
		return fmt.Errorf("%w: it has several, such as %q and %q: unpack the one that you want", ErrNotSnapshot, s.name, name)
	case size > maxSize:
		return ErrTooLarge
	}
	if s.found, err = s.Scratch(size); err != nil {
		return err
	}
	s.name = name
	limit := offset + size + maxAfter
	if n, err := io.Copy(s.found, io.LimitReader(r, limit)); n < limit {
		s.copied = true
		return err
	}
	return ErrTooLarge
}

// skip lets the search go on after a file that is damaged.
func (s *search) skip(err error) error {
	if errors.Is(err, ErrDamaged) {
		s.broken = cmp.Or(s.broken, err)
		return nil
	}
	return err
}

var errNone = fmt.Errorf("%w: none of the files in it is one", ErrNotSnapshot)

func (s *search) inTar(ctx context.Context, r io.Reader, depth int) error {
	for files := tar.NewReader(r); ; {
		header, err := files.Next()
		switch {
		case errors.Is(err, io.EOF):
			s.instead = errNone
			_, err = io.Copy(io.Discard, io.LimitReader(r, maxAfter)) // the checksum of a compression is at its end
			return err
		case err != nil && !errors.Is(err, tar.ErrInsecurePath):
			return unpackDamaged(err)
		case header.Size > maxSize:
			return ErrTooLarge
		}
		if err := s.skip(s.in(ctx, files, header.Name, depth+1)); err != nil {
			return err
		}
	}
}

// layer limits a stream, and explains its errors.
type layer struct {
	io.Reader
	search  *search
	stopped func() error
	size    int64
}

func (l *layer) Read(p []byte) (int, error) {
	n, err := l.Reader.Read(p)
	if l.search.copied {
		l.search.others += int64(n)
	}
	switch l.size += int64(n); {
	case l.stopped() != nil:
		return n, l.stopped()
	case l.search.others > maxOthers:
		return n, errEnough
	case l.size > maxSize:
		return n, ErrTooLarge
	case err == nil, errors.Is(err, io.EOF):
		return n, err
	}
	return n, unpackDamaged(err)
}

var errWindow = fmt.Errorf("%w: it needs more than 512 MiB of memory to unpack: unpack it first, with zstd -d --long=31", ErrNotSnapshot)

var errDictionary = fmt.Errorf("%w: it needs more than 512 MiB of memory to unpack: unpack it first, with xz -d", ErrNotSnapshot)

var errFilter = fmt.Errorf("%w: it is compressed with an unusual filter of xz: unpack it first, with xz -d", ErrNotSnapshot)

// unpackDamaged returns the error of a decoder as ErrDamaged, unless it came from what the decoder reads.
func unpackDamaged(err error) error {
	if errors.Is(err, zstd.ErrWindowSizeExceeded) {
		return errWindow
	}
	if errors.Is(err, xz.ErrMemlimit) {
		return errDictionary
	}
	if errors.Is(err, xz.ErrOptions) {
		return errFilter
	}
	if errors.As(err, new(*fs.PathError)) || errors.Is(err, ErrDamaged) || errors.Is(err, ErrTooLarge) || errors.Is(err, ErrNotSnapshot) ||
		errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return fmt.Errorf("%w: it can't be unpacked: %w", ErrDamaged, err)
}
