package tunnel

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
)

// connect returns an etcd client that connects through d.
func connect(t *testing.T, d *Dialer, tlsConfig *tls.Config) *clientv3.Client {
	t.Helper()
	client, err := clientv3.New(clientv3.Config{
		Endpoints: []string{"https://localhost:2379"}, TLS: tlsConfig, Logger: zap.NewNop(),
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
			return d.DialContext(ctx, testPod, 2379)
		})},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	return client
}

func TestEtcdThroughTheTunnel(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Server: certs.Leaf{Names: []string{"localhost"}}})
	address, tlsConfig := cluster.Members[0].Addr(), cluster.TLS()
	bothProtocols(t, func(t *testing.T, change func(*apiServer)) {
		server := startAPIServer(t, address, change)
		client := connect(t, server.dialer(t, Options{}), tlsConfig)
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		for i := range 8 {
			if _, err := client.Put(ctx, fmt.Sprintf("key%d", i), string(make([]byte, 300<<10))); err != nil {
				t.Fatal(err)
			}
		}
		got, err := client.Get(ctx, "key7")
		if err != nil || len(got.Kvs) != 1 || len(got.Kvs[0].Value) != 300<<10 {
			t.Fatalf("get: %v, %v", got, err)
		}
		checkSnapshot(t, ctx, client)

		server.network.cut() // grpc redials by itself
		for {
			if _, err = client.Get(ctx, "key7"); err == nil || ctx.Err() != nil {
				break
			}
		}
		if err != nil {
			t.Errorf("get after the drop: %v", err)
		}
	})
}

// checkSnapshot reads a snapshot and verifies the SHA-256 at its end.
func checkSnapshot(t *testing.T, ctx context.Context, client *clientv3.Client) { //nolint:revive // t first, as everywhere
	t.Helper()
	snapshot, err := client.SnapshotWithVersion(ctx)
	if err != nil {
		t.Fatal(err)
	}
	defer snapshot.Snapshot.Close()
	db, err := io.ReadAll(snapshot.Snapshot)
	if err != nil || len(db) < 2<<20 {
		t.Fatalf("snapshot of %d bytes, %v", len(db), err)
	}
	split := len(db) - sha256.Size
	if sum := sha256.Sum256(db[:split]); !bytes.Equal(sum[:], db[split:]) {
		t.Error("the snapshot is not what etcd sent")
	}
}
