package source

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

func TestPruningDuringVerifyIsNoDamage(t *testing.T) {
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx, c := t.Context(), etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	bucket, err := store.OpenBucket(ctx, t.TempDir(), true)
	check(err)
	defer bucket.Close()
	a, err := store.NewArchive(bucket, store.ArchiveID{Name: "a", Etcd: "main"}, store.Keys{})
	check(err)
	for range 2 {
		c.Fill(1, 10)
		_, err := backup.TakeBase(ctx, backup.ArchiveOptions{Archive: a, Sources: c.Sources(), ScratchDir: t.TempDir(), Every: time.Hour, Random: rand.Uint32})
		check(err)
	}
	timelines, err := a.Timelines(ctx)
	check(err)
	listed, err := a.Contents(ctx, timelines[0])
	check(err)
	check(a.Prune(ctx, &store.Pruning{Timeline: timelines[0].ID, Bases: listed.Bases[:1], Names: []string{"base"}}))
	v, err := Verify(ctx, a, listed, restore.VerifyOptions{})
	check(err)
	if len(v.Faults) > 0 || v.Bases != 1 {
		t.Errorf("%+v", v.Verification)
	}
}
