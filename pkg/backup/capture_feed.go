package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/coreos/go-semver/semver"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"
	grpcstatus "google.golang.org/grpc/status"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// feed is one watch through one member.
type feed struct {
	source etcd.Source
	cancel context.CancelFunc
	stream grpc.BidiStreamingClient[pb.WatchRequest, pb.WatchResponse]
	head   segment.Revision // etcd's latest revision when the watch started
	// keepsDeletes means that a compaction keeps the deletes of the revision at which it happens.
	keepsDeletes bool
}

// captureAnswer is a response of the watch, or the error that ended it.
type captureAnswer struct {
	response *pb.WatchResponse
	at       time.Time
	err      error
}

// readHead returns the latest revision and the cluster ID from a linearizable read through one
// member.
func readHead(ctx context.Context, client *etcd.Client) (head segment.Revision, cluster etcd.ID, err error) {
	response, err := client.Raw().Get(ctx, "\x00", clientv3.WithCountOnly())
	if err != nil {
		return 0, 0, err
	}
	return segment.Revision(response.Header.Revision), etcd.ID(response.Header.ClusterId), nil
}

// Head returns etcd's latest revision and the cluster ID from a linearizable read through the first
// member that answers, and that most others agree with.
func Head(ctx context.Context, sources []etcd.Source, timeout time.Duration) (head segment.Revision, cluster etcd.ID, err error) {
	var failed []error
	for i, source := range sources {
		if err := checkMember(ctx, sources, i, timeout); err != nil {
			failed = append(failed, fmt.Errorf("%s: %w", source.Name, err))
			continue
		}
		one, cancel := context.WithTimeout(ctx, timeout)
		head, cluster, err = readHead(one, source.Client)
		cancel()
		if err == nil {
			return head, cluster, nil
		}
		failed = append(failed, fmt.Errorf("%s: %w", source.Name, err))
	}
	return 0, 0, errors.Join(failed...)
}

// checkMember returns an error if sources[i] doesn't answer, or if most others have different data. Its changes would
// not fit a base from one of them.
func checkMember(ctx context.Context, sources []etcd.Source, i int, timeout time.Duration) error {
	agreement, err := etcd.Check(ctx, sources, i, timeout)
	return cmp.Or(agreement.Err(), err)
}

// open starts a watch at a point. It returns an error if the history doesn't continue there, or if
// the watch would harm the server.
func open(ctx context.Context, source etcd.Source, at Point, way delivery, timeout time.Duration) (*feed, error) {
	one, cancelOne := context.WithTimeout(ctx, timeout)
	defer cancelOne()
	head, cluster, err := readHead(one, source.Client)
	if err != nil {
		return nil, err
	}
	switch {
	case at.Cluster != 0 && cluster != at.Cluster:
		return nil, fmt.Errorf("%w: its cluster id is %s, and was %s", ErrFork, cluster, at.Cluster)
	case head < at.Revision:
		return nil, fmt.Errorf("%w: it is at revision %d, and had been at %d", ErrFork, head, at.Revision)
	case head-at.Revision > MaxBehind:
		return nil, fmt.Errorf("%w: from revision %d to %d", ErrFarBehind, at.Revision, head)
	}
	f, err := watch(ctx, source, at, way, head)
	if err != nil {
		return nil, err
	}
	f.keepsDeletes = keepsDeletes(one, source.Client)
	return f, nil
}

// keepsDeletes reports whether the server is etcd 3.5.16 or later (pull request 18474). A server
// that doesn't give its version counts as older.
func keepsDeletes(ctx context.Context, client *etcd.Client) bool {
	status, err := client.Status(ctx)
	if err != nil {
		return false
	}
	version, err := semver.NewVersion(status.Version)
	return err == nil && !version.LessThan(semver.Version{Major: 3, Minor: 5, Patch: 16})
}

func watch(ctx context.Context, source etcd.Source, at Point, way delivery, head segment.Revision) (*feed, error) {
	ctx, cancel := context.WithCancel(clientv3.WithRequireLeader(ctx))
	raw := grpc.ForceCodecV2(rawCodec{encoding.GetCodecV2(proto.Name)})
	stream, err := pb.NewWatchClient(source.Client.Raw().ActiveConnection()).Watch(ctx, raw, grpc.MaxCallRecvMsgSize(way.limit()))
	if err != nil {
		cancel()
		return nil, err
	}
	f := &feed{source: source, cancel: cancel, stream: stream, head: head}
	// Start at the last captured revision even if there is nothing to compare: etcd may have been compacted at that
	// revision, but it shows the next one in full.
	start := max(int64(at.Revision), 1)
	request := &pb.WatchCreateRequest{Key: []byte{0}, RangeEnd: []byte{0}, StartRevision: start, Fragment: way.fragments}
	if err := stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: request}}); err != nil {
		cancel()
		return nil, fmt.Errorf("begin a watch: %w", err)
	}
	return f, nil
}

// compacted reports whether the member was compacted at a revision or after it. A member compacted
// at a revision shows that revision without the events of keys that changed twice in it, also to a
// watch. After a later compaction it is unknown whether the events were complete when they were
// sent.
func (f *feed) compacted(ctx context.Context, revision segment.Revision, timeout time.Duration) (bool, error) {
	if revision <= 1 {
		return false, nil
	}
	ok, _, err := readable(ctx, f.source.Client, revision-1, timeout)
	return err == nil && !ok, err
}

// readable reports whether a revision can still be read through a member, and returns the member's
// latest revision. Revision 0 means the latest. Reading a single key is cheap.
func readable(ctx context.Context, client *etcd.Client, revision segment.Revision, timeout time.Duration) (ok bool, head segment.Revision, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	response, err := client.Raw().Get(ctx, "\x00", clientv3.WithRev(int64(revision)), clientv3.WithSerializable(), clientv3.WithCountOnly())
	if errors.Is(err, rpctypes.ErrCompacted) {
		return false, 0, nil
	}
	if err != nil {
		return false, 0, err
	}
	return true, segment.Revision(response.Header.Revision), nil
}

// receive passes on the responses of the stream. The last answer is the error that ended it.
func (f *feed) receive(ctx context.Context, to chan<- captureAnswer, now func() time.Time) {
	send := func(a captureAnswer) bool {
		select {
		case to <- a:
			return a.err == nil
		case <-ctx.Done():
			return false
		}
	}
	for {
		var message []byte
		if err := f.stream.RecvMsg(&message); err != nil {
			if grpcstatus.Code(err) == codes.ResourceExhausted {
				err = fmt.Errorf("%w: %w", errTooLarge, err)
			}
			send(captureAnswer{err: err})
			return
		}
		at := now()
		for response, err := range pieces(message) {
			if !send(captureAnswer{response, at, err}) {
				return
			}
		}
	}
}

// requestProgress asks etcd for a progress notification.
func (f *feed) requestProgress() error {
	return f.stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}})
}

func (f *feed) close() { f.cancel() }
