package etcd

import (
	"context"
	"errors"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
)

// login authenticates with etcd's own user name and password, and keeps the token. It does so when the first
// call needs it. clientv3 would do so when the client is opened, which would fail for a dead member.
type login struct {
	user, password string
	lock           chan struct{}          // full while a goroutine logs in
	token          atomic.Pointer[string] // nil before the login; empty if etcd has authentication disabled
}

func newLogin(user, password string) *login {
	return &login{user: user, password: password, lock: make(chan struct{}, 1)}
}

// withToken runs call, logging in first if necessary. It tries Status without a login first, because
// before 3.7 it needs none, and a login needs consensus.
func (l *login) withToken(ctx context.Context, conn *grpc.ClientConn, method string, call func() error) error {
	if l.user == "" || method == pb.Auth_Authenticate_FullMethodName {
		return call()
	}
	if method != pb.Maintenance_Status_FullMethodName {
		if err := l.authenticate(ctx, conn, false); err != nil {
			return err
		}
	}
	err := call()
	if !needsToken(err) {
		return err
	}
	if err := l.authenticate(ctx, conn, true); err != nil {
		return err
	}
	return call()
}

func needsToken(err error) bool {
	return errors.Is(err, rpctypes.ErrUserEmpty) || errors.Is(err, rpctypes.ErrInvalidAuthToken) ||
		errors.Is(err, rpctypes.ErrAuthOldRevision)
}

// authenticate gets a token. If there is one already, it does nothing, unless again is set.
func (l *login) authenticate(ctx context.Context, conn *grpc.ClientConn, again bool) error {
	select {
	case l.lock <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-l.lock }()
	if l.token.Load() != nil && !again {
		return nil
	}
	l.token.Store(nil)
	answer, err := pb.NewAuthClient(conn).Authenticate(ctx, &pb.AuthenticateRequest{Name: l.user, Password: l.password})
	if errors.Is(err, rpctypes.ErrAuthNotEnabled) {
		l.token.Store(new(string))
		return nil
	}
	if err != nil {
		return err
	}
	l.token.Store(&answer.Token)
	return nil
}

// GetRequestMetadata adds the token to a call. It implements credentials.PerRPCCredentials.
func (l *login) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	token := l.token.Load()
	if token == nil || *token == "" {
		return nil, nil
	}
	return map[string]string{rpctypes.TokenFieldNameGRPC: *token}, nil
}

// RequireTransportSecurity returns false, because etcd also supports users without TLS.
func (l *login) RequireTransportSecurity() bool { return false }
