package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/bloberror"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
	s3types "github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go"
	"gocloud.dev/blob"
	_ "gocloud.dev/blob/azureblob" // azblob://
	"gocloud.dev/blob/fileblob"
	_ "gocloud.dev/blob/s3blob" // s3://
	"gocloud.dev/gcerrors"
	"google.golang.org/api/googleapi"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store/gcs"
)

// Bucket is a place for archives: a folder, or a bucket of an object store.
type Bucket struct {
	*blob.Bucket
	name string // without secrets
	dir  string // path of a folder; empty for an object store
}

func (b *Bucket) String() string { return b.name }

// OpenBucket opens the path of a folder, s3://BUCKET/PREFIX, gs://… or azblob://…, with the options
// after a "?" that gocloud.dev/blob documents. If create is set, it creates a missing folder. It
// sends no request to an object store. Errors are ErrLocation, ErrNotFound and the system's.
func OpenBucket(ctx context.Context, location string, create bool) (*Bucket, error) {
	u, err := url.Parse(location)
	switch {
	case location == "":
		return nil, fmt.Errorf("%w is missing", ErrLocation)
	case err == nil && u.Scheme == "file" && u.Host == "" && u.Path != "":
		return openFolder(u.Path, create)
	case err != nil || len(u.Scheme) < 2: // C:\archive is a folder
		return openFolder(location, create)
	case u.Scheme != "s3" && u.Scheme != gcs.Scheme && u.Scheme != "azblob":
		return nil, fmt.Errorf("%w %q: want a folder, s3://, gs:// or azblob://", ErrLocation, redacted(u))
	case u.Host == "":
		return nil, fmt.Errorf("%w %q has no bucket", ErrLocation, redacted(u))
	}
	return openObjects(ctx, u)
}

// openFolder uses temporary files next to their targets, so that a rename is atomic, and one file
// per object.
func openFolder(dir string, create bool) (*Bucket, error) {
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
		return nil, fmt.Errorf("folder %s: %w", dir, ErrNotFound)
	case err != nil:
		return nil, fmt.Errorf("look at the archive's folder: %w", err)
	case !info.IsDir():
		return nil, fmt.Errorf("%w: %s is not a folder", ErrLocation, dir)
	}
	b, err := fileblob.OpenBucket(dir, &fileblob.Options{NoTempDir: true, Metadata: fileblob.MetadataDontWrite, DirFileMode: 0o700})
	if err != nil {
		return nil, fmt.Errorf("%w %q: %w", ErrLocation, dir, err)
	}
	return &Bucket{Bucket: b, name: dir, dir: dir}, nil
}

func openObjects(ctx context.Context, u *url.URL) (*Bucket, error) {
	opened := *u
	prefix := strings.Trim(u.Path, "/")
	query := u.Query()
	if u.Scheme == "s3" && query.Get("region") == "" && os.Getenv("AWS_REGION") == "" && query.Get("endpoint") != "" {
		query.Set("region", "us-east-1") // S3's signature needs a region, which other servers ignore
	}
	if u.Scheme == "s3" && query.Get("response_checksum_validation") == "" {
		// Every object has its own checksums. The SDK would print a warning for each one whose S3
		// checksum it can't verify, such as those of multipart uploads.
		query.Set("response_checksum_validation", "when_required")
	}
	opened.Path, opened.RawQuery = "", query.Encode()
	b, err := openScheme(ctx, &opened)
	if err != nil {
		return nil, fmt.Errorf("%w %q: %w", ErrLocation, redacted(u), err)
	}
	if prefix != "" {
		b = blob.PrefixedBucket(b, prefix+"/")
	}
	return &Bucket{Bucket: b, name: redacted(u)}, nil
}

func openScheme(ctx context.Context, u *url.URL) (*blob.Bucket, error) {
	if u.Scheme == gcs.Scheme {
		return gcs.Open(ctx, u)
	}
	return blob.OpenBucket(ctx, u.String())
}

// redacted returns a location without its query, which may contain secrets.
func redacted(u *url.URL) string {
	return strings.TrimRight(u.Scheme+"://"+u.Host+u.Path, "/")
}

// put creates a new object, completely or not at all. If write fails, it cancels the writer before
// closing it; otherwise Close would store an incomplete object. Errors are ErrExists, write's and
// the store's.
func (b *Bucket) put(ctx context.Context, key string, write func(io.Writer) error) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	w, err := b.NewWriter(ctx, key, &blob.WriterOptions{
		IfNotExist: true, ContentType: "application/octet-stream", MaxConcurrency: 2, BeforeWrite: ownerOnly,
	})
	if err != nil {
		return b.putError(key, err)
	}
	if err := write(w); err != nil {
		cancel()
		_ = w.Close() // it returns the cancellation
		return fmt.Errorf("put %s: %w", key, err)
	}
	if err := w.Close(); err != nil {
		return b.putError(key, err)
	}
	return b.sync(key)
}

