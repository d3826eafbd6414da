package restore

import (
	"errors"
	"path/filepath"
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// stoppedWith returns the data directory of a member whose log has committed entries that its database lacks.
func stoppedWith(t *testing.T, requests ...[]byte) string {
	t.Helper()
	return stoppedAfter(t, []*etcdserverpb.PutRequest{{Key: []byte("first")}}, requests...)
}

// stoppedAfter is stoppedWith for a database with these keys, and their leases.
func stoppedAfter(t *testing.T, stored []*etcdserverpb.PutRequest, requests ...[]byte) string {
	t.Helper()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	conn := cluster.Open(0).Raw().ActiveConnection()
	for _, put := range stored {
		if put.Lease != 0 {
			if _, err := etcdserverpb.NewLeaseClient(conn).LeaseGrant(t.Context(), &etcdserverpb.LeaseGrantRequest{ID: put.Lease, TTL: 600}); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := etcdserverpb.NewKVClient(conn).Put(t.Context(), put); err != nil {
			t.Fatal(err)
		}
	}
	cluster.Members[0].Stop()
	dir := cluster.Members[0].Dir
	log, err := wal.Open(zap.NewNop(), usualLogDir(dir), &walpb.Snapshot{Index: new(uint64(0)), Term: new(uint64(0))})
	if err != nil {
		t.Fatal(err)
	}
	_, hard, entries, err := log.ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	var more []*raftpb.Entry
	for i, data := range requests {
		hard.Commit = new(uint64(len(entries) + i + 1))
		more = append(more, &raftpb.Entry{Term: hard.Term, Index: hard.Commit, Data: data})
	}
	if err := errors.Join(log.Save(hard, more), log.Close()); err != nil {
		t.Fatal(err)
	}
	return dir
}

// Each start of etcd 3.5 adds a request of the old API, which the applier of 3.7 can't decode.
func TestSalvageSkipsRequestsOfTheOldAPI(t *testing.T) {
	t.Parallel()
	const old = "\x08\x07\x12\x03PUT\x1a\x17/0/members/1/attributes\x22\x02{}"
	put, err := proto.Marshal(&etcdserverpb.InternalRaftRequest{
		Header: &etcdserverpb.RequestHeader{ID: 9}, Put: &etcdserverpb.PutRequest{Key: []byte("second")},
	})
	if err != nil {
		t.Fatal(err)
	}
	dir := stoppedWith(t, []byte(old), []byte("\x08\x08\x12\x07\x08\x08\x12\x03PUT"), put)
	s, err := SalvageWithLog(t.Context(), dir, "", 0, filepath.Join(t.TempDir(), "out.db"))
	if err != nil || s.Database != 2 || s.Revision != 3 {
		t.Fatalf("%+v, %v", s, err)
	}
	if revision := committedRevision(t, dir); revision != 3 {
		t.Errorf("the committed revision is %d, want 3", revision)
	}
}

func TestAnUnknownRequestIsNoDamageOfTheDatabase(t *testing.T) {
	t.Parallel()
	dir := stoppedWith(t, []byte("\x08\x07\xa2\xf4\x01\x00")) // it has only an ID, and a field that no etcd has yet
	_, err := SalvageWithLog(t.Context(), dir, "", 0, filepath.Join(t.TempDir(), "out.db"))
	if !errors.Is(err, ErrNoLog) || errors.Is(err, snapshot.ErrDamaged) {
		t.Errorf("got %v, want only ErrNoLog", err)
	}
}
