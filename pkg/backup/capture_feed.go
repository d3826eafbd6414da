package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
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

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// feed is one watch through one member.
type feed struct {
	source etcd.Source
	head   segment.Revision // etcd's latest revision when the watch started
	// keepsDeletes means that a compaction keeps the deletes of the revision at which it happens.
	keepsDeletes bool
	// live means that the watch started at the member's latest revision, and that a snapshot has what came before.
	live bool
	// floor is set while that snapshot is read: the revision at which it was compacted, and at least 1.
	floor segment.Revision

	stream  grpc.BidiStreamingClient[pb.WatchRequest, pb.WatchResponse]
	inbox   *inbox
	intake  intake
	cancel  context.CancelFunc
	running sync.WaitGroup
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

// headAfter returns etcd's latest revision, or an error if the history can't continue at a point.
func headAfter(ctx context.Context, source etcd.Source, at Point, timeout time.Duration) (segment.Revision, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	head, cluster, err := readHead(ctx, source.Client)
	switch {
	case err != nil:
		return 0, err
	case at.Cluster != 0 && cluster != at.Cluster:
		return 0, fmt.Errorf("%w: its cluster id is %s, and was %s", ErrFork, cluster, at.Cluster)
	case head < at.Revision:
		return 0, fmt.Errorf("%w: it is at revision %d, and had been at %d", ErrFork, head, at.Revision)
	}
	return head, nil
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

// watch starts the watch at a revision, or with 0 after the member's latest. It is read until close.
func (f *feed) watch(ctx context.Context, start segment.Revision, way delivery, o CaptureOptions) (err error) {
	ctx, f.cancel = context.WithCancel(ctx)
	raw := grpc.ForceCodecV2(rawCodec{encoding.GetCodecV2(proto.Name)})
	f.stream, err = pb.NewWatchClient(f.source.Client.Raw().ActiveConnection()).Watch(clientv3.WithRequireLeader(ctx), raw, grpc.MaxCallRecvMsgSize(way.limit()))
	if err != nil {
		f.cancel()
		return err
	}
	request := &pb.WatchCreateRequest{Key: []byte{0}, RangeEnd: []byte{0}, StartRevision: int64(start), Fragment: way.fragments}
	if err := f.stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: request}}); err != nil {
		f.cancel()
		return fmt.Errorf("begin a watch: %w", err)
	}
	f.inbox, f.intake.due = newInbox(o.Scratch), make(chan struct{}, 1)
	for _, work := range []func() error{
		func() error { return f.receive(o.Now) },
		func() error { return f.askForProgress(ctx, o) },
		func() error { return f.awaitLag(ctx, o.Timeout) },
		func() error { return awaitStop(ctx, time.Now) },
	} {
		f.running.Go(func() {
			f.inbox.end(work())
			f.cancel()
		})
	}
	return nil
}

// compacted reports whether the member was compacted at a revision or after it. A member compacted
// at a revision shows that revision without the events of keys that changed twice in it, also to a
// watch. After a later compaction it is unknown whether the events were complete when they were
// sent.
func (f *feed) compacted(ctx context.Context, revision segment.Revision, timeout time.Duration) (bool, error) {
	if revision <= 1 {
		return false, nil
	}
	if f.floor != 0 {
		return revision <= f.floor, nil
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

// receive puts the responses of the stream into the inbox.
func (f *feed) receive(now func() time.Time) error {
	for {
		var message []byte
		if err := f.stream.RecvMsg(&message); err != nil {
			if grpcstatus.Code(err) == codes.ResourceExhausted {
				return fmt.Errorf("%w: %w", errTooLarge, err)
			}
			return err
		}
		f.intake.add(message)
		if err := f.inbox.put(letter{at: now(), message: message}); err != nil {
			return err
		}
	}
}

// askForProgress regularly asks etcd for a progress notification, and notes that in the inbox.
func (f *feed) askForProgress(ctx context.Context, o CaptureOptions) error {
	request := &pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}}
	for deadline.Sleep(ctx, o.Every) == nil {
		if err := f.inbox.put(letter{at: o.Now(), asked: true}); err != nil {
			return err
		}
		if err := f.stream.Send(request); err != nil && !errors.Is(err, io.EOF) { // after io.EOF, receive gets the reason
			return fmt.Errorf("ask for a progress: %w", err)
		}
	}
	return ctx.Err()
}

func (f *feed) close() {
	f.cancel()
	f.running.Wait()
	f.inbox.close()
}
