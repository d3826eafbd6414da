package source

import (
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// A snapshot is copied to the target's disk only if a restore can use that copy.
func TestASnapshotThatShrinksIsNotCopied(t *testing.T) {
	t.Parallel()
	s := etcdtest.StartServer(t)
	write := func(prefix string, size int) {
		for batch := range 10 {
			var puts []clientv3.Op
			for i := range 100 {
				puts = append(puts, clientv3.OpPut(fmt.Sprint(prefix, batch, "/", i), strings.Repeat("v", size)))
			}
			if _, err := s.Txn(t.Context()).Then(puts...).Commit(); err != nil {
				t.Fatal(err)
			}
		}
	}
	defragment := func() {
		if _, err := s.Defragment(t.Context(), s.Endpoints()[0]); err != nil {
			t.Fatal(err)
		}
	}
	for _, step := range []struct {
		name    string
		do      func()
		shrinks bool
	}{
		{"only new keys, which leave their pages half empty", func() { write("a", 2100); write("b", 300) }, false},
		{"history", func() { write("a", 2100) }, true},
		{"free pages", func() { s.Compact(t, s.Revision(t)) }, true},
		{"changed keys without their history", defragment, false},
	} {
		step.do()
		r, err := Snapshot(t.Context(), Spec{Path: s.Save(t)}, Moment{}, t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		if size := restore.DatabaseSize(r.File, true); size < r.File.Size != step.shrinks || r.Temporary() == step.shrinks {
			t.Errorf("%s: %d bytes become %d, and a copy was made: %t", step.name, r.File.Size, size, r.Temporary())
		}
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	}
}
