package backup

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"syscall"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// refusing is a recipient that lets the upload of a base fail, as a full disk does.
type refusing struct {
	age.Recipient
	err error
}

func (r *refusing) Wrap(key []byte) ([]*age.Stanza, error) {
	if r.err != nil {
		return nil, r.err
	}
	return r.Recipient.Wrap(key)
}

func TestBaseThatDoesNotFitPrunesFirst(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	etcdtest.Put(t, cluster.Open(0).Raw(), "a", "b")
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	bucket, err := store.OpenBucket(t.Context(), t.TempDir(), true)
	if err != nil {
		t.Fatal(err)
	}
	defer bucket.Close()
	disk := &refusing{Recipient: key.Recipient()}
	archive, err := store.NewArchive(bucket, store.ArchiveID{Name: "c", Etcd: "main"}, store.Keys{Recipients: []age.Recipient{disk}})
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		before, after error // pruning
		prunings      int
	}{
		{nil, nil, 1},
		{syscall.ENOSPC, nil, 2},
		{syscall.ENOSPC, syscall.ENOSPC, 1},
		{io.ErrClosedPipe, io.ErrClosedPipe, 0},
	} {
		prunings := 0
		disk.err = test.before
		_, err := TakeBase(t.Context(), ArchiveOptions{
			Archive: archive, Sources: cluster.Sources(), Every: time.Hour, ScratchDir: t.TempDir(), Random: rand.Uint32, Snapshot: Options{Timeout: time.Minute},
			AfterBase: func(context.Context) error {
				prunings, disk.err = prunings+1, test.after
				return nil
			},
		})
		if !errors.Is(err, test.after) || prunings != test.prunings {
			t.Errorf("%+v: %d prunings, %v", test, prunings, err)
		}
	}
}
