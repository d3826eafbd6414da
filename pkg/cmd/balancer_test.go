package cmd

import (
	"context"
	"io"
	"net"
	"path/filepath"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// roundRobin returns the URL of a load balancer that sends each new connection to the next member.
func roundRobin(t *testing.T, members ...*etcdtest.Member) string {
	t.Helper()
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	pipe := func(to, from net.Conn) {
		_, _ = io.Copy(to, from)
		_ = to.Close()
	}
	go func() {
		for i := 0; ; i++ {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			member, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", strings.TrimPrefix(members[i%len(members)].ClientURL, "http://"))
			if err != nil {
				_ = client.Close()
				continue
			}
			go pipe(client, member)
			go pipe(member, client)
		}
	}()
	return "http://" + listener.Addr().String()
}

func TestLoadBalancer(t *testing.T) {
	cluster, _ := clitest.StartEtcds(t, etcdtest.Options{})
	reach := []string{"--endpoints", roundRobin(t, cluster.Members...)}
	for line, want := range map[string]string{
		"status": "3 of 3", "member list": cluster.Members[2].Server.Config().Name, "defrag --dry-run": "",
		"backup -f " + filepath.Join(t.TempDir(), "s.db"): "s.db",
	} {
		if code, stdout, stderr := upkeep(t.Context(), line, reach); code != 0 || !strings.Contains(stdout, want) || !strings.Contains(stderr, "is a load balancer") {
			t.Errorf("%s: code %d\n%s%s", line, code, stdout, stderr)
		}
	}
	tunnel := []string{"--endpoints", roundRobin(t, cluster.Members[0])}
	if _, stdout, stderr := upkeep(t.Context(), "status", tunnel); strings.Contains(stderr, "balancer") || !strings.Contains(stdout, "not asked") {
		t.Errorf("a tunnel to one member:\n%s%s", stdout, stderr)
	}
}

// proxied is the member list of etcd's gRPC proxy: only itself, without an ID.
type proxied struct {
	pb.UnimplementedClusterServer
	pb.UnimplementedMaintenanceServer
}

func (proxied) MemberList(context.Context, *pb.MemberListRequest) (*pb.MemberListResponse, error) {
	return &pb.MemberListResponse{Header: &pb.ResponseHeader{}, Members: []*pb.Member{{Name: "proxy"}}}, nil
}

func (proxied) Status(context.Context, *pb.StatusRequest) (*pb.StatusResponse, error) {
	return &pb.StatusResponse{Header: &pb.ResponseHeader{ClusterId: 1, MemberId: 1, Revision: 1}, Version: "3.6.0", Leader: 1}, nil
}

func TestProxyIsNamed(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it waits out a limit")
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	pb.RegisterClusterServer(server, proxied{})
	pb.RegisterMaintenanceServer(server, proxied{})
	go func() { _ = server.Serve(listener) }()
	defer server.Stop()
	for _, line := range []string{"status", "member remove a --yes", "defrag --yes", "backup --no-encryption --archive-name a --archive " + t.TempDir()} {
		if code, stdout, stderr := upkeep(t.Context(), line, []string{"--endpoints", listener.Addr().String()}); code == 0 && line != "status" || !strings.Contains(stderr, "is a gRPC proxy") {
			t.Errorf("%s: code %d\n%s%s", line, code, stdout, stderr)
		}
	}
}
