package store

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/aws/smithy-go"
	"gocloud.dev/blob"
	"gocloud.dev/blob/driver"
	"gocloud.dev/gcerrors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

const minutesPerDay = 24 * 60

// shelf is an archive in a folder, whose files have the times in their names. It can put objects into cold storage,
// and counts downloads.
type shelf struct {
	t       *testing.T
	archive *Archive
	cold    string // objects with this in their name can't be read

	mu        sync.Mutex
	downloads int // of whole bases
}

func newShelf(t *testing.T) *shelf {
	t.Helper()
	s := &shelf{t: t}
	bucket, err := OpenBucket(t.Context(), t.TempDir(), true)
	s.must(err)
	folder := bucket.Bucket
	t.Cleanup(func() { _ = folder.Close() })
	bucket.Bucket = blob.NewBucket(&watched{folder: folder, shelf: s})
	s.archive, err = NewArchive(bucket, ArchiveID{"cluster", "main"}, Keys{})
	s.must(err)
	return s
}

func (s *shelf) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// timeline opens a timeline on a day after noon, with a base on each of days.
func (s *shelf) timeline(opened int, parent TimelineID, days ...int) Timeline {
	s.t.Helper()
	when := at(opened * minutesPerDay)
	line := Timeline{ID: NewTimelineID(when, 1), Opened: when, Parent: parent, Identity: Identity{Cluster: "1", Members: []string{"1"}}}
	s.must(s.archive.OpenTimeline(s.t.Context(), line))
	for _, day := range days {
		s.base(line, day)
	}
	return line
}

// base stores a base of the revision 1000 + day, and returns the path of its data.
func (s *shelf) base(line Timeline, day int) string {
	s.t.Helper()
	m := Mark{Revision: segment.Revision(1000 + day), Time: at(day * minutesPerDay), Writer: 1}
	size, sum, err := s.archive.PutBase(s.t.Context(), line.ID, m, func(w io.Writer) error { _, err := w.Write([]byte("x")); return err })
	s.must(err)
	s.must(s.archive.CommitBase(s.t.Context(), line.ID, m, Info{Last: m.Revision, Floor: m.Revision, StoredSize: size, StoredSHA256: sum, Identity: line.Identity}))
	data := s.path(line, s.archive.baseObject(m, false))
	s.must(os.Chtimes(data, m.Time, m.Time))
	return data
}

func (s *shelf) path(line Timeline, object string) string {
	return filepath.Join(s.archive.Location(), string(line.ID), object)
}

// watched passes reads, writes and deletions on to a folder.
type watched struct {
	driver.Bucket
	folder *blob.Bucket
	shelf  *shelf
}

func (w *watched) NewRangeReader(ctx context.Context, key string, offset, length int64, _ *driver.ReaderOptions) (driver.Reader, error) {
	if w.shelf.cold != "" && strings.Contains(key, w.shelf.cold) {
		return nil, &smithy.GenericAPIError{Code: "InvalidObjectState"}
	}
	if length < 0 && strings.HasSuffix(key, baseSuffix) {
		w.shelf.mu.Lock()
		defer w.shelf.mu.Unlock()
		w.shelf.downloads++
	}
	r, err := w.folder.NewRangeReader(ctx, key, offset, length, nil)
	return watchedReader{r}, err
}

func (w *watched) NewTypedWriter(ctx context.Context, key, contentType string, o *driver.WriterOptions) (driver.Writer, error) {
	return w.folder.NewWriter(ctx, key, &blob.WriterOptions{ContentType: contentType, IfNotExist: o.IfNotExist})
}

func (w *watched) Delete(ctx context.Context, key string, _ *driver.DeleteOptions) error {
	return w.folder.Delete(ctx, key)
}

func (*watched) ErrorCode(err error) gcerrors.ErrorCode { return gcerrors.Code(err) }

type watchedReader struct{ *blob.Reader }

func (r watchedReader) Attributes() *driver.ReaderAttributes {
	return &driver.ReaderAttributes{Size: r.Size()}
}