func (b *Bucket) putError(key string, err error) error {
	if gcerrors.Code(err) == gcerrors.FailedPrecondition {
		err = ErrExists
	}
	return fmt.Errorf("put %s: %w", key, err)
}

// ownerOnly makes a folder's file private before anything is written to it.
func ownerOnly(as func(any) bool) error {
	var file *os.File
	if as(&file) {
		return file.Chmod(0o600)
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
	r, err := b.NewRangeReader(ctx, key, 0, length, nil)
	if unreadable(err) {
		return nil, fmt.Errorf("get %s: %w", key, damaged("it is in cold storage, or the store needs another key for it: %w", err))
	}
	if err != nil {
		return nil, fmt.Errorf("get %s: %w", key, notFound(err))
	}
	return r, nil
}

// unreadable reports whether the store refuses one object because of how it was stored. Whoever adds an object chooses
// that, so it must not look like a failure of the whole store.
func unreadable(err error) bool {
	if s3, ok := errors.AsType[smithy.APIError](err); ok {
		return s3.ErrorCode() == "InvalidObjectState" || s3.ErrorCode() == "InvalidRequest" // the latter is for SSE-C
	}
	if google, ok := errors.AsType[*googleapi.Error](err); ok {
		return google.Code == http.StatusBadRequest // for a customer-supplied key
	}
	return bloberror.HasCode(err, bloberror.BlobArchived, bloberror.BlobUsesCustomerSpecifiedEncryption)
}

func notFound(err error) error {
	if gcerrors.Code(err) == gcerrors.NotFound && !isUnknownHost(err) {
		return ErrNotFound
	}
	return err
}

// isUnknownHost reports whether the host doesn't exist. gocloud.dev reports that as Azure's "not
// found", although no server was asked.
func isUnknownHost(err error) bool {
	var dns *net.DNSError
	return errors.As(err, &dns)
}

// folders returns the folders directly in a folder, whose name ends with "/" or is empty.
func (b *Bucket) folders(ctx context.Context, folder string) (names []string, err error) {
	err = b.list(ctx, folder, func(o *blob.ListObject) {
		if o.IsDir {
			names = append(names, strings.TrimSuffix(strings.TrimPrefix(o.Key, folder), "/"))
		}
	})
	slices.Sort(names)
	return slices.Compact(names), err // a planted name can be listed as a real one: see storedName
}

// objects returns the objects directly in a folder.
func (b *Bucket) objects(ctx context.Context, folder string) (list []stored, err error) {
	err = b.list(ctx, folder, func(o *blob.ListObject) {
		if !o.IsDir {
			list = append(list, stored{storedName(o), o.Size, o.ModTime})
		}
	})
	return list, err
}

// storedName returns the last part of an object's name as the store has it. The drivers unescape names, so they list a
// planted "a__0x2d__b" as "a-b", which is another object or none.
func storedName(o *blob.ListObject) string {
	var (
		s3    s3types.Object
		azure container.BlobItem
	)
	key := o.Key
	switch {
	case o.As(&s3) && s3.Key != nil:
		key = *s3.Key
	case o.As(&azure) && azure.Name != nil:
		key = *azure.Name
	}
	return key[strings.LastIndexByte(key, '/')+1:]
}

func (b *Bucket) list(ctx context.Context, folder string, each func(*blob.ListObject)) error {
	if b.dir != "" {
		return b.listFolder(folder, each)
	}
	it := b.List(&blob.ListOptions{Prefix: folder, Delimiter: "/"})
	for {
		o, err := it.Next(ctx)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("list %s: %w", b.name+"/"+folder, notFound(err))
		}
		each(o)
	}
}

// listFolder lists a folder of the file system. The driver's own pages end early if an escaped name is planted there.
// Like an object store, it has no folders without objects.
func (b *Bucket) listFolder(folder string, each func(*blob.ListObject)) error {
	dir := filepath.Join(b.dir, filepath.FromSlash(folder))
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("list the archive: %w", err)
	}
	for _, entry := range entries {
		switch info, err := entry.Info(); {
		case errors.Is(err, fs.ErrNotExist): // renamed or pruned just now
		case err != nil:
			return fmt.Errorf("list the archive: %w", err)
		case !entry.IsDir() || hasFile(filepath.Join(dir, entry.Name())):
			each(&blob.ListObject{Key: folder + entry.Name(), IsDir: entry.IsDir(), Size: info.Size(), ModTime: info.ModTime()})
		}
	}
	return nil
}

func hasFile(dir string) bool {
	entries, _ := os.ReadDir(dir) // a folder that we can't read, such as lost+found, is not ours
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return !e.IsDir() || hasFile(filepath.Join(dir, e.Name())) })
}
