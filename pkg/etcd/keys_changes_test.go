package etcd_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// postponing is the etcdctl of an etcd like 3.5.12, which never answers a stream that asked for progress too early.
// The etcd is at revision 9, and key "a/b" was created at revision 3 and deleted at 5.
type postponing struct {
	catchUp time.Duration // how long a watch is behind
	started atomic.Int32  // watches
	ended   atomic.Int32  // watches that were told to end
}

func (p *postponing) run(_ context.Context, stdin io.Reader, stdout io.Writer, args ...string) error {
	if args[0] == "txn" {
		_, err := io.WriteString(stdout, `{"header":{"revision":9},"succeeded":true,"responses":[{"Response":{"response_range":{}}}]}`)
		return err
	}
	p.started.Add(1)
	began, postponed := time.Now(), false
	for lines := bufio.NewScanner(stdin); lines.Scan(); {
		answer := ""
		switch line := lines.Text(); {
		case line == "watch --end":
			p.ended.Add(1)
			return errors.New("unknown flag")
		case strings.Contains(line, "--rev=2 "):
			answer = `{"Events":[{"kv":{"key":"YS9i","create_revision":3,"mod_revision":3}},{"type":1,"kv":{"key":"YS9i","mod_revision":5}}]}`
		case line == "progress":
			postponed = postponed || time.Since(began) < p.catchUp
			if !postponed {
				answer = `{"Header":{"revision":9}}`
			}
		}
		if _, err := fmt.Fprintln(stdout, answer); err != nil {
			return err
		}
	}
	return nil
}

// Every change arrives once and the watch ends, however long etcd takes to catch up.
func TestPostponedProgress(t *testing.T) {
	for catchUp, watches := range map[time.Duration]int32{100 * time.Millisecond: 1, time.Second: 2, 7 * time.Second: 3} {
		for _, key := range []string{"a/b", "a/"} {
			synctest.Test(t, func(t *testing.T) {
				server := &postponing{catchUp: catchUp}
				if got, want := changes(t.Context(), etcd.NewEtcdctl(server.run), key, 2, 9), "3  false <nil>\n5  true <nil>\n"; got != want {
					t.Errorf("%s after %s: got %q, want %q", key, catchUp, got, want)
				}
				if started, ended := server.started.Load(), server.ended.Load(); started != watches || ended != watches {
					t.Errorf("%s after %s: %d watches started and %d ended, want %d", key, catchUp, started, ended, watches)
				}
			})
		}
	}
}

func TestSilenceEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &postponing{catchUp: time.Hour}
		var last error
		for _, last = range etcd.ReadChanges(t.Context(), etcd.NewEtcdctl(server.run), "a/b", 2, 9) {
		}
		if !errors.Is(last, etcd.ErrSilent) {
			t.Errorf("got %v, want ErrSilent", last)
		}
	})
}

func TestSlowReaderIsNoSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &postponing{}
		for _, err := range etcd.ReadChanges(t.Context(), etcd.NewEtcdctl(server.run), "a/b", 2, 9) {
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Minute)
		}
		if started := server.started.Load(); started != 1 {
			t.Errorf("%d watches, want 1", started)
		}
	})
}

// A watch from the first revision would make etcd read its whole history.
func TestBoundsBeforeTheFirstCompaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &postponing{catchUp: time.Hour}
		floor, head, err := etcd.NewEtcdctl(server.run).Bounds(t.Context())
		known := floor == 1 && head == 9 && err == nil
		if !known || server.started.Load() != 0 {
			t.Errorf("from %d to %d with %d watches, %v", floor, head, server.started.Load(), err)
		}
	})
}

// changes returns a line for each change of a key.
func changes(ctx context.Context, keys etcd.Keys, key string, from, to int64) (text string) {
	for c, err := range etcd.ReadChanges(ctx, keys, key, from, to) {
		text += fmt.Sprintf("%d %s %t %v\n", c.ModRevision, c.Value, c.Deleted, err)
	}
	return text
}

// scriptedWatch is a member whose answer has three revisions of two changes.
type scriptedWatch struct {
	pb.UnimplementedKVServer
	pb.UnimplementedWatchServer
	breaks bool // the first watch fails after the first revision

	mu      sync.Mutex
	watches []string
}

