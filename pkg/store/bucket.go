package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/bloberror"
	"github.com/aws/smithy-go"
	"gocloud.dev/blob"
	"gocloud.dev/blob/fileblob"
	"gocloud.dev/gcerrors"
	"google.golang.org/api/googleapi"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/errno"
)

// Bucket is a place for archives: a folder, or a bucket of an object store.
type Bucket struct {
	*blob.Bucket
	name string // without secrets
	dir  string // path of a folder; empty for an object store

	limit   time.Duration // on a request's time without progress; 0 for a folder
	share   *share        // of a folder
	account account       // nil for a folder

	prefix    string      // of all keys, in an object store
	asOf      time.Time   // at which it is read; zero for the present
	versioned atomic.Bool // Try has found that it keeps versions

	onShared func(error) // may be nil
	shared   sync.Once
}

// String returns the bucket's location as [Location.String] does, with what the environment or a profile has added. The
// path of a folder is absolute.
func (b *Bucket) String() string { return b.name }

// OpenBucket is OpenBucketWith, with the credentials of this process and the usual root certificates.
func OpenBucket(ctx context.Context, location string, create bool) (*Bucket, error) {
	return OpenBucketWith(ctx, location, create, Access{})
}

// OpenBucketWith opens a location that ParseLocation accepts. create is for writers: it creates a missing folder, and
// refuses as-of. It sends no request to an object store. Errors are ErrLocation, ErrCA, ErrNotFound and the system's.
func OpenBucketWith(ctx context.Context, location string, create bool, access Access) (*Bucket, error) {
	parse := ParseLocation
	if create {
		parse = ParseWritable
	}
	l, err := parse(location)
	if err != nil {
		return nil, err
	}
	if l.scheme != "" {
		return openObjects(ctx, l, access, stallLimit)
	}
	return await(ctx, &share{dir: l.folder, limit: shareLimit}, 0, func(func()) (*Bucket, error) {
		if _, err := os.Stat(location); err == nil && unquote(location) == l.folder {
			return openFolder(location, create, access) // its name may really end with a blank
		}
		if host, _, _ := strings.Cut(l.folder, "/"); create && hostPath.MatchString(l.folder) {
			if _, err := os.Stat(host); err != nil {
				return nil, fmt.Errorf("%w %q: it looks like an address: write https://%s, or start a folder with ./", ErrLocation, l.folder, l.folder)
			}
		}
		return openFolder(l.folder, create, access)
	})
}

// openFolder uses temporary files next to their targets, so that a rename is atomic, and one file
// per object.
func openFolder(dir string, create bool, access Access) (*Bucket, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, fmt.Errorf("%w %q: %w", ErrLocation, dir, err)
	}
	if create {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return nil, fmt.Errorf("make the archive's folder: %w", err)
		}
	}
	switch info, err := os.Stat(dir); {
	case errors.Is(err, os.ErrNotExist):
		return nil, hint.Wrap(&os.PathError{Op: "folder", Path: dir, Err: ErrNotFound},
			hint.Plain.Say("mount the disk or share with this folder, or correct the path: %s", rerun.Set("--archive", rerun.Dir)))
	case err != nil:
		return nil, fmt.Errorf("look at the archive's folder: %w", err)
	case !info.IsDir():
		return nil, fmt.Errorf("%w: %s is not a folder", ErrLocation, dir)
	}
	b, err := fileblob.OpenBucket(dir, &fileblob.Options{NoTempDir: true, Metadata: fileblob.MetadataDontWrite, DirFileMode: 0o700})
	if err != nil {
		return nil, fmt.Errorf("%w %q: %w", ErrLocation, dir, err)
	}
	return &Bucket{Bucket: b, name: dir, dir: dir, share: &share{dir: dir, limit: shareLimit}, onShared: access.OnShared}, nil
}

func openObjects(ctx context.Context, l Location, access Access, limit time.Duration) (*Bucket, error) {
	b := &Bucket{name: l.String(), limit: limit, asOf: l.AsOf()}
	open := b.openS3
	switch l.scheme {
	case googleScheme:
		open = b.openGoogle
	case azureScheme:
		open = b.openAzure
	}
	switch err := open(ctx, l, access); {
	case errors.Is(err, ErrCA):
		return nil, err
	case err != nil:
		return nil, fmt.Errorf("%w %q: %w", ErrLocation, l, err)
	}
	if prefix := l.keyPrefix(); prefix != "" {
		b.Bucket, b.prefix = blob.PrefixedBucket(b.Bucket, prefix), prefix
	}
	return b, nil
}

