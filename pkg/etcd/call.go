package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

// callError is the error of a gRPC call. Its text is the member's error or, if the member didn't answer, the
// reason why the connection failed. It wraps the error of the connection or context, and the value of package
// rpctypes for the server's error.
type callError struct {
	call   *status.Status
	reason error // never nil
}

func (e *callError) Error() string              { return e.reason.Error() }
func (e *callError) Unwrap() []error            { return []error{e.reason, rpctypes.Error(e.call.Err())} }
func (e *callError) GRPCStatus() *status.Status { return e.call }

// Unanswered reports whether a call failed without an answer. The member may still have carried it out,
// or may be doing so.
func Unanswered(err error) bool {
	var call *callError
	if !errors.As(err, &call) {
		return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
	}
	if errors.As(rpctypes.Error(call.call.Err()), new(rpctypes.EtcdError)) {
		return false
	}
	return slices.Contains([]codes.Code{codes.Unavailable, codes.DeadlineExceeded, codes.Canceled}, call.call.Code())
}

// explain returns err as a callError. mark was taken before the call.
func (l *link) explain(ctx context.Context, mark uint64, err error) error {
	if err == nil {
		return nil
	}
	call, ok := status.FromError(err)
	if !ok || errors.As(err, new(*callError)) {
		return err
	}
	return &callError{call: call, reason: l.reason(ctx, mark, call)}
}

func (l *link) reason(ctx context.Context, mark uint64, call *status.Status) error {
	switch call.Code() {
	case codes.Unavailable, codes.DeadlineExceeded, codes.Canceled, codes.Internal:
	default:
		return serverError(call)
	}
	var server rpctypes.EtcdError
	if errors.As(rpctypes.Error(call.Err()), &server) {
		return server
	}
	cause := l.since(mark)
	switch {
	case errors.Is(ctx.Err(), context.Canceled):
		return ctx.Err()
	case ctx.Err() != nil || call.Code() == codes.DeadlineExceeded:
		return joinCause(context.DeadlineExceeded, cause)
	case cause != nil:
		return cause
	}
	return errors.New(call.Message())
}

// joinCause adds cause to first, unless it is nil or the same error.
func joinCause(first, cause error) error {
	if cause == nil || errors.Is(cause, first) {
		return first
	}
	return fmt.Errorf("%w: %w", first, cause)
}

// serverError returns the member's error, with our sentinel if there is one.
func serverError(call *status.Status) error {
	err := rpctypes.Error(call.Err())
	for _, known := range []error{rpctypes.ErrUserEmpty, rpctypes.ErrInvalidAuthToken, rpctypes.ErrPermissionDenied} {
		// etcd 3.4 passes on the errors of its package auth from snapshots, hashes and defragmentation.
		if strings.Replace(call.Message(), "auth: ", "etcdserver: ", 1) == known.Error() {
			err = known
		}
	}
	switch {
	case errors.Is(err, rpctypes.ErrPermissionDenied):
		return fmt.Errorf("%w: %w", ErrPermission, err)
	case errors.Is(err, rpctypes.ErrAuthFailed), errors.Is(err, rpctypes.ErrUserEmpty),
		errors.Is(err, rpctypes.ErrUserNotFound), errors.Is(err, rpctypes.ErrInvalidAuthToken):
		return fmt.Errorf("%w: %w", ErrLogin, err)
	}
	if errors.As(err, new(rpctypes.EtcdError)) {
		return err
	}
	return errors.New(call.Message())
}

// keysLimit ends a read or a transaction whose caller has set no deadline. A member that hangs may still answer pings.
const keysLimit = 2 * time.Minute

// interceptUnary logs in if necessary, makes the call fail fast, and explains its error.
func (c *Client) interceptUnary(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn,
	invoke grpc.UnaryInvoker, options ...grpc.CallOption,
) error {
	if _, limited := ctx.Deadline(); !limited && (method == "/etcdserverpb.KV/Range" || method == "/etcdserverpb.KV/Txn") {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, deadline.Scale(ctx, keysLimit))
		defer cancel()
	}
	c.link.timeout.Store(int64(deadline.Timeout(ctx)))
	mark := c.link.mark()
	options = append(options, grpc.WaitForReady(false))
	call := func() error { return c.link.explain(ctx, mark, invoke(ctx, method, request, reply, conn, options...)) }
	return c.login.withToken(ctx, conn, method, call)
}

func (c *Client) interceptStream(ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string,
	open grpc.Streamer, options ...grpc.CallOption,
) (grpc.ClientStream, error) {
	c.link.timeout.Store(int64(deadline.Timeout(ctx)))
	mark := c.link.mark()
	options = append(options, grpc.WaitForReady(false))
	var stream grpc.ClientStream
	err := c.login.withToken(ctx, conn, method, func() (err error) {
		stream, err = open(ctx, desc, conn, method, options...)
		return c.link.explain(ctx, mark, err)
	})
	if err != nil {
		return nil, err
	}
	return &explainedStream{ClientStream: stream, caller: ctx, link: c.link, mark: mark}, nil
}

// explainedStream is a stream whose errors are explained.
type explainedStream struct {
	grpc.ClientStream
	caller context.Context // the stream's own context is always canceled at its end
	link   *link
	mark   uint64
}

func (s *explainedStream) RecvMsg(message any) error {
	return s.link.explain(s.caller, s.mark, s.ClientStream.RecvMsg(message))
}