func (*scriptedWatch) Range(context.Context, *pb.RangeRequest) (*pb.RangeResponse, error) {
	return &pb.RangeResponse{}, nil
}

func (s *scriptedWatch) Watch(stream pb.Watch_WatchServer) error {
	request, err := stream.Recv()
	if err != nil {
		return err
	}
	create := request.GetCreateRequest()
	s.mu.Lock()
	s.watches = append(s.watches, fmt.Sprint(create.StartRevision))
	s.mu.Unlock()
	var events []*mvccpb.Event
	for i := 2 * create.StartRevision; i < 10; i++ {
		events = append(events, &mvccpb.Event{Kv: &mvccpb.KeyValue{Key: fmt.Append(nil, "a/", i), ModRevision: i / 2}})
	}
	if s.breaks && create.StartRevision == 2 {
		_ = stream.Send(&pb.WatchResponse{Events: events[:2]})
		return status.Error(codes.Unavailable, "the connection broke")
	}
	return stream.Send(&pb.WatchResponse{Events: events})
}

func TestABrokenWatchBringsEachChangeOnce(t *testing.T) {
	t.Parallel()
	for want, member := range map[string]*scriptedWatch{
		"2":    {},
		"2, 3": {breaks: true},
	} {
		client := serve(t, func(s *grpc.Server) {
			pb.RegisterKVServer(s, member)
			pb.RegisterWatchServer(s, member)
		})
		var keys []string
		for change, err := range etcd.ReadChanges(t.Context(), client, "a/", 2, 4) {
			if err != nil {
				t.Errorf("%s: %v", want, err)
			}
			keys = append(keys, change.Key)
		}
		member.mu.Lock()
		if got := strings.Join(member.watches, ", "); got != want || strings.Join(keys, " ") != "a/4 a/5 a/6 a/7 a/8 a/9" {
			t.Errorf("the watches %q brought %q; want the watches %q", got, keys, want)
		}
		member.mu.Unlock()
	}
}

// hasty is a member like etcd 3.5.7, which reports progress before a watch has caught up. Its first watch breaks after a change.
type hasty struct {
	scriptedWatch
	failed atomic.Bool
}

func (h *hasty) Watch(stream pb.Watch_WatchServer) error {
	if _, err := stream.Recv(); err != nil {
		return err
	}
	asked := make(chan error)
	go func() {
		defer close(asked)
		for _, err := stream.Recv(); err == nil; _, err = stream.Recv() {
			select {
			case asked <- nil:
			case <-stream.Context().Done():
			}
		}
	}()
	for caughtUp := time.After(700 * time.Millisecond); ; {
		answer := &pb.WatchResponse{Header: &pb.ResponseHeader{Revision: 9}}
		select {
		case _, open := <-asked:
			if !open {
				return nil
			}
		case <-caughtUp:
			if !h.failed.Swap(true) {
				_ = stream.Send(&pb.WatchResponse{Events: []*mvccpb.Event{{Kv: &mvccpb.KeyValue{Key: []byte("a/b"), ModRevision: 2}}}})
				return status.Error(codes.Unavailable, "the connection broke")
			}
			answer.Events = []*mvccpb.Event{{Kv: &mvccpb.KeyValue{Key: []byte("a/b"), ModRevision: 3}}}
		}
		if err := stream.Send(answer); err != nil {
			return err
		}
	}
}

func TestRepeatedWatchHasTimeToCatchUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		listener, server, member := bufconn.Listen(1<<16), grpc.NewServer(), &hasty{}
		pb.RegisterKVServer(server, member)
		pb.RegisterWatchServer(server, member)
		go func() { _ = server.Serve(listener) }()
		defer server.Stop()
		client, err := etcd.Open(etcd.Endpoint{Name: "hasty", URL: "http://127.0.0.1:2379", Dial: listener.DialContext}, etcd.Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		if got, want := changes(t.Context(), client, "a/", 2, 9), "2  false <nil>\n3  false <nil>\n"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

// serve starts a member without TLS that has the services which register adds, and returns a client for it.
func serve(t *testing.T, register func(*grpc.Server)) *etcd.Client {
	t.Helper()
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	register(server)
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	client, err := etcd.Open(etcd.Endpoint{Name: "scripted", URL: "http://" + listener.Addr().String()}, etcd.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return client
}
