package etcd_test

import (
	"context"
	"slices"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

func TestCtlReadsAHash(t *testing.T) {
	const output = `[{"Endpoint":"http://127.0.0.1:2379","HashKV":{"header":{"cluster_id":2037210783374497686,"member_id":13195394291058371180,` +
		`"revision":3,"raft_term":2},"hash":933897604,"compact_revision":-1,"hash_revision":2}}]`
	ctl := &etcd.Ctl{Run: func(_ context.Context, args ...string) ([]byte, error) {
		if !slices.Contains(args, "--rev=2") {
			t.Errorf("etcdctl was run with %q", args)
		}
		return []byte(output), nil
	}}
	want := etcd.Hash{MemberID: 13195394291058371180, Hash: 933897604, HashRevision: 2, CompactRevision: -1, Revision: 3}
	if got, err := ctl.HashKV(t.Context(), 2); err != nil || got != want {
		t.Errorf("%+v, %v", got, err)
	}
}
