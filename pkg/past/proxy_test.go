package past_test

import (
	"context"
	"net"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// proxy is etcd's gRPC proxy in front of an empty etcd. It lists itself without an ID, and reports no progress.
type proxy struct {
	pb.UnimplementedClusterServer
	pb.UnimplementedKVServer
	pb.UnimplementedWatchServer
}

func (proxy) MemberList(context.Context, *pb.MemberListRequest) (*pb.MemberListResponse, error) {
	return &pb.MemberListResponse{Members: []*pb.Member{{Name: "proxy"}}}, nil
}

func (proxy) Range(context.Context, *pb.RangeRequest) (*pb.RangeResponse, error) {
	return &pb.RangeResponse{Header: &pb.ResponseHeader{Revision: 9}}, nil
}

func (proxy) Watch(stream pb.Watch_WatchServer) error {
	for {
		request, err := stream.Recv()
		if request.GetCreateRequest() != nil {
			err = stream.Send(&pb.WatchResponse{Header: &pb.ResponseHeader{Revision: 9}, Created: true})
		}
		if err != nil {
			return err
		}
	}
}

func TestSilentProxyIsNamed(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it waits out a limit")
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	pb.RegisterClusterServer(server, proxy{})
	pb.RegisterKVServer(server, proxy{})
	pb.RegisterWatchServer(server, proxy{})
	go func() { _ = server.Serve(listener) }()
	defer server.Stop()
	client, err := etcd.Open(etcd.Endpoint{Name: "proxy", URL: "http://" + listener.Addr().String()}, etcd.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if got := changes(t.Context(), past.Live{Client: client}, "a/", 2, 9); !strings.Contains(got, etcd.ErrProxy.Error()) {
		t.Errorf("got %q", got)
	}
}
