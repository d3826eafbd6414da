package restore

import (
	"os"
	"path/filepath"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// committedRevision calls CommittedRevision for a data directory, and checks that it leaves no file.
func committedRevision(t *testing.T, dir string) int64 {
	t.Helper()
	data, err := snapshot.ReadDataDir(t.Context(), filepath.Join(dir, "member", "snap", "db"))
	if err != nil {
		t.Fatal(err)
	}
	file, err := os.Open(data.Database)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		t.Fatal(err)
	}
	db, err := snapshot.OpenDatabase(t.Context(), file, info.Size())
	if err != nil {
		t.Fatal(err)
	}
	scratch := t.TempDir()
	revision, err := CommittedRevision(t.Context(), db, data.Applied, usualLogDir(dir), scratch)
	if left, _ := os.ReadDir(scratch); err != nil || len(left) > 0 {
		t.Fatalf("%v, and it leaves %v", err, left)
	}
	return revision
}

// A survivor whose log has only failed updates must not seem newer than an archive, nor one with real updates older.
func TestOnlyRequestsThatChangeAKeyAddARevision(t *testing.T) {
	t.Parallel()
	put := func(key string, lease int64) *pb.InternalRaftRequest {
		return &pb.InternalRaftRequest{Put: &pb.PutRequest{Key: []byte(key), Lease: lease}}
	}
	update := func(key string, seen int64) *pb.InternalRaftRequest { // as an API server sends it
		return &pb.InternalRaftRequest{Txn: &pb.TxnRequest{
			Compare: []*pb.Compare{{Key: []byte(key), Target: pb.Compare_MOD, TargetUnion: &pb.Compare_ModRevision{ModRevision: seen}}},
			Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: put(key, 0).Put}}},
			Failure: []*pb.RequestOp{{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: []byte(key)}}}},
		}}
	}
	remove := func(key, end string) *pb.InternalRaftRequest {
		return &pb.InternalRaftRequest{DeleteRange: &pb.DeleteRangeRequest{Key: []byte(key), RangeEnd: []byte(end)}}
	}
	revoke := func(lease int64) *pb.InternalRaftRequest {
		return &pb.InternalRaftRequest{LeaseRevoke: &pb.LeaseRevokeRequest{ID: lease}}
	}
	stored := []*pb.PutRequest{ // from revision 2 on
		put("pod", 0).Put, put("event", 1).Put, put("moved", 2).Put, put("moved", 0).Put, put("range/a", 0).Put, put("last", 0).Put,
	}
	for name, test := range map[string]struct {
		logged []*pb.InternalRaftRequest
		want   int64
	}{
		"nothing changes": {[]*pb.InternalRaftRequest{update("pod", 1), update("pod", 0), remove("absent", ""), remove("x", "\x00"), revoke(2)}, 7},
		"each changes":    {[]*pb.InternalRaftRequest{update("pod", 2), update("pod", 8), update("new", 0), remove("range/", "range0"), revoke(1)}, 12},
		"one of two wins": {[]*pb.InternalRaftRequest{update("pod", 2), update("pod", 2)}, 8},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var requests [][]byte
			for i, r := range test.logged {
				r.Header = &pb.RequestHeader{ID: uint64(i + 1)}
				data, err := proto.Marshal(r)
				if err != nil {
					t.Fatal(err)
				}
				requests = append(requests, data)
			}
			if got := committedRevision(t, stoppedAfter(t, stored, requests...)); got != test.want {
				t.Errorf("revision %d, want %d", got, test.want)
			}
		})
	}
}
