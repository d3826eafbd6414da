package hashes

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// oldMember answers like an etcd that refuses the hash of the revision at which it is compacted. Its hash is the revision.
type oldMember struct {
	pb.UnimplementedMaintenanceServer
	revision, compacted int64
}

func (m *oldMember) Status(context.Context, *pb.StatusRequest) (*pb.StatusResponse, error) {
	return &pb.StatusResponse{Header: &pb.ResponseHeader{Revision: m.revision}}, nil
}

func (m *oldMember) HashKV(_ context.Context, r *pb.HashKVRequest) (*pb.HashKVResponse, error) {
	at := r.Revision
	if at == 0 {
		at = m.revision
	} else if at <= m.compacted {
		return nil, rpctypes.ErrGRPCCompacted
	}
	return &pb.HashKVResponse{Header: &pb.ResponseHeader{Revision: m.revision}, Hash: uint32(at), CompactRevision: m.compacted}, nil
}

func (m *oldMember) open(t *testing.T, name string) etcd.Source {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	pb.RegisterMaintenanceServer(server, m)
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	client, err := etcd.Open(etcd.Endpoint{URL: "http://" + listener.Addr().String()}, etcd.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	return etcd.Source{Name: name, Client: client}
}

func TestAsk(t *testing.T) {
	down := errors.New("down")
	revision, answers := Ask(t.Context(), []etcd.Source{
		(&oldMember{revision: 9, compacted: 5}).open(t, "ahead"),
		{Name: "down", Err: down},
		(&oldMember{revision: 7, compacted: 7}).open(t, "idle and compacted"),
	}, 1, time.Minute)
	if revision != 7 || len(answers) != 3 || !errors.Is(answers[1].Err, down) {
		t.Fatalf("revision %d: %+v", revision, answers)
	}
	for _, a := range []Answer{answers[0], answers[2]} {
		if a.Err != nil || a.Hash.Hash != 7 || a.HashRevision != 7 {
			t.Errorf("%s: %+v", a.Member, a)
		}
	}
}
