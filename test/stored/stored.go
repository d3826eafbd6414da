// Package stored writes the smallest archive that can be listed and planned, for tests that only choose among archives.
package stored

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Archive has one base, which is no database.
type Archive struct {
	Name     string
	Cluster  string // the UID of its namespace kube-system
	Revision int64
	Time     time.Time
	Keys     store.Keys
}

// Write stores the archive in a folder, and returns that folder.
func (a Archive) Write(t *testing.T, dir string) string {
	t.Helper()
	bucket, err := store.OpenBucket(t.Context(), dir, true)
	if err != nil {
		t.Fatal(err)
	}
	defer bucket.Close() //nolint:errcheck // each object is complete when it is written
	to, err := store.NewArchive(bucket, store.ArchiveID{Name: a.Name, Etcd: "main"}, a.Keys)
	if err != nil {
		t.Fatal(err)
	}
	id, identity := store.NewTimelineID(a.Time, 1), store.Identity{KubeSystemUID: a.Cluster, Cluster: "1"}
	mark := store.Mark{Revision: segment.Revision(a.Revision), Time: a.Time.Truncate(time.Millisecond), Writer: 1}
	size, sum, err := to.PutBase(t.Context(), id, mark, func(w io.Writer) error { _, err := w.Write([]byte("x")); return err })
	info := store.Info{
		Last: mark.Revision, Size: 1, SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte("x"))), StoredSize: size, StoredSHA256: sum, Identity: identity,
	}
	err = errors.Join(err, to.OpenTimeline(t.Context(), store.Timeline{ID: id, Opened: a.Time, Reason: store.First, Identity: identity}),
		to.CommitBase(t.Context(), id, mark, info))
	if err != nil {
		t.Fatal(err)
	}
	return dir
}
