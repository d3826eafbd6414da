//go:build tools

package recover

import (
	"bytes"
	"errors"
	"io"
	"os"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// TestToolChangesLeaveRoomForEtcd sends changes that are larger than the disk.
func TestToolChangesLeaveRoomForEtcd(t *testing.T) {
	node := &Node{nodecheck.Node{DataDir: needs.SmallDisk(t, "48m"), Kubernetes: t.TempDir()}}
	client := etcdtest.Start(t, 1, etcdtest.Options{}).Open(0).Raw()
	etcdtest.Put(t, client, "k", "")
	stream, err := client.Snapshot(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Close()
	const last = 60
	revision := int64(2)
	var sent bytes.Buffer
	err = RemoteBackup{Snapshot: stream, Changes: func() (segment.Record, error) {
		if revision++; revision > last {
			return nil, io.EOF
		}
		record, err := proto.Marshal(&mvccpb.KeyValue{Key: []byte("k"), Value: make([]byte, 1<<20), CreateRevision: 2, ModRevision: revision, Version: revision - 1})
		return segment.Change{Revision: segment.Revision(revision), Lower: time.Now(), Upper: time.Now(), Events: []segment.Event{{Record: record}}}, err
	}}.write(&sent)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := receive(t.Context(), node, RemoteBackup{Size: 1 << 62}, &bytes.Buffer{}); !errors.Is(err, restore.ErrNoSpace) {
		t.Errorf("a forged size that overflows: %v", err)
	}
	_, err = receive(t.Context(), node, RemoteBackup{Revision: last}, &sent)
	if left, _ := os.ReadDir(inbox(node)); !errors.Is(err, restore.ErrNoSpace) || errors.Is(err, syscall.ENOSPC) || len(left) > 0 {
		t.Errorf("%v, and left %v; want a refusal before the disk is full", err, left)
	}
}
