//go:build e2e

package versions

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
)

// The pages of changes, and all of a database without its history, are written by us and not by bbolt.
func TestEveryVersionStartsOnOurPages(t *testing.T) {
	for _, version := range releases {
		t.Run(version, func(t *testing.T) {
			bin, err := binaries.Etcd(t.Context(), os.Stderr, version)
			if err != nil {
				t.Fatal(err)
			}
			base, _ := takeSnapshot(t, filepath.Join(bin, "etcd"))
			file := withChanges(t, base)
			if restore.DatabaseSize(file, true) == file.Size || restore.DatabaseSize(file, false) != file.Size {
				t.Fatal("only the restore with a raised revision should write the database anew")
			}
			acceptedBy(t, filepath.Join(bin, "etcdutl"), file)
			for _, bump := range []int64{0, 1000} {
				startRestored(t, filepath.Join(bin, "etcd"), file, version, bump)
			}
		})
	}
}

// withChanges adds three versions of many keys to a snapshot, enough for two levels of branches.
func withChanges(t *testing.T, path string) *snapshot.File {
	t.Helper()
	const keys = 1000
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = file.Close() })
	base, err := snapshot.OpenFile(t.Context(), file, "")
	if err != nil {
		t.Fatal(err)
	}
	first, n := base.Contents.Revision+1, int64(-1)
	result, err := restore.Advance(t.Context(), base, 0, func() (segment.Record, error) {
		n++
		if n >= 3*keys {
			return nil, io.EOF
		}
		record, err := proto.Marshal(&mvccpb.KeyValue{
			Key: fmt.Append(nil, "later", n%keys), Value: make([]byte, n*37%6000), CreateRevision: first + n%keys, ModRevision: first + n, Version: 1 + n/keys,
		})
		return segment.Change{Revision: segment.Revision(first + n), Events: []segment.Event{{Record: record}}}, err
	}, 1)
	if err != nil || result.File.Contents.Keys != base.Contents.Keys+keys {
		t.Fatalf("got %+v, %v", result, err)
	}
	return result.File
}
