package etcdtest

import (
	"context"
	"net"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// Stub is a server with etcd's maintenance API that returns given answers. Use it for answers that a
// real member can't be made to give, for example a damaged snapshot.
type Stub struct {
	pb.UnimplementedMaintenanceServer
	// OnStatus answers Status. If it is nil, Status is unimplemented.
	OnStatus func() (*pb.StatusResponse, error)
	// Messages are the messages that Snapshot sends.
	Messages []*pb.SnapshotResponse
	// ReadError is the answer to every read. If it is nil, reads find no key.
	ReadError error
}

// stubKeys is the key-value API of a Stub.
type stubKeys struct {
	pb.UnimplementedKVServer
	err error
}

func (s stubKeys) Range(context.Context, *pb.RangeRequest) (*pb.RangeResponse, error) {
	return &pb.RangeResponse{}, s.err
}

// Status calls OnStatus.
func (s *Stub) Status(ctx context.Context, r *pb.StatusRequest) (*pb.StatusResponse, error) {
	if s.OnStatus == nil {
		return s.UnimplementedMaintenanceServer.Status(ctx, r)
	}
	return s.OnStatus()
}

// Snapshot sends Messages.
func (s *Stub) Snapshot(_ *pb.SnapshotRequest, stream pb.Maintenance_SnapshotServer) error {
	for _, message := range s.Messages {
		if err := stream.Send(message); err != nil {
			return err
		}
	}
	return nil
}

// Open starts the server without TLS until the test ends, and returns a client for it.
func (s *Stub) Open(t testing.TB, name string) *etcd.Client {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, "listen", err)
	server := grpc.NewServer()
	pb.RegisterMaintenanceServer(server, s)
	pb.RegisterKVServer(server, stubKeys{err: s.ReadError})
	served := make(chan struct{})
	go func() {
		defer close(served)
		_ = server.Serve(listener) // returns after Stop
	}()
	client, err := etcd.Open(etcd.Endpoint{Name: name, URL: "http://" + listener.Addr().String()}, etcd.Options{})
	must(t, "open client", err)
	t.Cleanup(func() {
		client.Close()
		server.Stop()
		<-served
	})
	return client
}

// SnapshotMessages splits a database into messages of 32 KiB, as etcd does. tail, normally the SHA-256,
// is the last message.
func SnapshotMessages(database, tail []byte) []*pb.SnapshotResponse {
	const chunk = 32 << 10
	var messages []*pb.SnapshotResponse
	for rest := database; len(rest) > 0; {
		n := min(chunk, len(rest))
		messages = append(messages, &pb.SnapshotResponse{
			Blob: rest[:n], RemainingBytes: uint64(len(rest) - n), Version: "3.7.0",
		})
		rest = rest[n:]
	}
	return append(messages, &pb.SnapshotResponse{Blob: tail, Version: "3.7.0"})
}