// Attributes returns an object's size and other properties. Errors are ErrNotFound and the store's.
func (b *Bucket) Attributes(ctx context.Context, key string) (*blob.Attributes, error) {
	return await(ctx, b.share, 0, func(func()) (*blob.Attributes, error) {
		attributes, err := b.Bucket.Attributes(ctx, key)
		return attributes, b.explainObject(ctx, key, err)
	})
}

// Delete deletes an object. Errors are ErrNotFound and the store's.
func (b *Bucket) Delete(ctx context.Context, key string) error {
	return b.share.do(ctx, 0, func() error { return b.explainObject(ctx, key, b.Bucket.Delete(ctx, key)) })
}

// Close releases the bucket.
func (b *Bucket) Close() error {
	if b.share.waits() {
		return nil // the driver would wait for that call
	}
	return b.Bucket.Close()
}

// put creates a new object, completely or not at all. Errors are ErrExists, write's and the store's.
func (b *Bucket) put(ctx context.Context, key string, write func(io.Writer) error) error {
	return b.upload(ctx, key, blob.WriterOptions{IfNotExist: true, ContentType: "application/octet-stream"}, write)
}

// upload writes an object. If write fails, it cancels the writer before closing it; otherwise Close would store an
// incomplete object.
func (b *Bucket) upload(ctx context.Context, key string, options blob.WriterOptions, write func(io.Writer) error) error {
	writing, cancel := context.WithCancel(ctx)
	defer cancel()
	options.MaxConcurrency = 2
	options.BeforeWrite = func(as func(any) bool) error {
		limitGoogleUpload(as)
		return b.ownerOnly(as)
	}
	w, err := await(ctx, b.share, 0, func(func()) (*blob.Writer, error) {
		return b.share.create(key, cancel, func() (*blob.Writer, error) { return b.NewWriter(writing, key, &options) })
	})
	if err != nil {
		return putError(key, explain(ctx, err))
	}
	out := &uploadWriter{ctx: ctx, share: b.share, w: w}
	if err := write(out); err != nil {
		cancel()
		if !out.abandoned {
			_ = b.share.do(context.WithoutCancel(ctx), 0, w.Close) // it returns the cancellation
		}
		return putError(key, err)
	}
	return b.share.do(ctx, b.share.flushTime(out.written), func() error {
		if err := w.Close(); err != nil {
			return putError(key, explain(ctx, err))
		}
		return cmp.Or(b.share.checkArchive(key), b.sync(key))
	})
}

// uploadWriter adds the cause to the errors of a driver's writer.
type uploadWriter struct {
	ctx       context.Context // upload's
	share     *share
	w         io.Writer
	written   int64
	err       error
	abandoned bool // a call may still use w
}

func (u *uploadWriter) Write(p []byte) (int, error) {
	if u.err != nil {
		return 0, u.err
	}
	n, err := await(u.ctx, u.share, 0, func(func()) (int, error) { return u.w.Write(p) })
	u.written, u.err, u.abandoned = u.written+int64(n), explain(u.ctx, err), err != nil && u.share.waits()
	return n, u.err
}

func putError(key string, err error) error {
	if gcerrors.Code(err) == gcerrors.FailedPrecondition {
		err = ErrExists
	}
	return fmt.Errorf("put %s: %w", key, err)
}

// ownerOnly makes a folder's file private before anything is written to it. Shares without Unix permissions refuse
// that: there, the options of the mount decide who may read.
func (b *Bucket) ownerOnly(as func(any) bool) error {
	var file *os.File
	if !as(&file) {
		return nil
	}
	return b.unlessRefused(file.Chmod(0o600))
}

