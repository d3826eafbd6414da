package cmd

import (
	"context"
	"errors"
	"io"
	"net"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
)

// inFrontOf returns the address of a server that passes calls on to a member, unless answer handles them.
func inFrontOf(t *testing.T, m *etcdtest.Member, answer func(method string, s grpc.ServerStream) (bool, error)) string {
	t.Helper()
	conn, err := grpc.NewClient(strings.TrimPrefix(m.ClientURL, "http://"), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, s grpc.ServerStream) error {
		method, _ := grpc.MethodFromServerStream(s)
		if handled, err := answer(filepath.Base(method), s); handled {
			return err
		}
		return passOn(s.Context(), conn, method, s)
	}))
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { server.Stop(); _ = conn.Close() })
	return "http://" + listener.Addr().String()
}

// passOn copies the messages of a call. An empty message keeps the fields that it doesn't know.
func passOn(ctx context.Context, conn *grpc.ClientConn, method string, s grpc.ServerStream) error {
	call, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, method)
	if err != nil {
		return err
	}
	go func() {
		var m emptypb.Empty
		for s.RecvMsg(&m) == nil && call.SendMsg(&m) == nil {
			m.Reset()
		}
		_ = call.CloseSend()
	}()
	for err == nil {
		var m emptypb.Empty
		if err = call.RecvMsg(&m); err == nil {
			err = s.SendMsg(&m)
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// putKubeSystem writes the namespace kube-system, with a UID that ends in a digit.
func putKubeSystem(t *testing.T, c *etcdtest.Cluster, digit string) {
	t.Helper()
	etcdtest.Put(t, c.Open(c.Leader()).Raw(), "/registry/namespaces/kube-system",
		`{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"kube-system","uid":"5f0c1d2e-3a4b-4c5d-8e6f-00000000000`+digit+`"}}`)
}

func TestAnUnconfirmedMemberReplacesNothing(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 3, etcdtest.Options{Plain: true})
	client := c.Open(c.Leader()).Raw()
	etcdtest.Put(t, client, "/registry/namespaces/a", `{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"a"}}`)
	putKubeSystem(t, c, "1")
	etcdtest.Put(t, client, oddKey, oddObject)
	if _, err := client.Delete(t.Context(), oddKey); err != nil {
		t.Fatal(err)
	}
	var failing atomic.Int32 // so many members give no hash, the leader last
	var denied atomic.Bool
	var urls []string
	for i := range c.Members {
		urls = append(urls, inFrontOf(t, c.Members[(c.Leader()+1+i)%3], func(method string, _ grpc.ServerStream) (bool, error) {
			if denied.Load() {
				return method == "HashKV", rpctypes.ErrGRPCPermissionDenied
			}
			return method == "HashKV" && i < int(failing.Load()), rpctypes.ErrGRPCTimeout
		}))
	}
	expect, dir := expecter(t, []string{"--endpoints", strings.Join(urls, ",")}), t.TempDir()
	save, add := "backup --overwrite -f "+filepath.Join(dir, "s.db"), "member add d --peer-urls http://127.0.0.1:1 --dry-run"
	const unconfirmed, undelete = "no other member confirms its data", "undelete cm/b -n a --dry-run"

	failing.Store(2)
	expect(save, cli.ExitOK, unconfirmed)
	expect(save, cli.ExitError, "s.db was not replaced")
	archive := " --no-encryption --archive-name c --archive " + t.TempDir()
	expect("backup --keep-last 1"+archive, cli.ExitError, "the --keep rules were not applied")
	expect(undelete, cli.ExitError, unconfirmed)
	expect(add, cli.ExitError, unconfirmed)
	expect(add+" --overrule different-data", cli.ExitOK, "add d as a learner")

	for _, allDenied := range []bool{false, true} {
		failing.Store(1)
		denied.Store(allDenied)
		expect(save, cli.ExitOK, "ok: snapshot in")
		expect(undelete, cli.ExitOK, "")
		expect(add, cli.ExitOK, "add d as a learner")
	}
}

func TestOverwriteThroughAProxyIsChecked(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	proxy := inFrontOf(t, c.Members[0], func(method string, s grpc.ServerStream) (bool, error) {
		if method != "MemberList" {
			return false, nil
		}
		return true, s.SendMsg(&pb.MemberListResponse{Header: &pb.ResponseHeader{}, Members: []*pb.Member{{Name: "proxy"}}})
	})
	expect, save := expecter(t, []string{"--endpoints", proxy}), "backup --overwrite -f "+filepath.Join(t.TempDir(), "s.db")
	putKubeSystem(t, c, "1")
	expect(save, cli.ExitOK, "snapshot in")
	expect(save, cli.ExitOK, "snapshot in")
	putKubeSystem(t, c, "2")
	expect(save, cli.ExitError, "is not replaced")
}
