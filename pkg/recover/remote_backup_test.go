package recover

import (
	"bytes"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

func TestReceive(t *testing.T) {
	client := etcdtest.Start(t, 1, etcdtest.Options{}).Open(0).Raw()
	node := &Node{nodecheck.Node{DataDir: t.TempDir(), Kubernetes: t.TempDir()}}
	sent := func(last error, records ...segment.Record) []byte {
		stream, err := client.Snapshot(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer stream.Close()
		var out bytes.Buffer
		err = RemoteBackup{Snapshot: stream, Changes: func() (next segment.Record, err error) {
			if len(records) == 0 {
				return nil, last
			}
			next, records = records[0], records[1:]
			return next, nil
		}}.write(&out)
		if err != nil && !errors.Is(err, last) {
			t.Fatal(err)
		}
		return out.Bytes()
	}
	etcdtest.Put(t, client, "/registry/events/shop/a", "{}")
	if _, err := receive(t.Context(), node, RemoteBackup{}, bytes.NewReader(sent(io.EOF))); !errors.Is(err, ErrPartial) {
		t.Errorf("only Events: %v", err)
	}

	const key, shop = "/registry/namespaces/shop", `{"kind":"Namespace","apiVersion":"v1","metadata":{"name":"shop"`
	etcdtest.Put(t, client, key, shop+"}}")
	if _, err := receive(t.Context(), node, RemoteBackup{}, bytes.NewReader(sent(io.EOF))); err == nil || !strings.Contains(err.Error(),
		"only the empty cluster") {
		t.Errorf("only a namespace: %v", err)
	}
	etcdtest.Put(t, client, "/registry/deployments/shop/web", "{}")
	record, _ := proto.Marshal(&mvccpb.KeyValue{
		Key: []byte(key), Value: []byte(shop + `,"deletionTimestamp":"2026-01-01T00:00:00Z"}}`), CreateRevision: 3, ModRevision: 5, Version: 2,
	})
	deletion := segment.Change{Revision: 5, Lower: time.Now(), Upper: time.Now(), Events: []segment.Event{{Record: record}}}
	whole := sent(io.EOF, segment.Lease{ID: 1, TTL: 60}, segment.Leases{IDs: []segment.LeaseID{1}}, segment.Leases{}, segment.Compact{Revision: 2},
		deletion, segment.Progress{Revision: 5, Time: time.Now()})
	review, err := receive(t.Context(), node, RemoteBackup{Revision: 5}, bytes.NewReader(whole))
	if err != nil || review.Revision != 5 || !slices.Equal(review.Deleting, []string{"namespace/shop"}) || review.Before != 4 {
		t.Fatalf("%+v, %v", review, err)
	}

	damaged := [][]byte{sent(errors.New("a wrong signature"), deletion)}
	for at := len(whole) - 1; at > 8; at -= len(whole) / 20 {
		flipped := slices.Clone(whole)
		flipped[at] ^= 0xff
		damaged = append(damaged, flipped, whole[:at])
	}
	for i, stream := range damaged {
		got, err := receive(t.Context(), node, RemoteBackup{Revision: 5}, bytes.NewReader(stream))
		if left, _ := os.ReadDir(inbox(node)); err == nil || len(left) > 0 {
			t.Errorf("damaged stream %d: %+v, and left %v", i, got, left)
		}
	}
}