func (b *Bucket) unlessRefused(err error) error {
	if !errors.Is(err, fs.ErrPermission) && !errors.Is(err, errors.ErrUnsupported) && !errno.Is(err, syscall.EINVAL) {
		return err
	}
	if b.onShared != nil {
		b.shared.Do(func() {
			b.onShared(fmt.Errorf("folder %s refuses chmod: %w", b.dir, cmp.Or(errors.Unwrap(err), err)))
		})
	}
	return nil
}

// sync writes an object in a folder to disk. Object stores have done that when they answer.
func (b *Bucket) sync(key string) error {
	if b.dir == "" {
		return nil
	}
	path := filepath.Join(b.dir, filepath.FromSlash(key))
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return fmt.Errorf("put %s: %w", key, err)
	}
	if err := errors.Join(file.Sync(), file.Close()); err != nil {
		return fmt.Errorf("put %s: %w", key, err)
	}
	for dir := filepath.Dir(path); ; dir = filepath.Dir(dir) {
		if err := durable.SyncDir(dir); err != nil {
			return fmt.Errorf("put %s: %w", key, err)
		}
		if dir == b.dir || len(dir) <= len(b.dir) {
			return nil
		}
	}
}

// open reads an object from its start. A length of -1 means all of it.
func (b *Bucket) open(ctx context.Context, key string, length int64) (io.ReadCloser, error) {
	return await(ctx, b.share, 0, func(func()) (io.ReadCloser, error) { return b.openReader(ctx, key, length) })
}

// requestRange returns a reader of one answer.
func (b *Bucket) requestRange(ctx context.Context, key string, offset, length int64) (*blob.Reader, error) {
	ctx, opened := withOneAnswer(ctx)
	defer opened()
	r, err := b.NewRangeReader(ctx, key, offset, length, nil)
	if status, _ := answerOf(err); status == http.StatusRequestedRangeNotSatisfiable && offset == 0 {
		return b.NewRangeReader(ctx, key, 0, -1, nil) // an empty object has no first byte
	}
	return r, err
}

func (b *Bucket) newReader(ctx context.Context, key string, offset, length int64) (*blob.Reader, error) {
	r, err := b.requestRange(ctx, key, offset, length)
	if isCold(err) {
		return nil, fmt.Errorf("get %s: %w", key, ErrCold)
	}
	if unreadable(err) {
		return nil, fmt.Errorf("get %s: %w", key, damaged("%w: %w", errLocked, err))
	}
	if err != nil {
		return nil, fmt.Errorf("get %s: %w", key, b.explainObject(ctx, key, err))
	}
	if isDecompressed(r) { // we write no such object
		return nil, joinClose(fmt.Errorf("get %s: %w", key, damaged("it is stored with Content-Encoding: gzip")), r, key)
	}
	return r, nil
}

func (b *Bucket) openReader(ctx context.Context, key string, length int64) (io.ReadCloser, error) {
	r, err := b.newReader(ctx, key, 0, length)
	if err != nil {
		return nil, err
	}
	if b.share != nil {
		size := min(r.Size()+1, 128<<10)
		if length > 0 {
			size = min(size, length)
		}
		return &shareReader{ctx: ctx, share: b.share, file: r, buffer: make([]byte, size)}, nil
	}
	version, _ := describe(r)
	return &download{ctx: ctx, bucket: b, key: key, length: length, body: r, version: version, size: r.Size()}, nil
}

// errLocked is damage that may pass: the store's key for an object may only be disabled.
var errLocked = errors.New("the store needs another key for it")

// unreadable reports whether the store refuses one object because of how it was stored. Whoever adds an object chooses
// that, so it must not look like a failure of the whole store.
func unreadable(err error) bool {
	if s3, ok := errors.AsType[smithy.APIError](err); ok {
		return s3.ErrorCode() == "InvalidRequest" // for SSE-C
	}
	if google, ok := errors.AsType[*googleapi.Error](err); ok {
		return google.Code == http.StatusBadRequest // for a customer-supplied key
	}
	return bloberror.HasCode(err, bloberror.BlobUsesCustomerSpecifiedEncryption)
}

// isCold reports whether an object must be brought back from cold storage before it can be read. Google's never must.
func isCold(err error) bool {
	_, code := answerOf(err)
	return code == "InvalidObjectState" || bloberror.HasCode(err, bloberror.BlobArchived)
}
